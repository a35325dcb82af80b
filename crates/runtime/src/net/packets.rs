//! A builder for packet rules: select packets by conditions, then choose what happens to them.

use std::cell::Cell;
use std::fmt;
use std::time::Duration;

use serde::Serialize;
use serde::de::DeserializeOwned;

use super::{decode, encode};
use tumult_base::ProcessId;
use tumult_kernel::net::{PacketAction, PacketView, TcpFlags};

type Matcher = Box<dyn Fn(&PacketView<'_>) -> bool>;

/// A selection of packets: all packets, narrowed by conditions. The last method of the chain, for example
/// [`drop`](Self::drop), turns it into a rule for [`net::rule`](super::rule) or `Sim::rule`.
///
/// ```
/// # use tumult_sim::{Sim, net};
/// # let sim = Sim::new(1);
/// // The second packet to port 9 that begins with "vote" is delayed by half a second.
/// let second_vote = net::packets().to_port(9).bytes(|b| b.starts_with(b"vote")).nth(2);
/// net::rule(second_vote.delay(std::time::Duration::from_millis(500))).forever();
/// ```
#[must_use = "a selection of packets has no effect; finish it with an action, such as `.drop()`"]
pub struct Packets {
    matchers: Vec<Matcher>,
}

/// Selects all packets; the methods of [`Packets`] narrow the selection.
pub fn packets() -> Packets {
    Packets { matchers: vec![] }
}

impl Packets {
    /// Keeps the packets for which `condition` returns true. Conditions are checked in the order in which they were
    /// added, up to the first that fails, so a counting condition counts only packets that passed the conditions before
    /// it.
    pub fn matching(mut self, condition: impl Fn(&PacketView<'_>) -> bool + 'static) -> Self {
        self.matchers.push(Box::new(condition));
        self
    }

    /// Keeps the packets that `process` sends.
    pub fn from(self, process: ProcessId) -> Self {
        self.matching(move |p| p.from == process)
    }

    /// Keeps the packets that are sent to `process`.
    pub fn to(self, process: ProcessId) -> Self {
        self.matching(move |p| p.to == process)
    }

    /// Keeps the packets between `a` and `b`, in both directions.
    pub fn between(self, a: ProcessId, b: ProcessId) -> Self {
        self.matching(move |p| (p.from, p.to) == (a, b) || (p.from, p.to) == (b, a))
    }

    /// Keeps the packets that are sent from this port.
    pub fn from_port(self, port: u16) -> Self {
        self.matching(move |p| p.from_port == port)
    }

    /// Keeps the packets that are sent to this port.
    pub fn to_port(self, port: u16) -> Self {
        self.matching(move |p| p.to_port == port)
    }

    /// Keeps the UDP datagrams.
    pub fn datagrams(self) -> Self {
        self.matching(|p| p.tcp.is_none())
    }

    /// Keeps the TCP segments whose flags satisfy `condition`.
    pub fn segments(self, condition: impl Fn(TcpFlags) -> bool + 'static) -> Self {
        self.matching(move |p| p.tcp.is_some_and(&condition))
    }

    /// Keeps the packets whose payload satisfies `condition`.
    pub fn bytes(self, condition: impl Fn(&[u8]) -> bool + 'static) -> Self {
        self.matching(move |p| condition(p.bytes))
    }

    /// Keeps the packets whose payload contains `bytes`.
    pub fn containing(self, bytes: impl Into<Vec<u8>>) -> Self {
        let bytes = bytes.into();
        self.bytes(move |payload| bytes.is_empty() || payload.windows(bytes.len()).any(|w| w == bytes))
    }

    /// Keeps the packets whose payload decodes as a message of type `M`, as a [`Mailbox`](super::Mailbox) sends it, and
    /// satisfies `condition`.
    pub fn decoded<M: DeserializeOwned>(self, condition: impl Fn(&M) -> bool + 'static) -> Self {
        self.matching(move |p| decode::<M>(p.bytes).is_some_and(|message| condition(&message)))
    }

    /// Keeps only the `n`th of the packets selected so far, counted from 1.
    ///
    /// # Panics
    /// Panics if `n` is 0.
    #[track_caller]
    pub fn nth(self, n: u64) -> Self {
        assert!(n > 0, "invalid packet number 0: packets are counted from 1");
        self.counted(move |seen| seen == n)
    }

    /// Keeps the first `n` of the packets selected so far.
    pub fn first(self, n: u64) -> Self {
        self.counted(move |seen| seen <= n)
    }

    /// Skips the first `n` of the packets selected so far.
    pub fn after(self, n: u64) -> Self {
        self.counted(move |seen| seen > n)
    }

    /// Keeps every `n`th of the packets selected so far.
    ///
    /// # Panics
    /// Panics if `n` is 0.
    #[track_caller]
    pub fn every(self, n: u64) -> Self {
        assert!(n > 0, "invalid interval 0: pass 1 for every packet, 2 for every second packet");
        self.counted(move |seen| seen.is_multiple_of(n))
    }

    fn counted(self, condition: impl Fn(u64) -> bool + 'static) -> Self {
        let seen = Cell::new(0);
        self.matching(move |_| {
            seen.set(seen.get() + 1);
            condition(seen.get())
        })
    }

    // ---- actions

    /// Applies the verdict that `verdict` returns for each selected packet.
    pub fn decide(
        self,
        verdict: impl Fn(&PacketView<'_>) -> PacketAction + 'static,
    ) -> impl Fn(&PacketView<'_>) -> PacketAction + 'static {
        move |packet| if self.matchers.iter().all(|m| m(packet)) { verdict(packet) } else { PacketAction::Pass }
    }

    /// Drops the selected packets.
    pub fn drop(self) -> impl Fn(&PacketView<'_>) -> PacketAction + 'static {
        self.decide(|_| PacketAction::Drop)
    }

    /// Delays the selected packets by `by`. The link keeps its order, so the packets sent after them wait for them.
    pub fn delay(self, by: Duration) -> impl Fn(&PacketView<'_>) -> PacketAction + 'static {
        self.decide(move |_| PacketAction::Delay(by))
    }

    /// Delivers `copies` additional copies of each selected packet.
    pub fn duplicate(self, copies: u32) -> impl Fn(&PacketView<'_>) -> PacketAction + 'static {
        self.decide(move |_| PacketAction::Duplicate(copies))
    }

    /// Replaces the payload of the selected packets with the result of `make`.
    pub fn rewrite(
        self,
        make: impl Fn(&[u8]) -> Vec<u8> + 'static,
    ) -> impl Fn(&PacketView<'_>) -> PacketAction + 'static {
        self.decide(move |packet| PacketAction::Rewrite(make(packet.bytes)))
    }

    /// Changes the selected packets that decode as a message of type `M`; the others pass unchanged.
    ///
    /// # Panics
    /// The rule panics when the changed message cannot be encoded.
    pub fn rewrite_decoded<M: DeserializeOwned + Serialize>(
        self,
        change: impl Fn(&mut M) + 'static,
    ) -> impl Fn(&PacketView<'_>) -> PacketAction + 'static {
        self.decide(move |packet| match decode::<M>(packet.bytes) {
            Some(mut message) => {
                change(&mut message);
                PacketAction::Rewrite(
                    encode(&message).unwrap_or_else(|error| panic!("failed to rewrite a packet: {error}")),
                )
            }
            None => PacketAction::Pass,
        })
    }
}

impl fmt::Debug for Packets {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Packets").field("conditions", &self.matchers.len()).finish()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tumult_base::Time;

    const A: ProcessId = ProcessId(0);
    const B: ProcessId = ProcessId(1);

    fn packet(from: ProcessId, to: ProcessId, to_port: u16, bytes: &[u8]) -> PacketView<'_> {
        PacketView { from, from_port: 7, to, to_port, bytes, tcp: None, at: Time::ZERO }
    }

    /// Returns the indices of the packets that the rule drops.
    fn dropped(of: Packets, packets: &[PacketView<'_>]) -> Vec<usize> {
        let rule = of.drop();
        (0..packets.len()).filter(|n| rule(&packets[*n]) == PacketAction::Drop).collect()
    }

    #[test]
    fn packets_are_selected_by_process_port_and_payload() {
        let (seven, eight) = (encode(&(7_u32, "x")).unwrap(), encode(&(8_u32, "y")).unwrap());
        let all =
            [packet(A, B, 9, &seven), packet(B, A, 9, &eight), packet(A, B, 8, b"raw bytes"), packet(A, A, 9, &[])];
        assert_eq!(dropped(packets(), &all), [0, 1, 2, 3]);
        assert_eq!(dropped(packets().from(A), &all), [0, 2, 3]);
        assert_eq!(dropped(packets().to(A), &all), [1, 3]);
        assert_eq!(dropped(packets().between(B, A), &all), [0, 1, 2]);
        assert_eq!(dropped(packets().to_port(8), &all), [2]);
        assert_eq!(dropped(packets().from_port(8), &all), [0; 0]);
        assert_eq!(dropped(packets().containing("bytes"), &all), [2]);
        assert_eq!(dropped(packets().bytes(<[u8]>::is_empty), &all), [3]);
        assert_eq!(dropped(packets().decoded(|m: &(u32, String)| m.0 > 7), &all), [1]);
        assert_eq!(dropped(packets().from(A).to_port(9), &all), [0, 3]);
        let flags = TcpFlags { syn: true, ack: false, fin: false, rst: false, probe: false };
        let mixed = [all[0], PacketView { tcp: Some(flags), ..all[0] }];
        assert_eq!(dropped(packets().datagrams(), &mixed), [0]);
        assert_eq!(dropped(packets().segments(|f| f.syn), &mixed), [1]);
        assert_eq!(dropped(packets().segments(|f| f.fin), &mixed), [0; 0]);
    }

    #[test]
    fn counting_condition_counts_only_packets_that_passed_earlier_conditions() {
        let all: Vec<PacketView<'_>> = (0..8).map(|n| packet(A, B, if n % 2 == 0 { 9 } else { 8 }, b"")).collect();
        assert_eq!(dropped(packets().to_port(9).nth(3), &all), [4]);
        assert_eq!(dropped(packets().nth(3).to_port(9), &all), [2]);
        assert_eq!(dropped(packets().to_port(8).first(2), &all), [1, 3]);
        assert_eq!(dropped(packets().to_port(8).after(2), &all), [5, 7]);
        assert_eq!(dropped(packets().every(3), &all), [2, 5]);
    }

    #[test]
    fn action_applies_to_selected_packets_and_others_pass() {
        let seven = encode(&7_u32).unwrap();
        let number = packet(A, B, 9, &seven);
        let ms = Duration::from_millis(1);
        assert_eq!(packets().delay(ms)(&number), PacketAction::Delay(ms));
        assert_eq!(packets().duplicate(2)(&number), PacketAction::Duplicate(2));
        assert_eq!(
            packets().rewrite(<[u8]>::to_ascii_uppercase)(&packet(A, B, 9, b"x")),
            PacketAction::Rewrite(b"X".into())
        );
        let one_more = packets().rewrite_decoded(|n: &mut u32| *n += 1);
        assert_eq!(one_more(&number), PacketAction::Rewrite(encode(&8_u32).unwrap()));
        assert_eq!(one_more(&packet(A, B, 9, b"")), PacketAction::Pass);
        assert_eq!(packets().to_port(1).delay(ms)(&number), PacketAction::Pass);
    }
}
