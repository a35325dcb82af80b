//! `open` and related calls.

use std::ffi::{c_char, c_int};
use std::rc::Rc;

use crate::calls::libc_calls;
use crate::errno::Errno;
use crate::files::{Flags, Node, OpenFile, OpenLink, Place, RealDirectory, RealFile, disk, look, place, text};
use crate::object::Object;
use crate::objects::pipe::End;
use crate::streams::is_standard;
use crate::thread::Thread;
use tumult_kernel::disk::{Action, Last};

/// Opens the file at `path`.
///
/// # Safety
/// `path` is null or a C string.
unsafe fn open_path(me: &Thread, dir: c_int, path: *const c_char, flags: c_int, mode: u32) -> Result<c_int, Errno> {
    // SAFETY: guaranteed by the caller.
    let path = unsafe { text(path) }?;
    let flags = Flags(flags).effective();
    open_place(me, &place(me, dir, path, flags.last())?, flags, mode & !me.life.files.umask.get())
}

/// Behaves like `open`, for a C stream.
///
/// # Safety
/// `path` is null or a C string.
pub(in crate::calls) unsafe fn open_named(me: &Thread, path: *const c_char, flags: c_int) -> Result<c_int, Errno> {
    // SAFETY: guaranteed by the caller.
    let place = place(me, libc::AT_FDCWD, unsafe { text(path) }?, Flags(flags).last())?;
    if let Place::Disk(path) = &place
        && disk(me, |d| d.metadata(path)).is_ok_and(|found| found.is_fifo())
    {
        crate::calls::refuse(me, "`fopen` of a named pipe");
    }
    open_place(me, &place, Flags(flags), 0o666 & !me.life.files.umask.get())
}

/// Opens a temporary file, and removes its name at once.
pub(in crate::calls) fn temporary_file(me: &Thread) -> Result<c_int, Errno> {
    let mut name = *b"/tmp/tmpfXXXXXX\0";
    // SAFETY: `name` is a writable C string.
    let fd = unsafe { temporary(me, name.as_mut_ptr().cast(), 0, 0) }?;
    // SAFETY: `name` is still a C string.
    let name = unsafe { text(name.as_ptr().cast()) }?;
    look(me, name, Action::RemoveFile, |d, now| d.remove_file(name, now))?;
    Ok(fd)
}

/// Opens `place` and returns its descriptor.
///
/// # Errors
/// The errors of `open`.
pub(super) fn open_place(me: &Thread, place: &Place, flags: Flags, mode: u32) -> Result<c_int, Errno> {
    const O_TMPFILE: c_int = 0o20_000_000;
    if flags.has(O_TMPFILE) {
        return Err(Errno::refused(libc::EOPNOTSUPP, "O_TMPFILE"));
    }
    if let Place::Descriptor(fd) = place {
        let open = me.life.open_at(*fd).map_err(|_| Errno(libc::ENOENT))?;
        // Opening a standard stream or a pipe again gives another descriptor of it.
        if is_standard(&open) || open.is::<End>(0).is_ok_and(|end| end.file().is_none()) {
            return me.life.duplicate(*fd, 0, flags.has(libc::O_CLOEXEC));
        }
        let name = OpenFile::behind(&open).ok_or(Errno(libc::ENXIO))?.name().ok_or(Errno(libc::ENOENT))?;
        return open_place(me, &Place::Disk(name), flags, mode);
    }
    me.life.reserve()?;
    let object = open_object(me, place, flags, mode).inspect_err(|_| me.life.give_back())?;
    Ok(me.life.install_reserved(object, flags.0))
}

