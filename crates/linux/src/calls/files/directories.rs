//! Reading directories: `opendir`, `readdir` and related calls.

use std::ffi::{c_char, c_int, c_void};
use std::rc::Rc;

use libc::{DIR, dirent64};

use super::open::open_place;
use crate::calls::descriptors::bytes_mut;
use crate::calls::libc_calls;
use crate::descriptors::Open;
use crate::errno::Errno;
use crate::files::{Flags, OpenFile, RealDirectory, look, place, text};
use crate::thread::Thread;
use tumult_kernel::disk::{Action, Last, Metadata};

/// Offset of the name in an entry in the kernel's format (`linux_dirent64`).
const ENTRY_HEAD: usize = 19;

/// The object to which a `DIR` pointer of an unmodified program points.
#[derive(Debug)]
struct Stream {
    fd: c_int,
    /// Names and types of the entries, as they were at the first read. `.` and `..` come first.
    entries: Option<Vec<Entry>>,
    next: usize,
    /// The entry that was returned last. C code reads it until the next call.
    given: Box<dirent64>,
}

#[derive(Debug)]
struct Entry {
    name: String,
    kind: u8,
    ino: u64,
}

/// Creates a stream that owns the descriptor `fd`.
fn stream(fd: c_int) -> *mut DIR {
    // SAFETY: all zeros are a valid value of the type.
    let given = Box::new(unsafe { std::mem::zeroed() });
    Box::into_raw(Box::new(Stream { fd, entries: None, next: 0, given })).cast()
}

/// # Safety
/// [`stream`] returned `dir`, it has not been closed, and no other thread uses it meanwhile.
unsafe fn of<'a>(dir: *mut DIR) -> Result<&'a mut Stream, Errno> {
    // SAFETY: guaranteed by the caller.
    unsafe { dir.cast::<Stream>().as_mut() }.ok_or(Errno(libc::EBADF))
}

fn list(me: &Thread, open: &Rc<Open>) -> Result<Vec<Entry>, Errno> {
    let dots = [".", ".."].map(|name| Entry { name: name.into(), kind: libc::DT_DIR, ino: 1 });
    let mut all = Vec::from(dots);
    if let Ok(real) = open.is::<RealDirectory>(libc::ENOTDIR) {
        all.extend(real.entries().into_iter().map(|(name, kind)| Entry { name, kind, ino: 1 }));
        return Ok(all);
    }
    let directory = open.is::<OpenFile>(libc::ENOTDIR)?.as_directory()?;
    // A directory that was removed has no entries.
    let Some(path) = directory.name() else { return Ok(all) };
    let entries = look(me, &path, Action::ReadDir, |d, _| d.read_dir(&path))?;
    me.life.files.watches.changed(&path, libc::IN_ACCESS);
    all.extend(entries.into_iter().map(|entry| Entry {
        name: entry.name.into(),
        kind: match entry.metadata {
            Metadata { is_dir: true, .. } => libc::DT_DIR,
            metadata if metadata.special() == 0 => libc::DT_REG,
            // The type of an entry has the value of the type in a mode.
            metadata => (metadata.special() >> 12) as u8,
        },
        ino: entry.metadata.ino,
    }));
    Ok(all)
}

impl Stream {
    /// Returns the next entry, or null at the end.
    fn next(&mut self, me: &Thread) -> Result<*mut dirent64, Errno> {
        if self.entries.is_none() {
            self.entries = Some(list(me, &me.life.open_at(self.fd)?)?);
        }
        let Some(entry) = self.entries.as_ref().and_then(|entries| entries.get(self.next)) else {
            return Ok(std::ptr::null_mut());
        };
        self.next += 1;
        let given = &mut *self.given;
        given.d_ino = entry.ino;
        given.d_off = self.next as i64;
        given.d_reclen = size_of::<dirent64>() as u16;
        given.d_type = entry.kind;
        given.d_name.fill(0);
        // The longest name that the disk accepts fits, with its terminating zero.
        for (into, byte) in given.d_name.iter_mut().zip(entry.name.bytes()) {
            *into = byte as libc::c_char;
        }
        Ok(given)
    }
}

/// # Safety
/// `path` is null or a C string.
unsafe fn open_path(me: &Thread, path: *const c_char) -> Result<*mut DIR, Errno> {
    // SAFETY: guaranteed by the caller.
    let place = place(me, libc::AT_FDCWD, unsafe { text(path) }?, Last::Followed)?;
    open_place(me, &place, Flags(libc::O_DIRECTORY | libc::O_CLOEXEC), 0).map(stream)
}

/// # Safety
/// The contract of `readdir_r` applies.
unsafe fn next_into(
    me: &Thread,
    dir: *mut DIR,
    into: *mut dirent64,
    result: *mut *mut dirent64,
) -> Result<c_int, Errno> {
    // SAFETY: guaranteed by the caller.
    unsafe {
        match of(dir)?.next(me) {
            Ok(entry) if entry.is_null() => result.write(entry),
            Ok(entry) => {
                into.copy_from_nonoverlapping(entry, 1);
                result.write(into);
            }
            Err(Errno(number)) => return Ok(number),
        }
    }
    Ok(0)
}

