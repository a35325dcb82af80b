//! Single steps. [`spins`] uses them at the request of the watchdog, which arrives in real time and at any instruction.
//! These rules keep a request from changing a run:
//!
//! 1. A request is ignored outside of simulated code, and by a thread that executes steps already.
//! 2. Steps end before the return from a signal handler, which would replace the trap flag by that of the interrupted code.
//! 3. A step that no search expects only clears the trap flag.

use std::ffi::c_int;
use std::mem::MaybeUninit;

use libc::ucontext_t;

use super::handler::{Handler, Signal};
use super::spins;
use tumult_interpose::{self as interpose, Interruption, real};

/// Requests the search for a spin. By default, this signal is ignored.
pub(super) const REQUEST: c_int = libc::SIGURG;
/// Both handlers block these signals. A request would lead to steps within them, and an interrupt at their first
/// instruction would not know that they may have interrupted libc.
pub(super) const REQUESTS: [c_int; 2] = [REQUEST, real::INTERRUPT];
pub(super) static REQUESTED: Handler = Handler::new(REQUEST, libc::SA_RESTART).blocking(&REQUESTS);
pub(super) static STEPPED: Handler = Handler::new(libc::SIGTRAP, 0).blocking(&REQUESTS);

/// The flag that makes the processor execute a single step.
const TRAP_FLAG: i64 = 0x100;
/// The `si_code` of a SIGTRAP after a single step.
const TRAP_TRACE: c_int = 2;

/// Calls `switches`, which lets other threads run, from the handler of a step. They need the requests meanwhile.
pub(super) fn while_suspended<R>(interruption: &mut Interruption, switches: impl FnOnce() -> R) -> R {
    let with_requests = || {
        mask_requests(libc::SIG_UNBLOCK);
        interpose::hide_time();
        let result = switches();
        mask_requests(libc::SIG_BLOCK);
        result
    };
    let result = interruption.as_call(|| interpose::outside(with_requests));
    // The calls of the simulation on this thread are not those of the program, which end its steps.
    interpose::take_has_called();
    result
}

/// Returns the value of a register of the interrupted code, such as `libc::REG_RIP`.
pub(super) fn register(context: &ucontext_t, which: c_int) -> usize {
    context.uc_mcontext.gregs[which as usize] as usize
}

fn set_trap_flag(context: &mut ucontext_t, is_set: bool) {
    let flags = &mut context.uc_mcontext.gregs[libc::REG_EFL as usize];
    *flags = if is_set { *flags | TRAP_FLAG } else { *flags & !TRAP_FLAG };
}

pub(super) fn on_request(Signal { context, interruption, .. }: Signal<'_>) {
    if interruption.is_in_program() && !spins::is_stepping() {
        let steps = spins::begin(context, interruption);
        set_trap_flag(context, steps);
    }
}

pub(super) fn on_step(signal: Signal<'_>) {
    if signal.info.si_code != TRAP_TRACE {
        return STEPPED.pass_on(signal);
    }
    let continues = spins::on_step(signal.context, signal.interruption);
    set_trap_flag(signal.context, continues);
}

/// Blocks or unblocks the requests until the handler returns. `how` is that of `pthread_sigmask`.
fn mask_requests(how: c_int) {
    let mut set = MaybeUninit::<libc::sigset_t>::zeroed();
    // SAFETY: a zeroed set is empty, and outside of the simulation this is libc's own function.
    unsafe {
        for signal in REQUESTS {
            libc::sigaddset(set.as_mut_ptr(), signal);
        }
        interpose::audit::untrapped(|| libc::pthread_sigmask(how, set.as_ptr(), std::ptr::null_mut()));
    }
}