fn open_object(me: &Thread, place: &Place, flags: Flags, mode: u32) -> Result<Rc<dyn Object>, Errno> {
    let refuse = |when: bool, number: c_int| if when { Err(Errno(number)) } else { Ok(()) };
    match place {
        Place::Disk(path) => {
            let watches = &me.life.files.watches;
            let existed = watches.find(path).is_some();
            let file = OpenFile::open(me, path, flags, mode)?;
            if !existed {
                watches.changed(path, libc::IN_CREATE);
            }
            watches.changed(path, libc::IN_OPEN);
            if file.is_fifo && !flags.has(libc::O_PATH) {
                return Ok(Rc::new(me.life.files.fifos.open(me, file, flags)?));
            }
            if existed && flags.has(libc::O_TRUNC) {
                watches.changed(path, libc::IN_MODIFY);
            }
            Ok(Rc::new(file))
        }
        Place::Text(path, _) if flags.writes() || flags.has(libc::O_TRUNC) => {
            look(me, "/etc", Action::Metadata, |d, now| d.create_dir_all("/etc", now))?;
            Ok(Rc::new(OpenFile::open(me, path, flags, mode)?))
        }
        Place::Text(_, text) => {
            refuse(flags.has(libc::O_CREAT | libc::O_EXCL), libc::EEXIST)?;
            refuse(flags.has(libc::O_DIRECTORY), libc::ENOTDIR)?;
            Ok(Rc::new(RealFile::of_text(text)?))
        }
        Place::Device(device) => {
            refuse(flags.has(libc::O_CREAT | libc::O_EXCL), libc::EEXIST)?;
            refuse(flags.has(libc::O_DIRECTORY), libc::ENOTDIR)?;
            Ok(Rc::new(*device))
        }
        Place::Real(path) => {
            refuse(flags.has(libc::O_CREAT | libc::O_EXCL), libc::EEXIST)?;
            refuse(flags.writes() || flags.has(libc::O_CREAT) || flags.has(libc::O_TRUNC), libc::EROFS)?;
            match RealDirectory::open(path) {
                Ok(directory) => Ok(Rc::new(directory)),
                Err(Errno(libc::ENOTDIR)) => {
                    refuse(flags.has(libc::O_DIRECTORY), libc::ENOTDIR)?;
                    Ok(Rc::new(RealFile::open(path)?))
                }
                Err(error) => Err(error),
            }
        }
        Place::System(..) | Place::Link(_) if flags.has(libc::O_CREAT | libc::O_EXCL) => Err(Errno(libc::EEXIST)),
        Place::System(path, Node::Directory) => {
            refuse(flags.writes(), libc::EISDIR)?;
            Ok(Rc::new(RealDirectory::of_system(me, path)))
        }
        Place::System(..) | Place::Link(_) if flags.has(libc::O_DIRECTORY) => Err(Errno(libc::ENOTDIR)),
        Place::System(_, node) => {
            refuse(flags.writes(), libc::EACCES)?;
            Ok(Rc::new(RealFile::of_system(*node)))
        }
        Place::Link(target) if flags.has(libc::O_PATH) => Ok(Rc::new(OpenLink(target.clone()))),
        Place::Link(_) => Err(Errno(libc::ELOOP)),
        Place::Descriptor(_) | Place::Nothing => Err(Errno(libc::ENOENT)),
    }
}

