//! Restores the memory of a forked process, so that it can make another run as if it had just been forked.
//! This exists only for speed: with a fork for each run, a short run takes 2 ms instead of 0.35 ms.
//!
//! A fork, the page faults after it and the exit take much longer than copying back the pages that a short run has
//! changed. The process shares all other pages with its parent, and `/proc/self/pagemap` tells the two kinds apart. The
//! first write to a page is a page fault, so the pages are only listed again after a run with faults.
//!
//! This module *must never* allocate: a run has the same addresses with and without a baseline.

use std::ffi::c_void;
use std::fs::File;
use std::io;
use std::mem::MaybeUninit;
use std::ops::Range;
use std::os::unix::fs::FileExt as _;
use std::ptr;

use crate::boundary::PAGE;
use crate::{Mapping, for_each_mapping};

/// Maximum number of writable mappings, and of pages with contents.
const MAPPINGS_MAX: usize = 1 << 10;
const SAVED_PAGES_MAX: usize = 16 << 10;
/// Maximum number of pages to restore. All later runs would pay for one that has changed more.
const CHANGED_PAGES_MAX: usize = 2 << 10;
/// Number of entries of the page table that are read at once.
const ENTRIES_PER_READ: usize = 512;

/// Number of bytes below a boundary that are not restored, because a stack is in use there.
const LIVE_STACK_BYTES: usize = 64 << 10;

/// Bits of an entry of `/proc/self/pagemap`.
const PRESENT: u64 = 1 << 63;
const SWAPPED: u64 = 1 << 62;
const FILE_BACKED: u64 = 1 << 61;
const EXCLUSIVE: u64 = 1 << 56;

/// A list with a fixed capacity. Zeros are an empty one.
struct List<T, const N: usize> {
    len: usize,
    items: [T; N],
}

impl<T, const N: usize> List<T, N> {
    fn push(&mut self, item: T) -> Option<()> {
        *self.items.get_mut(self.len)? = item;
        self.len += 1;
        Some(())
    }

    fn all(&self) -> &[T] {
        &self.items[..self.len]
    }
}

/// The memory of a baseline.
#[repr(C)]
struct Tables {
    /// The contents of the saved pages.
    copies: [[u8; PAGE]; SAVED_PAGES_MAX],
    /// Whether a baseline has failed. The next one would fail too.
    has_failed: bool,
    /// The private and writable memory. No range ends where the next one begins.
    mappings: List<Range<usize>, MAPPINGS_MAX>,
    /// The addresses of the pages that had contents, in ascending order. All others consisted of zeros.
    saved: List<usize, SAVED_PAGES_MAX>,
    /// The addresses of the changed pages, each with its position among the saved ones, or [`SAVED_PAGES_MAX`].
    changed: List<[usize; 2], CHANGED_PAGES_MAX>,
}

/// Memory for the baselines of forked processes, one at a time. It is shared, and so not restored itself.
#[derive(Clone, Copy, Debug)]
pub(super) struct Store(*mut Tables);

/// The files that describe the memory of this process.
pub(super) struct Files {
    page_table: File,
    sizes: File,
}

impl Files {
    /// Returns `None` if the system does not have them.
    pub(super) fn open() -> Option<Self> {
        Some(Self { page_table: File::open("/proc/self/pagemap").ok()?, sizes: File::open("/proc/self/statm").ok()? })
    }
}

impl Store {
    /// Maps the memory, which is never unmapped. Returns `None` if that fails, or pages have another size.
    pub(super) fn new() -> Option<Self> {
        let flags = libc::MAP_SHARED | libc::MAP_ANONYMOUS | libc::MAP_NORESERVE;
        let access = libc::PROT_READ | libc::PROT_WRITE;
        // SAFETY: a new mapping, at an address that the system chooses, and a setting of this process and its children.
        let at = unsafe {
            // The kernel would merge pages into huge ones at any time, which then change without a page fault.
            if libc::prctl(libc::PR_SET_THP_DISABLE, 1_usize, 0_usize, 0_usize, 0_usize) != 0 {
                return None;
            }
            libc::mmap(ptr::null_mut(), size_of::<Tables>(), access, flags, -1, 0)
        };
        (at != libc::MAP_FAILED && super::code::page_size() == PAGE).then_some(Self(at.cast()))
    }
}

