//! Reported disk faults: operations that fail, and a disk that is full, slow or stalled.
//!
//! This layer may do the following:
//! * fail a read with EIO, without reading anything
//! * fail a write, creation, rename, link, removal or truncation with EIO, without changing anything
//! * fail a sync with EIO; the changes then stay pending, are marked as written, or are reverted (kernels differ here,
//!   so these are three faults)
//! * write fewer bytes than requested, or fail with ENOSPC, when the disk is full
//! * reject all changes with EROFS
//! * delay or queue operations, or complete none until a stall ends
//!
//! It must never report success for an operation that failed, or change data that is not written to. Unreported faults
//! belong to the latent layer.
//!
//! Programs can survive these faults because each one is reported to the caller immediately, and a failed operation has
//! no effect. A program is correct in all three sync cases if it treats a failed sync as the loss of everything since
//! the last successful one, and restarts from the data on the disk.

use std::ops::Range;
use std::time::Duration;

use tumult_base::{Bytes, DiskChange, DiskChangeInternals as _, Probability, Time};

use super::config::{DiskConfig, Latency, STORED_MAX};
use super::error::Cause;
use super::latent::{Damage, Hit, LatentLayer};
use super::losses::Files;
use super::memory::Memory;
use super::op::{At, Class, Fd, Metadata, OpenOptions, Synced};
use super::snapshot::Snapshot;
use super::throughput::Throughput;
use super::tree::DirEntry;

/// A disk with reported faults.
#[derive(Debug)]
pub(crate) struct Faulty {
    below: LatentLayer,
    config: DiskConfig,
    read_errors: Probability,
    write_errors: Probability,
    sync_errors: Probability,
    sync_drops: Probability,
    sync_reverts: Probability,
    slow: Duration,
    stalled: bool,
    read_only: bool,
    throughput: Throughput,
    /// Number of operations that each kind of change has affected.
    hit_count: [u64; DiskChange::SETTINGS],
}

impl Faulty {
    /// The draw slot for latencies. The slots for errors are those of the classes.
    const LATENCY: u64 = Class::Look as u64;

    pub(crate) fn new(below: LatentLayer, config: DiskConfig) -> Self {
        let never = Probability::NEVER;
        Self {
            below,
            config,
            read_errors: never,
            write_errors: never,
            sync_errors: never,
            sync_drops: never,
            sync_reverts: never,
            slow: Duration::ZERO,
            stalled: false,
            read_only: false,
            throughput: Throughput::new(config.iops, config.bandwidth),
            hit_count: [0; DiskChange::SETTINGS],
        }
    }

    pub(crate) fn configure(&mut self, config: DiskConfig) {
        self.config = config;
        (self.throughput.iops, self.throughput.bandwidth) = (config.iops, config.bandwidth);
        self.below.configure(config);
    }

    /// Applies a change and returns the one that restores the previous setting.
    pub(crate) fn apply(&mut self, change: DiskChange) -> DiskChange {
        use std::mem::replace;
        match change {
            DiskChange::ReadErrors(p) => DiskChange::ReadErrors(replace(&mut self.read_errors, p)),
            DiskChange::WriteErrors(p) => DiskChange::WriteErrors(replace(&mut self.write_errors, p)),
            DiskChange::SyncErrors(p) => DiskChange::SyncErrors(replace(&mut self.sync_errors, p)),
            DiskChange::Capacity(bytes) => DiskChange::Capacity(replace(&mut self.config.capacity, bytes)),
            DiskChange::Slow(d) => DiskChange::Slow(replace(&mut self.slow, d)),
            DiskChange::Stall(on) => DiskChange::Stall(replace(&mut self.stalled, on)),
            DiskChange::SyncDrops(p) => DiskChange::SyncDrops(replace(&mut self.sync_drops, p)),
            DiskChange::SyncReverts(p) => DiskChange::SyncReverts(replace(&mut self.sync_reverts, p)),
            DiskChange::ReadOnly(on) => DiskChange::ReadOnly(replace(&mut self.read_only, on)),
            DiskChange::Iops(n) => DiskChange::Iops(replace(&mut self.throughput.iops, n)),
            DiskChange::Bandwidth(n) => DiskChange::Bandwidth(replace(&mut self.throughput.bandwidth, n)),
            DiskChange::Latent(latent, p, zone) => self.below.apply(latent, p, zone),
        }
    }

