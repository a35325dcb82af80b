//! Reads and writes at an offset, seeks, changes of the length, and syncs.

use std::ffi::{c_int, c_void};

use libc::{iovec, off64_t};

use crate::calls::descriptors::{bytes, bytes_mut, gather, parts, scatter, write_each};
use crate::calls::libc_calls;
use crate::descriptors::Open;
use crate::errno::Errno;
use crate::files::{Device, Flags, OpenFile, Place, RealDirectory, RealFile, place, sought, text};
use crate::thread::Thread;
use crate::wait::{self, block_on};
use tumult_kernel::disk::{Action, At, Last};

/// The error for objects without a position, such as pipes.
const PIPE: c_int = libc::ESPIPE;

fn offset(of: off64_t) -> Result<u64, Errno> {
    u64::try_from(of).map_err(|_| Errno(libc::EINVAL))
}

fn read_at(open: &Open, into: &mut [u8], at: off64_t) -> Result<usize, Errno> {
    let at = offset(at)?;
    if let Ok(real) = open.is::<RealFile>(PIPE) {
        return real.read_at(into, at);
    }
    if let Ok(device) = open.is::<Device>(PIPE) {
        return Ok(device.fill(into));
    }
    open.is::<OpenFile>(PIPE)?.read_at(into, at)
}

fn write_at(me: &Thread, open: &Open, from: &[u8], at: off64_t) -> Result<usize, Errno> {
    let at = offset(at)?;
    if open.is::<Device>(PIPE).is_ok() {
        return open.object.write(me, from, open.how());
    }
    if open.is::<RealFile>(PIPE).is_ok() {
        return Err(Errno(libc::EBADF));
    }
    Ok(open.is::<OpenFile>(PIPE)?.write_at(from, at)?.0)
}

/// # Safety
/// `len` bytes can be written at `into`.
unsafe fn read_from(me: &Thread, fd: c_int, into: *mut c_void, len: usize, at: off64_t) -> Result<isize, Errno> {
    wait::interleave(me);
    let open = me.life.open_at(fd)?;
    // SAFETY: guaranteed by the caller.
    read_at(&open, unsafe { bytes_mut(into, len) }?, at).map(usize::cast_signed)
}

/// # Safety
/// `len` bytes can be read at `from`.
unsafe fn write_to(me: &Thread, fd: c_int, from: *const c_void, len: usize, at: off64_t) -> Result<isize, Errno> {
    wait::interleave(me);
    let open = me.life.open_at(fd)?;
    // SAFETY: guaranteed by the caller.
    write_at(me, &open, unsafe { bytes(from, len) }?, at).map(usize::cast_signed)
}

/// Reads into all buffers with a single read.
///
/// # Safety
/// The buffers are writable.
unsafe fn read_parts(me: &Thread, fd: c_int, list: *const iovec, count: c_int, at: off64_t) -> Result<isize, Errno> {
    wait::interleave(me);
    let open = me.life.open_at(fd)?;
    // SAFETY: guaranteed by the caller.
    let list = unsafe { parts(list, count) }?;
    if let [one] = list {
        // SAFETY: guaranteed by the caller.
        return read_at(&open, unsafe { bytes_mut(one.iov_base, one.iov_len) }?, at).map(usize::cast_signed);
    }
    let mut whole = vec![0; list.iter().map(|p| p.iov_len).sum()];
    let n = read_at(&open, &mut whole, at)?;
    // SAFETY: guaranteed by the caller.
    unsafe { scatter(&whole[..n], list) };
    Ok(n.cast_signed())
}

/// Writes all buffers with a single write.
///
/// # Safety
/// The buffers are readable.
unsafe fn write_parts(me: &Thread, fd: c_int, list: *const iovec, count: c_int, at: off64_t) -> Result<isize, Errno> {
    wait::interleave(me);
    let open = me.life.open_at(fd)?;
    // SAFETY: guaranteed by the caller.
    let list = unsafe { parts(list, count) }?;
    if open.is::<OpenFile>(0).is_ok_and(OpenFile::is_direct) {
        // SAFETY: guaranteed by the caller.
        return unsafe { write_each(list, |part, done| write_at(me, &open, part, at + done as off64_t)) };
    }
    // SAFETY: guaranteed by the caller.
    let whole = unsafe { gather(list) }?;
    write_at(me, &open, &whole, at).map(usize::cast_signed)
}

