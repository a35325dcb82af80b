//! System calls that bypass libc. Syscall User Dispatch (Linux 5.11) traps them: it sends SIGSYS for each `syscall`
//! instruction outside of libc's own code.

use std::ffi::{c_int, c_long};
use std::ops::Range;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, Ordering};

use super::audit::is_harmless;
use super::handler::{Handler, Signal};
use tumult_interpose::{Assumption, audit, errno, outside, real};

const PR_SET_SYSCALL_USER_DISPATCH: usize = 59;
const PR_SYS_DISPATCH_OFF: usize = 0;
const PR_SYS_DISPATCH_ON: usize = 1;
/// The `si_code` of a SIGSYS from Syscall User Dispatch.
const SYS_USER_DISPATCH: c_int = 2;

/// Length of the instruction `syscall`.
const INSTRUCTION: i64 = 2;

/// The selector with which the kernel traps all calls from outside a range.
static ALWAYS: bool = true;
/// Whether calls that bypass libc are answered by the simulation.
static ARE_TRAPPED: AtomicBool = AtomicBool::new(false);
static LIBC_CODE: OnceLock<Option<Range<usize>>> = OnceLock::new();

pub(super) static HANDLER: Handler = Handler::new(libc::SIGSYS, 0);

/// Traps system calls of the calling kernel thread that do not come from libc.
pub(super) fn trap() {
    ARE_TRAPPED.store(LIBC_CODE.get_or_init(libc_code).is_some(), Ordering::Relaxed);
    apply();
}

/// Ends the trapping on the calling kernel thread.
pub(super) fn release() {
    ARE_TRAPPED.store(false, Ordering::Relaxed);
    apply();
}

/// Returns whether calls that bypass libc are trapped.
pub(super) fn are_trapped() -> bool {
    ARE_TRAPPED.load(Ordering::Relaxed)
}

/// Tells the kernel which calls to trap, unless the audit needs all of them.
fn apply() {
    if audit::is_on() {
        return;
    }
    if let Some(libc_code) = trapped_outside() {
        trap_outside(libc_code.clone(), &raw const ALWAYS);
    } else {
        turn_off();
    }
}

/// Tells the kernel to trap no calls. Returns false if it never could.
pub(super) fn turn_off() -> bool {
    dispatch([PR_SYS_DISPATCH_OFF, 0, 0, 0])
}

/// Returns libc's code if other calls are trapped.
fn trapped_outside() -> Option<&'static Range<usize>> {
    LIBC_CODE.get()?.as_ref().filter(|_| are_trapped())
}

/// Traps the calls from outside `code` whenever the static `selector` is set. Returns false if the kernel is too old.
pub(super) fn trap_outside(code: Range<usize>, selector: *const bool) -> bool {
    dispatch([PR_SYS_DISPATCH_ON, code.start, code.len(), selector.addr()])
}

/// Configures Syscall User Dispatch. libc's `prctl` would be simulated in the handler of a hosted thread.
fn dispatch([mode, begin, len, selector]: [usize; 4]) -> bool {
    let arguments = [PR_SET_SYSCALL_USER_DISPATCH, mode, begin, len, selector, 0];
    // SAFETY: the kernel checks the address of the selector whenever it reads it.
    Assumption::CallTraps.holds() && unsafe { real::syscall(libc::SYS_prctl, arguments) == 0 }
}

/// Returns the mapped code range that contains libc's own `syscall`. Before glibc 2.34, libpthread makes system calls
/// too, among them the return from a signal handler. The kernel allows one range, so it then spans both libraries.
fn libc_code() -> Option<Range<usize>> {
    let within = real::syscall_address()?;
    let mut code: Option<Range<usize>> = None;
    tumult_interpose::for_each_mapping(&mut |mapping| {
        if mapping.addresses.contains(&within) || mapping.file_name_starts_with("libpthread-") {
            code.get_or_insert(mapping.addresses.clone()).end = mapping.addresses.end;
        }
    })
    .ok()?;
    code
}

/// Handles a trapped call like libc's `syscall`, on the stack of the caller.
pub(super) fn on_call(Signal { info, context, interruption }: Signal<'_>) {
    if info.si_code != SYS_USER_DISPATCH {
        // Another source has sent the signal, for example a sandbox: abort, as without a handler.
        interruption.as_call(|| outside(std::process::abort));
    }
    let registers = &mut context.uc_mcontext.gregs;
    let register = |at: c_int| registers[at as usize] as usize;
    let arguments =
        [libc::REG_RDI, libc::REG_RSI, libc::REG_RDX, libc::REG_R10, libc::REG_R8, libc::REG_R9].map(register);
    let number = registers[libc::REG_RAX as usize] as c_long;
    let is_raw = trapped_outside().is_some_and(|libc_code| !libc_code.contains(&register(libc::REG_RIP)));
    let answer = if is_raw && interruption.is_in_program() {
        // SAFETY: the code that made the call keeps its contract.
        interruption.as_call(|| unsafe { real::answered_syscall(number, arguments) })
    } else if !audit::is_on() || is_harmless(number, arguments) {
        // SAFETY: the kernel gets the call that the code has made, with the same arguments.
        audit::untrapped(|| unsafe { real::syscall(number, arguments) })
    } else {
        // The thread makes the call again, because some work only from their own place, such as `clone`.
        audit::set(false);
        apply();
        registers[libc::REG_RIP as usize] -= INSTRUCTION;
        return;
    };
    // The kernel returns errors as negative numbers.
    registers[libc::REG_RAX as usize] = if answer == -1 { -i64::from(errno::get()) } else { answer };
}