    pub(crate) const fn stalled(&self) -> bool {
        self.stalled
    }

    /// Returns how many operations were affected by changes of this kind: they failed, were incomplete, were delayed,
    /// or returned wrong data.
    pub(crate) fn hit_count(&self, change: &DiskChange) -> u64 {
        match change {
            DiskChange::Iops(_) => self.throughput.iops_felt,
            DiskChange::Bandwidth(_) => self.throughput.bandwidth_felt,
            DiskChange::Latent(latent, ..) => self.below.hit_count(*latent),
            other => self.hit_count[other.setting()],
        }
    }

    fn count_hit(&mut self, change: &DiskChange) {
        self.hit_count[change.setting()] += 1;
    }

    /// Counts an operation that waits for the end of the stall.
    pub(crate) fn count_stalled(&mut self) {
        self.count_hit(&DiskChange::Stall(true));
    }

    /// Returns the duration of the next operation on `bytes` bytes, if it starts at `now`.
    pub(crate) fn cost(&mut self, now: Time, at: At<'_>, class: Class, bytes: u64) -> Duration {
        let latency = latency(&self.config, class);
        // An invalid path gets the minimum latency. The draws use the numbers of `Look`, which has no errors of its
        // own.
        let draw = self.below.next_draws(at, Class::Look).map_or(0, |(key, number)| key.draw(number, Self::LATENCY));
        self.below.skip(at, Class::Look);
        if !self.slow.is_zero() {
            self.count_hit(&DiskChange::Slow(self.slow));
        }
        let queued = if class == Class::Look { Duration::ZERO } else { self.throughput.take(now, bytes) };
        latency.at(draw).saturating_add(self.slow).saturating_add(queued)
    }

    pub(super) const fn capacity(&self) -> Option<Bytes> {
        self.config.capacity
    }

    pub(super) fn branch(&mut self, salt: u64) {
        self.below.branch(salt);
    }

    /// Returns the damage to the latest read or write that has succeeded.
    pub(super) const fn last_hit(&self) -> Option<Hit> {
        self.below.last_hit
    }

    pub(super) fn below(&self) -> &Memory {
        &self.below
    }

    pub(super) fn below_mut(&mut self) -> &mut Memory {
        &mut self.below
    }

    pub(super) fn refuse(&mut self, at: At<'_>, class: Class) -> Result<(), Cause> {
        if class == Class::Write {
            self.refuse_read_only()?;
        }
        let (errors, change) = match class {
            Class::Read => (self.read_errors, DiskChange::ReadErrors(self.read_errors)),
            Class::Write => (self.write_errors, DiskChange::WriteErrors(self.write_errors)),
            Class::Sync => (self.sync_errors, DiskChange::SyncErrors(self.sync_errors)),
            Class::Look => return Ok(()),
        };
        if errors.possible() {
            let (key, number) = self.below.next_draws(at, class)?;
            if errors.hit(key.draw(number, class as u64)) {
                self.below.skip(at, class);
                self.count_hit(&change);
                return Err(Cause::Io);
            }
        }
        Ok(())
    }

    fn refuse_read_only(&mut self) -> Result<(), Cause> {
        if self.read_only {
            self.count_hit(&DiskChange::ReadOnly(true));
            return Err(Cause::ReadOnly);
        }
        Ok(())
    }

    /// Fails the sync of a file and loses its pending changes, if a fault is drawn.
    fn lose_pending(&mut self, fd: Fd) -> Result<(), Cause> {
        const KINDS: u64 = 1;
        let faults = [DiskChange::SyncDrops(self.sync_drops), DiskChange::SyncReverts(self.sync_reverts)];
        for (slot, change) in (0..).zip(faults) {
            let (DiskChange::SyncDrops(p) | DiskChange::SyncReverts(p)) = change else { continue };
            if !p.possible() {
                continue;
            }
            let (key, number) = self.below.next_draws(At::File(fd), Class::Sync)?;
            if p.hit(key.below(u64::MAX).below(number).draw(KINDS, slot)) && self.below.fail_sync(fd, slot == 1)? {
                self.count_hit(&change);
                return Err(Cause::Io);
            }
        }
        Ok(())
    }

