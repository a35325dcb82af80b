//! An open file or directory of the process's simulated disk.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::ffi::c_int;
use std::fs::File;
use std::io::Write as _;
use std::os::unix::fs::FileExt as _;
use std::rc::Rc;

use super::lock::{Locks, Owner, Range};
use super::maps::Maps;
use super::position::{Position, seek_target};
use super::watches::Watches;
use super::{Flags, accesses, imports, mounts, permissions, root, with_disk_of};
use crate::descriptors::Open;
use crate::errno::Errno;
use crate::object::{Object, WaitMode};
use crate::objects::pipe::End;
use crate::thread::Thread;
use crate::wait::{self, block_on};
use tumult_base::{ProcessId, Time};
use tumult_kernel::disk::{Action, At, Disk, DiskError, Fd, Metadata, Of, OpenOptions, Synced};
use tumult_runtime::disk::gate::{perform_dated as perform, read_at};
use tumult_runtime::runtime;

/// Sector size of the simulated disk in bytes, to which direct I/O must be aligned.
const SECTOR: u64 = 512;

/// An entry of a directory.
#[derive(Debug)]
pub(crate) struct Entry {
    pub(crate) name: String,
    /// One of the `DT_*` constants.
    pub(crate) kind: u8,
    pub(crate) ino: u64,
}

/// An open file or directory.
#[derive(Debug)]
pub(crate) struct OpenFile {
    locks: Rc<RefCell<Locks>>,
    maps: Rc<RefCell<Maps>>,
    watches: Rc<Watches>,
    writers: Rc<RefCell<BTreeMap<u64, u64>>>,
    process: ProcessId,
    fd: Fd,
    /// Unique among all files that this incarnation has opened. It identifies the owner of locks.
    pub(crate) number: u64,
    pub(crate) ino: u64,
    is_dir: bool,
    pub(crate) is_fifo: bool,
    pub(crate) is_in_memory: bool,
    /// Whether `linkat` may give it its first name.
    pub(crate) awaits_name: Cell<bool>,
    /// The entries of a directory, as they were when it was last read from its start.
    pub(crate) listing: RefCell<Vec<Entry>>,
    flags: Flags,
    /// Status flags that `fcntl` can change. `O_APPEND` and `O_DIRECT` take effect here.
    status: Cell<c_int>,
    position: Position,
    /// The real file, if this was an unchanged file of an image when it was opened.
    real: Option<File>,
}

/// Reads or changes the disk without taking virtual time.
pub(crate) fn with_disk<R>(me: &Thread, f: impl FnOnce(&mut Disk) -> R) -> R {
    with_disk_of(me.process.id, f)
}

/// Performs an operation by path, which takes virtual time.
///
/// # Errors
/// The error of the disk.
pub(crate) fn perform_at_path<R>(
    me: &Thread,
    path: &str,
    action: Action,
    f: impl FnOnce(&mut Disk, Time) -> Result<R, DiskError>,
) -> Result<R, Errno> {
    let is_on_the_way = mounts::may_lead_to_real_path(me, path);
    // `realpath` looks at each part of a path, and the depth of a checkout must not change the run.
    if is_on_the_way && action == Action::Metadata
        || matches!(action, Action::Metadata | Action::ReadDir) && root::has_answer(me, path)
    {
        return perform_at_once(me, f);
    }
    // The draws of an entry belong to its parent, which is another one on each machine.
    let at = if is_on_the_way { At::Dir(path) } else { At::Entry(path) };
    let operation = perform(me.process.id, at, action, path.as_bytes(), f);
    Ok(block_on("the disk", operation)?)
}

/// Performs an operation that takes no time, and that the trace omits.
fn perform_at_once<R>(me: &Thread, f: impl FnOnce(&mut Disk, Time) -> Result<R, DiskError>) -> Result<R, Errno> {
    let now = runtime::with(|w| w.wall_clock_of(me.process.id));
    with_disk(me, |disk| f(disk, now)).map_err(|error| Errno(error.errno()))
}

