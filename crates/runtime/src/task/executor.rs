//! The executor. Each step advances to the next instant, applies all due events, and runs ready tasks until none is
//! left. After each poll it checks the invariants whose observed values have changed.

use std::task::Poll;
use std::time::Duration;

use super::spawn::spawn_in;
use crate::runtime::{Caught, Cause, Locator, Run, TaskRow, ThreadRow, UrgentStep, apply_rules, catch, take_panic};
use tumult_base::{Incarnation, ProcessId, Time};
use tumult_kernel::process::{Exit, State};
use tumult_kernel::task::{EndReason, TaskId};
use tumult_kernel::trace::Kind;
use tumult_kernel::world::{Advance, Next};

/// The reason that the executor stopped.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Stop {
    /// All client processes have finished, or the condition is true.
    Done,
    /// The time limit was reached.
    Reached,
    /// No event is left.
    Empty,
    /// The run has failed.
    Failed,
}

/// A condition that ends a part of a run before its time limit.
pub enum Until<'a> {
    /// Only the time limit.
    Limit,
    /// All client processes have finished.
    Clients,
    /// The condition is true. It is evaluated between two instants of virtual time, outside any process.
    Condition(&'a mut dyn FnMut() -> bool),
}

/// Runs until `limit` or the end that `until` describes.
pub fn run_until(run: &Run, limit: Time, until: Until<'_>) -> Stop {
    run.on_its_thread(|| {
        let _occupied = ProcessOccupation::begin(run);
        run_steps(run, limit, until)
    })
}

/// Keeps the operating system process as the unmodified programs of the run need it. Between two calls of [`run_until`]
/// and after the run, the test finds its process as it was.
struct ProcessOccupation<'a> {
    run: &'a Run,
    /// Whether an outer value undoes the changes.
    is_inner: bool,
    /// Whether the executor was running before.
    executed: bool,
}

impl<'a> ProcessOccupation<'a> {
    fn begin(run: &'a Run) -> Self {
        let programs = run.programs.borrow().clone();
        let executed = run.executes.replace(true);
        Self { run, is_inner: programs.is_some_and(|programs| !programs.occupy()), executed }
    }
}

impl Drop for ProcessOccupation<'_> {
    fn drop(&mut self) {
        self.run.executes.set(self.executed);
        // The first program of the run may have started since `begin`.
        let programs = self.run.programs.borrow().clone();
        if let Some(programs) = programs.filter(|_| !self.is_inner) {
            programs.vacate();
        }
    }
}

fn run_steps(run: &Run, limit: Time, mut until: Until<'_>) -> Stop {
    // The end of the run is tested for only when fewer clients than this have not finished.
    let clients_left_min = match until {
        Until::Limit => 0,
        Until::Clients => 1,
        Until::Condition(_) => usize::MAX,
    };
    let mut world = run.world.borrow_mut();
    loop {
        match world.next_step() {
            Next::Poll(task) => {
                drop(world);
                poll(run, task);
            }
            Next::Check(observed) => {
                drop(world);
                run.check(observed);
            }
            Next::RunDeferred => {
                drop(world);
                run_deferred(run);
            }
            Next::Prefetch => {
                run.prefetch_futures(world.prefetched_tasks());
                continue;
            }
            Next::Stall(process) => {
                let polls = world.config().microstep_limit;
                drop(world);
                run.fail(Cause::Stall { polls, tasks: table(run) }, Some(process));
            }
            Next::Idle => {
                if run.is_tainted() {
                    drop(world);
                    run.fail(Cause::Tainted { what: run.tainted().unwrap_or_default() }, None);
                    return Stop::Failed;
                }
                if world.clients_left < clients_left_min {
                    let Until::Condition(is_true) = &mut until else { return Stop::Done };
                    drop(world);
                    if run.outside_any_process(is_true) {
                        return Stop::Done;
                    }
                    world = run.world.borrow_mut();
                }
                match world.advance(limit) {
                    Advance::Moved => continue,
                    Advance::Reached => return Stop::Reached,
                    Advance::Empty => return Stop::Empty,
                }
            }
        }
        if run.failed.get() {
            return Stop::Failed;
        }
        world = run.world.borrow_mut();
    }
}