    /// Returns how many of the bytes from `offset` to `end` fit on the disk.
    fn fit(&mut self, fd: Fd, offset: u64, end: u64) -> Result<u64, Cause> {
        let Some(Bytes(capacity)) = self.config.capacity else { return self.fit_into_memory(fd, offset, end) };
        let free = capacity.saturating_sub(self.below.used().0);
        let len = usize::try_from(end - offset).unwrap_or(usize::MAX);
        let fits = self.below.content(self.below.node_of(fd)?)?.fits(offset, len, free) as u64;
        if fits < end - offset {
            self.count_hit(&DiskChange::Capacity(None));
        }
        if fits == 0 && end > offset { Err(Cause::NoSpace) } else { Ok(fits) }
    }

    /// Does the same as [`fit`](Self::fit) for a disk without a capacity. Space that is only allocated needs no memory.
    fn fit_into_memory(&self, fd: Fd, offset: u64, end: u64) -> Result<u64, Cause> {
        let len = end - offset;
        if self.below.used().0.saturating_add(len) <= STORED_MAX.0 {
            return Ok(len);
        }
        let free = STORED_MAX.0.saturating_sub(self.below.stored().0);
        match self.below.content(self.below.node_of(fd)?)?.fits_into_memory(offset, len as usize, free) {
            0 if len > 0 => Err(Cause::NoSpace),
            fits => Ok(fits as u64),
        }
    }

    pub(crate) fn open(&mut self, path: &str, options: OpenOptions, now: Time) -> Result<Fd, Cause> {
        if options.creates() && path.ends_with('/') {
            options.check()?;
            return self.below.is_taken(path).and(Err(Cause::IsDirectory));
        }
        if options.creates() && self.below.find(path)?.is_none() {
            options.check()?;
            self.refuse(At::Entry(path), Class::Write)?;
        } else if options.writes() && self.below.find(path)?.is_some_and(|id| !self.below.is_dir(id)) {
            options.check()?;
            self.refuse_read_only()?;
        }
        self.below.open(path, options, now)
    }

    pub(crate) fn read_at(&mut self, fd: Fd, offset: u64, buf: &mut [u8]) -> Result<usize, Cause> {
        self.refuse(At::File(fd), Class::Read)?;
        self.below.read_at(fd, offset, buf)
    }

    pub(crate) fn write_at(&mut self, fd: Fd, offset: u64, data: &[u8], now: Time) -> Result<usize, Cause> {
        self.refuse(At::File(fd), Class::Write)?;
        let offset = if self.below.appends(fd) { self.below.len(fd)? } else { offset };
        let fits = self.fit(fd, offset, offset.saturating_add(data.len() as u64))?;
        self.below.write_at(fd, offset, &data[..fits as usize], now)
    }

    pub(crate) fn set_len(&mut self, fd: Fd, len: u64, now: Time) -> Result<(), Cause> {
        self.refuse(At::File(fd), Class::Write)?;
        self.below.set_len(fd, len, now)
    }

    /// Allocates the space of a file up to `end`, so that writes there cannot find the disk full.
    pub(crate) fn reserve(&mut self, fd: Fd, end: u64) -> Result<(), Cause> {
        let id = self.below.node_of(fd)?;
        let more = end.saturating_sub(self.below.content(id)?.charged());
        if self.config.capacity.is_some_and(|capacity| self.below.used().0.saturating_add(more) > capacity.0) {
            self.count_hit(&DiskChange::Capacity(None));
            return Err(Cause::NoSpace);
        }
        self.below.change_content(id, |content| content.reserve(end))
    }

