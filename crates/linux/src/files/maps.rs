//! Shared memory mappings of files. All mappings of the same part of a file use the same real pages.
//!
//! The pages belong to a real anonymous file in memory, which is filled from the simulated file. On Linux, stored data
//! is in the page cache at once. Here it is copied to the simulated file later, which no program can observe: before a
//! call reads the file, at `msync` and the other syncs, at `munmap`, and when the process ends in any way other than a
//! power loss. So a kill keeps all stored data. A power loss keeps what was synced. Of the rest, it loses everything
//! that was not yet copied to the file, and tears the copied data like other writes. Data written by calls is in the
//! pages at once.
//!
//! May: lose at a power loss any data stored since the last sync.
//!
//! Must never: change the length of the file, or copy data to the file from a mapping that is not writable.
//!
//! Costs depend on the pages that contain data, not on the size of a mapping: databases map terabytes.
//!
//! Not modelled: SIGBUS past the end of the file. Pages there read as zeros, and data stored in them is lost.

use std::fs::File;
use std::ops::Range;
use std::os::fd::{AsRawFd, RawFd};
use std::os::unix::fs::FileExt;

use libc::pid_t;

use super::memory_file;
use super::page_set::PageSet;
use crate::errno::Errno;
use tumult_base::{ProcessId, VecMap};
use tumult_kernel::disk::{Action, At, Fd};
use tumult_kernel::world::World;
use tumult_runtime::runtime;

/// The unit in which data is copied. The size of a real page is a multiple of it.
pub(crate) const PAGE: u64 = 4096;
/// Maximum number of real files that a machine keeps open only for snapshots.
const KEPT_MAX: usize = 16;

/// A range of a process's memory to which a part of a file, or of shared anonymous memory, is mapped.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Region {
    pub(crate) owner: pid_t,
    pub(crate) address: usize,
    pub(crate) len: usize,
    /// The number of the file, or one from [`Maps::next_anonymous`].
    pub(crate) ino: u64,
    pub(crate) offset: u64,
    /// Whether its file of the disk was open for writing. Otherwise `msync` does nothing, as on Linux.
    pub(crate) can_sync: bool,
}

impl Region {
    fn overlaps(&self, owner: pid_t, address: usize, len: usize) -> bool {
        self.owner == owner && self.address < address.saturating_add(len) && address < self.address + self.len
    }
}

/// The real pages of a mapped file.
#[derive(Debug)]
struct Pages {
    /// Keeps the simulated file open, even after it was removed.
    disk_fd: Fd,
    real: File,
    /// Numbers of the pages that were mapped, and then filled with the data of the file.
    filled: PageSet,
    writable: bool,
}

/// The shared mappings of all processes of a machine.
#[derive(Debug)]
pub(crate) struct Maps {
    process: ProcessId,
    regions: Vec<Region>,
    pages: VecMap<u64, Pages>,
    /// The real files behind other shared memory, through which a snapshot restores it.
    kept: Vec<(u64, File)>,
    /// The last number of anonymous memory. These count down from above those of all files.
    anonymous: u64,
}

impl Maps {
    pub(super) fn new(process: ProcessId) -> Self {
        Self { process, regions: vec![], pages: VecMap::new(), kept: vec![], anonymous: u64::MAX }
    }

    /// Returns a number for new shared memory that belongs to no file.
    pub(crate) const fn next_anonymous(&mut self) -> u64 {
        self.anonymous -= 1;
        self.anonymous
    }

    /// Keeps the real file of shared memory open while it is mapped, unless too many are.
    pub(crate) fn keep_open(&mut self, ino: u64, real: &File) {
        if self.kept.len() < KEPT_MAX && self.kept.iter().all(|(known, _)| *known != ino) {
            self.kept.extend(real.try_clone().map(|real| (ino, real)));
        }
    }

    /// Returns the number of mappings of a file or of anonymous memory.
    pub(crate) fn count(&self, ino: u64) -> usize {
        self.regions.iter().filter(|region| region.ino == ino).count()
    }

