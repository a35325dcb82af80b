//! Symbolic links and named pipes: `symlink`, `readlink`, `mkfifo` and `mknod`.

use std::ffi::{c_char, c_int};

use libc::{AT_FDCWD, S_IFIFO, S_IFMT, dev_t, mode_t};

use super::names::new_on_disk;
use crate::calls::descriptors::bytes_mut;
use crate::calls::libc_calls;
use crate::errno::Errno;
use crate::files::{OpenFile, OpenLink, Place, Seen, disk, look, place, text};
use crate::thread::Thread;
use tumult_kernel::disk::{Action, Last};

fn create(me: &Thread, path: &str, mode: mode_t, target: Option<&str>) -> Result<c_int, Errno> {
    look(me, path, Action::CreateSpecial, |d, now| d.create_special(path, mode as u16, target, now))?;
    me.life.files.watches.changed(path, libc::IN_CREATE);
    Ok(0)
}

/// # Safety
/// `target` and `name` are null or C strings.
unsafe fn make_link(me: &Thread, target: *const c_char, dir: c_int, name: *const c_char) -> Result<c_int, Errno> {
    // SAFETY: the caller passes the target as a C string.
    let target = unsafe { text(target) }?;
    if target.is_empty() {
        return Err(Errno(libc::ENOENT));
    }
    // SAFETY: the caller passes the name as a C string.
    create(me, &unsafe { new_on_disk(me, dir, name) }?, libc::S_IFLNK | 0o777, Some(target))
}

/// # Safety
/// `name` is null or a C string.
unsafe fn make_node(me: &Thread, dir: c_int, name: *const c_char, mode: mode_t) -> Result<c_int, Errno> {
    let kind = match mode & S_IFMT {
        0 | libc::S_IFREG => 0,
        kind @ (S_IFIFO | libc::S_IFSOCK) => kind,
        // Devices need a privilege.
        libc::S_IFCHR | libc::S_IFBLK => return Err(Errno::refused(libc::EPERM, "mknod of a device")),
        libc::S_IFDIR => return Err(Errno(libc::EPERM)),
        _ => return Err(Errno(libc::EINVAL)),
    };
    // SAFETY: the caller passes the name as a C string.
    create(me, &unsafe { new_on_disk(me, dir, name) }?, kind | mode & 0o7777 & !me.life.files.umask.get(), None)
}

/// Returns the target of a symbolic link. An empty path stands for the link that is open at `dir`.
fn target_of(me: &Thread, dir: c_int, path: &str) -> Result<String, Errno> {
    if path.is_empty() && dir != AT_FDCWD {
        let open = me.life.open_at(dir)?;
        if let Ok(OpenLink(target)) = open.is(0) {
            return Ok(target.clone());
        }
        let fd = open.is::<OpenFile>(libc::ENOENT)?.fd();
        return disk(me, |d| d.read_link_of(fd)).map_err(|_| Errno(libc::ENOENT));
    }
    match place(me, dir, path, Last::Kept)? {
        Place::Link(target) => Ok(target),
        Place::Disk(path) => {
            // For the trace, the look at another kind of file has succeeded.
            let read = look(me, &path, Action::Metadata, |d, _| {
                d.metadata_as(&path, Last::Kept).map(|_| d.read_link(&path).ok())
            });
            read?.ok_or(Errno(libc::EINVAL))
        }
        Place::Real(path) => std::fs::read_link(path)?.into_os_string().into_string().map_err(|_| Errno(libc::EILSEQ)),
        place => Seen::at(me, place, Last::Kept).and(Err(Errno(libc::EINVAL))),
    }
}

/// Copies the target of a symbolic link, without a terminating zero. Truncates it to the size of the buffer.
///
/// # Safety
/// `path` is null or a C string, and `size` bytes can be written at `into`.
unsafe fn read_link(
    me: &Thread,
    dir: c_int,
    path: *const c_char,
    into: *mut c_char,
    size: usize,
) -> Result<isize, Errno> {
    // Linux takes the size as an `int`.
    let size = usize::try_from(size as c_int).ok().filter(|size| *size > 0).ok_or(Errno(libc::EINVAL))?;
    // SAFETY: the caller passes the path as a C string.
    let target = target_of(me, dir, unsafe { text(path) }?)?;
    let n = target.len().min(size);
    // SAFETY: the caller's buffer has `size` bytes, and `n` is not greater.
    unsafe { bytes_mut(into.cast(), n) }?.copy_from_slice(&target.as_bytes()[..n]);
    Ok(n.cast_signed())
}

libc_calls! {
    /// Creates a symbolic link. Its target need not exist.
    fn symlink(target: *const c_char, name: *const c_char) -> c_int = |me| {
        // SAFETY: libc requires C strings for the target and the name.
        unsafe { make_link(me, target, AT_FDCWD, name) }
    };
    /// Behaves like `symlink`, relative to a directory.
    fn symlinkat(target: *const c_char, dir: c_int, name: *const c_char) -> c_int = |me| {
        // SAFETY: libc requires C strings for the target and the name.
        unsafe { make_link(me, target, dir, name) }
    };
    /// Reads the target of a symbolic link. Fails with EINVAL for any other file.
    fn readlink(path: *const c_char, into: *mut c_char, size: usize) -> isize = |me| {
        // SAFETY: libc requires a C string, and a buffer of `size` bytes.
        unsafe { read_link(me, AT_FDCWD, path, into, size) }
    };
    /// Behaves like `readlink`, relative to a directory.
    fn readlinkat(dir: c_int, path: *const c_char, into: *mut c_char, size: usize) -> isize = |me| {
        // SAFETY: libc requires a C string, and a buffer of `size` bytes.
        unsafe { read_link(me, dir, path, into, size) }
    };
    /// Creates a named pipe.
    fn mkfifo(name: *const c_char, mode: mode_t) -> c_int = |me| {
        // SAFETY: libc requires a C string for the name.
        unsafe { make_node(me, AT_FDCWD, name, mode | S_IFIFO) }
    };
    /// Behaves like `mkfifo`, relative to a directory.
    fn mkfifoat(dir: c_int, name: *const c_char, mode: mode_t) -> c_int = |me| {
        // SAFETY: libc requires a C string for the name.
        unsafe { make_node(me, dir, name, mode | S_IFIFO) }
    };
    /// Creates an empty file, a named pipe or the file of a socket. Fails with EPERM for a device.
    fn mknod(name: *const c_char, mode: mode_t, _device: dev_t) -> c_int = |me| {
        // SAFETY: libc requires a C string for the name.
        unsafe { make_node(me, AT_FDCWD, name, mode) }
    };
    /// Behaves like `mknod`, relative to a directory.
    fn mknodat(dir: c_int, name: *const c_char, mode: mode_t, _device: dev_t) -> c_int = |me| {
        // SAFETY: libc requires a C string for the name.
        unsafe { make_node(me, dir, name, mode) }
    };
}
