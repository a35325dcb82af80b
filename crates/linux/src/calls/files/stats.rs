//! Metadata of files (`stat`, `access` and related calls), and the capacity of the disk.

use std::ffi::{c_char, c_int, c_uint};

use super::known_flags;
use crate::calls::libc_calls;
use crate::errno::Errno;
use crate::files::{Place, Seen, disk, last, place, text};
use crate::thread::Thread;
use tumult_kernel::disk::Last;

/// # Safety
/// `path` is null or a C string.
unsafe fn seen(me: &Thread, dir: c_int, path: *const c_char, flags: c_int) -> Result<Seen, Errno> {
    known_flags(flags, libc::AT_NO_AUTOMOUNT | libc::AT_STATX_SYNC_TYPE)?;
    // SAFETY: guaranteed by the caller.
    let path = unsafe { text(path) }?;
    if path.is_empty() && flags & libc::AT_EMPTY_PATH != 0 {
        if dir == libc::AT_FDCWD {
            return Seen::at(me, place(me, dir, ".", Last::Followed)?, Last::Followed);
        }
        return Seen::of(&*me.life.open_at(dir)?);
    }
    Seen::at(me, place(me, dir, path, last(flags))?, last(flags))
}

/// # Safety
/// `into` is null or writable.
unsafe fn put<T>(value: T, into: *mut T) -> Result<c_int, Errno> {
    if into.is_null() {
        return Err(Errno(libc::EFAULT));
    }
    // SAFETY: guaranteed by the caller.
    unsafe { into.write(value) };
    Ok(0)
}

/// # Safety
/// `path` is null or a C string.
unsafe fn may(me: &Thread, dir: c_int, path: *const c_char, mode: c_int, flags: c_int) -> Result<c_int, Errno> {
    known_flags(flags, libc::AT_EACCESS)?;
    if mode & !(libc::R_OK | libc::W_OK | libc::X_OK) != 0 {
        return Err(Errno(libc::EINVAL));
    }
    // SAFETY: guaranteed by the caller.
    let place = place(me, dir, unsafe { text(path) }?, last(flags))?;
    let is_real = matches!(place, Place::Real(_));
    let seen = Seen::at(me, place, last(flags))?;
    match () {
        () if is_real && mode & libc::W_OK != 0 => Err(Errno(libc::EROFS)),
        () if matches!(seen, Seen::System(_)) && mode & libc::W_OK != 0 => Err(Errno(libc::EACCES)),
        () if seen.may(mode) => Ok(0),
        () => Err(Errno(libc::EACCES)),
    }
}

/// Capacity in bytes that programs see on a disk without a limit.
pub(super) const UNLIMITED: u64 = 1 << 40;
/// Block size in bytes that `statfs` reports.
const BLOCK: u64 = 4096;

/// Returns the total number of blocks and the number of free ones.
fn room(me: &Thread) -> (u64, u64) {
    let (capacity, used) = disk(me, tumult_kernel::disk::Disk::room);
    let all = capacity.map_or(UNLIMITED, |bytes| bytes.0);
    (all / BLOCK, all.saturating_sub(used.0) / BLOCK)
}

fn room_as_statfs(me: &Thread) -> libc::statfs64 {
    /// The magic number of ext4.
    const MAGIC: i64 = 0xef53;
    // SAFETY: all zeros are a valid value of the type.
    let mut seen: libc::statfs64 = unsafe { std::mem::zeroed() };
    (seen.f_blocks, seen.f_bfree) = room(me);
    (seen.f_type, seen.f_bavail) = (MAGIC, seen.f_bfree);
    (seen.f_bsize, seen.f_frsize, seen.f_namelen) = (BLOCK as _, BLOCK as _, 255);
    (seen.f_files, seen.f_ffree) = (1 << 30, 1 << 30);
    seen
}

fn room_as_statvfs(me: &Thread) -> libc::statvfs64 {
    // SAFETY: all zeros are a valid value of the type.
    let mut seen: libc::statvfs64 = unsafe { std::mem::zeroed() };
    (seen.f_blocks, seen.f_bfree) = room(me);
    seen.f_bavail = seen.f_bfree;
    (seen.f_bsize, seen.f_frsize, seen.f_namemax) = (BLOCK, BLOCK, 255);
    (seen.f_files, seen.f_ffree, seen.f_favail) = (1 << 30, 1 << 30, 1 << 30);
    seen
}

