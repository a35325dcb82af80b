//! Copies between descriptors (`copy_file_range`, `sendfile`), and preallocation (`fallocate`).

use std::ffi::{c_int, c_uint};

use libc::off64_t;

use crate::calls::libc_calls;
use crate::descriptors::Open;
use crate::errno::Errno;
use crate::files::{OpenFile, RealFile, disk};
use crate::object::{Events, Object};
use crate::objects::pipe::End;
use crate::thread::Thread;
use tumult_kernel::disk::{Action, Disk};
use tumult_kernel::net::PIPE_BUF;

/// Maximum number of bytes that one call copies. Callers repeat the call for the rest.
const AT_ONCE: usize = 1 << 20;

/// Reads up to `len` bytes, at the offset `at` or, if that is null, at the file position.
///
/// # Safety
/// `at` is null, or readable and writable.
unsafe fn fetch(me: &Thread, fd: c_int, at: *mut off64_t, len: usize) -> Result<Vec<u8>, Errno> {
    let open = me.life.open_at(fd)?;
    let mut bytes = vec![0; len.min(AT_ONCE)];
    // SAFETY: guaranteed by the caller.
    let n = match unsafe { at.as_ref() } {
        None => open.object.read(me, &mut bytes, open.how())?,
        Some(at) => {
            let at = u64::try_from(*at).map_err(|_| Errno(libc::EINVAL))?;
            match open.is::<RealFile>(libc::ESPIPE) {
                Ok(real) => real.read_at(&mut bytes, at)?,
                Err(_) => open.is::<OpenFile>(libc::ESPIPE)?.read_at(&mut bytes, at)?,
            }
        }
    };
    bytes.truncate(n);
    Ok(bytes)
}

/// Writes `bytes` at the offset `at` or, if that is null, at the file position. Returns the number of written bytes.
///
/// # Safety
/// `at` is null, or readable and writable.
unsafe fn store(me: &Thread, target: &Open, at: *mut off64_t, bytes: &[u8]) -> Result<usize, Errno> {
    let mut done = 0;
    while done < bytes.len() {
        // SAFETY: guaranteed by the caller.
        let written = match unsafe { at.as_mut() } {
            None => target.object.write(me, &bytes[done..], target.how()),
            Some(at) => {
                let offset = u64::try_from(*at).map_err(|_| Errno(libc::EINVAL))?;
                target.is::<OpenFile>(libc::ESPIPE)?.write_at(&bytes[done..], offset).map(|(n, _)| {
                    *at += n as off64_t;
                    n
                })
            }
        };
        match written {
            Ok(n) => done += n,
            Err(_) if done > 0 => break,
            Err(error) => return Err(error),
        }
    }
    Ok(done)
}

/// Implements `splice`: moves bytes between a pipe and another descriptor. Bytes that were read are always written, so
/// only as many are read as the target accepts without waiting.
///
/// # Safety
/// Each pointer is null, or readable and writable.
unsafe fn join(
    me: &Thread,
    from: (c_int, *mut off64_t),
    to: (c_int, *mut off64_t),
    len: usize,
    flags: c_uint,
) -> Result<isize, Errno> {
    const KNOWN: c_uint = libc::SPLICE_F_MOVE | libc::SPLICE_F_NONBLOCK | libc::SPLICE_F_MORE | libc::SPLICE_F_GIFT;
    if flags & !KNOWN != 0 {
        return Err(Errno(libc::EINVAL));
    }
    let (source, target) = (me.life.open_at(from.0)?, me.life.open_at(to.0)?);
    let (reads, writes) = (source.is::<End>(0), target.is::<End>(0));
    if reads.is_err() && writes.is_err() {
        return Err(Errno(libc::EINVAL));
    }
    if (reads.is_ok() && !from.1.is_null()) || (writes.is_ok() && !to.1.is_null()) {
        return Err(Errno(libc::ESPIPE));
    }
    let waits = flags & libc::SPLICE_F_NONBLOCK == 0;
    if let Ok(pipe) = reads
        && !waits
        && pipe.ready() == Events::default()
    {
        return Err(Errno(libc::EAGAIN));
    }
    let is_ready = !target.object.can_be_polled() || target.object.ready().0 & Events::OUT.0 != 0;
    if !is_ready && (!waits || target.how().nonblocking) {
        return Err(Errno(libc::EAGAIN));
    }
    // A descriptor that is ready for writing accepts at least this much.
    let len = len.min(writes.map_or(PIPE_BUF, End::room).max(PIPE_BUF));
    // SAFETY: guaranteed by the caller.
    let bytes = unsafe { fetch(me, from.0, from.1, len) }?;
    // SAFETY: guaranteed by the caller.
    let done = unsafe { store(me, &target, to.1, &bytes) }?;
    // SAFETY: guaranteed by the caller.
    if let Some(at) = unsafe { from.1.as_mut() } {
        *at += done as off64_t;
    }
    Ok(done.cast_signed())
}

