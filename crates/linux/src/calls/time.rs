//! Clocks, sleeps and random bytes, and the conversion of timeouts.
//!
//! Native processes have these calls too, so `tumult_interpose` defines their libc functions. The handlers here call
//! these with memory of the simulator, and therefore run as code of the program.

use std::ffi::{c_int, c_uint};
use std::ptr;
use std::time::Duration;

use libc::{clockid_t, timespec, timeval};
use tumult_interpose::errno;

use crate::errno::Errno;
use crate::memory::{Ptr, zeroed};
use crate::thread::Thread;

const NS_PER_S: i64 = 1_000_000_000;

pub(super) fn clock_gettime(me: &Thread, clock: clockid_t, into: Ptr<timespec>) -> Result<(), Errno> {
    into.write(me, now(clock)?)
}

/// Returns the calendar time. `zone` is two numbers, which are always 0.
pub(super) fn gettimeofday(me: &Thread, into: Ptr<timeval>, zone: Ptr<[c_int; 2]>) -> Result<(), Errno> {
    let now = now(libc::CLOCK_REALTIME)?;
    into.write_optional(me, timeval { tv_sec: now.tv_sec, tv_usec: now.tv_nsec / 1_000 })?;
    zone.write_optional(me, [0, 0])
}

pub(super) fn time(me: &Thread, into: Ptr<i64>) -> Result<i64, Errno> {
    let seconds = now(libc::CLOCK_REALTIME)?.tv_sec;
    into.write_optional(me, seconds).map(|()| seconds)
}

/// Sleeps for a span. A signal interrupts only the sleep of an executable.
pub(super) fn nanosleep(me: &Thread, span: Ptr<timespec>, rest: Ptr<timespec>) -> Result<(), Errno> {
    if me.process.remote.is_some() {
        return clock_nanosleep(me, libc::CLOCK_MONOTONIC, 0, span, rest);
    }
    let span = span.read(me)?;
    // SAFETY: the span is a local variable, and the remaining time is optional.
    if unsafe { libc::nanosleep(&raw const span, ptr::null_mut()) } == 0 { Ok(()) } else { Err(Errno(errno::get())) }
}

pub(super) fn clock_nanosleep(
    me: &Thread,
    clock: clockid_t,
    flags: c_int,
    time: Ptr<timespec>,
    rest: Ptr<timespec>,
) -> Result<(), Errno> {
    if me.process.remote.is_some() {
        return tumult_interpose::outside(|| super::remote::clock_nanosleep(me, clock, flags, time, rest));
    }
    let time = time.read(me)?;
    // SAFETY: the time is a local variable, and the remaining time is optional.
    Errno::check(unsafe { libc::clock_nanosleep(clock, flags, &raw const time, ptr::null_mut()) })
}

/// Describes the wall clock as synchronised. No process may adjust it.
pub(super) fn adjtimex(me: &Thread, at: Ptr<libc::timex>) -> Result<c_int, Errno> {
    if ![0, libc::ADJ_OFFSET_SS_READ].contains(&at.read(me)?.modes) {
        return Err(Errno::refused(libc::EPERM, "`adjtimex` to adjust the clock"));
    }
    let (mut state, ns) = (zeroed::<libc::timex>(), me.process.realtime_ns());
    state.time = timeval { tv_sec: ns.div_euclid(NS_PER_S), tv_usec: ns.rem_euclid(NS_PER_S) / 1_000 };
    (state.precision, state.tick) = (1, 10_000);
    at.write(me, state).map(|()| libc::TIME_OK)
}

pub(super) fn clock_adjtime(me: &Thread, clock: clockid_t, at: Ptr<libc::timex>) -> Result<c_int, Errno> {
    if clock == libc::CLOCK_REALTIME { adjtimex(me, at) } else { Err(Errno(libc::EOPNOTSUPP)) }
}

pub(super) fn getrandom(me: &Thread, into: Ptr<u8>, len: usize, flags: c_uint) -> Result<usize, Errno> {
    into.fill(me, len, |room| {
        // SAFETY: the pointer and the length are those of one slice.
        let filled = unsafe { libc::getrandom(room.as_mut_ptr().cast(), room.len(), flags) };
        let filled = usize::try_from(filled).map_err(|_| Errno(errno::get()))?;
        crate::steps::on_random(&mut room[..filled]);
        Ok(filled)
    })
}

fn now(clock: clockid_t) -> Result<timespec, Errno> {
    let mut now = zeroed();
    // SAFETY: the result is a local variable.
    if unsafe { libc::clock_gettime(clock, &raw mut now) } == 0 { Ok(now) } else { Err(Errno(errno::get())) }
}

/// Reads a timeout. Null means no limit.
pub(super) fn timeout(me: &Thread, at: Ptr<timespec>) -> Result<Option<Duration>, Errno> {
    let Some(time) = at.read_optional(me)? else { return Ok(None) };
    Ok(Some(Duration::from_nanos(nanoseconds(time)?.cast_unsigned())))
}

/// Converts a timeout in milliseconds. A negative one means no limit.
pub(super) fn timeout_of_millis(millis: c_int) -> Option<Duration> {
    u64::try_from(millis).ok().map(Duration::from_millis)
}

/// Converts a time to nanoseconds. Fails with EINVAL if it is negative or malformed.
pub(super) fn nanoseconds(time: timespec) -> Result<i64, Errno> {
    if time.tv_sec < 0 || !(0..NS_PER_S).contains(&time.tv_nsec) {
        return Err(Errno(libc::EINVAL));
    }
    Ok(time.tv_sec.saturating_mul(NS_PER_S).saturating_add(time.tv_nsec))
}

pub(super) fn timespec_of(span: Duration) -> timespec {
    timespec { tv_sec: span.as_secs().cast_signed(), tv_nsec: span.subsec_nanos().into() }
}
