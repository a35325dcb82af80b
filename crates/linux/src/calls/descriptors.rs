//! Calls that work on every kind of descriptor: `read`, `write`, `close`, `dup`, `fcntl`.

use std::ffi::{c_int, c_uint, c_void};
use std::rc::Rc;

use libc::iovec;

use super::files::locks;
use super::libc_calls;
use crate::descriptors::Open;
use crate::errno::Errno;
use crate::files::OpenFile;
use crate::objects::pipe;
use crate::thread::Thread;
use crate::wait;

/// Maximum number of bytes of one call, as on Linux. Longer requests are shortened to it.
const LONGEST: usize = 0x7fff_f000;

/// Returns the `len` bytes at `from`, at most [`LONGEST`].
///
/// # Safety
/// `len` bytes at `from` are readable while the result is in use.
pub(super) unsafe fn bytes<'a>(from: *const c_void, len: usize) -> Result<&'a [u8], Errno> {
    match len.min(LONGEST) {
        0 => Ok(&[]),
        _ if from.is_null() || len.cast_signed() < 0 => Err(Errno(libc::EFAULT)),
        // SAFETY: guaranteed by the caller.
        len => Ok(unsafe { std::slice::from_raw_parts(from.cast(), len) }),
    }
}

/// Returns the `len` bytes at `into` for writing, at most [`LONGEST`].
///
/// # Safety
/// `len` bytes at `into` are writable while the result is in use.
pub(super) unsafe fn bytes_mut<'a>(into: *mut c_void, len: usize) -> Result<&'a mut [u8], Errno> {
    match len.min(LONGEST) {
        0 => Ok(&mut []),
        _ if into.is_null() || len.cast_signed() < 0 => Err(Errno(libc::EFAULT)),
        // SAFETY: guaranteed by the caller.
        len => Ok(unsafe { std::slice::from_raw_parts_mut(into.cast(), len) }),
    }
}

/// Returns the `count` buffers at `parts`.
///
/// # Safety
/// `count` buffers at `parts`, and the memory to which they point, are valid while the result is in use.
pub(super) unsafe fn parts<'a>(parts: *const iovec, count: c_int) -> Result<&'a [iovec], Errno> {
    match usize::try_from(count) {
        Ok(0) => Ok(&[]),
        // Linux's limit (`UIO_MAXIOV`).
        Ok(count @ 1..=1024) if !parts.is_null() => {
            // SAFETY: guaranteed by the caller.
            let parts = unsafe { std::slice::from_raw_parts(parts, count) };
            let total = parts.iter().try_fold(0_isize, |total, part| total.checked_add_unsigned(part.iov_len));
            total.map(|_| parts).ok_or(Errno(libc::EINVAL))
        }
        _ => Err(Errno(libc::EINVAL)),
    }
}

/// Implements `read`; `host` defines the exported function.
pub(super) fn read_at_fd(me: &Thread, fd: c_int, into: *mut c_void, len: usize) -> Result<isize, Errno> {
    wait::interleave(me);
    let open = me.life.open_at(fd)?;
    // SAFETY: libc's contract.
    let into = unsafe { bytes_mut(into, len) }?;
    open.object.read(me, into, open.how()).map(usize::cast_signed)
}

/// Implements `readv`; `host` defines the exported function.
pub(super) fn readv_at_fd(me: &Thread, fd: c_int, list: *const iovec, count: c_int) -> Result<isize, Errno> {
    wait::interleave(me);
    let open = me.life.open_at(fd)?;
    // SAFETY: libc's contract.
    let list = unsafe { parts(list, count) }?;
    if open.object.is_of_messages() {
        let mut whole = vec![0; list.iter().map(|p| p.iov_len).sum()];
        let n = open.object.read(me, &mut whole, open.how())?;
        // SAFETY: libc's contract.
        unsafe { scatter(&whole[..n], list) };
        return Ok(n.cast_signed());
    }
    let (mut done, mut how) = (0, open.how());
    for part in list.iter().filter(|p| p.iov_len > 0) {
        // SAFETY: libc's contract.
        let into = unsafe { bytes_mut(part.iov_base, part.iov_len) }?;
        match open.object.read(me, into, how) {
            Ok(n) => {
                done += n;
                if n < part.iov_len {
                    break;
                }
                // Read what else is available, but do not wait for more.
                how.nonblocking = true;
            }
            Err(_) if done > 0 => break,
            Err(error) => return Err(error),
        }
    }
    Ok(done.cast_signed())
}

