//! The files of the real file system that unmodified programs can read.

use std::cell::RefCell;
use std::ffi::{CString, c_int};
use std::fs::File;
use std::io::{self, BufRead as _, BufReader};
use std::os::fd::{AsRawFd, RawFd};
use std::os::unix::fs::FileExt;
use std::sync::LazyLock;

use super::file::sought;
use super::place::NUMBERS;
use super::position::Position;
use crate::host::is_in_image;
use crate::hosted::errno::Errno;
use crate::hosted::object::{How, Object};
use crate::hosted::thread::Thread;

/// Real directories and files: certificates and time zones, which are data that programs need and which are mostly the
/// same everywhere. Files that describe the machine (names, addresses, users, its own time zone) are not on the list.
const LISTED: &[&str] = &[
    "/etc/ssl",
    "/etc/pki",
    "/etc/ca-certificates",
    "/etc/ca-certificates.conf",
    "/usr/lib/ssl",
    "/usr/local/share/ca-certificates",
    "/usr/share/ca-certificates",
    "/usr/share/zoneinfo",
];

/// Maximum length of a line of the list of mappings: a path, and the numbers before it.
const LINE: usize = 4096 + 128;

/// Returns the path of the program itself, which backtraces need.
pub(in crate::hosted) fn executable() -> &'static str {
    static PATH: LazyLock<String> = LazyLock::new(|| {
        let path = std::env::current_exe().ok().and_then(|path| path.into_os_string().into_string().ok());
        path.unwrap_or_default()
    });
    &PATH
}

/// The list of the memory mappings.
pub(super) const MAPS: &str = "/proc/self/maps";

/// Returns the real list of mappings that programs can access, for backtraces. It lacks the images of processes with their
/// own statics, because their number depends on earlier runs. The buffers have the same sizes in each run.
fn maps() -> io::Result<String> {
    let is_shown = |line: &str| {
        let address = line.split('-').next().and_then(|address| usize::from_str_radix(address, 16).ok());
        !line.contains(" ---p ") && !address.is_some_and(is_in_image)
    };
    let (mut lines, mut line) = (BufReader::new(File::open(MAPS)?), String::with_capacity(LINE));
    let mut shown = String::new();
    while lines.read_line(&mut line)? > 0 {
        shown.push_str(if is_shown(&line) { &line } else { "" });
        line.clear();
    }
    Ok(shown)
}

/// Returns whether a path without dots leads to a real file.
pub(super) fn is_listed(path: &str) -> bool {
    let within =
        |listed: &&str| path.strip_prefix(*listed).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'));
    LISTED.iter().any(within) || path == executable()
}

/// An open file of the real file system.
#[derive(Debug)]
pub(in crate::hosted) struct RealFile {
    file: File,
    position: Position,
    /// The length, if this is a fixed text in memory and no real file.
    text: Option<usize>,
}

impl RealFile {
    /// Opens a real file for reading.
    ///
    /// # Errors
    /// The error of the operating system.
    pub(in crate::hosted) fn open(path: &str) -> Result<Self, Errno> {
        if path == MAPS {
            return Self::of_text(&maps().map_err(number)?);
        }
        Ok(Self { file: File::open(path).map_err(number)?, position: Position::default(), text: None })
    }

    /// Opens a fixed text like a file.
    ///
    /// # Errors
    /// When the operating system cannot provide the memory.
    pub(in crate::hosted) fn of_text(text: &str) -> Result<Self, Errno> {
        let file = super::maps::memory()?;
        file.write_all_at(text.as_bytes(), 0).map_err(number)?;
        Ok(Self { file, position: Position::default(), text: Some(text.len()) })
    }

    /// Returns the length of a fixed text.
    pub(super) const fn text(&self) -> Option<usize> {
        self.text
    }

    pub(in crate::hosted) fn descriptor(&self) -> RawFd {
        self.file.as_raw_fd()
    }

    /// # Errors
    /// The errors of `lseek`.
    pub(in crate::hosted) fn seek(&self, me: &Thread, by: i64, whence: c_int) -> Result<i64, Errno> {
        let len = self.file.metadata().map_err(number)?.len();
        self.position.advance(me, |at| {
            let to = sought(at, len, by, whence)?;
            Ok((to, to.cast_unsigned()))
        })
    }