/// Polls one task once.
#[cfg_attr(not(debug_assertions), inline(always))]
fn poll(run: &Run, id: TaskId) {
    // A task that waits may have ended itself during the poll. Then its future is dropped later, like any other.
    let polled = run.poll(id);
    if polled != Some(Poll::Pending) {
        handle_end(run, id, polled.is_none());
    }
}

#[inline(never)]
fn handle_end(run: &Run, id: TaskId, has_panicked: bool) {
    if has_panicked {
        let process = run.world.borrow().core.tasks.process_of(id);
        handle_panic(run, process, id, take_panic());
    } else {
        handle_finish(run, id);
    }
}

/// Lets `step` run after the current poll, before invariants, deferred work and other polls.
pub fn before_next_step(run: &Run, step: UrgentStep) {
    let earlier = run.urgent_step.replace(Some(step));
    assert!(earlier.is_none(), "one poll asks for at most one step");
    run.world.borrow_mut().core.deferred.agenda.defer();
}

/// Polls the ready task of a process that `draw` selects. Returns false if there is none.
pub fn poll_any(run: &Run, process: ProcessId, draw: u64) -> bool {
    let task = run.world.borrow().pick_ready(process, draw);
    task.inspect(|task| poll_now(run, *task)).is_some()
}

/// Polls a task, whether or not it is ready.
pub fn poll_now(run: &Run, task: TaskId) {
    if run.world.borrow_mut().begin_poll_of(task) {
        poll(run, task);
    }
}

/// Handles a task that has returned its output.
fn handle_finish(run: &Run, id: TaskId) {
    let future = run.futures.borrow_mut()[id.index() as usize].take();
    // The destructors of a finished task still have effects, because the task ended by itself.
    let dropped = catch(|| drop(future));
    let mut world = run.world.borrow_mut();
    let process = world.core.tasks.process_of(id);
    if let Err(caught) = dropped {
        drop(world);
        return handle_panic(run, process, id, caught);
    }
    // The task may have ended itself during its last poll.
    let is_main = world.processes.get(process).main == Some(id);
    if world.end_task(id, EndReason::Finished) && is_main {
        world.end(process, Exit::Finished);
    }
}

/// Handles the panic of a task: the run fails, unless the process is declared to survive panics or will start again.
#[cold]
fn handle_panic(run: &Run, process: ProcessId, id: TaskId, caught: Caught) {
    let (survives, incarnation) = {
        let mut world = run.world.borrow_mut();
        let (now, word) = (world.now(), world.core.pair(process.0, id.index()));
        world.core.trace.note(now, Kind::Panic, word, 0, caught.message.as_bytes());
        let p = world.processes.get(process);
        let (survives, is_main, incarnation) = (p.survives_panic, p.main == Some(id), p.incarnation);
        world.end_task(id, EndReason::Panicked);
        world.core.deferred.ended.retain(|(ended, _)| *ended != id);
        if is_main || !survives {
            world.end(process, Exit::Panicked);
        }
        let start = world.processes.get_mut(process).output.as_mut();
        (survives || start.is_some_and(|start| start.absorbs(&caught.message)), incarnation)
    };
    drop_ended(run, id, incarnation);
    if !survives {
        run.fail(Cause::Panic { message: caught.message, site: caught.site }, Some(process));
    }
}

