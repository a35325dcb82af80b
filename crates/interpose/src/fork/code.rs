//! Code that is mapped before a fork, so that the forked process need not do it.
//!
//! The kernel does not copy the page table of a program file at a fork, so that a forked process takes a page fault for
//! each 64 KiB of code that it executes. It does copy the page table of a mapping with a page that differs from the file.
//! So the parent process gives each mapping its own copy of one page, and maps the code that earlier forked processes
//! have executed.

use std::ffi::c_void;
use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt as _;

use super::Shared;

/// Maximum number of reported addresses.
const MOST: usize = 16 << 10;
const WORD: usize = size_of::<usize>();
/// The kernel maps the pages around a page fault too, within a part of this size.
const PART: usize = 64 << 10;
/// The bit that marks an address as the beginning of a mapping.
const BEGINNING: usize = 1;
/// `MADV_POPULATE_READ`, since Linux 5.14. It fails where nothing is mapped.
pub(super) const MAP: i32 = 22;

/// The code that forked processes have executed.
#[derive(Debug)]
pub struct Code {
    /// The number of addresses, and the addresses.
    reported: Shared,
    /// The memory of this process. A write to it ignores the protection of code.
    memory: File,
}

impl Code {
    pub fn new() -> io::Result<Self> {
        let memory = File::options().write(true).open("/proc/self/mem")?;
        Ok(Self { reported: Shared::new((1 + MOST) * WORD)?, memory })
    }

    /// Reports the code that this process has executed, to the process that has forked it.
    pub fn report(&self) -> io::Result<()> {
        let maps = std::fs::read_to_string("/proc/self/maps")?;
        let (entries, page) = (File::open("/proc/self/pagemap")?, page());
        let mut count = 0;
        let mut add = |address: usize| {
            count += 1;
            self.reported.write(count * WORD, &address.to_ne_bytes());
        };
        for (begin, end) in maps.lines().filter_map(constant) {
            add(begin | BEGINNING);
            let mut entries_here = vec![0; (end - begin) / page * 8];
            entries.read_exact_at(&mut entries_here, (begin / page * 8) as u64)?;
            let is_mapped = |entry: &[u8]| entry[7] & 0x80 != 0;
            let mut last = 0;
            for (n, _) in entries_here.chunks_exact(8).enumerate().filter(|(_, entry)| is_mapped(entry)) {
                let at = begin + n * page;
                if at / PART != last {
                    last = at / PART;
                    add(at);
                }
            }
        }
        self.reported.write(0, &count.min(MOST).to_ne_bytes());
        Ok(())
    }

    /// Maps the reported code, after `prepare` was called for each address. Allocates nothing.
    pub fn map(&self, prepare: impl Fn(usize)) {
        for n in 1..=self.word(0) {
            let (at, is_beginning) = (self.word(n) & !BEGINNING, self.word(n) & BEGINNING != 0);
            prepare(at);
            // SAFETY: the call changes no contents.
            let is_mapped = unsafe { libc::madvise(at as *mut c_void, page(), MAP) } == 0;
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

/// Returns the addresses of a mapping of `/proc/self/maps` if it belongs to a file and is never written.
fn constant(line: &str) -> Option<(usize, usize)> {
    let (addresses, rest) = line.split_once(' ')?;
    let (begin, end) = addresses.split_once('-')?;
    let is_constant = rest.starts_with("r-") && rest[3..].starts_with('p') && rest.contains(" /");
    let address = |text| usize::from_str_radix(text, 16).ok();
    Some((address(begin)?, address(end)?)).filter(|_| is_constant)
}

/// Returns the size of a page.
pub(crate) fn page() -> usize {
    // SAFETY: the call has no precondition.
    unsafe { libc::getauxval(libc::AT_PAGESZ) as usize }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn constant_mappings_of_files_are_found() {
        let line = |access: &str, file: &str| format!("7f00-8f00 {access} 00001000 fe:00 123    {file}");
        assert_eq!(constant(&line("r-xp", "/lib/libc.so.6")), Some((0x7f00, 0x8f00)));
        assert_eq!(constant(&line("r--p", "/bin/a b")), Some((0x7f00, 0x8f00)));
        for (access, file) in [("rw-p", "/bin/a"), ("r--s", "/bin/a"), ("r--p", "[vvar]"), ("---p", "/bin/a")] {
            assert_eq!(constant(&line(access, file)), None, "{access} {file}");
        }
    }

    #[test]
    fn reported_code_is_mapped_and_keeps_its_contents() {
        let code = Code::new().unwrap();
        code.report().unwrap();
        let here = reported_code_is_mapped_and_keeps_its_contents as *const u8;
        // SAFETY: code can be read.
        let read = || unsafe { std::slice::from_raw_parts(here, 64) }.to_vec();
        let (before, seen) = (read(), std::cell::Cell::new(false));
        code.map(|at| seen.set(seen.get() || at / PART == here.addr() / PART));
        assert!(seen.get());
        assert_eq!(read(), before);
    }
}
