//! The simulated disk of a process, with a page cache that loses unsynced data at a power loss.
//!
//! It consists of layers. Each adds behaviour to the one below:
//!
//! | file | content |
//! |---|---|
//! | `disks.rs` | the disks of all processes, and their trace events |
//! | `mod.rs` | [`Disk`]: created on first use; adds the path to errors |
//! | `faulty.rs`, `throughput.rs` | reported faults: errors, failed syncs, slow and stalled disks, throughput limits |
//! | `latent.rs` | unreported faults: bit rot, and misdirected, lost and stale reads and writes |
//! | `memory.rs`, `tree.rs`, `nodes.rs` | files and directories without faults other than crashes |
//! | `content.rs`, `survivors.rs`, `pages.rs`, `name_log.rs` | pending changes, and their state after a power loss |
//! | `model.rs`, `ext4/` | the names of the models; the states that ext4 allows |
//! | `parts.rs`, `states/`, `crash_points.rs`, `fingerprint.rs` | chosen instead of random losses, the moments at which a search tries them, and their results |
//! | `special.rs` | symbolic links and their resolution; named pipes |
//! | `attributes.rs` | permissions, times, and the current path of an open file |
//! | `unnamed.rs`, `volatile.rs` | files without a name; directories in memory |
//! | `mapped.rs` | files that are mapped into memory |
//! | `names.rs` | names that are not UTF-8 |
//! | `source.rs`, `imports.rs` | folders whose content comes from outside the simulation |
//! | `snapshot.rs`, `peek.rs` | the content of a whole disk as a value, and as a view |
//!
//! After a power loss, the disk may show any pending write in part, sector by sector. It may show or lose any pending
//! change of a length, and any pending creation, rename or removal. A kill loses nothing.
//!
//! It must never lose or change synced data, show a sector in a state that it never had, or leave a directory tree that
//! no journaling file system would leave.
//!
//! Every random draw depends only on the disk's key, the file, the number of the operation in that file, and the
//! sector: see [`Class`]. So the outcome of an operation does not depend on operations on other files, nor on later
//! ones. The journal of the model `ext4` is the exception: it ties the files together.

mod attributes;
mod config;
mod content;
mod crash_points;
mod disks;
mod error;
mod ext4;
mod faulty;
mod fingerprint;
mod imports;
mod latent;
mod losses;
mod mapped;
mod memory;
mod model;
mod name_log;
pub mod names;
mod nodes;
mod op;
mod pages;
mod parts;
mod path;
mod peek;
mod snapshot;
mod source;
mod special;
mod states;
mod survivors;
#[cfg(test)]
mod tests;
mod throughput;
mod tree;
mod unnamed;
mod volatile;

use std::ops::Range;
use std::time::Duration;

use tumult_base::{Counter, DiskChange, Key, Time};

pub use attributes::{Attribute, ExtendedAttributes, Of, Owner};
pub use config::DiskConfig;
pub use crash_points::{CrashMoment, CrashPoint, CrashPoints};
pub use disks::{CREATES, Disks};
pub use error::DiskError;
pub use latent::Damage;
pub use model::DiskModel;
pub use op::{Action, At, Class, Fd, Metadata, OpenOptions, Synced};
pub use parts::{PendingOperation, PendingParts};
pub use peek::PeekedFile;
pub use snapshot::{Entry as SnapshotEntry, Snapshot, SnapshotInternals};
pub use source::{GENERATED_FILES, HardLinks, Imported, ImportedKind, RootSource, Source};
pub use special::{LINKS_MAX, Last};
pub use states::{Lost, merged};
pub use tree::DirEntry;

use error::Cause;
use faulty::Faulty;
use latent::LatentLayer;
use memory::Memory;

/// The disk of a process. Until it is used, it consists of a key and a configuration.
///
/// An operation takes effect when its method is called. The layer above first lets the time `cost` pass, then
/// waits while the disk is [stalled](Disk::stalled), and then calls the method. So if the process is killed meanwhile,
/// the operation never happened.
#[derive(Debug)]
pub struct Disk {
    key: Counter,
    config: DiskConfig,
    device: Option<Box<Faulty>>,
}

