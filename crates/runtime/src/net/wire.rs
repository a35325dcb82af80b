//! The encoding of the messages that [`Mailbox`](super::Mailbox) and [`rpc`](super::rpc) send.
//!
//! The format is postcard. The encoded bytes are the payload of the datagram, so they are in the trace hash, rules can
//! read and rewrite them, and processes never share memory through a message.

use std::cell::{Cell, RefCell};
use std::io;
use std::net::SocketAddr;

use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::runtime::with;
use tumult_base::shortened;
use tumult_kernel::trace::Kind;

/// Encodes a message, for [`decode`] to read back.
///
/// # Errors
/// `InvalidInput` when the message's `Serialize` implementation fails, or when the message has a sequence of unknown
/// length.
pub fn encode<M: Serialize + ?Sized>(message: &M) -> io::Result<Vec<u8>> {
    // Most messages are short, and the encoder appends them byte by byte.
    let mut bytes = Vec::with_capacity(128);
    encode_into(&mut bytes, message)?;
    Ok(bytes)
}

/// Decodes the payload of a datagram. Returns `None` when the bytes are not a valid `M` or when bytes are left over.
/// Rules use it to look at the content of messages.
///
/// ```
/// # use tumult_sim::{Sim, net::{self, Mailbox, PacketAction}};
/// # let mut sim = Sim::new(1);
/// # sim.process("b", || async {});
/// // Drops the third vote of any sender.
/// net::rule(|packet| match net::decode::<(String, u32)>(packet.bytes) {
///     Some((what, 3)) if what == "vote" => PacketAction::Drop,
///     _ => PacketAction::Pass,
/// })
/// .forever();
/// # sim.client("a", || async { Mailbox::bind(9).await.unwrap().send("b:9", &("vote".to_string(), 3_u32)).unwrap() });
/// # sim.run();
/// ```
pub fn decode<M: DeserializeOwned>(bytes: &[u8]) -> Option<M> {
    postcard::from_bytes_exact(bytes).ok()
}

pub(super) fn encode_into<M: Serialize + ?Sized>(bytes: &mut Vec<u8>, message: &M) -> io::Result<()> {
    postcard::to_extend(message, bytes).map_err(|error| {
        io::Error::new(
            io::ErrorKind::InvalidInput,
            format!("failed to encode a {}: {error}", std::any::type_name::<M>()),
        )
    })
}

/// A message as text. It exists only in the run that collects the details of a report.
#[derive(Debug)]
pub(super) struct Shown(Option<String>);

impl Shown {
    /// Returns `kind` and the beginning of the message, as JSON.
    pub(super) fn of<M: Serialize + ?Sized>(kind: &str, message: &M) -> Self {
        // Inside the simulation, allocations could preempt the thread, and this run would differ from the others.
        let text = || tumult_interpose::outside(|| Some(Self::text(kind, &serde_json::to_string(message).ok()?)));
        Self(with(|w| w.core.trace.locates()).then(text).flatten())
    }

    fn text(kind: &str, json: &str) -> String {
        const CHARACTERS_MAX: usize = 48;
        format!("{kind} {}", shortened(json, CHARACTERS_MAX))
    }

    /// Calls `send`, and adds the text to its event.
    pub(super) fn sent_by(self, send: impl FnOnce() -> io::Result<usize>) -> io::Result<()> {
        let shown = self.0.map(|text| (with(|w| w.core.trace.next_event()), text));
        send()?;
        if let Some((event, text)) = shown {
            with(|w| {
                if w.core.trace.kind_of(event) == Some(Kind::Send) {
                    w.core.trace.explain(event, text);
                }
            });
        }
        Ok(())
    }
}

/// A buffer that is reused to encode one message after the other.
#[derive(Debug, Default)]
pub(super) struct Scratch(RefCell<Vec<u8>>);

impl Scratch {
    /// Encodes `message` and passes its bytes to `send`. The buffer is taken out of the cell meanwhile, since a
    /// `Serialize` implementation may send messages too.
    pub(super) fn with<M: Serialize + ?Sized, R>(
        &self,
        message: &M,
        send: impl FnOnce(&[u8]) -> io::Result<R>,
    ) -> io::Result<R> {
        let mut bytes = self.0.take();
        bytes.clear();
        let result = encode_into(&mut bytes, message).and_then(|()| send(&bytes));
        self.0.replace(bytes);
        result
    }
}

/// Counts the datagrams that could not be decoded.
#[derive(Debug, Default)]
pub(super) struct Undecodable(Cell<u64>);

impl Undecodable {
    pub(super) fn get(&self) -> u64 {
        self.0.get()
    }

    /// Counts one datagram and writes a note to the trace. The note has no type name: type names differ between
    /// compilers, and the note is part of the trace hash.
    pub(super) fn count(&self, what: &str, bytes: &[u8], from: SocketAddr) {
        self.0.set(self.0.get() + 1);
        crate::current_process::note(format!(
            "{what}: {} bytes from {from} do not decode and are skipped",
            bytes.len()
        ));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn decode_rejects_truncated_bytes_and_trailing_bytes() {
        let bytes = encode(&(7_u32, "seven")).unwrap();
        assert_eq!(decode::<(u32, String)>(&bytes), Some((7, "seven".into())));
        assert_eq!(decode::<(u32, String)>(&bytes[..3]), None, "truncated");
        assert_eq!(decode::<u32>(&bytes), None, "trailing bytes");
    }

    #[test]
    fn encode_error_names_the_type() {
        struct Endless;
        impl Serialize for Endless {
            fn serialize<S: serde::Serializer>(&self, s: S) -> Result<S::Ok, S::Error> {
                use serde::ser::SerializeSeq;
                s.serialize_seq(None)?.end()
            }
        }
        let error = encode(&Endless).unwrap_err();
        assert_eq!(error.kind(), io::ErrorKind::InvalidInput);
        assert!(error.to_string().contains("Endless"), "{error}");
    }
}
