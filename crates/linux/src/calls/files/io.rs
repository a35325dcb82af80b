//! Reads and writes at an offset, seeks, changes of the length, and syncs.

use std::ffi::c_int;

use libc::{ESPIPE, off64_t};
use tumult_kernel::disk::{Action, At, Last, Synced};
use tumult_runtime::disk::gate;

use super::locate;
use crate::calls::descriptors::readv;
use crate::descriptors::Open;
use crate::errno::Errno;
use crate::files::{Device, Flags, Location, MemoryFile, OpenFile, RealDirectory, RealFile, permissions, seek_target};
use crate::memory::{Buffers, IoVec, Ptr};
use crate::objects::assertions::Assertions;
use crate::thread::Thread;
use crate::wait::{self, block_on};

/// The offset of `preadv2` and `pwritev2` that stands for the file position.
const FILE_POSITION: off64_t = -1;

/// Reads at an offset.
pub(crate) fn pread(me: &Thread, fd: c_int, into: Ptr<u8>, len: usize, at: off64_t) -> Result<usize, Errno> {
    wait::interleave(me);
    let open = me.process.open_at(fd)?;
    open.check_alignment(into.address())?;
    into.fill(me, len, |room| read_at(&open, room, at))
}

/// Writes at an offset. As on Linux, writes at the end instead if the file was opened with `O_APPEND`.
pub(crate) fn pwrite(me: &Thread, fd: c_int, from: Ptr<u8>, len: usize, at: off64_t) -> Result<usize, Errno> {
    wait::interleave(me);
    let open = me.process.open_at(fd)?;
    open.check_alignment(from.address())?;
    write_at(me, &open, &from.bytes(me, len)?, at)
}

/// Behaves like `pread`, with several buffers and a single read.
pub(crate) fn preadv(me: &Thread, fd: c_int, list: Ptr<IoVec>, count: c_int, at: off64_t) -> Result<usize, Errno> {
    wait::interleave(me);
    let open = me.process.open_at(fd)?;
    let buffers = Buffers::read(me, list, count)?;
    open.check_alignment(buffers.bits())?;
    buffers.fill(&mut |room| read_at(&open, room, at))
}

/// Behaves like `pwrite`, with several buffers and a single write.
pub(crate) fn pwritev(me: &Thread, fd: c_int, list: Ptr<IoVec>, count: c_int, at: off64_t) -> Result<usize, Errno> {
    checked_offset(at)?;
    pwritev2(me, fd, list, count, at, 0, 0)
}

/// Behaves like `preadv`. It ignores the flags of writes. Before the flags, the system call has the upper half
/// of the offset, which 64-bit systems ignore.
pub(crate) fn preadv2(
    me: &Thread,
    fd: c_int,
    list: Ptr<IoVec>,
    count: c_int,
    at: off64_t,
    _: u64,
    flags: c_int,
) -> Result<usize, Errno> {
    transfer_flags(flags)?;
    if at == FILE_POSITION { readv(me, fd, list, count) } else { preadv(me, fd, list, count, at) }
}

/// Behaves like `pwritev`, with the parameters of [`preadv2`].
pub(crate) fn pwritev2(
    me: &Thread,
    fd: c_int,
    list: Ptr<IoVec>,
    count: c_int,
    at: off64_t,
    _: u64,
    flags: c_int,
) -> Result<usize, Errno> {
    let further = transfer_flags(flags)?;
    if at != FILE_POSITION {
        wait::interleave(me);
    }
    let open = me.process.open_at(fd)?;
    let buffers = Buffers::read(me, list, count)?;
    open.check_alignment(buffers.bits())?;
    let bytes = buffers.gather()?;
    match (open.downcast::<OpenFile>(0), at) {
        (Ok(file), FILE_POSITION) => file.advance(me, |at| file.write_with(&bytes, at, further)),
        (Ok(file), _) => Ok(file.write_with(&bytes, checked_offset(at)?, further)?.0),
        (_, FILE_POSITION) => open.object.write(me, &bytes, open.wait_mode()),
        _ => write_at(me, &open, &bytes, at),
    }
}

/// Implements libc's `preadv2`, whose offset is one parameter.
pub(crate) fn libc_preadv2(
    me: &Thread,
    fd: c_int,
    list: Ptr<IoVec>,
    count: c_int,
    at: off64_t,
    flags: c_int,
) -> Result<usize, Errno> {
    preadv2(me, fd, list, count, at, 0, flags)
}

/// Implements libc's `pwritev2`, whose offset is one parameter.
pub(crate) fn libc_pwritev2(
    me: &Thread,
    fd: c_int,
    list: Ptr<IoVec>,
    count: c_int,
    at: off64_t,
    flags: c_int,
) -> Result<usize, Errno> {
    pwritev2(me, fd, list, count, at, 0, flags)
}

/// Moves the file position.
pub(crate) fn lseek(me: &Thread, fd: c_int, by: off64_t, whence: c_int) -> Result<off64_t, Errno> {
    wait::interleave(me);
    let open = me.process.open_at(fd)?;
    if let Ok(real) = open.downcast::<RealFile>(0) {
        return real.seek(me, by, whence);
    }
    if open.downcast::<Device>(0).is_ok() {
        return Ok(0);
    }
    if let Ok(directory) = open.downcast::<RealDirectory>(0) {
        return directory.advance(me, |at| seek_target(at, 0, by, whence).map(|to| (to, to.cast_unsigned())));
    }
    open.downcast::<OpenFile>(ESPIPE)?.seek(me, by, whence)
}

