//! Threads that wait for another thread in a loop without calls. Hosted threads share one kernel thread, so the other
//! one could never run.
//!
//! Such loops contain the instruction `pause` (`std::hint::spin_loop`), or all rounds have the same registers. The
//! watchdog sends a signal to a thread that has run for some milliseconds without yielding. The handler then executes a
//! few instructions in single steps. If it finds the same loop as some milliseconds of CPU time before, the thread
//! yields. Spins that end by themselves take microseconds or read the clock, so they are never interrupted, and the run
//! does not depend on the speed of the machine. After the yield the steps continue, so that a thread which is still in
//! the loop yields again at once.

use std::cell::Cell;
use std::ffi::{c_int, c_void};
use std::mem::MaybeUninit;

use super::atomics;
use super::handler::Handler;
use crate::context;
use crate::host::{self, errno};
use crate::hosted::thread::{Thread, me};
use crate::hosted::wait;

/// Requests the search. By default, this signal is ignored.
pub(super) const REQUEST: c_int = libc::SIGURG;
pub(super) static REQUESTED: Handler = Handler::new(REQUEST, libc::SA_RESTART, on_request);
/// A request during this handler would lead to steps within it.
pub(super) static STEPPED: Handler = Handler::new(libc::SIGTRAP, 0, on_step).blocking(REQUEST);

/// Maximum number of single steps. A loop has fewer instructions, even in a debug build.
const STEPS: u32 = 400;
/// The flag that makes the processor execute a single step.
const STEP: i64 = 0x100;
/// The `si_code` of a SIGTRAP after a single step.
const TRAP_TRACE: c_int = 2;
/// Minimum CPU time of a spin, in nanoseconds.
const SPIN_NS: i64 = 3_000_000;

/// The state of a search, on the thread that may be spinning.
struct Search {
    steps_left: Cell<u32>,
    /// The hash of the registers at the first step, and the sums of the hashes in this round and in the last one.
    first: Cell<u64>,
    sum: Cell<u64>,
    last: Cell<u64>,
    /// Whether the thread has just yielded in a loop. Then the same registers in two rounds are sufficient.
    again: Cell<bool>,
}

impl Search {
    fn begin(&self, again: bool) {
        self.steps_left.set(STEPS);
        self.again.set(again);
    }

    /// Handles a step. Returns a hash of the loop when the registers were the same in two rounds, so it neither counts nor
    /// computes anything.
    fn step(&self, registers: u64) -> Option<u64> {
        if self.steps_left.get() == STEPS {
            self.first.set(registers);
            self.sum.set(0);
            self.last.set(0);
        } else if self.first.get() == registers {
            let round = self.sum.replace(0);
            if self.last.replace(round) == round {
                return Some(round);
            }
        }
        self.sum.set(self.sum.get().wrapping_add(registers));
        None
    }
}

thread_local! {
    // Constant and without a destructor, because signal handlers use it.
    static SEARCH: Search = const {
        Search {
            steps_left: Cell::new(0),
            first: Cell::new(0),
            sum: Cell::new(0),
            last: Cell::new(0),
            again: Cell::new(false),
        }
    };
}

fn flags(context: *mut c_void) -> *mut i64 {
    // SAFETY: the kernel passes a valid pointer to a handler.
    unsafe { &raw mut (*context.cast::<libc::ucontext_t>()).uc_mcontext.gregs[libc::REG_EFL as usize] }
}

/// Returns a hash of the registers that a loop can change. Plain loops, because each step calls it, also in debug builds.
fn registers(context: *mut c_void) -> u64 {
    /// The flags that state the result of an instruction.
    const RESULTS: i64 = 0x8d5;
    // SAFETY: the kernel passes valid pointers to a handler.
    let (general, vectors) = unsafe {
        let machine = &(*context.cast::<libc::ucontext_t>()).uc_mcontext;
        (&machine.gregs, &(*machine.fpregs)._xmm)
    };
    let mut all = (general[libc::REG_EFL as usize] & RESULTS).cast_unsigned();
    for word in &general[..=libc::REG_RIP as usize] {
        all = (all ^ word.cast_unsigned()).wrapping_mul(0x9e37_79b9_7f4a_7c15).rotate_left(31);
    }
    for vector in vectors {
        for word in &vector.element {
            all = (all ^ u64::from(*word)).wrapping_mul(0x9e37_79b9_7f4a_7c15).rotate_left(31);
        }
    }
    all
}

