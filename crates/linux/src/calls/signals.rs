//! Signals within a process: `sigaction`, masks, `kill`, `raise`, and waits for signals.

use std::ffi::c_int;

use libc::{pid_t, pthread_t, sighandler_t, siginfo_t, sigset_t, stack_t, timespec};

use super::libc_calls;
use crate::errno::Errno;
use crate::signals::{self, Action, LAST};
use crate::thread::Thread;
use crate::wait::{self, Interrupts};

libc_calls! {
    /// Sets the action for a signal, and returns the previous one.
    fn sigaction(signal: c_int, to: *const libc::sigaction, before: *mut libc::sigaction) -> c_int = |me| {
        let number = numbered(signal)?;
        // SAFETY: libc's contract: null, or it can be read.
        let to = unsafe { to.as_ref() };
        if to.is_some() && [libc::SIGKILL, libc::SIGSTOP].contains(&number) {
            return Err(Errno(libc::EINVAL));
        }
        let was = me.life.signals.action(number);
        if let Some(to) = to {
            // SAFETY: the mask is readable.
            let mask = unsafe { bits(&raw const to.sa_mask) };
            set(me, number, Action { handler: to.sa_sigaction, flags: to.sa_flags, mask });
        }
        if !before.is_null() {
            // SAFETY: libc's contract: if not null, it can be written to; all zeros are a valid value of the type.
            unsafe {
                before.write_bytes(0, 1);
                (*before).sa_sigaction = was.handler;
                (*before).sa_flags = was.flags;
                put(&raw mut (*before).sa_mask, was.mask);
            }
        }
        Ok(0)
    };

    /// Behaves like `sigaction` with `SA_RESTART`.
    fn signal(signal: c_int, handler: sighandler_t) -> sighandler_t = |me| {
        let number = numbered(signal)?;
        if [libc::SIGKILL, libc::SIGSTOP].contains(&number) {
            return Err(Errno(libc::EINVAL));
        }
        let was = me.life.signals.action(number);
        set(me, number, Action { handler, flags: libc::SA_RESTART, mask: 0 });
        Ok(was.handler)
    };

    /// Sends a signal to the calling thread.
    fn raise(signal: c_int) -> c_int = |me| {
        if signal != 0 {
            signals::send_to(me, me, numbered(signal)?, "raise");
        }
        Ok(0)
    };

    /// Sends a signal to the process itself. Other processes cannot be reached.
    fn kill(pid: pid_t, signal: c_int) -> c_int = |me| {
        if pid != me.life.pid() && pid != 0 && pid != -me.life.pid() {
            return Err(Errno(libc::ESRCH));
        }
        if signal != 0 {
            signals::send(me, numbered(signal)?, "kill");
        }
        Ok(0)
    };

    /// Sends a signal to a thread of the process.
    fn pthread_kill(thread: pthread_t, signal: c_int) -> c_int = |me| {
        let Some(to) = me.life.thread(thread).filter(|t| !t.is_gone()) else { return Ok(libc::ESRCH) };
        match numbered(signal) {
            _ if signal == 0 => {}
            Ok(signal) => signals::send_to(me, &to, signal, "pthread_kill"),
            Err(Errno(number)) => return Ok(number),
        }
        Ok(0)
    };

    /// Behaves like `pthread_kill`, with the number of the thread.
    fn tgkill(pid: pid_t, tid: pid_t, signal: c_int) -> c_int = |me| {
        let threads = me.life.threads.borrow().clone();
        let to = threads.iter().find(|t| me.life.tid(t.number) == tid && !t.is_gone());
        let to = to.filter(|_| pid == me.life.pid()).ok_or(Errno(libc::ESRCH))?;
        if signal != 0 {
            signals::send_to(me, to, numbered(signal)?, "tgkill");
        }
        Ok(0)
    };

    /// Changes which signals the thread blocks, and returns the previous mask.
    fn pthread_sigmask(how: c_int, set: *const sigset_t, before: *mut sigset_t) -> c_int = |me| {
        // SAFETY: libc's contract.
        match unsafe { change(me, how, set, before) } {
            Ok(()) => Ok(0),
            Err(Errno(number)) => Ok(number),
        }
    };

    /// Behaves like `pthread_sigmask`.
    fn sigprocmask(how: c_int, set: *const sigset_t, before: *mut sigset_t) -> c_int = |me| {
        // SAFETY: libc's contract.
        unsafe { change(me, how, set, before) }.map(|()| 0)
    };

    /// Returns the blocked signals that are pending.
    fn sigpending(into: *mut sigset_t) -> c_int = |me| {
        if into.is_null() {
            return Err(Errno(libc::EFAULT));
        }
        // SAFETY: libc's contract: it can be written to.
        unsafe { put(into, signals::pending(me) & me.signals.mask()) };
        Ok(0)
    };

    /// Waits until a signal handler has run.
    fn pause() -> c_int = |me| wait_for_handler(me, None);

    /// Behaves like `pause`, with `mask` as the signal mask during the wait.
    fn sigsuspend(mask: *const sigset_t) -> c_int = |me| {
        // SAFETY: libc's contract: it can be read.
        wait_for_handler(me, unsafe { mask_at(mask) })
    };

    /// Waits for one of the signals in `set`, and removes it from the pending ones.
    fn sigwait(set: *const sigset_t, into: *mut c_int) -> c_int = |me| {
        // SAFETY: libc's contract: it can be read.
        let signal = accept(me, unsafe { bits(set) }, None)?;
        // SAFETY: libc's contract: it can be written to.
        unsafe { into.write(signal) };
        Ok(0)
    };

    /// Behaves like `sigwait`.
    fn sigwaitinfo(set: *const sigset_t, into: *mut siginfo_t) -> c_int = |me| {
        // SAFETY: libc's contract: it can be read.
        let signal = accept(me, unsafe { bits(set) }, None)?;
        // SAFETY: libc's contract.
        unsafe { fill(into, signal) };
        Ok(signal)
    };

    /// Behaves like `sigwaitinfo`, but waits at most for `timeout`.
    fn sigtimedwait(set: *const sigset_t, into: *mut siginfo_t, timeout: *const timespec) -> c_int = |me| {
        // SAFETY: libc's contract: they can be read.
        let signal = unsafe { accept(me, bits(set), super::epoll::span(timeout)?)? };
        // SAFETY: libc's contract.
        unsafe { fill(into, signal) };
        Ok(signal)
    };

    /// Stores the alternate signal stack, but does not use it: handlers run on the stack of their thread.
    fn sigaltstack(to: *const stack_t, before: *mut stack_t) -> c_int = |me| {
        let none = stack_t { ss_sp: std::ptr::null_mut(), ss_flags: libc::SS_DISABLE, ss_size: 0 };
        // SAFETY: libc's contract: null, or it can be read.
        let was = match unsafe { to.as_ref() } {
            Some(to) if to.ss_flags & libc::SS_DISABLE == 0 && to.ss_size < libc::MINSIGSTKSZ => {
                return Err(Errno(libc::ENOMEM));
            }
            Some(to) => me.alternate_stack.replace(Some(*to)),
            None => me.alternate_stack.get(),
        };
        if !before.is_null() {
            // SAFETY: libc's contract: if not null, it can be written to.
            unsafe { before.write(was.filter(|s| s.ss_flags & libc::SS_DISABLE == 0).unwrap_or(none)) };
        }
        Ok(0)
    };
}

