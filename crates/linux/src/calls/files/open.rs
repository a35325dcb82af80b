//! `open` and related calls.

use std::ffi::c_int;
use std::rc::Rc;

use libc::{AT_FDCWD, mode_t};
use tumult_kernel::disk::Action;
use tumult_kernel::net::tcp::AccessKind;

use super::locate;
use crate::errno::Errno;
use crate::files::{
    Flags, Location, MemoryFile, Node, OpenFile, OpenLink, RealDirectory, RealFile, ThreadName, accesses,
    perform_at_path, permissions, resolve_path, stream_at,
};
use crate::memory::Ptr;
use crate::object::Object;
use crate::streams::is_stream;
use crate::thread::Thread;

/// Opens a file.
pub(crate) fn open(me: &Thread, path: Ptr<u8>, flags: c_int, mode: mode_t) -> Result<c_int, Errno> {
    openat(me, AT_FDCWD, path, flags, mode)
}

/// Behaves like `open`, relative to a directory.
pub(crate) fn openat(me: &Thread, dir: c_int, path: Ptr<u8>, flags: c_int, mode: mode_t) -> Result<c_int, Errno> {
    let flags = Flags(flags).effective();
    open_location(me, &locate(me, dir, path, flags.last())?, flags, mode & !me.process.files.umask.get())
}

/// Behaves like `open`. C code compiled with buffer checks (`_FORTIFY_SOURCE`) calls it if it passes no mode.
pub(crate) fn open_without_mode(me: &Thread, path: Ptr<u8>, flags: c_int) -> Result<c_int, Errno> {
    open(me, path, flags, 0)
}

/// Behaves like `open` for writing. Creates the file, or truncates it.
pub(crate) fn creat(me: &Thread, path: Ptr<u8>, mode: mode_t) -> Result<c_int, Errno> {
    open(me, path, libc::O_WRONLY | libc::O_CREAT | libc::O_TRUNC, mode)
}

/// Sets the permissions that new files and directories do not get. Returns the previous mask.
pub(crate) fn umask(me: &Thread, mask: mode_t) -> Result<mode_t, Errno> {
    Ok(me.process.files.umask.replace(mask & 0o777))
}

/// Opens `location` and returns its descriptor.
///
/// # Errors
/// The errors of `open`.
pub(crate) fn open_location(me: &Thread, location: &Location, flags: Flags, mode: u32) -> Result<c_int, Errno> {
    if flags.has(libc::O_TMPFILE) && (!flags.writes() || flags.has(libc::O_CREAT)) {
        return Err(Errno(libc::EINVAL));
    }
    if let Location::Stream(pid, fd) = location {
        return me.process.share(stream_at(me, *pid, *fd)?, 0, flags.has(libc::O_CLOEXEC));
    }
    if let Location::Descriptor(fd) = location {
        let open = me.process.open_at(*fd).map_err(|_| Errno(libc::ENOENT))?;
        if is_stream(&open) {
            return me.process.duplicate(*fd, 0, flags.has(libc::O_CLOEXEC));
        }
        if let Some(file) = OpenFile::behind(&open).filter(|file| !file.is_fifo && file.name().is_none()) {
            return me.process.install(Rc::new(file.open_again(me, flags)?), flags.0);
        }
        let missing = if OpenFile::behind(&open).is_some() { libc::ENOENT } else { libc::ENXIO };
        let path = open.object.path().ok_or(Errno(missing))?;
        if let Some(memory) = MemoryFile::behind(&open) {
            return me.process.install(Rc::new(RealFile::of_memory(&path, memory.open_again(me, flags)?)), flags.0);
        }
        return open_location(me, &resolve_path(me, AT_FDCWD, &path, flags.last())?, flags, mode);
    }
    me.process.reserve()?;
    let object = open_object(me, location, flags, mode).inspect_err(|_| me.process.give_back())?;
    Ok(me.process.install_reserved(object, flags.0))
}

