//! The files of `memfd_create`. Each is a real file in memory, which the disk and its faults do not concern.

use std::cell::RefCell;
use std::ffi::{CStr, c_int, c_uint};
use std::fs::File;
use std::io;
use std::os::fd::{AsRawFd as _, FromRawFd as _};
use std::os::unix::fs::OpenOptionsExt as _;
use std::rc::Rc;

use super::real::Source;
use super::{Flags, Locks, Owner, Range, RealFile};
use crate::descriptors::Open;
use crate::errno::Errno;
use crate::thread::Thread;
use crate::wait;

/// An open file in memory.
#[derive(Debug)]
pub(crate) struct MemoryFile {
    pub(crate) file: File,
    /// Identifies the file in mappings and locks.
    pub(crate) ino: u64,
    /// Identifies the owner of locks.
    pub(crate) number: u64,
    locks: Rc<RefCell<Locks>>,
}

impl MemoryFile {
    fn new(me: &Thread, file: File, ino: u64) -> Self {
        let files = &me.machine().files;
        Self { file, ino, number: files.next_file_number(), locks: Rc::clone(&files.locks) }
    }

    pub(crate) fn create(me: &Thread, flags: c_uint) -> Result<Self, Errno> {
        let file = create(c"tumult", flags)
            .map_err(|Errno(n)| Errno::refused(n, "more files than the real machine allows"))?;
        Ok(Self::new(me, file, me.machine().files.maps.borrow_mut().next_anonymous()))
    }

    pub(crate) fn open_again(&self, me: &Thread, flags: Flags) -> Result<Self, Errno> {
        let file = File::options()
            .read(flags.reads())
            .write(flags.writes())
            .custom_flags(flags.0 & (libc::O_APPEND | libc::O_TRUNC))
            .open(format!("/proc/self/fd/{}", self.file.as_raw_fd()))?;
        Ok(Self::new(me, file, self.ino))
    }

    pub(crate) fn behind(open: &Open) -> Option<&Self> {
        if let Source::Memory(memory) = &open.downcast::<RealFile>(0).ok()?.source { Some(memory) } else { None }
    }

    /// Behaves like `fallocate`.
    pub(crate) fn allocate(&self, mode: c_int, at: u64, len: u64) -> Result<(), Errno> {
        // SAFETY: the call takes only numbers, and the file is open.
        checked(unsafe { libc::fallocate(self.file.as_raw_fd(), mode, at.cast_signed(), len.cast_signed()) }).map(drop)
    }

    /// Adds seals, or else returns them.
    pub(crate) fn seal(&self, added: Option<c_int>) -> Result<c_int, Errno> {
        let command = if added.is_some() { libc::F_ADD_SEALS } else { libc::F_GET_SEALS };
        // SAFETY: both commands take only numbers, and the file is open.
        checked(unsafe { libc::fcntl(self.file.as_raw_fd(), command, added.unwrap_or(0)) })
    }

    /// Releases the locks of a process, or else those of this open file.
    pub(super) fn unlock(&self, process: Option<libc::pid_t>) {
        let woken = match process {
            Some(pid) => self.locks.borrow_mut().set(self.ino, Owner::Process(pid), None, Range::WHOLE),
            None => self.locks.borrow_mut().release_all_of(self.number),
        };
        wait::wake_all(woken);
    }
}

/// Creates an empty real file in memory.
pub(crate) fn memory_file() -> Result<File, Errno> {
    create(c"tumult", 0)
}

/// Creates a real file for `len` bytes of shared anonymous memory.
pub(crate) fn anonymous_file(len: u64) -> Option<File> {
    let file = create(c"tumult-zero", 0).ok()?;
    file.set_len(len.checked_next_multiple_of(crate::arch::page_size() as u64)?).ok().map(|()| file)
}

fn create(name: &CStr, flags: c_uint) -> Result<File, Errno> {
    // SAFETY: the name ends with a zero.
    let fd = checked(unsafe { libc::memfd_create(name.as_ptr(), flags | libc::MFD_CLOEXEC) })?;
    // SAFETY: the descriptor was just opened, and nothing else owns it.
    Ok(unsafe { File::from_raw_fd(fd) })
}

fn checked(result: c_int) -> Result<c_int, Errno> {
    if result < 0 { Err(io::Error::last_os_error().into()) } else { Ok(result) }
}
