//! Starts a real process that has no memory but a few pages of the simulator, and cannot reach the real system.
//!
//! May: change the protection of its own memory.
//!
//! Must never: execute another system call of the program, read the time-stamp counter, or outlive the simulation's thread.

use std::io;
use std::time::Duration;

use libc::{BPF_ABS, BPF_ALU, BPF_AND, BPF_JEQ, BPF_JMP, BPF_K, BPF_LD, BPF_RET, BPF_W};

use crate::emulators;
use crate::launch::{self, TRACING_DENIED};
use crate::space::{self, Mapping, OWN_PAGES, PAGE};
use crate::tracee::{CALL_AND_TRAP, Tracee};

/// The address of the code to which signal handlers return.
pub(crate) const SIGNAL_RETURN: usize = OWN_PAGES + 16;
/// The instructions `mov rax, 15` and `syscall`. Unwinders recognise a signal frame by exactly these bytes.
const SIGNAL_RETURN_CODE: [u8; 9] = [0x48, 0xc7, 0xc0, 0x0f, 0, 0, 0, 0x0f, 0x05];
/// The address of the code that maps parts of a file with a single stop. It begins a block of `MAP_FILE_LEN` bytes.
pub(crate) const MAP_FILE: usize = OWN_PAGES + MAP_FILE_LEN;
const MAP_FILE_LEN: usize = 64;
/// It takes the path and the mode for `open`, and the address and the length of a table. Each row has the arguments of `mmap`
/// without the descriptor. It returns the first error, or the result of the last row.
const MAP_FILE_CODE: [&[u8]; 10] = [
    &[0x48, 0x89, 0xd4, 0x4c, 0x89, 0xd5],              // mov rsp, rdx; mov rbp, r10
    &[0xb8, libc::SYS_open as u8, 0, 0, 0, 0x0f, 0x05], // mov eax, open; syscall
    &[0x85, 0xc0, 0x79, 0x01, 0xcc],                    // test eax, eax; jns over the next; int3
    &[0x49, 0x89, 0xc0],                                // mov r8, rax
    &[0x5f, 0x5e, 0x5a, 0x41, 0x5a, 0x41, 0x59],        // row: pop rdi; pop rsi; pop rdx; pop r10; pop r9
    &[0xb8, libc::SYS_mmap as u8, 0, 0, 0, 0x0f, 0x05], // mov eax, mmap; syscall
    &[0x48, 0x85, 0xc0, 0x78, 0x04, 0xff, 0xcd, 0x75, 0xe9], // test rax, rax; js end; dec ebp; jnz row
    &[0x48, 0x93],                                      // end: xchg rax, rbx
    &[0x4c, 0x89, 0xc7, 0xb8, libc::SYS_close as u8, 0, 0, 0], // mov rdi, r8; mov eax, close
    &[0x0f, 0x05, 0x48, 0x93, 0xcc],                    // syscall; xchg rax, rbx; int3
];
/// The addresses of the pages with the vDSO, with the arguments of the simulator's calls, and with the readings of the clocks.
pub(crate) const VDSO: usize = OWN_PAGES + PAGE;
pub(crate) const SCRATCH: usize = VDSO + PAGE;
pub(crate) const CLOCKS: usize = SCRATCH + PAGE;

/// The CPU time after which a process stops, whatever it does.
pub(crate) const TICK: Duration = Duration::from_millis(10);

const HOW_TO_ALLOW: &str = "allow `ptrace`, `process_vm_readv`, `process_vm_writev` and seccomp filters in the container, \
    set kernel.yama.ptrace_scope to 0 or 1, and use no tracer that follows child processes, such as `strace -f`";

/// Starts the executable at `path`, and stops it before its first instruction.
pub(crate) fn start(path: &str) -> Result<Tracee, String> {
    start_confined(path).map_err(|error| emulators::obstacle().map_or(error, str::to_owned))
}

fn start_confined(path: &str) -> Result<Tracee, String> {
    let child = launch::traced(path).map_err(|error| match error.raw_os_error() {
        Some(TRACING_DENIED) => format!("this system forbids tracing it; {HOW_TO_ALLOW}"),
        _ => format!("{error}; check that it runs outside of the simulation"),
    })?;
    let confined = Tracee::adopt(child).and_then(|tracee| confine(&tracee).map(|()| tracee));
    confined.map_err(|error| format!("cannot control its process: {error}; mount /proc, {HOW_TO_ALLOW}"))
}

/// Starts a copy of a confined process, which inherits everything but its timer.
pub(crate) fn fork(parent: &Tracee) -> io::Result<Tracee> {
    let child = parent.fork()?;
    start_ticks(&child).map(|()| child)
}

