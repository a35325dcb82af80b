//! Sending: windows, retransmission, congestion control, and the timers of a connection.

use std::io;
use std::time::Duration;

use super::config::{ORPHAN_RETRIES, SYN_ACK_RETRIES};
use super::end::State;
use super::segment::{ACK, FIN, PROBE, SYN};
use super::{Outgoing, Segment, Side, StreamId, Tcp};
use crate::core::Core;
use crate::time::Pending;
use tumult_base::Time;

/// Number of duplicate acknowledgements that indicate a lost segment (RFC 5681, 3.2).
const DUPLICATES: u32 = 3;
/// A keepalive timer with a shorter idle time rests during retransmissions, because its events would fill the run.
const BUSY_IDLE: Duration = Duration::from_millis(10);

impl Tcp {
    /// Handles a timer event of the end with this number.
    pub(crate) fn timer(&mut self, core: &mut Core, end: u32) {
        let Some(connection) = self.connections.id(end >> 1) else { return };
        self.visit(core, StreamId { end, generation: connection.generation }, |side| {
            let now = side.core.now;
            if !side.end.take_timer_event(now) {
                return;
            }
            if side.end.ack_at <= now {
                side.end.nagle.record_ack_timeout();
                side.send_control(ACK);
            }
            if side.end.alive_at <= now {
                side.handle_keepalive();
            }
            if side.end.rto_at <= now {
                side.handle_timeout();
            }
            side.arm();
        });
    }
}

