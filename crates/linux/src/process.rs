//! One incarnation of a hosted process: its threads and their shared state.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use super::busy;
use super::calls::ANSWERS;
use super::calls::futex::Futexes;
use super::descriptors::Descriptors;
use super::files::Files;
use super::identity::Identity;
use super::programs::Programs;
use super::remote::Remote;
use super::signals::Signals;
use super::sockets::unix::Names;
use super::statics::Statics;
use super::streams;
use super::thread::{Thread, adopt};
use super::wakers::Wakers;
use tumult_base::{Counter, Error, Incarnation, ProcessId, scale_draw};
use tumult_interpose::{self as interpose, hosting};
use tumult_kernel::process::{Exit, State};
use tumult_kernel::task::Waiter;
use tumult_runtime::runtime::{self, Run};

/// Time since the start of the machine when its process begins. On a real system it is never 0, and programs subtract
/// from it.
const UPTIME_NS: u64 = 3_600_000_000_000;
/// The range of the time that each incarnation with its own statics adds to it.
const UPTIME_STEP_NS: u64 = 1_000_000;
/// Maximum duration of a read of the time-stamp counter.
const COUNTER_READ_NS_MAX: u64 = 32;

/// One incarnation of a hosted process.
pub(crate) struct Process {
    pub(super) id: ProcessId,
    pub(super) incarnation: Incarnation,
    run: *const Run,
    /// The statics of the process; null if it shares those of the test.
    statics: *const Statics,
    /// The address space of the program, if it is not that of the simulator. The threads are then proxies.
    pub(super) remote: Option<Rc<dyn Remote>>,
    /// The difference between the monotonic clock that the program reads and that of its process.
    booted_ns: u64,
    /// The source of random numbers for the choices of its threads.
    pub(super) choices: Counter,
    /// The threads that have not ended or can still be joined, by number.
    pub(super) threads: RefCell<Vec<Rc<Thread>>>,
    threads_begun: Cell<u32>,
    /// Number of threads that have started and not ended.
    living: Cell<u32>,
    pub(super) descriptors: RefCell<Descriptors>,
    pub(super) signals: Signals,
    pub(super) files: Files,
    /// Shared by all processes in the address space of the simulator, since the address of a futex may be in a static.
    pub(super) futexes: Rc<RefCell<Futexes>>,
    /// Whether the global allocator is not libc's, and so may lock mutexes.
    pub(super) locks_in_allocator: bool,
    /// Whether a thread has locked a mutex of libc.
    has_locked: Cell<bool>,
    /// The clocks of condition variables that do not use calendar time, by address.
    pub(super) clocks: RefCell<BTreeMap<usize, libc::clockid_t>>,
    /// Number of threads that have arrived at each barrier, by address.
    pub(super) barriers: RefCell<BTreeMap<usize, u32>>,
    /// Number of threads that wait for each read-write lock as writers, by address.
    pub(super) writers: RefCell<BTreeMap<usize, u32>>,
    pub(super) identity: RefCell<Identity>,
    /// The only thread that may run, if there is such a restriction, and the threads that wait for its end.
    exclusive: Cell<Option<u32>>,
    excluded: RefCell<Vec<Waiter>>,
    /// Number of times that its threads have yielded.
    pub(super) turns: Cell<u64>,
    pub(super) work: busy::Work,
    /// Number of times that its threads have read the time-stamp counter.
    counter_reads: Cell<u64>,
    /// Wakers of the program that the simulation stores.
    pub(super) wakers: Wakers,
    /// The names of its Unix sockets.
    pub(super) names: Rc<RefCell<Names>>,
}

/// Converts a time of the process's monotonic clock to the one that the program of the calling thread reads.
#[inline]
pub(super) fn since_boot(ns: u64) -> u64 {
    ns.saturating_add(super::thread::me().map_or(UPTIME_NS, |me| me.process.booted_ns))
}

