//! A disk without faults other than crashes: open files and their content.
//!
//! The program sees its changes immediately, but they are pending until a sync. Syncing a file makes its data and its
//! length durable, but not its name. The name is an entry of a directory, and is durable once that directory is synced.
//! POSIX guarantees no more than this, and the simulation exists to find programs that rely on more. Names are
//! implemented in `tree.rs`, and the further guarantees of ext4 in `ext4/`.

use std::ops::{Range, RangeInclusive};

use tumult_base::{Bytes, Counter, Time, VecMap};

use super::config::DiskConfig;
use super::content::Content;
use super::error::Cause;
use super::ext4::Journal;
use super::model::DiskModel;
use super::name_log::NameLog;
use super::nodes::{Dir, Kind, Node, NodeId};
use super::op::{At, Class, Fd, Metadata, OpenOptions, Synced};
use super::survivors::DrawnFates;
use crate::trace::NO_EVENT;

/// The largest offset that fits into an `off_t`.
const OFFSET_MAX: u64 = i64::MAX as u64;

/// The pending changes of a file may exceed its own size by this much.
const HISTORY_MAX: Bytes = Bytes::mib(256);

#[derive(Debug)]
struct Handle {
    serial: u32,
    node: NodeId,
    options: OpenOptions,
    path: Box<str>,
    /// Number of failed syncs of the file that this handle has reported, or that preceded its opening.
    failures_seen: u32,
}

/// A disk without faults other than crashes.
#[derive(Debug)]
pub(crate) struct Memory {
    pub(super) nodes: Vec<Option<Node>>,
    pub(super) free: Vec<NodeId>,
    handles: Vec<Option<Handle>>,
    pub(super) names: NameLog,
    pub(super) journal: Journal,
    pub(super) inos: u64,
    serials: u32,
    /// The number of bytes in files that have a name or are open.
    pub(super) used: u64,
    pub(super) config: DiskConfig,
    /// Whether a symbolic link was ever created. Until then, paths need no resolution.
    pub(super) has_links: bool,
    /// The pending parts that the next power loss removes, if they are not drawn.
    pub(super) chosen_losses: Option<Vec<RangeInclusive<u32>>>,
    /// The trace event of the current operation.
    pub(super) event: u32,
    /// Its virtual time, which differs from the clock of the machine.
    pub(super) now: Time,
    /// At a random power loss, ext4 has written back the changes before this time.
    pub(super) written_back_before: Time,
    /// Whether changes have become durable only to bound the memory.
    pub(super) has_dropped_history: bool,
    /// The directories in memory, and the last inode that they keep.
    pub(super) volatile: Option<(&'static [&'static str], u64)>,
    /// For each imported file with hard links: its node, and the number of its names that are not imported yet.
    pub(super) awaited_links: VecMap<u32, (NodeId, u32)>,
}

impl Memory {
    pub(super) const ROOT: NodeId = NodeId(0);

    pub(crate) fn new(key: Counter, config: DiskConfig) -> Self {
        let mut disk = Self {
            nodes: Vec::new(),
            free: Vec::new(),
            handles: Vec::new(),
            names: NameLog::default(),
            journal: Journal::default(),
            inos: 0,
            serials: 0,
            used: 0,
            config,
            has_links: false,
            chosen_losses: None,
            event: NO_EVENT,
            now: Time::ZERO,
            written_back_before: Time::ZERO,
            has_dropped_history: false,
            volatile: None,
            awaited_links: VecMap::new(),
        };
        let root = disk.add(Kind::Dir(Dir::default()), key, Time::ZERO);
        disk.nodes[root.0 as usize].as_mut().expect("just added").links = 1;
        disk
    }

    /// Returns an empty disk with the same settings. Inode numbers and descriptors of this disk are not reused there.
    pub(super) fn emptied(&self, key: Counter) -> Self {
        Self { inos: self.inos, serials: self.serials, ..Self::new(key, self.config) }
    }

