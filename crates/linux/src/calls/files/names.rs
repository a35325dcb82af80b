//! Creating, renaming and removing files and directories.

use std::ffi::{c_int, c_uint};
use std::rc::Rc;

use libc::{AT_FDCWD, mode_t};
use tumult_base::Time;
use tumult_kernel::disk::{Action, At, Disk, DiskError, Last};
use tumult_kernel::net::tcp::AccessKind;
use tumult_runtime::disk::gate;

use super::{locate, read_path};
use crate::descriptors::Open;
use crate::errno::Errno;
use crate::files::imports::import_names;
use crate::files::names::to_real;
use crate::files::{Location, OpenFile, accesses, perform_at_path, permissions, resolve_path, root, with_disk};
use crate::memory::Ptr;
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

/// Behaves like `renameat`. It supports `RENAME_NOREPLACE` and `RENAME_EXCHANGE`.
pub(crate) fn renameat2(
    me: &Thread,
    from_dir: c_int,
    from: Ptr<u8>,
    to_dir: c_int,
    to: Ptr<u8>,
    flags: c_uint,
) -> Result<(), Errno> {
    let (from, to) = (&*path_to_change(me, from_dir, from)?, &*path_to_change(me, to_dir, to)?);
    let rename = match flags {
        0 => Disk::rename,
        libc::RENAME_NOREPLACE => Disk::rename_to_new,
        libc::RENAME_EXCHANGE => Disk::exchange,
        libc::RENAME_WHITEOUT => return Err(Errno::forces_fallback(libc::EINVAL, "RENAME_WHITEOUT".into())),
        _ => return Err(Errno(libc::EINVAL)),
    };
    accesses::before_use(me, AccessKind::Replace, to);
    root::check_rename(me, from, to)?;
    permissions::check_removal(me, from)?;
    permissions::check_removal(me, to)?;
    permissions::check_creation(me, to)?;
    import_names(me, to);
    // The stores to a mapping precede the rename, also for a power loss.
    if let Ok(file) = with_disk(me, |disk| disk.metadata_as(from, Last::Entry)) {
        me.machine().files.maps.borrow().write_back(file.ino);
    }
    let traced = [from, to].join("\0");
    let moved = gate::perform_dated(me.process.id, At::Entry(to), Action::Rename, traced.as_bytes(), |d, now| {
        rename(d, from, to, now)
    });
    let watches = &me.machine().files.watches;
    let (file, replaced) = (watches.find(from), watches.find(to));
    block_on("the disk", moved)?;
    let is_exchange = flags == libc::RENAME_EXCHANGE;
    watches.report_move(file.as_ref(), to, replaced.as_ref().filter(|_| !is_exchange));
    watches.report_move(replaced.as_ref().filter(|_| is_exchange), from, None);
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
    let ((file, open), name) = (file_to_link(me, file_dir, file, flags)?, &*path_to_create(me, name_dir, name)?);
    let exists = || with_disk(me, |disk| disk.metadata_as(name, Last::Entry).is_ok());
    let file = file.ok_or_else(|| Errno(if exists() { libc::EEXIST } else { libc::ENOENT }))?;
    let open = open.as_deref().and_then(OpenFile::behind);
    permissions::check_creation(me, name)?;
    if !exists() {
        root::check_link(me, &file, name)?;
    }
    let traced = [&file, name].join("\0");
    let link =
        gate::perform_dated(me.process.id, At::Entry(name), Action::HardLink, traced.as_bytes(), |d, now| match open {
            Some(open) => d.link_open(open.fd(), name, now),
            None => d.hard_link(&file, name, now),
        });
    block_on("the disk", link)?;
    open.inspect(|open| open.awaits_name.set(false));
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

/// Returns the path of the file that `linkat` links, unless it is removed, and its descriptor if it has one. `path` names it
/// directly or through `/proc/self/fd`, or is empty for the descriptor itself.
fn file_to_link(
    me: &Thread,
    dir: c_int,
    path: Ptr<u8>,
    flags: c_int,
) -> Result<(Option<String>, Option<Rc<Open>>), Errno> {
    let path = read_path(me, path)?;
    if flags & !(libc::AT_EMPTY_PATH | libc::AT_SYMLINK_FOLLOW) != 0 {
        return Err(Errno(libc::EINVAL));
    }
    let last = if flags & libc::AT_SYMLINK_FOLLOW == 0 { Last::Kept } else { Last::Followed };
    let fd = match &*path {
        "" if flags & libc::AT_EMPTY_PATH != 0 => dir,
        path => match resolve_path(me, dir, path, last)? {
            Location::Descriptor(fd) => fd,
            Location::Disk(path) => return Ok((Some(path), None)),
            Location::Nothing => return Err(Errno(libc::ENOENT)),
            _ => return Err(Errno(libc::EXDEV)),
        },
    };
    let open = me.process.open_at(fd)?;
    let file = OpenFile::behind(&open).ok_or(Errno(libc::EXDEV))?;
    let path = if file.awaits_name.get() { with_disk(me, |disk| disk.label_of(file.fd())) } else { file.name() };
    Ok((path, Some(open)))
}

/// Creates a directory at a path of the disk.
pub(crate) fn create_directory(me: &Thread, path: &str, mode: mode_t) -> Result<(), Errno> {
    let mode = mode & !me.process.files.umask.get() & 0o7777;
    accesses::before_use(me, AccessKind::Create, path);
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
    import_names(me, path);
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
    accesses::before_use(me, AccessKind::Remove, path);
    permissions::check_removal(me, path)?;
    let file = me.machine().files.watches.find(path);
    perform_at_path(me, path, action, |d, now| remove(d, path, now))?;
    me.machine().files.watches.report_removal(file.as_ref());
    Ok(())
}
