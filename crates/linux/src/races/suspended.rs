//! The threads of a process that are suspended at a point, and the order in which its threads run meanwhile.
//!
//! Nothing else runs until all of them have continued: a suspended thread may hold a lock for which the test or a native
//! process would wait in real time.
//!
//! Ready threads run first. When none is left, a suspended thread continues. The order aims at races: a thread stays
//! suspended longest if another one has meanwhile used the memory that it is about to use.

use std::cell::{Cell, RefCell};
use std::fmt::{self, Write as _};
use std::rc::Rc;

use super::Point;
use super::odds::{Draws, Odds};
use super::tasks::Tasks;
use super::watch::is_worthwhile;
use crate::machine::Machine;
use crate::thread::Thread;
use tumult_base::{Counter, Fired, SUSPENSION, SWITCH, TASK_SUSPENSION};
use tumult_kernel::world::Actor;
use tumult_runtime::runtime::steps::Act;
use tumult_runtime::runtime::{self, Run};
use tumult_runtime::task::{before_next_step, poll_any, poll_now};

/// After this many turns of threads, all suspended ones continue, so that other processes and the invariants get theirs.
const TURNS_MAX: u64 = 4096;

/// The suspended threads of a machine.
#[derive(Debug)]
pub(crate) struct Suspensions {
    pub(super) odds: Cell<Odds>,
    pub(super) tasks: Tasks,
    /// In the order of their suspension.
    threads: RefCell<Vec<Suspended>>,
    phase: Cell<Phase>,
    /// Whether the standing of a thread is [`Standing::Due`]. There is at most one.
    is_any_due: Cell<bool>,
    /// Number of times that a ready thread was picked.
    picks: Cell<u64>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Phase {
    /// The executor chooses among all tasks of the run.
    Idle,
    /// [`interleave`] chooses among the threads of the machine.
    Interleaving,
    /// It lets the suspended threads continue, and no further one is suspended.
    Ending,
}

#[derive(Debug)]
struct Suspended {
    /// Its task keeps it, and is dropped only after [`interleave`] has returned.
    thread: &'static Thread,
    point: Point,
    standing: Standing,
    rank: u64,
    is_patient: bool,
    /// The closest conflict with another thread's access so far.
    conflict: Option<Conflict>,
}

/// The access of a suspended thread with which that of another thread conflicts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Conflict {
    /// An earlier operation of its task, such as a check.
    Earlier,
    Next,
}

impl Suspended {
    const fn new(thread: &'static Thread, point: Point, standing: Standing, draws: Draws) -> Self {
        Self { thread, point, standing, rank: draws.rank(), is_patient: draws.is_patient(), conflict: None }
    }

    /// Notes an access of another thread. Returns whether it is the closest conflict so far, which a report shows.
    fn note_conflict(&mut self, point: &Point) -> bool {
        let conflict = if self.point.conflicts_with(point) {
            Some(Conflict::Next)
        } else {
            self.thread.watch.operations.borrow().are_outdated_by(point).then_some(Conflict::Earlier)
        };
        let is_closest = conflict > self.conflict;
        self.conflict = self.conflict.max(conflict);
        is_closest
    }
}

/// Threads continue in the order of their standings, and then of their ranks.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Standing {
    /// A conflicting access has ended the suspension. The thread precedes even the ready ones.
    Due,
    /// Like the next one, but the thread may be about to start further threads, which would otherwise miss the race.
    Starting,
    /// No other thread has shown an interest in the address.
    Uncontested,
    Contested,
    /// The thread may be spinning until a suspended one continues.
    GivingWay,
}

impl Suspensions {
    pub(crate) fn new(draws: Counter) -> Self {
        let (tasks, threads, is_any_due, picks) = Default::default();
        let odds = Cell::new(Odds::new(draws, super::are_on(), runtime::with(|w| w.seeks_overlap())));
        Self { odds, tasks, threads, phase: Cell::new(Phase::Idle), is_any_due, picks }
    }

    /// Draws again how often threads are suspended, and where.
    pub(crate) fn redraw(&self, salt: u64) {
        self.odds.update(|odds| odds.redrawn(salt, super::are_on(), runtime::with(|w| w.seeks_overlap())));
    }

    /// Lets the draws differ if the run has branched, or if tokio has started its workers. A shrunk run that lists no
    /// suspension in a task may list others, so it is never confined to tasks.
    pub(super) fn update_odds(&self, me: &Thread) {
        runtime::with(|w| {
            let name = &w.processes.get(me.process.id).name;
            let has_tasks = self.tasks.have_workers.get() && w.sites.allows_any(TASK_SUSPENSION, name);
            self.odds.update(|odds| odds.for_branch(w.sites.salt, has_tasks));
        });
    }

    pub(super) fn is_any_suspended(&self) -> bool {
        !self.threads.borrow().is_empty()
    }

    pub(super) fn is_any_due(&self) -> bool {
        self.is_any_due.get()
    }

    /// Lets all suspended threads continue, because the running one seems to wait for them.
    pub(crate) fn end(&self) {
        if self.phase.get() == Phase::Interleaving {
            self.phase.set(Phase::Ending);
        }
    }

    /// Suspends the calling thread, unless that has no use or the run is shrunk without it. Returns whether it did.
    pub(super) fn suspend(&self, me: &'static Thread, point: Point, draws: Draws) -> bool {
        let hit = Fired::hit_of_suspension(me.number, draws.name());
        let site = if self.odds.get().are_confined() { TASK_SUSPENSION } else { SUSPENSION };
        let is_allowed = self.can_suspend(me) && runtime::with(|w| w.allows_suspension(site, me.process.id, hit));
        if is_allowed {
            let standing = match (self.odds.get().aims(), self.contest(&point)) {
                (true, true) => Standing::Contested,
                (true, false) if me.watch.has_started_thread.get() => Standing::Starting,
                _ => Standing::Uncontested,
            };
            self.wait(Suspended::new(me, point, standing, draws));
        }
        is_allowed
    }

