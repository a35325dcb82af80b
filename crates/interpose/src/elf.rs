//! The reader of ELF files: of the running program, of the libraries that it loads, and of executables.
//!
//! It reads only the parts that a caller asks for, because debug builds have hundreds of megabytes. Files may be damaged:
//! a part beyond the end is an error of the kind `UnexpectedEof`, and any other damage is `InvalidData`.

#![expect(clippy::missing_errors_doc, reason = "the documentation of the module names the errors")]

use std::borrow::Cow;
use std::ffi::{CStr, c_int};
use std::fs::File;
use std::io::{self, ErrorKind};
use std::ops::Range;
use std::os::unix::fs::FileExt as _;
use std::sync::OnceLock;

use object::elf::{
    self, Dyn64, DynamicTag, FileHeader64, ProgramHeader64, ProgramType, SectionFlags, SectionHeader64, SectionType,
    Sym64,
};
use object::{LittleEndian as LE, Pod, pod};

/// The length that suffices for most texts, and the maximum.
const TEXT_LENS: [usize; 2] = [256, 1 << 16];

/// The bytes of a file, on a disk or in memory.
pub trait Contents {
    /// Returns the number of bytes.
    fn size(&self) -> io::Result<usize>;
    /// Returns the bytes in a range that is within the file.
    fn bytes(&self, range: Range<usize>) -> io::Result<Cow<'_, [u8]>>;
}

impl Contents for File {
    fn size(&self) -> io::Result<usize> {
        Ok(self.metadata()?.len() as usize)
    }

    fn bytes(&self, range: Range<usize>) -> io::Result<Cow<'_, [u8]>> {
        let mut bytes = vec![0; range.len()];
        self.read_exact_at(&mut bytes, range.start as u64).map(|()| bytes.into())
    }
}

impl Contents for &[u8] {
    fn size(&self) -> io::Result<usize> {
        Ok(self.len())
    }

    fn bytes(&self, range: Range<usize>) -> io::Result<Cow<'_, [u8]>> {
        Ok(self.get(range).ok_or(ErrorKind::UnexpectedEof)?.into())
    }
}

/// An executable or a library with 64-bit addresses.
#[derive(Debug)]
pub struct ElfFile<C = File> {
    /// The whole file.
    pub contents: C,
    /// Its header.
    pub header: FileHeader64<LE>,
    size: usize,
    segments: Vec<Segment>,
    sections: OnceLock<Vec<Section>>,
}

/// A part of the file that the loader knows. Its memory beyond `file_len` is zero.
#[derive(Clone, Copy, Debug)]
pub struct Segment {
    kind: ProgramType,
    /// Its place in memory. In a position-independent file, all addresses count from the one at which it is loaded.
    pub address: usize,
    /// Its length in memory.
    pub len: usize,
    /// Its place in the file.
    pub offset: usize,
    /// Its length in the file.
    pub file_len: usize,
    /// The flags for `mmap`.
    pub protection: c_int,
    /// The alignment of its address.
    pub alignment: usize,
}

/// A part of the file that the linker knows.
#[derive(Debug)]
pub struct Section {
    name: Vec<u8>,
    /// The index of the section with the names of its symbols.
    link: usize,
    /// Its type, such as `SHT_PROGBITS`.
    pub kind: SectionType,
    /// Its flags, such as `SHF_EXECINSTR`.
    pub flags: SectionFlags,
    /// Its place in memory.
    pub addresses: Range<usize>,
    /// Its place in the file.
    pub offsets: Range<usize>,
}

/// The entries of the dynamic section: their tags and their values.
#[derive(Debug)]
pub struct Dynamic(Vec<(DynamicTag, usize)>);

/// A table of symbols, with their names.
#[derive(Debug, Default)]
pub struct Symbols<'a> {
    table: Cow<'a, [u8]>,
    /// Empty, or ends with a zero.
    names: Cow<'a, [u8]>,
}

