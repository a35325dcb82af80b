//! Parameters of a simulated disk: latency, capacity, throughput, and the behaviour at a power loss.

use std::ops::Range;
use std::time::Duration;

use tumult_base::{Bytes, Probability, nanos, scale_draw};

use super::DiskModel;

/// The data that a disk without a capacity can store. All of it is in the memory of the simulator.
pub(super) const STORED_MAX: Bytes = Bytes::mib(2048);

/// Configuration for a simulated disk: latency, capacity, throughput and behaviour on power loss.
///
/// The duration of an operation is uniformly distributed within a range. An empty range (`d..d`) always gives `d`.
///
/// ```
/// # use tumult_kernel as tumult_sim;
/// use std::time::Duration;
/// use tumult_sim::disk::DiskConfig;
/// let spinning = DiskConfig::default().sync(Duration::from_millis(4)..Duration::from_millis(12));
/// # let _ = spinning;
/// ```
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct DiskConfig {
    pub(crate) read: Latency,
    pub(crate) write: Latency,
    pub(crate) sync: Latency,
    pub(crate) look: Latency,
    pub(crate) capacity: Option<Bytes>,
    pub(crate) survival: Probability,
    pub(crate) model: DiskModel,
    pub(crate) has_ordered_names: bool,
    pub(crate) write_back: Option<Bytes>,
    pub(crate) iops: Option<u64>,
    pub(crate) bandwidth: Option<Bytes>,
}

impl Default for DiskConfig {
    /// Returns the parameters of a data-centre SSD: 80 to 100 µs for a read, 20 to 25 µs for a write to the page cache,
    /// and 1 to 1.2 ms for a sync. It holds 2 GiB, throughput is unlimited, and each pending sector survives a power loss
    /// with probability ½.
    fn default() -> Self {
        let micros = |low, high| Latency::new(Duration::from_micros(low)..Duration::from_micros(high));
        Self {
            read: micros(80, 100),
            write: micros(20, 25),
            sync: micros(1000, 1200),
            look: micros(5, 6),
            capacity: None,
            survival: Probability::new(0.5).expect("½ is a probability"),
            model: DiskModel::Posix,
            has_ordered_names: false,
            write_back: None,
            iops: None,
            bandwidth: None,
        }
    }
}

impl DiskConfig {
    /// Sets the disk model, which determines what survives a power loss. The default is [`DiskModel::Posix`].
    /// `TUMULT_DISK` overrides this setting.
    pub const fn model(mut self, model: DiskModel) -> Self {
        self.model = model;
        self
    }

    /// Sets the duration of a read.
    pub fn read(mut self, takes: Range<Duration>) -> Self {
        self.read = Latency::new(takes);
        self
    }

    /// Sets the duration of a write, and of all other operations that change the disk: create, rename, remove,
    /// truncate.
    pub fn write(mut self, takes: Range<Duration>) -> Self {
        self.write = Latency::new(takes);
        self
    }

    /// Sets the duration of a file or directory sync.
    pub fn sync(mut self, takes: Range<Duration>) -> Self {
        self.sync = Latency::new(takes);
        self
    }

    /// Sets the duration of lookups: opening a file, reading metadata, and listing a directory.
    pub fn look(mut self, takes: Range<Duration>) -> Self {
        self.look = Latency::new(takes);
        self
    }

    /// Sets the capacity for file content. Writes beyond it fail with ENOSPC. By default, programs see a disk of 1 TiB
    /// and can allocate any space, but can write only 2 GiB.
    pub const fn capacity(mut self, bytes: Bytes) -> Self {
        self.capacity = Some(bytes);
        self
    }

    /// Sets the probability that a pending sector, length or directory entry survives a power loss. The default is ½.
    /// At 0, a power loss removes all unsynced data, which hides bugs in code that relies on its absence.
    ///
    /// # Panics
    /// Panics if `p` is not within 0..=1.
    #[track_caller]
    pub fn survival<P: TryInto<Probability, Error: std::fmt::Display>>(mut self, p: P) -> Self {
        self.survival = tumult_base::OrPanic::or_panic(p.try_into());
        self
    }

    /// Sets whether creations, renames and removals survive a power loss only in order, as in the journal of ext4 or
    /// XFS. By default, the second of two renames can survive without the first, which POSIX allows.
    /// [`DiskModel::Ext4`] always keeps the order.
    pub const fn ordered_names(mut self, is_ordered: bool) -> Self {
        self.has_ordered_names = is_ordered;
        self
    }

    /// Sets how much unsynced data a file can have before all of it becomes durable. Linux makes no such guarantee, so
    /// by default this only bounds memory use: it happens when unsynced writes exceed the file's size by 256 MiB.
    pub const fn write_back(mut self, bytes: Bytes) -> Self {
        self.write_back = Some(bytes);
        self
    }

    /// Limits the number of reads, writes and syncs per second (minimum 1). Operations over the limit wait.
    pub const fn iops(mut self, operations: u64) -> Self {
        self.iops = Some(operations);
        self
    }

    /// Limits the number of bytes read and written per second (minimum 1). Operations over the limit wait.
    pub const fn bandwidth(mut self, bytes_per_second: Bytes) -> Self {
        self.bandwidth = Some(bytes_per_second);
        self
    }
}

/// The range of an operation's duration.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Latency {
    low: Duration,
    spread_ns: u64,
}

impl Latency {
    fn new(takes: Range<Duration>) -> Self {
        Self { low: takes.start, spread_ns: nanos(takes.end.saturating_sub(takes.start)) }
    }

    pub(super) const fn at(self, draw: u64) -> Duration {
        self.low.saturating_add(Duration::from_nanos(scale_draw(draw, self.spread_ns)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn disk_latency_stays_in_its_range() {
        let (low, high) = (Duration::from_micros(80), Duration::from_micros(100));
        assert_eq!(Latency::new(low..high).at(0), low);
        let top = Latency::new(low..high).at(u64::MAX);
        assert!(low < top && top < high, "{top:?}");
        assert_eq!(Latency::new(high..low).at(u64::MAX), high);
        assert_eq!(Latency::new(low..low).at(u64::MAX), low);
    }

    #[test]
    #[should_panic(expected = "1.5")]
    fn survival_above_one_panics() {
        let _ = DiskConfig::default().survival(1.5);
    }
}
