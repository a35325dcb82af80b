//! The number of open files and sockets of a process, and its limit.

/// The default limit of Linux (`RLIMIT_NOFILE`).
const LIMIT: u32 = 1024;

/// Counts the open descriptors of a process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Descriptors {
    open: u32,
    most: u32,
    limit: u32,
    refused: u64,
}

impl Default for Descriptors {
    fn default() -> Self {
        Self { open: 0, most: 0, limit: LIMIT, refused: 0 }
    }
}

impl Descriptors {
    /// Opens a descriptor. Returns `false` and changes nothing if the limit is reached; the caller then reports
    /// `EMFILE`.
    pub const fn open(&mut self) -> bool {
        let fits = self.has_room();
        if fits {
            self.open += 1;
            if self.open > self.most {
                self.most = self.open;
            }
        }
        fits
    }

    /// Returns whether another descriptor may be opened, and counts a refusal if not.
    pub const fn has_room(&mut self) -> bool {
        let fits = self.open < self.limit;
        if !fits {
            self.refused += 1;
        }
        fits
    }

    /// Returns the number of open descriptors.
    pub const fn count(&self) -> u32 {
        self.open
    }

    /// Returns the most descriptors that any incarnation had open at once.
    pub const fn most(&self) -> u32 {
        self.most
    }

    /// Closes a descriptor.
    pub const fn close(&mut self) {
        self.open = self.open.saturating_sub(1);
    }

    /// Closes all descriptors, because the process has ended. The limit stays.
    pub(crate) const fn clear(&mut self) {
        self.open = 0;
    }

    /// Sets the limit and returns the former one. Descriptors beyond the new limit stay open.
    pub const fn set_limit(&mut self, limit: u32) -> u32 {
        std::mem::replace(&mut self.limit, limit)
    }

    /// Returns the maximum number of open descriptors.
    pub const fn limit(&self) -> u32 {
        self.limit
    }

    /// Returns how many attempts to open a descriptor were refused.
    pub const fn refused(&self) -> u64 {
        self.refused
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn opening_beyond_the_limit_is_refused_and_counted() {
        let mut fds = Descriptors::default();
        assert_eq!(fds.set_limit(2), LIMIT);
        assert!(fds.open() && fds.open() && !fds.open());
        fds.close();
        assert!(fds.open() && !fds.open());
        assert_eq!(fds.refused(), 2);
        fds.set_limit(1);
        fds.close();
        assert!(!fds.open(), "one descriptor is still open");
        fds.clear();
        fds.close();
        assert!(fds.open());
        assert_eq!(fds.limit(), 1);
    }
}
