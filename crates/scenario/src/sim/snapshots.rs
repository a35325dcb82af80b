//! Pauses a run for the snapshot that its search wants, and turns each copy of that snapshot into another run.
//!
//! *Must never* change the trace: a run is the same with a pause, from a snapshot and from zero.

use std::cell::Cell;
use std::time::Duration;

use super::{Process, Sim, SimConfig};
use tumult_base::Time;
#[cfg(feature = "executables")]
use tumult_executables::take_snapshot;
use tumult_kernel::task::Schedule;
use tumult_kernel::trace::TraceHash;
use tumult_runtime::runtime::snapshots::{Position, Snapshot, Taken, Wanted};
use tumult_runtime::task::{Stop, Until, run_until};

/// The CPU time of copying one real process, roughly. A snapshot must save more than that for each.
const COPY_TIME: Duration = Duration::from_millis(3);
/// A run cannot foresee its last pause before an event. It takes the first one in this last fraction of the events.
const LAST_EVENTS_DIVISOR: u64 = 16;

/// Whether this build can take snapshots.
pub const HAS_SNAPSHOTS: bool = cfg!(feature = "executables");

/// Returns the settings of a run that continues from a snapshot, based on those of the run that has taken it.
pub type Resume = fn(&SimConfig) -> SimConfig;

/// Gives a plain test the command that the settings of its run ask for.
pub type SelectTest = Box<dyn FnOnce(&mut Sim)>;

/// The state of a run that concerns snapshots.
#[derive(Default)]
pub(super) struct SnapshotState {
    /// `None` if the run cannot take a snapshot.
    pub(super) resume: Option<Resume>,
    pub(super) select_test: Option<SelectTest>,
    pub(super) taken: Option<Result<Snapshot, String>>,
    /// The limit that the test has set, which also overrides that of a continued run.
    pub(super) declared_time_limit: Option<Duration>,
    /// The estimated CPU time of the executables at the snapshot from which the run continues.
    saved_time: Duration,
    /// The same at the end of the start-up.
    pub(super) start_cost: Duration,
    /// The first event after the start-up, if that has started executables and has left all clients for later.
    pub(super) after_servers: Option<u64>,
    /// Whether the test has read the seed or drawn from it, in a way that new keys after the start-up do not change.
    pub(super) uses_seed: Cell<bool>,
}

#[cfg(not(feature = "executables"))]
fn take_snapshot(_: u64) -> std::io::Result<Taken> {
    unreachable!("only runs with executables take snapshots")
}

impl Sim {
    /// Returns whether other seeds can continue from the start-up of this run, and still vary all that the test draws.
    pub(super) fn can_share_start(&self) -> bool {
        // PCT draws its priorities and its points of change at the beginning.
        !matches!(self.config.schedule, Schedule::Pct(_))
            && self.snapshots.after_servers.is_some()
            && !self.snapshots.uses_seed.get()
            && self.workloads.is_empty()
    }

    /// Takes the snapshot before a plain test is loaded, if that is wanted. A run that continues from it may have another test.
    pub(super) fn share_servers(&mut self) {
        if self.wanted_limit().is_some_and(|limit| !limit.has_test)
            && let Some(select_test) = self.snapshots.select_test.take()
        {
            self.take_snapshot(Position::SERVERS);
            select_test(self);
        }
    }

    /// Takes the snapshot after the start-up, if that is wanted. The processes `last` have not begun their work.
    pub(super) fn share_start_up(&mut self, last: &[Process]) {
        let world = self.run.world.borrow();
        let clients_wait = world.processes.iter().all(|(id, process)| !process.is_client || last.contains(&id));
        if self.real_processes() > 0 && self.has_clients() && clients_wait {
            self.snapshots.after_servers = Some(world.core.trace.events() + 1);
            self.snapshots.uses_seed.update(|uses| uses || world.has_test_drawn());
        }
        drop(world);
        self.snapshots.start_cost = self.run.executables.borrow().counters.cost;
        if self.wanted_limit().is_some_and(|limit| limit.at.is_none()) {
            self.take_snapshot(Position::STARTED);
        }
    }

    /// Prepares a later snapshot, after the faults were planned. `before` is the hash without them.
    pub(super) fn allow_other_plans(&self, before: TraceHash) {
        if self.wanted_limit().is_some_and(|limit| limit.at.is_some()) {
            self.run.world.borrow_mut().start_tape(before);
        }
    }

    /// Runs the executor like [`run_until`], and takes the wanted snapshot or makes the inspection on the way.
    pub(super) fn execute(&mut self, limit: Time, until: Until<'_>) -> Stop {
        let stop = self.execute_with_snapshot(limit, until);
        if matches!(stop, Stop::Reached | Stop::Empty) {
            self.inspect_if_due(limit);
        }
        self.finish_observation(stop)
    }

