//! `nanosleep`, `clock_nanosleep`, `usleep`, `sleep`: simulated code never really sleeps. The hook handles the sleep,
//! and the call returns immediately, as after a full sleep. glibc's `usleep` and `sleep` do not call its exported
//! `nanosleep`, so each function is defined here.

use std::ffi::{c_int, c_uint};

use libc::{clockid_t, timespec};

use super::super::hook;
use super::clock::{Clock, NS_PER_S};
use super::errno;
use super::real::Real;
use crate::in_original;

type Nanosleep = unsafe extern "C" fn(*const timespec, *mut timespec) -> c_int;
// SAFETY: `Nanosleep` is the C signature of `nanosleep`.
static NANOSLEEP: Real<Nanosleep> = unsafe { Real::new(c"nanosleep") };

/// # Safety
/// Same as for libc's function.
#[unsafe(no_mangle)]
pub(super) unsafe extern "C" fn nanosleep(request: *const timespec, rest: *mut timespec) -> c_int {
    in_original!(nanosleep(request, rest): Nanosleep);
    if let Some(hooks) = hook::current() {
        // SAFETY: the caller of `nanosleep` passes a `timespec` or null.
        return match unsafe { ns_of(request) } {
            Ok(ns) => {
                errno::preserved(|| hook::block(hooks, ns.cast_unsigned(), "nanosleep"));
                0
            }
            Err(error) => errno::fail(error),
        };
    }
    let Some(real) = NANOSLEEP.get() else { return -1 };
    // SAFETY: glibc's `nanosleep` gets the caller's own arguments, and has the same contract.
    unsafe { real(request, rest) }
}

type ClockNanosleep = unsafe extern "C" fn(clockid_t, c_int, *const timespec, *mut timespec) -> c_int;
// SAFETY: `ClockNanosleep` is the C signature of `clock_nanosleep`.
static CLOCK_NANOSLEEP: Real<ClockNanosleep> = unsafe { Real::new(c"clock_nanosleep") };

/// Returns the error number and leaves `errno` unchanged, like libc's function. A sleep on a CPU time clock fails with
/// `ENOTSUP`.
///
/// # Safety
/// Same as for libc's function.
#[unsafe(no_mangle)]
pub(super) unsafe extern "C" fn clock_nanosleep(
    id: clockid_t,
    flags: c_int,
    request: *const timespec,
    rest: *mut timespec,
) -> c_int {
    in_original!(clock_nanosleep(id, flags, request, rest): ClockNanosleep);
    if let Some(hooks) = hook::current() {
        let Some(clock) = Clock::of(id) else { return libc::ENOTSUP };
        // SAFETY: the caller of `clock_nanosleep` passes a `timespec` or null.
        return match unsafe { ns_of(request) } {
            Ok(mut ns) => {
                if let (Clock::Realtime, Some(hosting)) = (clock, hooks.hosting)
                    && flags & libc::TIMER_ABSTIME != 0
                {
                    (hosting.sleep_until)(ns);
                    return 0;
                }
                if flags & libc::TIMER_ABSTIME != 0 {
                    ns = ns.saturating_sub(clock.now_ns(hooks)).max(0);
                }
                errno::preserved(|| hook::block(hooks, ns.cast_unsigned(), "clock_nanosleep"));
                0
            }
            Err(error) => error,
        };
    }
    let Some(real) = CLOCK_NANOSLEEP.get() else { return libc::ENOSYS };
    // SAFETY: glibc's `clock_nanosleep` gets the caller's own arguments, and has the same contract.
    unsafe { real(id, flags, request, rest) }
}

type Usleep = unsafe extern "C" fn(c_uint) -> c_int;
// SAFETY: `Usleep` is the C signature of `usleep`.
static USLEEP: Real<Usleep> = unsafe { Real::new(c"usleep") };

#[unsafe(no_mangle)]
pub(super) extern "C" fn usleep(us: c_uint) -> c_int {
    in_original!(usleep(us): Usleep);
    if let Some(hooks) = hook::current() {
        errno::preserved(|| hook::block(hooks, u64::from(us) * 1_000, "usleep"));
        return 0;
    }
    let Some(real) = USLEEP.get() else { return -1 };
    // SAFETY: `usleep` takes only a number.
    unsafe { real(us) }
}

type Sleep = unsafe extern "C" fn(c_uint) -> c_uint;
// SAFETY: `Sleep` is the C signature of `sleep`.
static SLEEP: Real<Sleep> = unsafe { Real::new(c"sleep") };

#[unsafe(no_mangle)]
pub(super) extern "C" fn sleep(s: c_uint) -> c_uint {
    in_original!(sleep(s): Sleep);
    if let Some(hooks) = hook::current() {
        errno::preserved(|| hook::block(hooks, u64::from(s) * NS_PER_S.cast_unsigned(), "sleep"));
        return 0;
    }
    let Some(real) = SLEEP.get() else { return s };
    // SAFETY: `sleep` takes only a number.
    unsafe { real(s) }
}

/// Converts a time to nanoseconds, which are never negative.
///
/// # Errors
/// The error number, for a time that libc would reject.
///
/// # Safety
/// If `time` is not null, it can be read.
pub(super) unsafe fn ns_of(time: *const timespec) -> Result<i64, c_int> {
    if time.is_null() {
        return Err(libc::EFAULT);
    }
    // SAFETY: `time` is not null, so the caller has made it readable.
    let time = unsafe { time.read() };
    if time.tv_sec < 0 || !(0..NS_PER_S).contains(&time.tv_nsec) {
        return Err(libc::EINVAL);
    }
    Ok(time.tv_sec.saturating_mul(NS_PER_S).saturating_add(time.tv_nsec))
}

#[cfg(test)]
mod tests;
