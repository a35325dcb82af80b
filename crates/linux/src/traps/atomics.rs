//! Suspends threads at atomic operations, which std's locks consist of. Otherwise two threads that lock two mutexes in
//! opposite orders without a libc call in between would never run into their deadlock.
//!
//! A few threads are suspended once. After the start of its function, or after a libc call, such a thread executes single
//! steps up to one of the next instructions with the prefix `lock`, or `xchg` with memory. There, the other threads of its
//! process run until they wait ([`run_others`]). The next libc call ends the search for such an instruction. A step takes
//! microseconds, so this is rare.
//!
//! The position is a number of atomic operations. Neither it nor the length of the search counts instructions of shared
//! libraries, because those depend on the processor, the version of libc and the state of the heap.

use std::arch::asm;
use std::cell::Cell;

use libc::ucontext_t;

use super::steps::{register, while_suspended};
use crate::busy;
use crate::process::Process;
use crate::thread::{Thread, me};
use tumult_base::{Counter, SUSPENSION, scale_draw};
use tumult_interpose::{self as interpose, errno};
use tumult_kernel::task::Schedule;
use tumult_runtime::runtime::{self, PreemptionPoints};
use tumult_runtime::task::run_others;

/// Of this many threads, two are suspended after one of their libc calls, and two at the start of their function, where a
/// short thread does most of its work. This makes a search of short runs about 5 % slower.
const THREADS: u64 = 48;
/// Replaces the number of libc calls of a thread that is never suspended.
const NEVER: u32 = u32::MAX;
/// Added to the number of libc calls until the thread's function starts.
const STARTS: u32 = 1 << 31;
/// The greatest number of these calls is 2 to this power. Each power is equally likely, because most threads are short.
const CALLS_LOG2: u64 = 10;
/// The steps of a search. A longer one ends without a suspension.
const STEPS: Steps = Steps { own: 500, all: 10_000 };
/// The same after the end of the process. The thread may hold a lock that the test needs, and allocate memory before it
/// unlocks it.
const LAST_STEPS: Steps = Steps { own: 100_000, all: 100_000 };

/// Maximum numbers of further single steps.
#[derive(Clone, Copy, Debug)]
struct Steps {
    /// In the code of the program.
    own: u32,
    /// Also in shared libraries. Only a long call such as a large copy reaches it.
    all: u32,
}

/// The end of the single steps.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Until {
    /// The thread executes no single steps.
    Now,
    /// Before or after one of the next atomic operations, whose number counts down to 0.
    Atomic { left: u32, after: bool },
    /// The next libc call: the process has ended while the thread was suspended. Until then it continues, because it may
    /// hold a lock that the test needs.
    End,
}

/// The slot of the thread's random numbers that this module draws.
const SLOT: u64 = 2;

thread_local! {
    // Constant and without a destructor, because a signal handler uses it.
    static UNTIL: Cell<(Until, Steps)> = const { Cell::new((Until::Now, STEPS)) };
}

/// Draws the number of libc calls that the new thread `number` of a process makes before it is suspended.
///
/// A global allocator of the program may use locks, which the simulation would wait for.
pub(crate) fn draw_calls_before_suspension(process: &Process, number: u32, choices: Counter) -> u32 {
    let possible = !super::is_off() && !process.locks_in_allocator;
    match choices.draw(0, SLOT) % THREADS {
        _ if !possible => NEVER,
        0 | 1 => STARTS + scale_draw(choices.draw(1, SLOT), 2 << scale_draw(choices.draw(2, SLOT), CALLS_LOG2)) as u32,
        // At its start, the main thread is alone.
        2 | 3 if number > 0 => STARTS,
        _ => NEVER,
    }
}

/// Handles the start of a thread's function.
pub(crate) fn on_function_start(me: &Thread) {
    if me.calls_left.get() != NEVER {
        me.calls_left.set(me.calls_left.get() & !STARTS);
    }
}

/// Handles the end of a libc call.
#[inline]
pub(crate) fn after_call(me: &Thread) {
    match me.calls_left.get() {
        STARTS.. => {}
        0 => begin(me),
        left => me.calls_left.set(left - 1),
    }
}