impl Disk {
    /// Creates a disk that derives its randomness from `key`.
    pub(crate) fn new(key: &Key, config: DiskConfig) -> Self {
        Self { key: key.counter(), config, device: None }
    }

    /// Derives new random keys from the current ones; later draws use them.
    fn branch(&mut self, salt: u64) {
        self.key = self.key.below(salt);
        if let Some(device) = &mut self.device {
            device.branch(salt);
        }
    }

    /// Changes the configuration from now on.
    pub(crate) fn configure(&mut self, config: DiskConfig) {
        self.config = config;
        if let Some(device) = &mut self.device {
            device.configure(config);
        }
    }

    /// Opens a file. A directory can be opened for reading, in order to sync it.
    pub fn open(&mut self, path: &str, options: OpenOptions, now: Time) -> Result<Fd, DiskError> {
        self.open_as(path, if options.create_new { Last::Entry } else { Last::Followed }, options, now)
    }

    /// Behaves like [`Disk::open`], but can open a symbolic link itself.
    pub fn open_as(&mut self, path: &str, last: Last, options: OpenOptions, now: Time) -> Result<Fd, DiskError> {
        self.at(path, last, "open", |d, path| d.open(path, options, now))
    }

    /// Closes a descriptor.
    pub fn close(&mut self, fd: Fd) -> Result<(), DiskError> {
        self.on(fd, "close", |d| d.close(fd))
    }

    /// Reads up to `buf.len()` bytes: fewer at the end of the file, and none beyond it.
    pub(crate) fn read_at(&mut self, fd: Fd, offset: u64, buf: &mut [u8]) -> Result<usize, DiskError> {
        self.on(fd, "read", |d| d.read_at(fd, offset, buf))
    }

    /// Writes `data`, and returns fewer bytes than given if the disk becomes full. A file that was opened for appending
    /// is written at its end, whatever the `offset`, as on Linux.
    pub fn write_at(&mut self, fd: Fd, offset: u64, data: &[u8], now: Time) -> Result<usize, DiskError> {
        self.on(fd, "write to", |d| d.write_at(fd, offset, data, now))
    }

    /// Truncates a file, or extends it with zeros.
    pub fn set_len(&mut self, fd: Fd, len: u64, now: Time) -> Result<(), DiskError> {
        self.on(fd, "set the length of", |d| d.set_len(fd, len, now))
    }

    /// Returns the length of an open file.
    pub fn len(&mut self, fd: Fd) -> Result<u64, DiskError> {
        self.on(fd, "get the length of", |d| d.len(fd))
    }

    /// Returns the metadata of an open file.
    pub fn metadata_of(&mut self, fd: Fd) -> Result<Metadata, DiskError> {
        self.on(fd, "get metadata of", |d| d.metadata_of(fd))
    }

    /// Makes a file's data, length and times durable, and on `ext4` its name. For a directory, makes its entries
    /// durable.
    pub fn sync_all(&mut self, fd: Fd) -> Result<(), DiskError> {
        self.on(fd, "sync", |d| d.sync(fd))
    }

    /// Makes the pages of a file with these bytes durable, and its length as far as they need it.
    pub fn sync_range(&mut self, fd: Fd, bytes: Range<u64>, what: Synced) -> Result<(), DiskError> {
        self.on(fd, "sync", |d| d.sync_range(fd, bytes, what))
    }

    /// Notes that a file has blocks up to `end`, so that ext4 sees no reason to flush the writes there.
    pub fn preallocate(&mut self, fd: Fd, end: u64) -> Result<(), DiskError> {
        self.change_content(fd, |content| content.inode.preallocated = content.inode.preallocated.max(end))
    }

    /// Fills a range with zeros, and turns its whole pages into a hole.
    pub fn punch(&mut self, fd: Fd, bytes: Range<u64>, now: Time) -> Result<(), DiskError> {
        for mut range in self.data_ranges(fd, bytes.clone())? {
            while !range.is_empty() {
                range.start +=
                    self.write_at(fd, range.start, &vec![0; (range.end - range.start) as usize], now)? as u64;
            }
        }
        self.change_content(fd, |content| content.punch(bytes))
    }