    /// Lets the suspended threads continue first, because the calling one has passed many points without a call. Returns
    /// whether it goes on watching its points.
    pub(super) fn give_way(&self, me: &'static Thread, point: Point, draws: Draws) -> bool {
        if !self.is_any_suspended() || !self.can_suspend(me) || !me.watch.renew() {
            return false;
        }
        self.wait(Suspended { rank: 0, ..Suspended::new(me, point, Standing::GivingWay, draws) });
        is_worthwhile(me)
    }

    fn can_suspend(&self, me: &Thread) -> bool {
        self.phase.get() != Phase::Ending
            && is_worthwhile(me)
            && me.process.is_alive()
            && !runtime::current().failed.get()
    }

    /// Notes that a running thread makes an access.
    pub(super) fn note_access(&self, me: &Thread, point: &Point, draws: Draws) {
        if !self.is_any_suspended() {
            return;
        }
        self.contest(point);
        let mut threads = self.threads.borrow_mut();
        let mut first_overtaken = None;
        for other in threads.iter_mut() {
            if other.note_conflict(point) {
                first_overtaken.get_or_insert(other.thread);
            }
        }
        if let Some(first) = first_overtaken {
            trace(me, format_args!("overtakes {} with {}", Name(first), point.action.words()));
        }
        let reacts = |other: &&mut Suspended| !other.is_patient && other.point.conflicts_with(point);
        if let Some(other) = threads.iter_mut().find(reacts).filter(|_| !self.is_any_due() && draws.hands_over()) {
            other.standing = Standing::Due;
            self.is_any_due.set(true);
        }
    }

    /// Marks the suspended threads whose access conflicts with another one. Returns whether there are any.
    fn contest(&self, point: &Point) -> bool {
        let mut is_contested = false;
        for other in self.threads.borrow_mut().iter_mut().filter(|other| other.point.conflicts_with(point)) {
            is_contested = true;
            if matches!(other.standing, Standing::Starting | Standing::Uncontested) && self.odds.get().aims() {
                other.standing = Standing::Contested;
            }
        }
        is_contested
    }

    /// Returns when the calling thread continues.
    fn wait(&self, suspended: Suspended) {
        let me = suspended.thread;
        trace(me, format_args!("is suspended before {}", suspended.point.action.words()));
        crate::steps::note(|| Some(Act::Suspended(suspended.point.address as u64)));
        self.threads.borrow_mut().push(suspended);
        if self.phase.get() == Phase::Idle {
            self.phase.set(Phase::Interleaving);
            let machine = Rc::clone(&me.process.machine);
            before_next_step(runtime::current(), Box::new(move |run| interleave(run, &machine)));
        }
        me.give_turn_quietly("its next turn");
        trace(me, format_args!("continues"));
        // Something else has woken the thread, such as a signal. Its next wait must notice that.
        if self.remove(me) {
            me.wake();
        }
    }

    /// Ends the suspension of a thread. Returns whether it was suspended.
    fn remove(&self, thread: &Thread) -> bool {
        let mut threads = self.threads.borrow_mut();
        let Some(index) = threads.iter().position(|other| std::ptr::eq(other.thread, thread)) else { return false };
        if threads.remove(index).standing == Standing::Due {
            self.is_any_due.set(false);
        }
        true
    }

    /// Returns the suspended thread that continues first.
    fn first(&self) -> Option<&'static Thread> {
        self.threads.borrow().iter().min_by_key(|other| (other.standing, other.rank)).map(|first| first.thread)
    }
}

/// The name of a thread in the trace.
pub(crate) struct Name<'a>(pub(crate) &'a Thread);

impl fmt::Display for Name<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.0.number == 0 { f.write_str("the main thread") } else { write!(f, "thread {}", self.0.number) }
    }
}

/// Adds a step of the calling thread to the trace, from which reports show the interleaving.
fn trace(me: &Thread, step: fmt::Arguments<'_>) {
    let mut text = String::with_capacity(80);
    // Writing to a `String` cannot fail.
    let _ = write!(text, "{SWITCH}{} {step}", Name(me));
    runtime::with(|w| w.point(&text));
}

/// Runs the threads of a machine until none of them is suspended.
fn interleave(run: &Run, machine: &Machine) {
    let all = &machine.suspensions;
    let mut turns = 0;
    while let Some(first) = all.first() {
        turns += 1;
        // A fault that waits for a named point must strike before the thread there continues.
        if turns > TURNS_MAX || !run.world.borrow().core.deferred.cues.is_empty() {
            all.end();
        }
        if run.failed.get() || !first.process.is_alive() {
            all.remove(first);
            run_to_next_call(run, first);
            continue;
        }
        let prefers_ready = all.phase.get() != Phase::Ending && !all.is_any_due();
        if !(prefers_ready && poll_any(run, machine.id, all.odds.get().pick(all.picks.replace(all.picks.get() + 1)))) {
            if !run.world.borrow().core.tasks.row(first.task()).ready {
                all.remove(first);
            }
            poll_now(run, first.task());
        }
    }
    all.phase.set(Phase::Idle);
}

/// Lets a suspended thread whose process or run has ended continue up to its next libc call, so that it releases the
/// locks that it shares with the test.
fn run_to_next_call(run: &Run, thread: &Thread) {
    thread.watch.is_ending.set(true);
    let actor = Actor { process: thread.process.id, task: Some(thread.task()) };
    let before = run.world.borrow_mut().act(Some(actor));
    thread.resume_once();
    run.world.borrow_mut().act(before);
}
