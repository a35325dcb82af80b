//! Prepares the file of a shared library, so that the real loader runs none of its code and shares none of its data.

use std::ffi::CStr;
use std::ops::Range;

/// The start of a 64-bit, little-endian ELF file.
const MAGIC: &[u8] = b"\x7fELF\x02\x01";
/// Sizes in bytes of the file's header, a program header, a section header, a dynamic entry and a symbol.
const HEADER: usize = 64;
const SEGMENT: usize = 56;
const SECTION: usize = 64;
const ENTRY: usize = 16;
const SYMBOL: usize = 24;

/// Tags of the dynamic section.
mod tag {
    pub(super) const NEEDED: usize = 1;
    pub(super) const STRINGS: usize = 5;
    pub(super) const INIT: usize = 12;
    pub(super) const FINI: usize = 13;
    pub(super) const NAME: usize = 14;
    pub(super) const OLD_PATH: usize = 15;
    pub(super) const CONSTRUCTORS: usize = 25;
    pub(super) const DESTRUCTORS: usize = 26;
    pub(super) const CONSTRUCTORS_SIZE: usize = 27;
    pub(super) const DESTRUCTORS_SIZE: usize = 28;
    pub(super) const PATH: usize = 29;
    /// `DT_CHECKSUM`, which the loader ignores.
    pub(super) const IGNORED: usize = 0x6fff_fdf8;
    pub(super) const FLAGS: usize = 0x6fff_fffb;
}

/// The flag that forbids unloading (`DF_1_NODELETE`).
const STAYS: usize = 8;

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

/// Reads a number of `N` bytes.
fn number<const N: usize>(file: &[u8], at: usize) -> Option<usize> {
    let bytes = file.get(at..)?.first_chunk::<N>()?;
    Some(bytes.iter().rev().fold(0, |all, byte| all << 8 | usize::from(*byte)))
}

/// Returns the positions of the entries of a table, if it is within the file.
fn table(file: &[u8], at: usize, len: usize, each: usize) -> Option<impl Iterator<Item = usize> + use<>> {
    file.get(at..at.checked_add(len)?)?;
    Some((0..len / each).map(move |n| at + n * each))
}

/// Hides the constructors, the destructors and the name of a library from the loader, and returns them.
///
/// # Errors
/// The reason, in the words of glibc. A file that is cut short is an error here; on Linux it may raise `SIGBUS`.
pub(crate) fn prepare(file: &mut [u8]) -> Result<Layout, &'static str> {
    if file.len() >= HEADER && !file.starts_with(MAGIC) {
        return Err("invalid ELF header");
    }
    let layout = read_and_hide(file).ok_or("file too short")?;
    // The loader needs no sections, so a file may lack them.
    let _ = separate_unique_symbols(file);
    Ok(layout)
}

fn read_and_hide(file: &mut [u8]) -> Option<Layout> {
    let (mut layout, mut loaded, mut entries) = (Layout::default(), vec![], vec![]);
    file.get(..HEADER)?;
    for header in table(file, number::<8>(file, 0x20)?, number::<2>(file, 0x38)? * SEGMENT, SEGMENT)? {
        let [at, address, stored, len] = [8, 16, 32, 40].map(|field| number::<8>(file, header + field));
        let (at, address, stored) = (at?, address?, stored?);
        match number::<4>(file, header)? as u32 {
            libc::PT_LOAD => {
                file.get(at..at.checked_add(stored)?)?;
                layout.end = layout.end.max(address.checked_add(len?)?);
                loaded.push((address..address.checked_add(stored)?, at));
            }
            libc::PT_TLS => layout.thread_locals = Some((address..address.checked_add(stored)?, len?)),
            libc::PT_DYNAMIC => {
                let entry = |at| Some((at, number::<8>(file, at)?, number::<8>(file, at + 8)?));
                entries = table(file, at, stored, ENTRY)?.map_while(entry).take_while(|entry| entry.1 != 0).collect();
            }
            _ => {}
        }
    }
    let values = |wanted: usize| entries.iter().filter(move |entry| entry.1 == wanted).map(|entry| entry.2);
    let value = |wanted: usize| values(wanted).next();
    let text = |offset: usize| {
        let address = value(tag::STRINGS)?.checked_add(offset)?;
        let (range, at) = loaded.iter().find(|(range, _)| range.contains(&address))?;
        Some(CStr::from_bytes_until_nul(&file[at + (address - range.start)..]).ok()?.to_str().ok()?.to_owned())
    };
    let array = |at, size| value(at).zip(value(size)).map_or(0..0, |(at, size)| at..at.saturating_add(size));
    (layout.init, layout.fini) = (value(tag::INIT), value(tag::FINI));
    layout.constructors = array(tag::CONSTRUCTORS, tag::CONSTRUCTORS_SIZE);
    layout.destructors = array(tag::DESTRUCTORS, tag::DESTRUCTORS_SIZE);
    layout.name = value(tag::NAME).and_then(text);
    layout.needed = values(tag::NEEDED).filter_map(text).collect();
    layout.directories = value(tag::PATH).or_else(|| value(tag::OLD_PATH)).and_then(text).unwrap_or_default();
    for (at, kind, value) in entries {
        match kind {
            tag::INIT | tag::FINI | tag::CONSTRUCTORS | tag::DESTRUCTORS | tag::NAME | tag::PATH | tag::OLD_PATH => {
                file[at..at + 8].copy_from_slice(&tag::IGNORED.to_le_bytes());
            }
            tag::FLAGS => {
                layout.stays = value & STAYS != 0;
                file[at + 8..at + ENTRY].copy_from_slice(&(value & !STAYS).to_le_bytes());
            }
            _ => {}
        }
    }
    Some(layout)
}

/// Turns the unique symbols of C++ into ordinary global ones. Otherwise all copies would use the variables of the first.
fn separate_unique_symbols(file: &mut [u8]) -> Option<()> {
    const DYNAMIC_SYMBOLS: usize = 11;
    const GLOBAL: u8 = 1;
    const UNIQUE: u8 = 10;
    let mut sections = table(file, number::<8>(file, 0x28)?, number::<2>(file, 0x3c)? * SECTION, SECTION)?;
    let symbols = sections.find(|section| number::<4>(file, section + 4) == Some(DYNAMIC_SYMBOLS))?;
    for symbol in table(file, number::<8>(file, symbols + 0x18)?, number::<8>(file, symbols + 0x20)?, SYMBOL)? {
        let info = &mut file[symbol + 4];
        if *info >> 4 == UNIQUE {
            *info = GLOBAL << 4 | *info & 15;
        }
    }
    Some(())
}