/// The memory of this process at an earlier time.
pub(super) struct Baseline<'a> {
    tables: &'static mut Tables,
    files: &'a Files,
    boundaries: [usize; 2],
    /// The size of all mappings, in pages.
    size: u64,
    /// The number of page faults up to which the list of changed pages is complete.
    faults: Option<i64>,
}

impl<'a> Baseline<'a> {
    /// Saves the private memory. The frames of two stacks, which are just below `boundaries`, will not be restored.
    /// Returns `None` if there is too much memory, or the system does not tell about it.
    ///
    /// # Safety
    /// No other baseline uses the store, and no thread changes other memory than these frames meanwhile.
    pub(super) unsafe fn take(store: Store, files: &'a Files, boundaries: [usize; 2]) -> Option<Self> {
        // SAFETY: no other baseline uses the store, which has zeros or the tables of an earlier baseline.
        let tables = unsafe { &mut *store.0 };
        tables.has_failed = tables.has_failed || save(tables, &files.page_table).is_none();
        let size = size(&files.sizes).filter(|_| !tables.has_failed)?;
        Some(Self { tables, files, boundaries, size, faults: None })
    }

    /// Finds the pages that have changed. Returns whether they can be restored.
    pub(super) fn find_changes(&mut self) -> bool {
        size(&self.files.sizes) == Some(self.size) && (self.faults == Some(faults()) || self.list_changes().is_some())
    }

    fn list_changes(&mut self) -> Option<()> {
        let Tables { mappings, saved, changed, .. } = &mut *self.tables;
        // No audit sees the system calls of this thread, whose heap may have grown.
        let is_known =
            |new: Range<usize>| mappings.all().iter().any(|old| old.start <= new.start && new.end <= old.end);
        each_writable(&mut |mapping| is_known(mapping.addresses.clone()).then_some(()))?;
        changed.len = 0;
        let mut add = |at: usize, entry: u64| {
            let is_own = entry & SWAPPED != 0 || entry & (EXCLUSIVE | FILE_BACKED) == EXCLUSIVE;
            if !is_own || self.boundaries.iter().any(|boundary| (boundary - LIVE_STACK_BYTES..*boundary).contains(&at))
            {
                return Some(());
            }
            changed.push([at, saved.all().binary_search(&at).unwrap_or(SAVED_PAGES_MAX)])
        };
        mappings.all().iter().try_for_each(|pages| each_page(&self.files.page_table, pages, &mut add))?;
        // Each run changes something. A system that reports nothing cannot tell.
        self.faults = (changed.len > 0).then(faults);
        self.faults.map(drop)
    }

    /// Gives the memory its saved contents. [`find_changes`](Self::find_changes) has just returned true.
    ///
    /// # Safety
    /// Since the baseline, mappings have not changed, and all threads have ended or still have the frames that they
    /// had above the boundaries. No value in the frames below refers to memory that was allocated since.
    pub(super) unsafe fn restore(&mut self) {
        for [at, saved] in self.tables.changed.all() {
            let page = *at as *mut u8;
            // SAFETY: the page is still mapped and writable, and no thread uses what the run has stored in it.
            unsafe {
                match self.tables.copies.get(*saved) {
                    Some(copy) => page.copy_from_nonoverlapping(copy.as_ptr(), PAGE),
                    None => page.write_bytes(0, PAGE),
                }
            }
        }
    }
}

/// Lists the mappings, and copies the pages that have contents.
fn save(tables: &mut Tables, page_table: &File) -> Option<()> {
    let Tables { copies, mappings, saved, .. } = tables;
    (mappings.len, saved.len) = (0, 0);
    each_writable(&mut |mapping| {
        let pages = mapping.addresses.clone();
        if mapping.file.is_some() {
            // Its unused pages have contents too, unless the file is shorter.
            load(pages.start, pages.len()).ok()?;
            pages.clone().step_by(PAGE).try_for_each(|at| saved.push(at))?;
        } else {
            each_page(page_table, &pages, &mut |at, _| saved.push(at))?;
        }
        match mappings.items[..mappings.len].last_mut() {
            Some(last) if last.end == pages.start => last.end = pages.end,
            _ => mappings.push(pages)?,
        }
        Some(())
    })?;
    for (at, copy) in saved.all().iter().zip(copies) {
        // SAFETY: the page can be read.
        unsafe { copy.as_mut_ptr().copy_from_nonoverlapping(*at as *const u8, PAGE) };
    }
    Some(())
}

