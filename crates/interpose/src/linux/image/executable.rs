//! The executable of the test program: its segments, and the words in it that depend on its address.
//!
//! All addresses are those of the original image, which the dynamic linker has mapped.

use std::ffi::{CStr, c_char, c_int};
use std::fs::File;
use std::ops::Range;
use std::os::unix::fs::FileExt as _;

use libc::Elf64_Phdr;
use object::elf::{self, FileHeader64, Sym64};
use object::read::elf::RelrIterator;
use object::{NativeEndian as NE, Pod, U64};

use super::{counters, file};
use crate::elf::Segment as FileSegment;
use crate::fork::page_size;
use crate::linux::arch::relocations::{R_ABS64, R_COPY, R_GLOB_DAT, R_JUMP_SLOT, R_RELATIVE};

/// A segment that is never written.
#[derive(Debug)]
pub(super) struct Segment {
    pub(super) pages: Range<usize>,
    pub(super) offset: i64,
    pub(super) access: c_int,
}

/// The executable of the running program.
#[derive(Debug)]
pub(super) struct Executable {
    pub(super) headers: &'static [Elf64_Phdr],
    /// The difference between an address in the program and the one in its file.
    pub(super) base: usize,
    pub(super) pages: Range<usize>,
    pub(super) segments: Vec<Segment>,
    /// Pages that only the dynamic linker writes. They contain constants with addresses, such as the tables of methods.
    pub(super) constants: Range<usize>,
    /// Pages with the mutable statics.
    pub(super) variables: Range<usize>,
    /// The contents of `variables` at program start. Zeros follow.
    pub(super) initial: Vec<u8>,
    /// Words in `constants` and in `variables` that contain an address of the image.
    pub(super) constant_pointers: Vec<usize>,
    pub(super) variable_pointers: Vec<usize>,
    /// Words with an address of the image in the initial contents of thread-locals: the offset, and the address.
    pub(super) thread_pointers: Vec<(usize, usize)>,
    /// The distance from a thread's block of thread-locals to its `pthread_self`.
    pub(super) thread_locals: usize,
    /// Functions that run before `main`.
    pub(super) constructors: Vec<usize>,
    /// Variables that count how often each part of an instrumented program runs.
    pub(super) counters: Range<usize>,
    /// The index of the unwind tables.
    pub(super) frames: usize,
}

impl Executable {
    /// Reads the executable of the running program.
    ///
    /// # Errors
    /// Says why the executable cannot be mapped a second time.
    pub(super) fn read() -> Result<Self, String> {
        let program = file::read().map_err(unreadable)?;
        if program.header.e_type.get(NE) != elf::ET_DYN {
            return Err(
                "the test program can run at one address only; remove `relocation-model` or `-no-pie` from the \
                        flags of the compiler and the linker"
                    .into(),
            );
        }
        // SAFETY: the kernel passes the address and the number of the program headers.
        let headers = unsafe {
            let at = libc::getauxval(libc::AT_PHDR) as *const Elf64_Phdr;
            std::slice::from_raw_parts(at, libc::getauxval(libc::AT_PHNUM) as usize)
        };
        let header = |kind| program.segments(kind).next();
        let own = header(elf::PT_PHDR).ok_or("the test program has no header that states its address")?;
        let base = headers.as_ptr().addr() - own.address;
        let range = |h: &FileSegment| base + h.address..base + h.end();

        let loaded = || program.segments(elf::PT_LOAD);
        let is_written = |h: &&FileSegment| h.protection & libc::PROT_WRITE != 0;
        let pages = |h: &FileSegment| page_start(range(h).start)..page_end(range(h).end);
        let end = loaded().map(|h| pages(h).end).max().unwrap_or(0);
        let written = loaded().filter(is_written).map(|h| pages(h).start).min().unwrap_or(end);
        let constants = header(elf::PT_GNU_RELRO)
            .map_or(written..written, |h| page_start(range(h).start)..page_start(range(h).end));
        let segments: Vec<Segment> = loaded()
            .filter(|h| !is_written(h))
            .map(|h| Segment { pages: pages(h), offset: page_start(h.offset) as i64, access: h.protection })
            .collect();
        if constants.start != written || segments.iter().any(|s| s.pages.end > written) {
            return Err("the linker placed constants between variables; use another linker".into());
        }

        let counters = counters::find(&program);
        let mut this = Self {
            headers,
            base,
            pages: loaded().map(|h| pages(h).start).min().unwrap_or(0)..end,
            segments,
            variables: constants.end..end,
            constants,
            initial: vec![],
            constant_pointers: vec![],
            variable_pointers: vec![],
            thread_pointers: vec![],
            thread_locals: 0,
            constructors: vec![],
            counters: base + counters.start..base + counters.end,
            frames: header(elf::PT_GNU_EH_FRAME).map_or(0, |h| range(h).start),
        };
        for h in loaded().filter(is_written) {
            this.read_variables(&program.contents, range(h).start, h.file_len, h.offset as u64)?;
        }
        header(elf::PT_DYNAMIC).ok_or("the test program is linked statically")?;
        this.relocate(&Dynamic { base, entries: program.dynamic().map_err(unreadable)? })?;
        if let Some(h) = header(elf::PT_TLS) {
            let (begin, end) = (range(h).start, range(h).start + h.file_len);
            let pointers = this.constant_pointers.iter().chain(&this.variable_pointers);
            let within = pointers.filter(|at| (begin..end).contains(at));
            // SAFETY: nothing changes these words, from which each thread gets a copy.
            this.thread_pointers = within.map(|at| (at - begin, unsafe { load(*at) })).collect();
            // SAFETY: `pthread_self` only reads the thread pointer.
            this.thread_locals = (unsafe { libc::pthread_self() } as usize).wrapping_sub(own_thread_locals());
        }
        Ok(this)
    }

