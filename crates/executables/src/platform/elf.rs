//! The program headers of an executable. The rest of the file is not read, as debug builds have hundreds of megabytes.

use std::ffi::{CStr, OsStr};
use std::fs::File;
use std::io;
use std::ops::Range;
use std::os::unix::ffi::OsStrExt as _;
use std::os::unix::fs::FileExt as _;
use std::path::PathBuf;

use object::LittleEndian as LE;
use object::elf::{self, Dyn64, FileHeader64, ProgramHeader64, SectionHeader64};
use object::pod::{Pod, slice_from_all_bytes};
use object::read::elf::FileHeader as _;

use crate::space::{ADDRESS_END, PAGE};

/// Maximum length of a table or a text that is read, in bytes.
const READ_LEN_MAX: usize = 1 << 16;
/// The length that suffices for most texts.
const SHORT_TEXT_LEN: usize = 256;

/// An executable or a library.
#[derive(Debug)]
pub(crate) struct Elf {
    pub(crate) file: File,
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
}

/// A part of the file that is mapped. Its memory beyond `file_len` is zero.
#[derive(Debug)]
pub(crate) struct Segment {
    pub(crate) address: usize,
    pub(crate) len: usize,
    pub(crate) offset: usize,
    pub(crate) file_len: usize,
    pub(crate) protection: i32,
    pub(crate) alignment: usize,
}

impl Elf {
    /// Returns the end of its last segment.
    pub(crate) fn len_in_memory(&self) -> usize {
        self.segments.iter().map(|segment| segment.address + segment.len).max().unwrap_or(0)
    }

    /// Reads the headers of a file for x86-64.
    pub(crate) fn read(file: File) -> io::Result<Self> {
        let start = read_up_to(&file, 0, size_of::<FileHeader64<LE>>())?;
        let is_runnable = |header: &&FileHeader64<LE>| {
            header.e_machine(LE) == elf::EM_X86_64 && [elf::ET_EXEC, elf::ET_DYN].contains(&header.e_type(LE))
        };
        let header = FileHeader64::<LE>::parse(&*start).ok().filter(is_runnable).ok_or_else(invalid)?;
        let (offset, count) = (header.e_phoff(LE) as usize, usize::from(header.e_phnum(LE)));
        let headers: Vec<ProgramHeader64<LE>> = read_table(&file, offset, count * size_of::<ProgramHeader64<LE>>())?;
        let of_type = |kind| headers.iter().filter(move |h| h.p_type.get(LE) == kind).map(Segment::of);

        let (segments, file_len): (Vec<_>, _) = (of_type(elf::PT_LOAD).collect(), file.metadata()?.len() as usize);
        if !segments.iter().all(|segment| segment.is_valid(file_len)) {
            return Err(invalid());
        }
        let first = segments.first().ok_or_else(invalid)?;
        let linker = of_type(elf::PT_INTERP).next().map(|segment| read_text(&file, segment.offset)).transpose()?;
        let dynamic = of_type(elf::PT_DYNAMIC).next();
        let texts =
            |tags: &[u32]| dynamic.as_ref().map_or(Ok(vec![]), |dynamic| texts(&file, dynamic, &segments, tags));
        Ok(Self {
            is_position_independent: header.e_type(LE) == elf::ET_DYN,
            entry: header.e_entry(LE) as usize,
            headers: (first.address.wrapping_sub(first.offset).wrapping_add(offset), count),
            linker: linker.map(|path| OsStr::from_bytes(&path).into()),
            library_path: texts(&[elf::DT_RUNPATH, elf::DT_RPATH])?.join(":"),
            needed: texts(&[elf::DT_NEEDED])?,
            segments,
            file,
        })
    }

    /// Returns the sections, and the index of the one with their names.
    fn sections(&self) -> Option<(Vec<SectionHeader64<LE>>, usize)> {
        let start = read_up_to(&self.file, 0, size_of::<FileHeader64<LE>>()).ok()?;
        let header = FileHeader64::<LE>::parse(&*start).ok()?;
        let len = usize::from(header.e_shnum(LE)) * size_of::<SectionHeader64<LE>>();
        Some((read_table(&self.file, header.e_shoff(LE) as usize, len).ok()?, header.e_shstrndx(LE).into()))
    }

