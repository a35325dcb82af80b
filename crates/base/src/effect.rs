//! The effects that can be applied to a world. Fault plans compile to these, and the kernel applies them.

use std::ops::RangeInclusive;
use std::time::Duration;

use super::{Bandwidth, BurstLoss, DiskChange, NameChange, NameId, Probability, ProcessId, Signal};

/// One immediate change to the world.
#[derive(Clone, Debug, PartialEq)]
pub enum Effect {
    /// Ends the process. Its machine closes its sockets, completed writes stay, and its clock continues.
    Kill(ProcessId),
    /// Switches the machine off. Peers keep half-open connections, the disk decides which unsynced data is lost, and
    /// the monotonic clock restarts.
    PowerLoss(ProcessId),
    /// Starts a process that has ended, as its next incarnation.
    Restart(ProcessId),
    /// Stops the process. Its machine continues, so arriving data accumulates in bounded buffers.
    Pause(ProcessId),
    /// Continues a paused process.
    Resume(ProcessId),
    /// Asks the process to shut down, and kills it after the grace period.
    Shutdown(ProcessId, Duration),
    /// Sends a signal to the process. It terminates a process that does not handle the signal.
    Signal(ProcessId, Signal),
    /// Resets all connections of the process, at both ends.
    ResetStreams(ProcessId),
    /// Applies `change` to all packets between two sets of processes until the overlay is lifted.
    Overlay {
        /// Identifies the overlay when it is lifted.
        id: OverlayId,
        /// The affected packets.
        reach: Reach,
        /// The change to these packets.
        change: LinkChange,
    },
    /// Ends an overlay. Packets that it held are released in order.
    Lift(OverlayId),
    /// Activates or deactivates a named packet rule. The rule is active while at least one fault has activated it.
    Rule(RuleId, bool),
    /// Changes the results of lookups of a name.
    Name(NameId, NameChange),
    /// Changes the clock of a process.
    Clock(ProcessId, ClockChange),
    /// Changes the disk of a process.
    Disk(ProcessId, DiskChange),
    /// Takes a fraction of each core of the process's machine, in parts per million.
    StealCpu(ProcessId, u32),
    /// Takes a fraction of the memory of the process's machine, in parts per million. Processes that no longer fit are
    /// killed.
    PressMemory(ProcessId, u32),
    /// Restarts every process on this process's machine that was killed for lack of memory.
    Revive(ProcessId),
    /// Limits the number of files and sockets that a process may have open at once.
    Descriptors(ProcessId, u32),
    /// Lets threads of an unmodified program stall for less than this time. Zero ends all stalls.
    SlowThreads(ProcessId, Duration),
    /// Asks a client for this multiple of its usual load.
    Load(ProcessId, u32),
    /// Switches the machine of a running or finished process off and on. Its disk loses exactly these pending parts.
    PowerCycle(ProcessId, Vec<RangeInclusive<u32>>),
}

/// Identifies a network overlay; unique in a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct OverlayId(pub u32);

/// Identifies a named packet rule, by declaration order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct RuleId(pub u32);

/// The packets that an overlay affects.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Reach {
    /// Senders.
    pub from: ProcessSet,
    /// Receivers.
    pub to: ProcessSet,
    /// Whether packets in the opposite direction are affected too.
    pub both_ways: bool,
}

/// A set of processes, one bit each.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ProcessSet(Vec<u64>);

impl ProcessSet {
    /// Adds a process to the set.
    pub fn insert(&mut self, p: ProcessId) {
        let (word, bit) = (p.index() / 64, p.index() % 64);
        if self.0.len() <= word {
            self.0.resize(word + 1, 0);
        }
        self.0[word] |= 1 << bit;
    }

    /// Returns whether the set contains a process.
    #[inline]
    pub fn contains(&self, p: ProcessId) -> bool {
        self.0.get(p.index() / 64).is_some_and(|word| word >> (p.index() % 64) & 1 == 1)
    }
}

impl FromIterator<ProcessId> for ProcessSet {
    fn from_iter<I: IntoIterator<Item = ProcessId>>(processes: I) -> Self {
        let mut set = Self::default();
        processes.into_iter().for_each(|p| set.insert(p));
        set
    }
}

impl Reach {
    /// Returns whether a packet from `from` to `to` is affected.
    #[inline]
    pub fn covers(&self, from: ProcessId, to: ProcessId) -> bool {
        (self.from.contains(from) && self.to.contains(to))
            || (self.both_ways && self.from.contains(to) && self.to.contains(from))
    }
}

/// The change that an overlay makes to the affected packets.
#[derive(Clone, Debug, PartialEq)]
pub enum LinkChange {
    /// Drops all packets, including those in flight.
    Cut,
    /// Holds all packets until the overlay is lifted; then they arrive in order.
    Hold,
    /// Drops packets with this probability, in addition to the link's own loss.
    Loss(Probability),
    /// Duplicates packets with this probability, in addition to the link's own.
    Duplicate(Probability),
    /// Reorders packets with this probability, in addition to the link's own.
    Reorder(Probability),
    /// Delays packets by this time.
    Delay(Duration),
    /// Alternates between an outage of the first duration, which also drops packets in flight, and normal operation for
    /// the second.
    Flap(Duration, Duration),
    /// Flips bits of packets with this probability, in addition to the link's own.
    Corrupt(Probability),
    /// Damages packet headers with this probability, in addition to the link's own.
    CorruptHeader(Probability),
    /// Limits the bandwidth of each link, if this is less than the link's own.
    Throttle(Bandwidth),
    /// Drops packets in bursts, in addition to the link's own loss.
    BurstLoss(BurstLoss),
    /// Lets TCP connections open but drops their data. Datagrams are unaffected.
    BlackHole,
    /// Drops the packet with this number on its link.
    LoseMessage(u64),
}

/// A change to the clock of a process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ClockChange {
    /// Moves the wall clock by this many nanoseconds; the monotonic clock is unaffected.
    Step(i64),
    /// Makes both clocks faster by this many parts per billion (slower if negative; more than -1e9).
    Drift(i64),
    /// Slows the wall clock so that it loses one second, evenly over this many nanoseconds.
    Smear(SmearId, u64),
    /// Stops a smear over this many nanoseconds and keeps the offset that it has reached.
    EndSmear(SmearId, u64),
}

/// Identifies a leap smear, by the number of its fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct SmearId(pub u32);
