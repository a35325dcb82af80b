//! glibc's synchronisation primitives, which C libraries use: mutexes, conditions, read-write locks, semaphores and
//! others.
//!
//! Each operation first calls glibc's non-blocking variant on glibc's own memory. If that reports that it would have to
//! wait, the thread waits in the simulation, at the address of the primitive. So the fields that glibc maintains there
//! (owners, counts, kinds) have their usual values.

pub(super) mod barriers;
pub(super) mod conditions;
pub(in crate::calls) mod layout;
pub(crate) mod mutexes;
pub(super) mod once;
pub(crate) mod rwlocks;
pub(super) mod semaphores;
pub(super) mod spins;

use std::ffi::c_int;

use libc::{clockid_t, timespec};
use tumult_interpose::{Assumption, errno, outside};

use crate::calls::futex::{self, wait_for};
use crate::calls::require;
use crate::calls::time::nanoseconds;
use crate::errno::Errno;
use crate::memory::Ptr;
use crate::thread::Thread;
use crate::wait::Deadline;

/// Calls the operation of glibc for a primitive that the program has passed. Returns its error: the result, or `errno`
/// if that is -1, as for semaphores.
fn in_glibc<T>(operation: unsafe extern "C" fn(*mut T) -> c_int, primitive: Ptr<T>) -> Result<(), Errno> {
    let primitive = primitive.non_null()?.as_raw();
    // SAFETY: the program has passed an initialised `T`, and the operations that this module passes need nothing else.
    match unsafe { operation(primitive) } {
        -1 => Err(Errno(errno::get())),
        number => Errno::check(number),
    }
}

/// Reads the field of a primitive that is its word number `index`.
fn field<T>(me: &Thread, primitive: Ptr<T>, index: usize) -> Result<i32, Errno> {
    require(me, Assumption::LibcLocks, "locks");
    primitive.cast().add(index).read(me)
}

/// Returns the end of a wait, which is `time` of `clock`, one of the process's clocks.
fn end_of_wait(me: &Thread, clock: clockid_t, time: Ptr<timespec>) -> Result<Deadline, Errno> {
    let ns = nanoseconds(time.read(me)?)?;
    match clock {
        libc::CLOCK_REALTIME => Ok(Deadline::Wall(ns)),
        libc::CLOCK_MONOTONIC => Ok(Deadline::Monotonic(ns)),
        _ => Err(Errno(libc::EINVAL)),
    }
}

/// Waits at `address` until another thread wakes this one. Returns false if `limit` passes first.
fn wait_at(me: &Thread, address: usize, what: &'static str, limit: Option<Deadline>) -> bool {
    let number = me.process.futexes.borrow_mut().add(address, u32::MAX, me.waiter());
    wait_for(me, (&me.process.futexes, number), address, what, limit).is_ok()
}

/// Wakes at most `most` of the threads that wait at `address`.
fn wake_at(me: &Thread, address: usize, most: usize) {
    futex::wake_at(me, &me.process.futexes, address, most, u32::MAX);
}

/// Notes the holder of a lock for the report of a hang. An allocator that locks would call this function again.
fn note_taken(me: &Thread, address: usize) {
    if let Some(holders) = me.machine().holders.as_ref().filter(|_| !me.process.locks_in_allocator) {
        outside(|| holders.borrow_mut().note_taken(me, address));
    }
}

/// Calls `attempt` until it returns something other than EBUSY, and waits between the calls. Returns that result, or
/// ETIMEDOUT after `limit`.
fn acquire(
    me: &Thread,
    address: usize,
    what: &'static str,
    limit: Option<Deadline>,
    attempt: &dyn Fn() -> Result<(), Errno>,
) -> Result<(), Errno> {
    let mut has_time = true;
    loop {
        match attempt() {
            Err(Errno(libc::EBUSY)) if has_time => has_time = wait_at(me, address, what, limit),
            Err(Errno(libc::EBUSY)) => return Err(Errno(libc::ETIMEDOUT)),
            other => return other.inspect(|()| note_taken(me, address)),
        }
    }
}