impl Process {
    /// Begins an incarnation of the process `id`, which shares the statics of the test, gets its own, or is `remote`.
    ///
    /// # Errors
    /// Says why the process cannot have its own statics.
    pub(super) fn begin(
        id: ProcessId,
        environment: &[(String, String)],
        shares_statics: bool,
        remote: Option<Rc<dyn Remote>>,
    ) -> Result<Rc<Self>, Error> {
        let run = runtime::current();
        let programs = Programs::of(run);
        let is_remote = remote.is_some();
        let statics = if shares_statics || is_remote { std::ptr::null() } else { programs.statics_of(id)? };
        let (incarnation, choices, key) = {
            let mut world = run.world.borrow_mut();
            let process = world.processes.get_mut(id);
            // The process itself handles every signal, in `signals`.
            process.takes_signals = u64::MAX;
            (
                process.incarnation,
                process.incarnation_key().child("choices of threads").counter(),
                process.incarnation_key(),
            )
        };
        // Generators such as that of `fastrand` are seeded with the time and the number of the thread. With their own
        // statics, all processes number their threads alike, so their clocks must differ, as on real machines.
        let drawn_ns = scale_draw(choices.draw(0, 1), UPTIME_STEP_NS) + u64::from(incarnation.0) * UPTIME_STEP_NS;
        let mut descriptors = Descriptors::new(id, shares_statics);
        streams::open(&mut descriptors, id);
        let process = Rc::new(Self {
            id,
            incarnation,
            run,
            statics,
            remote,
            booted_ns: UPTIME_NS + if shares_statics { 0 } else { drawn_ns },
            choices,
            threads: RefCell::default(),
            threads_begun: Cell::new(0),
            living: Cell::new(0),
            descriptors: RefCell::new(descriptors),
            signals: Signals::default(),
            files: Files::new(id),
            futexes: if is_remote { Rc::default() } else { Rc::clone(&programs.futexes) },
            locks_in_allocator: !is_remote && !interpose::heap_is_from_glibc(),
            has_locked: Cell::new(false),
            clocks: RefCell::default(),
            barriers: RefCell::default(),
            writers: RefCell::default(),
            identity: RefCell::new(Identity::new(&key, environment)),
            exclusive: Cell::new(None),
            excluded: RefCell::default(),
            turns: Cell::new(0),
            work: busy::Work::default(),
            counter_reads: Cell::new(0),
            wakers: Wakers::default(),
            names: Rc::default(),
        });
        programs.add(&process);
        Ok(process)
    }

    /// Returns the process's own statics; `None` if it shares those of the test.
    pub(super) fn statics(&self) -> Option<&Statics> {
        // SAFETY: the run owns the statics, and its threads run only while it exists.
        unsafe { self.statics.as_ref() }
    }

    /// Returns whether the program uses the statics of the test.
    #[inline]
    pub(super) fn shares_statics(&self) -> bool {
        self.statics.is_null() && self.remote.is_none()
    }

    /// Records that the program locks a mutex of libc. C libraries keep such mutexes in statics.
    pub(super) fn record_mutex_use(&self) {
        if !self.has_locked.replace(true) && self.statics.is_null() {
            runtime::with(|w| w.processes.get_mut(self.id).leaves_locks = true);
        }
    }

    /// Returns a number for a new thread; that of the main thread is 0.
    pub(super) fn next_thread(&self) -> u32 {
        self.threads_begun.replace(self.threads_begun.get() + 1)
    }

    /// Returns the process ID, which is unique for each incarnation.
    pub(super) fn pid(&self) -> i32 {
        // Differs between processes and between the incarnations of one process.
        1000 + (self.id.0 as i32 + 1) * 1000 + self.incarnation.0 as i32 % 1000
    }

    /// Returns the thread ID of a thread; that of the main thread equals the process ID.
    pub(super) fn tid(&self, number: u32) -> i32 {
        // A million times a greater number would not fit.
        const ROUND: u32 = 2000;
        if self.remote.is_some() {
            // musl keeps the ID in 30 bits of a lock. No other process sees this lock.
            return self.pid() + number as i32;
        }
        self.pid() + (number % ROUND * 1_000_000 + number / ROUND) as i32
    }

    /// Returns the time of the process's monotonic clock in nanoseconds, without counting a read by the program.
    pub(super) fn uptime_ns(&self) -> i64 {
        let ns = runtime::with(|w| w.processes.get(self.id).clock.deadline_ns(w.now(), Duration::ZERO));
        i64::try_from(ns.saturating_add(self.booted_ns)).unwrap_or(i64::MAX)
    }

    /// Returns the time of the process's wall clock in nanoseconds, without counting a read by the program.
    pub(super) fn wall_ns(&self) -> i64 {
        runtime::with(|w| w.processes.get(self.id).clock.wall_at(w.now()))
    }

    /// Identifies the last change of the process's clock by a fault.
    pub(super) fn clock_change(&self) -> u32 {
        runtime::with(|w| w.processes.get(self.id).clock.changed)
    }