    pub(super) fn configure(&mut self, config: DiskConfig) {
        self.config = config;
    }

    /// Returns the space that files use.
    pub(crate) const fn used(&self) -> Bytes {
        Bytes(self.used)
    }

    pub(crate) fn open(&mut self, path: &str, options: OpenOptions, now: Time) -> Result<Fd, Cause> {
        options.check()?;
        let found = self.find(path)?;
        let node = match found {
            Some(_) if options.create_new => return Err(Cause::Exists),
            Some(node) => {
                if self.is_dir(node) && (options.writes() || options.creates()) {
                    return Err(Cause::IsDirectory);
                }
                if options.truncate {
                    self.cut(node, 0, now)?;
                    // No bytes of an imported file remain.
                    self.at_mut(node).origin = None;
                }
                node
            }
            None if options.creates() => self.make(path, Kind::File(Content::new(now)), now)?,
            None => return Err(Cause::NotFound),
        };
        Ok(self.hold(node, options, path.into()))
    }

    /// Opens another descriptor for an open file, for reading and writing.
    pub(super) fn reopen(&mut self, fd: Fd) -> Result<Fd, Cause> {
        let (node, path) = (self.handle(fd)?.node, self.handle(fd)?.path.clone());
        let options = OpenOptions { read: true, write: true, ..OpenOptions::default() };
        Ok(self.hold(node, options, path))
    }

    pub(super) fn hold(&mut self, node: NodeId, options: OpenOptions, path: Box<str>) -> Fd {
        self.change(node, |node| node.opens += 1);
        let slot = self.handles.iter().position(Option::is_none).unwrap_or(self.handles.len());
        if slot == self.handles.len() {
            self.handles.push(None);
        }
        self.serials += 1;
        let (serial, failures_seen) = (self.serials, self.at(node).failed_syncs);
        self.handles[slot] = Some(Handle { serial, node, options, path, failures_seen });
        Fd { slot: slot as u32, serial: self.serials }
    }

    /// Writes within a file, which need not be open. This cannot fail.
    pub(super) fn store(&mut self, id: NodeId, offset: u64, bytes: &[u8], now: Time) {
        let Ok(len) = self.content(id).map(Content::len) else { return };
        let bytes = &bytes[..len.saturating_sub(offset).min(bytes.len() as u64) as usize];
        if !bytes.is_empty() {
            let number = self.number(id, Class::Write);
            let stored = self.edit(id, self.journal.next, |content| content.write_at(number, offset, bytes, now));
            stored.expect("it is a file");
        }
    }

    /// Closes a descriptor.
    ///
    /// # Errors
    /// [`Cause::BadDescriptor`] if it is not open. A caller that drops a file can ignore that.
    pub(crate) fn close(&mut self, fd: Fd) -> Result<(), Cause> {
        let node = self.handle(fd)?.node;
        self.handles[fd.slot as usize] = None;
        self.flush_rewritten(node);
        self.change(node, |node| node.opens -= 1);
        Ok(())
    }

    pub(crate) fn read_at(&mut self, fd: Fd, offset: u64, buf: &mut [u8]) -> Result<usize, Cause> {
        let handle = self.handle(fd)?;
        if !handle.options.read {
            return Err(Cause::BadDescriptor);
        }
        let id = handle.node;
        self.number(id, Class::Read);
        Ok(self.content(id)?.read_at(offset, buf))
    }

    pub(crate) fn write_at(&mut self, fd: Fd, offset: u64, data: &[u8], now: Time) -> Result<usize, Cause> {
        let id = self.writable(fd)?;
        let offset = if self.appends(fd) { self.content(id)?.len() } else { offset };
        if offset.checked_add(data.len() as u64).is_none_or(|end| end > OFFSET_MAX) {
            return Err(Cause::TooLarge);
        }
        if data.is_empty() {
            return Ok(0);
        }
        let number = self.number(id, Class::Write);
        self.edit(id, self.journal.next, |content| content.write_at(number, offset, data, now))?;
        Ok(data.len())
    }

