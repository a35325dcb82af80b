//! Hosted threads: pthreads that the run's kernel thread executes.
//!
//! A hosted thread starts like every pthread, but immediately leaves its stack and stays parked ([`handover::park`]).
//! From then on the run's own kernel thread resumes it, and the hosted thread switches back when it waits
//! ([`handover::give`]). Thread-locals, panics and `errno` belong to the hosted thread. To end, its own kernel thread
//! takes the stack back and exits like any pthread, after all destructors of thread-locals have run ([`pthread`]). Most
//! threads of an isolated run have no kernel thread at all ([`spares`]).
//!
//! When a process is killed, the stacks and thread-locals of its threads stay as they are and no destructor runs, as
//! with a real kill; only the kernel threads end. This memory is never freed, because statics that all processes of the
//! program share may point into it. That is one reason to run each simulation in an OS process of its own. [`stacks`]
//! keeps the memory small.

mod context;
mod handover;
mod pthread;
pub(super) mod spares;
mod stacks;
mod turn;

use std::any::Any;
use std::backtrace::Backtrace;
use std::cell::{Cell, OnceCell, RefCell};
use std::ffi::{CStr, c_void};
use std::rc::Rc;

use self::pthread::Origin;
use super::busy::{self, Polling};
use super::machine::Machine;
use super::ordinary;
use super::process::Process;
use super::races::{self, Watch};
use super::signals::{self, ThreadSignals};
use super::stalls;
use super::watchdog::{self, Turns};
use tumult_base::{Counter, Site, Time};
use tumult_interpose::{self as interpose, RobustList, fork::snapshot, hosting};
use tumult_kernel::task::{TaskId, Waiter};
use tumult_runtime::runtime::{self, Caught, Run};
use tumult_runtime::task::spawn_in;

pub(crate) use context::Context;
pub(crate) use handover::is_by_futex;
pub(crate) use stacks::GUARD;
pub use turn::start_main;
pub(crate) use turn::start_process;

/// The function that a thread runs.
pub(crate) type Entry = Box<dyn FnOnce() -> *mut c_void>;

/// The state of a hosted thread.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum State {
    /// The thread has not run yet.
    New,
    Running,
    Waiting,
    /// The process function has returned; the thread is not resumed again.
    Returned,
    /// The thread has finished, and its own kernel thread must end it.
    Leaving,
    Gone,
}

/// A hosted thread.
pub(crate) struct Thread {
    context: Context,
    /// The context of the kernel thread that resumed it, to switch back to.
    carrier: Cell<*const Context>,
    pub(crate) process: Rc<Process>,
    /// Number within the process; the main thread is 0.
    pub(crate) number: u32,
    /// The ID that programs see. A thread that replaces the program gets that of the process.
    pub(crate) tid: Cell<libc::pid_t>,
    task: Cell<Option<TaskId>>,
    real: Cell<libc::pthread_t>,
    origin: Cell<Origin>,
    /// The [generation](snapshot::generation) of the process that has its kernel thread.
    generation: u32,
    robust: Cell<RobustList>,
    state: Cell<State>,
    /// The ID of its own kernel thread, which glibc stores in locks.
    pub(crate) real_tid: Cell<i32>,
    /// The address at which the thread waits; 0 when it does not wait at an address.
    pub(crate) waits_at: Cell<usize>,
    /// The name that `pthread_setname_np` has set.
    pub(crate) name: RefCell<String>,
    /// Looks into the thread of an executable for which this one stands.
    pub(crate) inspector: RefCell<Option<Box<dyn crate::inspection::Inspector>>>,
    /// The reason of the current wait, for reports.
    waits_for: Cell<&'static str>,
    entry: Cell<Option<Entry>>,
    /// The panic of the process function.
    panic: RefCell<Option<(Box<dyn Any + Send>, Caught)>>,
    /// The return value, once the thread has ended.
    result: Cell<*mut c_void>,
    /// Waiters for the end of the thread.
    joiners: RefCell<Vec<Waiter>>,
    pub(crate) detached: Cell<bool>,
    /// The watchdog's record of the kernel thread that runs it.
    watched: OnceCell<&'static Turns>,
    /// Whether a backtrace is requested, and the backtrace.
    wants_backtrace: Cell<bool>,
    backtrace: RefCell<Option<Backtrace>>,
    /// The source of random numbers for its choices, and how many it has made.
    pub(crate) choices: Cell<Counter>,
    chosen: Cell<u64>,
    allocations: Cell<u64>,
    pub(crate) signals: ThreadSignals,
    pub(crate) alternate_stack: Cell<Option<libc::stack_t>>,
    /// The instant of the last yield, and the number of yields at that instant.
    yields: Cell<(Time, u32)>,
    /// Number of times that it has yielded.
    pub(crate) turns: Cell<u64>,
    pub(crate) polling: Cell<Polling>,
    /// Whether it waits for a core.
    pub(crate) is_late: Cell<bool>,
    pub(crate) calls: stalls::Calls,
    /// Whether it has read from a socket pair since its last wait. It may then be about to forward a signal
    /// notification.
    pub(crate) has_read_pair: Cell<bool>,
    /// Whether it has begun a snapshot assertion, and has made no other call since.
    pub(crate) may_be_in_insta: Cell<bool>,
    pub(crate) watch: Watch,
}