/// Copies `from` into `parts`, one after the other.
///
/// # Safety
/// The parts are writable.
pub(super) unsafe fn scatter(mut from: &[u8], parts: &[iovec]) {
    for part in parts {
        let n = part.iov_len.min(from.len());
        // SAFETY: guaranteed by the caller.
        unsafe { std::ptr::copy_nonoverlapping(from.as_ptr(), part.iov_base.cast(), n) };
        from = &from[n..];
    }
}

/// Concatenates the bytes of `parts`.
///
/// # Safety
/// The parts are readable.
pub(super) unsafe fn gather(parts: &[iovec]) -> Result<Vec<u8>, Errno> {
    let mut whole = Vec::with_capacity(parts.iter().map(|p| p.iov_len).sum());
    for part in parts {
        // SAFETY: guaranteed by the caller.
        whole.extend_from_slice(unsafe { bytes(part.iov_base, part.iov_len) }?);
    }
    Ok(whole)
}

/// Writes the parts one by one, for direct I/O, which needs the caller's aligned buffers. `write` also gets the number
/// of bytes that were written before.
///
/// # Safety
/// The parts are readable.
pub(super) unsafe fn write_each(
    parts: &[iovec],
    mut write: impl FnMut(&[u8], usize) -> Result<usize, Errno>,
) -> Result<isize, Errno> {
    let mut done = 0;
    for part in parts {
        // SAFETY: guaranteed by the caller.
        match write(unsafe { bytes(part.iov_base, part.iov_len) }?, done) {
            Ok(n) => done += n,
            Err(_) if done > 0 => break,
            Err(error) => return Err(error),
        }
    }
    Ok(done.cast_signed())
}

/// Returns the object to write to. Other threads may run first, unless the object forbids it.
fn opened(me: &Thread, fd: c_int) -> Result<Rc<Open>, Errno> {
    let open = me.life.open_at(fd)?;
    if !open.object.may_interleave() {
        return Ok(open);
    }
    drop(open);
    wait::interleave(me);
    me.life.open_at(fd)
}

