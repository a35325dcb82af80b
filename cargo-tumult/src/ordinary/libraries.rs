//! Shortens the path of libraries that cargo gives a test.
//!
//! The dynamic linker makes up to 40 system calls for each folder of this path, more than a short test makes in all. The
//! folders also differ between installations of Rust, so these calls would keep a token from replaying elsewhere.

use std::env::{join_paths, split_paths};
use std::fs::File;
use std::io::{self, Read as _};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use super::binaries::Start;

/// The variable with the path.
pub(super) const PATH: &str = "LD_LIBRARY_PATH";

/// Removes the folders from which the binary loads no library, and which have only those of the compiler.
pub(super) fn shorten_path(start: &mut Start) {
    let Some(index) = start.variables.iter().position(|(name, _)| name == PATH) else { return };
    let path = &start.variables[index].1;
    let Ok(linked) = linked_libraries(start, path) else { return };
    let is_needed = |folder: &PathBuf| linked.contains(&*folder.to_string_lossy()) || has_other_libraries(folder);
    match join_paths(split_paths(path).filter(is_needed)).ok().and_then(|path| path.into_string().ok()) {
        Some(path) if path.is_empty() => drop(start.variables.remove(index)),
        Some(path) => start.variables[index].1 = path,
        None => {}
    }
}

/// Returns the list of the libraries that glibc's linker finds for the binary in this `path`.
fn linked_libraries(start: &Start, path: &str) -> io::Result<String> {
    const LINKER: &[u8] = b"/ld-linux";
    // A binary without this linker would run its tests. The path of the linker follows the headers of the file.
    let mut head = vec![];
    File::open(&start.program)?.take(4096).read_to_end(&mut head)?;
    if !head.windows(LINKER.len()).any(|bytes| bytes == LINKER) {
        return Ok(String::new());
    }
    // With this variable, the linker prints the libraries and does not start the program.
    let mut command = Command::new(&start.program);
    command.env(PATH, path).env("LD_TRACE_LOADED_OBJECTS", "1").current_dir(&start.directory);
    Ok(String::from_utf8_lossy(&command.stdin(Stdio::null()).output()?.stdout).into_owned())
}

/// Returns whether a folder has a library that a test could load while it runs.
fn has_other_libraries(folder: &Path) -> bool {
    let mut names = folder.read_dir().into_iter().flatten().flatten().map(|entry| entry.file_name());
    names.any(|name| is_other_library(&name.to_string_lossy()))
}

/// Returns whether a file is a library, but none of the compiler and no procedural macro. Their names end with a hash.
fn is_other_library(file: &str) -> bool {
    let Some((stem, version)) = file.split_once(".so") else { return false };
    let is_hash = |word: &str| word.len() == 16 && word.bytes().all(|byte| byte.is_ascii_hexdigit());
    let is_of_compiler = stem.starts_with("libLLVM") || stem.rsplit('-').next().is_some_and(is_hash);
    (version.is_empty() || version.starts_with('.')) && !is_of_compiler
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_libraries_with_predictable_names_can_be_loaded_later() {
        for file in ["libplugin.so", "libssl.so.3", "libmy-codec.so"] {
            assert!(is_other_library(file), "{file}");
        }
        for file in ["libstd-0123456789abcdef.so", "libLLVM.so.22.1-rust", "libkv.rlib", "kv.socket"] {
            assert!(!is_other_library(file), "{file}");
        }
    }
}