thread_local! {
    // Constant and without a destructor, as it is read at any point in the lifetime of a thread.
    static ME: Cell<*const Thread> = const { Cell::new(std::ptr::null()) };
}

/// Returns the current hosted thread while it runs code of the user, not of the simulator.
#[inline]
pub(crate) fn simulated() -> Option<&'static Thread> {
    if hosting::is_current() { me() } else { None }
}

/// Returns the current hosted thread.
#[inline]
pub(crate) fn me() -> Option<&'static Thread> {
    // SAFETY: `trampoline` stores the pointer on this very thread. The thread's incarnation owns the `Thread` and
    // exists until the thread has run for the last time, and no caller keeps the reference longer than one call.
    unsafe { ME.get().as_ref() }
}

impl Thread {
    /// Starts a thread that runs `entry`, as a task of `process`. `attributes` are those of
    /// `pthread_create`.
    ///
    /// # Errors
    /// The error number of `pthread_create`.
    pub(crate) fn spawn(
        process: &Rc<Process>,
        entry: Entry,
        attributes: *const libc::pthread_attr_t,
    ) -> Result<Rc<Self>, i32> {
        crate::calls::limits::check_room_for_thread(process)?;
        let thread = Self::new(process, entry);
        thread.begin(attributes)?;
        process.add(&thread);
        me().inspect(|parent| races::note_start(parent, &thread));
        spawn_in(runtime::current(), process.id, "thread", None, Box::pin(turn::Turn::new(Rc::clone(&thread))));
        Ok(thread)
    }

    /// Starts a thread that serves the simulation. The program does not know it: it cannot be joined, and it does not
    /// count as a thread of the process.
    ///
    /// # Errors
    /// The error number of `pthread_create`.
    pub(crate) fn spawn_hidden(process: &Rc<Process>, entry: Entry, name: &'static str) -> Result<Rc<Self>, i32> {
        let thread = Self::new(process, entry);
        thread.begin(std::ptr::null())?;
        let turns = Box::pin(turn::Turn::new(Rc::clone(&thread)));
        spawn_in(runtime::current(), process.id, name, Some(Site::caller()), turns);
        Ok(thread)
    }