fn open_object(me: &Thread, location: &Location, flags: Flags, mode: u32) -> Result<Rc<dyn Object>, Errno> {
    let fail_if = |when: bool, number: c_int| if when { Err(Errno(number)) } else { Ok(()) };
    match location {
        Location::Disk(path) if flags.has(libc::O_TMPFILE) => {
            permissions::check(me, &format!("{path}/"), libc::W_OK | libc::X_OK)?;
            Ok(Rc::new(OpenFile::open(me, path, flags, mode)?))
        }
        Location::Disk(path) => {
            if flags.writes() {
                accesses::before_use(me, AccessKind::Open, path);
            } else if !flags.has(libc::O_DIRECTORY) {
                accesses::before_read(me, path);
            }
            if flags.has(libc::O_CREAT) {
                permissions::check_creation(me, path)?;
            }
            if !flags.has(libc::O_CREAT | libc::O_EXCL) {
                permissions::check(me, path, flags.access())?;
            }
            let watches = &me.machine().files.watches;
            crate::ordinary::note_open(path, flags.has(libc::O_TRUNC));
            let existed = watches.find(path).is_some();
            let file = OpenFile::open(me, path, flags, mode)?;
            if flags.writes() {
                crate::inspection::note_output_file(me, path, flags.has(libc::O_APPEND));
            }
            if flags.has(libc::O_TRUNC) {
                accesses::after_truncation(&file);
            }
            if !existed {
                watches.report_change(path, libc::IN_CREATE);
            }
            watches.report_change(path, libc::IN_OPEN);
            if file.is_fifo && !flags.has(libc::O_PATH) {
                return Ok(Rc::new(me.machine().files.fifos.open(me, file, flags)?));
            }
            if existed && flags.has(libc::O_TRUNC) {
                watches.report_change(path, libc::IN_MODIFY);
            }
            Ok(Rc::new(file))
        }
        Location::Text(path, text) if flags.writes() || flags.has(libc::O_TRUNC) => {
            perform_at_path(me, "/etc", Action::Metadata, |d, now| d.create_dir_all("/etc", now))?;
            permissions::check_creation(me, path)?;
            let file = OpenFile::open(me, path, Flags(flags.0 | libc::O_CREAT), 0o644)?;
            if !flags.has(libc::O_TRUNC) && !flags.has(libc::O_EXCL) {
                file.write_at(text.as_bytes(), 0).inspect_err(|_| file.release())?;
            }
            Ok(Rc::new(file))
        }
        Location::Text(path, text) => {
            fail_if(flags.has(libc::O_CREAT | libc::O_EXCL), libc::EEXIST)?;
            fail_if(flags.has(libc::O_DIRECTORY), libc::ENOTDIR)?;
            Ok(Rc::new(RealFile::of_text(path, text)?))
        }
        Location::Device(device) => {
            fail_if(flags.has(libc::O_CREAT | libc::O_EXCL), libc::EEXIST)?;
            fail_if(flags.has(libc::O_DIRECTORY), libc::ENOTDIR)?;
            device.open(me, flags)
        }
        Location::Real(path) => {
            fail_if(flags.has(libc::O_CREAT | libc::O_EXCL), libc::EEXIST)?;
            fail_if(flags.writes() || flags.has(libc::O_CREAT) || flags.has(libc::O_TRUNC), libc::EROFS)?;
            match RealDirectory::open(path) {
                Ok(directory) => Ok(Rc::new(directory)),
                Err(Errno(libc::ENOTDIR)) => {
                    fail_if(flags.has(libc::O_DIRECTORY), libc::ENOTDIR)?;
                    Ok(Rc::new(RealFile::open(path)?))
                }
                Err(error) => Err(error),
            }
        }
        Location::System(..) | Location::Link(_) if flags.has(libc::O_CREAT | libc::O_EXCL) => Err(Errno(libc::EEXIST)),
        Location::System(path, Node::Directory) => {
            fail_if(flags.writes(), libc::EISDIR)?;
            Ok(Rc::new(RealDirectory::of_system(me, path)))
        }
        Location::System(..) | Location::Link(_) if flags.has(libc::O_DIRECTORY) => Err(Errno(libc::ENOTDIR)),
        Location::System(path, Node::File(_, task)) if flags.writes() && path.ends_with("/comm") => {
            Ok(Rc::new(ThreadName(*task)))
        }
        Location::System(path, node) => {
            fail_if(flags.writes(), libc::EACCES)?;
            Ok(Rc::new(RealFile::of_system(path, *node)))
        }
        Location::Link(target) if flags.has(libc::O_PATH) => Ok(Rc::new(OpenLink(target.clone()))),
        Location::Link(_) => Err(Errno(libc::ELOOP)),
        Location::Descriptor(_) | Location::Stream(..) | Location::Nothing => Err(Errno(libc::ENOENT)),
    }
}
