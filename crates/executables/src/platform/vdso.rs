//! The library with which programs read their clocks without a system call, in place of the kernel's vDSO.
//!
//! Code takes no virtual time, so the first reads of a turn all give the same result. The simulator puts that result and
//! the number of these reads into a page that it shares with the process. Further reads are system calls.

use std::fs::File;
use std::io;
use std::os::fd::{AsRawFd as _, FromRawFd as _};
use std::ptr::NonNull;

use object::elf;
use object::pod::bytes_of_slice;
use tumult_linux::remote::{Pages, Proxy};
use tumult_runtime::runtime;

use crate::confinement::CLOCKS;
use crate::space::{PAGE, map_at};
use crate::tracee::Tracee;

/// The reading of one clock.
#[derive(Clone, Copy)]
#[repr(C)]
struct Reading {
    seconds: i64,
    nanoseconds: i64,
    microseconds: i64,
    /// The number of times that the program has read it.
    reads: u64,
}

/// The contents of the shared page.
#[derive(Clone, Copy)]
#[repr(C)]
struct Readings {
    wall: Reading,
    monotonic: Reading,
    /// The number of reads of both clocks that may use these readings.
    limit: u64,
    /// The time that each read first adds to both readings.
    tick_ns: i64,
    tick_us: i64,
}

/// The bits of the IDs of the clocks that show calendar time, and monotonic time.
const WALL: u32 = 1 << libc::CLOCK_REALTIME | 1 << libc::CLOCK_REALTIME_COARSE;
const MONOTONIC: u32 = 1 << libc::CLOCK_MONOTONIC
    | 1 << libc::CLOCK_MONOTONIC_RAW
    | 1 << libc::CLOCK_MONOTONIC_COARSE
    | 1 << libc::CLOCK_BOOTTIME;

/// The functions, in the order of their code. Each has `FUNCTION_LEN` bytes.
const FUNCTIONS: [&str; 3] = ["__vdso_clock_gettime", "__vdso_gettimeofday", "__vdso_time"];
const FUNCTION_LEN: usize = 128;

// Each function makes its system call, whose number is in `eax`, unless it can use the reading at `rdx`.
std::arch::global_asm!(
    ".pushsection .rodata",
    ".macro tumult_take_reading",
    "    movabs r8, {clocks}",
    "    mov rcx, [r8 + {reads}]",
    "    add rcx, [r8 + {monotonic} + {reads}]",
    "    cmp rcx, [r8 + {limit}]",
    "    jae 9f",
    "    inc qword ptr [rdx + {reads}]",
    "    mov rcx, [r8 + {tick_ns}]",
    "    add [r8 + {nanoseconds}], rcx",
    "    add [r8 + {monotonic} + {nanoseconds}], rcx",
    "    mov rcx, [r8 + {tick_us}]",
    "    add [r8 + {microseconds}], rcx",
    ".endm",
    ".macro tumult_end_function",
    "    ret",
    "9:  syscall",
    "    ret",
    "    .balign {len}, 0xcc",
    ".endm",
    ".balign {len}",
    ".globl tumult_vdso_code",
    ".hidden tumult_vdso_code",
    "tumult_vdso_code:",
    "    mov eax, {clock_gettime}",
    "    cmp edi, 31",
    "    ja 9f",
    "    movabs rdx, {clocks}",
    "    mov ecx, {wall_ids}",
    "    bt ecx, edi",
    "    jc 2f",
    "    add rdx, {monotonic}",
    "    mov ecx, {monotonic_ids}",
    "    bt ecx, edi",
    "    jnc 9f",
    "2:  tumult_take_reading",
    "    movups xmm0, [rdx]",
    "    movups [rsi], xmm0",
    "    xor eax, eax",
    "    tumult_end_function",
    // A time zone is rarely wanted.
    "    mov eax, {gettimeofday}",
    "    test rsi, rsi",
    "    jnz 9f",
    "    test rdi, rdi",
    "    jz 9f",
    "    movabs rdx, {clocks}",
    "    tumult_take_reading",
    "    movq xmm0, qword ptr [rdx]",
    "    movhps xmm0, qword ptr [rdx + {microseconds}]",
    "    movups [rdi], xmm0",
    "    xor eax, eax",
    "    tumult_end_function",
    "    mov eax, {time}",
    "    movabs rdx, {clocks}",
    "    tumult_take_reading",
    "    mov rax, [rdx]",
    "    test rdi, rdi",
    "    jz 2f",
    "    mov [rdi], rax",
    "2:  tumult_end_function",
    ".popsection",
    clocks = const CLOCKS,
    limit = const std::mem::offset_of!(Readings, limit),
    monotonic = const std::mem::offset_of!(Readings, monotonic),
    tick_ns = const std::mem::offset_of!(Readings, tick_ns),
    tick_us = const std::mem::offset_of!(Readings, tick_us),
    nanoseconds = const std::mem::offset_of!(Reading, nanoseconds),
    microseconds = const std::mem::offset_of!(Reading, microseconds),
    reads = const std::mem::offset_of!(Reading, reads),
    wall_ids = const WALL,
    monotonic_ids = const MONOTONIC,
    clock_gettime = const libc::SYS_clock_gettime,
    gettimeofday = const libc::SYS_gettimeofday,
    time = const libc::SYS_time,
    len = const FUNCTION_LEN,
);