    /// Returns whether writes go to the end of the file, whatever their offset.
    pub(super) fn appends(&self, fd: Fd) -> bool {
        self.handle(fd).is_ok_and(|handle| handle.options.append)
    }

    pub(crate) fn set_len(&mut self, fd: Fd, len: u64, now: Time) -> Result<(), Cause> {
        // In this case, `ftruncate` returns EINVAL where `write` returns EBADF.
        let id = self.writable(fd).map_err(|e| if self.handle(fd).is_ok() { Cause::Invalid } else { e })?;
        if len > OFFSET_MAX {
            return Err(Cause::TooLarge);
        }
        self.cut(id, len, now)
    }

    pub(crate) fn len(&self, fd: Fd) -> Result<u64, Cause> {
        Ok(self.metadata_of(fd)?.len)
    }

    pub(crate) fn metadata_of(&self, fd: Fd) -> Result<Metadata, Cause> {
        Ok(self.metadata_at(self.handle(fd)?.node))
    }

    /// Makes bytes of a file durable. For a directory that is open for reading, makes its entries durable.
    pub(crate) fn sync_range(&mut self, fd: Fd, bytes: Range<u64>, what: Synced) -> Result<(), Cause> {
        let id = self.handle(fd)?.node;
        self.number(id, Class::Sync);
        if self.is_dir(id) {
            self.sync_entries(id);
            return Ok(());
        }
        self.commit_for(id, bytes.clone(), what);
        self.change_content(id, |content| content.sync_range(bytes))
    }

    /// Records whether a sync of a file has failed. Returns whether the descriptor must report a failure: each one that
    /// was open at a failed sync reports it once, as on Linux.
    pub(super) fn reports_failure(&mut self, fd: Fd, failed: bool) -> bool {
        let Ok(id) = self.node_of(fd) else { return failed };
        let node = self.at_mut(id);
        node.failed_syncs += u32::from(failed);
        let failures = node.failed_syncs;
        let handle = self.handles[fd.slot as usize].as_mut().expect("it is open");
        std::mem::replace(&mut handle.failures_seen, failures) != failures
    }

    /// Fails the sync of a file: its pending changes are marked as written or, with `reverts`, are reverted. Returns
    /// `false` if nothing was pending. For a directory it is always `false`: directories are journaled, and their
    /// changes stay pending.
    pub(crate) fn fail_sync(&mut self, fd: Fd, reverts: bool) -> Result<bool, Cause> {
        let id = self.handle(fd)?.node;
        self.number(id, Class::Sync);
        let mut lost = false;
        if !self.is_dir(id) {
            let fail = if reverts { Content::revert_pending } else { Content::drop_pending };
            self.change_content(id, |content| lost = fail(content))?;
        }
        Ok(lost)
    }

    /// Returns whether there are unsynced changes.
    pub(super) fn is_pending(&self, fd: Fd) -> Result<bool, Cause> {
        let id = self.handle(fd)?.node;
        Ok(self.content(id).map_or_else(|_| self.is_dir_pending(id), Content::is_dirty))
    }

    pub(super) fn is_dir_pending(&self, id: NodeId) -> bool {
        self.names.touches(id)
    }

    /// Changes stored bytes without a write.
    pub(super) fn corrupt(&mut self, id: NodeId, offset: u64, bytes: &[u8]) {
        self.change(id, |node| {
            if let Kind::File(content) = &mut node.kind {
                content.corrupt(offset, bytes);
            }
        });
    }

    /// Returns the node of an open file.
    pub(super) fn node_of(&self, fd: Fd) -> Result<NodeId, Cause> {
        Ok(self.handle(fd)?.node)
    }

