//! One end of a connection: its send state, its receive state and its timers.

use std::io;
use std::time::Duration;

use super::Address;
use super::buffer::Buffer;
use super::config::{FIRST_WINDOW_SEGMENTS, RTO_FIRST, RTO_UNMEASURED, TcpConfig, after};
use super::nagle::Nagle;
use super::ports::Claim;
use crate::net::LocalAddress;
use crate::task::Waiters;
use tumult_base::{ProcessId, Time, nanos};

/// The connection state of one end.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum State {
    /// There is no end: it was not created yet, or its machine has lost power.
    #[default]
    Absent,
    /// A SYN was sent.
    Connecting,
    /// A SYN-ACK was sent, and its acknowledgement is expected.
    Accepting,
    Open,
    /// This end closed first, and still answers retransmissions of its peer.
    TimeWait,
    Closed,
}

/// The keepalive settings: when and how often a silent peer is probed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Keepalive {
    /// The silence after which the first probe is sent.
    pub idle: Duration,
    /// The time between probes.
    pub interval: Duration,
    /// The number of unanswered probes after which the connection fails.
    pub count: u32,
}

/// The options that a program can set on a stream.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct StreamOptions {
    /// The keepalive settings; `None` if no probes are sent.
    pub keepalive: Option<Keepalive>,
    /// Whether closing resets the connection (`SO_LINGER` with a time of zero).
    pub abortive: bool,
    /// The connection fails if sent data stays unacknowledged for this time (`TCP_USER_TIMEOUT`). It replaces the
    /// maximum number of retransmissions.
    pub user_timeout: Option<Duration>,
}

/// One end of a connection. The flags are independent of each other, as in RFC 9293.
#[derive(Debug, Default)]
#[expect(clippy::struct_excessive_bools, reason = "each is independent of the others")]
pub(super) struct End {
    process: u32,
    local: LocalAddress,
    pub(super) port: u16,
    /// Whether other sockets with `SO_REUSEADDR` may bind its port.
    pub(super) reuse: bool,
    pub(super) state: State,
    /// Whether a program holds it.
    pub(super) owned: bool,
    /// Whether no machine has the address of the peer.
    pub(super) has_no_peer_machine: bool,
    /// An error that is reported once to the program.
    pub(super) error: Option<io::ErrorKind>,
    /// The listener, if the machine has accepted the connection and the program has not.
    pub(super) listener: Option<u32>,

    // ---- sending. Positions: acknowledged <= next <= end of the buffer, plus one for the FIN.
    pub(super) buffer: Buffer,
    /// Maximum number of written bytes that are not acknowledged.
    pub(super) send_buffer: u64,
    pub(super) acked: u64,
    pub(super) next: u64,
    /// The highest value that `next` has had.
    pub(super) sent: u64,
    /// Whether the program has ended its stream.
    pub(super) ending: bool,
    /// The end of the peer's receive window.
    pub(super) edge: u64,
    pub(super) window: u64,
    /// The limit of the window. One beyond both buffers has no use, and the limit prevents overflows.
    pub(super) window_max: u64,
    pub(super) threshold: u64,
    pub(super) duplicates: u32,
    /// While a loss is being recovered, the position whose acknowledgement completes the recovery.
    pub(super) recover: Option<u64>,
    /// The round-trip estimates and the timeout in nanoseconds. They are plain integers because each segment updates
    /// them, and a `Duration` is two numbers.
    pub(super) srtt: Option<u64>,
    pub(super) rttvar: u64,
    pub(super) rto: u64,
    /// The segment whose acknowledgement is timed: its end position, and when it was sent.
    pub(super) timed: Option<(u64, Time)>,
    pub(super) retries: u32,

    // ---- receiving. Positions: read <= received.
    pub(super) receive_buffer: u64,
    pub(super) received: u64,
    pub(super) read: u64,
    /// Ranges that arrived out of order, sorted and disjoint.
    pub(super) ahead: Vec<(u64, u64)>,
    /// The end of the peer's stream, once a FIN has announced it.
    pub(super) fin_at: Option<u64>,
    /// Whether everything up to the FIN has arrived.
    pub(super) finished: bool,
    /// Whether the program has shut down reading: a read then does not wait for further data.
    pub(super) read_shut: bool,
    /// The end of the receive window that was last sent to the peer.
    pub(super) advertised: u64,
    /// The number of received segments that were not acknowledged yet.
    pub(super) unacknowledged: u32,
    /// Whether the received bytes end with the first piece of a split segment.
    pub(super) in_pieces: bool,

