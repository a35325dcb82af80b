//! libc's functions for signals. They use its own structures, and keep two signals for libc.

use std::ffi::c_int;

use libc::{pid_t, pthread_t, sighandler_t, siginfo_t, timespec};

use crate::calls::entry::counted;
use crate::calls::signals::{self, SET_SIZE, SignalSet, exchange_action, send_to_thread, usable};
use crate::errno::Errno;
use crate::memory::{Ptr, zeroed};
use crate::signals::Action;
use crate::thread::Thread;

/// Sets the action for a signal, and returns the previous one.
pub(super) fn sigaction(
    me: &Thread,
    signal: c_int,
    to: Ptr<libc::sigaction>,
    before: Ptr<libc::sigaction>,
) -> Result<(), Errno> {
    let mask_of = |action: Ptr<_>| action.cast::<u8>().add(std::mem::offset_of!(libc::sigaction, sa_mask)).cast();
    let action = match to.read_optional(me)? {
        Some(new) => Some(Action { handler: new.sa_sigaction, flags: new.sa_flags, mask: mask_of(to).read(me)? }),
        None => None,
    };
    let was = exchange_action(me, usable(signal)?, action)?;
    before.write_optional(me, libc::sigaction { sa_sigaction: was.handler, sa_flags: was.flags, ..zeroed() })?;
    mask_of(before).write_optional(me, was.mask)
}

/// Behaves like `sigaction` with `SA_RESTART`.
pub(super) fn signal(me: &Thread, signal: c_int, handler: sighandler_t) -> Result<sighandler_t, Errno> {
    Ok(exchange_action(me, usable(signal)?, Some(Action { handler, flags: libc::SA_RESTART, mask: 0 }))?.handler)
}

/// Selects whether the signal interrupts system calls (`SA_RESTART`). As in glibc, that takes two calls.
pub(super) fn siginterrupt(me: &Thread, signal: c_int, interrupts: c_int) -> Result<(), Errno> {
    let was = counted(me, || exchange_action(me, usable(signal)?, None))?;
    let flags = was.flags & !libc::SA_RESTART | if interrupts == 0 { libc::SA_RESTART } else { 0 };
    counted(me, || exchange_action(me, signal, Some(Action { flags, ..was }))).map(drop)
}

pub(super) fn sigprocmask(me: &Thread, how: c_int, set: Ptr<SignalSet>, before: Ptr<SignalSet>) -> Result<(), Errno> {
    signals::rt_sigprocmask(me, how, set, before, SET_SIZE)
}

pub(super) fn sigpending(me: &Thread, into: Ptr<SignalSet>) -> Result<(), Errno> {
    signals::rt_sigpending(me, into, SET_SIZE)
}

pub(super) fn sigsuspend(me: &Thread, mask: Ptr<SignalSet>) -> Result<(), Errno> {
    signals::rt_sigsuspend(me, mask, SET_SIZE)
}

pub(super) fn sigwait(me: &Thread, set: Ptr<SignalSet>, into: Ptr<c_int>) -> Result<(), Errno> {
    into.non_null()?.write(me, sigwaitinfo(me, set, Ptr::NULL)?)
}

pub(super) fn sigwaitinfo(me: &Thread, set: Ptr<SignalSet>, into: Ptr<siginfo_t>) -> Result<c_int, Errno> {
    sigtimedwait(me, set, into, Ptr::NULL)
}

pub(super) fn sigtimedwait(
    me: &Thread,
    set: Ptr<SignalSet>,
    into: Ptr<siginfo_t>,
    limit: Ptr<timespec>,
) -> Result<c_int, Errno> {
    signals::rt_sigtimedwait(me, set, into, limit, SET_SIZE)
}

/// Sends a signal to the calling thread.
pub(super) fn raise(me: &Thread, signal: c_int) -> Result<(), Errno> {
    send_to_thread(me, me, signal, "raise")
}

pub(super) fn pthread_kill(me: &Thread, thread: pthread_t, signal: c_int) -> Result<(), Errno> {
    let to = me.process.thread(thread).filter(|thread| !thread.is_gone()).ok_or(Errno(libc::ESRCH))?;
    send_to_thread(me, &to, signal, "pthread_kill")
}

/// Sends a signal to a process group.
pub(super) fn killpg(me: &Thread, group: pid_t, signal: c_int) -> Result<(), Errno> {
    if group < 0 { Err(Errno(libc::EINVAL)) } else { signals::kill(me, -group, signal) }
}