    /// Returns the path by which a file was opened.
    pub(crate) fn path(&self, fd: Fd) -> Option<&str> {
        self.handle(fd).ok().map(|handle| &*handle.path)
    }

    /// Ends the incarnation: its descriptors are closed. All completed operations stay, pending or not.
    pub(crate) fn kill(&mut self) {
        for handle in std::mem::take(&mut self.handles).into_iter().flatten() {
            self.flush_rewritten(handle.node);
            self.change(handle.node, |node| node.opens -= 1);
        }
    }

    /// Handles a power loss: a random or chosen part of the pending changes survives and is then durable.
    pub(crate) fn power_loss(&mut self) {
        self.handles.clear();
        let survival = self.config.survival;
        match self.chosen_losses.take() {
            lost if self.config.model == DiskModel::Ext4 => self.lose_as_ext4(lost.as_deref()),
            Some(lost) => self.lose_parts(&lost),
            None => self.lose_names(|change| survival.hit(change.fate)),
        }
        self.commit(self.journal.next);
        (self.used, self.has_dropped_history) = (0, false);
        for node in self.nodes.iter_mut().flatten() {
            node.opens = 0;
            if let Kind::File(content) = &mut node.kind {
                content.inode.is_rewritten = false;
                content.power_loss(&mut DrawnFates::new(node.key, survival));
                self.used += content.charged();
            }
        }
    }

    /// Returns the key and the number for the random draws of the next operation of `class`.
    pub(crate) fn next_draws(&self, at: At<'_>, class: Class) -> Result<(Counter, u64), Cause> {
        let node = self.at(self.place(at)?);
        Ok((node.key, node.numbers[class as usize]))
    }

    /// Uses up the number of an operation that a layer above has rejected, so that the outcome of the next operation
    /// does not change.
    pub(crate) fn skip(&mut self, at: At<'_>, class: Class) {
        if let Ok(id) = self.place(at) {
            self.number(id, class);
        }
    }

    fn place(&self, at: At<'_>) -> Result<NodeId, Cause> {
        match at {
            At::File(fd) => Ok(self.handle(fd)?.node),
            At::Dir(path) => self.find(path)?.ok_or(Cause::NotFound),
            At::Entry(path) => self.parent(path),
        }
    }

    fn handle(&self, fd: Fd) -> Result<&Handle, Cause> {
        let handle = self.handles.get(fd.slot as usize).and_then(Option::as_ref);
        handle.filter(|handle| handle.serial == fd.serial).ok_or(Cause::BadDescriptor)
    }

    fn writable(&self, fd: Fd) -> Result<NodeId, Cause> {
        let handle = self.handle(fd)?;
        if handle.options.writes() { Ok(handle.node) } else { Err(Cause::BadDescriptor) }
    }

    fn cut(&mut self, id: NodeId, len: u64, now: Time) -> Result<(), Cause> {
        let number = self.number(id, Class::Write);
        let position = self.add_entry(id);
        self.edit(id, position, |content| {
            content.inode.data_entries_end = position + 1;
            content.inode.is_rewritten |= len == 0;
            content.set_len(number, len, now);
        })
    }

    /// Makes a pending change to a file, at this position of the journal.
    fn edit(&mut self, id: NodeId, position: u64, change: impl FnOnce(&mut Content)) -> Result<(), Cause> {
        let (mut is_too_long, event, now, limit) = (false, self.event, self.now, self.config.write_back);
        self.change_content(id, |content| {
            (content.inode.position, content.inode.event, content.inode.at) = (position, event, now);
            change(content);
            is_too_long = content.history_len() > limit.map_or(content.stored() + HISTORY_MAX.0, |limit| limit.0);
        })?;
        if is_too_long {
            self.has_dropped_history |= limit.is_none();
            self.change_content(id, Content::sync)?;
            self.commit(self.journal.next);
        }
        Ok(())
    }
}

#[cfg(test)]
#[path = "tests/memory.rs"]
mod tests;
