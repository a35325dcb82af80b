//! Support for files that are mapped into memory. Loads and stores access the page cache and take no time.
//!
//! A store may be lost at a power loss, as any write. Loads and stores must never fail: they cannot return EIO or
//! ENOSPC.

use std::ops::Range;

use tumult_base::Time;

use super::Disk;
use super::error::DiskError;
use super::memory::Memory;
use super::nodes::NodeId;
use super::op::Fd;
use super::pages::PAGE;

impl Disk {
    /// Opens another descriptor for an open file, for reading and writing. It keeps the file alive while it is mapped.
    pub fn keep(&mut self, fd: Fd) -> Result<Fd, DiskError> {
        self.on(fd, "map", |d| d.below_mut().reopen(fd))
    }

    /// Reads from the page cache, and fills the rest of `into` with zeros. Returns how many bytes belong to the file.
    pub fn load(&mut self, ino: u64, offset: u64, into: &mut [u8]) -> usize {
        into.fill(0);
        let below = self.device().below();
        let content = below.by_ino(ino).and_then(|id| below.content(id).ok());
        content.map_or(0, |content| content.read_at(offset, into))
    }

    /// Returns the numbers of the pages in `range` that have data. The others are holes.
    pub fn data_pages(&mut self, ino: u64, range: Range<u64>) -> Vec<u64> {
        let below = self.device().below();
        let content = below.by_ino(ino).and_then(|id| below.content(id).ok());
        content.map_or_else(Vec::new, |content| content.data_pages(range))
    }

    /// Returns the parts of `range` that are within the file and not in holes. A file can be far longer than its data.
    pub fn data_ranges(&mut self, fd: Fd, range: Range<u64>) -> Result<Vec<Range<u64>>, DiskError> {
        let file = self.metadata_of(fd)?;
        let (from, to) = (range.start.min(file.len), range.end.min(file.len));
        let pages = self.data_pages(file.ino, from / PAGE..to.div_ceil(PAGE));
        let runs = pages.chunk_by(|a, b| a + 1 == *b);
        let ranges = runs.map(|run| from.max(run[0] * PAGE)..to.min((run[run.len() - 1] + 1) * PAGE));
        Ok(ranges.filter(|range| !range.is_empty()).collect())
    }

    /// Writes to the page cache, up to the end of the file. Has no effect if the file no longer exists.
    pub fn store(&mut self, ino: u64, offset: u64, bytes: &[u8], now: Time) {
        let below = self.device().below_mut();
        if let Some(id) = below.by_ino(ino) {
            below.store(id, offset, bytes, now);
        }
    }
}

impl Memory {
    /// Returns the file or directory with this inode number.
    fn by_ino(&self, ino: u64) -> Option<NodeId> {
        let found = self.nodes.iter().position(|node| node.as_ref().is_some_and(|node| node.ino == ino))?;
        Some(NodeId(found as u32))
    }
}