/// Checks the flags of `preadv2` and `pwritev2`. Only `RWF_HIPRI` is accepted. The callers handle the offset -1, which
/// stands for the file position.
fn version_two(flags: c_int) -> Result<(), Errno> {
    if flags & !libc::RWF_HIPRI == 0 {
        Ok(())
    } else {
        Err(Errno::refused(libc::EOPNOTSUPP, format!("preadv2 or pwritev2 with flags {flags:#x}")))
    }
}

fn seek(me: &Thread, fd: c_int, by: off64_t, whence: c_int) -> Result<off64_t, Errno> {
    wait::interleave(me);
    let open = me.life.open_at(fd)?;
    if let Ok(real) = open.is::<RealFile>(PIPE) {
        return real.seek(me, by, whence);
    }
    if open.is::<Device>(PIPE).is_ok() {
        return Ok(0);
    }
    if let Ok(directory) = open.is::<RealDirectory>(PIPE) {
        return directory.advance(me, |at| sought(at, 0, by, whence).map(|to| (to, to.cast_unsigned())));
    }
    open.is::<OpenFile>(PIPE)?.seek(me, by, whence)
}

fn set_len(me: &Thread, fd: c_int, len: off64_t) -> Result<c_int, Errno> {
    let open = me.life.open_at(fd)?;
    open.is::<OpenFile>(libc::EINVAL)?.set_len(len).map(|()| 0)
}

/// # Safety
/// `path` is null or a C string.
unsafe fn set_len_at(me: &Thread, path: *const std::ffi::c_char, len: off64_t) -> Result<c_int, Errno> {
    // SAFETY: guaranteed by the caller.
    let path = match place(me, libc::AT_FDCWD, unsafe { text(path) }?, Last::Followed)? {
        Place::Device(_) => return Err(Errno(libc::EINVAL)),
        Place::Descriptor(fd) => return set_len(me, fd, len),
        place => place.writable()?,
    };
    if len < 0 {
        return Err(Errno(libc::EINVAL));
    }
    let file = OpenFile::open(me, &path, Flags(libc::O_WRONLY), 0)?;
    let result = if file.is_fifo { Err(Errno(libc::EINVAL)) } else { file.set_len(len) };
    file.release();
    result.map(|()| 0)
}

fn sync_file(me: &Thread, fd: c_int) -> Result<c_int, Errno> {
    wait::interleave(me);
    let open = me.life.open_at(fd)?;
    open.is::<OpenFile>(libc::EINVAL)?.sync().map(|()| 0)
}

fn sync_disk(me: &Thread) -> Result<(), Errno> {
    me.life.files.maps.borrow().take_all();
    let all =
        tumult_runtime::disk::gate::perform(me.life.process, At::Dir("/"), Action::SyncDir, b"*", |d, _| d.sync_disk());
    Ok(block_on("the disk", all)?)
}

