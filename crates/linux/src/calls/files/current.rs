//! The current directory, and canonical paths.

use std::ffi::{CString, c_char, c_int};

use crate::calls::descriptors::bytes_mut;
use crate::calls::libc_calls;
use crate::errno::Errno;
use crate::files::{Flags, Node, OpenFile, Place, canonical, disk, look, place, text};
use crate::thread::Thread;
use tumult_kernel::disk::{Action, Disk, Fd, Last};

/// Makes `path` the current directory, which stays open until the next change.
fn go_to(me: &Thread, path: &str) -> Result<c_int, Errno> {
    let directory = OpenFile::open(me, path, Flags(libc::O_DIRECTORY), 0)?;
    let before = me.life.files.current.replace(Some(directory.fd()));
    leave(me, before);
    Ok(0)
}

/// Makes an open directory the current one.
fn go_into(me: &Thread, fd: c_int) -> Result<c_int, Errno> {
    let open = me.life.open_at(fd)?;
    let name = open.is::<OpenFile>(libc::ENOTDIR)?.as_directory()?.name();
    go_to(me, &name.ok_or(Errno(libc::ENOENT))?)
}

fn leave(me: &Thread, former: Option<Fd>) {
    if let Some(fd) = former {
        // Ignore the error: if the process has ended, the file was closed with it.
        let _ = disk(me, |d| d.close(fd));
    }
}

fn current(me: &Thread) -> Result<String, Errno> {
    let fd = me.life.files.current.get();
    fd.map_or(Ok("/".into()), |fd| disk(me, |d| d.name_of(fd)).ok_or(Errno(libc::ENOENT)))
}

/// Copies `text` and a terminating zero to `into` or, if that is null, to an allocated buffer.
///
/// # Safety
/// `into` is null, or `size` bytes can be written there.
unsafe fn give(text: String, into: *mut c_char, size: usize) -> Result<*mut c_char, Errno> {
    let text = CString::new(text).map_err(|_| Errno(libc::EINVAL))?;
    let bytes = text.as_bytes_with_nul();
    if !into.is_null() && size == 0 {
        return Err(Errno(libc::EINVAL));
    }
    if size != 0 && bytes.len() > size {
        return Err(Errno(libc::ERANGE));
    }
    let into = if into.is_null() {
        // SAFETY: the caller frees it, as libc's contract says.
        unsafe { libc::malloc(bytes.len().max(size)) }.cast()
    } else {
        into
    };
    if into.is_null() {
        return Err(Errno(libc::ENOMEM));
    }
    // SAFETY: the buffer has room for `bytes`.
    unsafe { bytes_mut(into.cast(), bytes.len()) }?.copy_from_slice(bytes);
    Ok(into)
}

/// Returns the absolute path without links and dots.
fn real_path(me: &Thread, path: &str) -> Result<String, Errno> {
    match place(me, libc::AT_FDCWD, path, Last::Followed)? {
        Place::Disk(path) => {
            let resolve = |d: &mut Disk, _| {
                d.metadata(&path)?;
                Ok(canonical(&d.resolve(&path, Last::Followed)?))
            };
            look(me, &path, Action::Metadata, resolve)
        }
        Place::Real(path) => {
            let path = std::fs::canonicalize(path)?;
            path.into_os_string().into_string().map_err(|_| Errno(libc::EILSEQ))
        }
        Place::Descriptor(fd) => {
            OpenFile::behind(&*me.life.open_at(fd)?).and_then(OpenFile::name).ok_or(Errno(libc::ENOENT))
        }
        Place::Device(device) => Ok(device.path().into()),
        Place::Text(path, _) => Ok(path.into()),
        Place::System(path, _) => Ok(path),
        Place::Link(_) | Place::Nothing => Err(Errno(libc::ENOENT)),
    }
}

libc_calls! {
    /// Returns the current directory, which is `/` at first.
    fn getcwd(into: *mut c_char, size: usize) -> *mut c_char = |me| {
        // SAFETY: libc's contract.
        unsafe { give(current(me)?, into, size) }
    };
    /// Behaves like `getcwd`, with an allocated result.
    fn get_current_dir_name() -> *mut c_char = |me| {
        // SAFETY: the buffer is null.
        unsafe { give(current(me)?, std::ptr::null_mut(), 0) }
    };
    /// Changes the current directory of all threads of the process.
    fn chdir(path: *const c_char) -> c_int = |me| {
        // SAFETY: libc's contract.
        match place(me, libc::AT_FDCWD, unsafe { text(path) }?, Last::Followed)? {
            Place::Descriptor(fd) => go_into(me, fd),
            Place::Disk(path) => go_to(me, &path),
            Place::Nothing => Err(Errno(libc::ENOENT)),
            Place::Real(_) | Place::System(_, Node::Directory) => Err(Errno(libc::EACCES)),
            _ => Err(Errno(libc::ENOTDIR)),
        }
    };
    /// Behaves like `chdir`, for an open directory.
    fn fchdir(fd: c_int) -> c_int = |me| go_into(me, fd);
    /// Returns the absolute path without links and dots.
    fn realpath(path: *const c_char, into: *mut c_char) -> *mut c_char = |me| {
        // SAFETY: libc's contract: a buffer has room for a path of the maximum length.
        unsafe { give(real_path(me, text(path).map_err(null_is_invalid)?)?, into, if into.is_null() { 0 } else { 4096 }) }
    };
    /// Behaves like `realpath`, with an allocated result.
    fn canonicalize_file_name(path: *const c_char) -> *mut c_char = |me| {
        // SAFETY: libc's contract.
        unsafe { give(real_path(me, text(path).map_err(null_is_invalid)?)?, std::ptr::null_mut(), 0) }
    };
}

/// Converts the error for a null path: `realpath` fails with EINVAL.
const fn null_is_invalid(error: Errno) -> Errno {
    if error.0 == libc::EFAULT { Errno(libc::EINVAL) } else { error }
}