/// Writes as many entries as fit into `into`, starting at the position of the descriptor.
fn raw_entries(me: &Thread, fd: c_int, into: &mut [u8]) -> Result<isize, Errno> {
    let open = me.life.open_at(fd)?;
    let entries = list(me, &open)?;
    let fill = |at: u64| {
        let (mut filled, mut at) = (0, at);
        while let Some(entry) = usize::try_from(at).ok().and_then(|n| entries.get(n)) {
            let len = (ENTRY_HEAD + entry.name.len() + 1).next_multiple_of(8);
            let Some(place) = into.get_mut(filled..filled + len) else { break };
            at += 1;
            place.fill(0);
            place[..8].copy_from_slice(&entry.ino.to_ne_bytes());
            place[8..16].copy_from_slice(&at.to_ne_bytes());
            place[16..18].copy_from_slice(&(len as u16).to_ne_bytes());
            place[18] = entry.kind;
            place[ENTRY_HEAD..ENTRY_HEAD + entry.name.len()].copy_from_slice(entry.name.as_bytes());
            filled += len;
        }
        let more = entries.len() as u64 > at;
        if filled == 0 && more { Err(Errno(libc::EINVAL)) } else { Ok((filled.cast_signed(), at)) }
    };
    match open.is::<RealDirectory>(0) {
        Ok(directory) => directory.advance(me, fill),
        Err(_) => open.is::<OpenFile>(libc::ENOTDIR)?.advance(me, fill),
    }
}

libc_calls! {
    /// Opens a stream of a directory's entries, sorted by name.
    fn opendir(path: *const c_char) -> *mut DIR = |me| {
        // SAFETY: libc's contract.
        unsafe { open_path(me, path) }
    };
    /// Behaves like `opendir`, for an open directory.
    fn fdopendir(fd: c_int) -> *mut DIR = |me| {
        let open = me.life.open_at(fd)?;
        if open.is::<RealDirectory>(0).is_err() {
            open.is::<OpenFile>(libc::ENOTDIR)?.as_directory()?;
        }
        Ok(stream(fd))
    };
    /// Returns the next entry.
    fn readdir(dir: *mut DIR) -> *mut dirent64 = |me| {
        // SAFETY: libc's contract.
        unsafe { of(dir) }?.next(me)
    };
    /// Behaves like `readdir`.
    fn readdir64(dir: *mut DIR) -> *mut dirent64 = |me| {
        // SAFETY: libc's contract.
        unsafe { of(dir) }?.next(me)
    };
    /// Behaves like `readdir`, with a buffer of the caller.
    fn readdir_r(dir: *mut DIR, into: *mut dirent64, result: *mut *mut dirent64) -> c_int = |me| {
        // SAFETY: libc's contract.
        unsafe { next_into(me, dir, into, result) }
    };
    /// Behaves like `readdir_r`.
    fn readdir64_r(dir: *mut DIR, into: *mut dirent64, result: *mut *mut dirent64) -> c_int = |me| {
        // SAFETY: libc's contract.
        unsafe { next_into(me, dir, into, result) }
    };
    /// Returns to the first entry, and reads the directory again.
    fn rewinddir(dir: *mut DIR) = |_me| {
        // SAFETY: libc's contract.
        let stream = unsafe { of(dir) }?;
        (stream.entries, stream.next) = (None, 0);
        Ok(())
    };
    /// Returns the position in the stream.
    fn telldir(dir: *mut DIR) -> i64 = |_me| {
        // SAFETY: libc's contract.
        Ok(unsafe { of(dir) }?.next as i64)
    };
    /// Moves to a position that `telldir` returned.
    fn seekdir(dir: *mut DIR, to: i64) = |_me| {
        // SAFETY: libc's contract.
        unsafe { of(dir) }?.next = usize::try_from(to).unwrap_or(0);
        Ok(())
    };
    /// Closes the stream and its descriptor.
    fn closedir(dir: *mut DIR) -> c_int = |me| {
        // SAFETY: libc's contract.
        let fd = unsafe { of(dir) }?.fd;
        // SAFETY: `stream` allocated it, and no one uses it any more.
        drop(unsafe { Box::from_raw(dir.cast::<Stream>()) });
        me.life.close(fd).map(|()| 0)
    };
    /// Returns the next entries in the kernel's format, for programs that do not use `readdir`.
    fn getdents64(fd: c_int, into: *mut c_void, len: usize) -> isize = |me| {
        // SAFETY: libc's contract.
        raw_entries(me, fd, unsafe { bytes_mut(into, len) }?)
    };
    /// Returns the descriptor of the stream.
    fn dirfd(dir: *mut DIR) -> c_int = |_me| {
        // SAFETY: libc's contract.
        Ok(unsafe { of(dir) }?.fd)
    };
}