libc_calls! {
    /// Opens a file. C declares the function variadic: see `syscall` in `host`.
    fn open(path: *const c_char, flags: c_int, mode: u32) -> c_int = |me| {
        // SAFETY: libc's contract.
        unsafe { open_path(me, libc::AT_FDCWD, path, flags, mode) }
    };

    /// Behaves like `open`.
    fn open64(path: *const c_char, flags: c_int, mode: u32) -> c_int = |me| {
        // SAFETY: libc's contract.
        unsafe { open_path(me, libc::AT_FDCWD, path, flags, mode) }
    };

    /// Behaves like `open`, relative to a directory.
    fn openat(dir: c_int, path: *const c_char, flags: c_int, mode: u32) -> c_int = |me| {
        // SAFETY: libc's contract.
        unsafe { open_path(me, dir, path, flags, mode) }
    };

    /// Behaves like `openat`.
    fn openat64(dir: c_int, path: *const c_char, flags: c_int, mode: u32) -> c_int = |me| {
        // SAFETY: libc's contract.
        unsafe { open_path(me, dir, path, flags, mode) }
    };

    /// Behaves like `open`. C code compiled with buffer checks (`_FORTIFY_SOURCE`) calls it by this name.
    fn __open_2(path: *const c_char, flags: c_int) -> c_int = |me| {
        // SAFETY: libc's contract.
        unsafe { open_path(me, libc::AT_FDCWD, path, flags, 0) }
    };

    /// Behaves like `__open_2`.
    fn __open64_2(path: *const c_char, flags: c_int) -> c_int = |me| {
        // SAFETY: libc's contract.
        unsafe { open_path(me, libc::AT_FDCWD, path, flags, 0) }
    };

    /// Behaves like `open` for writing. Creates the file, or truncates it.
    fn creat(path: *const c_char, mode: u32) -> c_int = |me| {
        let flags = libc::O_WRONLY | libc::O_CREAT | libc::O_TRUNC;
        // SAFETY: libc's contract.
        unsafe { open_path(me, libc::AT_FDCWD, path, flags, mode) }
    };

    /// Behaves like `creat`.
    fn creat64(path: *const c_char, mode: u32) -> c_int = |me| {
        let flags = libc::O_WRONLY | libc::O_CREAT | libc::O_TRUNC;
        // SAFETY: libc's contract.
        unsafe { open_path(me, libc::AT_FDCWD, path, flags, mode) }
    };

    /// Sets the permissions that new files and directories do not get. Returns the previous mask.
    fn umask(mask: u32) -> u32 = |me| Ok(me.life.files.umask.replace(mask & 0o777));

    /// Creates a file with an unused name. Replaces the last six letters of `pattern` with random ones.
    fn mkstemp(pattern: *mut c_char) -> c_int = |me| {
        // SAFETY: libc's contract.
        unsafe { temporary(me, pattern, 0, 0) }
    };

    /// Behaves like `mkstemp`.
    fn mkstemp64(pattern: *mut c_char) -> c_int = |me| {
        // SAFETY: libc's contract.
        unsafe { temporary(me, pattern, 0, 0) }
    };

    /// Behaves like `mkstemp`, with flags of `open`.
    fn mkostemp(pattern: *mut c_char, flags: c_int) -> c_int = |me| {
        // SAFETY: libc's contract.
        unsafe { temporary(me, pattern, 0, flags) }
    };

    /// Behaves like `mkostemp`, with `suffix` letters after the random ones.
    fn mkostemps(pattern: *mut c_char, suffix: c_int, flags: c_int) -> c_int = |me| {
        // SAFETY: libc's contract.
        unsafe { temporary(me, pattern, suffix, flags) }
    };
}

/// Creates a file with an unused name.
///
/// # Safety
/// `pattern` is a writable C string.
unsafe fn temporary(me: &Thread, pattern: *mut c_char, suffix: c_int, flags: c_int) -> Result<c_int, Errno> {
    let flags = flags & !libc::O_ACCMODE | libc::O_RDWR | libc::O_CREAT | libc::O_EXCL;
    // SAFETY: guaranteed by the caller.
    unsafe {
        draw_name(pattern, suffix, |path| {
            let path = place(me, libc::AT_FDCWD, path, Last::Entry)?;
            open_place(me, &path, Flags(flags), 0o600)
        })
    }
}

/// Replaces the last six letters of `pattern` before the suffix with random ones, until `make` finds the name unused.
///
/// # Errors
/// EINVAL if these letters are not `XXXXXX`; otherwise the error of `make`.
///
/// # Safety
/// `pattern` is a writable C string.
pub(super) unsafe fn draw_name<T>(
    pattern: *mut c_char,
    suffix: c_int,
    mut make: impl FnMut(&str) -> Result<T, Errno>,
) -> Result<T, Errno> {
    const LETTERS: &[u8; 62] = b"abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789";
    // SAFETY: guaranteed by the caller.
    let len = unsafe { text(pattern) }?.len();
    let suffix = usize::try_from(suffix).map_err(|_| Errno(libc::EINVAL))?;
    let from = len.checked_sub(suffix + 6).ok_or(Errno(libc::EINVAL))?;
    // SAFETY: these six bytes are within the string.
    let drawn = unsafe { std::slice::from_raw_parts_mut(pattern.add(from).cast::<u8>(), 6) };
    if drawn != b"XXXXXX" {
        return Err(Errno(libc::EINVAL));
    }
    // glibc makes the same number of attempts.
    for _ in 0..62 * 62 * 62 {
        let mut random = [0; 6];
        (crate::calls::ANSWERS.fill)(&mut random);
        for (letter, random) in drawn.iter_mut().zip(random) {
            *letter = LETTERS[random as usize % LETTERS.len()];
        }
        // SAFETY: guaranteed by the caller.
        match make(unsafe { text(pattern) }?) {
            Err(Errno(libc::EEXIST)) => {}
            result => return result,
        }
    }
    Err(Errno(libc::EEXIST))
}
