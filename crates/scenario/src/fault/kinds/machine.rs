//! Faults that make the disk, the CPU or the memory of a machine fail or run short.

use tumult_base::Probability;

family! {
    /// Makes reads fail with EIO, with this probability.
    DiskReadErrors(process: P, probability: Probability) {
        /// Reads from a disk fail.
        kind: DiskReadErrors = "disk-read-errors" in Data,
        text: [PROCESS, PROBABILITY],
        draw: |d| What::DiskReadErrors(d.target(), d.up_to(30)),
        effects: |m| m.disk(*process, DiskChange::ReadErrors(*probability)),
        amount: Amount::Probability(probability),
        harm: Harm::Useless(process).if_frequent(probability.get()),
        /// Makes reads from the process's disk fail with EIO, with this probability.
        ///
        /// # Panics
        /// Panics if `probability` is not within 0..=1.
        pub fn disk_read_errors(process: ProcessId, probability: impl TryInto<Probability, Error: fmt::Display>);
    }

    /// Makes writes fail with EIO, with this probability.
    DiskWriteErrors(process: P, probability: Probability) {
        /// Writes to a disk fail.
        kind: DiskWriteErrors = "disk-write-errors" in Data,
        text: [PROCESS, PROBABILITY],
        draw: |d| What::DiskWriteErrors(d.target(), d.up_to(30)),
        effects: |m| m.disk(*process, DiskChange::WriteErrors(*probability)),
        amount: Amount::Probability(probability),
        harm: Harm::Useless(process).if_frequent(probability.get()),
        /// Makes writes to the process's disk fail with EIO, with this probability.
        ///
        /// # Panics
        /// Panics if `probability` is not within 0..=1.
        pub fn disk_write_errors(process: ProcessId, probability: impl TryInto<Probability, Error: fmt::Display>);
    }

    /// Makes syncs fail with EIO, with this probability.
    DiskSyncErrors(process: P, probability: Probability) {
        /// Syncs of a disk fail.
        kind: DiskSyncErrors = "disk-sync-errors" in Data,
        text: [PROCESS, PROBABILITY],
        draw: |d| What::DiskSyncErrors(d.target(), d.up_to(30)),
        effects: |m| m.disk(*process, DiskChange::SyncErrors(*probability)),
        amount: Amount::Probability(probability),
        harm: Harm::Useless(process).if_frequent(probability.get()),
        /// Makes syncs of the process's disk fail with EIO, with this probability. The data stays pending.
        ///
        /// # Panics
        /// Panics if `probability` is not within 0..=1.
        pub fn disk_sync_errors(process: ProcessId, probability: impl TryInto<Probability, Error: fmt::Display>);
    }

    /// Limits the capacity of the disk.
    DiskFull(process: P, capacity: Bytes) {
        /// A disk is full.
        kind: DiskFull = "disk-full" in Resources,
        text: [PROCESS, SIZE],
        draw: |d| What::DiskFull(d.target(), Bytes::kib(d.below(64))),
        effects: |m| m.disk(*process, DiskChange::Capacity(Some(*capacity))),
        harm: Harm::Useless(process),
        /// Limits the capacity of the process's disk; writes beyond it fail with ENOSPC.
        pub fn disk_full(process: ProcessId, capacity: Bytes);
    }

    /// Makes every operation take this much longer.
    DiskSlow(process: P, #[serde(with = "serde_ns")] by: Duration) {
        /// The operations of a disk take longer.
        kind: DiskSlow = "disk-slow" in Resources,
        text: [PROCESS, span("a duration, such as 5ms")],
        draw: |d| What::DiskSlow(d.target(), d.millis(1, 500)),
        effects: |m| m.disk(*process, DiskChange::Slow(*by)),
        amount: Amount::Delay(by),
        /// Makes every operation of the process's disk take `by` longer.
        pub fn disk_slow(process: ProcessId, by: Duration);
    }

    /// Suspends all operations until the fault is healed.
    DiskStall(process: P) {
        /// The operations of a disk do not complete.
        kind: DiskStall = "disk-stall" in Resources,
        text: [PROCESS],
        draw: |d| What::DiskStall(d.target()),
        effects: |m| m.disk(*process, DiskChange::Stall(true)),
        harm: Harm::Useless(process),
        /// Suspends all operations of the process's disk until the fault is healed.
        pub fn disk_stall(process: ProcessId);
    }

    /// Takes this fraction of each core of the process's machine.
    CpuTheft(process: P, share: Probability) {
        /// A part of each CPU core is taken.
        kind: CpuTheft = "cpu-theft" in Resources,
        text: [PROCESS, PROBABILITY],
        draw: |d| What::CpuTheft(d.target(), d.up_to(99)),
        effects: |m| m.pair(Effect::StealCpu(*process, machine::ppm(*share)), Effect::StealCpu(*process, 0)),
        amount: Amount::Probability(share),
        harm: if share.get() >= 1.0 { Harm::Useless(process) } else { Harm::None },
        /// Takes this fraction of each core of the process's machine. At 0.95, [`cpu::work`](tumult_runtime::cpu::work)
        /// takes twenty times as long; at 1 it makes no progress. The fault takes no whole cores, because that would
        /// not slow an idle machine. If two such faults affect one machine, the greater share applies.
        ///
        /// # Panics
        /// Panics if `share` is not within 0..=1.
        pub fn steal_cpu(process: ProcessId, share: impl TryInto<Probability, Error: fmt::Display>);
    }

    /// Takes this fraction of the memory of the process's machine. Healing restarts the processes that were killed for
    /// it.
    MemoryPressure(process: P, share: Probability) {
        /// A part of the memory is taken.
        kind: MemoryPressure = "memory-pressure" in Resources,
        text: [PROCESS, PROBABILITY],
        draw: |d| What::MemoryPressure(d.target(), d.up_to(99)),
        effects: |m| {
            m.pair(Effect::PressMemory(*process, machine::ppm(*share)), Effect::PressMemory(*process, 0));
            m.heal.push(Effect::Revive(*process));
        },
        amount: Amount::Probability(share),
        // The fault may kill the named process. The other processes of its machine are not known here.
        harm: Harm::Down(process),
        /// Takes this fraction of the memory of the process's machine. While the rest is too small for the memory in
        /// use, the process that uses most is killed. Healing restarts the processes that were killed for this reason. If
        /// two such faults affect one machine, the greater share applies.
        ///
        /// # Panics
        /// Panics if `share` is not within 0..=1.
        pub fn memory_pressure(process: ProcessId, share: impl TryInto<Probability, Error: fmt::Display>);
    }

    /// Makes file syncs fail with EIO, with this probability. The affected data counts as written: reads return it, and
    /// a power loss loses it.
    DiskSyncDrops(process: P, probability: Probability) {
        /// File syncs fail, and the affected data counts as written.
        kind: DiskSyncDrops = "disk-sync-drops" in Data,
        text: [PROCESS, PROBABILITY],
        draw: |d| What::DiskSyncDrops(d.target(), d.up_to(30)),
        effects: |m| m.disk(*process, DiskChange::SyncDrops(*probability)),
        amount: Amount::Probability(probability),
        harm: Harm::Useless(process).if_frequent(probability.get()),
        /// Makes file syncs of the process fail with EIO, with this probability, and marks the affected data as
        /// written. Reads still return the data and a later sync succeeds, but a power loss loses it. This is the
        /// behaviour of ext4 and XFS on Linux.
        ///
        /// # Panics
        /// Panics if `probability` is not within 0..=1.
        pub fn disk_sync_drops(process: ProcessId, probability: impl TryInto<Probability, Error: fmt::Display>);
    }

    /// Makes file syncs fail with EIO, with this probability, and discards the affected data at once.
    DiskSyncReverts(process: P, probability: Probability) {
        /// File syncs fail, and the affected data is discarded.
        kind: DiskSyncReverts = "disk-sync-reverts" in Data,
        text: [PROCESS, PROBABILITY],
        draw: |d| What::DiskSyncReverts(d.target(), d.up_to(30)),
        effects: |m| m.disk(*process, DiskChange::SyncReverts(*probability)),
        amount: Amount::Probability(probability),
        harm: Harm::Useless(process).if_frequent(probability.get()),
        /// Makes file syncs of the process fail with EIO, with this probability, and discards the affected data at
        /// once: reads return the previous contents.
        ///
        /// # Panics
        /// Panics if `probability` is not within 0..=1.
        pub fn disk_sync_reverts(process: ProcessId, probability: impl TryInto<Probability, Error: fmt::Display>);
    }

    /// Makes every change to the disk fail with EROFS.
    DiskReadOnly(process: P) {
        /// A disk is read-only.
        kind: DiskReadOnly = "disk-read-only" in Data,
        text: [PROCESS],
        draw: |d| What::DiskReadOnly(d.target()),
        effects: |m| m.disk(*process, DiskChange::ReadOnly(true)),
        harm: Harm::Useless(process),
        /// Makes the process's disk read-only, as file systems do by themselves after errors. Every change fails with
        /// EROFS.
        pub fn disk_read_only(process: ProcessId);
    }

    /// Limits the operations per second; excess operations wait.
    DiskIops(process: P, operations: u64) {
        /// A disk's operations per second are limited.
        kind: DiskIops = "disk-iops" in Resources,
        text: [PROCESS, number()],
        flaw: |_| (*operations == 0).then_some(machine::NO_PROGRESS),
        draw: |d| What::DiskIops(d.target(), 10 << d.below(10)),
        effects: |m| m.disk(*process, DiskChange::Iops(Some(*operations))),
        /// Limits the process's disk to `operations` reads, writes and syncs per second. Excess operations wait.
        ///
        /// # Panics
        /// Panics if `operations` is 0.
        pub fn disk_iops(process: ProcessId, operations: u64);
    }

    /// Limits the bytes per second; excess operations wait.
    DiskBandwidth(process: P, bytes: Bytes) {
        /// The bandwidth of a disk is limited.
        kind: DiskBandwidth = "disk-bandwidth" in Resources,
        text: [PROCESS, SIZE],
        flaw: |_| (bytes.0 == 0).then_some(machine::NO_PROGRESS),
        draw: |d| What::DiskBandwidth(d.target(), Bytes::kib(1 << d.below(15))),
        effects: |m| m.disk(*process, DiskChange::Bandwidth(Some(*bytes))),
        /// Limits the bandwidth of the process's disk for reads and writes. Excess operations wait.
        ///
        /// # Panics
        /// Panics if `bytes_per_second` is 0.
        pub fn disk_bandwidth(process: ProcessId, bytes_per_second: Bytes);
    }
}

pub(super) const NO_PROGRESS: &str = "the limit must be greater than 0; for a disk without progress, use `disk-stall`";

/// Converts a share to parts per million.
pub(super) fn ppm(share: Probability) -> u32 {
    libm::round(share.get() * 1e6) as u32
}
