//! `pthread_barrier_wait`. The simulation counts the threads that have arrived. The number of threads to wait for is in
//! glibc's memory, where `pthread_barrier_init` wrote it.

use std::ffi::c_int;

use libc::pthread_barrier_t;

use super::{wait_at, wake_at};
use crate::calls::libc_calls;
use crate::errno::Errno;
use crate::wait;

const WAITS: &str = "the others at a barrier (pthread_barrier_wait)";

/// Index of the word in glibc's barrier that contains the number of threads to wait for.
const COUNT: usize = 2;

libc_calls! {
    /// Waits until all threads have arrived. The last one gets `PTHREAD_BARRIER_SERIAL_THREAD`.
    fn pthread_barrier_wait(barrier: *mut pthread_barrier_t) -> c_int = |me| {
        wait::interleave(me);
        let at = barrier as usize;
        // SAFETY: libc's contract; the barrier contains this word.
        let wanted = unsafe { barrier.cast::<u32>().add(COUNT).read() };
        let all = {
            let mut barriers = me.life.barriers.borrow_mut();
            let come = barriers.entry(at).or_insert(0);
            *come += 1;
            let all = *come >= wanted;
            if all {
                barriers.remove(&at);
            }
            all
        };
        if all {
            wake_at(me, at, usize::MAX);
            return Ok::<_, Errno>(libc::PTHREAD_BARRIER_SERIAL_THREAD);
        }
        wait_at(me, at, WAITS, None);
        Ok(0)
    };
}
