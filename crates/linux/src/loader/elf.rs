//! Prepares the file of a shared library, so that the real loader runs none of its code and shares none of its data.

use std::ffi::CStr;
use std::ops::Range;

use object::elf::{self, Dyn64, FileHeader64, ProgramHeader64, SectionHeader64, Sym64};
use object::{LittleEndian as LE, Pod, pod};

/// The description of a library. Addresses are relative to the one at which it is loaded.
#[derive(Debug, Default)]
pub(super) struct Layout {
    /// The end of its last segment.
    pub(super) end: usize,
    pub(super) init: Option<usize>,
    pub(super) fini: Option<usize>,
    /// The arrays with the addresses of its constructors and destructors.
    pub(super) constructors: Range<usize>,
    pub(super) destructors: Range<usize>,
    /// The initial values of its thread-locals, and the size of all of them.
    pub(super) thread_locals: Option<(Range<usize>, usize)>,
    pub(super) name: Option<String>,
    /// The libraries that it needs, and its list of directories for them.
    pub(super) needed: Vec<String>,
    pub(super) directories: String,
    /// Whether `dlclose` leaves it loaded.
    pub(super) stays: bool,
}

/// Returns the table of `len` bytes at `offset`, if it is within the file.
fn table<T: Pod>(file: &mut [u8], offset: u64, len: usize) -> Option<&mut [T]> {
    let bytes = file.get_mut(offset as usize..)?.get_mut(..len)?;
    Some(pod::slice_from_bytes_mut(bytes, len / size_of::<T>()).ok()?.0)
}

/// Hides the constructors, the destructors and the name of a library from the loader, and returns them.
///
/// # Errors
/// The reason, in the words of glibc. A file that is cut short is an error here; on Linux it may raise `SIGBUS`.
pub(super) fn prepare(file: &mut [u8]) -> Result<Layout, &'static str> {
    const TOO_SHORT: &str = "file too short";
    let header: FileHeader64<LE> = *pod::from_bytes(file).map_err(|()| TOO_SHORT)?.0;
    let ident = header.e_ident;
    if (ident.magic, ident.class, ident.data) != (elf::ELFMAG, elf::ELFCLASS64, elf::ELFDATA2LSB) {
        return Err("invalid ELF header");
    }
    let layout = read_and_hide(file, &header).ok_or(TOO_SHORT)?;
    // The loader needs no sections, so a file may lack them.
    let _ = separate_unique_symbols(file, &header);
    Ok(layout)
}

fn read_and_hide(file: &mut [u8], header: &FileHeader64<LE>) -> Option<Layout> {
    let (mut layout, mut loaded, mut entries) = (Layout::default(), vec![], vec![]);
    let len = usize::from(header.e_phnum.get(LE)) * size_of::<ProgramHeader64<LE>>();
    let segments: Vec<ProgramHeader64<LE>> = table(file, header.e_phoff.get(LE), len)?.to_vec();
    for segment in segments {
        let [offset, address, file_size, memory_size] =
            [segment.p_offset, segment.p_vaddr, segment.p_filesz, segment.p_memsz].map(|field| field.get(LE) as usize);
        match segment.p_type.get(LE) {
            elf::PT_LOAD => {
                file.get(offset..offset.checked_add(file_size)?)?;
                layout.end = layout.end.max(address.checked_add(memory_size)?);
                loaded.push((address..address.checked_add(file_size)?, offset));
            }
            elf::PT_TLS => layout.thread_locals = Some((address..address.checked_add(file_size)?, memory_size)),
            elf::PT_DYNAMIC => entries = hide_entries(table(file, offset as u64, file_size)?),
            _ => {}
        }
    }
    let values = |tag: u32| entries.iter().filter(move |entry| entry.0 == tag).map(|entry| entry.1);
    let value = |tag: u32| values(tag).next();
    let string_at = |offset: usize| {
        let address = value(elf::DT_STRTAB)?.checked_add(offset)?;
        let (range, at) = loaded.iter().find(|(range, _)| range.contains(&address))?;
        Some(CStr::from_bytes_until_nul(&file[at + (address - range.start)..]).ok()?.to_str().ok()?.to_owned())
    };
    let array = |at, size| value(at).zip(value(size)).map_or(0..0, |(at, size)| at..at.saturating_add(size));
    (layout.init, layout.fini) = (value(elf::DT_INIT), value(elf::DT_FINI));
    layout.constructors = array(elf::DT_INIT_ARRAY, elf::DT_INIT_ARRAYSZ);
    layout.destructors = array(elf::DT_FINI_ARRAY, elf::DT_FINI_ARRAYSZ);
    layout.name = value(elf::DT_SONAME).and_then(string_at);
    layout.needed = values(elf::DT_NEEDED).filter_map(string_at).collect();
    let directories = value(elf::DT_RUNPATH).or_else(|| value(elf::DT_RPATH));
    layout.directories = directories.and_then(string_at).unwrap_or_default();
    layout.stays = value(elf::DT_FLAGS_1).is_some_and(|flags| flags & elf::DF_1_NODELETE as usize != 0);
    Some(layout)
}

/// Disables the entries of the dynamic section that the real loader must not act on. Returns the tags and the values
/// of all entries as they were.
fn hide_entries(entries: &mut [Dyn64<LE>]) -> Vec<(u32, usize)> {
    let mut original = vec![];
    for entry in entries {
        let Ok(tag) = u32::try_from(entry.d_tag.get(LE)) else { continue };
        let value = entry.d_val.get(LE);
        match tag {
            elf::DT_NULL => break,
            // The loader ignores checksums.
            elf::DT_INIT
            | elf::DT_FINI
            | elf::DT_INIT_ARRAY
            | elf::DT_FINI_ARRAY
            | elf::DT_SONAME
            | elf::DT_RUNPATH
            | elf::DT_RPATH => entry.d_tag.set(LE, elf::DT_CHECKSUM.into()),
            elf::DT_FLAGS_1 => entry.d_val.set(LE, value & !u64::from(elf::DF_1_NODELETE)),
            _ => {}
        }
        original.push((tag, value as usize));
    }
    original
}

/// Turns the unique symbols of C++ into ordinary global ones. Otherwise all copies would use the variables of the first.
fn separate_unique_symbols(file: &mut [u8], header: &FileHeader64<LE>) -> Option<()> {
    let len = usize::from(header.e_shnum.get(LE)) * size_of::<SectionHeader64<LE>>();
    let sections = table::<SectionHeader64<LE>>(file, header.e_shoff.get(LE), len)?;
    let symbols = *sections.iter().find(|section| section.sh_type.get(LE) == elf::SHT_DYNSYM)?;
    for symbol in table::<Sym64<LE>>(file, symbols.sh_offset.get(LE), symbols.sh_size.get(LE) as usize)? {
        if symbol.st_bind() == elf::STB_GNU_UNIQUE {
            symbol.set_st_info(elf::STB_GLOBAL, symbol.st_type());
        }
    }
    Some(())
}
