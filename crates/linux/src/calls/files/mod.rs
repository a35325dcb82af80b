//! File calls: open files, names, metadata, directories and locks.

mod attributes;
mod by_number;
mod copy;
mod current;
mod directories;
mod io;
pub(super) mod locks;
mod maps;
mod names;
mod open;
mod special;
mod stats;
mod watches;

use std::ffi::{CStr, c_int, c_void};

use crate::errno::Errno;

pub(super) use by_number::system_call;
pub(super) use open::{open_named, temporary_file};

/// Checks the flags of a call that accepts `AT_SYMLINK_NOFOLLOW`, `AT_EMPTY_PATH` and `others`.
fn known_flags(flags: c_int, others: c_int) -> Result<(), Errno> {
    let known = libc::AT_SYMLINK_NOFOLLOW | libc::AT_EMPTY_PATH | others;
    if flags & !known == 0 { Ok(()) } else { Err(Errno(libc::EINVAL)) }
}

/// Returns the functions of all these groups with their names.
pub(super) fn defined() -> Vec<(&'static CStr, *const c_void)> {
    [
        attributes::defined(),
        copy::defined(),
        current::defined(),
        directories::defined(),
        io::defined(),
        maps::defined(),
        locks::defined(),
        names::defined(),
        open::defined(),
        special::defined(),
        stats::defined(),
        watches::defined(),
    ]
    .concat()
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
        for (name, _) in super::defined() {
            let entry = format!("\n{} = [", name.to_string_lossy());
            assert!(data.contains(&entry), "{path}: missing entry `{}`", entry.trim());
        }
    }
}