/// Performs the actions that the kernel left for a moment at which user code may run.
#[cold]
fn run_deferred(run: &Run) {
    if let Some(step) = run.urgent_step.take() {
        step(run);
        if run.failed.get() {
            return;
        }
    }
    // This loop is bounded: each round handles the results of the previous one, and an endless chain counts as a stall.
    loop {
        let (garbage, wakes, ended, starts, cues) = {
            let mut world = run.world.borrow_mut();
            world.core.deferred.agenda.clear_deferred();
            let out = &mut world.core.deferred;
            (
                std::mem::take(&mut out.garbage),
                std::mem::take(&mut out.wakes),
                std::mem::take(&mut out.ended),
                std::mem::take(&mut out.starts),
                std::mem::take(&mut out.cues),
            )
        };
        drop(garbage);
        if let Err(caught) = catch(|| apply_rules(run)) {
            // A packet rule panicked, outside the poll of any task.
            return run.fail(Cause::Panic { message: caught.message, site: caught.site }, None);
        }
        wakes.into_iter().for_each(std::task::Waker::wake);
        for (id, incarnation) in ended {
            drop_ended(run, id, incarnation);
        }
        check(run);
        let hooks = run.hooks.borrow().clone();
        if let Some(hooks) = hooks {
            for cue in cues {
                hooks.cue(cue);
            }
        }
        for process in starts {
            start(run, process);
        }
        if run.failed.get() || !run.world.borrow().core.deferred.agenda.has_deferred() {
            return;
        }
    }
}

/// Checks the invariants of the observed values that have changed.
fn check(run: &Run) {
    loop {
        let Some(observed) = run.world.borrow_mut().core.deferred.agenda.take_change() else { return };
        run.check(observed);
    }
}

/// Drops the future of a task that was ended. Its panics are caught.
fn drop_ended(run: &Run, id: TaskId, incarnation: Incarnation) {
    let future = run.futures.borrow_mut().get_mut(id.index() as usize).and_then(Option::take);
    let process = run.world.borrow().core.tasks.process_of(id);
    // The destructors of an aborted task have effects. Those of an incarnation that has ended have none, even if the
    // process was restarted at the same instant.
    let dead = {
        let world = run.world.borrow();
        let process = world.processes.get(process);
        process.incarnation != incarnation || !process.is_alive()
    };
    let inert = dead.then(|| run.inert());
    let _ = catch(|| drop(future));
    drop(inert);
    run.world.borrow_mut().core.tasks.release(id);
}

/// Calls the process function of `process`.
fn start(run: &Run, process: ProcessId) {
    let Some(factory) = run.factories.borrow()[process.index()].clone() else { return };
    let site = {
        let mut world = run.world.borrow_mut();
        let p = world.processes.get(process);
        // Faults of the first instant precede the start, so the process may be paused or already restarted.
        if p.state != State::Running || p.main.is_some() {
            return;
        }
        let (site, started) = (p.site, p.changed);
        world.core.set_cause(started);
        world.act(Some(tumult_kernel::world::Actor { process, task: None }));
        site
    };
    match catch(|| factory()) {
        Ok(future) => {
            let id = spawn_in(run, process, "main", Some(site), future);
            run.world.borrow_mut().processes.get_mut(process).main = Some(id);
        }
        Err(caught) => run.fail(Cause::Panic { message: caught.message, site: caught.site }, Some(process)),
    }
    run.world.borrow_mut().act(None);
}

/// Returns all live tasks, for reports.
pub fn table(run: &Run) -> Vec<TaskRow> {
    run.on_its_thread(|| rows(run))
}

/// Returns the threads of a machine that runs an executable, and the tasks of their runtimes, for reports.
pub fn threads_of(run: &Run, machine: ProcessId) -> Vec<TaskRow> {
    let Some(programs) = run.programs.borrow().clone() else { return vec![] };
    let process = run.world.borrow().processes.get(machine).name.to_string();
    let ids: Vec<TaskId> =
        run.world.borrow().core.tasks.rows().filter(|r| r.process == machine).map(|r| r.id).collect();
    let row = |thread| {
        let (process, site) = (process.clone(), String::new());
        TaskRow { process, name: "thread", site, wakes: 0, ready: false, thread: Some(thread) }
    };
    run.on_its_thread(|| {
        let threads = ids.iter().filter_map(|id| programs.thread(*id, true));
        let tasks = programs.tasks().into_iter().filter(|(of, _)| *of == machine).map(|(_, task)| task);
        // The threads of a runtime with tasks only wait for work.
        tasks.chain(threads).map(&row).collect()
    })
}