/// Implements `copy_file_range`.
///
/// # Safety
/// Each pointer is null, or readable and writable.
unsafe fn copy(
    me: &Thread,
    from: (c_int, *mut off64_t),
    to: (c_int, *mut off64_t),
    len: usize,
) -> Result<isize, Errno> {
    let target = me.life.open_at(to.0)?;
    let source = me.life.open_at(from.0)?;
    let file = target.is::<OpenFile>(libc::EINVAL)?.writable(libc::EBADF)?;
    if target.status.get() & libc::O_APPEND != 0 {
        return Err(Errno(libc::EBADF));
    }
    if let Ok(source) = source.is::<OpenFile>(0) {
        source.readable()?;
        // SAFETY: guaranteed by the caller.
        let (a, b) = unsafe { (from.1.as_ref().copied(), to.1.as_ref().copied()) };
        if let (Some(a), Some(b)) = (a, b)
            && source.ino == file.ino
            // Only existing bytes of the source can overlap.
            && a.abs_diff(b) < (len as u64).min(source.len().saturating_sub(a.cast_unsigned()))
        {
            return Err(Errno(libc::EINVAL));
        }
    } else {
        source.is::<RealFile>(libc::EINVAL)?;
    }
    // SAFETY: guaranteed by the caller.
    let bytes = unsafe { fetch(me, from.0, from.1, len) }?;
    // SAFETY: guaranteed by the caller.
    let done = unsafe { store(me, &target, to.1, &bytes) }?;
    // SAFETY: guaranteed by the caller.
    if let Some(at) = unsafe { from.1.as_mut() } {
        *at += done as off64_t;
    }
    Ok(done.cast_signed())
}

/// Implements `sendfile`.
///
/// # Safety
/// `at` is null, or readable and writable.
unsafe fn send(me: &Thread, to: c_int, from: c_int, at: *mut off64_t, len: usize) -> Result<isize, Errno> {
    let target = me.life.open_at(to)?;
    let source = me.life.open_at(from)?;
    // SAFETY: guaranteed by the caller.
    let given = unsafe { at.as_ref() }.copied();
    let offset = match (given, source.is::<OpenFile>(0)) {
        (Some(at), _) => at,
        (None, Ok(file)) => file.seek(me, 0, libc::SEEK_CUR)?,
        (None, Err(_)) => source.is::<RealFile>(libc::EINVAL)?.seek(me, 0, libc::SEEK_CUR)?,
    };
    let mut place = offset;
    // SAFETY: `place` is a local variable.
    let bytes = unsafe { fetch(me, from, &raw mut place, len) }?;
    let n = if bytes.is_empty() { 0 } else { target.object.write(me, &bytes, target.how())? };
    let after = offset + n as off64_t;
    // SAFETY: guaranteed by the caller.
    match (unsafe { at.as_mut() }, source.is::<OpenFile>(0)) {
        (Some(at), _) => *at = after,
        (None, Ok(file)) => drop(file.seek(me, after, libc::SEEK_SET)?),
        (None, Err(_)) => drop(source.is::<RealFile>(libc::EINVAL)?.seek(me, after, libc::SEEK_SET)?),
    }
    Ok(n.cast_signed())
}

/// Allocates a range of a file. New bytes up to the end of the range read as zeros. With `FALLOC_FL_KEEP_SIZE`, bytes
/// past the end of the file are not allocated; a punched hole is only filled with zeros.
fn allocate(me: &Thread, fd: c_int, mode: c_int, at: off64_t, len: off64_t) -> Result<(), Errno> {
    let open = me.life.open_at(fd)?;
    let file = open.is::<OpenFile>(libc::ESPIPE)?.writable(libc::EBADF)?;
    let (Ok(at), Ok(len @ 1..)) = (u64::try_from(at), u64::try_from(len)) else { return Err(Errno(libc::EINVAL)) };
    let end = at.checked_add(len).filter(|end| i64::try_from(*end).is_ok()).ok_or(Errno(libc::EFBIG))?;
    let keeps = mode & libc::FALLOC_FL_KEEP_SIZE != 0;
    let zeros = match mode & !libc::FALLOC_FL_KEEP_SIZE {
        0 => false,
        libc::FALLOC_FL_PUNCH_HOLE if keeps => true,
        libc::FALLOC_FL_ZERO_RANGE => true,
        _ => return Err(Errno::refused(libc::EOPNOTSUPP, format!("fallocate with mode {mode:#x}"))),
    };
    if !keeps && len > super::stats::UNLIMITED && disk(me, Disk::room).0.is_none() {
        return Err(Errno(libc::ENOSPC));
    }
    me.life.files.maps.borrow().take(file.ino);
    let what = [at.to_le_bytes(), end.to_le_bytes()].concat();
    file.perform(Action::Allocate, &what, |d, fd, now| {
        let before = d.len(fd)?;
        if !keeps {
            // The holes before the range take no space.
            let charged = d.metadata_of(fd)?.charged;
            d.reserve(fd, end.min(charged.saturating_add(len)))?;
            if end > before {
                d.set_len(fd, end, now)?;
            }
        }
        if zeros {
            for range in d.data_ranges(fd, at..end)? {
                d.write_at(fd, range.start, &vec![0; (range.end - range.start) as usize], now)?;
            }
        }
        Ok(())
    })?;
    file.renew();
    Ok(())
}

