//! Configuration of TCP: buffer sizes, timeouts and segmentation.

use std::time::Duration;

use tumult_base::{Bytes, Probability, Time, nanos};

/// TCP configuration for every machine in a run. The defaults match Linux, except that
/// [Nagle's algorithm](Self::nagle) is off.
///
/// Set it with `Sim::tcp`, which has an example.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct TcpConfig {
    pub(crate) segment: u64,
    pub(crate) send_buffer: u64,
    /// The send buffer of a connection within a machine.
    pub(crate) loopback_buffer: u64,
    pub(crate) receive_buffer: u64,
    /// Whether the test has set a size, which then does not grow.
    pub(crate) has_fixed_buffers: bool,
    pub(crate) split: Probability,
    pub(crate) retries: u32,
    pub(crate) syn_retries: u32,
    pub(crate) rto_min_ns: u64,
    pub(crate) rto_max_ns: u64,
    pub(crate) delayed_ack_ns: u64,
    pub(crate) time_wait: Duration,
    pub(crate) nagle: bool,
}

/// The retransmission timeout before the first measurement of a round trip (RFC 6298, 2.1).
pub(super) const RTO_FIRST: Duration = Duration::from_secs(1);
/// The retransmission timeout if the handshake needed retransmissions and so measured nothing (RFC 6298, 5.7).
pub(super) const RTO_UNMEASURED: Duration = Duration::from_secs(3);
/// The largest buffer: more than any program needs, and small enough that stream positions never overflow.
const LARGEST_BUFFER: u64 = 1 << 40;
/// Maximum number of retransmissions by an end that no program holds (Linux: `tcp_orphan_retries`).
pub(super) const ORPHAN_RETRIES: u32 = 8;
/// Maximum number of retransmissions of a SYN-ACK (Linux: `tcp_synack_retries`).
pub(super) const SYN_ACK_RETRIES: u32 = 5;
/// The initial congestion window in segments (RFC 6928).
pub(super) const FIRST_WINDOW_SEGMENTS: u64 = 10;
/// The time after which a machine gives up the search for an address on its network (Linux: three ARP requests).
pub(super) const ARP_TIMEOUT: Duration = Duration::from_secs(3);
/// The time for which a closed end waits for its peer to close too (Linux: `tcp_fin_timeout`).
pub(super) const FIN_WAIT: Duration = Duration::from_secs(60);

/// Returns the time `ns` nanoseconds after `now`.
pub(super) const fn after(now: Time, ns: u64) -> Time {
    Time::from_nanos(now.as_nanos().saturating_add(ns))
}

impl Default for TcpConfig {
    /// Returns these settings:
    ///
    /// - segments of up to 65,483 bytes, of which one in ten arrives in two pieces
    /// - a send buffer and a receive buffer of 128 KiB each; the send buffer is 4 MiB on the loopback
    /// - retransmission timeouts from 200 ms to 2 min; at most 15 retransmissions (about 15 min), or 6 for a SYN (about
    ///   2 min)
    /// - acknowledgements delayed by up to 40 ms, and no Nagle's algorithm
    /// - ports of closed connections held for 60 s
    fn default() -> Self {
        Self {
            segment: 65_483,
            send_buffer: 128 << 10,
            loopback_buffer: 4 << 20,
            receive_buffer: 128 << 10,
            has_fixed_buffers: false,
            split: Probability::new(0.1).expect("a tenth is a probability"),
            retries: 15,
            syn_retries: 6,
            rto_min_ns: nanos(Duration::from_millis(200)),
            rto_max_ns: nanos(Duration::from_secs(120)),
            delayed_ack_ns: nanos(Duration::from_millis(40)),
            time_wait: Duration::from_secs(60),
            nagle: false,
        }
    }
}