    /// Gives a new child the mappings of its parent.
    pub(crate) fn inherit(&mut self, parent: pid_t, child: pid_t) {
        let inherited = self.within(parent, 0, usize::MAX);
        self.regions.extend(inherited.into_iter().map(|region| Region { owner: child, ..region }));
    }

    pub(crate) fn remove_all(&mut self, owner: pid_t) {
        self.remove(owner, 0, usize::MAX);
    }

    /// Closes all real files after the end of the machine, and copies nothing.
    pub(crate) fn clear(&mut self) {
        *self = Self::new(self.process);
    }

    /// Returns whether a file is mapped. Other files cost only this lookup.
    fn is_mapped(&self, ino: u64) -> bool {
        !self.pages.is_empty() && self.pages.contains_key(&ino)
    }

    /// Fills the pages for a part of a simulated file. Returns the real file to map.
    ///
    /// # Errors
    /// When the operating system cannot provide the memory.
    pub(crate) fn prepare(
        &mut self,
        (ino, fd): (u64, Fd),
        offset: u64,
        len: u64,
        writable: bool,
    ) -> Result<RawFd, Errno> {
        if !self.is_mapped(ino) {
            let real = memory_file()?;
            let disk_fd = runtime::with(|w| w.disks.get_mut(self.process).keep(fd)).map_err(std::io::Error::from)?;
            self.pages.insert(ino, Pages { disk_fd, real, filled: PageSet::default(), writable: false });
        }
        let pages = self.pages.get_mut(&ino).expect("the entry was inserted if it was missing");
        pages.writable |= writable;
        let end = offset.checked_add(len).ok_or(Errno(libc::EOVERFLOW))?;
        let before = pages.real.metadata()?.len();
        pages.real.set_len(before.max(end.next_multiple_of(PAGE)))?;
        let mut page = [0; PAGE as usize];
        for missing in pages.filled.add(offset / PAGE..end.div_ceil(PAGE)) {
            for number in runtime::with(|w| w.disks.get_mut(self.process).data_pages(ino, missing)) {
                runtime::with(|w| w.disks.get_mut(self.process).load(ino, number * PAGE, &mut page));
                pages.real.write_all_at(&page, number * PAGE)?;
            }
        }
        Ok(pages.real.as_raw_fd())
    }

    /// Adds a mapping. It replaces other mappings in the same range of memory.
    pub(crate) fn add(&mut self, region: Region) {
        self.remove(region.owner, region.address, region.len);
        self.regions.push(region);
    }

    /// Returns the mappings that overlap a range of memory.
    pub(crate) fn within(&self, owner: pid_t, address: usize, len: usize) -> Vec<Region> {
        self.regions.iter().filter(|region| region.overlaps(owner, address, len)).copied().collect()
    }

    /// Removes the mappings in a range of memory, and copies their data to the files.
    pub(crate) fn remove(&mut self, owner: pid_t, address: usize, len: usize) {
        let gone: Vec<_> = self.regions.extract_if(.., |region| region.overlaps(owner, address, len)).collect();
        for region in gone {
            self.write_back(region.ino);
            let end = address.saturating_add(len);
            if region.address < address {
                self.regions.push(Region { len: address - region.address, ..region });
            }
            if end < region.address + region.len {
                let cut = end - region.address;
                let (offset, len) = (region.offset + cut as u64, region.len - cut);
                self.regions.push(Region { address: end, len, offset, ..region });
            }
            if self.regions.iter().any(|other| other.ino == region.ino) {
                continue;
            }
            self.kept.retain(|(ino, _)| *ino != region.ino);
            if let Some(pages) = self.pages.remove(&region.ino) {
                // Ignore the error: if the process has ended, the file was closed with it.
                let _ = runtime::with(|w| w.disks.get_mut(self.process).close(pages.disk_fd));
            }
        }
    }

    /// Replaces the mappings in a range of memory with `region`. Their file stays mapped meanwhile.
    pub(crate) fn replace(&mut self, address: usize, len: usize, region: Region) {
        self.regions.retain(|other| !other.overlaps(region.owner, address, len));
        self.add(region);
    }