    pub(in crate::hosted) fn read_at(&self, into: &mut [u8], offset: u64) -> Result<usize, Errno> {
        self.file.read_at(into, offset).map_err(number)
    }
}

impl Object for RealFile {
    fn what(&self) -> &'static str {
        "a file of the real file system"
    }
    fn read(&self, me: &Thread, into: &mut [u8], _how: How) -> Result<usize, Errno> {
        self.position.advance(me, |at| self.read_at(into, at).map(|n| (n, at + n as u64)))
    }
    fn write(&self, _me: &Thread, _from: &[u8], _how: How) -> Result<usize, Errno> {
        Err(Errno(libc::EBADF))
    }
    fn can_be_polled(&self) -> bool {
        false
    }
}

/// An open directory of the real file system.
#[derive(Debug)]
pub(in crate::hosted) struct RealDirectory {
    path: String,
    entries: RefCell<Vec<(String, u8)>>,
    position: Position,
}

impl RealDirectory {
    pub(in crate::hosted) fn open(path: &str) -> Result<Self, Errno> {
        let mut entries = vec![];
        for entry in std::fs::read_dir(path).map_err(number)? {
            let entry = entry.map_err(number)?;
            let kind = entry.file_type().map_or(libc::DT_UNKNOWN, |kind| match kind {
                kind if kind.is_dir() => libc::DT_DIR,
                kind if kind.is_symlink() => libc::DT_LNK,
                _ => libc::DT_REG,
            });
            if let Ok(name) = entry.file_name().into_string() {
                entries.push((name, kind));
            }
        }
        entries.sort();
        Ok(Self { path: path.into(), entries: RefCell::new(entries), position: Position::default() })
    }

    /// Opens the list of the process's own descriptors.
    pub(in crate::hosted) fn of_descriptors(me: &Thread) -> Self {
        let numbers = me.life.descriptors.borrow().numbers();
        let entries = numbers.into_iter().map(|fd| (fd.to_string(), libc::DT_LNK)).collect();
        Self { path: NUMBERS.into(), entries: RefCell::new(entries), position: Position::default() }
    }

    /// Calls `f` with the position in the list of entries, and moves the position to the one that `f` returns.
    ///
    /// # Errors
    /// The error of `f`.
    pub(in crate::hosted) fn advance<T>(
        &self,
        me: &Thread,
        f: impl FnOnce(u64) -> Result<(T, u64), Errno>,
    ) -> Result<T, Errno> {
        self.position.advance(me, f)
    }

    pub(super) fn path(&self) -> &str {
        &self.path
    }

    /// Returns the names and types of the entries, sorted by name.
    pub(in crate::hosted) fn entries(&self) -> Vec<(String, u8)> {
        self.entries.borrow().clone()
    }
}

impl Object for RealDirectory {
    fn what(&self) -> &'static str {
        "a directory of the real file system"
    }
    fn read(&self, _me: &Thread, _into: &mut [u8], _how: How) -> Result<usize, Errno> {
        Err(Errno(libc::EISDIR))
    }
    fn can_be_polled(&self) -> bool {
        false
    }
}

fn number(error: io::Error) -> Errno {
    Errno::from(error)
}

/// Returns the metadata of a real path.
///
/// # Errors
/// The error of the operating system.
pub(super) fn stat(path: &str, follow: bool) -> Result<libc::stat64, Errno> {
    let path = CString::new(path).map_err(|_| Errno(libc::EINVAL))?;
    // SAFETY: all zeros are a valid value of the type.
    let mut seen: libc::stat64 = unsafe { std::mem::zeroed() };
    // SAFETY: the path ends with a zero, and the answer can be written.
    let got = unsafe {
        if follow { libc::stat64(path.as_ptr(), &raw mut seen) } else { libc::lstat64(path.as_ptr(), &raw mut seen) }
    };
    if got == 0 { Ok(seen) } else { Err(io::Error::last_os_error().into()) }
}

/// Returns the metadata of a real open file.
///
/// # Errors
/// The error of the operating system.
pub(super) fn stat_of(fd: RawFd) -> Result<libc::stat64, Errno> {
    // SAFETY: all zeros are a valid value of the type.
    let mut seen: libc::stat64 = unsafe { std::mem::zeroed() };
    // SAFETY: the answer can be written.
    let got = unsafe { libc::fstat64(fd, &raw mut seen) };
    if got == 0 { Ok(seen) } else { Err(io::Error::last_os_error().into()) }
}
