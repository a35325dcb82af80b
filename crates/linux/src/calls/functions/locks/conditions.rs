//! `pthread_cond_*`. The simulation keeps the waiters; glibc's memory is only initialised.

use libc::{clockid_t, pthread_cond_t, pthread_condattr_t, pthread_mutex_t, timespec};

use super::{end_of_wait, in_glibc, mutexes, wait_for, wake_at};
use crate::errno::Errno;
use crate::memory::Ptr;
use crate::thread::Thread;
use crate::wait::{self, Deadline};

const WAITS: &str = "a condition (pthread_cond_wait)";

type Condition = Ptr<pthread_cond_t>;
type Mutex = Ptr<pthread_mutex_t>;

/// Initialises a condition, and stores the clock of its attributes.
pub(in crate::calls) fn pthread_cond_init(
    me: &Thread,
    condition: Condition,
    attributes: Ptr<pthread_condattr_t>,
) -> Result<(), Errno> {
    let (condition, mut clock) = (condition.non_null()?, libc::CLOCK_REALTIME);
    // SAFETY: the program has passed room for a condition, and null or initialised attributes.
    Errno::check(unsafe {
        if !attributes.is_null() {
            libc::pthread_condattr_getclock(attributes.as_raw(), &raw mut clock);
        }
        libc::pthread_cond_init(condition.as_raw(), attributes.as_raw())
    })?;
    let clocks = &mut *me.process.clocks.borrow_mut();
    if clock == libc::CLOCK_REALTIME {
        clocks.remove(&condition.address());
    } else {
        clocks.insert(condition.address(), clock);
    }
    Ok(())
}

/// Destroys a condition that has no waiters.
pub(in crate::calls) fn pthread_cond_destroy(me: &Thread, condition: Condition) -> Result<(), Errno> {
    me.process.clocks.borrow_mut().remove(&condition.address());
    in_glibc(libc::pthread_cond_destroy, condition)
}

/// Unlocks the mutex, waits for a signal, and locks the mutex again.
pub(in crate::calls) fn pthread_cond_wait(me: &Thread, condition: Condition, mutex: Mutex) -> Result<(), Errno> {
    wait(me, condition, mutex, None)
}

/// Behaves like `pthread_cond_wait`, until a time of the condition's clock.
pub(in crate::calls) fn pthread_cond_timedwait(
    me: &Thread,
    condition: Condition,
    mutex: Mutex,
    until: Ptr<timespec>,
) -> Result<(), Errno> {
    let clock = me.process.clocks.borrow().get(&condition.address()).copied().unwrap_or(libc::CLOCK_REALTIME);
    pthread_cond_clockwait(me, condition, mutex, clock, until)
}

pub(in crate::calls) fn pthread_cond_clockwait(
    me: &Thread,
    condition: Condition,
    mutex: Mutex,
    clock: clockid_t,
    until: Ptr<timespec>,
) -> Result<(), Errno> {
    wait(me, condition, mutex, Some(end_of_wait(me, clock, until)?))
}

/// Wakes the thread that has waited longest.
pub(in crate::calls) fn pthread_cond_signal(me: &Thread, condition: Condition) -> Result<(), Errno> {
    wake_at(me, condition.address(), 1);
    wait::interleave(me);
    Ok(())
}

pub(in crate::calls) fn pthread_cond_broadcast(me: &Thread, condition: Condition) -> Result<(), Errno> {
    wake_at(me, condition.address(), usize::MAX);
    wait::interleave(me);
    Ok(())
}

fn wait(me: &Thread, condition: Condition, mutex: Mutex, limit: Option<Deadline>) -> Result<(), Errno> {
    // Registered before the mutex is unlocked, so that no signal in between is lost.
    let number = me.process.futexes.borrow_mut().add(condition.address(), u32::MAX, me.waiter());
    let give_up = || me.process.futexes.borrow_mut().give_up(number);
    mutexes::unlock(me, mutex).inspect_err(|_| give_up())?;
    let woken = if wait::draw_spurious_wake(me) {
        give_up();
        true
    } else {
        wait_for(me, (&me.process.futexes, number), condition.address(), WAITS, limit).is_ok()
    };
    mutexes::lock(me, mutex, None)?;
    if woken { Ok(()) } else { Err(Errno(libc::ETIMEDOUT)) }
}
