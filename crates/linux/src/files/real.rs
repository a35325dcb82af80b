//! The files of the real file system that unmodified programs can read, and other files that are not on their disk.

use std::cell::RefCell;
use std::ffi::{CString, c_int};
use std::fs::File;
use std::io::{self, Read as _};
use std::os::fd::{AsRawFd, RawFd};
use std::os::unix::fs::FileExt;
use std::sync::LazyLock;

use super::MemoryFile;
use super::names;
use super::position::Position;
use super::seek_target;
use super::system::{self, Node};
use crate::errno::Errno;
use crate::memory::zeroed;
use crate::object::{Object, WaitMode};
use crate::thread::{Thread, me};
use tumult_base::OrderBy;
use tumult_interpose::{for_each_mapping, is_in_image};

/// Real directories and files: certificates and time zones, which are data that programs need and which are mostly the
/// same everywhere. Files that describe the machine (names, addresses, users, its own time zone) are not on the list.
pub(super) const LISTED: &[&str] = &[
    "/etc/ssl",
    "/etc/pki",
    "/etc/ca-certificates",
    "/etc/ca-certificates.conf",
    "/usr/lib/ssl",
    "/usr/local/share/ca-certificates",
    "/usr/share/ca-certificates",
    "/usr/share/zoneinfo",
];

/// Returns the path of the program itself, which backtraces need.
pub(crate) fn executable() -> &'static str {
    static PATH: LazyLock<String> = LazyLock::new(|| {
        let path = std::env::current_exe().ok().and_then(|path| path.into_os_string().into_string().ok());
        path.unwrap_or_default()
    });
    &PATH
}

/// The list of the memory mappings.
pub(super) const MAPS: &str = "/proc/self/maps";

/// Returns the real list of mappings that programs can access, for backtraces. It lacks the images of processes with their
/// own statics, because their number depends on earlier runs.
fn maps() -> io::Result<String> {
    let mut shown = String::new();
    for_each_mapping(&mut |mapping| {
        if &mapping.permissions != b"---p" && !is_in_image(mapping.addresses.start) {
            shown.push_str(&String::from_utf8_lossy(mapping.line));
        }
    })?;
    Ok(shown)
}

/// Returns whether a path without dots leads to a real file.
pub(super) fn is_listed(path: &str) -> bool {
    let within =
        |listed: &&str| path.strip_prefix(*listed).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'));
    LISTED.iter().any(within) || path == executable()
}

/// An open file that is not on the disk. Only one in memory can be changed.
#[derive(Debug)]
pub(crate) struct RealFile {
    pub(super) path: String,
    pub(super) source: Source,
    position: Position,
}

#[derive(Debug)]
pub(super) enum Source {
    Real(File),
    /// A fixed text of this length, in an anonymous file that can be mapped.
    Text(File, usize),
    Memory(MemoryFile),
    /// A file of `/proc` or `/sys`, with its text. As on Linux, each read at the start generates it again.
    System(Node, RefCell<Vec<u8>>),
}

impl RealFile {
    fn new(path: &str, source: Source) -> Self {
        Self { path: path.to_owned(), source, position: Position::default() }
    }

    /// Opens a real file for reading.
    ///
    /// # Errors
    /// The error of the operating system.
    pub(crate) fn open(path: &str) -> Result<Self, Errno> {
        if path == MAPS {
            let remote = me().and_then(|me| me.process.remote.as_ref());
            return Self::of_text(path, &remote.map_or_else(maps, |remote| remote.mappings())?);
        }
        Ok(Self::new(path, Source::Real(File::open(names::to_real(path))?)))
    }

    /// Opens a fixed text like a file.
    ///
    /// # Errors
    /// When the operating system cannot provide the memory.
    pub(crate) fn of_text(path: &str, text: &str) -> Result<Self, Errno> {
        let file = super::memory_file()?;
        file.write_all_at(text.as_bytes(), 0)?;
        Ok(Self::new(path, Source::Text(file, text.len())))
    }

    pub(crate) fn of_memory(path: &str, memory: MemoryFile) -> Self {
        Self::new(path, Source::Memory(memory))
    }

    pub(crate) fn write_at(&self, from: &[u8], offset: u64) -> Result<usize, Errno> {
        let Source::Memory(MemoryFile { file, .. }) = &self.source else { return Err(Errno(libc::EBADF)) };
        Ok(file.write_at(from, offset)?)
    }

    /// Opens a file of `/proc` or `/sys`.
    pub(crate) fn of_system(path: &str, node: Node) -> Self {
        Self::new(path, Source::System(node, RefCell::default()))
    }

    /// Returns the real descriptor, for a mapping.
    ///
    /// # Errors
    /// ENODEV for a file of `/proc` or `/sys`.
    pub(crate) fn descriptor(&self) -> Result<RawFd, Errno> {
        match &self.source {
            Source::Real(file) | Source::Text(file, _) | Source::Memory(MemoryFile { file, .. }) => {
                Ok(file.as_raw_fd())
            }
            Source::System(..) => Err(Errno(libc::ENODEV)),
        }
    }

    /// # Errors
    /// The errors of `lseek`.
    pub(crate) fn seek(&self, me: &Thread, by: i64, whence: c_int) -> Result<i64, Errno> {
        let len = match &self.source {
            Source::Real(file) | Source::Text(file, _) | Source::Memory(MemoryFile { file, .. }) => {
                file.metadata()?.len()
            }
            Source::System(..) => 0,
        };
        self.position.advance(me, |at| {
            let to = seek_target(at, len, by, whence)?;
            Ok((to, to.cast_unsigned()))
        })
    }

