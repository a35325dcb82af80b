//! Creating, renaming and removing files and directories.

use std::ffi::{c_int, c_uint};

use libc::{AT_FDCWD, mode_t};
use tumult_base::Time;
use tumult_kernel::disk::{Action, At, Disk, DiskError, Last};
use tumult_runtime::disk::gate;

use super::{locate, read_path};
use crate::errno::Errno;
use crate::files::names::to_real;
use crate::files::{Location, OpenFile, perform_at_path, permissions, resolve_path};
use crate::memory::Ptr;
use crate::ordinary;
use crate::thread::Thread;
use crate::wait::block_on;

/// Creates a directory.
pub(crate) fn mkdir(me: &Thread, path: Ptr<u8>, mode: mode_t) -> Result<(), Errno> {
    mkdirat(me, AT_FDCWD, path, mode)
}

/// Behaves like `mkdir`, relative to a directory.
pub(crate) fn mkdirat(me: &Thread, dir: c_int, path: Ptr<u8>, mode: mode_t) -> Result<(), Errno> {
    create_directory(me, &path_to_create(me, dir, path)?, mode)
}

/// Removes an empty directory.
pub(crate) fn rmdir(me: &Thread, path: Ptr<u8>) -> Result<(), Errno> {
    unlinkat(me, AT_FDCWD, path, libc::AT_REMOVEDIR)
}

/// Removes a name of a file. An open file remains usable until it is closed.
pub(crate) fn unlink(me: &Thread, path: Ptr<u8>) -> Result<(), Errno> {
    unlinkat(me, AT_FDCWD, path, 0)
}

/// Behaves like `unlink`, or with `AT_REMOVEDIR` like `rmdir`.
pub(crate) fn unlinkat(me: &Thread, dir: c_int, path: Ptr<u8>, flags: c_int) -> Result<(), Errno> {
    let path = path_to_change(me, dir, path)?;
    match flags {
        0 => remove_file(me, &path),
        libc::AT_REMOVEDIR => remove_directory(me, &path),
        _ => Err(Errno(libc::EINVAL)),
    }
}

/// Behaves like `unlink` for a file, and like `rmdir` for a directory.
pub(crate) fn remove(me: &Thread, path: Ptr<u8>) -> Result<(), Errno> {
    let path = path_to_change(me, AT_FDCWD, path)?;
    match remove_file(me, &path) {
        Err(Errno(libc::EISDIR)) => remove_directory(me, &path),
        result => result,
    }
}

/// Moves a file or directory, and replaces an existing target.
pub(crate) fn rename(me: &Thread, from: Ptr<u8>, to: Ptr<u8>) -> Result<(), Errno> {
    renameat(me, AT_FDCWD, from, AT_FDCWD, to)
}

/// Behaves like `rename`, relative to directories.
pub(crate) fn renameat(me: &Thread, from_dir: c_int, from: Ptr<u8>, to_dir: c_int, to: Ptr<u8>) -> Result<(), Errno> {
    renameat2(me, from_dir, from, to_dir, to, 0)
}

/// Behaves like `renameat`. The only supported flag is `RENAME_NOREPLACE`.
pub(crate) fn renameat2(
    me: &Thread,
    from_dir: c_int,
    from: Ptr<u8>,
    to_dir: c_int,
    to: Ptr<u8>,
    flags: c_uint,
) -> Result<(), Errno> {
    let (from, to) = (&*path_to_change(me, from_dir, from)?, &*path_to_change(me, to_dir, to)?);
    if flags & !libc::RENAME_NOREPLACE != 0 {
        return Err(Errno::forces_fallback(libc::EINVAL, "`renameat2` with RENAME_EXCHANGE or RENAME_WHITEOUT"));
    }
    permissions::check_removal(me, from)?;
    permissions::check_removal(me, to)?;
    permissions::check_creation(me, to)?;
    ordinary::import_names(me, to);
    let traced = [from, to].join("\0");
    let moved = gate::perform_dated(me.process.id, At::Entry(to), Action::Rename, traced.as_bytes(), |d, now| {
        if flags == 0 { d.rename(from, to, now) } else { d.rename_to_new(from, to, now) }
    });
    let watches = &me.machine().files.watches;
    let (file, replaced) = (watches.find(from), watches.find(to));
    block_on("the disk", moved)?;
    watches.report_move(file.as_ref(), to, replaced.as_ref());
    Ok(())
}

/// Creates a hard link to a file.
pub(crate) fn link(me: &Thread, file: Ptr<u8>, name: Ptr<u8>) -> Result<(), Errno> {
    linkat(me, AT_FDCWD, file, AT_FDCWD, name, 0)
}

