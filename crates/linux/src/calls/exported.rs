//! Test: each function that libc exports is simulated, refused, or known to work without the simulation.

use std::collections::BTreeSet;
use std::ffi::CStr;
use std::path::Path;

use object::NativeEndian as NE;
use object::elf::{FileHeader64, SHT_DYNSYM, STT_FUNC, STT_GNU_IFUNC};
use object::read::elf::{FileHeader as _, Sym as _};

/// Functions that reach nothing outside of the calling thread's memory, its registers, or the streams and descriptors
/// that the simulation provides. A star stands for any characters.
const PASSED: &str = include_str!("passed.txt");

/// Returns the functions with which new programs can be linked, from the dynamic symbols of the loaded libc.
fn exported() -> BTreeSet<String> {
    let mut path = None;
    tumult_interpose::for_each_mapping(&mut |mapping| {
        if mapping.file_name_starts_with("libc.so") {
            path = mapping.file.map(Path::to_owned);
        }
    })
    .unwrap();
    let file = &*std::fs::read(path.expect("the test uses libc")).unwrap();
    let sections = FileHeader64::<NE>::parse(file).unwrap().sections(NE, file).unwrap();
    let symbols = sections.symbols(NE, file, SHT_DYNSYM).unwrap();
    let versions = sections.versions(NE, file).unwrap().expect("libc has versions");
    let mut found = BTreeSet::new();
    for (index, symbol) in symbols.enumerate() {
        let version = versions.version_index(NE, index);
        let is_function = [STT_FUNC, STT_GNU_IFUNC].contains(&symbol.st_type()) && !symbol.is_undefined(NE);
        let is_internal =
            versions.version(version.index()).unwrap().is_some_and(|version| version.name() == b"GLIBC_PRIVATE");
        // Hidden versions exist only for old programs.
        if is_function && !version.is_hidden() && !is_internal {
            found.insert(String::from_utf8(symbols.symbol_name(NE, symbol).unwrap().to_vec()).unwrap());
        }
    }
    found
}

fn matches(pattern: &str, name: &str) -> bool {
    match pattern.split_once('*') {
        None => pattern == name,
        Some((start, end)) => name.len() >= start.len() + end.len() && name.starts_with(start) && name.ends_with(end),
    }
}

/// Returns the exported functions that are in no list.
fn unlisted(defined: &BTreeSet<String>) -> Vec<String> {
    let passed: Vec<&str> =
        PASSED.lines().filter(|line| !line.starts_with('#')).flat_map(str::split_whitespace).collect();
    let is_listed = |name: &String| defined.contains(name) || passed.iter().any(|pattern| matches(pattern, name));
    exported().into_iter().filter(|name| !is_listed(name)).collect()
}

#[test]
fn each_exported_function_of_libc_is_in_a_list() {
    let name = |name: &CStr| name.to_string_lossy().into_owned();
    let host = tumult_interpose::defined_names().into_iter().map(name);
    let own = [super::defined(), super::functions::recent::defined()].concat();
    let mut defined: BTreeSet<String> = own.into_iter().map(|(n, _)| name(n)).chain(host).collect();
    let missing = unlisted(&defined);
    assert!(missing.is_empty(), "define these functions, or add them to calls/passed.txt: {missing:?}");
    for removed in ["connect", "execl", "utime", "read"] {
        assert!(defined.remove(removed));
        assert_eq!(unlisted(&defined), [removed]);
        defined.insert(removed.to_owned());
    }
}
