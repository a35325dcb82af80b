//! An executable or a library that is valid for x86-64, with the parts of its headers that the loader needs.

use std::ffi::OsStr;
use std::fs::File;
use std::io::{self, ErrorKind};
use std::ops::Range;
use std::os::unix::ffi::OsStrExt as _;
use std::path::PathBuf;

use object::LittleEndian as LE;
use object::elf;
use tumult_interpose::elf::{ElfFile, Section, Segment};

use crate::space::{ADDRESS_END, PAGE};

/// An executable or a library.
#[derive(Debug)]
pub(crate) struct Elf {
    file: ElfFile,
    /// Whether it can be loaded anywhere. The addresses below then count from that place.
    pub(crate) is_position_independent: bool,
    pub(crate) entry: usize,
    /// The address and the number of the program headers.
    pub(crate) headers: (usize, usize),
    /// At least one.
    pub(crate) segments: Vec<Segment>,
    pub(crate) linker: Option<PathBuf>,
    /// The folders of `DT_RUNPATH` and `DT_RPATH`, separated by colons.
    pub(crate) library_path: String,
    /// The names of the libraries that it needs.
    pub(crate) needed: Vec<String>,
    /// Its own name, if it is a library.
    pub(crate) name: Option<String>,
}

impl Elf {
    /// Reads the headers of a file for x86-64.
    pub(crate) fn read(file: File) -> io::Result<Self> {
        ElfFile::new(file).and_then(Self::of).map_err(|error| match error.kind() {
            ErrorKind::InvalidData | ErrorKind::UnexpectedEof => {
                io::Error::other("it is not a complete ELF executable for x86-64; build it for that processor")
            }
            _ => error,
        })
    }

    fn of(file: ElfFile) -> io::Result<Self> {
        let (header, kind) = (file.header, file.header.e_type.get(LE));
        let segments: Vec<Segment> = file.segments(elf::PT_LOAD).copied().collect();
        let is_valid = header.e_machine.get(LE) == elf::EM_X86_64
            && [elf::ET_EXEC, elf::ET_DYN].contains(&kind)
            && file.is_complete()
            && segments.iter().all(can_be_mapped);
        let first = segments.first().filter(|_| is_valid).ok_or(ErrorKind::InvalidData)?;
        let headers = first.address.wrapping_sub(first.offset).wrapping_add(header.e_phoff.get(LE) as usize);
        let linker = file.segments(elf::PT_INTERP).next().map(|segment| file.text(segment.offset)).transpose()?;
        let dynamic = file.dynamic()?;
        let texts = |tag| file.dynamic_texts(&dynamic, tag);
        Ok(Self {
            is_position_independent: kind == elf::ET_DYN,
            entry: header.e_entry.get(LE) as usize,
            headers: (headers, header.e_phnum.get(LE).into()),
            linker: linker.map(|path| OsStr::from_bytes(&path).into()),
            library_path: [texts(elf::DT_RUNPATH)?, texts(elf::DT_RPATH)?].concat().join(":"),
            needed: texts(elf::DT_NEEDED)?,
            name: texts(elf::DT_SONAME)?.pop(),
            segments,
            file,
        })
    }

    pub(crate) const fn file(&self) -> &File {
        &self.file.contents
    }

    /// Returns the end of its last segment.
    pub(crate) fn len_in_memory(&self) -> usize {
        self.segments.iter().map(Segment::end).max().unwrap_or(0)
    }

    /// Returns the offsets of the sections with instructions.
    pub(crate) fn code(&self) -> impl Iterator<Item = Range<usize>> {
        let is_code = |it: &&Section| it.kind == elf::SHT_PROGBITS && it.flags.contains(elf::SHF_EXECINSTR);
        self.file.sections().iter().filter(is_code).map(|it| it.offsets.start..it.offsets.end.min(ADDRESS_END))
    }

    /// Returns the addresses of a section, if the file has it and loads it.
    pub(crate) fn section(&self, name: &str) -> Option<Range<usize>> {
        let Range { start, end } = self.file.section(name)?.addresses;
        self.segments.iter().any(|s| s.address <= start && end <= s.address + s.file_len).then_some(start..end)
    }
}

const fn can_be_mapped(segment: &Segment) -> bool {
    segment.end() < ADDRESS_END && segment.file_len <= segment.len && segment.address % PAGE == segment.offset % PAGE
}
