//! Prepares the file of a shared library, so that the real loader runs none of its code and shares none of its data.

use std::io::{self, ErrorKind};
use std::ops::Range;

use object::elf::{self, Dyn64, Sym64};
use object::{LittleEndian as LE, Pod, pod};
use tumult_interpose::elf::{ElfFile, Segment};

/// The description of a library. Addresses are relative to the one at which it is loaded.
#[derive(Debug)]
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

/// Hides the constructors, the destructors and the name of a library from the loader, and returns them.
///
/// # Errors
/// The reason, in the words of glibc. A file that is cut short is an error here; on Linux it may raise `SIGBUS`.
pub(super) fn prepare(file: &mut [u8]) -> Result<Layout, &'static str> {
    const TOO_SHORT: &str = "file too short";
    let reason =
        |error: io::Error| if error.kind() == ErrorKind::InvalidData { "invalid ELF header" } else { TOO_SHORT };
    let library = ElfFile::new(&*file).map_err(reason)?;
    let layout = Layout::of(&library).filter(|_| library.is_complete()).ok_or(TOO_SHORT)?;
    let entries = library.segments(elf::PT_DYNAMIC).next().map_or(0..0, Segment::offsets);
    // The loader needs no sections, so a file may lack them.
    let symbols = library.sections().iter().find(|section| section.kind == elf::SHT_DYNSYM);
    let symbols = symbols.map_or(0..0, |section| section.offsets.clone());
    hide_entries(table(file, entries));
    separate_unique_symbols(table(file, symbols));
    Ok(layout)
}

impl Layout {
    fn of(library: &ElfFile<&[u8]>) -> Option<Self> {
        let dynamic = library.dynamic().ok()?;
        let texts = |tag| library.dynamic_texts(&dynamic, tag).unwrap_or_default().into_iter();
        let thread_locals = library.segments(elf::PT_TLS).next();
        Some(Self {
            end: library.segments(elf::PT_LOAD).map(Segment::end).max().unwrap_or(0),
            init: dynamic.value(elf::DT_INIT),
            fini: dynamic.value(elf::DT_FINI),
            constructors: dynamic.table(elf::DT_INIT_ARRAY, elf::DT_INIT_ARRAYSZ),
            destructors: dynamic.table(elf::DT_FINI_ARRAY, elf::DT_FINI_ARRAYSZ),
            thread_locals: thread_locals.map(|it| (it.address..it.address.saturating_add(it.file_len), it.len)),
            name: texts(elf::DT_SONAME).next(),
            needed: texts(elf::DT_NEEDED).collect(),
            directories: texts(elf::DT_RUNPATH).chain(texts(elf::DT_RPATH)).next().unwrap_or_default(),
            stays: dynamic.value(elf::DT_FLAGS_1).is_some_and(|flags| flags & elf::DF_1_NODELETE.0 as usize != 0),
        })
    }
}

/// Returns the table at `offsets`. It is empty unless it is within the file.
fn table<T: Pod>(file: &mut [u8], offsets: Range<usize>) -> &mut [T] {
    let bytes = file.get_mut(offsets).unwrap_or_default();
    pod::slice_from_bytes_mut(bytes, bytes.len() / size_of::<T>()).map_or_default(|(table, _)| table)
}

/// Disables the entries of the dynamic section that the real loader must not act on.
fn hide_entries(entries: &mut [Dyn64<LE>]) {
    for entry in entries {
        let value = entry.d_val.get(LE);
        match entry.d_tag.get(LE) {
            elf::DT_NULL => break,
            // The loader ignores checksums.
            elf::DT_INIT
            | elf::DT_FINI
            | elf::DT_INIT_ARRAY
            | elf::DT_FINI_ARRAY
            | elf::DT_SONAME
            | elf::DT_RUNPATH
            | elf::DT_RPATH => entry.d_tag.set(LE, elf::DT_CHECKSUM),
            elf::DT_FLAGS_1 => entry.d_val.set(LE, value & !elf::DF_1_NODELETE.0),
            _ => {}
        }
    }
}

/// Turns the unique symbols of C++ into ordinary global ones. Otherwise all copies would use the variables of the first.
fn separate_unique_symbols(symbols: &mut [Sym64<LE>]) {
    for symbol in symbols {
        if symbol.st_bind() == elf::STB_GNU_UNIQUE {
            symbol.set_st_info(elf::STB_GLOBAL, symbol.st_type());
        }
    }
}