/// Truncates or extends an open file.
pub(crate) fn ftruncate(me: &Thread, fd: c_int, len: off64_t) -> Result<(), Errno> {
    let open = me.process.open_at(fd)?;
    if let Some(MemoryFile { file, .. }) = MemoryFile::behind(&open) {
        return Ok(file.set_len(checked_offset(len)?)?);
    }
    // The SDK for Go would drop its assertions after an error.
    if open.downcast::<Assertions>(0).is_ok() { Ok(()) } else { open.downcast::<OpenFile>(libc::EINVAL)?.set_len(len) }
}

/// Truncates or extends a file.
pub(crate) fn truncate(me: &Thread, path: Ptr<u8>, len: off64_t) -> Result<(), Errno> {
    let path = match locate(me, libc::AT_FDCWD, path, Last::Followed)? {
        Location::Device(_) => return Err(Errno(libc::EINVAL)),
        Location::Descriptor(fd) => return ftruncate(me, fd, len),
        location => location.writable()?,
    };
    if len < 0 {
        return Err(Errno(libc::EINVAL));
    }
    permissions::check(me, &path, libc::W_OK)?;
    let file = OpenFile::open(me, &path, Flags(libc::O_WRONLY), 0)?;
    let result = if file.is_fifo { Err(Errno(libc::EINVAL)) } else { file.set_len(len) };
    file.release();
    result
}

/// Makes the contents of a file durable, or the names in a directory.
pub(crate) fn fsync(me: &Thread, fd: c_int) -> Result<(), Errno> {
    sync_file(me, fd, Synced::All)
}

/// Behaves like `fsync`, but without the metadata that a read does not need.
pub(crate) fn fdatasync(me: &Thread, fd: c_int) -> Result<(), Errno> {
    sync_file(me, fd, Synced::Data)
}

fn sync_file(me: &Thread, fd: c_int, what: Synced) -> Result<(), Errno> {
    wait::interleave(me);
    let open = me.process.open_at(fd)?;
    if MemoryFile::behind(&open).is_some() {
        Ok(())
    } else {
        open.downcast::<OpenFile>(libc::EINVAL)?.sync(0..u64::MAX, what)
    }
}

/// Checks its arguments, and takes as long as `fstat`. As on Linux, nothing is durable afterwards: the call flushes
/// neither the length of the file nor the cache of the drive.
pub(crate) fn sync_file_range(me: &Thread, fd: c_int, at: off64_t, len: off64_t, flags: u32) -> Result<(), Errno> {
    const KNOWN: u32 =
        libc::SYNC_FILE_RANGE_WAIT_BEFORE | libc::SYNC_FILE_RANGE_WRITE | libc::SYNC_FILE_RANGE_WAIT_AFTER;
    let open = me.process.open_at(fd)?;
    if at < 0 || len < 0 || at.checked_add(len).is_none() || flags & !KNOWN != 0 {
        return Err(Errno(libc::EINVAL));
    }
    open.downcast::<OpenFile>(ESPIPE)?.metadata().map(drop)
}

/// Makes everything on the disk durable, if the descriptor belongs to it.
pub(crate) fn syncfs(me: &Thread, fd: c_int) -> Result<(), Errno> {
    let is_on_disk = OpenFile::behind(&*me.process.open_at(fd)?).is_some_and(|file| !file.is_in_memory);
    if is_on_disk { sync_disk(me) } else { Ok(()) }
}

/// Behaves like `syncfs`, but reports no errors.
pub(crate) fn sync(me: &Thread) -> Result<(), Errno> {
    sync_disk(me).or(Ok(()))
}

fn sync_disk(me: &Thread) -> Result<(), Errno> {
    me.machine().files.maps.borrow().write_back_all();
    let all = gate::perform(me.process.id, At::Dir("/"), Action::SyncDir, b"*", |d, _| d.sync_disk());
    Ok(block_on("the disk", all)?)
}

fn read_at(open: &Open, into: &mut [u8], at: off64_t) -> Result<usize, Errno> {
    let at = checked_offset(at)?;
    if let Ok(real) = open.downcast::<RealFile>(0) {
        return real.read_at(into, at);
    }
    if let Ok(device) = open.downcast::<Device>(0) {
        return Ok(device.fill(into));
    }
    open.downcast::<OpenFile>(ESPIPE)?.read_at(into, at)
}

fn write_at(me: &Thread, open: &Open, from: &[u8], at: off64_t) -> Result<usize, Errno> {
    let at = checked_offset(at)?;
    if open.downcast::<Device>(0).is_ok() {
        return open.object.write(me, from, open.wait_mode());
    }
    if let Ok(real) = open.downcast::<RealFile>(0) {
        return real.write_at(from, at);
    }
    Ok(open.downcast::<OpenFile>(ESPIPE)?.write_at(from, at)?.0)
}

fn checked_offset(offset: off64_t) -> Result<u64, Errno> {
    u64::try_from(offset).map_err(|_| Errno(libc::EINVAL))
}

/// Returns the flags of `open` that stand for those of one transfer.
fn transfer_flags(flags: c_int) -> Result<Flags, Errno> {
    let known = [
        (libc::RWF_HIPRI, 0),
        (libc::RWF_DSYNC, libc::O_DSYNC),
        (libc::RWF_SYNC, libc::O_SYNC),
        (libc::RWF_APPEND, libc::O_APPEND),
    ];
    if known.iter().fold(flags, |rest, (flag, _)| rest & !flag) != 0 {
        return Err(Errno::refused(libc::EOPNOTSUPP, format!("preadv2 or pwritev2 with flags {flags:#x}")));
    }
    Ok(Flags(known.iter().filter(|(flag, _)| flags & flag != 0).fold(0, |all, (_, same)| all | same)))
}