/// Begins the single steps if another thread of the process can run.
fn begin(me: &Thread) {
    // No thread is suspended within the suspension of another one.
    if !me.machine().is_threaded() || !runtime::current().preempts_now().at_atomics {
        return;
    }
    let begins = || {
        let mut world = runtime::current().world.borrow_mut();
        let process = world.processes.get(me.process.id);
        if !world.core.tasks.any_queued(process.tasks) {
            return false;
        }
        me.calls_left.set(NEVER);
        let name = process.name.to_string();
        let suspends = world.config().schedule != Schedule::Fifo && world.sites.draw_suspension((me.process.id, &name));
        if suspends {
            let draw = |number| me.choices.draw(number, SLOT);
            // Each further operation is half as likely. A suspension before an operation is mostly the same as one after
            // the previous operation.
            let left = 1 + draw(3).trailing_zeros();
            // Here, outside of simulated code, no request of the watchdog can have begun other steps.
            UNTIL.set((Until::Atomic { left, after: draw(4).is_multiple_of(4) }, STEPS));
        }
        suspends
    };
    if !errno::preserved(|| interpose::outside(begins)) {
        return;
    }
    interpose::take_has_called();
    // SAFETY: sets the trap flag, for which SIGTRAP has a handler.
    unsafe { asm!("pushfq; or dword ptr [rsp], 0x100; popfq") };
}

/// Returns whether the calling thread executes single steps for a suspension.
pub(super) fn is_stepping() -> bool {
    UNTIL.get().0 != Until::Now
}

/// Handles the moment before an instruction. Returns whether another step follows.
pub(super) fn on_step(context: &ucontext_t) -> bool {
    let (until, steps) = UNTIL.get();
    let (me, at) = (me().expect("only hosted threads are suspended"), register(context, libc::REG_RIP));
    let is_own = is_own(me, at);
    let is_spent = steps.own == 0 || steps.all == 0;
    let ends = is_spent || !interpose::is_hosting() || interpose::take_has_called() || returns_from_handler(context);
    let next = match until {
        _ if ends => Until::Now,
        Until::Atomic { .. } if !is_own => until,
        Until::Atomic { left: 0, .. } => suspend(me).unwrap_or(until),
        Until::Atomic { left, after } if is_atomic(at) => {
            let until = Until::Atomic { left: left - 1, after };
            if left == 1 && !after { suspend(me).unwrap_or(until) } else { until }
        }
        _ => until,
    };
    let begins = next == Until::End && until != Until::End;
    let left = Steps { own: steps.own.saturating_sub(is_own.into()), all: steps.all.saturating_sub(1) };
    UNTIL.set((next, if begins { LAST_STEPS } else { left }));
    if ends && until == Until::End {
        while_suspended(|| me.stop());
    }
    next != Until::Now
}

/// Returns whether the next instruction is the system call that ends a signal handler, such as that of a raw system call.
fn returns_from_handler(context: &ucontext_t) -> bool {
    let at = register(context, libc::REG_RIP) as *const u8;
    // SAFETY: the processor executes the instruction there next, and one that begins with 0x0f has a second byte.
    register(context, libc::REG_RAX) == libc::SYS_rt_sigreturn as usize
        && unsafe { at.read() == 0x0f && at.add(1).read() == 0x05 }
}

/// Lets the other threads run, and returns the end of the next steps. Returns `None` if the thread cannot be suspended here.
fn suspend(me: &Thread) -> Option<Until> {
    let run = runtime::current();
    if !run.preempts_now().at_atomics || !busy::can_be_suspended() {
        return None;
    }
    while_suspended(|| {
        runtime::with(|w| w.point(SUSPENSION));
        let preempts = run.preempts.replace(PreemptionPoints { at_atomics: false, ..run.preempts.get() });
        me.while_others_run(|| run_others(run, me.choices.below(0)));
        run.preempts.set(preempts);
        me.count_turn();
    });
    Some(if me.process.is_alive() { Until::Now } else { Until::End })
}

/// Returns whether the address is in the code of the program, not of a shared library.
pub(super) fn is_own(me: &Thread, at: usize) -> bool {
    unsafe extern "C" {
        // Symbols that the linker defines for the executable's code.
        static __executable_start: u8;
        static etext: u8;
    }
    (&raw const __executable_start as usize..&raw const etext as usize).contains(&at)
        || me.process.statics().is_some_and(|statics| statics.contains(at))
}

/// Returns whether an instruction that is executed next is an atomic operation.
fn is_atomic(at: usize) -> bool {
    /// Prefixes that can precede the opcode, except `lock` and REX.
    const PREFIXES: [u8; 10] = [0x26, 0x2e, 0x36, 0x3e, 0x64, 0x65, 0x66, 0x67, 0xf2, 0xf3];
    const LOCK: u8 = 0xf0;
    const XCHG: [u8; 2] = [0x86, 0x87];
    // SAFETY: these bytes belong to the instruction: prefixes precede the opcode, and `xchg` has another byte.
    let byte = |n: usize| unsafe { ((at + n) as *const u8).read() };
    let mut n = 0;
    while PREFIXES.contains(&byte(n)) {
        n += 1;
    }
    if byte(n) == LOCK {
        return true;
    }
    n += usize::from(byte(n) & 0xf0 == 0x40);
    // The two highest bits of the second byte are set if both operands are registers.
    XCHG.contains(&byte(n)) && byte(n + 1) < 0xc0
}
