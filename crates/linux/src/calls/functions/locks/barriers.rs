//! `pthread_barrier_wait`. The simulation counts the threads that have arrived. The number of threads to wait for is in
//! glibc's memory, where `pthread_barrier_init` wrote it.

use std::ffi::c_int;

use libc::pthread_barrier_t;

use super::layout::BARRIER_COUNT;
use super::{field, wait_at, wake_at};
use crate::errno::Errno;
use crate::memory::Ptr;
use crate::thread::Thread;
use crate::wait;

const WAITS: &str = "the others at a barrier (pthread_barrier_wait)";

/// Waits until all threads have arrived. The last one gets `PTHREAD_BARRIER_SERIAL_THREAD`.
pub(in crate::calls) fn pthread_barrier_wait(me: &Thread, barrier: Ptr<pthread_barrier_t>) -> Result<c_int, Errno> {
    wait::interleave(me);
    let (at, expected) = (barrier.address(), field(me, barrier, BARRIER_COUNT)?.cast_unsigned());
    let arrived = me.process.barriers.borrow_mut().remove(&at).unwrap_or(0) + 1;
    if arrived >= expected {
        wake_at(me, at, usize::MAX);
        return Ok(libc::PTHREAD_BARRIER_SERIAL_THREAD);
    }
    me.process.barriers.borrow_mut().insert(at, arrived);
    wait_at(me, at, WAITS, None);
    Ok(0)
}