impl OpenFile {
    /// Opens the file or directory at a path of the disk.
    ///
    /// # Errors
    /// The errors of `open`.
    pub(crate) fn open(me: &Thread, path: &str, flags: Flags, mode: u32) -> Result<Self, Errno> {
        let creates = flags.has(libc::O_CREAT);
        let options = OpenOptions {
            // Access is checked by `readable` and `writable`, because Linux allows combinations that the disk does not.
            read: true,
            write: flags.writes() || creates || flags.has(libc::O_TRUNC),
            append: false,
            truncate: flags.has(libc::O_TRUNC),
            create: creates,
            create_new: creates && flags.has(libc::O_EXCL),
        };
        let reads_image = !options.write && root::has_answer(me, path);
        if !reads_image {
            imports::import_bytes(me, Of::Path(path))?;
        }
        let open = |d: &mut Disk, now| {
            if flags.has(libc::O_TMPFILE) {
                let fd = d.open_unnamed(path, now)?;
                permissions::initialise_in(me, d, path, Of::File(fd), mode & 0o7777);
                return Ok((fd, d.metadata_of(fd)?));
            }
            let found = d.metadata_as(path, flags.last()).ok();
            let is_new = creates && found.is_none();
            // A file without data is not changed, and neither is one for which the call fails below.
            let stays =
                found.is_some_and(|found| found.special() != 0 || flags.has(libc::O_DIRECTORY) && !found.is_dir);
            let unchanged = OpenOptions { read: true, ..OpenOptions::default() };
            let fd =
                d.open_as(path, flags.last(), if stays && !options.create_new { unchanged } else { options }, now)?;
            if is_new {
                permissions::initialise(me, d, path, mode & 0o7777);
            }
            Ok((fd, d.metadata_of(fd)?))
        };
        let (fd, metadata) =
            if reads_image { perform_at_once(me, open) } else { perform_at_path(me, path, Action::Open, open) }?;
        if !reads_image {
            // A rename can have put another file at the path while the disk was busy.
            imports::import_bytes(me, Of::File(fd))?;
        }
        Self::of(me, fd, &metadata, flags, super::is_in_memory(path))
    }

    /// Opens a file again that has no name.
    pub(crate) fn open_again(&self, me: &Thread, flags: Flags) -> Result<Self, Errno> {
        let file = super::with_disk(me, |disk| disk.metadata_of(self.fd));
        if file.is_ok_and(|file| !super::permissions::allows(me, &file, flags.access())) {
            return Err(Errno(libc::EACCES));
        }
        imports::import_bytes(me, Of::File(self.fd))?;
        let (fd, metadata) = self.perform(Action::Open, &[], |d, fd, now| {
            let again = d.keep(fd)?;
            if flags.has(libc::O_TRUNC) {
                d.set_len(again, 0, now).inspect_err(|_| _ = d.close(again))?;
            }
            Ok((again, d.metadata_of(again)?))
        })?;
        Self::of(me, fd, &metadata, flags, self.is_in_memory)
    }

    fn of(me: &Thread, fd: Fd, metadata: &Metadata, flags: Flags, is_in_memory: bool) -> Result<Self, Errno> {
        let file = Self {
            locks: Rc::clone(&me.machine().files.locks),
            maps: Rc::clone(&me.machine().files.maps),
            watches: Rc::clone(&me.machine().files.watches),
            writers: Rc::clone(&me.machine().files.writers),
            awaits_name: Cell::new(flags.has(libc::O_TMPFILE) && !flags.has(libc::O_EXCL)),
            process: me.process.id,
            fd,
            number: me.machine().files.next_file_number(),
            ino: metadata.ino,
            is_dir: metadata.is_dir,
            is_fifo: metadata.is_fifo(),
            is_in_memory,
            listing: RefCell::default(),
            flags,
            status: Cell::new(flags.0),
            position: Position::default(),
            real: root::open_real(me, fd, metadata.len),
        };
        file.writers.borrow_mut().extend(flags.writes().then_some((file.number, file.ino)));
        if flags.has(libc::O_TRUNC) {
            file.refresh();
        }
        let refusal = match () {
            () if flags.has(libc::O_DIRECTORY) && !flags.has(libc::O_TMPFILE) && !file.is_dir => libc::ENOTDIR,
            () if flags.has(libc::O_PATH) || metadata.special() == 0 || file.is_fifo => return Ok(file),
            () if metadata.is_symlink() => libc::ELOOP,
            () => libc::ENXIO,
        };
        file.release();
        Err(Errno(refusal))
    }