    pub(crate) fn read_at(&self, into: &mut [u8], offset: u64) -> Result<usize, Errno> {
        match &self.source {
            Source::Real(file) | Source::Text(file, _) | Source::Memory(MemoryFile { file, .. }) => {
                file.read_at(into, offset).map_err(Errno::from)
            }
            Source::System(node, text) => {
                if offset == 0 || text.borrow().is_empty() {
                    text.replace(me().and_then(|me| node.text(me)).ok_or(Errno(libc::ESRCH))?);
                }
                Ok(text.borrow().get(offset as usize..).unwrap_or_default().read(into)?)
            }
        }
    }
}

impl Object for RealFile {
    fn what(&self) -> &'static str {
        "a file of the real file system"
    }
    fn path(&self) -> Option<String> {
        Some(self.path.clone())
    }
    fn read(&self, me: &Thread, into: &mut [u8], _how: WaitMode) -> Result<usize, Errno> {
        self.position.advance(me, |at| self.read_at(into, at).map(|n| (n, at + n as u64)))
    }
    fn write(&self, me: &Thread, from: &[u8], _how: WaitMode) -> Result<usize, Errno> {
        self.position.advance(me, |at| self.write_at(from, at).map(|n| (n, at + n as u64)))
    }
    fn close_one(&self, pid: libc::pid_t) {
        if let Source::Memory(memory) = &self.source {
            memory.unlock(Some(pid));
        }
    }
    fn close(&self) {
        if let Source::Memory(memory) = &self.source {
            memory.unlock(None);
        }
    }
    fn may_interleave(&self) -> bool {
        !matches!(self.source, Source::Text(..))
    }
    fn can_be_polled(&self) -> bool {
        false
    }
}

/// An open directory of the real file system, of `/proc` or of `/sys`.
#[derive(Debug)]
pub(crate) struct RealDirectory {
    path: String,
    entries: Vec<(String, u8)>,
    position: Position,
}

impl RealDirectory {
    pub(crate) fn open(path: &str) -> Result<Self, Errno> {
        let mut entries = vec![];
        for entry in std::fs::read_dir(names::to_real(path))? {
            let entry = entry?;
            let kind = entry.file_type().map_or(libc::DT_UNKNOWN, |kind| match kind {
                kind if kind.is_dir() => libc::DT_DIR,
                kind if kind.is_symlink() => libc::DT_LNK,
                _ => libc::DT_REG,
            });
            entries.push((names::from_real(entry.file_name()), kind));
        }
        entries.order();
        Ok(Self { path: path.into(), entries, position: Position::default() })
    }

    /// Opens a directory of `/proc` or `/sys`.
    pub(crate) fn of_system(me: &Thread, path: &str) -> Self {
        let entries = system::entries(me, path).into_iter().map(|(name, node)| (name, node.kind())).collect();
        Self { path: path.into(), entries, position: Position::default() }
    }

    /// Calls `f` with the position in the list of entries, and moves the position to the one that `f` returns.
    ///
    /// # Errors
    /// The error of `f`.
    pub(crate) fn advance<T>(&self, me: &Thread, f: impl FnOnce(u64) -> Result<(T, u64), Errno>) -> Result<T, Errno> {
        self.position.advance(me, f)
    }

    /// Returns whether the directory belongs to `/proc` or `/sys`.
    pub(super) fn is_of_system(&self) -> bool {
        matches!(self.path.split('/').nth(1), Some("" | "proc" | "sys") | None)
    }

    pub(crate) fn path(&self) -> &str {
        &self.path
    }

    /// Returns the names and types of the entries, sorted by name.
    pub(crate) fn entries(&self) -> Vec<(String, u8)> {
        self.entries.clone()
    }
}

impl Object for RealDirectory {
    fn what(&self) -> &'static str {
        "a directory of the real file system"
    }
    fn path(&self) -> Option<String> {
        Some(self.path.clone())
    }
    fn read(&self, _me: &Thread, _into: &mut [u8], _how: WaitMode) -> Result<usize, Errno> {
        Err(Errno(libc::EISDIR))
    }
    fn can_be_polled(&self) -> bool {
        false
    }
}

/// Returns the metadata of a real path.
///
/// # Errors
/// The error of the operating system.
pub(super) fn stat(path: &str, follow: bool) -> Result<libc::stat64, Errno> {
    let path = CString::new(names::to_bytes(path)).map_err(|_| Errno(libc::EINVAL))?;
    let mut status = zeroed::<libc::stat64>();
    // SAFETY: the path ends with a zero, and `status` is a local of the type that the call writes.
    let got = unsafe {
        if follow {
            libc::stat64(path.as_ptr(), &raw mut status)
        } else {
            libc::lstat64(path.as_ptr(), &raw mut status)
        }
    };
    if got == 0 { Ok(status) } else { Err(io::Error::last_os_error().into()) }
}

/// Returns the metadata of a real open file.
///
/// # Errors
/// The error of the operating system.
pub(super) fn stat_of(fd: RawFd) -> Result<libc::stat64, Errno> {
    let mut status = zeroed::<libc::stat64>();
    // SAFETY: `status` is a local of the type that the call writes.
    let got = unsafe { libc::fstat64(fd, &raw mut status) };
    if got == 0 { Ok(status) } else { Err(io::Error::last_os_error().into()) }
}