    fn new(process: &Rc<Process>, entry: Entry) -> Rc<Self> {
        let number = process.next_thread();
        let choices = process.choices.get().below(u64::from(number));
        Rc::new(Self {
            context: Context::default(),
            carrier: Cell::new(std::ptr::null()),
            process: Rc::clone(process),
            number,
            tid: Cell::new(process.next_tid(number)),
            task: Cell::new(None),
            real: Cell::new(0),
            origin: Cell::new(Origin::Libc),
            generation: snapshot::generation(),
            robust: Cell::default(),
            state: Cell::new(State::New),
            real_tid: Cell::new(0),
            waits_at: Cell::new(0),
            name: RefCell::default(),
            inspector: RefCell::default(),
            waits_for: Cell::new(""),
            entry: Cell::new(Some(entry)),
            panic: RefCell::new(None),
            result: Cell::new(std::ptr::null_mut()),
            joiners: RefCell::default(),
            detached: Cell::new(false),
            watched: OnceCell::new(),
            wants_backtrace: Cell::new(false),
            backtrace: RefCell::default(),
            choices: Cell::new(choices),
            chosen: Cell::new(0),
            allocations: Cell::new(0),
            signals: ThreadSignals::inherit(me().map_or(0, |parent| parent.signals.mask())),
            alternate_stack: Cell::new(None),
            yields: Cell::new((Time::ZERO, 0)),
            turns: Cell::new(0),
            polling: Cell::default(),
            is_late: Cell::new(false),
            calls: stalls::Calls::default(),
            has_read_pair: Cell::new(false),
            may_be_in_insta: Cell::new(false),
            watch: Watch::default(),
        })
    }

    #[inline]
    pub(crate) fn machine(&self) -> &Machine {
        &self.process.machine
    }

    /// Returns whether the machine ends with this thread.
    pub(crate) fn is_first(&self) -> bool {
        self.number == 0 && self.process.is_first()
    }

    /// Returns the thread's `pthread_self` value.
    pub(crate) fn handle(&self) -> libc::pthread_t {
        self.real.get()
    }

    pub(crate) fn task(&self) -> TaskId {
        self.task.get().expect("a thread that has run has a task")
    }

    /// Returns a waiter that resumes this thread.
    pub(crate) fn waiter(&self) -> Waiter {
        Waiter::Task(self.task())
    }

    /// Suspends the thread until its task is woken. `why` describes the wait in reports.
    pub(crate) fn give_turn(&self, why: &'static str) {
        let end_of_reads = busy::end_of_reads(self);
        self.give_turn_quietly(why);
        signals::on_resume(self);
        if let Some(end) = end_of_reads {
            busy::await_end_of_reads(self, end);
        }
        ordinary::may_be_late(self);
        races::after_wait(self);
    }

    /// Behaves like [`give_turn`](Self::give_turn), but nothing else happens when the thread continues, such as the call of
    /// a signal handler.
    #[inline]
    pub(crate) fn give_turn_quietly(&self, why: &'static str) {
        self.waits_for.set(why);
        self.state.set(State::Waiting);
        self.count_turn();
        self.leave();
        while self.wants_backtrace.take() {
            *self.backtrace.borrow_mut() = Some(Backtrace::force_capture());
            self.state.set(State::Waiting);
            self.leave();
        }
        self.waits_for.set("");
    }

    /// Resumes the thread, whatever it waits for. A thread that has not run yet needs no wake.
    pub(crate) fn wake(&self) {
        if let Some(task) = self.task.get() {
            runtime::with(|w| w.core.tasks.wake(task));
        }
    }

    /// Counts one more turn, which is charged as CPU time.
    pub(crate) fn count_turn(&self) {
        self.turns.set(self.turns.get() + 1);
        self.process.turns.set(self.process.turns.get() + 1);
        self.machine().turns.set(self.machine().turns.get() + 1);
    }

    /// Switches back to the kernel thread's context, and returns when the thread is resumed.
    #[expect(clippy::inline_always, reason = "same as for `handover::give`")]
    #[inline(always)]
    fn leave(&self) {
        interpose::forbid_in_handler("switches threads");
        interpose::hide_time();
        // SAFETY: the resuming context is suspended in `resume`, and both contexts exist meanwhile.
        unsafe { handover::give(&raw const self.context, self.carrier.get()) };
        self.state.set(State::Running);
    }

    /// Suspends the thread forever, because its process has ended.
    pub(crate) fn stop(&self) -> ! {
        self.waits_for.set("nothing: its process has ended");
        loop {
            self.state.set(State::Waiting);
            self.leave();
        }
    }

