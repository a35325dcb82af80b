//! System calls for files: open files, names, metadata, directories, mappings and locks.

pub(super) mod attributes;
pub(super) mod copy;
pub(super) mod current;
pub(super) mod directories;
pub(super) mod extended;
pub(super) mod io;
pub(super) mod locks;
pub(super) mod maps;
pub(super) mod names;
pub(super) mod open;
pub(super) mod space;
pub(super) mod special;
pub(super) mod stats;
pub(super) mod watches;

use std::ffi::c_int;

use tumult_kernel::disk::Last;

use crate::errno::Errno;
use crate::files::names::to_text;
use crate::files::{Location, resolve_path};
use crate::memory::Ptr;
use crate::thread::Thread;

/// Reads a path from the memory of the program.
///
/// # Errors
/// EFAULT for null, and ENAMETOOLONG.
pub(super) fn read_path(me: &Thread, path: Ptr<u8>) -> Result<String, Errno> {
    let path = path.string(me)?;
    if path.len() < libc::PATH_MAX as usize { Ok(to_text(&path)) } else { Err(Errno(libc::ENAMETOOLONG)) }
}

/// Reads a path from the memory of the program, and resolves it relative to `dir`.
pub(super) fn locate(me: &Thread, dir: c_int, path: Ptr<u8>, last: Last) -> Result<Location, Errno> {
    resolve_path(me, dir, &read_path(me, path)?, last)
}

/// Returns how a call with these `AT_*` flags treats a symbolic link at the end of its path.
const fn last_link(flags: c_int) -> Last {
    if flags & libc::AT_SYMLINK_NOFOLLOW == 0 { Last::Followed } else { Last::Kept }
}

/// Checks the flags of a call that accepts `AT_SYMLINK_NOFOLLOW`, `AT_EMPTY_PATH` and `others`.
fn check_flags(flags: c_int, others: c_int) -> Result<(), Errno> {
    let known = libc::AT_SYMLINK_NOFOLLOW | libc::AT_EMPTY_PATH | others;
    if flags & !known == 0 { Ok(()) } else { Err(Errno(libc::EINVAL)) }
}

#[cfg(test)]
mod tests {
    /// The data lists each function with its tests. The tidy tests check that these exist, and that the documentation
    /// lists the function.
    #[test]
    fn every_file_function_has_tests() {
        // The published package does not contain this file.
        if !std::path::Path::new(concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs")).exists() {
            return;
        }
        let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../../tests/tests/tidy/data/linux.toml");
        let data = std::fs::read_to_string(path).unwrap();
        let tables = [include_str!("../table.rs"), include_str!("../functions/table.rs")];
        let sections = tables.iter().flat_map(|table| table.split("    // "));
        let rows = sections.filter(|section| section.starts_with("Files")).flat_map(str::lines);
        let names = rows.filter_map(|row| row.split_once(']')?.1.split("=>").next()).flat_map(str::split_whitespace);
        let (listed, missing): (Vec<_>, Vec<_>) = names.partition(|name| data.contains(&format!("\n{name} = [")));
        assert!(missing.is_empty(), "{path}: missing entries for {missing:?}");
        assert!(listed.contains(&"openat") && listed.contains(&"opendir"), "the sections of the tables were not found");
    }
}
