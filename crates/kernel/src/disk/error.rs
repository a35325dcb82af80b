//! Errors of disk operations: a Linux errno, the operation and the path.

use std::fmt;
use std::io;

/// The reason that an operation failed. The numbers are those of Linux on every system, because traces and unmodified
/// programs use them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(i32)]
pub(crate) enum Cause {
    /// EPERM: a directory cannot have several names.
    NotPermitted = 1,
    /// ENOENT
    NotFound = 2,
    /// EIO
    Io = 5,
    /// EBADF: the descriptor is closed, belongs to an earlier incarnation, or was not opened for this operation.
    BadDescriptor = 9,
    /// EBUSY: the root directory cannot be moved or removed.
    Busy = 16,
    /// EEXIST
    Exists = 17,
    /// ENOTDIR
    NotDirectory = 20,
    /// EISDIR
    IsDirectory = 21,
    /// EINVAL
    Invalid = 22,
    /// EMFILE: the process has reached its limit of open files.
    TooManyOpen = 24,
    /// EFBIG: beyond the largest offset, 2^63 - 1.
    TooLarge = 27,
    /// ENOSPC
    NoSpace = 28,
    /// EROFS
    ReadOnly = 30,
    /// ENOTEMPTY
    NotEmpty = 39,
    /// ELOOP
    Loop = 40,
}

impl Cause {
    /// Returns the kind that std uses for this error, or `None` where std has no stable kind and programs check the
    /// number.
    const fn kind(self) -> Option<io::ErrorKind> {
        Some(match self {
            Self::NotPermitted => io::ErrorKind::PermissionDenied,
            Self::NotFound => io::ErrorKind::NotFound,
            Self::Busy => io::ErrorKind::ResourceBusy,
            Self::Exists => io::ErrorKind::AlreadyExists,
            Self::NotDirectory => io::ErrorKind::NotADirectory,
            Self::IsDirectory => io::ErrorKind::IsADirectory,
            Self::Invalid => io::ErrorKind::InvalidInput,
            Self::TooLarge => io::ErrorKind::FileTooLarge,
            Self::NoSpace => io::ErrorKind::StorageFull,
            Self::ReadOnly => io::ErrorKind::ReadOnlyFilesystem,
            Self::NotEmpty => io::ErrorKind::DirectoryNotEmpty,
            Self::Io | Self::TooManyOpen | Self::BadDescriptor | Self::Loop => return None,
        })
    }

    const fn text(self) -> &'static str {
        match self {
            Self::NotPermitted => "operation not permitted",
            Self::NotFound => "no such file or directory",
            Self::Io => "input/output error",
            Self::BadDescriptor => "bad file descriptor",
            Self::Busy => "device or resource busy",
            Self::Exists => "file exists",
            Self::NotDirectory => "not a directory",
            Self::IsDirectory => "is a directory",
            Self::Invalid => "invalid argument",
            Self::TooLarge => "file too large",
            Self::NoSpace => "no space left on device",
            Self::ReadOnly => "read-only file system",
            Self::TooManyOpen => "too many open files",
            Self::NotEmpty => "directory not empty",
            Self::Loop => "too many levels of symbolic links",
        }
    }
}

/// An error from a simulated disk, with the operation, the path and the errno.
///
/// For model processes, it is the inner error of an [`io::Error`] with the kind that std uses.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DiskError {
    pub(super) cause: Cause,
    what: &'static str,
    path: Box<str>,
}

impl DiskError {
    pub(crate) fn new(cause: Cause, what: &'static str, path: &str) -> Self {
        Self { cause, what, path: path.into() }
    }

    /// Returns the errno that Linux returns in this case.
    pub const fn errno(&self) -> i32 {
        self.cause as i32
    }

    /// Returns the path as the program passed it. For an open file, this is the path by which it was opened.
    pub fn path(&self) -> &str {
        &self.path
    }
}

impl fmt::Display for DiskError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { cause, what, path } = self;
        write!(f, "failed to {what} `{path}`: {} (os error {})", cause.text(), *cause as i32)
    }
}

impl std::error::Error for DiskError {}

impl From<DiskError> for io::Error {
    /// Converts the error. EIO, EMFILE, EBADF and ELOOP have no stable [`io::ErrorKind`], and programs recognise them by
    /// `raw_os_error()`, so they are converted to a plain OS error without the path. All others keep their message.
    fn from(error: DiskError) -> Self {
        match error.cause.kind() {
            Some(kind) => Self::new(kind, error),
            None => Self::from_raw_os_error(error.errno()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn disk_error_message_names_the_operation_and_the_path() {
        let e = DiskError::new(Cause::NoSpace, "write to", "/wal/log");
        assert_eq!(e.to_string(), "failed to write to `/wal/log`: no space left on device (os error 28)");
        let e = io::Error::from(e);
        assert_eq!(e.kind(), io::ErrorKind::StorageFull);
        assert!(e.to_string().contains("/wal/log"));
    }

    #[test]
    fn eio_keeps_its_errno() {
        let e = io::Error::from(DiskError::new(Cause::Io, "sync", "/wal/log"));
        assert_eq!(e.raw_os_error(), Some(5));
    }

    /// Compares the numbers and kinds with those of the real system.
    #[cfg(target_os = "linux")]
    #[test]
    fn error_kinds_match_the_real_errno() {
        use Cause::{
            BadDescriptor, Busy, Exists, Invalid, Io, IsDirectory, NoSpace, NotDirectory, NotEmpty, NotFound,
            NotPermitted, ReadOnly, TooLarge, TooManyOpen,
        };
        let kinds = [NotFound, Busy, Exists, NotDirectory, IsDirectory, Invalid, TooLarge, NoSpace, NotEmpty];
        for cause in kinds.into_iter().chain([NotPermitted, ReadOnly]) {
            assert_eq!(cause.kind(), Some(io::Error::from_raw_os_error(cause as i32).kind()), "{cause:?}");
        }
        let texts =
            [Io, BadDescriptor, NotFound, Busy, NoSpace, TooLarge, NotEmpty, NotPermitted, ReadOnly, TooManyOpen];
        for cause in texts.into_iter().chain([Cause::Loop]) {
            let real = io::Error::from_raw_os_error(cause as i32).to_string().to_lowercase();
            assert!(real.starts_with(cause.text()), "{cause:?}: {real}");
        }
    }
}
