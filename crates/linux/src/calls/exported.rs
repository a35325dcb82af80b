//! Test: each function that libc exports is simulated, refused, or known to work without the simulation.

use std::collections::BTreeSet;
use std::ffi::CStr;

/// Functions that reach nothing outside of the calling thread's memory, its registers, or the streams and descriptors
/// that the simulation provides. A star stands for any characters.
const PASSED: &str = include_str!("passed.txt");

/// Reads a number of `N` bytes.
fn number<const N: usize>(bytes: &[u8], at: usize) -> usize {
    bytes[at..at + N].iter().rev().fold(0, |all, byte| all << 8 | usize::from(*byte))
}

/// Returns the functions with which new programs can be linked, from the dynamic symbols of the loaded libc.
fn exported() -> BTreeSet<String> {
    let maps = std::fs::read_to_string("/proc/self/maps").unwrap();
    let path = maps.lines().filter_map(|line| line.split_whitespace().nth(5)).find(|path| path.contains("/libc.so"));
    let file = std::fs::read(path.expect("the test uses libc")).unwrap();
    let (table, size, count) = (number::<8>(&file, 0x28), number::<2>(&file, 0x3a), number::<2>(&file, 0x3c));
    let section = |n: usize| table + n * size;
    let (kind, begin) = (|s: usize| number::<4>(&file, s + 4), |s: usize| number::<8>(&file, s + 0x18));
    let (len, link) = (|s: usize| number::<8>(&file, s + 0x20), |s: usize| number::<4>(&file, s + 0x28));
    // The types of the sections with the dynamic symbols, with their versions, and with the names of the versions.
    let find = |wanted: usize| (0..count).map(section).find(|s| kind(*s) == wanted).expect("libc has it");
    let (symbols, versions, named) = (find(11), find(0x6fff_ffff), find(0x6fff_fffd));
    let text = |strings: usize, at: usize| {
        CStr::from_bytes_until_nul(&file[begin(section(strings)) + at..]).unwrap().to_str().unwrap().to_owned()
    };
    let mut internal = BTreeSet::new();
    let mut at = begin(named);
    loop {
        let name = number::<4>(&file, at + number::<4>(&file, at + 12));
        if text(link(named), name) == "GLIBC_PRIVATE" {
            internal.insert(number::<2>(&file, at + 4));
        }
        match number::<4>(&file, at + 16) {
            0 => break,
            next => at += next,
        }
    }
    let mut found = BTreeSet::new();
    for n in 0..len(symbols) / 24 {
        let symbol = begin(symbols) + n * 24;
        let version = number::<2>(&file, begin(versions) + n * 2);
        // A function, or one that libc selects for the processor. The highest bit of the version hides old ones.
        let is_function = [2, 10].contains(&(file[symbol + 4] & 15)) && number::<2>(&file, symbol + 6) != 0;
        if is_function && version & 0x8000 == 0 && !internal.contains(&version) {
            found.insert(text(link(symbols), number::<4>(&file, symbol)));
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
    let mut defined: BTreeSet<String> = super::defined().into_iter().map(|(n, _)| name(n)).chain(host).collect();
    let missing = unlisted(&defined);
    assert!(missing.is_empty(), "define these functions, or add them to hosted/calls/passed.txt: {missing:?}");
    for removed in ["connect", "execl", "utime", "read"] {
        assert!(defined.remove(removed));
        assert_eq!(unlisted(&defined), [removed]);
        defined.insert(removed.to_owned());
    }
}