/// Fails unless a file exists at `path`.
///
/// # Safety
/// `path` is null or a C string.
unsafe fn is_there(me: &Thread, path: *const c_char) -> Result<(), Errno> {
    // SAFETY: guaranteed by the caller.
    unsafe { seen(me, libc::AT_FDCWD, path, 0) }.map(drop)
}

libc_calls! {
    /// Returns the metadata of the file at `path`.
    fn stat(path: *const c_char, into: *mut libc::stat64) -> c_int = |me| {
        // SAFETY: libc's contract.
        unsafe { put(seen(me, libc::AT_FDCWD, path, 0)?.stat(), into) }
    };
    /// Behaves like `stat`.
    fn stat64(path: *const c_char, into: *mut libc::stat64) -> c_int = |me| {
        // SAFETY: libc's contract.
        unsafe { put(seen(me, libc::AT_FDCWD, path, 0)?.stat(), into) }
    };
    /// Behaves like `stat`, but does not follow a symbolic link.
    fn lstat(path: *const c_char, into: *mut libc::stat64) -> c_int = |me| {
        // SAFETY: libc's contract.
        unsafe { put(seen(me, libc::AT_FDCWD, path, libc::AT_SYMLINK_NOFOLLOW)?.stat(), into) }
    };
    /// Behaves like `lstat`.
    fn lstat64(path: *const c_char, into: *mut libc::stat64) -> c_int = |me| {
        // SAFETY: libc's contract.
        unsafe { put(seen(me, libc::AT_FDCWD, path, libc::AT_SYMLINK_NOFOLLOW)?.stat(), into) }
    };
    /// Behaves like `stat`, for an open file.
    fn fstat(fd: c_int, into: *mut libc::stat64) -> c_int = |me| {
        // SAFETY: libc's contract.
        unsafe { put(Seen::of(&*me.life.open_at(fd)?)?.stat(), into) }
    };
    /// Behaves like `fstat`.
    fn fstat64(fd: c_int, into: *mut libc::stat64) -> c_int = |me| {
        // SAFETY: libc's contract.
        unsafe { put(Seen::of(&*me.life.open_at(fd)?)?.stat(), into) }
    };
    /// Behaves like `stat`, relative to a directory.
    fn fstatat(dir: c_int, path: *const c_char, into: *mut libc::stat64, flags: c_int) -> c_int = |me| {
        // SAFETY: libc's contract.
        unsafe { put(seen(me, dir, path, flags)?.stat(), into) }
    };
    /// Behaves like `fstatat`.
    fn fstatat64(dir: c_int, path: *const c_char, into: *mut libc::stat64, flags: c_int) -> c_int = |me| {
        // SAFETY: libc's contract.
        unsafe { put(seen(me, dir, path, flags)?.stat(), into) }
    };
    /// Behaves like `stat`. Programs built against an older glibc call it by this name.
    fn __xstat(_version: c_int, path: *const c_char, into: *mut libc::stat64) -> c_int = |me| {
        // SAFETY: libc's contract.
        unsafe { put(seen(me, libc::AT_FDCWD, path, 0)?.stat(), into) }
    };
    /// Behaves like `__xstat`.
    fn __xstat64(_version: c_int, path: *const c_char, into: *mut libc::stat64) -> c_int = |me| {
        // SAFETY: libc's contract.
        unsafe { put(seen(me, libc::AT_FDCWD, path, 0)?.stat(), into) }
    };
    /// Behaves like `lstat`. Programs built against an older glibc call it by this name.
    fn __lxstat(_version: c_int, path: *const c_char, into: *mut libc::stat64) -> c_int = |me| {
        // SAFETY: libc's contract.
        unsafe { put(seen(me, libc::AT_FDCWD, path, libc::AT_SYMLINK_NOFOLLOW)?.stat(), into) }
    };
    /// Behaves like `__lxstat`.
    fn __lxstat64(_version: c_int, path: *const c_char, into: *mut libc::stat64) -> c_int = |me| {
        // SAFETY: libc's contract.
        unsafe { put(seen(me, libc::AT_FDCWD, path, libc::AT_SYMLINK_NOFOLLOW)?.stat(), into) }
    };
    /// Behaves like `fstat`. Programs built against an older glibc call it by this name.
    fn __fxstat(_version: c_int, fd: c_int, into: *mut libc::stat64) -> c_int = |me| {
        // SAFETY: libc's contract.
        unsafe { put(Seen::of(&*me.life.open_at(fd)?)?.stat(), into) }
    };
    /// Behaves like `__fxstat`.
    fn __fxstat64(_version: c_int, fd: c_int, into: *mut libc::stat64) -> c_int = |me| {
        // SAFETY: libc's contract.
        unsafe { put(Seen::of(&*me.life.open_at(fd)?)?.stat(), into) }
    };
    /// Behaves like `fstatat`. Programs built against an older glibc call it by this name.
    fn __fxstatat(_version: c_int, dir: c_int, path: *const c_char, into: *mut libc::stat64, flags: c_int) -> c_int = |me| {
        // SAFETY: libc's contract.
        unsafe { put(seen(me, dir, path, flags)?.stat(), into) }
    };
    /// Behaves like `__fxstatat`.
    fn __fxstatat64(_version: c_int, dir: c_int, path: *const c_char, into: *mut libc::stat64, flags: c_int) -> c_int = |me| {
        // SAFETY: libc's contract.
        unsafe { put(seen(me, dir, path, flags)?.stat(), into) }
    };
    /// Behaves like `fstatat`, and also returns the time of creation.
    fn statx(
        dir: c_int,
        path: *const c_char,
        flags: c_int,
        _mask: c_uint,
        into: *mut libc::statx,
    ) -> c_int = |me| {
        // SAFETY: libc's contract.
        unsafe { put(seen(me, dir, path, flags)?.statx(), into) }
    };
    /// Checks whether a file exists, and whether it can be read, written or executed.
    fn access(path: *const c_char, mode: c_int) -> c_int = |me| {
        // SAFETY: libc's contract.
        unsafe { may(me, libc::AT_FDCWD, path, mode, 0) }
    };
    /// Behaves like `access`, relative to a directory.
    fn faccessat(dir: c_int, path: *const c_char, mode: c_int, flags: c_int) -> c_int = |me| {
        // SAFETY: libc's contract.
        unsafe { may(me, dir, path, mode, flags) }
    };
    /// Behaves like `access`.
    fn eaccess(path: *const c_char, mode: c_int) -> c_int = |me| {
        // SAFETY: libc's contract.
        unsafe { may(me, libc::AT_FDCWD, path, mode, 0) }
    };
    /// Returns the capacity and the free space of the disk.
    fn statfs(path: *const c_char, into: *mut libc::statfs64) -> c_int = |me| {
        // SAFETY: libc's contract.
        unsafe { is_there(me, path).and_then(|()| put(room_as_statfs(me), into)) }
    };
    /// Behaves like `statfs`.
    fn statfs64(path: *const c_char, into: *mut libc::statfs64) -> c_int = |me| {
        // SAFETY: libc's contract.
        unsafe { is_there(me, path).and_then(|()| put(room_as_statfs(me), into)) }
    };
    /// Behaves like `statfs`, for an open file.
    fn fstatfs(fd: c_int, into: *mut libc::statfs64) -> c_int = |me| {
        me.life.open_at(fd)?;
        // SAFETY: libc's contract.
        unsafe { put(room_as_statfs(me), into) }
    };
    /// Behaves like `fstatfs`.
    fn fstatfs64(fd: c_int, into: *mut libc::statfs64) -> c_int = |me| {
        me.life.open_at(fd)?;
        // SAFETY: libc's contract.
        unsafe { put(room_as_statfs(me), into) }
    };
    /// Behaves like `statfs`, with the result in POSIX's format.
    fn statvfs(path: *const c_char, into: *mut libc::statvfs64) -> c_int = |me| {
        // SAFETY: libc's contract.
        unsafe { is_there(me, path).and_then(|()| put(room_as_statvfs(me), into)) }
    };
    /// Behaves like `statvfs`.
    fn statvfs64(path: *const c_char, into: *mut libc::statvfs64) -> c_int = |me| {
        // SAFETY: libc's contract.
        unsafe { is_there(me, path).and_then(|()| put(room_as_statvfs(me), into)) }
    };
    /// Behaves like `statvfs`, for an open file.
    fn fstatvfs(fd: c_int, into: *mut libc::statvfs64) -> c_int = |me| {
        me.life.open_at(fd)?;
        // SAFETY: libc's contract.
        unsafe { put(room_as_statvfs(me), into) }
    };
    /// Behaves like `fstatvfs`.
    fn fstatvfs64(fd: c_int, into: *mut libc::statvfs64) -> c_int = |me| {
        me.life.open_at(fd)?;
        // SAFETY: libc's contract.
        unsafe { put(room_as_statvfs(me), into) }
    };
}
