//! `clock_gettime`, `gettimeofday`, `time`, `timespec_get`. CPU time clocks are real for native processes, and so is
//! `clock_getres`, which this module does not define.

use std::ffi::{c_int, c_void};
use std::ptr;

use libc::{clockid_t, suseconds_t, time_t, timespec, timeval};

use super::super::hook::{self, Hooks};
use super::errno;
use super::hosting;
use super::real::Real;
use crate::in_original;

pub(super) const NS_PER_S: i64 = 1_000_000_000;

/// C's identifier for calendar time; the `libc` crate does not define it.
const TIME_UTC: c_int = 1;

/// The two clocks of a process. Each simulated libc clock maps to one of them.
#[derive(Clone, Copy)]
pub(super) enum Clock {
    Monotonic,
    Realtime,
}

impl Clock {
    /// Returns `None` for CPU time clocks and device clocks, which the operating system answers.
    pub(super) fn of(id: clockid_t) -> Option<Self> {
        match id {
            // A simulated machine is never suspended, so its time since boot equals the monotonic time.
            libc::CLOCK_MONOTONIC
            | libc::CLOCK_MONOTONIC_RAW
            | libc::CLOCK_MONOTONIC_COARSE
            | libc::CLOCK_BOOTTIME
            | libc::CLOCK_BOOTTIME_ALARM => Some(Self::Monotonic),
            // On a kernel without leap second data, atomic time (`CLOCK_TAI`) has an offset of 0.
            libc::CLOCK_REALTIME | libc::CLOCK_REALTIME_COARSE | libc::CLOCK_REALTIME_ALARM | libc::CLOCK_TAI => {
                Some(Self::Realtime)
            }
            _ => None,
        }
    }

    /// Returns the time in nanoseconds, or 0 when the hook panicked.
    pub(super) fn now_ns(self, hooks: &Hooks) -> i64 {
        let now = match self {
            Self::Monotonic => errno::call_hook(|| i64::try_from((hooks.monotonic_ns)()).unwrap_or(i64::MAX)),
            Self::Realtime => errno::call_hook(hooks.realtime_ns),
        };
        now.unwrap_or(0)
    }

    #[inline]
    fn now(self, hooks: &Hooks) -> timespec {
        if let (Self::Monotonic, Some(hosting)) = (self, hooks.hosting)
            && let Some((ns, reads)) = (hosting.monotonic_ns)()
        {
            let now = split(i64::try_from(ns).unwrap_or(i64::MAX));
            hosting::show(now, reads);
            return now;
        }
        split(self.now_ns(hooks))
    }
}

/// Splits nanoseconds into seconds and the remaining nanoseconds.
fn split(ns: i64) -> timespec {
    timespec { tv_sec: ns.div_euclid(NS_PER_S), tv_nsec: ns.rem_euclid(NS_PER_S) }
}

type ClockGettime = unsafe extern "C" fn(clockid_t, *mut timespec) -> c_int;
// SAFETY: `ClockGettime` is the C signature of `clock_gettime`.
static CLOCK_GETTIME: Real<ClockGettime> = unsafe { Real::new(c"clock_gettime") };

/// # Safety
/// Same as for libc's function.
#[unsafe(no_mangle)]
pub(super) unsafe extern "C" fn clock_gettime(id: clockid_t, into: *mut timespec) -> c_int {
    in_original!(clock_gettime(id, into): ClockGettime);
    // Fast path for the clock that async runtimes read several times per message.
    if id == libc::CLOCK_MONOTONIC
        && !into.is_null()
        && hook::current().is_some()
        && let Some(now) = hosting::shown()
    {
        // SAFETY: `into` is not null, and the caller passes room for a `timespec`.
        unsafe { into.write(now) };
        return 0;
    }
    if let Some(hooks) = hook::current()
        && let Some(clock) = Clock::of(id)
    {
        if into.is_null() {
            return errno::fail(libc::EFAULT);
        }
        // SAFETY: null was rejected above, and the caller passes room for a `timespec`.
        unsafe { into.write(clock.now(hooks)) };
        return 0;
    }
    if let Some(hosting) = hook::current().and_then(|hooks| hooks.hosting) {
        // An unmodified program has no other clocks. The real function would make a system call, which leads back here.
        let Some(ns) = (hosting.cpu_ns)(id) else { return errno::fail(libc::EINVAL) };
        if into.is_null() {
            return errno::fail(libc::EFAULT);
        }
        // SAFETY: `into` is not null, and the caller of `clock_gettime` passes room for a `timespec`.
        unsafe { into.write(timespec { tv_sec: ns / NS_PER_S, tv_nsec: ns % NS_PER_S }) };
        return 0;
    }
    let Some(real) = CLOCK_GETTIME.get() else { return -1 };
    // SAFETY: glibc's `clock_gettime` gets the caller's own arguments, and has the same contract.
    unsafe { real(id, into) }
}