unsafe extern "C" {
    /// The machine code above.
    safe static tumult_vdso_code: [u8; FUNCTIONS.len() * FUNCTION_LEN];
}

/// Returns the ELF file of the library. Its symbols have no versions, so each one fits.
pub(crate) fn library() -> Vec<u8> {
    // The offsets of its parts.
    const HEADERS: u64 = 64;
    const DYNAMIC: u64 = 256;
    const HASH: u64 = 384;
    const VERSIONS: u64 = 448;
    const SYMBOLS: u64 = 512;
    const NAMES: u64 = 768;
    const CODE: u64 = 1024;
    let mut file = vec![0; PAGE];
    let mut put = |at: u64, bytes: &[u8]| file[at as usize..][..bytes.len()].copy_from_slice(bytes);
    let pair = |low: u32, high: u32| u64::from(low) | u64::from(high) << 32;

    put(0, &[0x7f, b'E', b'L', b'F', elf::ELFCLASS64.0, elf::ELFDATA2LSB.0, elf::EV_CURRENT.0]);
    put(16, bytes_of_slice(&[elf::ET_DYN.0, elf::EM_X86_64.0, elf::EV_CURRENT.0.into()]));
    put(32, &HEADERS.to_ne_bytes());
    // The sizes of this header and of a program header, and the number of those.
    put(52, bytes_of_slice(&[HEADERS as u16, size_of::<libc::Elf64_Phdr>() as u16, 2]));
    let flags = elf::PF_R | elf::PF_X;
    let segment = |kind: elf::ProgramType, at, len, alignment| [pair(kind.0, flags.0), at, at, at, len, len, alignment];
    let segments =
        [segment(elf::PT_LOAD, 0, PAGE as u64, PAGE as u64), segment(elf::PT_DYNAMIC, DYNAMIC, HASH - DYNAMIC, 8)];
    put(HEADERS, bytes_of_slice(segments.as_flattened()));

    let mut names = b"\0linux-vdso.so.1\0".to_vec();
    for (n, name) in (0..).zip(FUNCTIONS) {
        // A global function of section 1.
        let kind = u32::from(elf::STB_GLOBAL.0 << 4 | elf::STT_FUNC.0) | 1 << 16;
        let symbol = [pair(names.len() as u32, kind), CODE + n * FUNCTION_LEN as u64, FUNCTION_LEN as u64];
        put(SYMBOLS + (n + 1) * size_of_val(&symbol) as u64, bytes_of_slice(&symbol));
        names.extend(name.bytes().chain([0]));
    }
    put(NAMES, &names);
    // One bucket, whose chain leads through the symbols 1, 2 and 3.
    put(HASH, bytes_of_slice(&[1_u32, 4, 1, 0, 2, 3, 0]));
    // Go reads the list of versions even if there is none. Its only entry names the file, and has the index 0 of no symbol.
    put(VERSIONS, bytes_of_slice(&[elf::VER_DEF_CURRENT, elf::VER_FLG_BASE.0, 0, 1]));
    put(VERSIONS + 8, bytes_of_slice(&[0_u32, 20, 0, 1, 0]));
    let entries = [
        (elf::DT_VERDEF, VERSIONS),
        (elf::DT_SONAME, 1),
        (elf::DT_HASH, HASH),
        (elf::DT_SYMTAB, SYMBOLS),
        (elf::DT_SYMENT, size_of::<libc::Elf64_Sym>() as u64),
        (elf::DT_STRTAB, NAMES),
        (elf::DT_STRSZ, names.len() as u64),
    ];
    put(DYNAMIC, bytes_of_slice(entries.map(|(tag, value)| [tag.0 as u64, value]).as_flattened()));
    put(CODE, &tumult_vdso_code);
    file
}