    /// Returns the file of the disk to which a descriptor refers, also if that is a named pipe.
    pub(crate) fn behind(open: &Open) -> Option<&Self> {
        open.downcast::<Self>(0).ok().or_else(|| open.downcast::<End>(0).ok()?.file())
    }

    /// Reports an event to the `inotify` instances that watch the file or its directory.
    pub(crate) fn report(&self, event: u32) {
        if self.watches.are_used()
            && let Some(path) = self.name()
        {
            self.watches.report_change(&path, event);
        }
    }

    /// Closes the file without an event, because the program has not opened it.
    pub(crate) fn release(&self) {
        self.writers.borrow_mut().remove(&self.number);
        let woken = self.locks.borrow_mut().release_all_of(self.number);
        wait::wake_all(woken);
        // Ignore the error: if the process has ended, the file was closed with it.
        let _ = runtime::with(|w| w.disks.get_mut(self.process).close(self.fd));
    }

    pub(crate) const fn fd(&self) -> Fd {
        self.fd
    }

    /// Returns the real file with its bytes, as long as it is an unchanged file of an image.
    pub(crate) fn unchanged(&self) -> Option<&File> {
        self.real
            .as_ref()
            .filter(|_| with_disk_of(self.process, |disk| disk.missing_bytes(Of::File(self.fd)).is_some()))
    }

    /// Returns the file if it is a directory.
    ///
    /// # Errors
    /// ENOTDIR for a file.
    pub(crate) const fn as_directory(&self) -> Result<&Self, Errno> {
        if self.is_dir { Ok(self) } else { Err(Errno(libc::ENOTDIR)) }
    }

    /// Returns the file if it can be read.
    ///
    /// # Errors
    /// EBADF unless it was opened for reading; EISDIR for a directory.
    pub(crate) const fn readable(&self) -> Result<&Self, Errno> {
        match () {
            () if !self.flags.reads() => Err(Errno(libc::EBADF)),
            () if self.is_dir => Err(Errno(libc::EISDIR)),
            () => Ok(self),
        }
    }

    /// Returns the file if it can be written.
    ///
    /// # Errors
    /// The error number `otherwise` for a directory, and unless it was opened for writing.
    pub(crate) const fn writable(&self, otherwise: c_int) -> Result<&Self, Errno> {
        if self.flags.writes() && !self.is_dir { Ok(self) } else { Err(Errno(otherwise)) }
    }

    /// Returns a current path of the file, or `None` if it was removed.
    pub(crate) fn name(&self) -> Option<String> {
        runtime::with(|w| w.disks.get_mut(self.process).name_of(self.fd))
    }

    pub(crate) fn len(&self) -> u64 {
        runtime::with(|w| w.disks.get_mut(self.process).len(self.fd)).unwrap_or(0)
    }

    /// Performs an operation on the file, which takes virtual time. `what` is recorded in the trace.
    ///
    /// # Errors
    /// The error of the disk.
    pub(crate) fn perform<R>(
        &self,
        action: Action,
        what: &[u8],
        f: impl FnOnce(&mut Disk, Fd, Time) -> Result<R, DiskError>,
    ) -> Result<R, Errno> {
        let fd = self.fd;
        Ok(block_on("the disk", perform(self.process, At::File(fd), action, what, |d, now| f(d, fd, now)))?)
    }

    /// Reads at an offset.
    ///
    /// # Errors
    /// The errors of `pread`.
    pub(crate) fn read_at(&self, into: &mut [u8], offset: u64) -> Result<usize, Errno> {
        self.readable()?;
        within_limit(offset, into.len())?;
        self.aligned(into.len() as u64 | offset)?;
        self.read_unaligned(into, offset)
    }

    /// Reads at an offset, without checking access and alignment.
    ///
    /// # Errors
    /// The error of the disk.
    pub(crate) fn read_unaligned(&self, into: &mut [u8], offset: u64) -> Result<usize, Errno> {
        self.maps.borrow().write_back(self.ino);
        let read = match self.unchanged() {
            Some(real) => real.read_at(into, offset)?,
            None => block_on("a read from the disk", read_at(self.process, self.fd, offset, into))?,
        };
        if read > 0 {
            self.report(libc::IN_ACCESS);
        }
        Ok(read)
    }

