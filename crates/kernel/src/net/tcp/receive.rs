//! The handling of received segments.

use std::io;

use super::config::{FIN_WAIT, after};
use super::end::State;
use super::segment::{ACK, FIN, PIECE, PROBE, RST, SYN};
use super::{Segment, Side, Tcp};
use crate::core::Core;
use tumult_base::Time;

/// Number of received segments after which an acknowledgement is sent immediately (RFC 9293, 3.8.6.3).
const ACKNOWLEDGE_EVERY: u32 = 2;

impl Tcp {
    /// Handles a received segment. `changed` is empty, or begins with the payload that a rule has replaced. Returns
    /// `false` if the connection no longer exists.
    #[inline]
    pub(crate) fn arrive(&mut self, core: &mut Core, s: &Segment, changed: &[u8]) -> bool {
        self.visit(core, s.to, |side| side.arrive(s, changed)).is_some()
    }
}

impl Side<'_> {
    #[inline]
    fn arrive(&mut self, s: &Segment, changed: &[u8]) {
        if self.end.state == State::Accepting && !s.has(SYN | RST) {
            if s.is_bare() && self.defers_accept() {
                return;
            }
            self.queue_for_accept();
        }
        if self.end.state == State::Open && !s.has(SYN | RST) {
            self.arrive_open(s, changed);
        } else {
            self.open_or_close(s);
        }
    }

    /// Handles a SYN, a reset, and all segments for an end that is not open.
    #[cold]
    fn open_or_close(&mut self, s: &Segment) {
        let peer_waits = self.peer.state == State::Connecting;
        match self.end.state {
            State::Absent | State::Closed if s.has(RST) || s.flags == SYN && !peer_waits => {}
            State::Absent | State::Closed if s.flags == SYN && self.end.listener.is_none() => self.handle_syn(s.edge),
            State::Absent | State::Closed => self.send_control(RST),
            State::TimeWait if s.has(FIN | PROBE) => self.send_control(ACK),
            State::TimeWait => {}
            State::Connecting if s.has(RST) => self.finish(State::Closed, Some(io::ErrorKind::ConnectionRefused)),
            // After the peer's FIN, Linux reports `EPIPE` instead of `ECONNRESET`.
            _ if s.has(RST) && self.end.finished => self.finish(State::Closed, Some(io::ErrorKind::BrokenPipe)),
            _ if s.has(RST) => self.finish(State::Closed, Some(io::ErrorKind::ConnectionReset)),
            State::Connecting if s.has(SYN) => {
                self.end.complete_handshake(self.core.now, &self.common.config);
                self.end.edge = s.edge;
                self.send_control(ACK);
                self.wake();
                self.arm();
            }
            State::Connecting => {}
            State::Accepting => self.send_syn(true),
            // The SYN-ACK was retransmitted, because its acknowledgement was lost.
            State::Open => self.send_control(ACK),
        }
    }

    #[inline]
    fn arrive_open(&mut self, s: &Segment, changed: &[u8]) {
        if self.end.options.keepalive.is_some() {
            self.end.keep_alive(self.core.now);
            self.end.probes = 0;
        }
        self.handle_ack(s);
        if s.len > 0 {
            let nobody = self.end.is_orphan();
            if (nobody || self.end.ending && self.end.read_shut) && s.end() > self.end.received {
                // The program has closed the connection or shut down both directions. The peer must not assume that its
                // data is read (RFC 9293, 3.6.1).
                return self.abort((!nobody).then_some(io::ErrorKind::ConnectionReset));
            }
            self.accept_data(s, changed);
        }
        if s.has(FIN) {
            self.end.fin_at = Some(s.end());
        }
        if self.end.fin_at == Some(self.end.received) && !self.end.finished {
            self.end.finished = true;
            self.send_control(ACK);
            self.wake_readers();
        } else if s.has(FIN | PROBE) {
            self.send_control(ACK);
        }
        if self.end.has_ended() {
            self.await_peer();
        }
        self.arm();
    }

    /// Accepts the bytes of a segment that are new and fit into the receive window.
    #[inline]
    fn accept_data(&mut self, s: &Segment, changed: &[u8]) {
        let (end, config) = (&mut *self.end, &self.common.config);
        let (start, upto) = (s.seq.max(end.received), s.end().min(end.window_end()));
        if start >= upto {
            // The bytes are old, or the window is full: the acknowledgement tells the peer the current position.
            return self.send_control(ACK);
        }
        if !changed.is_empty() {
            self.peer.buffer.overwrite(start, &changed[(start - s.seq) as usize..(upto - s.seq) as usize]);
        }
        if s.seq > end.received {
            end.keep_ahead(start, upto);
            return self.send_control(ACK);
        }
        end.received = upto;
        end.in_pieces = s.has(PIECE);
        end.unacknowledged += u32::from(!s.has(PIECE));
        let every = if config.nagle && end.nagle.record_data_arrival(self.core.now) { 1 } else { ACKNOWLEDGE_EVERY };
        // A small send buffer would wait for each delayed acknowledgement.
        let is_urgent = self.common.realism == crate::Realism::Typical && !self.peer.is_writable();
        if end.ahead.is_empty() && end.unacknowledged < every && !is_urgent {
            end.ack_at = end.ack_at.min(after(self.core.now, config.delayed_ack_ns));
        } else {
            end.close_gaps();
            self.send_control(ACK);
        }
        self.wake_readers();
    }

    /// Handles an end whose own direction has ended: closes it if the other direction has ended too.
    #[cold]
    fn await_peer(&mut self) {
        let (end, now) = (&mut *self.end, self.core.now);
        if !end.finished {
            if end.is_orphan() && end.alive_at == Time::MAX {
                end.alive_at = now + FIN_WAIT;
            }
        } else if self.peer.state == State::Open && !self.peer.has_ended() {
            // The end that closed first stays in TIME_WAIT, because its last acknowledgement may be lost.
            let until = now + self.common.config.time_wait;
            self.common.ports.hold(end.process(), (end.claim(), self.peer.address()), now, until);
            self.finish(State::TimeWait, None);
        } else {
            self.finish(State::Closed, None);
        }
    }
}
