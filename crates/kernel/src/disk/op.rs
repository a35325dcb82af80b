//! Types for disk operations: descriptors, open options, metadata, and the keys of random draws.

use tumult_base::Time;

use super::error::Cause;

/// The descriptor of an open file or directory. It is invalid after it was closed, and after the end of its
/// incarnation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Fd {
    pub(super) slot: u32,
    pub(super) serial: u32,
}

/// The options for opening a file, as in [`std::fs::OpenOptions`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "these are the six flags that std has")]
pub struct OpenOptions {
    /// Whether the file can be read.
    pub read: bool,
    /// Whether the file can be written.
    pub write: bool,
    /// Whether each write goes to the end of the file.
    pub append: bool,
    /// Whether an existing file is emptied.
    pub truncate: bool,
    /// Whether a missing file is created.
    pub create: bool,
    /// Whether the file is created, and must not exist.
    pub create_new: bool,
}

impl OpenOptions {
    pub(super) const fn writes(self) -> bool {
        self.write || self.append
    }

    pub(super) const fn creates(self) -> bool {
        self.create || self.create_new
    }

    /// Rejects the combinations that std rejects.
    pub(super) const fn check(self) -> Result<(), Cause> {
        let nothing = !self.read && !self.writes();
        let useless = (self.truncate || self.creates()) && !self.writes();
        let torn = self.append && self.truncate && !self.create_new;
        if nothing || useless || torn { Err(Cause::Invalid) } else { Ok(()) }
    }
}

/// The metadata of a file or directory.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Metadata {
    /// The inode number, which is unique on its disk and never reused.
    pub ino: u64,
    /// Whether this is a directory.
    pub is_dir: bool,
    /// The length in bytes.
    pub len: u64,
    /// The space that it uses in bytes.
    pub charged: u64,
    /// The time of the last change.
    pub modified: Time,
    /// The time of the creation.
    pub created: Time,
    /// The number of its names; 0 if it was removed and is only open.
    pub nlink: u32,
    /// The permissions that programs have set. The disk does not enforce them.
    pub mode: u16,
    /// The owner, unless that is the user of the machine.
    pub owner: Option<super::Owner>,
    /// The access and modification times that a program has set, in nanoseconds since the Unix epoch. The next write
    /// clears them.
    pub set_times: Option<(i64, i64)>,
}

impl Metadata {
    /// Returns the type of a special file, which is in the upper bits of the mode; 0 for other files and directories.
    pub const fn special(&self) -> u16 {
        self.mode & 0o170_000
    }

    /// Returns whether this is a symbolic link.
    pub const fn is_symlink(&self) -> bool {
        self.special() == 0o120_000
    }

    /// Returns whether this is a named pipe.
    pub const fn is_fifo(&self) -> bool {
        self.special() == 0o010_000
    }
}

/// The metadata that a sync of a file covers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Synced {
    /// All, as with `fsync`. On ext4, that includes its renames and links.
    All,
    /// Only that which is needed to read the data, as with `fdatasync`.
    Data,
}

/// The classes of operations. Operations are numbered per class and file, so an additional read does not change the
/// outcome of writes, and operations on one file do not change those on others.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Class {
    /// Reads of data.
    Read,
    /// Changes of data, names or attributes.
    Write,
    /// Syncs of files and directories.
    Sync,
    /// Lookups of names and metadata.
    Look,
}

/// The target of an operation, which provides the key for its random draws.
#[derive(Clone, Copy, Debug)]
pub enum At<'a> {
    /// An open file.
    File(Fd),
    /// A directory.
    Dir(&'a str),
    /// An entry of a directory, by its path.
    Entry(&'a str),
}

/// The kinds of operations, as the trace numbers them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u32)]
pub enum Action {
    /// A file is opened.
    Open = 0,
    /// Data is read.
    Read = 1,
    /// Data is written.
    Write = 2,
    /// A file is truncated or extended.
    SetLen = 3,
    /// A file is made durable.
    Sync = 4,
    /// Metadata is read.
    Metadata = 5,
    /// A directory is created.
    CreateDir = 6,
    /// A directory is listed.
    ReadDir = 7,
    /// The entries of a directory are made durable.
    SyncDir = 8,
    /// A file or directory is renamed.
    Rename = 9,
    /// A name of a file is removed.
    RemoveFile = 10,
    /// A directory is removed.
    RemoveDir = 11,
    /// A fault was applied or ended.
    Change = 12,
    /// A file gets a further name.
    HardLink = 13,
    /// The disk is copied.
    Snapshot = 14,
    /// The disk is replaced by a copy.
    Restore = 15,
    /// Permissions or times are set.
    SetAttributes = 16,
    /// Space is allocated for a file.
    Allocate = 17,
    /// A symbolic link or another special file is created.
    CreateSpecial = 18,
}

impl Action {
    pub(super) const fn class(self) -> Class {
        match self {
            Self::Read => Class::Read,
            Self::Write
            | Self::SetLen
            | Self::CreateDir
            | Self::CreateSpecial
            | Self::Rename
            | Self::HardLink
            | Self::RemoveFile
            | Self::RemoveDir
            | Self::SetAttributes
            | Self::Allocate => Class::Write,
            Self::Sync | Self::SyncDir => Class::Sync,
            Self::Open | Self::Metadata | Self::ReadDir | Self::Change | Self::Snapshot | Self::Restore => Class::Look,
        }
    }
}