impl<C: Contents> ElfFile<C> {
    /// Reads the header and the list of segments.
    pub fn new(contents: C) -> io::Result<Self> {
        let header = table::<FileHeader64<LE>>(&contents.bytes(0..size_of::<FileHeader64<LE>>())?)[0];
        let ident = header.e_ident;
        if (ident.magic, ident.class, ident.data) != (elf::ELFMAG, elf::ELFCLASS64, elf::ELFDATA2LSB) {
            return Err(ErrorKind::InvalidData.into());
        }
        let mut file = Self { size: contents.size()?, contents, header, segments: vec![], sections: OnceLock::new() };
        let len = usize::from(header.e_phnum.get(LE)) * size_of::<ProgramHeader64<LE>>();
        let segments = file.read(span(header.e_phoff.get(LE) as usize, len))?;
        file.segments = table(&segments).iter().map(Segment::of).collect();
        Ok(file)
    }

    /// Returns the segments of a type, such as `PT_LOAD`.
    pub fn segments(&self, kind: ProgramType) -> impl Iterator<Item = &Segment> + Clone {
        self.segments.iter().filter(move |segment| segment.kind == kind)
    }

    /// Returns whether the file contains all that its segments load.
    pub fn is_complete(&self) -> bool {
        self.segments(elf::PT_LOAD).all(|segment| segment.file_len == 0 || segment.offsets().end <= self.size)
    }

    /// Returns the part of the file from the byte that is loaded at `address` to the end of its segment.
    pub fn offsets_from(&self, address: usize) -> Option<Range<usize>> {
        self.segments(elf::PT_LOAD).find_map(|segment| {
            let within = address.checked_sub(segment.address).filter(|within| *within < segment.file_len)?;
            Some(segment.offset.checked_add(within)?..segment.offsets().end)
        })
    }

    /// Returns the address at which the byte at `offset` is loaded.
    pub fn address_of(&self, offset: usize) -> Option<usize> {
        let segment = self.segments(elf::PT_LOAD).find(|segment| segment.offsets().contains(&offset))?;
        Some(segment.address.wrapping_add(offset - segment.offset))
    }

    /// Returns the sections. The list is empty if it cannot be read, because the loader does not need it.
    pub fn sections(&self) -> &[Section] {
        self.sections.get_or_init(|| self.read_sections().unwrap_or_default())
    }

    /// Returns the section with this name.
    pub fn section(&self, name: &str) -> Option<&Section> {
        self.sections().iter().find(|section| section.name == name.as_bytes())
    }