    /// Copies the data stored in a file's pages to the simulated file.
    pub(crate) fn write_back(&self, ino: u64) {
        if !self.is_mapped(ino) {
            return;
        }
        let pages = self.pages.get(&ino).expect("the file is mapped");
        if !pages.writable {
            return;
        }
        let (mut now, mut before) = ([0; PAGE as usize], [0; PAGE as usize]);
        for number in data_pages(&pages.real, 0..u64::MAX / PAGE) {
            let at = number * PAGE;
            pages.real.read_exact_at(&mut now, at).expect("the real file is long enough");
            runtime::with(|w| {
                let n = w.disks.get_mut(self.process).load(ino, at, &mut before);
                if now[..n] == before[..n] {
                    return;
                }
                let differs = |(a, b): (&u8, &u8)| a != b;
                let first = now[..n].iter().zip(&before).position(differs).expect("a difference exists");
                let last = now[..n].iter().zip(&before).rposition(differs).expect("a difference exists");
                let stored = &now[first..=last];
                let date = w.wall_clock_of(self.process);
                let World { core, disks, .. } = w;
                let store =
                    disks.perform(core, (self.process, At::File(pages.disk_fd)), (Action::Write, stored), |d, _| {
                        d.store(ino, at + first as u64, stored, date);
                        Ok(())
                    });
                store.expect("a store does not fail");
            });
        }
    }

    /// Copies the data stored in the pages of all files.
    pub(crate) fn write_back_all(&self) {
        self.pages.entries().iter().for_each(|(ino, _)| self.write_back(*ino));
    }

    /// Updates the pages after a call has changed a part of the file.
    pub(crate) fn refresh(&self, ino: u64, from: u64, to: u64) {
        if !self.is_mapped(ino) {
            return;
        }
        let pages = self.pages.get(&ino).expect("the file is mapped");
        let mut page = [0; PAGE as usize];
        let changed = from / PAGE..to / PAGE + 1;
        let mut numbers = data_pages(&pages.real, changed.clone());
        numbers.extend(runtime::with(|w| w.disks.get_mut(self.process).data_pages(ino, changed)));
        numbers.sort_unstable();
        numbers.dedup();
        for number in numbers.into_iter().filter(|number| pages.filled.contains(*number)) {
            let start = number * PAGE;
            let (a, b) = (from.max(start), to.min(start + PAGE));
            if a < b {
                let part = &mut page[..(b - a) as usize];
                runtime::with(|w| w.disks.get_mut(self.process).load(ino, a, part));
                pages.real.write_all_at(part, a).expect("the real file is long enough");
            }
        }
    }

    /// Returns the descriptor that keeps a mapped file open.
    pub(crate) fn disk_fd(&self, ino: u64) -> Option<Fd> {
        self.pages.get(&ino).map(|pages| pages.disk_fd)
    }
}

/// Returns the numbers of the pages in `range` that the real file stores. The others are holes.
fn data_pages(real: &File, range: Range<u64>) -> Vec<u64> {
    let parts = data_ranges(real, range.start * PAGE..range.end.saturating_mul(PAGE));
    parts.into_iter().flat_map(|part| part.start / PAGE..part.end / PAGE).collect()
}

/// Returns the parts of a `range` of bytes that a real file stores.
pub(crate) fn data_ranges(real: &File, range: Range<u64>) -> Vec<Range<u64>> {
    // SAFETY: the call accesses no memory.
    let seek = |at: u64, what| u64::try_from(unsafe { libc::lseek64(real.as_raw_fd(), at.cast_signed(), what) }).ok();
    let (mut found, mut next) = (vec![], range.start);
    while next < range.end
        && let Some(begin) = seek(next, libc::SEEK_DATA).filter(|begin| *begin < range.end)
    {
        next = seek(begin, libc::SEEK_HOLE).unwrap_or(range.end).min(range.end);
        found.push(begin..next);
    }
    found
}
