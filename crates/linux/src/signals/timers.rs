//! Timers that send a signal: that of `alarm` and `setitimer`, and those of `timer_create`.
//!
//! A timer that is set is a task, which sleeps on the monotonic clock. So a step of the wall clock does not move it.

use std::cell::{Cell, RefCell};
use std::ffi::c_int;
use std::rc::Rc;
use std::time::Duration;

use libc::pid_t;
use tumult_runtime::task::{Builder, JoinHandle};
use tumult_runtime::time::sleep;

use super::Origin;
use crate::process::Process;

/// The shortest interval of a timer. A real process would not handle its signals any faster.
const INTERVAL_MIN: Duration = Duration::from_micros(10);

/// The effect of an expiration.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Notice {
    /// The signal, or 0 for none.
    pub(crate) signal: c_int,
    /// The only thread that may get the signal.
    pub(crate) thread: Option<pid_t>,
    pub(crate) origin: Origin,
}

/// The time until the next expiration, which is zero if the timer is not set, and the interval.
pub(crate) type Setting = (Duration, Duration);

pub(crate) struct Timer {
    notice: Notice,
    /// Whether its absolute times are those of the wall clock.
    pub(crate) is_of_wall_clock: bool,
    /// The time of the monotonic clock at the next expiration.
    next_ns: Cell<Option<i64>>,
    interval: Cell<Duration>,
    task: Cell<Option<JoinHandle<()>>>,
}

impl Timer {
    pub(crate) fn new(notice: Notice, is_of_wall_clock: bool) -> Rc<Self> {
        let (next_ns, interval, task) = Default::default();
        Rc::new(Self { notice, is_of_wall_clock, next_ns, interval, task })
    }

    pub(crate) fn get(&self, process: &Process) -> Setting {
        // A timer that expires at this instant is still set, and zero would mean that it is not.
        let left_ns = self.next_ns.get().map_or(0, |next_ns| (next_ns - process.uptime_ns()).max(1));
        (Duration::from_nanos(left_ns.cast_unsigned()), self.interval.get())
    }

    pub(crate) fn set(self: &Rc<Self>, process: &Rc<Process>, (first, interval): Setting) {
        self.cancel();
        if !first.is_zero() {
            self.interval.set(interval);
            self.expire_after(process, first);
            self.task.set(Some(Builder::new().name("timer").spawn(Rc::clone(self).run(Rc::clone(process)))));
        }
    }

    fn cancel(&self) {
        self.task.take().inspect(JoinHandle::abort);
        self.next_ns.take();
        self.interval.take();
    }

    fn expire_after(&self, process: &Process, span: Duration) {
        self.next_ns.set(Some(process.uptime_ns().saturating_add_unsigned(tumult_base::nanos(span))));
    }

    async fn run(self: Rc<Self>, process: Rc<Process>) {
        while self.next_ns.get().is_some() {
            sleep(self.get(&process).0).await;
            match self.interval.get() {
                Duration::ZERO => self.next_ns.set(None),
                interval => self.expire_after(&process, interval.max(INTERVAL_MIN)),
            }
            match self.notice {
                Notice { signal: 0, .. } => {}
                Notice { signal, thread: None, origin } => super::post(&process, signal, origin),
                Notice { signal, thread: Some(tid), origin } => {
                    process.thread_with_id(tid).inspect(|thread| super::post_to(thread, signal, origin));
                }
            }
        }
    }
}

/// The timers of a process. A child inherits none.
#[derive(Default)]
pub(crate) struct Timers {
    alarm: std::cell::OnceCell<Rc<Timer>>,
    /// Those of `timer_create`, by their ID.
    pub(crate) created: RefCell<Vec<Option<Rc<Timer>>>>,
}

impl Timers {
    /// Returns the timer of `alarm` and `setitimer`.
    pub(crate) fn alarm(&self) -> &Rc<Timer> {
        let origin = Origin { code: libc::SI_KERNEL, id: 0, value: 0, call: "a timer" };
        self.alarm.get_or_init(|| Timer::new(Notice { signal: libc::SIGALRM, thread: None, origin }, false))
    }

    pub(crate) fn delete_created(&self) {
        self.created.take().iter().flatten().for_each(|timer| timer.cancel());
    }

    pub(crate) fn delete_all(&self) {
        self.delete_created();
        self.alarm.get().inspect(|timer| timer.cancel());
    }
}