    fn change_content(&mut self, fd: Fd, f: impl FnOnce(&mut content::Content)) -> Result<(), DiskError> {
        self.on(fd, "allocate the space of", |d| {
            d.below().node_of(fd).and_then(|id| d.below_mut().change_content(id, f))
        })
    }

    /// Allocates the space of a file up to `end`.
    pub fn reserve(&mut self, fd: Fd, end: u64) -> Result<(), DiskError> {
        self.on(fd, "allocate the space of", |d| d.reserve(fd, end))
    }

    /// Does the same as [`Disk::sync_all`], but on `ext4` a rename or a link of the file can stay pending.
    pub fn sync_data(&mut self, fd: Fd) -> Result<(), DiskError> {
        self.on(fd, "sync the data of", |d| d.sync_range(fd, 0..u64::MAX, Synced::Data))
    }

    /// Returns the metadata of the file or directory at `path`.
    pub fn metadata(&mut self, path: &str) -> Result<Metadata, DiskError> {
        self.metadata_as(path, Last::Followed)
    }

    /// Behaves like [`Disk::metadata`], but can describe a symbolic link itself.
    pub fn metadata_as(&mut self, path: &str, last: Last) -> Result<Metadata, DiskError> {
        self.at(path, last, "get metadata of", |d, path| d.metadata(path))
    }

    /// Creates a directory, whose parent must exist.
    pub fn create_dir(&mut self, path: &str, now: Time) -> Result<(), DiskError> {
        self.at(path, Last::Entry, "create the directory", |d, path| d.create_dir(path, now))
    }

    /// Creates a directory and its missing parents.
    pub fn create_dir_all(&mut self, path: &str, now: Time) -> Result<(), DiskError> {
        let what = "create the directory";
        let resolved = self.resolve(path, Last::Entry)?;
        let names: Vec<_> = path::names(&resolved).map_err(named(what, path))?;
        for depth in 1..=names.len() {
            let above = names[..depth].join("/");
            match self.create_dir(&above, now).map_err(|error| error.cause) {
                Err(Cause::Exists) if self.metadata(&above).is_ok_and(|m| m.is_dir) => {}
                Err(Cause::Exists) if depth < names.len() => return Err(named(what, path)(Cause::NotDirectory)),
                result => result.map_err(named(what, path))?,
            }
        }
        Ok(())
    }

    /// Returns the entries of a directory, sorted by name.
    pub fn read_dir(&mut self, path: &str) -> Result<Vec<DirEntry>, DiskError> {
        self.at(path, Last::Followed, "list the directory", |d, path| d.read_dir(path))
    }

    /// Moves a file or directory as one atomic change. It replaces an existing file or an empty directory.
    pub fn rename(&mut self, from: &str, to: &str, now: Time) -> Result<(), DiskError> {
        let to = self.resolve(to, Last::Entry)?;
        self.at(from, Last::Entry, "rename", |d, from| d.rename(from, &to, now))
    }

    /// Like [`rename`](Self::rename), but `to` must not exist.
    pub fn rename_to_new(&mut self, from: &str, to: &str, now: Time) -> Result<(), DiskError> {
        if self.metadata_as(from, Last::Entry).is_ok() && self.metadata_as(to, Last::Entry).is_ok() {
            return Err(DiskError::new(Cause::Exists, "rename", from));
        }
        self.rename(from, to, now)
    }

    /// Exchanges two existing files or directories as one atomic change.
    pub fn exchange(&mut self, one: &str, other: &str, now: Time) -> Result<(), DiskError> {
        let other = self.resolve(other, Last::Entry)?;
        self.at(one, Last::Entry, "exchange", |d, one| {
            d.refuse(At::Entry(&other), Class::Write)?;
            d.below_mut().exchange(one, &other, now)
        })
    }

    /// Creates a hard link `name` to a file. The name must not exist.
    pub fn hard_link(&mut self, file: &str, name: &str, now: Time) -> Result<(), DiskError> {
        let name = self.resolve(name, Last::Entry)?;
        self.at(file, Last::Kept, "link", |d, file| d.hard_link(file, &name, now))
    }

