//! Describes the contents of a packet, which the trace spreads over several events.

use super::words::payload;
use tumult_kernel::net::{TcpFlags, TcpFlagsInternals as _};
use tumult_kernel::trace::{Kind, Recording, RecordingInternals as _, Transport};

/// The description of a segment with the flag RST.
pub(super) const RESETS: &str = "resets the connection";

/// A packet of a recording.
#[derive(Clone, Copy, Debug)]
pub(super) struct Packet<'a> {
    bytes: &'a [u8],
    /// The message that the bytes encode, if it is known.
    message: Option<&'a str>,
    /// The flags and the length of a TCP segment.
    segment: Option<(TcpFlags, u32)>,
    /// Whether it is a segment that arrives in two pieces.
    pub(super) is_split: bool,
}

impl<'a> Packet<'a> {
    /// Returns the packet that an event sends, delivers or drops; `None` if it was never sent.
    pub(super) fn of(recording: &'a Recording, event: usize) -> Option<Self> {
        let send = |n: usize| Some((n, recording.get(n).filter(|r| r.kind == Kind::Send)?));
        let (n, sent) = send(event).or_else(|| send(recording.cause(event)?))?;
        let segment = n.checked_sub(1).and_then(|n| recording.get(n)).filter(|r| r.kind == Kind::Segment);
        let segment = segment.map(|r| (TcpFlags::of((r.b >> 32) as u8), r.b as u32));
        let is_split = recording.header(n).is_some_and(|h| matches!(h.transport, Transport::Tcp(tcp) if tcp.is_split));
        Some(Self { bytes: sent.bytes, message: recording.explanation(n), segment, is_split })
    }

    /// Returns whether it closes or resets a connection.
    pub(super) fn closes(self) -> bool {
        self.segment.is_some_and(|(flags, _)| flags.fin || flags.rst)
    }

    /// Returns whether it is a datagram, or a segment with data.
    pub(super) fn has_data(self) -> bool {
        self.segment.is_none_or(|(_, len)| len > 0)
    }

    /// Returns its data, or its purpose if it has none.
    pub(super) fn describe(self) -> String {
        let data = self.message.map_or_else(|| payload(self.bytes), str::to_owned);
        let Some((flags, len)) = self.segment else { return data };
        match len {
            0 if flags.rst => RESETS.into(),
            0 if flags.fin => "closes the connection".into(),
            0 if flags.syn && flags.ack => "accepts the connection".into(),
            0 if flags.syn => "connects".into(),
            0 if flags.probe => "probes the connection".into(),
            0 => "acknowledges".into(),
            // The receiver has read these bytes, so they are no longer stored.
            _ if self.bytes.is_empty() => format!("{len} bytes again"),
            _ if flags.fin => format!("{data}, and closes the connection"),
            _ => data,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn segment_whose_bytes_are_released_is_shown_with_its_length() {
        let words = |bytes, len| {
            Packet { bytes, message: None, segment: Some((TcpFlags::of(0), len)), is_split: false }.describe()
        };
        assert_eq!(words(b"", 112), "112 bytes again");
        assert_eq!(words(b"", 0), "acknowledges");
        assert!(words(b"GET /", 5).contains("GET /"));
    }
}