    /// Returns the offsets of the sections with instructions.
    pub(crate) fn code(&self) -> impl Iterator<Item = Range<usize>> {
        let is_code = |it: &SectionHeader64<LE>| {
            it.sh_type.get(LE) == elf::SHT_PROGBITS && it.sh_flags.get(LE) & u64::from(elf::SHF_EXECINSTR) != 0
        };
        self.sections().unwrap_or_default().0.into_iter().filter(is_code).map(|it| {
            let start = it.sh_offset.get(LE) as usize;
            start..start.saturating_add(it.sh_size.get(LE) as usize).min(ADDRESS_END)
        })
    }

    /// Returns the addresses of a section, if the file has it and loads it.
    pub(crate) fn section(&self, name: &str) -> Option<Range<usize>> {
        let (sections, names) = self.sections()?;
        let names = sections.get(names)?;
        let names = read_up_to(&self.file, names.sh_offset.get(LE) as usize, names.sh_size.get(LE) as usize).ok()?;
        let name_of =
            |section: &SectionHeader64<LE>| names.get(section.sh_name.get(LE) as usize..)?.split(|b| *b == 0).next();
        let section = sections.iter().find(|section| name_of(section) == Some(name.as_bytes()))?;
        let start = section.sh_addr.get(LE) as usize;
        let end = start.checked_add(section.sh_size.get(LE) as usize)?;
        self.segments.iter().any(|s| s.address <= start && end <= s.address + s.file_len).then_some(start..end)
    }
}

impl Segment {
    fn of(header: &ProgramHeader64<LE>) -> Self {
        let bits = [(elf::PF_R, libc::PROT_READ), (elf::PF_W, libc::PROT_WRITE), (elf::PF_X, libc::PROT_EXEC)];
        Self {
            address: header.p_vaddr.get(LE) as usize,
            len: header.p_memsz.get(LE) as usize,
            offset: header.p_offset.get(LE) as usize,
            file_len: header.p_filesz.get(LE) as usize,
            alignment: header.p_align.get(LE) as usize,
            protection: bits.iter().filter(|(flag, _)| header.p_flags.get(LE) & flag != 0).map(|(_, bit)| bit).sum(),
        }
    }

    fn is_valid(&self, len_of_file: usize) -> bool {
        self.address.saturating_add(self.len) < ADDRESS_END
            && self.file_len <= self.len
            && (self.file_len == 0 || self.offset.saturating_add(self.file_len) <= len_of_file)
            && self.address % PAGE == self.offset % PAGE
    }
}

/// Returns the texts of the dynamic entries with these tags.
fn texts(file: &File, dynamic: &Segment, segments: &[Segment], tags: &[u32]) -> io::Result<Vec<String>> {
    let entries: Vec<Dyn64<LE>> = read_table(file, dynamic.offset, dynamic.file_len)?;
    let values =
        |tag: u32| entries.iter().filter(move |e| e.d_tag.get(LE) == u64::from(tag)).map(|e| e.d_val.get(LE) as usize);
    let mut found = vec![];
    for offset in tags.iter().copied().flat_map(values) {
        let address = values(elf::DT_STRTAB).next().ok_or_else(invalid)?.wrapping_add(offset);
        let segment = segments.iter().find(|s| (s.address..s.address + s.file_len).contains(&address));
        let text = read_text(file, segment.map(|s| address - s.address + s.offset).ok_or_else(invalid)?)?;
        found.push(String::from_utf8_lossy(&text).into_owned());
    }
    Ok(found)
}

fn read_table<T: Pod>(file: &File, offset: usize, len: usize) -> io::Result<Vec<T>> {
    let bytes = read_up_to(file, offset, len)?;
    slice_from_all_bytes(&bytes).ok().filter(|_| bytes.len() == len).map(<[T]>::to_vec).ok_or_else(invalid)
}

/// Reads the bytes before the next zero.
fn read_text(file: &File, offset: usize) -> io::Result<Vec<u8>> {
    for len in [SHORT_TEXT_LEN, READ_LEN_MAX] {
        if let Ok(text) = CStr::from_bytes_until_nul(&read_up_to(file, offset, len)?) {
            return Ok(text.to_bytes().to_vec());
        }
    }
    Err(invalid())
}

fn read_up_to(file: &File, offset: usize, len: usize) -> io::Result<Vec<u8>> {
    let mut bytes = vec![0; len.min(READ_LEN_MAX)];
    let len = file.read_at(&mut bytes, offset as u64)?;
    bytes.truncate(len);
    Ok(bytes)
}

fn invalid() -> io::Error {
    io::Error::other("it is no complete ELF executable for x86-64; build it for that processor")
}