    fn execute_with_snapshot(&mut self, limit: Time, mut until: Until<'_>) -> Stop {
        if self.later_limit().is_none() {
            return run_until(&self.run, self.before_inspection(limit), until);
        }
        let mut was_paused = false;
        loop {
            // A continuation has other settings.
            let limit = self.before_inspection(limit);
            let (at, events) = self.later_limit().unwrap_or((Time::MAX, u64::MAX));
            let (world, mut is_near) = (&self.run.world, false);
            let mut stops = || {
                // The end was tested for before the pause.
                if std::mem::take(&mut was_paused) {
                    return false;
                }
                let has_ended = match &mut until {
                    Until::Limit => false,
                    Until::Clients => world.borrow().clients_left == 0,
                    Until::Condition(is_true) => is_true(),
                };
                is_near = !has_ended && world.borrow().core.trace.events() >= events - events / LAST_EVENTS_DIVISOR;
                has_ended || is_near
            };
            let stop = run_until(&self.run, limit.min(at), Until::Condition(&mut stops));
            was_paused = is_near || stop == Stop::Reached && at < limit;
            if !was_paused {
                return stop;
            }
            self.take_snapshot(Position { at: Some(self.now()), ..Position::END });
        }
    }

    fn wanted_limit(&self) -> Option<Position> {
        self.snapshots.resume?;
        match self.config.search.snapshot?.0 {
            Wanted::SharedStart => self.can_share_start().then_some(Position::STARTED),
            Wanted::Within(limit) => Some(Position { at: limit.at.map(|at| at + self.origin()), ..limit }),
            Wanted::At(at) => Some(Position { at: Some(at), ..Position::END }),
        }
    }

    /// Returns the time from which the positions of this run count for its search.
    fn origin(&self) -> Duration {
        self.config.search.schedule.as_ref().map_or_default(|_| self.ready_at().since_start())
    }

    /// Returns the time and the events of a limit that lies ahead, once the faults are planned.
    fn later_limit(&self) -> Option<(Time, u64)> {
        let limit = self.wanted_limit().filter(|_| self.run.world.borrow().core.trace.has_tape())?;
        Some((limit.at.filter(|at| *at >= self.now())?, limit.events))
    }

    fn real_processes(&self) -> usize {
        self.run.executables.borrow().processes.images.len()
    }

    /// Takes the wanted snapshot now, unless it would be useless.
    fn take_snapshot(&mut self, place @ Position { at, .. }: Position) {
        let position = Position { events: self.run.world.borrow().core.trace.events(), ..place };
        let is_usable = self.wanted_limit().is_some_and(|limit| position.is_within(limit))
            && at.is_none_or(|at| self.later_limit().is_some() && !self.hooks.injector.borrow().has_cancelled(at));
        let Some(((wanted, room), resume)) = self.config.search.snapshot.take().zip(self.snapshots.resume) else {
            return;
        };
        let (time, processes) = (self.run.executables.borrow().counters.cost, self.real_processes() as u32);
        let saves_time = time >= self.snapshots.saved_time + COPY_TIME * (processes + 1);
        // The start of an executable takes longer than its copy.
        let saves_starts = at.is_none() && processes > 0 && self.snapshots.saved_time.is_zero();
        if is_usable && (saves_time || saves_starts || matches!(wanted, Wanted::At(_))) {
            match take_snapshot(room) {
                Ok(Taken::Original { size }) => {
                    let at = at.map(|at| Time::ZERO + at.since_start().saturating_sub(self.origin()));
                    self.snapshots.taken = Some(Ok(Snapshot { position: Position { at, ..position }, size }));
                }
                Ok(Taken::Continuation) => {
                    self.snapshots.saved_time = time;
                    self.continue_as(resume(&self.config), position);
                }
                Err(error) => self.snapshots.taken = Some(Err(error.to_string())),
            }
        }
        if self.later_limit().is_none() {
            self.run.world.borrow_mut().core.trace.drop_tape();
        }
    }

    /// Becomes the run with these settings, whose [past](super::common_past) up to `position` is that of this one.
    fn continue_as(&mut self, config: SimConfig, position: Position) {
        let time_limit = self.snapshots.declared_time_limit.unwrap_or(config.time_limit);
        let former = std::mem::replace(&mut self.config, SimConfig { time_limit, ..config });
        self.set_stage();
        // The crash points of the startup belong to the run that has asked for them.
        self.startup.crashes.points.clear();
        if former.choices.branch != self.config.choices.branch {
            self.run.world.borrow_mut().plan_branch(self.config.choices.branch);
        }
        if position.at.is_some() && former.plan != self.config.plan {
            self.replan();
        }
        if let Some((clients, schedule)) = self.audit.clients.as_ref().zip(self.config.search.schedule.as_ref()) {
            clients.follow(schedule);
        }
    }
}
