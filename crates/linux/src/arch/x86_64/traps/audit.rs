//! Audits an isolated run for real system calls with a lasting effect, after which its process cannot make another run.
//!
//! During the [`audit`], Syscall User Dispatch traps the calls of libc too. The first one that is not known to be harmless
//! ends the audit and is then made as usual.

use std::ffi::{c_int, c_long};
use std::mem::MaybeUninit;
use std::ptr;
use std::sync::OnceLock;

use super::calls;
use tumult_interpose::{self as interpose, Assumption, real};

/// Size of the stack for handlers of faults, in bytes. A trapped call of such a handler needs room for a second signal.
const HANDLER_STACK: usize = 64 << 10;
/// Length of libc's code that returns from a signal handler, up to the address after its system call.
const RETURN_LEN: usize = 10;

/// The addresses that an audit needs.
struct Prepared {
    /// The address of libc's code that returns from a signal handler, whose call must not be trapped.
    returns: usize,
    handler_stack: usize,
}

static PREPARED: OnceLock<Prepared> = OnceLock::new();

/// Prepares the audit for processes that are forked later. There is none if a trap could find its signal blocked, which
/// would kill the process.
pub(crate) fn prepare_audit() {
    // SAFETY: zeros are a valid set, and the calls only fill and read it.
    let has_trap = |set: &libc::sigset_t| unsafe { libc::sigismember(set, libc::SIGSYS) } == 1;
    // SAFETY: zeros are a valid set, and without a new mask the call only fills it.
    let blocked = unsafe {
        let mut blocked = std::mem::zeroed();
        libc::pthread_sigmask(libc::SIG_BLOCK, ptr::null(), &raw mut blocked);
        blocked
    };
    if !interpose::has_traps()
        || has_trap(&blocked)
        || (1..=libc::SIGRTMAX()).any(|signal| has_trap(&action(signal).sa_mask))
    {
        return;
    }
    calls::HANDLER.install();
    let returns = signal_return(libc::SIGSYS);
    calls::HANDLER.remove();
    if let Some(returns) = returns {
        let handler_stack = Box::leak(Box::<[u8]>::new_uninit_slice(HANDLER_STACK)).as_mut_ptr() as usize;
        PREPARED.get_or_init(|| Prepared { returns, handler_stack });
    }
}

/// Returns the address of libc's code that returns from a signal handler, if its call is within [`RETURN_LEN`]. libc
/// must have set the action of `signal`.
pub(super) fn signal_return(signal: c_int) -> Option<usize> {
    const SYSCALL: [u8; 2] = [0x0f, 0x05];
    let address = action(signal).sa_restorer.map(|code| code as usize);
    // SAFETY: these bytes are code of libc.
    let code = address.map(|at| unsafe { (at as *const [u8; RETURN_LEN - 1]).read() });
    let has_call = code.is_some_and(|code| code.windows(2).any(|bytes| bytes == SYSCALL));
    Assumption::SignalReturn.verify(has_call).then_some(address)?
}

fn action(signal: c_int) -> libc::sigaction {
    let mut action = MaybeUninit::zeroed();
    // SAFETY: zeros are a valid action, and the call only fills it.
    unsafe {
        real::sigaction(signal, ptr::null(), action.as_mut_ptr());
        action.assume_init()
    }
}

/// Begins the audit on the calling kernel thread, if it is prepared and the kernel supports it.
pub fn audit() {
    let Some(Prepared { returns, handler_stack }) = PREPARED.get() else { return };
    let stack = libc::stack_t { ss_sp: *handler_stack as _, ss_flags: 0, ss_size: HANDLER_STACK };
    // SAFETY: the stack is leaked, and a process has only one thread with an audit.
    unsafe { libc::sigaltstack(&raw const stack, ptr::null_mut()) };
    calls::HANDLER.install();
    interpose::audit::set(calls::trap_outside(*returns..returns + RETURN_LEN, interpose::audit::selector()));
}

/// Returns whether the run has ended with its audit on, and has removed its traps.
pub fn can_be_undone() -> bool {
    interpose::audit::is_on() && !calls::are_trapped()
}

/// Returns whether a real system call has no effect on later runs of the process.
pub(super) fn is_harmless(number: c_long, arguments: [usize; 6]) -> bool {
    match number {
        libc::SYS_write | libc::SYS_writev => {
            [libc::STDOUT_FILENO, libc::STDERR_FILENO].contains(&(arguments[0] as c_int))
        }
        libc::SYS_futex
        | libc::SYS_clock_gettime
        | libc::SYS_getpid
        | libc::SYS_gettid
        | libc::SYS_getrandom
        | libc::SYS_sched_getaffinity => true,
        _ => false,
    }
}
