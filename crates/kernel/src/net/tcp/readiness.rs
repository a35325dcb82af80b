//! The readiness of a stream for `poll`, and the wakes of its waiters.

use super::Side;
use super::end::State;
use crate::task::Waiter;

/// The state of one end of a connection, as `poll` needs it. The flags are independent of each other.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "each is independent of the others")]
pub struct Readiness {
    /// The handshake is not complete.
    pub connecting: bool,
    /// The number of bytes that can be read.
    pub unread: u64,
    /// Whether the send buffer counts as writable.
    pub writable: bool,
    /// Whether no more data can arrive: the peer has ended its stream, or the program has shut down reading.
    pub read_ended: bool,
    /// Whether the program has ended its own stream.
    pub ending: bool,
    /// Whether the connection has ended.
    pub closed: bool,
    /// Whether there is an error that has not been reported to the program.
    pub failed: bool,
}

/// The state of the sending half of a connection.
#[derive(Clone, Copy, Debug)]
pub struct Progress {
    /// Whether the end of the stream is acknowledged.
    pub has_ended: bool,
    /// The retransmission timeout in nanoseconds.
    pub timeout_ns: u64,
    /// The smoothed time of a round trip in nanoseconds.
    pub round_trip_ns: u64,
    /// The maximum payload of a segment.
    pub segment: u64,
    /// The congestion window in bytes.
    pub window: u64,
}

impl Side<'_> {
    /// Returns the state of the sending half.
    pub fn progress(&self) -> Progress {
        let (end, segment) = (&*self.end, self.common.config.segment);
        let (has_ended, round_trip_ns) = (end.has_ended(), end.srtt.unwrap_or(0));
        Progress { has_ended, timeout_ns: end.rto, round_trip_ns, segment, window: end.window }
    }

    /// Returns the state of this end. If its send buffer is nearly full, free space wakes its watchers from now on.
    #[inline]
    pub fn readiness(&mut self) -> Readiness {
        let (writable, end) = (self.end.is_writable(), &mut *self.end);
        // A caller that finds little space must be woken when there is more.
        end.starved |= !writable;
        Readiness {
            connecting: end.state == State::Connecting,
            unread: end.readable(),
            writable,
            read_ended: end.finished || end.read_shut,
            ending: end.ending,
            closed: !end.is_live(),
            failed: end.error.is_some(),
        }
    }

    /// Registers `waiter` to be woken at the next change, whatever the current state: when data arrives, when the
    /// connection ends or fails, and, if it waits for `space`, when a nearly full send buffer has space again.
    #[inline]
    pub fn watch(&mut self, waiter: Waiter, space: bool) {
        self.core.register(if space { &mut self.end.watchers } else { &mut self.end.readers }, waiter);
    }

    /// Wakes all waiters.
    pub fn wake(&mut self) {
        self.wake_readers();
        self.wake_writers();
    }

    #[inline]
    pub(super) fn wake_readers(&mut self) {
        self.core.wake_all(&mut self.end.readers);
        self.core.wake_all(&mut self.end.watchers);
    }

    #[inline]
    pub(super) fn wake_writers(&mut self) {
        self.core.wake_all(&mut self.end.writers);
        if std::mem::take(&mut self.end.starved) {
            self.core.wake_all(&mut self.end.watchers);
        }
    }
}
