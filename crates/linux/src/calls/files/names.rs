//! Creating, renaming and removing files and directories.

use std::ffi::{c_char, c_int, c_uint};

use super::open::draw_name;
use crate::calls::libc_calls;
use crate::errno::Errno;
use crate::files::{OpenFile, Place, look, place, text};
use crate::thread::Thread;
use crate::wait::block_on;
use tumult_base::Time;
use tumult_kernel::disk::{Action, At, Disk, DiskError, Last, Of};

/// Returns the path on the simulated disk, for a call that changes it.
///
/// # Safety
/// `path` is null or a C string.
unsafe fn on_disk(me: &Thread, dir: c_int, path: *const c_char) -> Result<String, Errno> {
    // SAFETY: guaranteed by the caller.
    place(me, dir, unsafe { text(path) }?, Last::Entry)?.writable()
}

/// Returns the path on the simulated disk, for a call that creates it. Fails with EEXIST for existing files that are
/// not on the disk, such as devices.
///
/// # Safety
/// `path` is null or a C string.
pub(super) unsafe fn new_on_disk(me: &Thread, dir: c_int, path: *const c_char) -> Result<String, Errno> {
    // SAFETY: guaranteed by the caller.
    match place(me, dir, unsafe { text(path) }?, Last::Entry)? {
        Place::Disk(path) => Ok(path),
        Place::Nothing => Err(Errno(libc::ENOENT)),
        _ => Err(Errno(libc::EEXIST)),
    }
}

fn make_directory(me: &Thread, path: &str, mode: u32) -> Result<c_int, Errno> {
    let mode = (mode & !me.life.files.umask.get() & 0o7777) as u16;
    look(me, path, Action::CreateDir, |d, now| {
        d.create_dir(path, now)?;
        d.set_new_mode(Of::Path(path), mode);
        Ok(())
    })?;
    me.life.files.watches.changed(path, libc::IN_CREATE);
    Ok(0)
}

fn remove_directory(me: &Thread, path: &str) -> Result<c_int, Errno> {
    // Checked by spelling: Linux rejects these paths whatever directory they lead to.
    match path.trim_end_matches('/').rsplit('/').next() {
        Some(".") => Err(Errno(libc::EINVAL)),
        Some("..") => Err(Errno(libc::ENOTEMPTY)),
        _ => remove_name(me, path, Action::RemoveDir, |d, now| d.remove_dir(path, now)),
    }
}

fn remove_file(me: &Thread, path: &str) -> Result<c_int, Errno> {
    remove_name(me, path, Action::RemoveFile, |d, now| d.remove_file(path, now))
}

fn remove_name(
    me: &Thread,
    path: &str,
    action: Action,
    f: impl FnOnce(&mut Disk, Time) -> Result<(), DiskError>,
) -> Result<c_int, Errno> {
    let file = me.life.files.watches.find(path);
    look(me, path, action, f)?;
    me.life.files.watches.removed(file.as_ref());
    Ok(0)
}

fn move_name(me: &Thread, from: &str, to: &str, flags: c_uint) -> Result<c_int, Errno> {
    if flags & !libc::RENAME_NOREPLACE != 0 {
        return Err(Errno::refused(libc::EINVAL, format!("renameat2 with flags {flags:#x}")));
    }
    let what = [from, to].join("\0");
    let moved = tumult_runtime::disk::gate::perform_dated(
        me.life.process,
        At::Entry(to),
        Action::Rename,
        what.as_bytes(),
        |d, now| {
            // The check that `to` does not exist and the move are one step.
            if flags != 0 && d.metadata_as(from, Last::Entry).is_ok() && d.metadata_as(to, Last::Entry).is_ok() {
                return Ok(Err(Errno(libc::EEXIST)));
            }
            d.rename(from, to, now).map(Ok)
        },
    );
    let watches = &me.life.files.watches;
    let (file, replaced) = (watches.find(from), watches.find(to));
    block_on("the disk", moved)??;
    watches.moved(file.as_ref(), to, replaced.as_ref());
    Ok(0)
}

fn link_name(me: &Thread, file: &str, name: &str) -> Result<c_int, Errno> {
    let what = [file, name].join("\0");
    let link = tumult_runtime::disk::gate::perform_dated(
        me.life.process,
        At::Entry(name),
        Action::HardLink,
        what.as_bytes(),
        |d, now| d.hard_link(file, name, now),
    );
    block_on("the disk", link)?;
    me.life.files.watches.linked(name);
    Ok(0)
}

/// Returns the path of the file that `linkat` links. `path` names it directly or through `/proc/self/fd`, or is empty
/// for the descriptor itself.
///
/// # Safety
/// `path` is null or a C string.
unsafe fn linked(me: &Thread, dir: c_int, path: *const c_char, flags: c_int) -> Result<String, Errno> {
    // SAFETY: guaranteed by the caller.
    let path = unsafe { text(path) }?;
    if flags & !(libc::AT_EMPTY_PATH | libc::AT_SYMLINK_FOLLOW) != 0 {
        return Err(Errno(libc::EINVAL));
    }
    let last = if flags & libc::AT_SYMLINK_FOLLOW == 0 { Last::Kept } else { Last::Followed };
    let number = match path {
        "" if flags & libc::AT_EMPTY_PATH != 0 => dir,
        _ => match place(me, dir, path, last)? {
            Place::Descriptor(fd) => fd,
            Place::Disk(path) => return Ok(path),
            Place::Nothing => return Err(Errno(libc::ENOENT)),
            _ => return Err(Errno(libc::EXDEV)),
        },
    };
    OpenFile::behind(&*me.life.open_at(number)?).ok_or(Errno(libc::EXDEV))?.name().ok_or(Errno(libc::ENOENT))
}

