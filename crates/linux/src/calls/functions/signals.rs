//! libc's functions for signals. They use its own structures, and keep two signals for libc.

use std::ffi::c_int;
use std::mem::offset_of;

use libc::{pid_t, pthread_t, sighandler_t, siginfo_t, timespec};

use crate::calls::entry::counted;
use crate::calls::signals::{self, SET_SIZE, SignalSet, exchange_action, send_to_thread, usable};
use crate::errno::Errno;
use crate::memory::Ptr;
use crate::signals::Action;
use crate::thread::Thread;

/// libc's `sigaction` as words, so that its padding is written as zeros too.
type ActionWords = [u64; size_of::<libc::sigaction>() / 8];

/// The words of the fields.
const HANDLER: usize = offset_of!(libc::sigaction, sa_sigaction) / 8;
const MASK: usize = offset_of!(libc::sigaction, sa_mask) / 8;
const FLAGS: usize = offset_of!(libc::sigaction, sa_flags) / 8;

pub(super) fn signalfd(me: &Thread, fd: c_int, set: Ptr<SignalSet>, flags: c_int) -> Result<c_int, Errno> {
    signals::signalfd4(me, fd, set, SET_SIZE, flags)
}

/// Sets the action for a signal, and returns the previous one.
pub(super) fn sigaction(
    me: &Thread,
    signal: c_int,
    to: Ptr<ActionWords>,
    before: Ptr<ActionWords>,
) -> Result<(), Errno> {
    let action = |words: ActionWords| Action {
        handler: words[HANDLER] as usize,
        flags: words[FLAGS] as c_int,
        mask: words[MASK],
    };
    let was = exchange_action(me, usable(signal)?, to.read_optional(me)?.map(action))?;
    let mut words = ActionWords::default();
    (words[HANDLER], words[FLAGS], words[MASK]) = (was.handler as u64, was.flags.cast_unsigned().into(), was.mask);
    before.write_optional(me, words)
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