    pub(crate) fn sync(&mut self, fd: Fd) -> Result<(), Cause> {
        self.sync_range(fd, 0..u64::MAX, Synced::All)
    }

    pub(crate) fn sync_range(&mut self, fd: Fd, bytes: Range<u64>, what: Synced) -> Result<(), Cause> {
        if self.read_only && self.below.is_pending(fd)? {
            self.refuse_read_only()?;
        }
        let synced = self.refuse(At::File(fd), Class::Sync).and_then(|()| self.lose_pending(fd));
        let synced = synced.and_then(|()| self.below.sync_range(fd, bytes, what));
        match synced {
            Ok(()) | Err(Cause::Io) if self.below.reports_failure(fd, synced.is_err()) => Err(Cause::Io),
            other => other,
        }
    }

    pub(crate) fn sync_dir(&mut self, path: &str) -> Result<(), Cause> {
        if self.read_only && self.below.find(path)?.is_some_and(|id| self.below.is_dir_pending(id)) {
            self.refuse_read_only()?;
        }
        self.refuse(At::Dir(path), Class::Sync)?;
        self.below.sync_dir(path)
    }

    pub(crate) fn create_dir(&mut self, path: &str, now: Time) -> Result<(), Cause> {
        self.refuse(At::Entry(path), Class::Write)?;
        self.below.create_dir(path, now)
    }

    pub(crate) fn rename(&mut self, from: &str, to: &str, now: Time) -> Result<(), Cause> {
        self.refuse(At::Entry(to), Class::Write)?;
        self.below.rename(from, to, now)
    }

    pub(crate) fn hard_link(&mut self, file: &str, name: &str, now: Time) -> Result<(), Cause> {
        self.refuse(At::Entry(name), Class::Write)?;
        self.below.hard_link(file, name, now)
    }

    pub(crate) fn remove_file(&mut self, path: &str, now: Time) -> Result<(), Cause> {
        self.refuse(At::Entry(path), Class::Write)?;
        self.below.remove_file(path, now)
    }

    pub(crate) fn remove_dir(&mut self, path: &str, now: Time) -> Result<(), Cause> {
        self.refuse(At::Entry(path), Class::Write)?;
        self.below.remove_dir(path, now)
    }
}

/// Operations that the faults of this layer do not affect.
impl Faulty {
    pub(crate) fn close(&mut self, fd: Fd) -> Result<(), Cause> {
        self.below.close(fd)
    }

    pub(crate) fn len(&self, fd: Fd) -> Result<u64, Cause> {
        self.below.len(fd)
    }

    pub(crate) fn metadata_of(&self, fd: Fd) -> Result<Metadata, Cause> {
        self.below.metadata_of(fd)
    }

    pub(crate) fn metadata(&self, path: &str) -> Result<Metadata, Cause> {
        self.below.metadata(path)
    }

    pub(crate) fn read_dir(&self, path: &str) -> Result<Vec<DirEntry>, Cause> {
        self.below.read_dir(path)
    }

    pub(crate) fn path(&self, fd: Fd) -> Option<&str> {
        self.below.path(fd)
    }

    pub(crate) fn damage(&self) -> Vec<Damage> {
        self.below.damage()
    }

    pub(crate) fn files(&self) -> Files {
        self.below.files()
    }

    pub(crate) fn snapshot(&self) -> Snapshot {
        self.below.snapshot()
    }

    pub(crate) fn restore(&mut self, snapshot: &Snapshot, now: Time) {
        *self.below = self.below.restored(snapshot, now);
    }

    /// Handles the end of a process. Faults belong to the disk, so they stay active.
    pub(crate) fn kill(&mut self) {
        self.below.kill();
    }

    pub(crate) fn power_loss(&mut self) {
        self.throughput.clear();
        self.below.power_loss();
    }
}

pub(super) const fn latency(config: &DiskConfig, class: Class) -> Latency {
    match class {
        Class::Read => config.read,
        Class::Write => config.write,
        Class::Sync => config.sync,
        Class::Look => config.look,
    }
}

#[cfg(test)]
#[path = "tests/faulty.rs"]
mod tests;