libc_calls! {
    /// Reads at an offset.
    fn pread(fd: c_int, into: *mut c_void, len: usize, at: off64_t) -> isize = |me| {
        // SAFETY: libc's contract.
        unsafe { read_from(me, fd, into, len, at) }
    };
    /// Behaves like `pread`.
    fn pread64(fd: c_int, into: *mut c_void, len: usize, at: off64_t) -> isize = |me| {
        // SAFETY: libc's contract.
        unsafe { read_from(me, fd, into, len, at) }
    };
    /// Writes at an offset. As on Linux, writes at the end instead if the file was opened with `O_APPEND`.
    fn pwrite(fd: c_int, from: *const c_void, len: usize, at: off64_t) -> isize = |me| {
        // SAFETY: libc's contract.
        unsafe { write_to(me, fd, from, len, at) }
    };
    /// Behaves like `pwrite`.
    fn pwrite64(fd: c_int, from: *const c_void, len: usize, at: off64_t) -> isize = |me| {
        // SAFETY: libc's contract.
        unsafe { write_to(me, fd, from, len, at) }
    };
    /// Behaves like `pread`, with several buffers.
    fn preadv(fd: c_int, list: *const iovec, count: c_int, at: off64_t) -> isize = |me| {
        // SAFETY: libc's contract.
        unsafe { read_parts(me, fd, list, count, at) }
    };
    /// Behaves like `preadv`.
    fn preadv64(fd: c_int, list: *const iovec, count: c_int, at: off64_t) -> isize = |me| {
        // SAFETY: libc's contract.
        unsafe { read_parts(me, fd, list, count, at) }
    };
    /// Behaves like `pwrite`, with several buffers.
    fn pwritev(fd: c_int, list: *const iovec, count: c_int, at: off64_t) -> isize = |me| {
        // SAFETY: libc's contract.
        unsafe { write_parts(me, fd, list, count, at) }
    };
    /// Behaves like `pwritev`.
    fn pwritev64(fd: c_int, list: *const iovec, count: c_int, at: off64_t) -> isize = |me| {
        // SAFETY: libc's contract.
        unsafe { write_parts(me, fd, list, count, at) }
    };
    /// Behaves like `preadv`. Only the flag `RWF_HIPRI` is accepted.
    fn preadv2(fd: c_int, list: *const iovec, count: c_int, at: off64_t, flags: c_int) -> isize = |me| {
        version_two(flags)?;
        if at == -1 {
            return crate::calls::descriptors::readv_at_fd(me, fd, list, count);
        }
        // SAFETY: libc's contract.
        unsafe { read_parts(me, fd, list, count, at) }
    };
    /// Behaves like `pwritev`. Only the flag `RWF_HIPRI` is accepted.
    fn pwritev2(fd: c_int, list: *const iovec, count: c_int, at: off64_t, flags: c_int) -> isize = |me| {
        version_two(flags)?;
        if at == -1 {
            let open = me.life.open_at(fd)?;
            // SAFETY: libc's contract.
            let whole = unsafe { gather(parts(list, count)?) }?;
            return open.object.write(me, &whole, open.how()).map(usize::cast_signed);
        }
        // SAFETY: libc's contract.
        unsafe { write_parts(me, fd, list, count, at) }
    };
    /// Moves the file position.
    fn lseek(fd: c_int, by: off64_t, whence: c_int) -> off64_t = |me| seek(me, fd, by, whence);
    /// Behaves like `lseek`.
    fn lseek64(fd: c_int, by: off64_t, whence: c_int) -> off64_t = |me| seek(me, fd, by, whence);
    /// Truncates or extends an open file.
    fn ftruncate(fd: c_int, len: off64_t) -> c_int = |me| set_len(me, fd, len);
    /// Behaves like `ftruncate`.
    fn ftruncate64(fd: c_int, len: off64_t) -> c_int = |me| set_len(me, fd, len);
    /// Truncates or extends a file.
    fn truncate(path: *const std::ffi::c_char, len: off64_t) -> c_int = |me| {
        // SAFETY: libc's contract.
        unsafe { set_len_at(me, path, len) }
    };
    /// Behaves like `truncate`.
    fn truncate64(path: *const std::ffi::c_char, len: off64_t) -> c_int = |me| {
        // SAFETY: libc's contract.
        unsafe { set_len_at(me, path, len) }
    };
    /// Makes the contents of a file durable, or the names in a directory.
    fn fsync(fd: c_int) -> c_int = |me| sync_file(me, fd);
    /// Behaves like `fsync`: the length, which is metadata, is needed to read the data.
    fn fdatasync(fd: c_int) -> c_int = |me| sync_file(me, fd);
    /// Checks its arguments, and takes the time of a look at the file. As on Linux, nothing is durable afterwards: the
    /// call flushes neither the length of the file nor the cache of the drive.
    fn sync_file_range(fd: c_int, at: off64_t, len: off64_t, flags: u32) -> c_int = |me| {
        const KNOWN: u32 =
            libc::SYNC_FILE_RANGE_WAIT_BEFORE | libc::SYNC_FILE_RANGE_WRITE | libc::SYNC_FILE_RANGE_WAIT_AFTER;
        let open = me.life.open_at(fd)?;
        if at < 0 || len < 0 || at.checked_add(len).is_none() || flags & !KNOWN != 0 {
            return Err(Errno(libc::EINVAL));
        }
        open.is::<OpenFile>(libc::ESPIPE)?.metadata().map(|_| 0)
    };
    /// Makes everything on the disk durable.
    fn syncfs(fd: c_int) -> c_int = |me| {
        me.life.open_at(fd)?;
        sync_disk(me).map(|()| 0)
    };
    /// Behaves like `syncfs`, but reports no errors.
    fn sync() = |me| {
        let _ = sync_disk(me);
        Ok(())
    };
}
