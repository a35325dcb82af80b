//! The executable of the test program: its segments, and the words in it that depend on its address.
//!
//! All addresses are those of the original image, which the dynamic linker has mapped.

use std::ffi::{CStr, c_char, c_int};
use std::fs::File;
use std::ops::Range;
use std::os::unix::fs::FileExt as _;

use libc::{Elf64_Phdr, Elf64_Sym};

use super::counters;
use crate::fork::page;

/// Tags of the dynamic section.
mod tag {
    pub(super) const PLT_SIZE: usize = 2;
    pub(super) const STRINGS: usize = 5;
    pub(super) const SYMBOLS: usize = 6;
    pub(super) const RELA: usize = 7;
    pub(super) const RELA_SIZE: usize = 8;
    pub(super) const PLT: usize = 23;
    pub(super) const CONSTRUCTORS: usize = 25;
    pub(super) const CONSTRUCTORS_SIZE: usize = 27;
    pub(super) const RELR_SIZE: usize = 35;
    pub(super) const RELR: usize = 36;
}

/// Types of relocations.
#[cfg(target_arch = "x86_64")]
mod kind {
    pub(super) const ABSOLUTE: u32 = 1;
    pub(super) const COPY: u32 = 5;
    pub(super) const GLOBAL: u32 = 6;
    pub(super) const FUNCTION: u32 = 7;
    pub(super) const RELATIVE: u32 = 8;
}
#[cfg(target_arch = "aarch64")]
mod kind {
    pub(super) const ABSOLUTE: u32 = 257;
    pub(super) const COPY: u32 = 1024;
    pub(super) const GLOBAL: u32 = 1025;
    pub(super) const FUNCTION: u32 = 1026;
    pub(super) const RELATIVE: u32 = 1027;
}

