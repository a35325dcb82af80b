//! Properties of files and of the file system, in forms that only libc has.

use std::ffi::{c_int, c_long};

use libc::{mode_t, stat64, statvfs64};

use crate::calls::files::{special, stats};
use crate::calls::handler::{Failure, Output};
use crate::errno::Errno;
use crate::memory::{Ptr, zeroed};
use crate::thread::Thread;

/// Behaves like `statfs`, with the result in POSIX's format.
pub(crate) fn statvfs(me: &Thread, path: Ptr<u8>, into: Ptr<statvfs64>) -> Result<(), Errno> {
    stats::status_at(me, libc::AT_FDCWD, path, 0)?;
    into.write(me, posix_status(me))
}

/// Behaves like `statvfs`, for an open file.
pub(crate) fn fstatvfs(me: &Thread, fd: c_int, into: Ptr<statvfs64>) -> Result<(), Errno> {
    me.process.open_at(fd)?;
    into.write(me, posix_status(me))
}

fn posix_status(me: &Thread) -> statvfs64 {
    let (linux, mut posix) = (stats::file_system_status(me), zeroed::<statvfs64>());
    (posix.f_blocks, posix.f_bfree, posix.f_bavail) = (linux.f_blocks, linux.f_bfree, linux.f_bavail);
    (posix.f_bsize, posix.f_frsize, posix.f_namemax) = (linux.f_bsize as _, linux.f_frsize as _, linux.f_namelen as _);
    (posix.f_files, posix.f_ffree, posix.f_favail) = (linux.f_files, linux.f_ffree, linux.f_ffree);
    posix
}

/// Returns a limit of the file system.
pub(crate) fn pathconf(me: &Thread, path: Ptr<u8>, name: c_int) -> Result<c_long, Errno> {
    stats::access(me, path, libc::F_OK)?;
    Ok(limit_of(name))
}

/// Behaves like `pathconf`, for an open file.
pub(crate) fn fpathconf(me: &Thread, fd: c_int, name: c_int) -> Result<c_long, Errno> {
    me.process.open_at(fd)?;
    Ok(limit_of(name))
}

/// Returns the value of a `_PC_*` constant, which is the same for all simulated files; -1 stands for no limit.
const fn limit_of(name: c_int) -> c_long {
    match name {
        libc::_PC_LINK_MAX => 65_000,
        libc::_PC_MAX_CANON | libc::_PC_MAX_INPUT | libc::_PC_NAME_MAX => 255,
        libc::_PC_PATH_MAX
        | libc::_PC_PIPE_BUF
        | libc::_PC_REC_MIN_XFER_SIZE
        | libc::_PC_REC_XFER_ALIGN
        | libc::_PC_ALLOC_SIZE_MIN => 4096,
        libc::_PC_CHOWN_RESTRICTED | libc::_PC_NO_TRUNC | libc::_PC_2_SYMLINKS => 1,
        libc::_PC_VDISABLE => 0,
        libc::_PC_FILESIZEBITS => 64,
        _ => -1,
    }
}

/// The result of `isatty`, which reports a failure with 0. It has no values, because no simulated object is a terminal.
pub(crate) enum Terminal {}

impl Output for Terminal {
    const FAILURE: Failure = Failure::Null;

    fn into_register(self) -> usize {
        match self {}
    }
}

/// Fails with ENOTTY for each open descriptor.
pub(crate) fn isatty(me: &Thread, fd: c_int) -> Result<Terminal, Errno> {
    me.process.open_at(fd)?;
    Err(Errno(libc::ENOTTY))
}

// Programs built against glibc before 2.33 call the functions below, and pass the version of the structure first.

pub(crate) fn xstat(me: &Thread, _version: c_int, path: Ptr<u8>, into: Ptr<stat64>) -> Result<(), Errno> {
    stats::stat(me, path, into)
}

pub(crate) fn lxstat(me: &Thread, _version: c_int, path: Ptr<u8>, into: Ptr<stat64>) -> Result<(), Errno> {
    stats::lstat(me, path, into)
}

pub(crate) fn fxstat(me: &Thread, _version: c_int, fd: c_int, into: Ptr<stat64>) -> Result<(), Errno> {
    stats::fstat(me, fd, into)
}

pub(crate) fn fxstatat(
    me: &Thread,
    _version: c_int,
    dir: c_int,
    path: Ptr<u8>,
    into: Ptr<stat64>,
    flags: c_int,
) -> Result<(), Errno> {
    stats::fstatat(me, dir, path, into, flags)
}

pub(crate) fn xmknod(me: &Thread, _version: c_int, path: Ptr<u8>, mode: mode_t) -> Result<(), Errno> {
    special::mknod(me, path, mode)
}

pub(crate) fn xmknodat(me: &Thread, _version: c_int, dir: c_int, path: Ptr<u8>, mode: mode_t) -> Result<(), Errno> {
    special::mknodat(me, dir, path, mode)
}