    /// Reads the symbols of the section with the type `SHT_SYMTAB` or `SHT_DYNSYM`. There are none without that section.
    pub fn symbols(&self, kind: SectionType) -> io::Result<Symbols<'_>> {
        let Some(section) = self.sections().iter().find(|it| it.kind == kind) else { return Ok(Symbols::default()) };
        let names = self.read(self.sections().get(section.link).ok_or(ErrorKind::InvalidData)?.offsets.clone())?;
        if names.last().is_some_and(|last| *last != 0) {
            return Err(ErrorKind::InvalidData.into());
        }
        Ok(Symbols { table: self.read(section.offsets.clone())?, names })
    }

    /// Reads the dynamic section. A statically linked file has no entries.
    pub fn dynamic(&self) -> io::Result<Dynamic> {
        let bytes = self.read(self.segments(elf::PT_DYNAMIC).next().map_or(0..0, Segment::offsets))?;
        let entries = table::<Dyn64<LE>>(&bytes).iter().map(|it| (it.d_tag.get(LE), it.d_val.get(LE) as usize));
        Ok(Dynamic(entries.take_while(|(tag, _)| *tag != elf::DT_NULL).collect()))
    }

    /// Reads the texts of the dynamic entries with a tag, such as `DT_NEEDED`.
    pub fn dynamic_texts(&self, dynamic: &Dynamic, tag: DynamicTag) -> io::Result<Vec<String>> {
        let text = |offset: usize| {
            let place = dynamic.value(elf::DT_STRTAB).and_then(|texts| self.offsets_from(texts.checked_add(offset)?));
            Ok(String::from_utf8_lossy(&self.text(place.ok_or(ErrorKind::InvalidData)?.start)?).into_owned())
        };
        dynamic.values(tag).map(text).collect()
    }

    /// Reads the bytes from `offset` to the next zero.
    pub fn text(&self, offset: usize) -> io::Result<Vec<u8>> {
        for len in TEXT_LENS {
            if let Ok(text) = CStr::from_bytes_until_nul(&self.read(offset..span(offset, len).end.min(self.size))?) {
                return Ok(text.to_bytes().to_vec());
            }
        }
        Err(ErrorKind::InvalidData.into())
    }

    fn read_sections(&self) -> io::Result<Vec<Section>> {
        let len = usize::from(self.header.e_shnum.get(LE)) * size_of::<SectionHeader64<LE>>();
        let headers = self.read(span(self.header.e_shoff.get(LE) as usize, len))?;
        let headers = table::<SectionHeader64<LE>>(&headers);
        let names = headers.get(usize::from(self.header.e_shstrndx.get(LE).0)).map_or(0..0, Section::offsets_of);
        let names = self.read(names).unwrap_or_default();
        Ok(headers.iter().map(|header| Section::of(header, &names)).collect())
    }

    /// Checks the range first, so that a damaged length allocates nothing.
    fn read(&self, range: Range<usize>) -> io::Result<Cow<'_, [u8]>> {
        if range.start > range.end || range.end > self.size {
            return Err(ErrorKind::UnexpectedEof.into());
        }
        self.contents.bytes(range)
    }
}

impl Segment {
    fn of(header: &ProgramHeader64<LE>) -> Self {
        let bits = [(elf::PF_R, libc::PROT_READ), (elf::PF_W, libc::PROT_WRITE), (elf::PF_X, libc::PROT_EXEC)];
        Self {
            kind: header.p_type.get(LE),
            address: header.p_vaddr.get(LE) as usize,
            len: header.p_memsz.get(LE) as usize,
            offset: header.p_offset.get(LE) as usize,
            file_len: header.p_filesz.get(LE) as usize,
            protection: bits
                .iter()
                .filter(|(flag, _)| header.p_flags.get(LE).contains(*flag))
                .map(|(_, bit)| bit)
                .sum(),
            alignment: header.p_align.get(LE) as usize,
        }
    }

    /// Returns its place in the file.
    pub const fn offsets(&self) -> Range<usize> {
        span(self.offset, self.file_len)
    }

    /// Returns its end in memory.
    pub const fn end(&self) -> usize {
        self.address.saturating_add(self.len)
    }
}

impl Section {
    fn of(header: &SectionHeader64<LE>, names: &[u8]) -> Self {
        Self {
            name: text_at(names, header.sh_name.get(LE)).unwrap_or_default().to_vec(),
            link: header.sh_link.get(LE) as usize,
            kind: header.sh_type.get(LE),
            flags: header.sh_flags.get(LE),
            addresses: span(header.sh_addr.get(LE) as usize, header.sh_size.get(LE) as usize),
            offsets: Self::offsets_of(header),
        }
    }

    fn offsets_of(header: &SectionHeader64<LE>) -> Range<usize> {
        let is_stored = header.sh_type.get(LE) != elf::SHT_NOBITS;
        if is_stored { span(header.sh_offset.get(LE) as usize, header.sh_size.get(LE) as usize) } else { 0..0 }
    }
}

impl Dynamic {
    /// Returns the value of the first entry with a tag.
    pub fn value(&self, tag: DynamicTag) -> Option<usize> {
        self.values(tag).next()
    }