fn rows(run: &Run) -> Vec<TaskRow> {
    // Threads are resumed to capture their backtraces.
    let _occupied = ProcessOccupation::begin(run);
    let programs = run.programs.borrow().clone();
    let finds_lines = run.finds_lines();
    let mut threads: Vec<_> = {
        let ids: Vec<TaskId> = run.world.borrow().core.tasks.rows().map(|r| r.id).collect();
        ids.into_iter().map(|id| programs.as_ref().and_then(|g| g.thread(id, finds_lines))).rev().collect()
    };
    let tasks = programs.map_or_else(Vec::new, |programs| programs.tasks());
    let world = run.world.borrow();
    let name = |p: ProcessId| world.processes.get(p).name.to_string();
    let mut row = |r: tumult_kernel::task::Row| TaskRow {
        process: name(r.process),
        name: r.name,
        site: r.site.map_or_else(String::new, |site| site.to_string()),
        wakes: r.wakes,
        ready: r.ready,
        thread: threads.pop().flatten(),
    };
    let mut rows: Vec<TaskRow> = world.core.tasks.rows().map(&mut row).collect();
    rows.extend(tasks.into_iter().map(|(process, task)| TaskRow {
        process: name(process),
        name: "task",
        site: String::new(),
        wakes: 0,
        ready: false,
        thread: Some(task),
    }));
    if world.core.trace.locates() {
        let tasks: Vec<(TaskId, ProcessId)> = world.core.tasks.rows().map(|r| (r.id, r.process)).collect();
        drop(world);
        add_awaits(run, &mut rows, &tasks);
    }
    rows
}

/// Adds the code that awaits, its line and the begin of the wait to the rows of waiting tasks.
fn add_awaits(run: &Run, rows: &mut [TaskRow], tasks: &[(TaskId, ProcessId)]) {
    /// Maximum number of tasks: reports show no more, and each takes some milliseconds.
    const MAX: usize = 40;
    let locator = Locator::new();
    for (row, (id, process)) in rows.iter_mut().zip(tasks).take(MAX).filter(|(row, _)| !row.ready) {
        if row.thread.is_none() {
            let found = run.stack_of(*id, *process).and_then(|stack| locator.awaited(&stack));
            row.thread = found.map(|(code, place)| ThreadRow {
                name: row.name.to_owned(),
                waits_for: code,
                backtrace: vec![place, format!("spawned at {}", row.site)],
            });
        }
        if let Some((thread, since)) = row.thread.as_mut().zip(run.world.borrow().core.trace.last_poll(id.index())) {
            thread.waits_for = format!("{}, since {since}", thread.waits_for);
        }
    }
}

/// Reports a deadlock: client processes have not finished and no event is left. If there are native tasks, waits a moment
/// first, because a thread outside the run may be about to wake one; the report then names that thread.
pub fn deadlock(run: &Run) {
    let programs = run.programs.borrow().clone();
    let is_native = |id| programs.as_ref().is_none_or(|programs| programs.thread(id, false).is_none());
    let tasks: Vec<TaskId> = run.world.borrow().core.tasks.rows().map(|row| row.id).collect();
    let rounds = if tasks.into_iter().any(is_native) { 20 } else { 0 };
    for _ in 0..rounds {
        if let Some(what) = run.tainted() {
            return run.fail(Cause::Tainted { what }, None);
        }
        #[expect(clippy::disallowed_methods, reason = "the run has failed: only the text of its report depends on it")]
        tumult_interpose::outside(|| std::thread::sleep(Duration::from_millis(5)));
    }
    let waiting = run.world.borrow().unfinished_client();
    run.fail(Cause::Deadlock { tasks: table(run) }, waiting);
}