    // ---- timers
    pub(super) rto_at: Time,
    pub(super) ack_at: Time,
    /// The time of the next keepalive probe, or the end of the wait for a peer that does not close.
    pub(super) alive_at: Time,
    /// The times of timer events in the queue, earliest first. A new event is needed only if it is due before all of
    /// them.
    pub(super) armed: [Time; 3],

    pub(super) options: StreamOptions,
    pub(super) sizes: super::Sizes,
    pub(super) nagle: Nagle,
    /// The number of keepalive probes without an answer.
    pub(super) probes: u32,
    /// The time since which data is unacknowledged or held back by a closed window.
    pub(super) stalled_at: Time,

    pub(super) readers: Waiters,
    pub(super) writers: Waiters,
    /// Waiters for changes in either direction. They are woken for free space only if it was low before.
    pub(super) watchers: Waiters,
    /// Whether a caller found the send buffer full or nearly full.
    pub(super) starved: bool,
}

impl End {
    pub(super) fn new((process, local, port): Address, state: State, send_buffer: u64, config: &TcpConfig) -> Self {
        Self {
            process: process.0,
            local,
            port,
            state,
            send_buffer,
            window: FIRST_WINDOW_SEGMENTS * config.segment,
            window_max: (config.send_buffer + config.receive_buffer).max(config.segment) * 4,
            receive_buffer: config.receive_buffer,
            threshold: u64::MAX,
            rto: nanos(RTO_FIRST).clamp(config.rto_min_ns, config.rto_max_ns),
            rto_at: Time::MAX,
            ack_at: Time::MAX,
            alive_at: Time::MAX,
            armed: [Time::MAX; 3],
            stalled_at: Time::MAX,
            ..Self::default()
        }
    }

    /// Asserts the order of the positions in both directions.
    pub(super) fn assert_invariants(&self) {
        debug_assert!(self.acked <= self.next && self.next <= self.sent, "only sent bytes are acknowledged");
        debug_assert!(self.sent <= self.buffer.end() + u64::from(self.ending), "only written bytes and a FIN are sent");
        debug_assert!(self.read <= self.received, "only received bytes are read");
        debug_assert!(self.ahead.first().is_none_or(|range| range.0 > self.received), "a gap precedes stored ranges");
        debug_assert!(self.armed[0] <= self.armed[1] && self.armed[1] <= self.armed[2], "timer events are sorted");
    }

    pub(super) const fn process(&self) -> ProcessId {
        ProcessId(self.process)
    }

    pub(super) const fn address(&self) -> Address {
        (self.process(), self.local, self.port)
    }

    pub(super) const fn claim(&self) -> Claim {
        Claim { port: self.port, local: self.local, reuse: self.reuse }
    }

    /// Returns whether the connection is being established or is open.
    pub(super) const fn is_live(&self) -> bool {
        matches!(self.state, State::Connecting | State::Accepting | State::Open)
    }

    /// Returns whether no program holds it or can still accept it.
    pub(super) const fn is_orphan(&self) -> bool {
        !self.owned && self.listener.is_none()
    }

    /// Returns whether neither a program nor its peer needs it any more.
    pub(super) const fn is_over(&self) -> bool {
        self.is_orphan() && !self.is_live()
    }

    /// Returns whether a read waits for further data.
    pub(super) const fn awaits_data(&self) -> bool {
        self.is_live() && !self.finished && !self.read_shut
    }

    /// Returns whether the program may write further data.
    pub(super) const fn takes_data(&self) -> bool {
        self.is_live() && !self.ending
    }

    /// Returns whether sent data is not acknowledged.
    pub(super) const fn in_flight(&self) -> bool {
        self.next > self.acked
    }

    /// Returns whether data is in flight, or waits to be sent.
    pub(super) const fn is_sending(&self) -> bool {
        self.in_flight() || self.next < self.buffer.end()
    }

    /// Returns whether its FIN was acknowledged.
    pub(super) const fn has_ended(&self) -> bool {
        self.acked > self.buffer.end()
    }

    /// Returns the number of bytes in the send buffer.
    pub(super) const fn queued(&self) -> u64 {
        self.buffer.end().saturating_sub(self.acked)
    }

