//! Changes to the behaviour of a simulated disk.

use std::fmt;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::{Bytes, Probability, Zone};

/// A change to a process's disk.
#[derive(Clone, Debug, PartialEq)]
pub enum DiskChange {
    /// Reads fail with EIO, with this probability.
    ReadErrors(Probability),
    /// Writes fail with EIO, with this probability.
    WriteErrors(Probability),
    /// Syncs fail with EIO, with this probability. The data stays pending.
    SyncErrors(Probability),
    /// The disk holds only this many bytes; further writes fail with ENOSPC. `None`: no limit.
    Capacity(Option<Bytes>),
    /// Every operation takes this much longer.
    Slow(Duration),
    /// Operations do not complete until the stall ends.
    Stall(bool),
    /// Syncs of files fail with EIO, with this probability. The data counts as synced although it is not durable: reads
    /// still see it, a later sync succeeds, and a power loss discards it.
    SyncDrops(Probability),
    /// Syncs of files fail with EIO, with this probability. The data is discarded at once.
    SyncReverts(Probability),
    /// Writes fail with EROFS.
    ReadOnly(bool),
    /// Limits the operations per second. `None`: no limit.
    Iops(Option<u64>),
    /// Limits the bytes per second. `None`: no limit.
    Bandwidth(Option<Bytes>),
    /// A silent fault occurs with this probability at each operation within the zone.
    Latent(Latent, Probability, Zone),
}

/// A silent disk fault: no operation reports it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Latent {
    /// A stored bit flips. All reads return the wrong bit until it is overwritten.
    BitRot,
    /// A bit flips during transfer. One read returns it wrong; the stored bit is correct.
    BitFlip,
    /// A read returns a sector from another location.
    MisdirectedRead,
    /// A read returns the contents of a sector before its last write.
    StaleRead,
    /// A write is reported as successful but does not happen.
    LostWrite,
    /// One sector of a write is stored at another location.
    MisdirectedWrite,
}

impl Latent {
    /// All silent faults, in declaration order.
    pub const ALL: [Self; 6] =
        [Self::BitRot, Self::BitFlip, Self::MisdirectedRead, Self::StaleRead, Self::LostWrite, Self::MisdirectedWrite];
}

impl fmt::Display for Latent {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::BitRot => "bit rot",
            Self::BitFlip => "bit flip",
            Self::MisdirectedRead => "misdirected read",
            Self::StaleRead => "stale read",
            Self::LostWrite => "lost write",
            Self::MisdirectedWrite => "misdirected write",
        })
    }
}

/// The parts of [`DiskChange`] that only tumult's own crates use.
#[doc(hidden)]
pub trait DiskChangeInternals {
    /// The number of disk settings.
    const SETTINGS: usize;

    /// Returns the index of the setting that this change affects. A new change of a setting replaces the previous one.
    fn setting(&self) -> usize;

    /// Returns the change that resets the same setting to its faultless value.
    fn sound(&self) -> Self;
}

impl DiskChangeInternals for DiskChange {
    const SETTINGS: usize = 11 + Latent::ALL.len();

    fn setting(&self) -> usize {
        match self {
            Self::ReadErrors(_) => 0,
            Self::WriteErrors(_) => 1,
            Self::SyncErrors(_) => 2,
            Self::Capacity(_) => 3,
            Self::Slow(_) => 4,
            Self::Stall(_) => 5,
            Self::SyncDrops(_) => 6,
            Self::SyncReverts(_) => 7,
            Self::ReadOnly(_) => 8,
            Self::Iops(_) => 9,
            Self::Bandwidth(_) => 10,
            Self::Latent(latent, ..) => 11 + *latent as usize,
        }
    }

    fn sound(&self) -> Self {
        match self {
            Self::ReadErrors(_) => Self::ReadErrors(Probability::NEVER),
            Self::WriteErrors(_) => Self::WriteErrors(Probability::NEVER),
            Self::SyncErrors(_) => Self::SyncErrors(Probability::NEVER),
            Self::Capacity(_) => Self::Capacity(None),
            Self::Slow(_) => Self::Slow(Duration::ZERO),
            Self::Stall(_) => Self::Stall(false),
            Self::SyncDrops(_) => Self::SyncDrops(Probability::NEVER),
            Self::SyncReverts(_) => Self::SyncReverts(Probability::NEVER),
            Self::ReadOnly(_) => Self::ReadOnly(false),
            Self::Iops(_) => Self::Iops(None),
            Self::Bandwidth(_) => Self::Bandwidth(None),
            Self::Latent(latent, ..) => Self::Latent(*latent, Probability::NEVER, Zone::WHOLE),
        }
    }
}
