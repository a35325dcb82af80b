//! The counters of instrumented programs (`-C instrument-coverage`). They are variables of each image, and at its exit
//! the program writes only those of the original to a file.

use std::fs::File;
use std::io;
use std::ops::Range;
use std::os::unix::fs::FileExt as _;
use std::sync::atomic::{AtomicU64, Ordering};

/// The section that contains the counters.
const SECTION: &[u8] = b"__llvm_prf_cnts\0";
/// Size of the file header, and of a section header.
const HEADER: usize = 64;

/// Returns the address of the counters in the file; an empty range if the program is not instrumented.
pub(super) fn find(file: &File) -> io::Result<Range<usize>> {
    let (sections, names) = sections(file)?;
    let Some(names) = sections.get(names) else { return Ok(0..0) };
    let mut texts = vec![0; number::<8>(names, 32)];
    file.read_exact_at(&mut texts, number::<8>(names, 24) as u64)?;
    let named =
        |section: &&[u8; HEADER]| texts.get(number::<4>(*section, 0)..).is_some_and(|text| text.starts_with(SECTION));
    let found = sections.iter().find(named).map(|section| (number::<8>(section, 16), number::<8>(section, 32)));
    Ok(found.map_or(0..0, |(at, size)| at..at + size))
}

/// Returns the section headers of the file, and the index of the section with their names.
pub(super) fn sections(file: &File) -> io::Result<(Vec<[u8; HEADER]>, usize)> {
    let mut header = [0; HEADER];
    file.read_exact_at(&mut header, 0)?;
    let mut sections = vec![[0; HEADER]; number::<2>(&header, 60)];
    file.read_exact_at(sections.as_flattened_mut(), number::<8>(&header, 40) as u64)?;
    Ok((sections, number::<2>(&header, 62)))
}

/// Reads a number of `N` bytes.
pub(super) fn number<const N: usize>(bytes: &[u8], at: usize) -> usize {
    bytes[at..at + N].iter().rev().fold(0, |all, byte| all << 8 | usize::from(*byte))
}

/// Adds the counters of an image to those of the original.
///
/// # Safety
/// Both ranges contain counters, and no thread runs in the image.
pub(super) unsafe fn add(counters: &Range<usize>, distance: usize) {
    for at in counters.clone().step_by(size_of::<u64>()) {
        // SAFETY: the caller's promise. Threads in the original may count at the same time.
        unsafe { (*(at as *const AtomicU64)).fetch_add(((at + distance) as *const u64).read(), Ordering::Relaxed) };
    }
}