impl TcpConfig {
    /// Sets the maximum payload of a segment, which is what one packet carries.
    ///
    /// # Panics
    /// Panics if `bytes` is 0 or more than 65,535.
    #[track_caller]
    pub fn segment(self, bytes: Bytes) -> Self {
        assert!(
            (1..=65_535).contains(&bytes.0),
            "invalid segment size of {} bytes: it must be between 1 and 65535",
            bytes.0
        );
        Self { segment: bytes.0, ..self }
    }

    /// Sets the send buffer size: the maximum amount of unacknowledged data.
    ///
    /// # Panics
    /// Panics if `bytes` is 0.
    #[track_caller]
    pub fn send_buffer(self, bytes: Bytes) -> Self {
        assert!(bytes.0 > 0, "invalid send buffer of 0 bytes: it must have at least 1 byte");
        let send_buffer = bytes.0.min(LARGEST_BUFFER);
        Self { send_buffer, loopback_buffer: send_buffer, has_fixed_buffers: true, ..self }
    }

    /// Sets the receive buffer size: the maximum amount of received data that the program has not read.
    ///
    /// # Panics
    /// Panics if `bytes` is 0.
    #[track_caller]
    pub fn receive_buffer(self, bytes: Bytes) -> Self {
        assert!(bytes.0 > 0, "invalid receive buffer of 0 bytes: it must have at least 1 byte");
        Self { receive_buffer: bytes.0.min(LARGEST_BUFFER), has_fixed_buffers: true, ..self }
    }

    /// Sets the probability that a segment arrives in two pieces, a short time apart. This finds programs that assume
    /// that one read returns one message. Default: 0.1. With [`Realism::Typical`](crate::Realism::Typical), segments break
    /// only between machines, and only at multiples of 1,448 bytes.
    ///
    /// # Panics
    /// Panics if `p` is not within 0..=1.
    #[track_caller]
    pub fn split(self, p: impl TryInto<Probability, Error: std::fmt::Display>) -> Self {
        Self { split: tumult_base::OrPanic::or_panic(p.try_into()), ..self }
    }

    /// Sets how many times a segment is retransmitted before the connection fails with `TimedOut`.
    pub fn retries(self, n: u32) -> Self {
        Self { retries: n, ..self }
    }

    /// Sets how many times a SYN is retransmitted before connecting fails with `TimedOut`.
    pub fn syn_retries(self, n: u32) -> Self {
        Self { syn_retries: n, ..self }
    }

    /// Sets the minimum and maximum retransmission timeout.
    ///
    /// # Panics
    /// Panics if `shortest` is zero or longer than `longest`.
    #[track_caller]
    pub fn retransmit_after(self, shortest: Duration, longest: Duration) -> Self {
        assert!(
            !shortest.is_zero() && shortest <= longest,
            "invalid retransmission timeouts {shortest:?} to {longest:?}: expected 0 < shortest <= longest"
        );
        Self { rto_min_ns: nanos(shortest), rto_max_ns: nanos(longest), ..self }
    }

    /// Sets how long an acknowledgement can be delayed, so that it is sent with data.
    pub fn delayed_ack(self, by: Duration) -> Self {
        Self { delayed_ack_ns: nanos(by), ..self }
    }

    /// Sets whether streams use Nagle's algorithm, as they do on Linux without `TCP_NODELAY`: a small write is held
    /// back until the previous small one is acknowledged. A peer that replies to requests [delays](Self::delayed_ack)
    /// this acknowledgement, so a request that is written in two parts takes 40 ms longer. Off by default.
    ///
    /// A write is small if it is shorter than a [`segment`](Self::segment). Ethernet has segments of 1,460 bytes.
    pub fn nagle(self, on: bool) -> Self {
        Self { nagle: on, ..self }
    }

    /// Sets how long the port of the end that closed first is held (`TIME_WAIT`). A listener can bind it earlier
    /// only if both sockets have `SO_REUSEADDR`.
    pub fn time_wait(self, d: Duration) -> Self {
        Self { time_wait: d, ..self }
    }
}
