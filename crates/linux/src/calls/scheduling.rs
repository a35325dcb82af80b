//! Priorities, scheduling policies and yields. Priorities and policies do not influence the schedule.

use std::ffi::{c_int, c_uint};

use libc::{id_t, pid_t, sched_param};

use super::processors::thread_of;
use crate::errno::Errno;
use crate::memory::{Ptr, zeroed};
use crate::thread::Thread;

/// The system call `getpriority` returns the difference to this niceness, so that its result is never negative.
pub(super) const NICENESS_END: c_int = 20;

/// Lets other threads run first.
pub(super) fn sched_yield(me: &Thread) -> Result<(), Errno> {
    crate::busy::yield_to_others(me);
    Ok(())
}

pub(super) fn getpriority(me: &Thread, which: c_uint) -> Result<c_int, Errno> {
    check_target(which).map(|()| NICENESS_END - me.process.identity.borrow().niceness)
}

pub(super) fn setpriority(me: &Thread, which: c_uint, _who: id_t, niceness: c_int) -> Result<(), Errno> {
    check_target(which)?;
    set_niceness(me, niceness).map(drop)
}

/// Returns `SCHED_OTHER`: no thread has a real-time policy.
pub(super) fn sched_getscheduler(me: &Thread, tid: pid_t) -> Result<c_int, Errno> {
    thread_of(me, tid).map(|_| libc::SCHED_OTHER)
}

pub(super) fn sched_setscheduler(me: &Thread, tid: pid_t, policy: c_int) -> Result<(), Errno> {
    thread_of(me, tid)?;
    check_policy(policy)
}

/// Returns priority 0, as for all threads without a real-time policy. As on Linux, null is an invalid argument.
pub(super) fn sched_getparam(me: &Thread, tid: pid_t, into: Ptr<sched_param>) -> Result<(), Errno> {
    thread_of(me, tid)?;
    if into.is_null() { Err(Errno(libc::EINVAL)) } else { into.write(me, zeroed()) }
}

/// Accepts only priority 0. As on Linux, null is an invalid argument.
pub(super) fn sched_setparam(me: &Thread, tid: pid_t, from: Ptr<sched_param>) -> Result<(), Errno> {
    thread_of(me, tid)?;
    if from.read_optional(me)?.is_some_and(|param| param.sched_priority == 0) {
        Ok(())
    } else {
        Err(Errno(libc::EINVAL))
    }
}

/// Checks that a priority is that of a process, a group or a user.
fn check_target(which: c_uint) -> Result<(), Errno> {
    if which <= libc::PRIO_USER { Ok(()) } else { Err(Errno(libc::EINVAL)) }
}

/// Fails with EPERM for real-time policies, and accepts the others.
pub(super) fn check_policy(policy: c_int) -> Result<(), Errno> {
    match policy & !libc::SCHED_RESET_ON_FORK {
        libc::SCHED_OTHER | libc::SCHED_BATCH | libc::SCHED_IDLE => Ok(()),
        libc::SCHED_FIFO | libc::SCHED_RR => Err(Errno(libc::EPERM)),
        _ => Err(Errno(libc::EINVAL)),
    }
}

/// Stores and returns the niceness, which a process can only increase.
pub(super) fn set_niceness(me: &Thread, niceness: c_int) -> Result<c_int, Errno> {
    let current = &mut me.process.identity.borrow_mut().niceness;
    let niceness = niceness.clamp(-NICENESS_END, NICENESS_END - 1);
    if niceness < *current {
        return Err(Errno(libc::EACCES));
    }
    *current = niceness;
    Ok(niceness)
}
