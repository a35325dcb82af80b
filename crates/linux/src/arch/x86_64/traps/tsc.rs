//! `rdtsc` and `rdtscp`. `PR_SET_TSC` makes them fault; the fault handler returns the nanoseconds of the process's
//! monotonic clock, like a counter that runs at 1 GHz.

use std::ffi::c_int;

use super::handler::{Handler, Signal};
use crate::thread;
use tumult_interpose::{audit, real};

/// Replaces std's handler, which reports stack overflows. It uses the alternate stack like that one, so that a stack
/// overflow is still reported. That stack is too small for the watchdog's signals, which therefore wait.
pub(super) static HANDLER: Handler = Handler::new(libc::SIGSEGV, libc::SA_ONSTACK).blocking(&super::steps::REQUESTS);

/// Traps the instructions on the calling kernel thread.
pub(super) fn trap() {
    set_mode(libc::PR_TSC_SIGSEGV);
}

/// Ends the trapping on the calling kernel thread.
pub(super) fn release() {
    set_mode(libc::PR_TSC_ENABLE);
}

fn set_mode(mode: c_int) {
    // SAFETY: the call changes the effect of two instructions on this thread, and accesses no memory.
    unsafe { real::syscall(libc::SYS_prctl, [libc::PR_SET_TSC as usize, mode as usize, 0, 0, 0, 0]) };
}

/// Returns the length of the instruction at `at` if it is one of the two, and whether it is `rdtscp`.
///
/// # Safety
/// Three bytes can be read at `at`.
unsafe fn reads_counter(at: *const u8) -> Option<(i64, bool)> {
    // SAFETY: these are the three bytes that the caller has declared readable.
    match unsafe { [at.read(), at.add(1).read(), at.add(2).read()] } {
        [0x0f, 0x31, _] => Some((2, false)),
        [0x0f, 0x01, 0xf9] => Some((3, true)),
        _ => None,
    }
}

pub(super) fn on_fault(signal: Signal<'_>) {
    let registers = &mut signal.context.uc_mcontext.gregs;
    let at = registers[libc::REG_RIP as usize] as *const u8;
    // A general protection fault, unlike an access to an unmapped address, guarantees that the instruction can be read.
    let protection = signal.info.si_code == SI_KERNEL;
    // SAFETY: the processor has just read the instruction there.
    if protection && let Some((length, with_core)) = unsafe { reads_counter(at) } {
        let count =
            if signal.interruption.is_in_program() { signal.interruption.as_call(simulated) } else { counter() };
        registers[libc::REG_RAX as usize] = (count & 0xffff_ffff) as i64;
        registers[libc::REG_RDX as usize] = (count >> 32) as i64;
        if with_core {
            registers[libc::REG_RCX as usize] = 0;
        }
        registers[libc::REG_RIP as usize] += length;
        return;
    }
    HANDLER.pass_on(signal);
}

/// The `si_code` of a fault without an address, sent by the kernel itself.
const SI_KERNEL: c_int = 0x80;

fn simulated() -> u64 {
    thread::simulated().map_or(0, |me| tumult_interpose::outside(|| me.process.read_counter()))
}

/// Returns the real counter, mainly for the vDSO's clocks, which the simulator itself reads.
fn counter() -> u64 {
    audit::untrapped(|| {
        release();
        // SAFETY: each x86-64 processor has the instruction.
        let count = unsafe { std::arch::x86_64::_rdtsc() };
        trap();
        count
    })
}
