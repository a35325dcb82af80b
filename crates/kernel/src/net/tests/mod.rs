//! Tests of links and overlays, on a network of three hosts without processes.

mod faults;
mod links;
mod zones;

use std::time::Duration;

use super::{DropReason, LinkConfig, Net, RuleOutcome, Scope, SocketId};
use crate::core::Core;
use crate::net::DropReasonInternals as _;
use crate::task::Schedule;
use crate::time::Pending;
use crate::trace::Kind;
use tumult_base::{Key, LinkChange, OverlayId, Probability, ProcessId, Reach, Seed, Time};

const A: ProcessId = ProcessId(0);
const B: ProcessId = ProcessId(1);
const C: ProcessId = ProcessId(2);
const MS: Duration = Duration::from_millis(1);

fn p(x: f64) -> Probability {
    Probability::new(x).unwrap()
}

/// A network in which every host listens at port 9.
struct Wire {
    net: Net,
    core: Core,
    sockets: Vec<SocketId>,
}

/// The fate of a packet: when it arrived and with which bytes, or why it was dropped.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Came {
    At(Duration, Vec<u8>),
    Not(DropReason),
}

impl Wire {
    fn new(change: impl Fn(&mut LinkConfig)) -> Self {
        let key = Key::root(Seed(5));
        let (mut net, core) = (Net::new(&key), Core::new(Schedule::Fifo, &key, true));
        net.links.change_default(|c| {
            *c = LinkConfig { latency: super::Latency::ms(1), ..LinkConfig::default() };
            change(c);
        });
        let sockets = [(A, "a"), (B, "b"), (C, "c")].map(|(host, name)| {
            net.add_host(name);
            net.udp_sockets.bind_at(host, 9, Scope::Any).unwrap().0
        });
        Self { net, core, sockets: sockets.to_vec() }
    }

    fn send(&mut self, from: ProcessId, to: ProcessId, bytes: &[u8]) {
        self.net.send(&mut self.core, (from, 9), (to, 9), bytes);
    }

    /// Sends a packet about which a rule has decided.
    fn launch(&mut self, from: ProcessId, to: ProcessId, bytes: &[u8], fate: RuleOutcome) {
        let packet = self.net.packets.put((from, 9), (to, 9), bytes).0;
        self.net.put_on_link(&mut self.core, packet, fate);
    }

    fn add(&mut self, id: u32, from: &[ProcessId], to: &[ProcessId], change: LinkChange) {
        let set = |all: &[ProcessId]| all.iter().copied().collect();
        let reach = Reach { from: set(from), to: set(to), both_ways: true };
        self.net.overlay(&mut self.core, OverlayId(id), reach, change);
    }

    fn hits(&self, id: u32) -> u64 {
        self.net.overlay_hits(OverlayId(id)).unwrap()
    }

    /// Processes all events up to `until`.
    fn run_to(&mut self, until: Duration) {
        let until = Time::ZERO + until;
        while let Some(entry) = self.core.take_due(until) {
            self.core.now = entry.at;
            if let Pending::Deliver(packet) = entry.what {
                self.net.deliver(&mut self.core, packet, |_| true);
                self.read_all();
            }
        }
        self.core.now = until;
    }

    /// Empties the buffers of all sockets.
    fn read_all(&mut self) {
        for id in &self.sockets {
            while self.net.udp_sockets.first(*id).is_some() {
                self.net.udp_sockets.take(*id, &mut self.net.packets, || unreachable!(), |_| ()).unwrap().unwrap();
            }
        }
    }

    /// Sends `packets` packets of 8 bytes from A to B, one per millisecond, and returns the fate of each.
    fn stream(mut self, packets: u64) -> Vec<Came> {
        for n in 0..packets {
            self.send(A, B, &n.to_le_bytes());
            self.run_to(MS * (n as u32 + 1));
        }
        self.fates(packets)
    }

    /// Returns the fates of the first `packets` packets from A to B, by number. For a duplicate, the first arrival
    /// counts.
    fn fates(mut self, packets: u64) -> Vec<Came> {
        self.run_to(MS * 100_000_000);
        let recording = self.core.trace.take_recording().unwrap();
        let mut fates = vec![None; packets as usize];
        for r in recording.iter().filter(|r| r.a == 1) {
            let number = (r.b & ((1 << 56) - 1)) as usize;
            let came = match r.kind {
                Kind::Deliver => Came::At(r.at.since_start(), r.bytes.to_vec()),
                Kind::Drop => Came::Not(DropReason::from_word(r.b >> 56).unwrap()),
                _ => continue,
            };
            if let Some(fate) = fates.get_mut(number) {
                fate.get_or_insert(came);
            }
        }
        fates.into_iter().map(|f| f.expect("each packet arrives or is dropped")).collect()
    }
}

fn is_lost(came: &Came) -> bool {
    *came == Came::Not(DropReason::Lost)
}
