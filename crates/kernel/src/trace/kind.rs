//! The kinds of events, and the meaning of their two words.

use serde::{Deserialize, Serialize};

/// The kind of an event. The words `a` and `b` are described as `high, low` where they contain two values (`high << 32
/// | low`). Processes and tasks are given by their index.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(into = "u8", try_from = "u8")]
#[repr(u8)]
pub enum Kind {
    /// A task was spawned: a = process, task; b = its parent's task or `u32::MAX`, its spawn number.
    Spawn = 1,
    /// A task was polled: a = process, task; b = the number of its earlier wakeups.
    Poll = 2,
    /// A task ended: a = process, task; b = 0 finished, 1 aborted, 2 panicked, 3 its process ended.
    End = 3,
    /// A timer fired: a = the timer's number.
    Timer = 4,
    /// A packet was sent: a = from, to; b = its number on the link; bytes = payload.
    Send = 5,
    /// A packet arrived at a socket: a = from, to; b = its number on the link; bytes = payload.
    Deliver = 6,
    /// A packet was dropped: a = from, to; b = the reason (see `Drop`), its number on the link.
    Drop = 7,
    /// The state of a process changed: a = process, incarnation; b = the exit status (0 if the change is not an exit),
    /// the change.
    Process = 8,
    /// A process's clock changed: a = the change (0 step, 1 drift, 2 start of a smear, 3 end of a smear), process; b =
    /// nanoseconds or parts per billion.
    Clock = 9,
    /// A disk operation: a = process, operation; b = length or error; bytes = path or data.
    Disk = 10,
    /// A step of a planned fault: a = the fault's index; b = 0 planned, 1 injected, 2 healed, 3 skipped, 4 took effect;
    /// bytes = the fault.
    Fault = 11,
    /// The code reached a named point: a = process, number of the occurrence; bytes = the name.
    Point = 12,
    /// A process requested a random number or entropy: a = process, stream; b = the bits.
    Draw = 13,
    /// An observed state was updated: a = state, process.
    Observe = 14,
    /// An invariant was violated: bytes = its ID and message.
    Violation = 15,
    /// An experiment phase began: a = the phase.
    Phase = 16,
    /// An overlay on a link began (b = 1) or ended (b = 0): a = its ID.
    Overlay = 17,
    /// A process panicked: a = process, task; bytes = the message.
    Panic = 18,
    /// A note from the code under test: a = process; bytes = the text.
    Note = 19,
    /// A mark was hit (a `sometimes!` whose condition held, a `buggify!` that fired): a = process,
    /// number of hits in this run; b = the hash of its name; bytes = its name, at the first hit of a run.
    Site = 20,
    /// The packet sent next is a segment of a stream: a = its ports, from << 16 | to; b = flags << 32 | length.
    Segment = 21,
    /// A packet was damaged in transit: a = from, to; b = the damaged part (1 payload, 2 port), its number on the link;
    /// bytes = the new content.
    Corrupt = 22,
    /// A CPU job: a = process, event (0 started, 1 finished, 2 cancelled, 3 CPU theft changed); b = its CPU time in
    /// nanoseconds, or the stolen share in parts per million.
    Cpu = 24,
    /// Memory: a = process, event (0 reserved, 1 released, 3 pressure changed, 4 refused); b = bytes, or the taken
    /// share in parts per million.
    Memory = 25,
    /// A process's resource limit changed: a = process; b = the maximum number of open files and sockets.
    Limit = 26,
    /// The target of a name was set: bytes = the name and the processes.
    Name = 27,
    /// An unmodified program wrote a line: a = process; b = 1 for standard output, 2 for standard error; bytes = the
    /// line.
    Output = 28,
}

impl Kind {
    /// Returns the name of the kind in a printed trace.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Spawn => "spawn",
            Self::Poll => "poll",
            Self::End => "end",
            Self::Timer => "timer",
            Self::Send => "send",
            Self::Deliver => "deliver",
            Self::Drop => "drop",
            Self::Process => "process",
            Self::Clock => "clock",
            Self::Disk => "disk",
            Self::Fault => "fault",
            Self::Point => "point",
            Self::Draw => "draw",
            Self::Observe => "observe",
            Self::Violation => "violation",
            Self::Phase => "phase",
            Self::Overlay => "overlay",
            Self::Panic => "panic",
            Self::Note => "note",
            Self::Site => "site",
            Self::Segment => "segment",
            Self::Corrupt => "corrupt",
            Self::Cpu => "cpu",
            Self::Memory => "memory",
            Self::Limit => "limit",
            Self::Name => "name",
            Self::Output => "output",
        }
    }
}

/// All kinds, for the conversion from numbers that another process sent.
const ALL: [Kind; 27] = [
    Kind::Spawn,
    Kind::Poll,
    Kind::End,
    Kind::Timer,
    Kind::Send,
    Kind::Deliver,
    Kind::Drop,
    Kind::Process,
    Kind::Clock,
    Kind::Disk,
    Kind::Fault,
    Kind::Point,
    Kind::Draw,
    Kind::Observe,
    Kind::Violation,
    Kind::Phase,
    Kind::Overlay,
    Kind::Panic,
    Kind::Note,
    Kind::Site,
    Kind::Segment,
    Kind::Corrupt,
    Kind::Cpu,
    Kind::Memory,
    Kind::Limit,
    Kind::Name,
    Kind::Output,
];

impl From<Kind> for u8 {
    fn from(kind: Kind) -> Self {
        kind as Self
    }
}

impl TryFrom<u8> for Kind {
    type Error = String;
    fn try_from(number: u8) -> Result<Self, String> {
        let known = ALL.into_iter().find(|kind| *kind as u8 == number);
        known.ok_or_else(|| format!("unknown event kind {number}"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn kind_converts_to_its_number_and_back() {
        for number in 0..=u8::MAX {
            let Ok(kind) = Kind::try_from(number) else { continue };
            assert_eq!(u8::from(kind), number);
        }
        assert_eq!((0..=u8::MAX).filter(|n| Kind::try_from(*n).is_ok()).count(), ALL.len());
        assert!(Kind::try_from(0).is_err(), "0 is reserved");
    }
}