pub(crate) fn start_ticks(tracee: &Tracee) -> io::Result<()> {
    let tick_us = TICK.as_micros() as u64;
    tracee.write_words(SCRATCH, &[0, tick_us, 0, tick_us])?;
    tracee.call(libc::SYS_setitimer, &[libc::ITIMER_PROF as usize, SCRATCH]).map(drop)
}

fn confine(tracee: &Tracee) -> io::Result<()> {
    let mappings = space::real_mappings(tracee)?;
    let (writable, flags) =
        (libc::PROT_READ | libc::PROT_WRITE, libc::MAP_PRIVATE | libc::MAP_ANONYMOUS | libc::MAP_FIXED);
    tracee.call(libc::SYS_mmap, &[OWN_PAGES, CLOCKS - OWN_PAGES, writable as usize, flags as usize, usize::MAX])?;
    tracee.write(OWN_PAGES, &CALL_AND_TRAP)?;
    tracee.write(SIGNAL_RETURN, &SIGNAL_RETURN_CODE)?;
    tracee.write(MAP_FILE, &MAP_FILE_CODE.concat())?;
    tracee.write(VDSO, &crate::vdso::library())?;
    tracee.call(libc::SYS_mprotect, &[OWN_PAGES, SCRATCH - OWN_PAGES, (libc::PROT_READ | libc::PROT_EXEC) as usize])?;
    tracee.call_address.set(OWN_PAGES);

    // The kernel has chosen these addresses at random. It may refuse to remove its own pages, but the program never learns
    // where they are.
    let class = |it: &Mapping| (it.is_of_kernel(), it.addresses.start < OWN_PAGES);
    for group in mappings.chunk_by(|one, next| class(one) == class(next) && !one.is_of_kernel()) {
        let (start, end) = (group[0].addresses.start, group[group.len() - 1].addresses.end);
        let removed = tracee.call(libc::SYS_munmap, &[start, end - start]);
        if !group[0].is_of_kernel() {
            removed?;
        }
    }

    tracee.call(libc::SYS_prctl, &[libc::PR_SET_TSC as usize, libc::PR_TSC_SIGSEGV as usize])?;
    start_ticks(tracee)?;

    // A `sock_fprog` has the length and the address of the instructions, which follow it here.
    let filter = filter();
    tracee.write_words(SCRATCH, &[&[filter.len() as u64, SCRATCH as u64 + 16], &filter[..]].concat())?;
    tracee.call(libc::SYS_prctl, &[libc::PR_SET_SECCOMP as usize, libc::SECCOMP_MODE_FILTER as usize, SCRATCH])?;
    Ok(())
}

/// Returns the seccomp filter. It allows `mprotect` and the simulator's own calls, raises SIGSYS for a call of the 32-bit
/// interface, and stops the process for the tracer at any other call. Without a tracer, that call fails.
fn filter() -> [u64; 13] {
    const AUDIT_ARCH_X86_64: u32 = 0xc000_003e;
    // Offsets in `seccomp_data`.
    const NUMBER: u32 = 0;
    const ARCHITECTURE: u32 = 4;
    const ADDRESS: u32 = 8;
    let instruction = |code: u32, equal: u64, other: u64, value: u32| {
        u64::from(code) | equal << 16 | other << 24 | u64::from(value) << 32
    };
    let load = |offset| instruction(BPF_LD | BPF_W | BPF_ABS, 0, 0, offset);
    // Skips one number of instructions if the loaded word equals the value, and another one otherwise.
    let compare = |value, equal, other| instruction(BPF_JMP | BPF_JEQ | BPF_K, equal, other, value);
    let answer = |action| instruction(BPF_RET | BPF_K, 0, 0, action);
    let after_own_call = OWN_PAGES + 2;
    [
        load(ARCHITECTURE),
        compare(AUDIT_ARCH_X86_64, 0, 10),
        load(NUMBER),
        compare(libc::SYS_mprotect as u32, 6, 0),
        load(ADDRESS),
        compare(after_own_call as u32, 2, 0),
        instruction(BPF_ALU | BPF_AND | BPF_K, 0, 0, !(MAP_FILE_LEN as u32 - 1)),
        compare(MAP_FILE as u32, 0, 3),
        load(ADDRESS + 4),
        compare((after_own_call >> 32) as u32, 0, 1),
        answer(libc::SECCOMP_RET_ALLOW),
        answer(libc::SECCOMP_RET_TRACE),
        answer(libc::SECCOMP_RET_TRAP),
    ]
}
