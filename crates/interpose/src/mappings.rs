//! Reads the memory mappings of this process from `/proc/self/maps`, without allocating.

use std::ffi::OsStr;
use std::fs::File;
use std::io::{self, Read};
use std::ops::Range;
use std::os::unix::ffi::OsStrExt as _;
use std::path::Path;

/// Maximum length of a line: a path, and the numbers before it.
const LINE_MAX: usize = 4096 + 128;

/// A range of memory with the same permissions and origin.
#[derive(Debug)]
pub struct Mapping<'a> {
    /// The addresses, which are whole pages.
    pub addresses: Range<usize>,
    /// `r`, `w` and `x`, each or `-`; then `p` for a private mapping, or `s` for a shared one.
    pub permissions: [u8; 4],
    /// The mapped file; `None` for anonymous memory.
    pub file: Option<&'a Path>,
    /// The kernel's line, with its line break.
    pub line: &'a [u8],
}

impl<'a> Mapping<'a> {
    /// Returns whether the name of the mapped file begins with `prefix`.
    pub fn file_name_starts_with(&self, prefix: &str) -> bool {
        self.file.and_then(Path::file_name).is_some_and(|name| name.as_bytes().starts_with(prefix.as_bytes()))
    }

    /// Parses a line: addresses, permissions, offset, device, inode and an optional name.
    pub(crate) fn parse(line: &'a [u8]) -> Option<Self> {
        let mut fields = line.trim_ascii_end().splitn(6, |byte| *byte == b' ');
        let (start, end) = str::from_utf8(fields.next()?).ok()?.split_once('-')?;
        let addresses = usize::from_str_radix(start, 16).ok()?..usize::from_str_radix(end, 16).ok()?;
        let permissions = fields.next()?.try_into().ok()?;
        let has_inode = fields.nth(2)? != b"0";
        let name = fields.next().unwrap_or_default().trim_ascii_start();
        Some(Self { addresses, permissions, file: has_inode.then(|| Path::new(OsStr::from_bytes(name))), line })
    }
}

/// Calls `visit` for each mapping of this process, in ascending order of addresses.
///
/// # Errors
/// Fails if the list cannot be read, or has an unknown format.
pub fn for_each_mapping(visit: &mut dyn FnMut(&Mapping<'_>)) -> io::Result<()> {
    read_mappings(&mut File::open("/proc/self/maps")?, visit)
}

fn read_mappings(list: &mut dyn Read, visit: &mut dyn FnMut(&Mapping<'_>)) -> io::Result<()> {
    let (mut buffer, mut len) = ([0; LINE_MAX], 0);
    loop {
        match list.read(&mut buffer[len..]) {
            Ok(0) if len == 0 => return Ok(()),
            // A line is incomplete, or longer than the buffer.
            Ok(0) => return Err(io::ErrorKind::InvalidData.into()),
            Ok(read) => len += read,
            Err(error) if error.kind() == io::ErrorKind::Interrupted => continue,
            Err(error) => return Err(error),
        }
        let complete = buffer[..len].iter().rposition(|byte| *byte == b'\n').map_or(0, |last| last + 1);
        for line in buffer[..complete].split_inclusive(|byte| *byte == b'\n') {
            visit(&Mapping::parse(line).ok_or(io::ErrorKind::InvalidData)?);
        }
        buffer.copy_within(complete..len, 0);
        len -= complete;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn count(mut list: &[u8]) -> io::Result<usize> {
        let mut count = 0;
        read_mappings(&mut list, &mut |_| count += 1).map(|()| count)
    }

    #[test]
    fn lines_with_and_without_a_file_are_parsed() {
        let mapping = Mapping::parse(b"7f00-8f00 r-xp 00001000 fe:00 123    /a b/libc\xff\n").unwrap();
        assert_eq!((&mapping.addresses, &mapping.permissions), (&(0x7f00..0x8f00), b"r-xp"));
        assert_eq!(mapping.file.unwrap().as_os_str().as_bytes(), b"/a b/libc\xff");
        assert!(mapping.file_name_starts_with("libc") && !mapping.file_name_starts_with("a b"));
        for anonymous in ["7f00-8f00 rw-p 00 00:00 0 \n", "7f00-8f00 rw-p 00 00:00 0    [heap]\n"] {
            assert_eq!(Mapping::parse(anonymous.as_bytes()).unwrap().file, None);
        }
    }

    #[test]
    fn lines_may_cross_the_end_of_the_buffer() {
        assert_eq!(count("7f00-8f00 r--p 00 fe:00 12 /bin/a\n".repeat(1_000).as_bytes()).unwrap(), 1_000);
    }

    #[test]
    fn malformed_incomplete_and_overlong_lines_are_errors() {
        let overlong = format!("7f00-8f00 r--p 00 fe:00 12 /{}\n", "a".repeat(LINE_MAX));
        for list in ["7f00 r--p 00 fe:00 0\n", "7f00-8f00 r--p 00 fe:00 0", &overlong] {
            assert_eq!(count(list.as_bytes()).unwrap_err().kind(), io::ErrorKind::InvalidData);
        }
    }

    #[test]
    fn own_code_is_in_an_executable_mapping_of_the_program() {
        let (code, mut found) = (count as *const () as usize, vec![]);
        for_each_mapping(&mut |mapping| {
            if mapping.addresses.contains(&code) {
                found.push((mapping.permissions, mapping.file.map(Path::to_owned)));
            }
        })
        .unwrap();
        assert_eq!(found, [(*b"r-xp", std::env::current_exe().ok())]);
    }
}