    /// Returns the addresses of a table, from the tags of its address and its size. They are empty if it is absent.
    pub fn table(&self, address_tag: DynamicTag, size_tag: DynamicTag) -> Range<usize> {
        self.value(address_tag).zip(self.value(size_tag)).map_or(0..0, |(address, size)| span(address, size))
    }

    fn values(&self, tag: DynamicTag) -> impl Iterator<Item = usize> {
        self.0.iter().filter(move |entry| entry.0 == tag).map(|entry| entry.1)
    }
}

impl Symbols<'_> {
    /// Returns all symbols.
    pub fn all(&self) -> &[Sym64<LE>] {
        table(&self.table)
    }

    /// Returns the name of a symbol.
    pub fn name(&self, symbol: &Sym64<LE>) -> Option<&[u8]> {
        text_at(&self.names, symbol.st_name.get(LE))
    }

    /// Calls `found` with the index of a part and the value of a symbol, for each symbol whose name contains one of `parts`.
    pub(crate) fn find(&self, parts: &[&CStr], found: &mut dyn FnMut(usize, usize)) {
        let names = &*self.names;
        for symbol in self.all() {
            let Some(name) = names.get(symbol.st_name.get(LE) as usize..).filter(|name| !name.is_empty()) else {
                continue;
            };
            for (index, part) in parts.iter().enumerate() {
                // SAFETY: both texts end with a zero. The search of std is slow in a debug build.
                if unsafe { !libc::strstr(name.as_ptr().cast(), part.as_ptr()).is_null() } {
                    found(index, symbol.st_value.get(LE) as usize);
                }
            }
        }
    }
}

/// Interprets bytes as a table of ELF structures. An incomplete last entry is ignored.
fn table<T: Pod>(bytes: &[u8]) -> &[T] {
    pod::slice_from_bytes(bytes, bytes.len() / size_of::<T>()).expect("the structures need no alignment").0
}

fn text_at(texts: &[u8], offset: u32) -> Option<&[u8]> {
    Some(CStr::from_bytes_until_nul(texts.get(offset as usize..)?).ok()?.to_bytes())
}

const fn span(start: usize, len: usize) -> Range<usize> {
    start..start.saturating_add(len)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn libc_bytes() -> Vec<u8> {
        let mut path = None;
        crate::for_each_mapping(&mut |mapping| {
            if mapping.file_name_starts_with("libc.so") {
                path = mapping.file.map(std::path::Path::to_owned);
            }
        })
        .unwrap();
        std::fs::read(path.expect("the test uses libc")).unwrap()
    }

    #[test]
    fn name_and_functions_of_libc_are_found() {
        let bytes = libc_bytes();
        let file = ElfFile::new(&*bytes).unwrap();
        assert_eq!(file.dynamic_texts(&file.dynamic().unwrap(), elf::DT_SONAME).unwrap(), ["libc.so.6"]);
        let symbols = file.symbols(elf::SHT_DYNSYM).unwrap();
        let malloc = symbols.all().iter().find(|symbol| symbols.name(symbol) == Some(b"malloc")).unwrap();
        let address = malloc.st_value.get(LE) as usize;
        assert!(file.is_complete() && file.section(".text").unwrap().addresses.contains(&address));
        assert_eq!(file.address_of(file.offsets_from(address).unwrap().start), Some(address));
    }

    #[test]
    fn short_and_foreign_files_are_told_apart() {
        let bytes = libc_bytes();
        let error = |bytes: &[u8]| ElfFile::new(bytes).unwrap_err().kind();
        assert_eq!([error(&[]), error(&bytes[..100])], [ErrorKind::UnexpectedEof; 2]);
        assert_eq!(error(&[b'#'; 100]), ErrorKind::InvalidData);
        let start = ElfFile::new(&bytes[..5000]).unwrap();
        assert!(!start.is_complete() && start.sections().is_empty() && start.dynamic().is_err());
    }
}
