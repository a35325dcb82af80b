//! [`Run`]: the world of one run, the futures of its tasks, and the process functions.

use std::any::Any;
use std::backtrace::Backtrace;
use std::cell::{Cell, RefCell};
use std::future::Future;
use std::io;
use std::path::Path;
use std::pin::Pin;
use std::rc::Rc;
use std::task::Waker;

use tracing::dispatcher::Dispatch;

use super::event_text::EventText;
use super::executables::{Executables, ForeignStack};
use super::log::{self, Listening};
use super::stop::Stop;
use super::{Failure, Moment, ThreadRow, entered, own_thread, taint, waker};
use tumult_base::judge::{Ledger, Obligation};
use tumult_base::{Probability, ProcessId, RuleId, Time};
use tumult_kernel::net::{PacketAction, PacketView};
use tumult_kernel::task::TaskId;
use tumult_kernel::trace::LogFilter;
use tumult_kernel::world::{World, WorldConfig};

/// The future of a task.
pub type BoxFuture = Pin<Box<dyn Future<Output = ()>>>;
/// Calls a process function, once per incarnation.
pub type Factory = Rc<dyn Fn() -> BoxFuture>;

/// Checks the invariants of an observed value that has changed.
type OnChange = Box<dyn Fn()>;

/// A rule on packets.
pub type Rule = Rc<dyn Fn(&PacketView<'_>) -> PacketAction>;

/// A packet rule with its position among all rules.
pub struct NumberedRule {
    pub(crate) number: u64,
    /// The ID of a named rule, which is active only while a fault activates it.
    pub(crate) named: Option<RuleId>,
    pub(crate) rule: Rule,
}

/// The upper layer, which the executor notifies.
pub trait ExecutorHooks {
    /// Handles a cue that has come up.
    fn cue(&self, cue: u32);
    /// Returns the time since which no fault is active; `None` while one is.
    fn quiet_since(&self) -> Option<Time>;
    /// Adds the site of a mark in an executable to the run, from its `record`. With a `value`, also visits the site.
    /// Returns whether it fires.
    fn mark(&self, _record: &[u8], _value: Option<u64>) -> bool {
        false
    }
    /// Applies one line that an SDK of Antithesis has written.
    fn assertion(&self, _line: &[u8]) {}
    /// Handles the crash of an executable, which is about to end.
    fn crash(&self, _death: &super::incidents::Death) {}
}

/// The unmodified programs of a run, which are above the executor too.
pub trait UnmodifiedPrograms: Any {
    /// Returns the thread that corresponds to a task, for reports, with the lines that it executes if requested.
    fn thread(&self, task: TaskId, finds_lines: bool) -> Option<ThreadRow>;
    /// Returns the name of the calling thread in reports, if it belongs to a program.
    fn calling_thread(&self) -> Option<String>;
    /// Returns the stack of the thread of an executable for which the calling thread acts, if there is one.
    fn foreign_stack(&self) -> Option<Box<dyn ForeignStack>>;
    /// Returns whether that executable is an interpreter, whose stack does not show its script.
    fn is_interpreting(&self) -> bool;
    /// Returns whether a task is a thread of a program, or the list of threads is being changed.
    fn may_be_thread(&self, task: TaskId) -> bool;
    /// Returns the waiting tasks of the programs' own async runtimes, for reports, if the run finds their lines.
    fn tasks(&self) -> Vec<(ProcessId, ThreadRow)>;
    /// Returns a waker that calls `waker`, which was made by the program of the calling thread, in its process.
    fn waker(&self, waker: &Waker) -> Waker;
    /// Returns the `tracing` subscriber that the program of the calling thread has installed for all its threads;
    /// `None` if the program shares it with the test.
    fn subscriber(&self) -> Option<Dispatch>;
    /// Returns a function that lets the other tasks of the run continue before the calling thread does. If the thread
    /// is killed meanwhile, it never drops its variables, so it must not own `self`.
    fn yields(&self) -> fn();
    /// Returns the ID and the command line of each living process of a machine, except the first.
    fn children(&self, machine: ProcessId) -> Vec<(i32, String)>;
    /// Sends the signal with this number to one of these processes.
    fn signal_child(&self, machine: ProcessId, pid: i32, signal: i32);
    /// Returns the program of each living process of a machine. For an interpreter, that is its script or its module.
    fn running(&self, machine: ProcessId) -> Vec<String>;
    /// Sends `SIGINT` to the first process of a machine.
    fn interrupt(&self, machine: ProcessId);
    /// Returns the ID of the kernel thread that belongs to the main thread of a machine.
    fn kernel_thread(&self, machine: ProcessId) -> Option<i32>;
    /// Writes a core file of a machine's executable, which is the calling one or else the first one, and returns the path of
    /// this executable. Returns `None` if the machine runs none.
    fn write_core(&self, machine: ProcessId, to: &Path) -> Option<io::Result<String>>;
    /// Gives the running programs other keys for the choices of their threads and children.
    fn redraw(&self, salt: u64);
    /// Changes the operating system process as the programs need it. Returns false if it is changed already.
    fn occupy(&self) -> bool;
    /// Undoes these changes.
    fn vacate(&self);
}

/// A step of the executor that precedes all others.
pub type UrgentStep = Box<dyn FnOnce(&Run)>;

/// The times of the attempts of a workload, some of which have succeeded.
#[derive(Clone, Copy, Debug)]
pub struct Successes {
    /// The first success.
    pub first: Time,
    /// The last success.
    pub last: Time,
    /// The last success or failure.
    pub last_attempt: Time,
}

impl Successes {
    /// Adds an attempt to the `earlier` ones.
    pub fn after(earlier: Option<Self>, at: Time, is_success: bool) -> Option<Self> {
        let Self { first, last, .. } =
            earlier.or(is_success.then_some(Self { first: at, last: at, last_attempt: at }))?;
        let (first, last) = if is_success { (first.min(at), last.max(at)) } else { (first, last) };
        Some(Self { first, last, last_attempt: at })
    }
}

/// One run. Only one thread at a time uses it; the world in it is `Send`.
pub struct Run {
    /// The number by which wakers and observed states recognize their run.
    pub id: u16,
    pub(super) thread: own_thread::ExecutingThread,
    pub(super) place: entered::Place,
    mark: taint::Mark,
    pub(super) wakers: waker::Wakers,
    /// The state of the kernel. User code must not run while it is borrowed.
    pub world: RefCell<World>,
    /// By task slot.
    pub(crate) futures: RefCell<Vec<Option<BoxFuture>>>,
    /// By process.
    pub factories: RefCell<Vec<Option<Factory>>>,
    /// Rules on packets, by number, oldest first.
    pub(crate) rules: RefCell<Vec<NumberedRule>>,
    /// The upper layer.
    pub hooks: RefCell<Option<Rc<dyn ExecutorHooks>>>,
    /// By observed value.
    on_change: RefCell<Vec<Option<OnChange>>>,
    /// The unmodified programs of the run.
    pub programs: RefCell<Option<Rc<dyn UnmodifiedPrograms>>>,
    /// The facts about executables, for reports.
    pub executables: RefCell<Executables>,
    /// The obligations that the run has met or missed so far.
    ledger: RefCell<Ledger>,
    /// The writes of the workloads.
    pub writes: Cell<Option<Successes>>,
    /// The edges of instrumented code.
    pub edges: super::Edges,
    /// Whether a search makes the run and reports its result, so that panics print nothing.
    pub is_in_search: Cell<bool>,
    /// The probability that a thread of an unmodified program yields at an allocation.
    pub preempts_at_allocations: Cell<Option<Probability>>,
    pub(crate) urgent_step: Cell<Option<UrgentStep>>,
    /// Number of existing values of [`Unpreempted`].
    pub unpreempted: Cell<u32>,
    /// Whether reports name the lines at which the tasks of the programs' own async runtimes wait.
    pub finds_awaits: Cell<bool>,
    /// The suspension points of cancellable futures.
    pub suspensions: RefCell<super::suspensions::Suspensions>,
    /// Receives the `tracing` events of the run's threads.
    listening: RefCell<Option<Listening>>,
    /// A buffer for the text of the current event.
    pub(super) event_text: Cell<EventText>,
    /// The message of the last panic, and its process.
    pub(super) last_panic: RefCell<Option<(Option<ProcessId>, String)>>,
    /// The first failure; the run stops at it.
    failure: RefCell<Option<Failure>>,
    /// Whether the run has a failure.
    pub failed: Cell<bool>,
    /// Whether std is drawing the hash keys for the run's hash maps.
    pub(super) seeding: Cell<bool>,
    /// Whether destructors of an ended process are running. They have no effects.
    inert: Cell<bool>,
    /// Whether the executor is running.
    pub(crate) executes: Cell<bool>,
    /// The stack of a wait that a report looks for.
    pub(super) wait_stack: RefCell<Option<Backtrace>>,
    /// The moment at which a debugger looks into the run, and the function that is called then.
    pub(super) stop: Cell<Option<Stop>>,
}

impl Run {
    /// Creates a run without processes.
    pub fn new(config: WorldConfig) -> Rc<Self> {
        log::separate_threads();
        let id = taint::new_run();
        Rc::new(Self {
            id,
            thread: own_thread::ExecutingThread::default(),
            place: entered::Place::new(),
            mark: taint::Mark::of(id),
            wakers: waker::Wakers::of(id),
            world: RefCell::new(World::new(config)),
            futures: RefCell::default(),
            factories: RefCell::default(),
            rules: RefCell::default(),
            hooks: RefCell::default(),
            on_change: RefCell::default(),
            programs: RefCell::default(),
            executables: RefCell::default(),
            ledger: RefCell::default(),
            writes: Cell::new(None),
            edges: super::Edges::default(),
            is_in_search: Cell::new(false),
            preempts_at_allocations: Cell::new(None),
            urgent_step: Cell::new(None),
            unpreempted: Cell::new(0),
            finds_awaits: Cell::new(false),
            suspensions: RefCell::default(),
            listening: RefCell::default(),
            event_text: Cell::default(),
            last_panic: RefCell::default(),
            failure: RefCell::default(),
            failed: Cell::new(false),
            seeding: Cell::new(false),
            inert: Cell::new(false),
            executes: Cell::new(false),
            wait_stack: RefCell::default(),
            stop: Cell::new(None),
        })
    }

    /// Ends the run: drops its futures, rules and hooks. Their destructors have no effects.
    pub(super) fn drop_user_code(&self) {
        self.on_its_thread_if_started(|| {
            let _inert = self.inert();
            let futures = std::mem::take(&mut *self.futures.borrow_mut());
            for future in futures.into_iter().flatten() {
                // Panics of destructors at the end of a run are ignored.
                let _ = std::panic::catch_unwind(std::panic::AssertUnwindSafe(|| drop(future)));
            }
            self.factories.take();
            self.rules.take();
            self.on_change.take();
            self.hooks.take();
        });
        log::end(self.listening.take());
    }

    /// Lets std draw the keys of its hash maps, as it does for the first map of each thread. The separate stream keeps
    /// this draw out of the processes.
    pub(super) fn draw_map_keys(&self) {
        self.seeding.set(true);
        #[expect(clippy::disallowed_types, reason = "triggers the draw")]
        drop(std::hash::RandomState::new());
        self.seeding.set(false);
    }

    /// Records the `tracing` events of this thread, which must be in the run, from now on, as selected by the filter.
    pub fn listen(&self, filter: LogFilter) {
        self.listening.replace(Some(Listening::begin(self, Some(filter))));
    }

    /// Returns whether `tracing` events are recorded.
    pub(super) fn is_listening(&self) -> bool {
        self.listening.try_borrow().is_ok_and(|listening| listening.as_ref().is_some_and(Listening::records))
    }

    /// Listens to this thread of an unmodified program, if the program `has_own_statics` or the run records its events.
    pub fn listen_here(&self, has_own_statics: bool) {
        if has_own_statics && self.listening.borrow().is_none() {
            self.listening.replace(Some(Listening::begin(self, None)));
        }
        if let Some(listening) = self.listening.borrow().as_ref().filter(|all| has_own_statics || all.records()) {
            listening.join();
        }
    }

    /// Returns whether a report of this run would show stacks. A search needs those of one run only, and to find them takes
    /// longer than most runs.
    pub fn finds_lines(&self) -> bool {
        !self.is_in_search.get() || self.world.borrow().core.trace.locates()
    }

    /// Returns the waker of a task.
    #[inline]
    pub fn waker(&self, id: TaskId) -> Waker {
        self.wakers.make(id)
    }

    /// Returns whether the running code must have no effects, as the destructors of an ended process.
    #[inline]
    pub fn is_inert(&self) -> bool {
        self.inert.get()
    }

    /// Suppresses the effects of destructors until the returned value is dropped.
    pub(crate) fn inert(&self) -> Inert<'_> {
        Inert { run: self, before: self.inert.replace(true) }
    }

    /// Lets threads switch only at libc calls until the returned value is dropped, because the simulation or the test is
    /// in a state that the other threads must not find.
    #[inline]
    pub fn unpreempted(&self) -> Unpreempted<'_> {
        self.unpreempted.set(self.unpreempted.get() + 1);
        Unpreempted(&self.unpreempted)
    }

    /// Has `check` called when an observed value has changed, after the functions that were added before.
    pub fn on_change(&self, observed: u32, check: impl Fn() + 'static) {
        let mut all = self.on_change.borrow_mut();
        let len = all.len().max(observed as usize + 1);
        all.resize_with(len, || None);
        let place = &mut all[observed as usize];
        *place = Some(match place.take() {
            None => Box::new(check),
            Some(earlier) => Box::new(move || {
                earlier();
                check();
            }),
        });
    }

    /// Checks the invariants of an observed value that has changed.
    #[inline]
    pub(crate) fn check(&self, observed: u32) {
        if let Some(Some(check)) = self.on_change.borrow_mut().get(observed as usize) {
            check();
        }
    }

    /// Gives access to the records from which the verdict follows. They are no part of the trace.
    pub fn with_ledger<R>(&self, access: impl FnOnce(&mut Ledger) -> R) -> R {
        let _unpreempted = self.unpreempted();
        tumult_interpose::outside(|| access(&mut self.ledger.borrow_mut()))
    }

    /// Returns whether the test expects the problem with this `message`.
    pub fn allows(&self, obligation: Obligation, message: &str) -> bool {
        self.with_ledger(|ledger| ledger.allows(obligation, message))
    }

    /// Fails the run. Only the first failure is kept.
    pub fn fail(&self, cause: super::Cause, process: Option<ProcessId>) {
        self.stop_if(|moment| moment == Moment::Failure);
        let mut failure = self.failure.borrow_mut();
        if failure.is_none() {
            let world = self.world.borrow();
            let process = process.map(|p| world.processes.get(p).name.to_string());
            *failure = Some(Failure { cause, at: world.now(), process });
            self.failed.set(true);
        }
    }

    /// Ends the run after its current step. The world may be borrowed.
    pub fn interrupt(&self) {
        let cause = super::Cause::Setup { message: "the run was interrupted".into() };
        self.failure.borrow_mut().get_or_insert(Failure { cause, at: Time::ZERO, process: None });
        self.failed.set(true);
    }

    /// Runs `f` outside any process, for declarations and for checks between steps.
    pub fn outside_any_process<R>(&self, f: impl FnOnce() -> R) -> R {
        let before = self.world.borrow_mut().act(None);
        let result = f();
        self.world.borrow_mut().act(before);
        result
    }

    /// Returns the first failure of the run.
    pub fn failure(&self) -> Option<Failure> {
        self.failure.borrow().clone()
    }

    /// Returns whether something outside the run has affected it.
    #[inline]
    pub(crate) fn is_tainted(&self) -> bool {
        self.mark.is_set()
    }

    /// Describes what has affected the run from outside, if anything.
    pub(crate) fn tainted(&self) -> Option<String> {
        if self.mark.is_set() { self.taint() } else { None }
    }

    #[cold]
    fn taint(&self) -> Option<String> {
        let detail = taint::detail(self.id)?;
        Some(match detail.task {
            Some(task) => format!("{} {}", self.describe(task), detail.what),
            None => detail.what,
        })
    }

    /// Describes a task with its process and the location at which it was spawned, for reports.
    pub(super) fn describe(&self, task: TaskId) -> String {
        match self.world.try_borrow() {
            Ok(world) if world.core.tasks.is_alive(task) => {
                let row = world.core.tasks.row(task);
                let process = &world.processes.get(row.process).name;
                let site = row.site.map_or_else(String::new, |site| format!(", spawned at {site},"));
                format!("task `{}` of {process}{site}", row.name)
            }
            _ => format!("task {}", task.index()),
        }
    }
}

/// Suppresses the effects of destructors while it exists.
pub(crate) struct Inert<'a> {
    run: &'a Run,
    before: bool,
}

impl Drop for Inert<'_> {
    fn drop(&mut self) {
        self.run.inert.set(self.before);
    }
}

/// Lets threads switch only at libc calls while it exists.
pub struct Unpreempted<'a>(&'a Cell<u32>);

impl Drop for Unpreempted<'_> {
    #[inline]
    fn drop(&mut self) {
        self.0.set(self.0.get() - 1);
    }
}

impl std::fmt::Debug for Run {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Run").field("id", &self.id).finish_non_exhaustive()
    }
}
