//! The format of the datagrams.

use serde::{Deserialize, Serialize};

/// A datagram of an RPC call, for rules that look at its content.
///
/// ```
/// use tumult_sim::net::{PacketView, PacketAction, decode, rpc};
///
/// /// Drops the replies to `Put` requests, but not the requests.
/// fn lose_acks(packet: &PacketView<'_>) -> PacketAction {
///     match decode::<rpc::Frame<String, bool>>(packet.bytes) {
///         Some(rpc::Frame::Reply { body: true, .. }) => PacketAction::Drop,
///         _ => PacketAction::Pass,
///     }
/// }
/// ```
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Frame<Req, Resp> {
    /// A request from a client to a server.
    Request {
        /// Identifies the call.
        call: CallId,
        /// The request itself.
        body: Req,
    },
    /// A reply from a server to a client.
    Reply {
        /// Identifies the call that this reply belongs to.
        call: CallId,
        /// The reply itself.
        body: Resp,
    },
}

/// Identifies the call that a datagram belongs to. It is unique for the client's socket. It consists of the incarnation
/// of the process, the virtual time at which the client was created, and the number of the call. (Free ports are
/// assigned in turn, so no port is bound twice at one instant.)
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct CallId {
    pub(super) life: u32,
    pub(super) connected_ns: u64,
    pub(super) number: u64,
}

/// The variant indices of [`Frame`] in postcard.
pub(super) const REQUEST: u32 = 0;
pub(super) const REPLY: u32 = 1;

/// Splits a frame into its variant index, its call ID and the bytes of its body. The body is decoded where its type is
/// known.
pub(super) fn split(bytes: &[u8]) -> Option<(u32, CallId, &[u8])> {
    let ((kind, call), body) = postcard::take_from_bytes(bytes).ok()?;
    Some((kind, call, body))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::net::{decode, encode};

    #[test]
    fn split_returns_the_parts_of_an_encoded_frame() {
        let call = CallId { life: 1, connected_ns: 300, number: 5 };
        let request = Frame::<u64, String>::Request { call, body: 77 };
        let bytes = encode(&request).unwrap();
        assert_eq!(split(&bytes), Some((REQUEST, call, &encode(&77_u64).unwrap()[..])));
        assert_eq!(decode(&bytes), Some(request));
        let reply = Frame::<u64, String>::Reply { call, body: "x".into() };
        assert_eq!(split(&encode(&reply).unwrap()), Some((REPLY, call, &encode("x").unwrap()[..])));
        assert_eq!(split(&bytes[..1]), None);
    }
}
