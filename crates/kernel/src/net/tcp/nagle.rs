//! Nagle's algorithm (RFC 9293, 3.7.4), and the rule by which Linux delays acknowledgements. Together they stall a
//! request that is written in two parts. Both apply only with [`TcpConfig::nagle`].
//!
//! As on Linux, a small segment waits only for an earlier small one (Minshall's variant), and only an interactive end
//! delays its acknowledgements. So a stream in one direction never waits for a delayed acknowledgement.

use super::config::{TcpConfig, after};
use super::end::{End, State};
use super::{ACK, Side};
use crate::Realism;
use crate::trace::Hint;
use tumult_base::Time;

/// The state of the algorithm at one end.
#[derive(Debug, Default)]
pub(super) struct Nagle {
    /// Whether the program has turned it off (`TCP_NODELAY`).
    nodelay: bool,
    /// Whether small segments wait for the retransmission timer (`TCP_CORK`).
    pub(super) is_corked: bool,
    /// The position after the last small segment.
    small_end: u64,
    /// The arrival of the last data.
    received_at: Option<Time>,
    /// Whether the program answers so soon that its data can carry the acknowledgement (Linux: "ping-pong").
    interactive: bool,
}

impl Nagle {
    /// Notes the arrival of data, and returns whether it is acknowledged without a delay.
    pub(super) const fn record_data_arrival(&mut self, now: Time) -> bool {
        self.received_at = Some(now);
        !self.interactive
    }

    /// Notes that an acknowledgement has waited for data in vain.
    pub(super) const fn record_ack_timeout(&mut self) {
        self.interactive = false;
    }
}

impl End {
    /// Returns whether the unsent data waits for an acknowledgement. Retransmissions and the end of the stream never do.
    fn holds_back(&self, config: &TcpConfig) -> bool {
        let unsent = self.buffer.end().saturating_sub(self.next);
        let is_small = (1..config.segment).contains(&unsent) && self.next == self.sent;
        let waits = self.nagle.is_corked || self.nagle.small_end > self.acked && !self.nagle.nodelay;
        is_small && waits && !self.ending
    }
}

impl Side<'_> {
    /// Sends the data that the windows and the algorithm allow.
    #[inline(never)]
    pub(super) fn transmit_by_nagle(&mut self) {
        let config = self.common.config;
        let unsent = self.end.buffer.end().saturating_sub(self.end.sent);
        // The buffer ends a segment at the end of each block. The rest of such a segment must not wait.
        let mut segment_end = self.end.next;
        // This loop ends: each round sends something, and the buffer and the windows are bounded.
        while let Some(len) = self.end.sendable(&config) {
            if self.end.next >= segment_end {
                if self.end.holds_back(&config) {
                    return;
                }
                segment_end = self.end.next + len;
            }
            self.transmit(self.end.next, len.min(segment_end - self.end.next));
        }
        let end = &mut *self.end;
        if end.next == end.buffer.end() && !unsent.is_multiple_of(config.segment) && !end.nagle.nodelay {
            end.nagle.small_end = end.next;
        }
    }

    /// Handles a write of the program, after its data was offered to the network.
    #[inline(never)]
    pub(super) fn record_write(&mut self) {
        let (end, config, now) = (&mut *self.end, &self.common.config, self.core.now);
        end.nagle.interactive |= end.nagle.received_at.is_some_and(|at| now < after(at, config.delayed_ack_ns));
        if end.holds_back(config) {
            self.core.trace.hint(now, end.process(), Hint::HeldWrite);
        }
    }

    /// Returns whether `TCP_NODELAY` is set.
    pub const fn nodelay(&self) -> bool {
        self.end.nagle.nodelay
    }

    /// Sets `TCP_NODELAY`. Data that was held back is sent now.
    pub fn set_nodelay(&mut self, nodelay: bool) {
        let was_held = self.end.holds_back(&self.common.config);
        self.end.nagle.nodelay = nodelay;
        if was_held && self.end.state == State::Open {
            self.output();
        }
    }

    /// Sets `TCP_CORK`, which holds data back only with [`Realism::Typical`].
    pub fn set_cork(&mut self, is_on: bool) {
        let was_on = std::mem::replace(&mut self.end.nagle.is_corked, is_on && self.common.realism == Realism::Typical);
        if was_on && !is_on && self.end.state == State::Open {
            self.output();
        }
    }

    /// Lets the next write follow the last one at once (`MSG_MORE`). Linux would send both as one segment.
    pub fn join_next_write(&mut self) {
        if self.end.next == self.end.buffer.end() {
            self.end.nagle.small_end = 0;
        }
    }

    /// Sets `TCP_QUICKACK`: sends a delayed acknowledgement now, and delays no others until the program answers again.
    pub fn set_quickack(&mut self, quick: bool) {
        self.end.nagle.interactive = !quick;
        if quick && self.common.config.nagle && self.end.ack_at != Time::MAX {
            self.send_control(ACK);
        }
    }
}
