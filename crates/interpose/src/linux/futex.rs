//! Futex waits with a timeout, on which `park_timeout`, `Condvar::wait_timeout` and `recv_timeout` are based.
//!
//! Their deadline was computed from a simulated clock. The kernel uses its own clock, so it would return immediately or
//! after days. Such a wait is a sleep that another thread may end early. While the thread that runs the simulation
//! waits, no simulated code can wake it, so the wait is treated as a plain sleep. Waits without a timeout are real,
//! because simulated code shares locks with threads outside the simulation, for example that of standard output.

use std::ffi::{c_int, c_long};
use std::sync::atomic::{AtomicU32, Ordering};

use libc::timespec;

use super::super::hook::{self, Hooks};
use super::clock::Clock;
use super::errno;
use super::sleep::ns_of;

const CALL: &str = "futex (park_timeout, wait_timeout, recv_timeout)";

/// Simulates a wait with a timeout. Returns `None` for every other operation, which the kernel must handle.
///
/// # Safety
/// Same as for the system call.
pub(super) unsafe fn wait(
    hooks: &Hooks,
    word: *const AtomicU32,
    operation: c_int,
    expected: u32,
    timeout: *const timespec,
) -> Option<c_long> {
    let command = operation & !(libc::FUTEX_PRIVATE_FLAG | libc::FUTEX_CLOCK_REALTIME);
    let absolute = match command {
        libc::FUTEX_WAIT => false,
        libc::FUTEX_WAIT_BITSET => true,
        _ => return None,
    };
    // The kernel returns its own errors for these.
    if word.is_null() || !word.is_aligned() || timeout.is_null() {
        return None;
    }
    // SAFETY: the word of a futex is readable, and null and misaligned pointers were excluded above.
    let found = unsafe { &*word }.load(Ordering::SeqCst);
    if found != expected {
        return Some(errno::fail(libc::EAGAIN));
    }
    // SAFETY: the caller of a futex wait passes a `timespec` or null as the timeout.
    let ns = match unsafe { ns_of(timeout) } {
        Ok(ns) if absolute => {
            let realtime = operation & libc::FUTEX_CLOCK_REALTIME != 0;
            let clock = if realtime { Clock::Realtime } else { Clock::Monotonic };
            ns.saturating_sub(clock.now_ns(hooks)).max(0)
        }
        Ok(ns) => ns,
        Err(error) => return Some(errno::fail(error)),
    };
    hook::block(hooks, ns.cast_unsigned(), CALL);
    Some(errno::fail(libc::ETIMEDOUT))
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc::{RecvTimeoutError, channel};
    use std::sync::{Condvar, Mutex};
    use std::thread;
    use std::time::Duration;

    use super::super::super::testing::{set_monotonic, simulated, take_sleeps};
    use super::CALL;

    const LONG: Duration = Duration::from_hours(24);
    const LONG_NS: u64 = 86_400 * 1_000_000_000;

    /// With the real kernel, each of these would wait for days or not at all.
    #[test]
    fn waits_with_a_timeout_are_sleeps_inside() {
        for start in [0, 1 << 60] {
            set_monotonic(start);
            simulated(|| {
                thread::park_timeout(LONG);
                assert_eq!(take_sleeps(), [(LONG_NS, CALL)]);
                let (lock, condition) = (Mutex::new(()), Condvar::new());
                assert!(condition.wait_timeout(lock.lock().unwrap(), LONG).unwrap().1.timed_out());
                assert_eq!(take_sleeps(), [(LONG_NS, CALL)]);
                let (_sender, receiver) = channel::<()>();
                assert_eq!(receiver.recv_timeout(LONG), Err(RecvTimeoutError::Timeout));
                assert_eq!(take_sleeps(), [(LONG_NS, CALL)]);
            });
        }
    }

    #[test]
    fn wait_that_returns_immediately_is_no_sleep() {
        simulated(|| {
            thread::current().unpark();
            thread::park_timeout(LONG);
            assert_eq!(take_sleeps(), []);
        });
    }

    /// A wait for a thread outside of the simulation ends when that thread wakes it, in simulated code and elsewhere.
    #[test]
    fn waits_without_a_timeout_are_real() {
        let wait = || {
            let (sender, receiver) = channel();
            let waiting = thread::current();
            let other = thread::spawn(move || {
                waiting.unpark();
                sender.send(7)
            });
            thread::park();
            assert_eq!(receiver.recv(), Ok(7));
            other.join().unwrap().unwrap();
        };
        simulated(wait);
        wait();
    }

    #[test]
    fn waits_with_a_timeout_are_real_outside() {
        let (sender, receiver) = channel();
        let other = thread::spawn(move || sender.send(7));
        assert_eq!(receiver.recv_timeout(LONG), Ok(7));
        other.join().unwrap().unwrap();
        assert_eq!(take_sleeps(), []);
    }
}