    /// Returns the random number for the thread's next choice. It does not depend on other threads.
    pub(crate) fn draw(&self) -> u64 {
        self.choices.get().draw(self.chosen.replace(self.chosen.get() + 1), 0)
    }

    /// Returns the random number for the thread's next allocation. It does not influence other choices.
    pub(crate) fn draw_of_allocation(&self) -> u64 {
        self.choices.get().draw(self.allocations.replace(self.allocations.get() + 1), 1)
    }

    /// Returns the return value if the thread has ended; otherwise registers `waiter` for its end.
    pub(crate) fn join_or_register(&self, waiter: Waiter) -> Option<*mut c_void> {
        if self.state.get() == State::Gone {
            return Some(self.result.get());
        }
        self.joiners.borrow_mut().push(waiter);
        None
    }

    /// Counts a yield at the instant `now` and returns the number of yields at this instant.
    pub(crate) fn count_yield(&self, now: Time) -> u32 {
        let (at, n) = self.yields.get();
        let n = if at == now { n + 1 } else { 1 };
        self.yields.set((now, n));
        n
    }

    /// Returns the thread's name. Without one it is the beginning of the name of its executable or its process.
    pub(crate) fn display_name(&self) -> String {
        let name = self.name.borrow();
        if name.is_empty() {
            self.process.program_name().unwrap_or_else(|| self.process.name()).chars().take(15).collect()
        } else {
            name.clone()
        }
    }

    pub(crate) fn is_gone(&self) -> bool {
        self.state.get() == State::Gone
    }

    /// Returns whether the thread can still run code of its program.
    pub(crate) fn is_living(&self) -> bool {
        !self.is_gone() && !self.signals.is_dismissed()
    }

    /// Returns the reason of the current wait, for reports.
    pub(crate) fn waits_for(&self) -> &'static str {
        self.waits_for.get()
    }

    pub(crate) fn is_task(&self, task: TaskId) -> bool {
        self.task.get() == Some(task)
    }

    /// Records a libc call for the watchdog and for stalls.
    #[inline]
    pub(crate) fn record_call(&self, name: &'static CStr) {
        self.calls.current.set(name);
        if let Some(turns) = self.watched.get() {
            // The store is no atomic operation of the program.
            interpose::outside(|| turns.call(name));
        }
    }

    // ---- called by the kernel thread that runs the hosted thread

    /// Returns the backtrace of a waiting thread, which is resumed only to capture it.
    pub(crate) fn backtrace(&self) -> Option<Vec<runtime::StackFrame>> {
        if self.state.get() != State::Waiting {
            return None;
        }
        self.wants_backtrace.set(true);
        self.resume();
        self.backtrace.take().map(|trace| runtime::stack_frames(&trace))
    }

    /// Resumes a thread whose task is never polled again.
    pub(crate) fn resume_once(&self) {
        self.resume();
    }

    /// Resumes the thread until it switches back, and returns its new state.
    #[expect(clippy::inline_always, reason = "same as for `handover::give`")]
    #[inline(always)]
    fn resume(&self) -> State {
        if self.state.get() == State::New {
            // Its kernel thread is still about to leave the stack.
            handover::wait_until_parked(&self.context);
        }
        let carrier = Context::default();
        self.carrier.set(&raw const carrier);
        let turns = self.watched.get_or_init(|| watchdog::watched(self));
        turns.begin(self);
        let shown = self.process.identity.borrow().environment.show();
        // SAFETY: the thread is suspended in `park` or in `leave`, and only this function resumes it.
        unsafe { handover::give(&raw const carrier, &raw const self.context) };
        if let Some(shown) = shown {
            shown.hide();
        }
        turns.end();
        self.state.get()
    }
}

impl std::fmt::Debug for Thread {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Thread").field("number", &self.number).finish_non_exhaustive()
    }
}

/// Makes `run` the current run of the calling thread.
pub(crate) fn adopt(run: *const Run) {
    // SAFETY: the run exists until every thread in it has run for the last time.
    unsafe { runtime::adopt(run) };
}
