//! The file of the running program. Only the parts that are needed are read, because a test program is large.

use std::ffi::CStr;
use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt as _;

use object::elf::{FileHeader64, SHT_SYMTAB, SectionHeader64, Sym64};
use object::{NativeEndian as NE, Pod, pod};

/// The header of a section.
pub(super) type Section = SectionHeader64<NE>;

/// The open file, with its headers.
pub(super) struct ProgramFile {
    pub(super) file: File,
    pub(super) header: FileHeader64<NE>,
    pub(super) sections: Vec<Section>,
}

impl ProgramFile {
    pub(super) fn open() -> io::Result<Self> {
        let file = open()?;
        let header = table::<FileHeader64<NE>>(&read(&file, 0, size_of::<FileHeader64<NE>>())?)?[0];
        let len = usize::from(header.e_shnum.get(NE)) * size_of::<Section>();
        let sections = table(&read(&file, header.e_shoff.get(NE), len)?)?.to_vec();
        Ok(Self { file, header, sections })
    }

    /// Returns the section with this name, if there is one.
    pub(super) fn section_named(&self, name: &[u8]) -> io::Result<Option<&Section>> {
        let Some(names) = self.sections.get(usize::from(self.header.e_shstrndx.get(NE))) else { return Ok(None) };
        let names = self.contents(names)?;
        let name_of =
            |section: &Section| names.get(section.sh_name.get(NE) as usize..)?.split(|byte| *byte == 0).next();
        Ok(self.sections.iter().find(|section| name_of(section) == Some(name)))
    }

    /// Calls `found` with the index of a part and the value of a symbol, for each symbol whose name contains one of `parts`.
    pub(super) fn find_symbols(&self, parts: &[&CStr], found: &mut dyn FnMut(usize, usize)) -> io::Result<()> {
        let Some(section) = self.sections.iter().find(|section| section.sh_type.get(NE) == SHT_SYMTAB) else {
            return Ok(());
        };
        let (mut names, symbols) =
            (self.contents(&self.sections[section.sh_link.get(NE) as usize])?, self.contents(section)?);
        if let Some(last) = names.last_mut() {
            *last = 0;
        }
        for symbol in table::<Sym64<NE>>(&symbols)? {
            let Some(name) = names.get(symbol.st_name.get(NE) as usize..).filter(|name| !name.is_empty()) else {
                continue;
            };
            for (index, part) in parts.iter().enumerate() {
                // SAFETY: both texts end with a zero. The search of std is slow in a debug build.
                if unsafe { !libc::strstr(name.as_ptr().cast(), part.as_ptr()).is_null() } {
                    found(index, symbol.st_value.get(NE) as usize);
                }
            }
        }
        Ok(())
    }

    pub(super) fn contents(&self, section: &Section) -> io::Result<Vec<u8>> {
        read(&self.file, section.sh_offset.get(NE), section.sh_size.get(NE) as usize)
    }
}

/// Returns whether each of `parts` is in the name of a symbol of the running program.
pub fn has_symbols(parts: &[&CStr]) -> bool {
    let mut are_found = vec![false; parts.len()];
    let searched =
        ProgramFile::open().and_then(|file| file.find_symbols(parts, &mut |index, _| are_found[index] = true));
    searched.is_ok() && !are_found.contains(&false)
}

/// Opens the file of the running program.
pub(super) fn open() -> io::Result<File> {
    File::open("/proc/self/exe")
}

/// Interprets bytes as a table of ELF structures.
pub(super) fn table<T: Pod>(bytes: &[u8]) -> io::Result<&[T]> {
    pod::slice_from_all_bytes(bytes).map_err(|()| io::ErrorKind::InvalidData.into())
}

fn read(file: &File, offset: u64, len: usize) -> io::Result<Vec<u8>> {
    let mut bytes = vec![0; len];
    file.read_exact_at(&mut bytes, offset).map(|()| bytes)
}
