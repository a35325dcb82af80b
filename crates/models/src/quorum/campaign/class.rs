//! The fault classes of the campaign.

use std::cell::RefCell;
use std::fmt;
use std::str::FromStr;
use std::time::Duration;

use tumult_sim::fault::{Condition, ahead, behind};
use tumult_sim::net::{PacketAction, packets};
use tumult_sim::{Bytes, Experiment, Fault, Process};

use super::super::Handle;
use super::super::messages::FEDERATION;
use crate::draws::Draws;

/// Duration of the faults that end during the burst of writes.
const SHORT: Duration = Duration::from_millis(500);
/// Name of the packet rule that drops acknowledgements.
const ACKS: &str = "acknowledgements";

/// A class of faults. Each fault begins while a write is in flight.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum FaultClass {
    /// Node 0 is killed and stays down.
    KillPrimaryMidWrite,
    /// Node 0 is cut off from its peers for 500 ms.
    PartitionMinority,
    /// Peers' replies are dropped with a probability of 30 % each, for 500 ms.
    DropRandomAcks,
    /// The clocks of the peers are set forwards and backwards by up to two minutes, and the clock of node 0 drifts.
    ClockSkewPeer,
    /// Node 0 loses power for 500 ms, and with it the records that it has not synced.
    PowerLossPrimary,
    /// All nodes are cut off from each other for 500 ms, so that no majority exists.
    PartitionMajority,
    /// Node 0 cannot send to its peers for 500 ms, but receives their packets.
    AsymmetricPartition,
    /// Packets between nodes are duplicated and reordered with a probability of 30 %, for 500 ms.
    DuplicateAndReorder,
    /// Each disk operation of node 0 takes 50 ms longer, for 500 ms.
    SlowDisk,
    /// Node 0 loses power between a write to its log and the sync. The records are longer than a sector.
    TornWrite,
    /// The disk of node 0 is full for 500 ms.
    DiskFull,
    /// The nodes are killed and started again, one after the other.
    RollingRestart,
}

impl FaultClass {
    /// The four classes of the original campaign.
    pub const CORE: [Self; 4] =
        [Self::KillPrimaryMidWrite, Self::PartitionMinority, Self::DropRandomAcks, Self::ClockSkewPeer];

    /// All classes.
    pub const ALL: [Self; 12] = [
        Self::KillPrimaryMidWrite,
        Self::PartitionMinority,
        Self::DropRandomAcks,
        Self::ClockSkewPeer,
        Self::PowerLossPrimary,
        Self::PartitionMajority,
        Self::AsymmetricPartition,
        Self::DuplicateAndReorder,
        Self::SlowDisk,
        Self::TornWrite,
        Self::DiskFull,
        Self::RollingRestart,
    ];