fn set(me: &Thread, signal: c_int, action: Action) {
    me.life.signals.set(signal, action);
    me.life.note_handler(signal, action);
}

/// Returns `signal` if it exists and libc does not reserve it; otherwise fails with EINVAL.
fn numbered(signal: c_int) -> Result<c_int, Errno> {
    if (1..=LAST).contains(&signal) && ![32, 33].contains(&signal) { Ok(signal) } else { Err(Errno(libc::EINVAL)) }
}

/// Returns the signals in a set as bits. libc's type has room for more signals than exist.
///
/// # Safety
/// `set` is readable.
unsafe fn bits(set: *const sigset_t) -> u64 {
    // SAFETY: guaranteed by the caller; the set is an array of words.
    unsafe { set.cast::<u64>().read() }
}

/// # Safety
/// `into` is writable.
unsafe fn put(into: *mut sigset_t, bits: u64) {
    // SAFETY: guaranteed by the caller.
    unsafe { into.cast::<u64>().write(bits) };
}

/// Returns the signals in a set, or `None` if the pointer is null.
///
/// # Safety
/// `set` is null or readable.
pub(super) unsafe fn mask_at(set: *const sigset_t) -> Option<u64> {
    // SAFETY: guaranteed by the caller.
    (!set.is_null()).then(|| unsafe { bits(set) })
}

/// # Safety
/// `set` is null or readable; `before` is null or writable.
unsafe fn change(me: &Thread, how: c_int, set: *const sigset_t, before: *mut sigset_t) -> Result<(), Errno> {
    let was = me.signals.mask();
    // SAFETY: guaranteed by the caller.
    let to = match unsafe { mask_at(set) } {
        None => was,
        Some(set) => match how {
            libc::SIG_BLOCK => was | set,
            libc::SIG_UNBLOCK => was & !set,
            libc::SIG_SETMASK => set,
            _ => return Err(Errno(libc::EINVAL)),
        },
    };
    if !before.is_null() {
        // SAFETY: guaranteed by the caller.
        unsafe { put(before, was) };
    }
    signals::set_mask(me, to);
    Ok(())
}

/// # Safety
/// `into` is null or writable.
unsafe fn fill(into: *mut siginfo_t, signal: c_int) {
    if !into.is_null() {
        // SAFETY: guaranteed by the caller; all zeros are a valid value of the type.
        unsafe {
            into.write_bytes(0, 1);
            (*into).si_signo = signal;
        }
    }
}

fn accept(me: &Thread, set: u64, limit: Option<std::time::Duration>) -> Result<c_int, Errno> {
    let got = wait::until(me, "a signal (sigwait)", limit, |me| signals::accept(me, set));
    signals::stop_accepting(me);
    got.ok_or(Errno(libc::EAGAIN))
}

fn wait_for_handler(me: &Thread, mask: Option<u64>) -> Result<c_int, Errno> {
    signals::with_mask(me, mask, || {
        wait::interruptible(me, "a signal (pause)", None, Interrupts::ByAny, |_| None::<c_int>).map(|_| 0)
    })
}