    /// Registers a waiter that is woken when the process's clock is changed by a fault.
    pub(super) fn watch_clock(&self, waiter: Waiter) {
        runtime::with(|w| {
            let waiting = &mut w.processes.get_mut(self.id).waits_for_step;
            if !waiting.iter().any(|other| other.same(&waiter)) {
                waiting.push(waiter);
            }
        });
    }

    /// Returns the time of the process's monotonic clock in nanoseconds.
    #[allow(clippy::unused_self, reason = "the hook reads the clock of the current process")]
    pub(super) fn monotonic_ns(&self) -> i64 {
        i64::try_from(since_boot((runtime::ANSWERS.monotonic_ns)())).unwrap_or(i64::MAX)
    }

    /// Reads the processor's time-stamp counter. The duration of each read is drawn.
    pub(super) fn read_counter(&self) -> u64 {
        let number = self.counter_reads.replace(self.counter_reads.get() + 1);
        let cost_ns = 1 + scale_draw(self.choices.draw(number, 0), COUNTER_READ_NS_MAX);
        let count = runtime::with(|w| runtime::read_clock(w, |clock, now| clock.read_counter(now, cost_ns)));
        count.saturating_add(self.booted_ns)
    }

    #[allow(clippy::unused_self, reason = "same as above")]
    pub(super) fn realtime_ns(&self) -> i64 {
        (runtime::ANSWERS.realtime_ns)()
    }

    /// Adds a running thread.
    pub(super) fn add(&self, thread: &Rc<Thread>) {
        self.living.set(self.living.get() + 1);
        self.threads.borrow_mut().push(Rc::clone(thread));
    }

    /// Returns whether more than one thread is running. A thread that has ended does not count, even if it can still be
    /// joined.
    #[inline]
    pub(super) fn is_threaded(&self) -> bool {
        self.living.get() > 1
    }

    /// Prevents all other threads of the process from running. Returns false if such a restriction was active already.
    pub(super) fn begin_exclusive(&self, number: u32) -> bool {
        self.exclusive.replace(Some(number)).is_none()
    }

    /// Lets other threads run again. Returns the waiters that must be woken.
    #[must_use]
    pub(super) fn end_exclusive(&self) -> Vec<Waiter> {
        self.exclusive.set(None);
        self.excluded.take()
    }

    /// Returns whether this thread must wait because another one runs exclusively; `waiter` is then registered for the
    /// end of that.
    #[inline]
    pub(super) fn defer_if_excluded(&self, number: u32, waiter: impl FnOnce() -> Waiter) -> bool {
        let is_excluded = self.exclusive.get().is_some_and(|exclusive| exclusive != number);
        if is_excluded {
            self.excluded.borrow_mut().push(waiter());
        }
        is_excluded
    }

    /// Returns whether code on the calling thread may affect this incarnation: it has not ended, and the thread is in
    /// its run. The result is false while the world is borrowed.
    pub(super) fn is_alive(&self) -> bool {
        let Some(run) = runtime::try_current().filter(|run| std::ptr::eq(*run, self.run) && !run.is_inert()) else {
            return false;
        };
        run.world.try_borrow_mut().is_ok_and(|world| {
            let process = world.processes.get(self.id);
            process.incarnation == self.incarnation && process.is_alive()
        })
    }

    /// Assigns the calling thread to this incarnation: its libc calls are simulated from now on.
    pub(super) fn enter(&self) {
        adopt(self.run);
        hosting::enter(&ANSWERS);
    }

    /// Handles the end of the main thread. After a kill, the data that was written to mapped files is kept, as by a
    /// real system.
    pub(super) fn on_main_thread_end(&self) {
        let killed = runtime::with(|w| {
            let process = w.processes.get(self.id);
            process.incarnation == self.incarnation
                && matches!(process.state, State::Ended(exit) if exit != Exit::PowerLost)
        });
        if killed {
            self.files.write_back_mappings();
        }
    }

    /// Returns the thread with this `pthread_self` value.
    pub(super) fn thread(&self, handle: libc::pthread_t) -> Option<Rc<Thread>> {
        self.threads.borrow().iter().find(|t| t.handle() == handle).cloned()
    }

    /// Handles the end of a thread.
    pub(super) fn on_thread_end(&self, number: u32) {
        self.living.set(self.living.get() - 1);
        self.forget(number);
    }

    /// Removes a thread that has ended, unless it may still be joined.
    pub(super) fn forget(&self, number: u32) {
        self.threads.borrow_mut().retain(|t| t.number != number || !t.detached.get());
    }
}

impl std::fmt::Debug for Process {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Process").field("id", &self.id).finish_non_exhaustive()
    }
}
