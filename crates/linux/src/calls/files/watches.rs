//! `inotify_init`, `inotify_add_watch` and `inotify_rm_watch`.

use std::ffi::c_int;

use tumult_kernel::disk::Last;

use super::locate;
use crate::errno::Errno;
use crate::files::{FileStatus, Inotify, permissions};
use crate::memory::Ptr;
use crate::thread::Thread;

/// Creates an instance that reports changes of files.
pub(crate) fn inotify_init(me: &Thread) -> Result<c_int, Errno> {
    inotify_init1(me, 0)
}

/// Behaves like `inotify_init`, with flags.
pub(crate) fn inotify_init1(me: &Thread, flags: c_int) -> Result<c_int, Errno> {
    if flags & !(libc::IN_CLOEXEC | libc::IN_NONBLOCK) != 0 {
        return Err(Errno(libc::EINVAL));
    }
    // The flags have the values of `open`'s.
    me.process.install(me.machine().files.watches.new_instance(), flags)
}

/// Watches a file or directory, or changes its watch. Files that are not on the disk never change.
pub(crate) fn inotify_add_watch(me: &Thread, fd: c_int, path: Ptr<u8>, mask: u32) -> Result<c_int, Errno> {
    const EXCLUSIVE: u32 = libc::IN_MASK_ADD | libc::IN_MASK_CREATE;
    let open = me.process.open_at(fd)?;
    let instance = open.downcast::<Inotify>(libc::EINVAL)?;
    if mask & libc::IN_ALL_EVENTS == 0 || mask & EXCLUSIVE == EXCLUSIVE {
        return Err(Errno(libc::EINVAL));
    }
    let last = if mask & libc::IN_DONT_FOLLOW == 0 { Last::Followed } else { Last::Kept };
    let status = FileStatus::at(me, locate(me, libc::AT_FDCWD, path, last)?, last)?;
    let stat = status.stat();
    if mask & libc::IN_ONLYDIR != 0 && stat.st_mode & libc::S_IFMT != libc::S_IFDIR {
        return Err(Errno(libc::ENOTDIR));
    }
    if matches!(&status, FileStatus::Disk(file, _) if !permissions::allows(me, file, libc::R_OK)) {
        return Err(Errno(libc::EACCES));
    }
    // Numbers of files on the disk never have the highest bit.
    let elsewhere = if matches!(status, FileStatus::Disk(..)) { 0 } else { 1 << 63 };
    instance.watch_file(stat.st_ino | elsewhere, mask)
}

/// Removes a watch.
pub(crate) fn inotify_rm_watch(me: &Thread, fd: c_int, watch: c_int) -> Result<(), Errno> {
    me.process.open_at(fd)?.downcast::<Inotify>(libc::EINVAL)?.remove(watch)
}
