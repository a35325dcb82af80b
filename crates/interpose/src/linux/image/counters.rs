//! The counters of instrumented programs (`-C instrument-coverage`). They are variables of each image, and at its exit
//! the program writes only those of the original to a file.

use std::ops::Range;
use std::sync::atomic::{AtomicU64, Ordering};

use crate::elf::ElfFile;

/// Returns the addresses of the counters in the file; an empty range if the program is not instrumented.
pub(super) fn find(file: &ElfFile) -> Range<usize> {
    file.section("__llvm_prf_cnts").map_or(0..0, |section| section.addresses.clone())
}

/// Adds the counters of an image to those of the original.
///
/// # Safety
/// Both ranges contain counters, and no thread runs in the image.
pub(super) unsafe fn add(counters: &Range<usize>, distance: usize) {
    for at in counters.clone().step_by(size_of::<u64>()) {
        // SAFETY: both counters are mapped and aligned. Only threads in the original may count at the same time.
        unsafe { (*(at as *const AtomicU64)).fetch_add(((at + distance) as *const u64).read(), Ordering::Relaxed) };
    }
}