    /// Reads the part of a segment that belongs to the variables.
    fn read_variables(&mut self, file: &File, at: usize, len: usize, offset: u64) -> Result<(), String> {
        let skipped = self.variables.start.saturating_sub(at);
        if skipped < len {
            let begin = at + skipped - self.variables.start;
            self.initial.resize(begin + len - skipped, 0);
            file.read_exact_at(&mut self.initial[begin..], offset + skipped as u64).map_err(unreadable)?;
        }
        Ok(())
    }

    /// Relocates the variables, and finds all words that contain an address of the image.
    fn relocate(&mut self, dynamic: &Dynamic) -> Result<(), String> {
        let (base, symbols) = (dynamic.base, dynamic.address(elf::DT_SYMTAB) as *const Sym64<NE>);
        // The compact table lists words that contain an address of the file.
        for offset in RelrIterator::<FileHeader64<NE>>::new(NE, dynamic.table(elf::DT_RELR, elf::DT_RELRSZ)) {
            self.record_pointer(base + offset as usize, None);
        }
        // A program has a hundred thousand entries. In a debug build, the accessors of `object` would triple their time.
        let of_functions = dynamic.table::<[u64; 3]>(elf::DT_JMPREL, elf::DT_PLTRELSZ);
        for &[offset, info, addend] in dynamic.table(elf::DT_RELA, elf::DT_RELASZ).iter().chain(of_functions) {
            let (at, kind, addend) = (base + offset as usize, elf::RelocationType(info as u32), addend as usize);
            if kind == R_RELATIVE {
                self.record_pointer(at, Some(base.wrapping_add(addend)));
                continue;
            }
            // SAFETY: the dynamic linker has used the same index into the table of symbols, which stays mapped.
            let symbol = unsafe { &*symbols.add((info >> 32) as usize) };
            let is_own = !symbol.st_shndx.get(NE).is_special() && symbol.st_type() != elf::STT_GNU_IFUNC;
            match kind {
                R_ABS64 | R_GLOB_DAT | R_JUMP_SLOT if is_own => {
                    let addend = if kind == R_ABS64 { addend } else { 0 };
                    self.record_pointer(at, Some((base + symbol.st_value.get(NE) as usize).wrapping_add(addend)));
                }
                R_ABS64 if self.variables.contains(&at) => {
                    // The program may have changed the variable since its start.
                    // SAFETY: the name is a `CStr`, and the lookup changes nothing.
                    let found = unsafe { libc::dlsym(libc::RTLD_DEFAULT, dynamic.name_of(symbol).as_ptr()) } as usize;
                    self.set(at, if found == 0 { 0 } else { found.wrapping_add(addend) });
                }
                R_COPY => {
                    let name = dynamic.name_of(symbol).to_string_lossy();
                    return Err(format!(
                        "the test program contains `{name}`, a variable of a shared library; compile its C code with \
                         `-fPIC`"
                    ));
                }
                // The dynamic linker found it in a library, or it is the offset of a thread-local.
                // SAFETY: the dynamic linker has written this word of the original image.
                _ => self.set(at, unsafe { load(at) }),
            }
        }
        let constructors = dynamic.table::<U64<NE>>(elf::DT_INIT_ARRAY, elf::DT_INIT_ARRAYSZ);
        let constructors = constructors.iter().map(|at| at.get(NE) as usize);
        self.constructors = constructors.filter(|at| self.pages.contains(at)).collect();
        Ok(())
    }

