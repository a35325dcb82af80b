//! The flags of `open`.

use std::ffi::c_int;

use tumult_kernel::disk::{Last, Synced};

/// The flags of `open`.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Flags(pub(crate) c_int);

impl Flags {
    pub(crate) const fn has(self, flags: c_int) -> bool {
        self.0 & flags == flags
    }

    /// Returns what each write makes durable.
    pub(crate) fn synced(self) -> Option<Synced> {
        self.has(libc::O_DSYNC).then_some(if self.has(libc::O_SYNC) { Synced::All } else { Synced::Data })
    }

    pub(super) const fn reads(self) -> bool {
        self.0 & libc::O_ACCMODE != libc::O_WRONLY && !self.has(libc::O_PATH)
    }

    pub(crate) const fn writes(self) -> bool {
        self.0 & libc::O_ACCMODE != libc::O_RDONLY && !self.has(libc::O_PATH)
    }

    /// Returns the permissions that an existing file must give.
    pub(crate) const fn access(self) -> c_int {
        (if self.reads() { libc::R_OK } else { 0 })
            | if self.writes() || self.has(libc::O_TRUNC) { libc::W_OK } else { 0 }
    }

    /// Returns the flags without those that `O_PATH` disables.
    pub(crate) const fn effective(self) -> Self {
        const WITH_PATH: c_int = libc::O_PATH | libc::O_CLOEXEC | libc::O_DIRECTORY | libc::O_NOFOLLOW;
        if self.has(libc::O_PATH) { Self(self.0 & WITH_PATH) } else { self }
    }

    /// Returns the treatment of a symbolic link at the end of the path.
    pub(crate) const fn last(self) -> Last {
        match self.effective() {
            flags if flags.has(libc::O_CREAT | libc::O_EXCL) => Last::Entry,
            flags if flags.has(libc::O_NOFOLLOW) => Last::Kept,
            _ => Last::Followed,
        }
    }
}
