//! Tests of the whole disk: against a reference model (`oracle.rs`), and as programs use it.

mod attributes;
mod crash;
mod facade;
mod failed_sync;
mod links;
mod mapped;
mod models;
mod oracle;
mod reference;
mod script;
mod states;
mod wal;

use super::{Disk, DiskError, Fd, OpenOptions};
use tumult_base::Time;

/// Opens a file for reading and writing, and creates it if it is missing.
pub(super) const CREATE: OpenOptions =
    OpenOptions { read: true, write: true, append: false, truncate: false, create: true, create_new: false };

/// Opens a file for reading.
pub(super) const READ: OpenOptions =
    OpenOptions { read: true, write: false, append: false, truncate: false, create: false, create_new: false };

impl Disk {
    /// Writes at the end of the file.
    fn append(&mut self, fd: Fd, data: &[u8], now: Time) -> Result<usize, DiskError> {
        let end = self.len(fd)?;
        self.write_at(fd, end, data, now)
    }
}