/// # Safety
/// Called by the kernel only.
unsafe extern "C" fn on_request(_: c_int, _: *mut libc::siginfo_t, context: *mut c_void) {
    // SAFETY: the flags belong to the context.
    let is_stepping = unsafe { *flags(context) } & STEP != 0;
    // A search that is in progress continues. A new one would stop the thread at another instruction of its loop, so the
    // line in a report would depend on the load of the machine.
    if host::is_hosting() && !is_stepping {
        SEARCH.with(|search| search.begin(false));
        // SAFETY: the flags belong to the context.
        unsafe { *flags(context) |= STEP };
    }
}

/// # Safety
/// Called by the kernel only.
unsafe extern "C" fn on_step(signal: c_int, info: *mut libc::siginfo_t, context: *mut c_void) {
    let left = SEARCH.with(|search| search.steps_left.get());
    // SAFETY: the kernel passes valid pointers.
    let (is_step, at) = unsafe {
        let registers = &(*context.cast::<libc::ucontext_t>()).uc_mcontext.gregs;
        ((*info).si_code == TRAP_TRACE, registers[libc::REG_RIP as usize] as usize)
    };
    if is_step && let Some(another) = atomics::on_step(at) {
        SEARCH.with(|search| search.steps_left.set(0));
        if !another {
            // SAFETY: the flags belong to the context.
            unsafe { *flags(context) &= !STEP };
        }
        return;
    }
    if left == 0 || !is_step {
        // SAFETY: the arguments are those of the kernel.
        return unsafe { STEPPED.pass_on(signal, info, context) };
    }
    // SAFETY: the processor executes the instruction there next. It has at least one byte, and `pause` has a second one.
    let is_pause = unsafe { (at as *const u8).read() == 0xf3 && (at as *const u8).add(1).read() == 0x90 };
    let (again, round) = SEARCH.with(|search| (search.again.get(), search.step(registers(context))));
    let found = if is_pause && !again { Some(at as u64) } else { round };
    let me = me().filter(|_| host::is_hosting());
    let left = if found.is_some() || me.is_none() { 0 } else { left - 1 };
    SEARCH.with(|search| search.steps_left.set(left));
    if left > 0 {
        return;
    }
    // SAFETY: the flags belong to the context.
    unsafe { *flags(context) &= !STEP };
    if let (Some(me), Some(found)) = (me, found) {
        let spins = errno::kept(|| {
            host::outside(|| {
                // Rounds in which the loop reads the clock differ.
                let reads = if is_pause { clock_reads(me) } else { Some(0) };
                let spins = again || reads.is_some_and(|reads| is_spin(me, (found, me.turns.get(), reads)));
                if spins {
                    allow_requests();
                    wait::spin(me);
                    mask_requests(libc::SIG_BLOCK);
                }
                spins
            })
        });
        if spins {
            SEARCH.with(|search| search.begin(true));
            // SAFETY: the flags belong to the context.
            unsafe { *flags(context) |= STEP };
        }
    }
}

/// Returns how often the process has read its clock; `None` in a function of the simulation.
fn clock_reads(me: &Thread) -> Option<u64> {
    let mut world = context::try_current()?.world.try_borrow_mut().ok()?;
    let clock = &mut world.processes.get_mut(me.life.process).clock;
    clock.was_read(host::hide_time());
    Some(clock.uses())
}

/// Returns whether the thread was found in the same loop long before, in the same turn.
fn is_spin(me: &Thread, found: (u64, u64, u64)) -> bool {
    let mut now = libc::timespec { tv_sec: 0, tv_nsec: 0 };
    // SAFETY: the time can be written.
    unsafe { libc::clock_gettime(libc::CLOCK_THREAD_CPUTIME_ID, &raw mut now) };
    let now_ns = now.tv_sec * 1_000_000_000 + now.tv_nsec;
    let (last, since_ns) = me.found_in.get();
    if last != found {
        me.found_in.set((found, now_ns));
        return false;
    }
    now_ns - since_ns >= SPIN_NS
}

/// Unblocks the signal for the other threads, which run before this handler returns.
pub(super) fn allow_requests() {
    mask_requests(libc::SIG_UNBLOCK);
}

/// Blocks or unblocks the signal until the handler returns. `how` is that of `pthread_sigmask`.
fn mask_requests(how: c_int) {
    let mut set = MaybeUninit::<libc::sigset_t>::zeroed();
    // SAFETY: a zeroed set is empty, and outside of the simulation this is libc's own function.
    unsafe {
        libc::sigaddset(set.as_mut_ptr(), REQUEST);
        crate::host::audit::harmless(|| libc::pthread_sigmask(how, set.as_ptr(), std::ptr::null_mut()));
    }
}
