//! An executable or a library as reports see it: its sections, its symbols and its debug information.

use std::collections::BTreeMap;
use std::fs::File;
use std::sync::{Mutex, MutexGuard, OnceLock, PoisonError};

use addr2line::gimli::{self, Dwarf, EndianSlice};
use object::LittleEndian as LE;
use object::elf::{self, Sym64};
use tumult_interpose::arch::operations_of;
use tumult_interpose::atomics::Operation;
use tumult_interpose::elf::{ElfFile, Symbols};
use tumult_runtime::runtime::{Origin, StackFrame, normal_form};

use super::go;
use super::unwind::Rule;
use crate::real_files::{self, Stamp};
use crate::scans;

/// The beginnings of the names of the system's libraries.
const SYSTEM_LIBRARIES: [&str; 8] = ["ld-", "libc.", "libc-", "libm.", "libdl", "libpthread", "libgcc_s", "libstdc++"];
/// The beginnings of the names of the system's functions, for files without debug information. C reserves the underscore.
const SYSTEM_FUNCTIONS: [&str; 9] =
    ["_", "std::", "core::", "alloc::", "<std::", "<core::", "<alloc::", "start_thread", "clone"];
/// Parts of the paths of packages that come from no registry.
const OTHER_PACKAGES: [&str; 3] = ["/git/checkouts/", "/vendor/", "tumult-marks/src/"];

pub(super) type Slice = EndianSlice<'static, gimli::LittleEndian>;

/// A file that is mapped for the rest of this process. Its parts are parsed when they are first needed.
pub(super) struct Module {
    name: String,
    version: Stamp,
    /// `None` if it is no ELF file.
    file: Option<ElfFile<&'static [u8]>>,
    /// The start, the end and the index in the symbol table of each function, sorted.
    functions: OnceLock<Vec<(u64, u64, usize)>>,
    atomics: OnceLock<Vec<(usize, Operation, u8)>>,
    go: OnceLock<Option<go::Table>>,
    dwarf: OnceLock<Option<Mutex<addr2line::Context<Slice>>>>,
    frames: Mutex<BTreeMap<u64, Vec<StackFrame>>>,
    rules: Mutex<BTreeMap<u64, Option<Rule>>>,
}

