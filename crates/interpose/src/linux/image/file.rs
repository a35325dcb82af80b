//! The file of the running program.

use std::ffi::CStr;
use std::fs::File;
use std::io;

use object::elf::SHT_SYMTAB;

use crate::elf::ElfFile;

/// Opens the file.
pub(super) fn open() -> io::Result<File> {
    File::open("/proc/self/exe")
}

/// Opens the file, and reads its headers.
pub(super) fn read() -> io::Result<ElfFile> {
    ElfFile::new(open()?)
}

/// Calls `found` with the index of a part and the value of a symbol, for each symbol whose name contains one of `parts`.
pub(super) fn find_symbols(parts: &[&CStr], found: &mut dyn FnMut(usize, usize)) -> io::Result<()> {
    read()?.symbols(SHT_SYMTAB).map(|symbols| symbols.find(parts, found))
}

/// Returns whether each of `parts` is in the name of a symbol of the running program.
pub fn has_symbols(parts: &[&CStr]) -> bool {
    let mut are_found = vec![false; parts.len()];
    find_symbols(parts, &mut |index, _| are_found[index] = true).is_ok() && !are_found.contains(&false)
}
