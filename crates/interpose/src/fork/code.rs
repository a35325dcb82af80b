//! Code that is mapped before a fork, so that the forked process need not do it.
//!
//! The kernel does not copy the page table of a program file at a fork, so that a forked process takes a page fault for
//! each 64 KiB of code that it executes. It does copy the page table of a mapping with a page that differs from the
//! file. So the parent process gives each mapping its own copy of one page, and maps the code that earlier forked
//! processes have executed.

use std::ffi::c_void;
use std::fs::File;
use std::io;
use std::ops::Range;
use std::os::unix::fs::FileExt as _;
use std::sync::OnceLock;

use super::SharedMemory;
use crate::{Mapping, for_each_mapping};

/// Maximum number of reported addresses.
const ADDRESSES_MAX: usize = 16 << 10;
const WORD: usize = size_of::<usize>();
/// The kernel maps the pages around a page fault too, within a part of this size.
const FAULT_AROUND_BYTES: usize = 64 << 10;
/// The bit that marks an address as the beginning of a mapping.
const START_OF_MAPPING: usize = 1;
/// Loads pages, since Linux 5.14. It fails where nothing is mapped.
pub(super) const MADV_POPULATE_READ: i32 = 22;

static REPORTED: OnceLock<SharedMemory> = OnceLock::new();

/// The code that forked processes have executed.
#[derive(Debug)]
pub struct PremappedCode {
    /// The number of addresses, and the addresses.
    reported: SharedMemory,
    /// The memory of this process. A write to it ignores the protection of code.
    memory: File,
}

impl PremappedCode {
    /// Creates an empty list, which processes that are forked later share.
    ///
    /// # Errors
    /// Fails if `/proc/self/mem` cannot be opened, or the kernel refuses memory.
    pub fn new() -> io::Result<Self> {
        let reported = REPORTED.get().copied().map_or_else(|| SharedMemory::new((1 + ADDRESSES_MAX) * WORD), Ok)?;
        Self::with(*REPORTED.get_or_init(|| reported))
    }

    fn with(reported: SharedMemory) -> io::Result<Self> {
        Ok(Self { reported, memory: File::options().write(true).open("/proc/self/mem")? })
    }

    /// Returns the list of the worker from which this process descends.
    #[cfg(answers_libc)]
    pub(super) fn inherited() -> Option<Self> {
        Self::with(*REPORTED.get()?).ok()
    }

    /// Reports the code that this process has executed, to the process that has forked it.
    ///
    /// # Errors
    /// Fails if the mappings or the page table cannot be read.
    pub fn report(&self) -> io::Result<()> {
        let mut constants = vec![];
        for_each_mapping(&mut |mapping| constants.extend(is_constant(mapping).then(|| mapping.addresses.clone())))?;
        let (entries, page) = (File::open("/proc/self/pagemap")?, page_size());
        let mut count = 0;
        let mut add = |address: usize| {
            count += 1;
            self.reported.write(count * WORD, &address.to_ne_bytes());
        };
        for Range { start: begin, end } in constants {
            add(begin | START_OF_MAPPING);
            let mut entries_here = vec![0; (end - begin) / page * 8];
            entries.read_exact_at(&mut entries_here, (begin / page * 8) as u64)?;
            let is_mapped = |entry: &[u8; 8]| entry[7] & 0x80 != 0;
            let mut last = 0;
            for (n, _) in entries_here.as_chunks::<8>().0.iter().enumerate().filter(|(_, entry)| is_mapped(entry)) {
                let at = begin + n * page;
                if at / FAULT_AROUND_BYTES != last {
                    last = at / FAULT_AROUND_BYTES;
                    add(at);
                }
            }
        }
        self.reported.write(0, &count.min(ADDRESSES_MAX).to_ne_bytes());
        Ok(())
    }

    /// Maps the reported code, after `prepare` was called for each address. Allocates nothing.
    pub fn map(&self, prepare: impl Fn(usize)) {
        for n in 1..=self.word(0) {
            let (at, is_beginning) = (self.word(n) & !START_OF_MAPPING, self.word(n) & START_OF_MAPPING != 0);
            prepare(at);
            // SAFETY: the call changes no contents.
            let is_mapped = unsafe { libc::madvise(at as *mut c_void, page_size(), MADV_POPULATE_READ) } == 0;
            if is_mapped && is_beginning {
                // SAFETY: the byte can be read, as the page is mapped.
                let byte = unsafe { (at as *const u8).read_volatile() };
                // Writing the same byte gives the mapping a page of its own. If that is refused, runs only take longer.
                let _ = self.memory.write_at(&[byte], at as u64);
            }
        }
    }

    fn word(&self, n: usize) -> usize {
        let mut word = [0; WORD];
        self.reported.read(n * WORD, &mut word);
        usize::from_ne_bytes(word)
    }
}

/// Returns whether a mapping belongs to a file and is never written.
fn is_constant(mapping: &Mapping<'_>) -> bool {
    matches!(mapping.permissions, [b'r', b'-', _, b'p']) && mapping.file.is_some()
}

/// Returns the size of a page.
pub fn page_size() -> usize {
    // SAFETY: `getauxval` only reads the vector that the kernel passed to the program.
    unsafe { libc::getauxval(libc::AT_PAGESZ) as usize }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn constant_mappings_of_files_are_found() {
        let is_found = |access: &str, file: &str| {
            is_constant(&Mapping::parse(format!("7f00-8f00 {access} 00001000 fe:00 {file}").as_bytes()).unwrap())
        };
        assert!(is_found("r-xp", "12 /lib/libc.so.6") && is_found("r--p", "12 /bin/a b"));
        for (access, file) in
            [("rw-p", "12 /bin/a"), ("r--s", "12 /bin/a"), ("r--p", "0 [vvar]"), ("---p", "12 /bin/a")]
        {
            assert!(!is_found(access, file), "{access} {file}");
        }
    }

    #[test]
    fn reported_code_is_mapped_and_keeps_its_contents() {
        let code = PremappedCode::new().unwrap();
        code.report().unwrap();
        let here = reported_code_is_mapped_and_keeps_its_contents as *const u8;
        // SAFETY: code can be read.
        let read = || unsafe { std::slice::from_raw_parts(here, 64) }.to_vec();
        let (before, seen) = (read(), std::cell::Cell::new(false));
        code.map(|at| seen.set(seen.get() || at / FAULT_AROUND_BYTES == here.addr() / FAULT_AROUND_BYTES));
        assert!(seen.get());
        assert_eq!(read(), before);
    }
}
