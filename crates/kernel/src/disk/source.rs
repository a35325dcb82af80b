//! Descriptions of the files outside the simulation, which a disk imports.

use std::fmt::Debug;

use super::attributes::Owner;

/// The files outside the simulation, by their absolute paths.
pub trait Source {
    /// Describes the file at `path`, if there is one.
    fn entry(&self, path: &str) -> Option<Imported>;
    /// Returns the names in a directory, sorted.
    fn names(&self, path: &str) -> Vec<String>;
    /// Returns the real file with the bytes of the regular file at `path`.
    fn real_path(&self, path: &str) -> String;
}

/// The files that describe the machine. As in a container, a [`RootSource`] leaves them to the simulation.
pub const GENERATED_FILES: [&str; 4] = ["/etc/hostname", "/etc/hosts", "/etc/mtab", "/etc/resolv.conf"];

/// A source that is the whole file system of a machine, such as a container image with its mounts.
pub trait RootSource: Source + Debug {
    /// Returns whether a path without links or dots lies in a mount that refuses changes.
    fn is_read_only(&self, path: &str) -> bool;
    /// Returns whether it lies in a mount whose files cannot be executed.
    fn forbids_programs(&self, path: &str) -> bool;
    /// Returns the path of the innermost mount in which it lies.
    fn mount_point(&self, path: &str) -> &str;
    /// Returns the directories that are empty at each start of the machine.
    fn temporary_directories(&self) -> Vec<&str>;
    /// Returns whether a start removes the file at a path in such a directory. It keeps the mounts there.
    fn is_temporary(&self, path: &str) -> bool;
}

/// A file of a [`Source`].
#[derive(Debug, PartialEq, Eq)]
pub struct Imported {
    /// Its type.
    pub kind: ImportedKind,
    /// Its permissions.
    pub mode: u16,
    /// Its owner, unless that is the user of the machine.
    pub owner: Option<Owner>,
    /// The time of its last change in nanoseconds since the Unix epoch, unless that is the start of the run.
    pub modified_ns: Option<i64>,
    /// Its names, if it has several.
    pub hard_links: Option<HardLinks>,
}

/// The type of an [`Imported`] file.
#[derive(Debug, PartialEq, Eq)]
pub enum ImportedKind {
    /// A directory.
    Directory,
    /// A regular file.
    File {
        /// Its length in bytes.
        len: u64,
    },
    /// A symbolic link with this target.
    Link(String),
    /// A named pipe.
    Pipe,
}

/// The names of one file in a [`Source`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct HardLinks {
    /// A number that all of them share.
    pub file: u32,
    /// Their number, which is at least 2.
    pub count: u32,
}

impl Imported {
    /// A directory of the machine's user.
    pub const DIRECTORY: Self = Self::new(ImportedKind::Directory, 0o755);

    /// Describes a file of the machine's user with a single name.
    pub const fn new(kind: ImportedKind, mode: u16) -> Self {
        Self { kind, mode, owner: None, modified_ns: None, hard_links: None }
    }
}