    /// Returns whether a third of the send buffer is free, which is when Linux reports the socket as writable.
    pub(super) const fn is_writable(&self) -> bool {
        self.queued() * 3 <= self.send_buffer * 2
    }

    /// Returns the number of bytes that can be read now.
    pub(super) const fn readable(&self) -> u64 {
        self.received - self.read
    }

    /// Returns the position up to which it acknowledges data. A FIN counts as one byte.
    pub(super) const fn ack_number(&self) -> u64 {
        self.received + self.finished as u64
    }

    /// Returns the end of its receive window, which a smaller buffer does not move back.
    #[inline]
    pub(super) fn window_end(&self) -> u64 {
        (self.read + self.receive_buffer).max(self.advertised)
    }

    /// Returns the length of the next segment that the windows allow, if there is one. A FIN alone has the length 0.
    #[inline]
    pub(super) fn sendable(&self, config: &TcpConfig) -> Option<u64> {
        if self.next >= self.buffer.end() {
            return (self.ending && self.next == self.buffer.end()).then_some(0);
        }
        let wanted = (self.buffer.end() - self.next).min(config.segment);
        let open = self.edge.min(self.acked + self.window).saturating_sub(self.next);
        // While other segments are in flight, a nearly closed window is not worth a small segment (RFC 9293, 3.8.6.2).
        (open >= wanted || open > 0 && !self.in_flight()).then_some(wanted.min(open))
    }

    /// Handles an acknowledgement of new data. Returns whether it is partial: the next segment was lost too.
    #[inline]
    pub(super) fn handle_ack(&mut self, ack: u64, now: Time, config: &TcpConfig) -> bool {
        let newly = ack - self.acked;
        (self.acked, self.next) = (ack, self.next.max(ack));
        (self.retries, self.duplicates, self.stalled_at, self.rto_at) = (0, 0, Time::MAX, Time::MAX);
        if let Some((_, began)) = self.timed.take_if(|(upto, _)| ack >= *upto) {
            self.measure(began, now, config);
        }
        match self.recover {
            Some(upto) if ack < upto => return true,
            Some(_) => (self.recover, self.window) = (None, self.threshold),
            None => self.grow_window(newly, config),
        }
        false
    }

    /// Releases the bytes that were both acknowledged and read by `peer`.
    #[inline]
    pub(super) fn release(&mut self, peer: &Self) {
        let sent = if self.is_live() { self.acked } else { u64::MAX };
        self.buffer.release(sent.min(if peer.is_over() { u64::MAX } else { peer.read }));
    }

    /// Sets the threshold of slow start after a loss (RFC 5681, 3.1).
    pub(super) fn halve_threshold(&mut self, config: &TcpConfig) {
        self.threshold = ((self.next - self.acked) / 2).max(2 * config.segment);
    }

    /// Updates the round-trip estimate with a measurement that began at `began` (RFC 6298, 2.2 to 2.4).
    #[inline]
    pub(super) fn measure(&mut self, began: Time, now: Time, config: &TcpConfig) {
        // The limit of 36 years keeps the estimates from overflowing.
        let took = now.as_nanos().saturating_sub(began.as_nanos()).min(u64::MAX / 16);
        match self.srtt {
            None => {
                self.srtt = Some(took);
                self.rttvar = took / 2;
            }
            Some(srtt) => {
                self.rttvar = (self.rttvar * 3 + srtt.abs_diff(took)) / 4;
                self.srtt = Some((srtt * 7 + took) / 8);
            }
        }
        self.reset_rto(config);
    }

    /// Computes the timeout from the round-trip estimate, which ends the backoff after losses.
    #[inline]
    pub(super) fn reset_rto(&mut self, config: &TcpConfig) {
        let rto = self.srtt.map_or_else(|| nanos(RTO_UNMEASURED), |srtt| srtt + self.rttvar * 4);
        self.rto = rto.max(config.rto_min_ns).min(config.rto_max_ns);
    }

    /// Widens the congestion window after `newly` bytes were acknowledged outside a recovery (RFC 5681, 3.1).
    #[inline]
    pub(super) fn grow_window(&mut self, newly: u64, config: &TcpConfig) {
        let (longest, window_max) = (config.segment, self.window_max);
        self.window += match self.window {
            window if window >= window_max => 0,
            window if window < self.threshold => newly.min(longest),
            window => (longest * longest / window).max(1),
        };
        self.window = self.window.min(window_max);
    }