/// Behaves like `link`, relative to directories.
pub(crate) fn linkat(
    me: &Thread,
    file_dir: c_int,
    file: Ptr<u8>,
    name_dir: c_int,
    name: Ptr<u8>,
    flags: c_int,
) -> Result<(), Errno> {
    let (file, name) = (&*path_to_link(me, file_dir, file, flags)?, &*path_to_create(me, name_dir, name)?);
    permissions::check_creation(me, name)?;
    let traced = [file, name].join("\0");
    let link = gate::perform_dated(me.process.id, At::Entry(name), Action::HardLink, traced.as_bytes(), |d, now| {
        d.hard_link(file, name, now)
    });
    block_on("the disk", link)?;
    me.machine().files.watches.report_link(name);
    Ok(())
}

/// Returns the path on the simulated disk, for a call that changes it.
fn path_to_change(me: &Thread, dir: c_int, path: Ptr<u8>) -> Result<String, Errno> {
    locate(me, dir, path, Last::Entry)?.writable()
}

/// Returns the path on the simulated disk, for a call that creates it. Fails with EEXIST for existing files that are
/// not on the disk, such as devices. A provided file of `/etc` gives way.
pub(super) fn path_to_create(me: &Thread, dir: c_int, path: Ptr<u8>) -> Result<String, Errno> {
    match locate(me, dir, path, Last::Entry)? {
        Location::Disk(path) => Ok(path),
        Location::Text(path, _) => Ok(path.into()),
        Location::Nothing => Err(Errno(libc::ENOENT)),
        Location::Real(path) if to_real(&path).symlink_metadata().is_err() => Err(Errno(libc::EROFS)),
        _ => Err(Errno(libc::EEXIST)),
    }
}

/// Returns the path of the file that `linkat` links. `path` names it directly or through `/proc/self/fd`, or is empty
/// for the descriptor itself.
fn path_to_link(me: &Thread, dir: c_int, path: Ptr<u8>, flags: c_int) -> Result<String, Errno> {
    let path = read_path(me, path)?;
    if flags & !(libc::AT_EMPTY_PATH | libc::AT_SYMLINK_FOLLOW) != 0 {
        return Err(Errno(libc::EINVAL));
    }
    let last = if flags & libc::AT_SYMLINK_FOLLOW == 0 { Last::Kept } else { Last::Followed };
    let fd = match &*path {
        "" if flags & libc::AT_EMPTY_PATH != 0 => dir,
        path => match resolve_path(me, dir, path, last)? {
            Location::Descriptor(fd) => fd,
            Location::Disk(path) => return Ok(path),
            Location::Nothing => return Err(Errno(libc::ENOENT)),
            _ => return Err(Errno(libc::EXDEV)),
        },
    };
    OpenFile::behind(&*me.process.open_at(fd)?).ok_or(Errno(libc::EXDEV))?.name().ok_or(Errno(libc::ENOENT))
}

/// Creates a directory at a path of the disk.
pub(crate) fn create_directory(me: &Thread, path: &str, mode: mode_t) -> Result<(), Errno> {
    let mode = mode & !me.process.files.umask.get() & 0o7777;
    permissions::check_creation(me, path)?;
    perform_at_path(me, path, Action::CreateDir, |d, now| {
        d.create_dir(path, now)?;
        permissions::initialise(me, d, path, mode);
        Ok(())
    })?;
    me.machine().files.watches.report_change(path, libc::IN_CREATE);
    Ok(())
}

fn remove_directory(me: &Thread, path: &str) -> Result<(), Errno> {
    ordinary::import_names(me, path);
    // Checked by spelling: Linux rejects these paths whatever directory they lead to.
    match path.trim_end_matches('/').rsplit('/').next() {
        Some(".") => Err(Errno(libc::EINVAL)),
        Some("..") => Err(Errno(libc::ENOTEMPTY)),
        _ => remove_name(me, path, Action::RemoveDir, Disk::remove_dir),
    }
}

fn remove_file(me: &Thread, path: &str) -> Result<(), Errno> {
    remove_name(me, path, Action::RemoveFile, Disk::remove_file)
}

fn remove_name(
    me: &Thread,
    path: &str,
    action: Action,
    remove: fn(&mut Disk, &str, Time) -> Result<(), DiskError>,
) -> Result<(), Errno> {
    permissions::check_removal(me, path)?;
    let file = me.machine().files.watches.find(path);
    perform_at_path(me, path, action, |d, now| remove(d, path, now))?;
    me.machine().files.watches.report_removal(file.as_ref());
    Ok(())
}