fn advise(me: &Thread, fd: c_int, len: off64_t, advice: c_int) -> Result<(), Errno> {
    if me.life.open_at(fd)?.is::<End>(0).is_ok() {
        return Err(Errno(libc::ESPIPE));
    }
    let is_known = (libc::POSIX_FADV_NORMAL..=libc::POSIX_FADV_NOREUSE).contains(&advice);
    if len >= 0 && is_known { Ok(()) } else { Err(Errno(libc::EINVAL)) }
}

/// Converts a result for functions that return the error number instead of setting `errno`.
fn code(result: Result<(), Errno>) -> c_int {
    result.map_or_else(|error| error.0, |()| 0)
}

libc_calls! {
    /// Copies from one file to another.
    fn copy_file_range(
        from: c_int,
        from_at: *mut off64_t,
        to: c_int,
        to_at: *mut off64_t,
        len: usize,
        flags: c_uint,
    ) -> isize = |me| {
        if flags != 0 {
            return Err(Errno(libc::EINVAL));
        }
        // SAFETY: libc's contract.
        unsafe { copy(me, (from, from_at), (to, to_at), len) }
    };
    /// Moves bytes between a pipe and another descriptor.
    fn splice(
        from: c_int,
        from_at: *mut off64_t,
        to: c_int,
        to_at: *mut off64_t,
        len: usize,
        flags: c_uint,
    ) -> isize = |me| {
        // SAFETY: libc's contract.
        unsafe { join(me, (from, from_at), (to, to_at), len, flags) }
    };
    /// Copies from a file to any descriptor.
    fn sendfile(to: c_int, from: c_int, at: *mut off64_t, len: usize) -> isize = |me| {
        // SAFETY: libc's contract.
        unsafe { send(me, to, from, at, len) }
    };
    /// Behaves like `sendfile`.
    fn sendfile64(to: c_int, from: c_int, at: *mut off64_t, len: usize) -> isize = |me| {
        // SAFETY: libc's contract.
        unsafe { send(me, to, from, at, len) }
    };
    /// Extends a file, or fills a part of it with zeros.
    fn fallocate(fd: c_int, mode: c_int, at: off64_t, len: off64_t) -> c_int = |me| {
        allocate(me, fd, mode, at, len).map(|()| 0)
    };
    /// Behaves like `fallocate`.
    fn fallocate64(fd: c_int, mode: c_int, at: off64_t, len: off64_t) -> c_int = |me| {
        allocate(me, fd, mode, at, len).map(|()| 0)
    };
    /// Extends a file.
    fn posix_fallocate(fd: c_int, at: off64_t, len: off64_t) -> c_int = |me| Ok(code(allocate(me, fd, 0, at, len)));
    /// Behaves like `posix_fallocate`.
    fn posix_fallocate64(fd: c_int, at: off64_t, len: off64_t) -> c_int = |me| Ok(code(allocate(me, fd, 0, at, len)));
    /// Checks its arguments and ignores the advice.
    fn posix_fadvise(fd: c_int, _at: off64_t, len: off64_t, advice: c_int) -> c_int = |me| {
        Ok(code(advise(me, fd, len, advice)))
    };
    /// Checks its arguments and ignores the advice.
    fn posix_fadvise64(fd: c_int, _at: off64_t, len: off64_t, advice: c_int) -> c_int = |me| {
        Ok(code(advise(me, fd, len, advice)))
    };
    /// Checks the descriptor and does nothing else.
    fn readahead(fd: c_int, _at: off64_t, _len: usize) -> isize = |me| me.life.open_at(fd).map(|_| 0);
    /// Returns 0: no simulated object is a terminal.
    fn isatty(fd: c_int) -> c_int = |me| {
        // `isatty` reports failure with 0, not with -1.
        tumult_interpose::errno::set(match me.life.open_at(fd) {
            Ok(_) => libc::ENOTTY,
            Err(Errno(number)) => number,
        });
        Ok(0)
    };
}