libc_calls! {
    /// Creates a directory.
    fn mkdir(path: *const c_char, mode: u32) -> c_int = |me| {
        // SAFETY: libc's contract.
        make_directory(me, &unsafe { new_on_disk(me, libc::AT_FDCWD, path) }?, mode)
    };
    /// Behaves like `mkdir`, relative to a directory.
    fn mkdirat(dir: c_int, path: *const c_char, mode: u32) -> c_int = |me| {
        // SAFETY: libc's contract.
        make_directory(me, &unsafe { new_on_disk(me, dir, path) }?, mode)
    };
    /// Creates a directory with an unused name.
    fn mkdtemp(pattern: *mut c_char) -> *mut c_char = |me| {
        // SAFETY: libc's contract.
        unsafe {
            draw_name(pattern, 0, |path| {
                make_directory(me, &place(me, libc::AT_FDCWD, path, Last::Entry)?.writable()?, 0o700)
            })
        }?;
        Ok(pattern)
    };
    /// Removes an empty directory.
    fn rmdir(path: *const c_char) -> c_int = |me| {
        // SAFETY: libc's contract.
        remove_directory(me, &unsafe { on_disk(me, libc::AT_FDCWD, path) }?)
    };
    /// Removes a name of a file. An open file remains usable until it is closed.
    fn unlink(path: *const c_char) -> c_int = |me| {
        // SAFETY: libc's contract.
        remove_file(me, &unsafe { on_disk(me, libc::AT_FDCWD, path) }?)
    };
    /// Behaves like `unlink`, or with `AT_REMOVEDIR` like `rmdir`.
    fn unlinkat(dir: c_int, path: *const c_char, flags: c_int) -> c_int = |me| {
        // SAFETY: libc's contract.
        let path = unsafe { on_disk(me, dir, path) }?;
        match flags {
            0 => remove_file(me, &path),
            libc::AT_REMOVEDIR => remove_directory(me, &path),
            _ => Err(Errno(libc::EINVAL)),
        }
    };
    /// Behaves like `unlink` for a file, and like `rmdir` for a directory.
    fn remove(path: *const c_char) -> c_int = |me| {
        // SAFETY: libc's contract.
        let path = unsafe { on_disk(me, libc::AT_FDCWD, path) }?;
        match remove_file(me, &path) {
            Err(Errno(libc::EISDIR)) => remove_directory(me, &path),
            result => result,
        }
    };
    /// Moves a file or directory, and replaces an existing target.
    fn rename(from: *const c_char, to: *const c_char) -> c_int = |me| {
        // SAFETY: libc's contract.
        let paths = unsafe { (on_disk(me, libc::AT_FDCWD, from)?, on_disk(me, libc::AT_FDCWD, to)?) };
        move_name(me, &paths.0, &paths.1, 0)
    };
    /// Behaves like `rename`, relative to directories.
    fn renameat(from_dir: c_int, from: *const c_char, to_dir: c_int, to: *const c_char) -> c_int = |me| {
        // SAFETY: libc's contract.
        let paths = unsafe { (on_disk(me, from_dir, from)?, on_disk(me, to_dir, to)?) };
        move_name(me, &paths.0, &paths.1, 0)
    };
    /// Behaves like `renameat`. The only supported flag is `RENAME_NOREPLACE`.
    fn renameat2(
        from_dir: c_int,
        from: *const c_char,
        to_dir: c_int,
        to: *const c_char,
        flags: c_uint,
    ) -> c_int = |me| {
        // SAFETY: libc's contract.
        let paths = unsafe { (on_disk(me, from_dir, from)?, on_disk(me, to_dir, to)?) };
        move_name(me, &paths.0, &paths.1, flags)
    };
    /// Creates a hard link to a file.
    fn link(file: *const c_char, name: *const c_char) -> c_int = |me| {
        // SAFETY: libc's contract.
        let paths = unsafe { (linked(me, libc::AT_FDCWD, file, 0)?, new_on_disk(me, libc::AT_FDCWD, name)?) };
        link_name(me, &paths.0, &paths.1)
    };
    /// Behaves like `link`, relative to directories.
    fn linkat(
        file_dir: c_int,
        file: *const c_char,
        name_dir: c_int,
        name: *const c_char,
        flags: c_int,
    ) -> c_int = |me| {
        // SAFETY: libc's contract.
        let paths = unsafe { (linked(me, file_dir, file, flags)?, new_on_disk(me, name_dir, name)?) };
        link_name(me, &paths.0, &paths.1)
    };
}