/// The simulator's mapping of the shared page. The children of a process have the same page, as only one of them runs at a
/// time.
pub(crate) struct Clocks(NonNull<Readings>);

impl Clocks {
    /// Maps a new page here and in a process.
    pub(crate) fn share_with(tracee: &Tracee) -> io::Result<Self> {
        let (writable, shared) = (libc::PROT_READ | libc::PROT_WRITE, libc::MAP_SHARED);
        // SAFETY: the name ends with a zero.
        let file = match unsafe { libc::memfd_create(c"clocks".as_ptr(), libc::MFD_CLOEXEC) } {
            -1 => return Err(io::Error::last_os_error()),
            // SAFETY: the descriptor was just opened, and nothing else owns it.
            fd => unsafe { File::from_raw_fd(fd) },
        };
        file.set_len(PAGE as u64)?;
        let pages = Pages { address: CLOCKS, len: PAGE };
        map_at(tracee, pages, writable, shared, Some((file.as_raw_fd(), 0)))?;
        // SAFETY: the kernel chooses a free address, so no existing memory changes.
        let here = unsafe { libc::mmap(std::ptr::null_mut(), PAGE, writable, shared, file.as_raw_fd(), 0) };
        NonNull::new(here.cast()).filter(|_| here != libc::MAP_FAILED).map(Self).ok_or_else(io::Error::last_os_error)
    }

    /// Calls `run`, in which a thread computes, and counts its reads of the clocks.
    pub(crate) fn during<R>(&self, proxy: &Proxy, run: impl FnOnce() -> R) -> R {
        let reading = |ns: i64| {
            let (seconds, nanoseconds) = (ns.div_euclid(1_000_000_000), ns.rem_euclid(1_000_000_000));
            Reading { seconds, nanoseconds, microseconds: nanoseconds / 1_000, reads: 0 }
        };
        let now = proxy.steady_clocks();
        let (wall, monotonic, tick_ns) = (reading(now.wall_ns), reading(now.monotonic_ns), now.tick_ns);
        // The library does not carry nanoseconds over to seconds.
        let ticks = (999_999_999 - wall.nanoseconds.max(monotonic.nanoseconds)).checked_div(tick_ns);
        let limit = ticks.unwrap_or(i64::MAX).min(now.reads.into()).cast_unsigned();
        // Only a system call shows the line that reads a clock, and ends the start-up of an ordinary program.
        let is_loading = runtime::current().executables.borrow().setup.loading.is_some();
        let limit = if is_loading || tumult_linux::steps::are_wanted() { 0 } else { limit };
        let before = Readings { wall, monotonic, limit, tick_ns, tick_us: tick_ns / 1_000 };
        // SAFETY: the page is mapped until `self` is dropped, and the processes that share it are stopped.
        unsafe { self.0.write_volatile(before) };
        let result = run();
        // SAFETY: the process has stopped again, and the structure has only numbers.
        let after = unsafe { self.0.read_volatile() };
        let [wall, monotonic] = [after.wall, after.monotonic].map(|reading| reading.reads.min(before.limit) as u32);
        proxy.count_clock_reads(wall, monotonic);
        result
    }
}

impl Drop for Clocks {
    fn drop(&mut self) {
        // SAFETY: this is the only reference to the mapping.
        unsafe { libc::munmap(self.0.as_ptr().cast(), PAGE) };
    }
}