    /// Notes that the word at `at` contains an address of the image: `to`, or otherwise one that is in the word as an
    /// address of the file.
    fn record_pointer(&mut self, at: usize, to: Option<usize>) {
        if self.constants.start <= at && at < self.constants.end {
            return self.constant_pointers.push(at);
        }
        self.variable_pointers.push(at);
        let base = self.base;
        let word = self.word(at);
        let to = to.unwrap_or_else(|| base.wrapping_add(usize::from_ne_bytes(*word)));
        *word = to.to_ne_bytes();
    }

    /// Sets a word of the variables. The words of the constants are copied from the original image.
    fn set(&mut self, at: usize, value: usize) {
        if self.variables.contains(&at) {
            *self.word(at) = value.to_ne_bytes();
        }
    }

    fn word(&mut self, at: usize) -> &mut [u8; 8] {
        let begin = at - self.variables.start;
        if self.initial.len() < begin + 8 {
            self.initial.resize(begin + 8, 0);
        }
        self.initial[begin..].first_chunk_mut().expect("the word was added above")
    }

    /// Returns whether `at` is the address of a function, or of the methods of a trait object.
    pub(super) fn is_code_or_methods(&self, at: usize) -> bool {
        let is_code = |at| self.segments.iter().any(|s| s.access & libc::PROT_EXEC != 0 && s.pages.contains(&at));
        if is_code(at) {
            return true;
        }
        if !at.is_multiple_of(8) || !(self.constants.start..self.constants.end.saturating_sub(23)).contains(&at) {
            return false;
        }
        // A table of methods begins with the destructor, the size and the alignment of the type.
        // SAFETY: the three words are constants of the original image.
        let [destructor, size, alignment] = [0, 8, 16].map(|offset| unsafe { load(at + offset) });
        (destructor == 0 || is_code(destructor)) && u32::try_from(size).is_ok() && alignment.is_power_of_two()
    }
}

/// Returns the reason for a failure to read the executable.
#[expect(clippy::needless_pass_by_value, reason = "`map_err` passes a value")]
pub(super) fn unreadable(error: std::io::Error) -> String {
    format!("the test program cannot be read ({error})")
}

/// The dynamic section.
struct Dynamic {
    base: usize,
    entries: crate::elf::Dynamic,
}

impl Dynamic {
    /// Returns the value of a tag that is an address.
    fn address(&self, tag: elf::DynamicTag) -> usize {
        self.base + self.entries.value(tag).unwrap_or(0)
    }

    fn table<T: Pod>(&self, address_tag: elf::DynamicTag, size_tag: elf::DynamicTag) -> &'static [T] {
        let table = self.entries.table(address_tag, size_tag);
        loaded_table(self.base + table.start..self.base + table.end)
    }

    fn name_of(&self, symbol: &Sym64<NE>) -> &'static CStr {
        let name = self.address(elf::DT_STRTAB) + symbol.st_name.get(NE) as usize;
        // SAFETY: a symbol's name is an offset into the table of strings, which stays mapped and ends with a zero.
        unsafe { CStr::from_ptr(name as *const c_char) }
    }
}

/// Returns the table in this part of the original image, which the program never writes.
fn loaded_table<T: Pod>(range: Range<usize>) -> &'static [T] {
    if range.is_empty() {
        return &[];
    }
    // SAFETY: the tables of the executable are aligned and stay mapped, and any bytes are a valid `Pod`.
    unsafe { std::slice::from_raw_parts(range.start as *const T, range.len() / size_of::<T>()) }
}

/// Reads a word at any alignment.
///
/// # Safety
/// The word can be read.
pub(super) unsafe fn load(at: usize) -> usize {
    // SAFETY: the caller passes a mapped address, and the read needs no alignment.
    unsafe { (at as *const usize).read_unaligned() }
}

fn page_start(at: usize) -> usize {
    at / page_size() * page_size()
}

fn page_end(at: usize) -> usize {
    at.next_multiple_of(page_size())
}

/// Returns the address of the executable's thread-locals of the calling thread.
fn own_thread_locals() -> usize {
    crate::real::executable_object().dlpi_tls_data.addr()
}
