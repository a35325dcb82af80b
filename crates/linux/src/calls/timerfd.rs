//! `timerfd_create`, `timerfd_settime`, `timerfd_gettime`.

use std::ffi::c_int;
use std::rc::Rc;
use std::time::Duration;

use libc::{clockid_t, itimerspec};

use super::time::{nanoseconds, timespec_of};
use crate::errno::Errno;
use crate::memory::Ptr;
use crate::objects::timerfd::{TimerClock, TimerFd};
use crate::thread::Thread;

/// Creates a timer on a clock of the process. The timer is not set yet.
pub(super) fn timerfd_create(me: &Thread, clock: clockid_t, flags: c_int) -> Result<c_int, Errno> {
    let clock = match clock {
        libc::CLOCK_MONOTONIC | libc::CLOCK_BOOTTIME => TimerClock::Monotonic,
        libc::CLOCK_REALTIME => TimerClock::Realtime,
        // Alarm clocks can wake a sleeping machine, which requires a privilege that the program does not have.
        libc::CLOCK_REALTIME_ALARM | libc::CLOCK_BOOTTIME_ALARM => {
            return Err(Errno::refused(libc::EPERM, "a timerfd with an alarm clock"));
        }
        _ => return Err(Errno(libc::EINVAL)),
    };
    if flags & !(libc::TFD_CLOEXEC | libc::TFD_NONBLOCK) != 0 {
        return Err(Errno(libc::EINVAL));
    }
    me.process.install(Rc::new(TimerFd::new(clock)), libc::O_RDWR | flags)
}

/// Sets the timer, and returns its previous setting. `TFD_TIMER_CANCEL_ON_SET` is accepted and ignored.
pub(super) fn timerfd_settime(
    me: &Thread,
    fd: c_int,
    flags: c_int,
    to: Ptr<itimerspec>,
    before: Ptr<itimerspec>,
) -> Result<(), Errno> {
    let to = to.read(me)?;
    let (value, interval) = (nanoseconds(to.it_value)?, nanoseconds(to.it_interval)?);
    if flags & !(libc::TFD_TIMER_ABSTIME | libc::TFD_TIMER_CANCEL_ON_SET) != 0 {
        return Err(Errno(libc::EINVAL));
    }
    let open = me.process.open_at(fd)?;
    let timer = open.downcast::<TimerFd>(libc::EINVAL)?;
    if !before.is_null() {
        before.write(me, setting(timer))?;
    }
    timer.set(value, flags & libc::TFD_TIMER_ABSTIME != 0, interval);
    Ok(())
}

pub(super) fn timerfd_gettime(me: &Thread, fd: c_int, into: Ptr<itimerspec>) -> Result<(), Errno> {
    into.write(me, setting(me.process.open_at(fd)?.downcast::<TimerFd>(libc::EINVAL)?))
}

fn setting(timer: &TimerFd) -> itimerspec {
    let (left_ns, interval_ns) = timer.get();
    itimerspec {
        it_value: timespec_of(Duration::from_nanos(left_ns)),
        it_interval: timespec_of(Duration::from_nanos(interval_ns)),
    }
}