    /// Returns the name, as in options and artifacts.
    pub const fn name(self) -> &'static str {
        match self {
            Self::KillPrimaryMidWrite => "kill_primary_mid_write",
            Self::PartitionMinority => "partition_minority",
            Self::DropRandomAcks => "drop_random_acks",
            Self::ClockSkewPeer => "clock_skew_peer",
            Self::PowerLossPrimary => "power_loss_primary",
            Self::PartitionMajority => "partition_majority",
            Self::AsymmetricPartition => "asymmetric_partition",
            Self::DuplicateAndReorder => "duplicate_and_reorder",
            Self::SlowDisk => "slow_disk",
            Self::TornWrite => "torn_write",
            Self::DiskFull => "disk_full",
            Self::RollingRestart => "rolling_restart",
        }
    }

    /// Returns the length of a record's content, in bytes.
    pub(super) const fn content(self) -> usize {
        if matches!(self, Self::TornWrite) { 1500 } else { 16 }
    }

    /// Adds the faults of this class to an experiment in which clients write `writes` records to node 0.
    pub(super) fn declare(self, x: &mut Experiment<'_>, federation: &Handle, writes: u64, draws: &mut Draws) {
        // The fault begins in the first half of the burst, so that it affects later writes as well.
        let nth = 1 + draws.below((writes / 2).max(1));
        let (first, peers) = (federation.node(0), federation.nodes()[1..].to_vec());
        let mid_write = federation.mid_write(0).nth(nth);
        let during = |fault: Fault| fault.on(mid_write.clone());
        let short = |fault: Fault| fault.on(mid_write.clone()).lasting(SHORT);
        let faults: Vec<Fault> = match self {
            Self::KillPrimaryMidWrite => vec![during(Fault::kill(first))],
            Self::PartitionMinority => vec![short(Fault::partition(&[&[first], &peers]))],
            Self::DropRandomAcks => {
                drop_replies(x, draws.bits());
                vec![short(Fault::rule(ACKS))]
            }
            Self::ClockSkewPeer => {
                let drift = draws.below(400) as i64 - 200;
                let mut faults = vec![during(Fault::clock_drift(first, drift))];
                faults.extend(peers.iter().enumerate().map(|(n, peer)| {
                    let by = Duration::from_millis(1 + draws.below(120_000));
                    during(Fault::clock_step(*peer, if n % 2 == 0 { ahead(by) } else { behind(by) }))
                }));
                faults
            }
            Self::PowerLossPrimary => vec![short(Fault::power_loss(first))],
            Self::PartitionMajority => {
                let groups: Vec<[Process; 1]> = federation.nodes().iter().map(|node| [*node]).collect();
                let groups: Vec<&[Process]> = groups.iter().map(<[Process; 1]>::as_slice).collect();
                vec![short(Fault::partition(&groups))]
            }
            Self::AsymmetricPartition => peers.iter().map(|peer| short(Fault::cut(first, *peer))).collect(),
            Self::DuplicateAndReorder => {
                let nodes = federation.nodes();
                let pairs = (0..nodes.len()).flat_map(|n| nodes[..n].iter().map(move |other| (nodes[n], *other)));
                let both = |(a, b)| [short(Fault::duplicate(a, b, 0.3)), short(Fault::reorder(a, b, 0.3))];
                pairs.flat_map(both).collect()
            }
            Self::SlowDisk => vec![short(Fault::disk_slow(first, Duration::from_millis(50)))],
            Self::TornWrite => {
                // Writes that arrive together are written together, so this point is reached less often.
                let written = Condition::point("quorum.written").by(first).nth(nth.div_ceil(4));
                vec![Fault::power_loss(first).on(written).lasting(SHORT)]
            }
            Self::DiskFull => vec![short(Fault::disk_full(first, Bytes(0)))],
            Self::RollingRestart => {
                let nodes = federation.nodes().len() as u64;
                let restart = |(n, node): (u64, &Process)| {
                    let any = Condition::point("quorum.committed").nth(nth + n * (writes / (2 * nodes)).max(1));
                    Fault::kill(*node).on(any).lasting(Duration::from_millis(100))
                };
                (0..).zip(federation.nodes()).map(restart).collect()
            }
        };
        x.trigger(faults);
    }
}

/// Declares a packet rule that drops the peers' replies, each with a probability of 30 %.
fn drop_replies(x: &mut Experiment<'_>, seed: u64) {
    let draws = RefCell::new(Draws::new(seed));
    let replies = packets().from_port(FEDERATION);
    x.rule(
        ACKS,
        replies.decide(move |_| if draws.borrow_mut().below(10) < 3 { PacketAction::Drop } else { PacketAction::Pass }),
    );
}

impl fmt::Display for FaultClass {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}

impl FromStr for FaultClass {
    type Err = String;

    fn from_str(name: &str) -> Result<Self, String> {
        Self::ALL.into_iter().find(|class| class.name() == name).ok_or_else(|| {
            let names = Self::ALL.map(Self::name).join(", ");
            format!("unknown fault class `{name}`: expected one of {names}")
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn name_of_each_class_is_parsed() {
        for class in FaultClass::ALL {
            assert_eq!(class.name().parse(), Ok(class));
        }
        let error = "kill_primary".parse::<FaultClass>().unwrap_err();
        assert!(error.starts_with("unknown fault class `kill_primary`: expected one of kill_primary_mid_write, "));
    }
}