    /// Returns a real file with the same bytes, which it reads into memory if it must.
    pub(crate) fn real_copy(&self) -> Result<File, Errno> {
        if let Some(real) = self.unchanged() {
            return Ok(real.try_clone()?);
        }
        let (mut copy, mut part, mut offset) = (super::memory_file()?, vec![0; 1 << 20], 0);
        while let len @ 1.. = self.read_unaligned(&mut part, offset)? {
            copy.write_all(&part[..len])?;
            offset += len as u64;
        }
        Ok(copy)
    }

    /// Writes at `offset`, or at the end if the file is in append mode. Returns the number of bytes and the offset
    /// after them.
    ///
    /// # Errors
    /// The errors of `pwrite`.
    pub(crate) fn write_at(&self, from: &[u8], offset: u64) -> Result<(usize, u64), Errno> {
        self.write_with(from, offset, Flags(0))
    }

    /// Does the same as if the file also had these flags.
    pub(crate) fn write_with(&self, from: &[u8], offset: u64, further: Flags) -> Result<(usize, u64), Errno> {
        self.writable(libc::EBADF)?;
        within_limit(offset, from.len())?;
        self.aligned(from.len() as u64 | offset)?;
        accesses::before_write(self);
        self.maps.borrow().write_back(self.ino);
        let appends = !from.is_empty() && (self.status.get() | further.0) & libc::O_APPEND != 0;
        let room = room_below_limit(if appends { self.len() } else { offset }, !from.is_empty())?;
        let from = &from[..from.len().min(room)];
        let written = self.perform(Action::Write, from, |d, fd, now| {
            let at = if appends { d.len(fd)? } else { offset };
            let n = d.write_at(fd, at, from, now)?;
            Ok((n, at + n as u64))
        })?;
        self.maps.borrow().refresh(self.ino, written.1 - written.0 as u64, written.1);
        self.report(libc::IN_MODIFY);
        if let Some(what) = Flags(self.flags.0 | further.0).synced().filter(|_| written.0 > 0) {
            self.sync(written.1 - written.0 as u64..written.1, what)?;
        }
        Ok(written)
    }

    /// Makes bytes of the file durable.
    ///
    /// # Errors
    /// The error of the disk.
    pub(crate) fn sync(&self, bytes: std::ops::Range<u64>, what: Synced) -> Result<(), Errno> {
        if self.flags.has(libc::O_PATH) {
            return Err(Errno(libc::EBADF));
        }
        self.maps.borrow().write_back(self.ino);
        self.perform(Action::Sync, &[], |d, fd, _| d.sync_range(fd, bytes, what))
    }

    /// Truncates or extends the file.
    ///
    /// # Errors
    /// EINVAL for a negative length, and unless the file was opened for writing; otherwise the error of the disk.
    pub(crate) fn set_len(&self, len: i64) -> Result<(), Errno> {
        let len = u64::try_from(len).map_err(|_| Errno(libc::EINVAL))?;
        self.writable(libc::EINVAL)?;
        room_below_limit(len.saturating_sub(1), len > self.len())?;
        self.maps.borrow().write_back(self.ino);
        self.perform(Action::SetLen, &len.to_le_bytes(), |d, fd, now| d.set_len(fd, len, now))?;
        self.refresh();
        self.report(libc::IN_MODIFY);
        if len == 0 {
            accesses::after_truncation(self);
        }
        Ok(())
    }

    /// Updates the mappings of the file after a change of the whole file.
    pub(crate) fn refresh(&self) {
        self.maps.borrow().refresh(self.ino, 0, u64::MAX);
    }

    /// Returns the metadata of the file.
    ///
    /// # Errors
    /// The error of the disk.
    pub(crate) fn metadata(&self) -> Result<Metadata, Errno> {
        match self.unchanged() {
            Some(_) => with_disk_of(self.process, |d| d.metadata_of(self.fd)).map_err(|error| Errno(error.errno())),
            None => self.perform(Action::Metadata, &[], |d, fd, _| d.metadata_of(fd)),
        }
    }

