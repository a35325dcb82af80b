//! `inotify_init`, `inotify_add_watch` and `inotify_rm_watch`.

use std::ffi::{c_char, c_int};

use crate::calls::libc_calls;
use crate::errno::Errno;
use crate::files::{Inotify, Seen, place, text};
use crate::thread::Thread;
use tumult_kernel::disk::Last;

libc_calls! {
    /// Creates an instance that reports changes of files.
    fn inotify_init() -> c_int = |me| create(me, 0);

    /// Behaves like `inotify_init`, with flags.
    fn inotify_init1(flags: c_int) -> c_int = |me| create(me, flags);

    /// Watches a file or directory, or changes its watch. Files that are not on the disk never change.
    fn inotify_add_watch(fd: c_int, path: *const c_char, mask: u32) -> c_int = |me| {
        const EXCLUSIVE: u32 = libc::IN_MASK_ADD | libc::IN_MASK_CREATE;
        let open = me.life.open_at(fd)?;
        let instance = open.is::<Inotify>(libc::EINVAL)?;
        if mask & libc::IN_ALL_EVENTS == 0 || mask & EXCLUSIVE == EXCLUSIVE {
            return Err(Errno(libc::EINVAL));
        }
        let last = if mask & libc::IN_DONT_FOLLOW == 0 { Last::Followed } else { Last::Kept };
        // SAFETY: libc's contract.
        let seen = Seen::at(me, place(me, libc::AT_FDCWD, unsafe { text(path) }?, last)?, last)?;
        let stat = seen.stat();
        if mask & libc::IN_ONLYDIR != 0 && stat.st_mode & libc::S_IFMT != libc::S_IFDIR {
            return Err(Errno(libc::ENOTDIR));
        }
        // Numbers of files on the disk never have the highest bit.
        let elsewhere = if matches!(seen, Seen::Disk(_)) { 0 } else { 1 << 63 };
        instance.watch_file(stat.st_ino | elsewhere, mask)
    };

    /// Removes a watch.
    fn inotify_rm_watch(fd: c_int, watch: c_int) -> c_int = |me| {
        let open = me.life.open_at(fd)?;
        open.is::<Inotify>(libc::EINVAL)?.remove(watch).map(|()| 0)
    };
}

fn create(me: &Thread, flags: c_int) -> Result<c_int, Errno> {
    if flags & !(libc::IN_CLOEXEC | libc::IN_NONBLOCK) != 0 {
        return Err(Errno(libc::EINVAL));
    }
    // The flags have the values of `open`'s.
    me.life.install(me.life.files.watches.begin(), flags)
}
