//! glibc's synchronisation primitives, which C libraries use: mutexes, conditions, read-write locks, semaphores and
//! others.
//!
//! Each operation first calls glibc's non-blocking variant on glibc's own memory. If that reports that it would have to
//! wait, the thread waits in the simulation, at the address of the primitive. So the fields that glibc maintains there
//! (owners, counts, kinds) have their usual values.

mod barriers;
mod conditions;
pub(crate) mod mutexes;
mod once;
pub(crate) mod rwlocks;
mod semaphores;
mod spins;

use std::ffi::{CStr, c_int, c_void};

use libc::timespec;

use super::futex::{self, wait_for};
use crate::errno::Errno;
use crate::thread::Thread;
use crate::wait::Limit;
use tumult_interpose::ns_of;

/// Returns the functions of these groups with their names.
pub(super) fn defined() -> Vec<(&'static CStr, *const c_void)> {
    [
        barriers::defined(),
        conditions::defined(),
        mutexes::defined(),
        once::defined(),
        rwlocks::defined(),
        semaphores::defined(),
        spins::defined(),
    ]
    .concat()
}

/// Returns the end of a wait, which is `time` of `clock`, one of the process's clocks.
///
/// # Safety
/// `time` is readable.
unsafe fn limit(clock: c_int, time: *const timespec) -> Result<Limit, Errno> {
    // SAFETY: guaranteed by the caller.
    let ns = unsafe { ns_of(time) }.map_err(Errno)?;
    match clock {
        libc::CLOCK_REALTIME => Ok(Limit::Wall(ns)),
        libc::CLOCK_MONOTONIC => Ok(Limit::Monotonic(ns)),
        _ => Err(Errno(libc::EINVAL)),
    }
}

/// Waits at `address` until another thread wakes this one. Returns false if `limit` passes first.
fn wait_at(me: &Thread, address: usize, what: &'static str, limit: Option<Limit>) -> bool {
    let number = me.life.futexes.borrow_mut().add(address, u32::MAX, me.waiter());
    wait_for(me, number, address, what, limit)
}

/// Wakes at most `most` of the threads that wait at `address`.
fn wake_at(me: &Thread, address: usize, most: usize) {
    futex::wake_at(me, address, most, u32::MAX);
}

/// Calls `attempt` until it returns something other than EBUSY, and waits between the calls. Returns that result, or
/// ETIMEDOUT after `limit`.
fn acquire(
    me: &Thread,
    address: usize,
    what: &'static str,
    limit: Option<Limit>,
    mut attempt: impl FnMut() -> c_int,
) -> c_int {
    loop {
        match attempt() {
            libc::EBUSY => {}
            other => return other,
        }
        if !wait_at(me, address, what, limit) {
            return match attempt() {
                libc::EBUSY => libc::ETIMEDOUT,
                other => other,
            };
        }
    }
}