/// The type of a symbol whose address a function selects at program start.
const SELECTED: u8 = 10;
/// The first section number that stands for something else, such as an absolute value.
const ABSOLUTE_SECTION: u16 = 0xff00;
/// Type of an executable file that can run at any address.
const POSITION_INDEPENDENT: u16 = 3;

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
        let file = open()?;
        let mut kind = [0; 2];
        file.read_exact_at(&mut kind, 16).map_err(unreadable)?;
        if u16::from_ne_bytes(kind) != POSITION_INDEPENDENT {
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
        let header = |kind: u32| headers.iter().find(|h| h.p_type == kind);
        let own = header(libc::PT_PHDR).ok_or("the test program has no header that states its address")?;
        let base = headers.as_ptr().addr() - own.p_vaddr as usize;
        let range = |h: &Elf64_Phdr| base + h.p_vaddr as usize..base + (h.p_vaddr + h.p_memsz) as usize;

        let loaded = || headers.iter().filter(|h| h.p_type == libc::PT_LOAD);
        let is_written = |h: &&Elf64_Phdr| h.p_flags & libc::PF_W != 0;
        let pages = |h: &Elf64_Phdr| down(range(h).start)..up(range(h).end);
        let end = loaded().map(|h| pages(h).end).max().unwrap_or(0);
        let written = loaded().filter(is_written).map(|h| pages(h).start).min().unwrap_or(end);
        let constants =
            header(libc::PT_GNU_RELRO).map_or(written..written, |h| down(range(h).start)..down(range(h).end));
        let segments: Vec<Segment> = loaded()
            .filter(|h| !is_written(h))
            .map(|h| Segment { pages: pages(h), offset: down(h.p_offset as usize) as i64, access: access(h.p_flags) })
            .collect();
        if constants.start != written || segments.iter().any(|s| s.pages.end > written) {
            return Err("the linker placed constants between variables; use another linker".into());
        }

        let counters = counters::find(&file).map_err(unreadable)?;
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
            frames: header(libc::PT_GNU_EH_FRAME).map_or(0, |h| range(h).start),
        };
        for h in loaded().filter(is_written) {
            this.read_variables(&file, range(h).start, h.p_filesz as usize, h.p_offset)?;
        }
        let dynamic = header(libc::PT_DYNAMIC).ok_or("the test program is linked statically")?;
        this.relocate(&Dynamic { base, entries: words(range(dynamic)) })?;
        if let Some(h) = header(libc::PT_TLS) {
            let (begin, end) = (range(h).start, range(h).start + h.p_filesz as usize);
            let pointers = this.constant_pointers.iter().chain(&this.variable_pointers);
            let within = pointers.filter(|at| (begin..end).contains(at));
            // SAFETY: nothing changes these words, from which each thread gets a copy.
            this.thread_pointers = within.map(|at| (at - begin, unsafe { load(*at) })).collect();
            // SAFETY: the call has no precondition.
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
        let (base, symbols) = (dynamic.base, dynamic.address(tag::SYMBOLS) as *const Elf64_Sym);
        // The compact table lists words that contain an address of the file.
        let mut next = 0;
        for &entry in dynamic.table(tag::RELR, tag::RELR_SIZE) {
            if entry & 1 == 0 {
                self.point(base + entry, None);
                next = base + entry + 8;
            } else {
                (1..64).filter(|bit| entry >> bit & 1 == 1).for_each(|bit| self.point(next + (bit - 1) * 8, None));
                next += 63 * 8;
            }
        }
        let tables = [(tag::RELA, tag::RELA_SIZE), (tag::PLT, tag::PLT_SIZE)];
        for entry in tables.iter().flat_map(|(at, size)| dynamic.table(*at, *size).chunks_exact(3)) {
            let (at, kind, addend) = (base + entry[0], entry[1] as u32, entry[2]);
            // SAFETY: relocations refer to symbols of the executable.
            let symbol = unsafe { &*symbols.add(entry[1] >> 32) };
            let is_own = (1..ABSOLUTE_SECTION).contains(&symbol.st_shndx) && symbol.st_info & 15 != SELECTED;
            match kind {
                kind::RELATIVE => self.point(at, Some(base.wrapping_add(addend))),
                kind::ABSOLUTE | kind::GLOBAL | kind::FUNCTION if is_own => {
                    let addend = if kind == kind::ABSOLUTE { addend } else { 0 };
                    self.point(at, Some((base + symbol.st_value as usize).wrapping_add(addend)));
                }
                kind::ABSOLUTE if self.variables.contains(&at) => {
                    // The program may have changed the variable since its start.
                    let name = (dynamic.address(tag::STRINGS) + symbol.st_name as usize) as *const c_char;
                    // SAFETY: the names of symbols end with a zero.
                    let found = unsafe { libc::dlsym(libc::RTLD_DEFAULT, name) } as usize;
                    self.set(at, if found == 0 { 0 } else { found.wrapping_add(addend) });
                }
                kind::COPY => {
                    // SAFETY: same as above.
                    let name =
                        unsafe { CStr::from_ptr((dynamic.address(tag::STRINGS) + symbol.st_name as usize) as _) };
                    let name = name.to_string_lossy();
                    return Err(format!(
                        "the test program contains `{name}`, a variable of a shared library; compile its C code with \
                         `-fPIC`"
                    ));
                }
                // The dynamic linker found it in a library, or it is the offset of a thread-local.
                // SAFETY: the word is in the original image.
                _ => self.set(at, unsafe { load(at) }),
            }
        }
        let constructors = dynamic.table(tag::CONSTRUCTORS, tag::CONSTRUCTORS_SIZE);
        self.constructors = constructors.iter().copied().filter(|at| self.pages.contains(at)).collect();
        Ok(())
    }

    /// Notes that the word at `at` contains an address of the image: `to`, or otherwise one that is in the word as an
    /// address of the file.
    fn point(&mut self, at: usize, to: Option<usize>) {
        if self.constants.contains(&at) {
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

/// Opens the file of the running program.
pub(super) fn open() -> Result<File, String> {
    File::open("/proc/self/exe").map_err(unreadable)
}

#[expect(clippy::needless_pass_by_value, reason = "`map_err` passes a value")]
fn unreadable(error: std::io::Error) -> String {
    format!("the test program cannot be read ({error})")
}

/// The dynamic section.
struct Dynamic {
    base: usize,
    /// Pairs of a tag and a value.
    entries: &'static [usize],
}

impl Dynamic {
    fn value(&self, tag: usize) -> usize {
        self.entries.chunks_exact(2).take_while(|e| e[0] != 0).find(|e| e[0] == tag).map_or(0, |e| e[1])
    }

    /// Returns the value of a tag that is an address. The dynamic linker has relocated some of them.
    fn address(&self, tag: usize) -> usize {
        let value = self.value(tag);
        if value < self.base { self.base + value } else { value }
    }

    fn table(&self, at: usize, size: usize) -> &'static [usize] {
        let (at, size) = (self.address(at), self.value(size));
        words(at..at + size)
    }
}

/// Returns the words in this part of the original image, which the program never writes.
fn words(range: Range<usize>) -> &'static [usize] {
    if range.is_empty() {
        return &[];
    }
    // SAFETY: the tables of the executable are aligned and stay mapped.
    unsafe { std::slice::from_raw_parts(range.start as *const usize, range.len() / 8) }
}

/// # Safety
/// The word can be read.
pub(super) unsafe fn load(at: usize) -> usize {
    // SAFETY: the caller's promise.
    unsafe { (at as *const usize).read_unaligned() }
}

fn down(at: usize) -> usize {
    at / page() * page()
}

fn up(at: usize) -> usize {
    at.next_multiple_of(page())
}

fn access(flags: u32) -> c_int {
    let pairs = [(libc::PF_R, libc::PROT_READ), (libc::PF_W, libc::PROT_WRITE), (libc::PF_X, libc::PROT_EXEC)];
    pairs.into_iter().filter(|(flag, _)| flags & flag != 0).fold(0, |all, (_, access)| all | access)
}

/// Returns the address of the executable's thread-locals of the calling thread.
fn own_thread_locals() -> usize {
    crate::real::executable_object().dlpi_tls_data.addr()
}