libc_calls! {
    /// Writes to the object behind the descriptor.
    fn write(fd: c_int, from: *const c_void, len: usize) -> isize = |me| {
        let open = opened(me, fd)?;
        // SAFETY: libc's contract.
        let from = unsafe { bytes(from, len) }?;
        open.object.write(me, from, open.how()).map(usize::cast_signed)
    };

    /// Behaves like `write`, with several buffers.
    fn writev(fd: c_int, list: *const iovec, count: c_int) -> isize = |me| {
        let open = opened(me, fd)?;
        // SAFETY: libc's contract.
        let list = unsafe { parts(list, count) }?;
        if list.len() == 1 {
            // SAFETY: libc's contract.
            let from = unsafe { bytes(list[0].iov_base, list[0].iov_len) }?;
            return open.object.write(me, from, open.how()).map(usize::cast_signed);
        }
        if open.is::<OpenFile>(0).is_ok_and(OpenFile::is_direct) {
            // SAFETY: libc's contract.
            return unsafe { write_each(list, |part, _| open.object.write(me, part, open.how())) };
        }
        // SAFETY: libc's contract.
        let whole = unsafe { gather(list) }?;
        open.object.write(me, &whole, open.how()).map(usize::cast_signed)
    };

    /// Closes a descriptor.
    fn close(fd: c_int) -> c_int = |me| me.life.close(fd).map(|()| 0);

    /// Closes all descriptors from `first` to `last`, or sets their `FD_CLOEXEC` flag.
    fn close_range(first: c_uint, last: c_uint, flags: c_int) -> c_int = |me| {
        const KNOWN: c_uint = libc::CLOSE_RANGE_UNSHARE | libc::CLOSE_RANGE_CLOEXEC;
        if first > last || flags.cast_unsigned() & !KNOWN != 0 {
            return Err(Errno(libc::EINVAL));
        }
        let numbers = me.life.descriptors.borrow().numbers();
        for fd in numbers.into_iter().filter(|fd| (first..=last).contains(&fd.cast_unsigned())) {
            if flags.cast_unsigned() & libc::CLOSE_RANGE_CLOEXEC != 0 {
                *me.life.descriptors.borrow_mut().close_on_exec(fd)? = true;
            } else {
                me.life.close(fd)?;
            }
        }
        Ok(0)
    };

    /// Duplicates a descriptor.
    fn dup(fd: c_int) -> c_int = |me| me.life.duplicate(fd, 0, false);

    /// Duplicates `fd` to the number `to`, which must be a standard stream or a number that the simulation has returned
    /// before.
    fn dup2(fd: c_int, to: c_int) -> c_int = |me| {
        if fd == to { me.life.open_at(fd).map(|_| fd) } else { me.life.duplicate_to(fd, to, false) }
    };

    /// Behaves like `dup2`, with flags. Fails if the two numbers are equal.
    fn dup3(fd: c_int, to: c_int, flags: c_int) -> c_int = |me| {
        if fd == to || flags & !libc::O_CLOEXEC != 0 {
            return Err(Errno(libc::EINVAL));
        }
        me.life.duplicate_to(fd, to, flags & libc::O_CLOEXEC != 0)
    };

    /// Reads and sets flags, duplicates descriptors, and locks ranges of files. C declares the function variadic: see
    /// `syscall` in `host`.
    fn fcntl(fd: c_int, command: c_int, argument: usize) -> c_int = |me| control(me, fd, command, argument);

    /// Behaves like `fcntl`. C code compiled with support for large files calls it by this name.
    fn fcntl64(fd: c_int, command: c_int, argument: usize) -> c_int = |me| control(me, fd, command, argument);
}

fn control(me: &Thread, fd: c_int, command: c_int, argument: usize) -> Result<c_int, Errno> {
    /// Flags that `F_SETFL` can change.
    const CHANGEABLE: c_int = libc::O_APPEND | libc::O_NONBLOCK | libc::O_ASYNC | libc::O_DIRECT | libc::O_NOATIME;
    let flags = argument as c_int;
    match command {
        libc::F_DUPFD => me.life.duplicate(fd, flags, false),
        libc::F_DUPFD_CLOEXEC => me.life.duplicate(fd, flags, true),
        libc::F_GETFD => Ok(c_int::from(*me.life.descriptors.borrow_mut().close_on_exec(fd)?)),
        libc::F_SETFD => {
            *me.life.descriptors.borrow_mut().close_on_exec(fd)? = flags & libc::FD_CLOEXEC != 0;
            Ok(0)
        }
        libc::F_GETFL => Ok(me.life.open_at(fd)?.status.get()),
        libc::F_SETFL => {
            let open = me.life.open_at(fd)?;
            if flags & libc::O_DIRECT != 0 && open.is::<pipe::End>(0).is_ok() {
                super::refuse(me, "`fcntl` with O_DIRECT on a pipe");
            }
            // Sockets and the other objects with events have no direct I/O.
            if flags & libc::O_DIRECT != 0 && open.object.can_be_polled() {
                return Err(Errno(libc::EINVAL));
            }
            open.status.set(open.status.get() & !CHANGEABLE | flags & CHANGEABLE);
            open.object.set_status(open.status.get());
            Ok(0)
        }
        _ if locks::is_of_locks(command) => {
            // SAFETY: libc's contract: null, or a lock that can be read and written.
            let lock = unsafe { (argument as *mut libc::flock64).as_mut() }.ok_or(Errno(libc::EFAULT))?;
            locks::control(me, fd, command, lock)
        }
        _ => super::refuse(me, &format!("`fcntl` with command {command}")),
    }
}