impl Module {
    /// Returns the module of a real ELF file.
    pub(super) fn open(path: &str) -> Option<&'static Self> {
        static OPENED: Mutex<Vec<&'static Module>> = Mutex::new(vec![]);
        let version = real_files::stamp_at(path)?;
        let mut opened = lock(&OPENED);
        if let Some(known) = opened.iter().find(|known| known.version == version) {
            return Some(known);
        }
        // Debug builds have hundreds of megabytes, of which few are read.
        let bytes = real_files::map(&File::open(path).ok()?).ok()?;
        let module = Box::leak(Box::new(Self {
            name: path.rsplit('/').next().unwrap_or(path).to_owned(),
            version,
            file: ElfFile::new(bytes).ok(),
            functions: OnceLock::new(),
            atomics: OnceLock::new(),
            go: OnceLock::new(),
            dwarf: OnceLock::new(),
            frames: Mutex::default(),
            rules: Mutex::default(),
        }));
        opened.push(module);
        Some(module)
    }

    /// Returns the address that the file gives to the code at `offset`.
    pub(super) fn address_of(&self, offset: u64) -> Option<u64> {
        self.file.as_ref()?.address_of(offset as usize).map(|address| address as u64)
    }

    /// Returns the bytes from an address to the end of its segment.
    pub(super) fn bytes_at(&self, address: u64) -> Option<&'static [u8]> {
        let file = self.file.as_ref()?;
        file.contents.get(file.offsets_from(address as usize)?)
    }

    /// Returns the address and the contents of a section, unless it is compressed.
    pub(super) fn section(&self, name: &str) -> Option<(u64, &'static [u8])> {
        let file = self.file.as_ref()?;
        let section = file.section(name).filter(|section| !section.flags.contains(elf::SHF_COMPRESSED))?;
        Some((section.addresses.start as u64, file.contents.get(section.offsets.clone())?))
    }

    /// Returns the address of a symbol.
    pub(super) fn symbol(&self, name: &str) -> Option<u64> {
        let table = self.symbols();
        table.all().iter().find(|it| table.name(it) == Some(name.as_bytes())).map(|it| it.st_value.get(LE))
    }

    /// Returns the address, the kind and the first byte of each atomic operation in a function with a symbol, sorted by
    /// address.
    pub(super) fn atomic_operations(&self) -> &[(usize, Operation, u8)] {
        let table = self.symbols();
        let of_function = |symbol: &Sym64<LE>| {
            let (start, name) = (symbol.st_value.get(LE), str::from_utf8(table.name(symbol)?).ok()?);
            let code = self.bytes_at(start)?;
            let found = operations_of(name, code, symbol.st_size.get(LE) as usize).into_iter();
            Some(found.map(move |(at, operation)| (start as usize + at, operation, code[at])))
        };
        let has_any = |symbol: &Sym64<LE>| {
            symbol.st_type() == elf::STT_FUNC
                && symbol.st_size.get(LE) > 0
                && of_function(symbol).is_some_and(|it| it.len() > 0)
        };
        self.atomics.get_or_init(|| {
            let symbols = table.all();
            let search = || (0..symbols.len()).filter(|n| has_any(&symbols[*n])).collect();
            let functions = scans::shared("atomics", self.version, search);
            let mut all: Vec<_> =
                functions.into_iter().filter_map(|n| of_function(symbols.get(n)?)).flatten().collect();
            all.sort_unstable_by_key(|(at, ..)| *at);
            all
        })
    }

    /// Returns the tables of a Go program.
    pub(super) fn go(&self) -> Option<&go::Table> {
        self.go.get_or_init(|| go::Table::of(self)).as_ref()
    }

    /// Returns the rule that leads from the function at `address` to its caller.
    pub(super) fn rule(&self, address: u64) -> Option<Rule> {
        lock(&self.rules).entry(address).or_insert_with(|| Rule::of(self, address)).clone()
    }

    /// Returns the functions at an address, innermost first: at least one.
    pub(super) fn frames(&self, address: u64) -> Vec<StackFrame> {
        let resolve = || self.go().and_then(|go| go.frames(address)).unwrap_or_else(|| self.native_frames(address));
        lock(&self.frames).entry(address).or_insert_with(resolve).clone()
    }

    fn native_frames(&self, address: u64) -> Vec<StackFrame> {
        let mut found = self.debug_frames(address).unwrap_or_default();
        found.resize(found.len().max(1), (None, None));
        // With `debug = "line-tables-only"`, only the symbol has the path of a function.
        if let (Some((name, _)), Some(symbol)) = (found.last_mut(), self.function_at(address)) {
            *name = Some(symbol);
        }
        let is_system = SYSTEM_LIBRARIES.iter().any(|name| self.name.starts_with(name));
        let frame = |(name, source): Found| {
            let name = name.map(|name| {
                rustc_demangle::try_demangle(&name)
                    .map_or_else(|_| name.clone(), |rust| normal_form(&format!("{rust:#}")))
            });
            let (name, (file, line)) = (name.as_deref(), source.unwrap_or_default());
            let frame = StackFrame::new(name.unwrap_or(&format!("{}+{address:#x}", self.name)), &file, line);
            // The names of C++ also begin with an underscore.
            let is_reserved =
                |name: &str| !name.starts_with("_Z") && SYSTEM_FUNCTIONS.iter().any(|it| name.starts_with(it));
            let origin = match frame.origin {
                _ if is_system => Origin::System,
                Origin::Program if OTHER_PACKAGES.iter().any(|part| file.contains(part)) => Origin::Package,
                Origin::Unknown if name.is_some_and(is_reserved) => Origin::System,
                origin => origin,
            };
            StackFrame { origin, ..frame }
        };
        found.into_iter().map(frame).collect()
    }

    fn debug_frames(&self, address: u64) -> Option<Vec<Found>> {
        let load = || {
            let bytes = |id: gimli::SectionId| self.section(id.name()).map_or(&[][..], |(_, bytes)| bytes);
            let dwarf = Dwarf::load(|id| Ok::<_, ()>(Slice::new(bytes(id), gimli::LittleEndian))).ok()?;
            addr2line::Context::from_dwarf(dwarf).ok().map(Mutex::new)
        };
        let context = lock(self.dwarf.get_or_init(load).as_ref()?);
        let (mut frames, mut found) = (context.find_frames(address).skip_all_loads().ok()?, vec![]);
        while let Some(frame) = frames.next().ok()? {
            let name = frame.function.and_then(|function| Some(function.raw_name().ok()?.into_owned()));
            // The compiler gives no line to code that several lines share.
            let source = frame.location.and_then(|at| Some((at.file?.to_owned(), at.line.unwrap_or(0))));
            found.push((name, source));
        }
        Some(found)
    }

    /// Returns all symbols, or the exported ones of a stripped file.
    fn symbols(&self) -> Symbols<'_> {
        let table = |kind| self.file.as_ref()?.symbols(kind).ok().filter(|table| !table.all().is_empty());
        table(elf::SHT_SYMTAB).or_else(|| table(elf::SHT_DYNSYM)).unwrap_or_default()
    }

    pub(super) fn function_at(&self, address: u64) -> Option<String> {
        let table = self.symbols();
        let functions = self.functions.get_or_init(|| {
            let all = table.all().iter().enumerate().filter(|(_, symbol)| symbol.st_type() == elf::STT_FUNC);
            let end = |symbol: &Sym64<LE>| symbol.st_value.get(LE).saturating_add(symbol.st_size.get(LE));
            let mut all: Vec<_> = all.map(|(n, symbol)| (symbol.st_value.get(LE), end(symbol), n)).collect();
            all.sort_unstable();
            all
        });
        let before = &functions[..functions.partition_point(|(start, ..)| *start <= address)];
        let aliases = before
            .iter()
            .rev()
            .take_while(|(start, end, _)| Some(*start) == before.last().map(|f| f.0) && address < *end);
        let names = aliases.filter_map(|(.., index)| table.name(&table.all()[*index]));
        // The shortest alias is the public one: `read`, not `__libc_read`.
        names.min_by_key(|name| name.len()).map(|name| String::from_utf8_lossy(name).into_owned())
    }
}

/// The name of a function as the linker has it, and its file and line.
type Found = (Option<String>, Option<(String, u32)>);

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl PartialEq for Module {
    fn eq(&self, other: &Self) -> bool {
        self.version == other.version
    }
}

impl Eq for Module {}

impl std::fmt::Debug for Module {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.name)
    }
}