/// Loads pages into memory, or fails where reading them would end the process.
fn load(begin: usize, len: usize) -> io::Result<()> {
    // SAFETY: the call changes no contents.
    let is_loaded = unsafe { libc::madvise(begin as *mut c_void, len, super::code::MADV_POPULATE_READ) } == 0;
    is_loaded.then_some(()).ok_or_else(io::Error::last_os_error)
}

/// Calls `f` with each private and writable mapping, until it returns `None`.
fn each_writable(f: &mut dyn FnMut(&Mapping<'_>) -> Option<()>) -> Option<()> {
    let mut result = Some(());
    for_each_mapping(&mut |mapping| {
        if result.is_some() && is_private_and_writable(mapping) {
            result = f(mapping);
        }
    })
    .ok()?;
    result
}

fn is_private_and_writable(mapping: &Mapping<'_>) -> bool {
    matches!(mapping.permissions, [_, b'w', _, b'p'])
}

/// Calls `f` with the address and the entry of each page that has contents, until it returns `None`.
fn each_page(table: &File, pages: &Range<usize>, f: &mut dyn FnMut(usize, u64) -> Option<()>) -> Option<()> {
    const WORD: usize = size_of::<u64>();
    const PART: usize = 32;
    let has_contents = |entry: u64| entry & (PRESENT | SWAPPED) != 0;
    // A guard within a mapping (since Linux 6.13) looks like a page that is swapped out.
    let is_guard = |at| load(at, PAGE).is_err_and(|error| error.raw_os_error() == Some(libc::EFAULT));
    let mut buffer = [0; ENTRIES_PER_READ * WORD];
    for begin in pages.clone().step_by(ENTRIES_PER_READ * PAGE) {
        let bytes = &mut buffer[..((pages.end - begin) / PAGE).min(ENTRIES_PER_READ) * WORD];
        table.read_exact_at(bytes, (begin / PAGE * WORD) as u64).ok()?;
        for (part, begin) in bytes.chunks(PART * WORD).zip((begin..).step_by(PART * PAGE)) {
            let entries = part.as_chunks::<WORD>().0.iter().map(|entry| u64::from_ne_bytes(*entry));
            // Most of the memory was never used, and has equal entries. A loop over all of them would take long in a
            // build without optimisation.
            if part[WORD..] == part[..part.len() - WORD] && !entries.clone().take(1).any(has_contents) {
                continue;
            }
            for (entry, at) in entries.zip((begin..).step_by(PAGE)) {
                if has_contents(entry) && (entry & SWAPPED == 0 || !is_guard(at)) {
                    f(at, entry)?;
                }
            }
        }
    }
    Some(())
}

/// Returns the first number of `/proc/self/statm`.
fn size(sizes: &File) -> Option<u64> {
    let mut text = [0; 24];
    sizes.read_at(&mut text, 0).ok()?;
    str::from_utf8(text.split(|byte| *byte == b' ').next()?).ok()?.parse().ok()
}

/// Returns the number of page faults of all threads of this process.
fn faults() -> i64 {
    let mut usage = MaybeUninit::<libc::rusage>::zeroed();
    // SAFETY: the structure can be written, and zeros are a valid one.
    let usage = unsafe {
        libc::getrusage(libc::RUSAGE_SELF, usage.as_mut_ptr());
        usage.assume_init()
    };
    usage.ru_minflt + usage.ru_majflt
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn private_writable_mappings_are_found() {
        let is_found = |access: &str| {
            is_private_and_writable(&Mapping::parse(format!("7f00-8f00 {access} 00 fe:00 0").as_bytes()).unwrap())
        };
        assert_eq!(["rw-p", "rwxp", "rw-s", "r--p", "---p"].map(is_found), [true, true, false, false, false]);
    }
}