    /// Starts the retransmission timer.
    #[inline]
    pub(super) const fn start_retransmission_timer(&mut self, now: Time) {
        self.rto_at = after(now, self.rto);
    }

    /// Completes the handshake. It serves as the first round-trip measurement if nothing was retransmitted.
    pub(super) fn complete_handshake(&mut self, now: Time, config: &TcpConfig) {
        match self.timed.take() {
            Some((_, at)) => self.measure(at, now, config),
            None => self.reset_rto(config),
        }
        (self.state, self.rto_at, self.retries, self.stalled_at) = (State::Open, Time::MAX, 0, Time::MAX);
        self.keep_alive(now);
    }

    /// Restarts the keepalive timer, which runs only while the connection is open.
    pub(super) fn keep_alive(&mut self, now: Time) {
        self.alive_at =
            self.options.keepalive.filter(|_| self.state == State::Open).map_or(Time::MAX, |k| now + k.idle);
    }

    /// Returns the time of the next timer event if that must be added to the queue, because it is due before all
    /// others.
    #[inline]
    pub(super) fn arm(&mut self) -> Option<Time> {
        let (due, [first, second, last]) = (self.rto_at.min(self.ack_at).min(self.alive_at), self.armed);
        if due >= first {
            return None;
        }
        // There are three timers, so more than three events are rare; an event in the middle may be forgotten.
        self.armed = [due, first, if last == Time::MAX { second } else { last }];
        Some(due)
    }

    /// Handles a timer event. Returns `false` if the event is obsolete: it belongs to an earlier connection or was
    /// forgotten.
    #[inline]
    pub(super) fn take_timer_event(&mut self, at: Time) -> bool {
        let [first, second, last] = self.armed;
        if first == at {
            self.armed = [second, last, Time::MAX];
        }
        first == at
    }

    /// Stores a range that arrived out of order.
    pub(super) fn keep_ahead(&mut self, start: u64, end: u64) {
        let at = self.ahead.partition_point(|r| r.1 < start);
        let (mut start, mut end, mut last) = (start, end, at);
        while let Some(r) = self.ahead.get(last).filter(|r| r.0 <= end) {
            (start, end) = (start.min(r.0), end.max(r.1));
            last += 1;
        }
        self.ahead.splice(at..last, [(start, end)]);
    }

    /// Appends the out-of-order ranges that now follow the received bytes.
    pub(super) fn close_gaps(&mut self) {
        let follows = self.ahead.iter().take_while(|r| r.0 <= self.received).count();
        for (_, end) in self.ahead.drain(..follows) {
            self.received = self.received.max(end);
        }
    }

    /// Stops all timers.
    pub(super) const fn disarm(&mut self) {
        (self.rto_at, self.ack_at, self.alive_at) = (Time::MAX, Time::MAX, Time::MAX);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn end() -> End {
        End::new((ProcessId(0), LocalAddress::EXTERNAL, 1), State::Open, 1, &TcpConfig::default())
    }

    #[test]
    fn out_of_order_ranges_are_merged_and_delivered_in_order() {
        let mut e = end();
        for (a, b) in [(50, 60), (10, 20), (30, 40), (18, 32), (70, 80)] {
            e.keep_ahead(a, b);
        }
        assert_eq!(e.ahead, [(10, 40), (50, 60), (70, 80)]);
        for (arrived, then) in [(10, (40, 2)), (55, (60, 1))] {
            e.received = arrived;
            e.close_gaps();
            assert_eq!((e.received, e.ahead.len()), then);
        }
    }

    #[test]
    fn retransmission_timeout_follows_the_round_trip_time() {
        let (mut e, config) = (end(), TcpConfig::default());
        let rto = |e: &End| Duration::from_nanos(e.rto);
        assert_eq!(rto(&e), Duration::from_secs(1));
        let (began, now) = (Time::ZERO, Time::ZERO + Duration::from_millis(100));
        e.measure(began, now, &config);
        assert_eq!(rto(&e), Duration::from_millis(300), "100 ms plus four times 50 ms");
        for _ in 0..100 {
            e.measure(began, now, &config);
        }
        assert_eq!(e.rto, config.rto_min_ns, "the timeout is at least the minimum");
    }
}