    /// Removes a name of a file. The file continues to exist while it is open.
    pub fn remove_file(&mut self, path: &str, now: Time) -> Result<(), DiskError> {
        self.at(path, Last::Entry, "remove the file", |d, path| d.remove_file(path, now))
    }

    /// Removes an empty directory.
    pub fn remove_dir(&mut self, path: &str, now: Time) -> Result<(), DiskError> {
        self.at(path, Last::Entry, "remove the directory", |d, path| d.remove_dir(path, now))
    }

    /// Makes the creations, renames and removals in a directory durable.
    pub fn sync_dir(&mut self, path: &str) -> Result<(), DiskError> {
        self.at(path, Last::Followed, "sync the directory", Faulty::sync_dir)
    }

    /// Ends the incarnation: its descriptors become invalid, and all completed operations stay.
    pub(crate) fn kill(&mut self) {
        if let Some(device) = &mut self.device {
            device.kill();
        }
    }

    /// Handles a power loss: a random part of the unsynced changes survives and is then durable.
    pub(crate) fn power_loss(&mut self) {
        if let Some(device) = &mut self.device {
            device.power_loss();
        }
    }

    /// Applies a fault and returns the change that restores the previous setting. Faults survive kills and power
    /// losses.
    pub fn apply(&mut self, change: DiskChange) -> DiskChange {
        self.device().apply(change)
    }

    /// Returns how many operations were affected by changes of this kind.
    pub(crate) fn hit_count(&self, change: &DiskChange) -> u64 {
        self.device.as_ref().map_or(0, |device| device.hit_count(change))
    }

    /// Returns the sectors whose content is wrong because of unreported faults.
    pub fn damage(&self) -> Vec<Damage> {
        self.device.as_ref().map_or_else(Vec::new, |device| device.damage())
    }

    /// Returns the files, to find out what a power loss changes; `None` if the disk was never used.
    pub(crate) fn files(&self) -> Option<losses::Files> {
        self.device.as_ref().map(|device| device.files())
    }

    /// Returns the current content of the disk, as programs see it.
    pub fn snapshot(&mut self) -> Snapshot {
        self.device().snapshot()
    }

    /// Replaces the content of the disk durably. Open descriptors become invalid; faults stay active.
    pub fn restore(&mut self, snapshot: &Snapshot, now: Time) {
        self.device().restore(snapshot, now);
    }

    /// Counts an operation that waits for the end of a stall.
    pub(crate) fn count_stalled(&mut self) {
        self.device().count_stalled();
    }

    /// Returns whether operations are stalled. The world wakes the waiters when it applies the end of the stall.
    pub fn stalled(&self) -> bool {
        self.device.as_ref().is_some_and(|device| device.stalled())
    }

    /// Returns the duration of the next operation of this class on `bytes` bytes. This uses up a random draw and part
    /// of the throughput limit, so it must be called once per operation.
    pub(crate) fn cost(&mut self, now: Time, at: At<'_>, class: Class, bytes: u64) -> Duration {
        self.device().cost(now, at, class, bytes)
    }

    fn device(&mut self) -> &mut Faulty {
        let Self { key, config, device } = self;
        device.get_or_insert_with(|| {
            let memory = Memory::new(*key, *config);
            Box::new(Faulty::new(LatentLayer::new(memory), *config))
        })
    }

    /// Calls `f` with a path whose symbolic links are resolved.
    fn at<T>(
        &mut self,
        path: &str,
        last: Last,
        what: &'static str,
        f: impl FnOnce(&mut Faulty, &str) -> Result<T, Cause>,
    ) -> Result<T, DiskError> {
        let device = self.device();
        device.below().resolve(path, last).and_then(|resolved| f(device, &resolved)).map_err(named(what, path))
    }

    fn on<T>(
        &mut self,
        fd: Fd,
        what: &'static str,
        f: impl FnOnce(&mut Faulty) -> Result<T, Cause>,
    ) -> Result<T, DiskError> {
        let device = self.device();
        f(device).map_err(|cause| DiskError::new(cause, what, device.path(fd).unwrap_or("a closed file")))
    }
}

fn named(what: &'static str, path: &str) -> impl Fn(Cause) -> DiskError {
    move |cause| DiskError::new(cause, what, path)
}
