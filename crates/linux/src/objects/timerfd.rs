//! A timerfd: a descriptor for a timer on a clock of the process.
//!
//! Its state is computed from the clock at each query. A timer of the run wakes the waiting threads; it is only set
//! while threads wait. If the clock was stepped or slowed down meanwhile, a woken thread checks the clock again. A step
//! of the wall clock wakes the threads that wait for a calendar time.

use std::cell::Cell;
use std::time::Duration;

use crate::errno::Errno;
use crate::object::{Events, Object, WaitMode};
use crate::thread::{Thread, me};
use crate::wait;
use tumult_kernel::task::{SetId, TaskId, Waiter};
use tumult_kernel::time::TimerKey;
use tumult_runtime::runtime;

/// The clock of a timer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum TimerClock {
    Monotonic,
    Realtime,
}

impl TimerClock {
    /// Returns the time of the clock in nanoseconds.
    fn now_ns(self) -> i64 {
        match self {
            // The program does not read the clock here, so this does not count as a read.
            Self::Monotonic => me().map_or(0, |me| me.process.uptime_ns()),
            Self::Realtime => me().map_or(0, |me| me.process.realtime_ns()),
        }
    }
}

/// The expirations of a timer, by its clock.
#[derive(Clone, Copy, Debug, Default)]
struct Setting {
    /// The next expiration; 0 if the timer is not set.
    next_ns: i64,
    /// The interval; 0 if the timer expires only once.
    every_ns: i64,
}

impl Setting {
    /// Returns the number of expirations up to `now_ns`.
    fn expired(self, now_ns: i64) -> u64 {
        match self.next_ns {
            0 => 0,
            next if now_ns < next => 0,
            _ if self.every_ns == 0 => 1,
            next => ((now_ns - next) / self.every_ns).cast_unsigned() + 1,
        }
    }

    /// Returns the setting after a read that returned `expired` expirations.
    fn after(self, expired: u64) -> Self {
        if self.every_ns == 0 {
            return Self::default();
        }
        let passed = self.every_ns.saturating_mul(expired.cast_signed());
        Self { next_ns: self.next_ns.saturating_add(passed), ..self }
    }

    /// Returns the time until the next expiration, without regard to past ones. Returns `None` if there is none.
    fn left_ns(self, now_ns: i64) -> Option<u64> {
        let next = match self.expired(now_ns) {
            0 => self,
            n => self.after(n),
        };
        (next.next_ns != 0).then(|| (next.next_ns - now_ns).max(0).cast_unsigned())
    }
}

/// A timerfd.
#[derive(Debug)]
pub(crate) struct TimerFd {
    clock: TimerClock,
    setting: Cell<Setting>,
    /// The tasks that wait for the timer. The only interest in the set is `alarm`, which the timer of the run triggers.
    waiting: SetId,
    alarm: TaskId,
    timer: Cell<Option<TimerKey>>,
}

impl TimerFd {
    pub(crate) fn new(clock: TimerClock) -> Self {
        let (waiting, alarm) = runtime::with(|w| {
            let interests = &mut w.core.tasks.interests;
            let set = interests.open();
            (set, interests.add(set, 0))
        });
        Self { clock, setting: Cell::default(), waiting, alarm, timer: Cell::new(None) }
    }

    /// Sets the timer to `value_ns` of its clock if `absolute`, otherwise to `value_ns` from now; 0 disables it. The
    /// timer then expires again every `every_ns`.
    pub(crate) fn set(&self, value_ns: i64, absolute: bool, every_ns: i64) {
        let next_ns = match value_ns {
            0 => 0,
            at if absolute => at,
            span => self.clock.now_ns().saturating_add(span),
        };
        self.setting.set(Setting { next_ns, every_ns });
        self.cancel();
        // Waiting threads check the timer again, and set the timer of the run anew.
        runtime::with(|w| w.core.tasks.wake(self.alarm));
    }

    /// Returns the time until the next expiration, or 0 if there is none, and the interval.
    pub(crate) fn get(&self) -> (u64, u64) {
        let setting = self.setting.get();
        let left = setting.left_ns(self.clock.now_ns());
        // A timer that expires at this instant is still set, and 0 would mean that it is not.
        (left.map_or(0, |left| left.max(1)), setting.every_ns.cast_unsigned())
    }

    fn take(&self) -> Option<u64> {
        let expired = self.setting.get().expired(self.clock.now_ns());
        if expired == 0 {
            return None;
        }
        self.setting.set(self.setting.get().after(expired));
        // Threads that wait without having checked the timer must be woken at the next expiration.
        self.arm();
        Some(expired)
    }

    /// Sets the timer of the run, unless it is running.
    fn arm(&self) {
        let (setting, now) = (self.setting.get(), self.clock.now_ns());
        // As on Linux, an expired timer does not wake threads again until it is read.
        let left = setting.left_ns(now).filter(|_| setting.expired(now) == 0);
        let timer = runtime::with(|w| {
            let fired = w.core.tasks.interests.next(self.waiting).is_some();
            match self.timer.take().filter(|_| !fired) {
                None => left.map(|left| {
                    let at = w.now() + w.to_virtual(Duration::from_nanos(left));
                    w.core.set_timer(at, Some(Waiter::Task(self.alarm)))
                }),
                running => running,
            }
        });
        self.timer.set(timer);
        if let (TimerClock::Realtime, Some(me)) = (self.clock, me()) {
            me.process.watch_clock(Waiter::Task(self.alarm));
        }
    }

    fn cancel(&self) {
        if let Some(timer) = self.timer.take() {
            runtime::with(|w| w.core.timers.cancel(timer));
        }
    }
}

impl Object for TimerFd {
    fn what(&self) -> &'static str {
        "a timerfd"
    }

    fn read(&self, me: &Thread, into: &mut [u8], how: WaitMode) -> Result<usize, Errno> {
        let into = into.first_chunk_mut().ok_or(Errno(libc::EINVAL))?;
        let expired = wait::attempt_or_wait(me, "a timerfd", how, |me| {
            self.take().or_else(|| {
                self.watch(&mut || me.waiter());
                None
            })
        })?;
        *into = expired.to_ne_bytes();
        Ok(size_of::<u64>())
    }

    fn has_message_boundaries(&self) -> bool {
        true
    }

    fn ready(&self) -> Events {
        let expired = self.setting.get().expired(self.clock.now_ns());
        Events::default().with(Events::IN, expired > 0)
    }

    fn watch(&self, waiter: &mut dyn FnMut() -> Waiter) {
        self.arm();
        if let Waiter::Task(id) = waiter() {
            runtime::with(|w| w.core.tasks.interests.wait(self.waiting, id));
        }
    }

    fn close(&self) {
        self.cancel();
        runtime::with(|w| {
            w.core.tasks.interests.remove(self.alarm);
            w.core.tasks.interests.close(self.waiting);
        });
    }
}