type Gettimeofday = unsafe extern "C" fn(*mut timeval, *mut c_void) -> c_int;
// SAFETY: `Gettimeofday` is the C signature of `gettimeofday`.
static GETTIMEOFDAY: Real<Gettimeofday> = unsafe { Real::new(c"gettimeofday") };

/// # Safety
/// Same as for libc's function.
#[unsafe(no_mangle)]
pub(super) unsafe extern "C" fn gettimeofday(into: *mut timeval, zone: *mut c_void) -> c_int {
    in_original!(gettimeofday(into, zone): Gettimeofday);
    if let Some(hooks) = hook::current() {
        let now = Clock::Realtime.now(hooks);
        if !into.is_null() {
            let now = timeval { tv_sec: now.tv_sec, tv_usec: (now.tv_nsec / 1_000) as suseconds_t };
            // SAFETY: the pointer is not null, so the caller passes room for a `timeval`.
            unsafe { into.write(now) };
        }
        if !zone.is_null() {
            // SAFETY: the pointer is not null, and `struct timezone` is two ints. glibc sets both to 0 as well.
            unsafe { zone.cast::<[c_int; 2]>().write([0, 0]) };
        }
        return 0;
    }
    let Some(real) = GETTIMEOFDAY.get() else { return -1 };
    // SAFETY: glibc's `gettimeofday` gets the caller's own arguments, and has the same contract.
    unsafe { real(into, zone) }
}

type Time = unsafe extern "C" fn(*mut time_t) -> time_t;
// SAFETY: `Time` is the C signature of `time`.
static TIME: Real<Time> = unsafe { Real::new(c"time") };

/// # Safety
/// Same as for libc's function.
#[unsafe(no_mangle)]
pub(super) unsafe extern "C" fn time(into: *mut time_t) -> time_t {
    in_original!(time(into): Time);
    if let Some(hooks) = hook::current() {
        let now = Clock::Realtime.now(hooks).tv_sec;
        if !into.is_null() {
            // SAFETY: the pointer is not null, so the caller passes room for a `time_t`.
            unsafe { into.write(now) };
        }
        return now;
    }
    let Some(real) = TIME.get() else { return -1 };
    // SAFETY: glibc's `time` gets the caller's own arguments, and has the same contract.
    unsafe { real(into) }
}

type TimespecGet = unsafe extern "C" fn(*mut timespec, c_int) -> c_int;
// SAFETY: `TimespecGet` is the C signature of `timespec_get`.
static TIMESPEC_GET: Real<TimespecGet> = unsafe { Real::new(c"timespec_get") };

/// Defined because glibc's own version bypasses `clock_gettime`. Returns 0 for an unsupported time base.
///
/// # Safety
/// Same as for libc's function.
#[unsafe(no_mangle)]
pub(super) unsafe extern "C" fn timespec_get(into: *mut timespec, base: c_int) -> c_int {
    in_original!(timespec_get(into, base): TimespecGet);
    if let Some(hooks) = hook::current()
        && base == TIME_UTC
    {
        // SAFETY: C requires room for a `timespec` here, and allows no null pointer.
        unsafe { ptr::write(into, Clock::Realtime.now(hooks)) };
        return base;
    }
    let Some(real) = TIMESPEC_GET.get() else { return 0 };
    // SAFETY: glibc's `timespec_get` gets the caller's own arguments, and has the same contract.
    unsafe { real(into, base) }
}

#[cfg(test)]
mod tests;