    /// Calls `f` with the file position, and moves the position to the offset that `f` returns.
    ///
    /// # Errors
    /// The error of `f`.
    pub(crate) fn advance<T>(&self, me: &Thread, f: impl FnOnce(u64) -> Result<(T, u64), Errno>) -> Result<T, Errno> {
        self.position.advance(me, f)
    }

    /// Moves the file position.
    ///
    /// # Errors
    /// The errors of `lseek`.
    pub(crate) fn seek(&self, me: &Thread, by: i64, whence: c_int) -> Result<i64, Errno> {
        self.position.advance(me, |at| {
            let mut to = seek_target(at, self.len(), by, whence)?;
            if matches!(whence, libc::SEEK_DATA | libc::SEEK_HOLE) && self.unchanged().is_none() {
                self.maps.borrow().write_back(self.ino);
                let data = with_disk(me, |d| d.data_ranges(self.fd, by.cast_unsigned()..u64::MAX)).unwrap_or_default();
                let next = data.first().map(|it| it.start.cast_signed()..it.end.cast_signed());
                to = match whence {
                    libc::SEEK_DATA => next.ok_or(Errno(libc::ENXIO))?.start,
                    _ => next.filter(|it| it.start == by).map_or(by, |it| it.end),
                };
            }
            Ok((to, to.cast_unsigned()))
        })
    }

    /// Checks that direct I/O is aligned to sectors. `all` combines the bits of the values to check.
    pub(crate) fn aligned(&self, all: u64) -> Result<(), Errno> {
        let is_direct = self.status.get() & libc::O_DIRECT != 0;
        if is_direct && !all.is_multiple_of(SECTOR) { Err(Errno(libc::EINVAL)) } else { Ok(()) }
    }
}

/// Returns the number of bytes that `RLIMIT_FSIZE` allows from an offset on. If a byte is needed and there is none, the thread
/// gets SIGXFSZ and EFBIG.
fn room_below_limit(offset: u64, is_needed: bool) -> Result<usize, Errno> {
    let Some(me) = crate::thread::me() else { return Ok(usize::MAX) };
    let room = crate::calls::limits::current(&me.process, libc::RLIMIT_FSIZE).0.saturating_sub(offset);
    if room == 0 && is_needed {
        crate::signals::send_to(me, me, libc::SIGXFSZ, "write");
        return Err(Errno(libc::EFBIG));
    }
    Ok(room as usize)
}

/// Fails with EINVAL if a range ends beyond the largest offset.
fn within_limit(offset: u64, len: usize) -> Result<(), Errno> {
    offset.checked_add(len as u64).and_then(|end| i64::try_from(end).ok()).map(drop).ok_or(Errno(libc::EINVAL))
}

impl Object for OpenFile {
    fn what(&self) -> &'static str {
        if self.is_dir { "a directory" } else { "a file" }
    }

    fn path(&self) -> Option<String> {
        self.name()
    }

    fn read(&self, me: &Thread, into: &mut [u8], _how: WaitMode) -> Result<usize, Errno> {
        self.position.advance(me, |at| self.read_at(into, at).map(|n| (n, at + n as u64)))
    }

    fn write(&self, me: &Thread, from: &[u8], _how: WaitMode) -> Result<usize, Errno> {
        self.position.advance(me, |at| self.write_at(from, at))
    }

    /// All buffers of a `readv` are read at once.
    fn has_message_boundaries(&self) -> bool {
        true
    }

    fn can_be_polled(&self) -> bool {
        false
    }

    fn set_status(&self, flags: c_int) {
        self.status.set(flags);
    }

    /// Releases the process's locks on the file. As in POSIX, they end when any of its descriptors for the file is
    /// closed.
    fn close_one(&self, pid: libc::pid_t) {
        let woken = self.locks.borrow_mut().set(self.ino, Owner::Process(pid), None, Range::WHOLE);
        wait::wake_all(woken);
    }

    fn close(&self) {
        self.report(if self.flags.writes() { libc::IN_CLOSE_WRITE } else { libc::IN_CLOSE_NOWRITE });
        self.release();
    }
}