impl Side<'_> {
    /// Queues a segment for the network. All segments except a SYN acknowledge received data.
    #[inline]
    fn queue_segment(&mut self, flags: u8, seq: u64, len: u64) {
        let end = &mut *self.end;
        let (ack, edge) = (end.ack_number(), end.window_end());
        let flags = if flags == SYN { flags } else { flags | ACK };
        (end.advertised, end.unacknowledged, end.ack_at) = (edge, 0, Time::MAX);
        let segment = Segment { to: self.id.peer(), flags, seq, len: len as u16, split: 0, ack, edge };
        if end.timed.is_none() && (len > 0 || segment.has(SYN | FIN)) && seq >= end.sent {
            end.timed = Some((seq + len + u64::from(segment.has(FIN)), self.core.now));
        }
        let (from, to) = ((end.process(), end.port), (self.peer.process(), self.peer.port));
        self.common.outgoing.push(Outgoing { from, to, segment });
    }

    /// Sends a segment without data at the current position.
    #[inline(never)]
    pub(super) fn send_control(&mut self, flags: u8) {
        self.queue_segment(flags, self.end.next, 0);
    }

    /// Sends a SYN or a SYN-ACK. `again` marks a retransmission.
    pub(super) fn send_syn(&mut self, again: bool) {
        self.send_control(if self.id.side() == 0 { SYN } else { SYN | ACK });
        if again {
            // Retransmitted segments are not timed (Karn's algorithm).
            self.end.timed = None;
        }
        self.end.start_retransmission_timer(self.core.now);
    }

    /// Sends up to `len` bytes from `seq` as one segment, with a FIN if they end the stream.
    #[inline]
    pub(super) fn transmit(&mut self, seq: u64, len: u64) {
        let len = len.min(self.end.buffer.left_in_block(seq));
        let last = self.end.ending && seq + len == self.end.buffer.end();
        self.queue_segment(if last { FIN } else { ACK }, seq, len);
        let end = &mut *self.end;
        end.next = end.next.max(seq + len + u64::from(last));
        end.sent = end.sent.max(end.next);
    }

    /// Retransmits the first unacknowledged segment.
    #[cold]
    fn retransmit(&mut self) {
        let end = &*self.end;
        self.transmit(end.acked, end.queued().min(self.common.config.segment).min(end.sent - end.acked));
        // Retransmitted segments are not timed (Karn's algorithm).
        self.end.timed = None;
    }

    /// Sends the data that the windows allow. The end must be open.
    #[inline]
    pub(super) fn output(&mut self) {
        let was_idle = !self.end.in_flight();
        if self.common.config.nagle || self.end.nagle.is_corked {
            self.transmit_by_nagle();
        } else {
            // This loop ends: each round sends something, and the buffer and the windows are bounded.
            while let Some(len) = self.end.sendable(&self.common.config) {
                self.transmit(self.end.next, len);
            }
        }
        let end = &mut *self.end;
        // The timer covers data in flight, and data that a closed window holds back: the window is then probed.
        if was_idle && end.in_flight() || end.rto_at == Time::MAX && end.is_sending() {
            end.start_retransmission_timer(self.core.now);
        }
        self.arm();
    }

    /// Adds an event to the queue for the time at which the end next needs to act.
    #[inline]
    pub(super) fn arm(&mut self) {
        if let Some(due) = self.end.arm() {
            self.core.trace.record_stream_timer(self.id.end);
            self.core.queue.push(due, Pending::Stream(self.id.end));
        }
    }

    /// Handles the acknowledgement and the window update of a received segment.
    #[inline]
    pub(super) fn handle_ack(&mut self, s: &Segment) {
        let (end, config, now) = (&mut *self.end, &self.common.config, self.core.now);
        if s.ack > end.sent {
            return;
        }
        let wider = s.edge > end.edge;
        end.edge = end.edge.max(s.edge);
        if s.ack > end.acked {
            let is_partial = end.handle_ack(s.ack, now, config);
            end.release(self.peer);
            if is_partial {
                self.retransmit();
            }
            if self.end.is_writable() {
                self.wake_writers();
            }
        } else if wider {
            (end.retries, end.stalled_at) = (0, Time::MAX);
            if !end.in_flight() {
                // The backoff of window probes does not apply to retransmissions.
                end.reset_rto(config);
            }
        } else {
            return self.handle_duplicate_ack(s);
        }
        // After most acknowledgements, nothing is left to be sent or acknowledged.
        if self.end.is_sending() || self.end.ending { self.output_rest() } else { self.arm() }
    }

    #[inline(never)]
    fn output_rest(&mut self) {
        self.output();
    }

    /// Handles an acknowledgement that advances neither the stream nor the window.
    fn handle_duplicate_ack(&mut self, s: &Segment) {
        let end = &mut *self.end;
        if s.is_bare() && s.ack == end.acked && end.in_flight() {
            end.duplicates += 1;
            if end.duplicates == DUPLICATES && end.recover.is_none() {
                end.halve_threshold(&self.common.config);
                (end.window, end.recover) = (end.threshold, Some(end.sent));
                self.retransmit();
            }
        } else if !end.in_flight() && end.is_sending() {
            // The peer answered a window probe: the window is still closed, but the peer is alive. As on Linux, the user
            // timeout continues.
            end.retries = 0;
        }
    }

    /// Handles an expired retransmission timer: retransmits, or fails the connection after too many attempts.
    fn handle_timeout(&mut self) {
        let (end, config, now) = (&mut *self.end, &self.common.config, self.core.now);
        if end.has_no_peer_machine {
            return self.finish(State::Closed, Some(io::ErrorKind::HostUnreachable));
        }
        if end.nagle.is_corked
            && end.state == State::Open
            && !end.in_flight()
            && let Some(len) = end.sendable(config)
        {
            end.start_retransmission_timer(now);
            return self.transmit(self.end.next, len);
        }
        let limit = match end.state {
            State::Connecting => config.syn_retries,
            State::Accepting => SYN_ACK_RETRIES,
            _ if end.is_orphan() => ORPHAN_RETRIES.min(config.retries),
            _ => config.retries,
        };
        // The first probe of a closed window is not a retransmission.
        let limit = limit.saturating_add(u32::from(end.state == State::Open && !end.in_flight()));
        if end.stalled_at == Time::MAX {
            end.stalled_at = Time::from_nanos(now.as_nanos().saturating_sub(end.rto));
        }
        let deadline = end.options.user_timeout.map(|user_timeout| end.stalled_at + user_timeout);
        // The user timeout replaces the maximum number of retransmissions. While connecting, both limits apply.
        let too_often = end.retries >= limit && (deadline.is_none() || end.state == State::Connecting);
        if too_often || deadline.is_some_and(|deadline| now >= deadline) {
            return self.finish(State::Closed, Some(io::ErrorKind::TimedOut));
        }
        end.retries += 1;
        end.rto = end.rto.saturating_mul(2).min(config.rto_max_ns);
        end.start_retransmission_timer(now);
        end.rto_at = end.rto_at.min(deadline.unwrap_or(Time::MAX));
        if end.state != State::Open {
            self.send_syn(true);
        } else if end.in_flight() {
            // All segments in flight are assumed to be lost. The next acknowledgement shows which of them arrived.
            end.halve_threshold(config);
            (end.window, end.recover, end.duplicates, end.next) = (config.segment, None, 0, end.acked);
            self.retransmit();
        } else {
            self.send_control(PROBE);
        }
    }

    /// Handles the keepalive timer: probes a silent peer or gives up on it. For an orphaned end, stops waiting for the
    /// peer to close.
    fn handle_keepalive(&mut self) {
        let (end, now) = (&mut *self.end, self.core.now);
        end.alive_at = Time::MAX;
        if end.is_orphan() {
            return self.finish(State::Closed, None);
        }
        let Some(k) = end.options.keepalive else { return };
        if end.is_sending() {
            // Retransmissions already probe the peer, with their own limit. Its answer restarts the timer, so
            // it could rest. But its events are a part of the trace hashes that tokens store.
            if k.idle >= BUSY_IDLE {
                end.alive_at = now + k.idle;
            }
            return;
        }
        let silent = k.idle.saturating_add(k.interval.saturating_mul(end.probes));
        if end
            .options
            .user_timeout
            .map_or(end.probes >= k.count, |user_timeout| end.probes > 0 && silent >= user_timeout)
        {
            return self.abort(Some(io::ErrorKind::TimedOut));
        }
        end.probes += 1;
        end.alive_at = now + k.interval.max(Duration::from_nanos(1));
        self.send_control(PROBE);
    }
}
