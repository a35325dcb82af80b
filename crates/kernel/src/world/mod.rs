//! The world: it owns all state of a run. Only the world advances time and applies effects.

mod actor;
mod advance;
mod choices;
mod effects;
mod lifecycle;
mod memory;
mod overlap;
mod polls;
mod prefetch;
mod stalls;

use std::time::Duration;

use super::core::Core;
use super::disk::Disks;
use super::net::Net;
use super::process::{Process, Processes, State};
use super::resources::Machines;
use super::sites::Sites;
use super::task::{EndReason, Schedule, TaskId};
use super::time::{Clock, Pending};
use crate::trace::Kind;
use tumult_base::{Branch, Key, ProcessId, Seed, Site, Stream, Time, TimeInternals as _, nanos};

pub use actor::Actor;
pub use advance::Advance;
pub use lifecycle::{FINISH_POINT, ProcessEvent};
pub use memory::OUT_OF_MEMORY;
pub use polls::Next;

/// Parameters of a world.
#[derive(Clone, Copy, Debug)]
pub struct WorldConfig {
    /// The seed of all random decisions.
    pub seed: Seed,
    /// The policy that orders ready tasks.
    pub schedule: Schedule,
    /// Whether the trace keeps all events.
    pub record: bool,
    /// The initial wall-clock time, in nanoseconds since the Unix epoch.
    pub epoch_ns: i64,
    /// Maximum number of polls at one instant of virtual time; the run fails beyond it.
    pub microstep_limit: u64,
}

/// The complete state of a run, except for the futures of its tasks.
#[derive(Debug)]
pub struct World {
    /// The state that all parts share.
    pub core: Core,
    /// The declared processes.
    pub processes: Processes,
    /// The network.
    pub net: Net,
    /// The disk of each process.
    pub disks: Disks,
    /// The cores and the memory of machines.
    pub machines: Machines,
    /// The counts and decisions of code sites.
    pub sites: Sites,
    acting: actor::Acting,
    prefetched: prefetch::Prefetched,
    /// The root of all random keys.
    pub key: Key,
    /// Randomness and entropy of code that runs outside any process, such as the test function itself.
    pub(crate) setup: Stream,
    /// The number of client processes that have not finished.
    pub clients_left: usize,
    /// The number of polls so far.
    pub polls: u64,
    /// Number of further polls at this instant before the run counts as stalled.
    polls_left: u64,
    config: WorldConfig,
    /// Named points for which a cue is waiting.
    watched: Vec<Watch>,
    /// The first few names of the points that were reached meanwhile, and all that a cue has waited for.
    reached: Vec<String>,
    /// Polls for which a cue is waiting.
    awaited: Vec<polls::Awaited>,
    /// Whether polls are needed for more than the hash of the trace.
    observes_polls: bool,
    /// The clock of code that runs outside any process, such as the test function.
    setup_clock: Clock,
    /// The event after which other random keys are used, and the salt of these keys.
    branch: Branch,
    /// Whether that event has been reached.
    branched: bool,
}

#[derive(Debug)]
struct Watch {
    process: Option<ProcessId>,
    name: Box<str>,
    left: u64,
    cue: u32,
}

impl World {
    /// Returns the behaviour of the network and the disks without any fault.
    pub const fn realism(&self) -> crate::Realism {
        self.net.tcp.common.realism
    }

    /// Creates a world without processes, at time zero.
    pub fn new(config: WorldConfig) -> Self {
        let key = Key::root(config.seed);
        let mut world = Self {
            core: Core::new(config.schedule, &key, config.record),
            processes: Processes::default(),
            net: Net::new(&key),
            disks: Disks::default(),
            machines: Machines::default(),
            sites: Sites::new(&key),
            acting: actor::Acting::NOBODY,
            prefetched: prefetch::Prefetched::default(),
            setup: key.child("setup").stream(),
            key,
            clients_left: 0,
            polls: 0,
            polls_left: config.microstep_limit,
            config,
            watched: vec![],
            reached: vec![],
            awaited: vec![],
            observes_polls: false,
            setup_clock: Clock::new(Time::ZERO, config.epoch_ns),
            branch: choices::NO_BRANCH,
            branched: false,
        };
        world.update_observes_polls();
        world
    }

    /// Returns the current virtual time.
    #[inline]
    pub fn now(&self) -> Time {
        self.core.now
    }

    /// Returns the parameters with which the world was created.
    pub fn config(&self) -> &WorldConfig {
        &self.config
    }

    /// Returns the time that the wall clock of `process` shows, relative to the start of the run. It wraps around for
    /// earlier times.
    pub fn wall_clock_of(&self, process: ProcessId) -> Time {
        let wall = self.processes.get(process).clock.wall_at(self.core.now);
        Time::from_nanos(wall.wrapping_sub(self.config.epoch_ns).cast_unsigned())
    }

    // ---- tasks

    /// Creates a task of `process`. It is a child of the current task if that belongs to the same process, else a root
    /// task.
    pub fn spawn(&mut self, process: ProcessId, name: &'static str, site: Option<Site>) -> TaskId {
        let parent = self.actor().filter(|a| a.process == process).and_then(|a| a.task);
        let (key, number) = parent
            .and_then(|t| self.core.tasks.child_key(t))
            .unwrap_or_else(|| (self.processes.get(process).incarnation_key().child("tasks").counter(), 0));
        let p: &mut Process = self.processes.get_mut(process);
        // The cause of the first poll is the spawn event, which is recorded below.
        self.core.tasks.set_cause(self.core.trace.next_event());
        let id = self.core.tasks.spawn(process, &mut p.tasks, key, name, site);
        if p.state == State::Paused {
            // The simulation itself spawns it, so that the process handles an event when it resumes.
            self.core.tasks.freeze(p.tasks, true);
        }
        self.core.tasks.set_cause(self.core.trace.current_cause());
        let (child, parent) = (
            self.core.pair(process.0, id.index()),
            self.core.pair(parent.map_or(u32::MAX, TaskId::index), number as u32),
        );
        self.core.trace.note(self.core.now, Kind::Spawn, child, parent, &[]);
        self.core.trace.label(id.index(), name, site);
        self.observes_polls |= self.core.tasks.exceed_cache();
        id
    }

    /// Ends a task. Its future is left to be dropped later, except with `EndReason::Finished`, where it is gone already.
    pub fn end_task(&mut self, id: TaskId, why: EndReason) -> bool {
        if !self.core.tasks.is_alive(id) {
            return false;
        }
        let process = self.core.tasks.process_of(id);
        let p = self.processes.get_mut(process);
        let incarnation = p.incarnation;
        self.core.tasks.end(id, &mut p.tasks);
        let pair = self.core.pair(process.0, id.index());
        self.core.trace.note(self.core.now, Kind::End, pair, why as u64, &[]);
        if why == EndReason::Finished {
            self.core.tasks.release(id);
        } else {
            self.core.deferred.ended.push((id, incarnation));
            self.core.deferred.agenda.defer();
        }
        true
    }

    // ---- time

    /// Advances to `limit`, although no event is due before it.
    pub fn idle_until(&mut self, limit: Time) {
        let limit = limit.min(Time::LAST);
        self.core.now = self.core.now.max(limit);
    }

    /// Schedules a cue for the time `at`.
    pub fn cue_at(&mut self, at: Time, cue: u32) {
        self.core.queue.push(at.max(self.core.now), Pending::Cue(cue));
    }

    /// Makes a cue due immediately, before any other event.
    pub fn cue_now(&mut self, cue: u32) {
        self.core.deferred.cues.push(cue);
        self.core.deferred.agenda.defer();
    }

    /// Returns the clock of the current process, or that of the test function.
    #[inline]
    pub fn clock(&mut self) -> &mut Clock {
        match self.actor() {
            Some(a) => {
                let clock = &mut self.processes.get_mut(a.process).clock;
                self.core.trace.add_cause(clock.changed);
                clock
            }
            None => &mut self.setup_clock,
        }
    }

    /// Converts a duration from now on the clock of the current process to virtual time.
    #[inline]
    pub fn to_virtual(&self, local: Duration) -> Duration {
        self.acting_process().map_or(local, |p| p.clock.standstill(self.core.now) + p.clock.to_virtual(local))
    }

    /// Returns the virtual time after `local` has passed on the clock of the current process, and the reading of its
    /// monotonic clock then; 0 outside any process.
    #[inline]
    pub fn after(&self, local: Duration) -> (Time, u64) {
        let now = self.core.now;
        let Some(process) = self.acting_process() else { return (now + local, 0) };
        process.clock.after(now, nanos(local))
    }

    /// Returns the virtual time until the monotonic clock of the current process shows `deadline_ns`, or `None` if that
    /// time has been reached.
    #[inline]
    pub fn left_until(&self, deadline_ns: u64) -> Option<Duration> {
        self.acting_process()?.clock.left_until(self.core.now, deadline_ns)
    }

    // ---- output

    /// Records a line that a process prints to the standard stream with this number.
    pub fn print(&mut self, process: ProcessId, stream: u64, line: &[u8]) {
        let word = self.core.pair(process.0, 0);
        self.core.trace.note(self.core.now, Kind::Output, word, stream, line);
        if let Some(watch) = &mut self.processes.get_mut(process).output {
            watch.add(line);
        }
    }

    // ---- points

    /// Schedules a cue for the `nth` time from now that `process`, or any process if `None`, reaches the point `name`.
    pub fn watch(&mut self, process: Option<ProcessId>, name: &str, nth: u64, cue: u32) {
        self.watched.push(Watch { process, name: name.into(), left: nth, cue });
    }

    /// Records that the current process reaches a named point. Returns `true` if a cue was waiting for it.
    pub fn point(&mut self, name: &str) -> bool {
        const NAMES_MAX: usize = 12;
        let is_of_interest = |watch: &Watch| self.reached.len() < NAMES_MAX || *watch.name == *name;
        if self.watched.iter().any(is_of_interest) && self.reached.iter().all(|known| known != name) {
            self.reached.push(name.to_owned());
        }
        self.reach(self.living_actor(), name)
    }

    /// Returns the names of points that were reached while a cue was waiting for one.
    pub fn reached_points(&self) -> &[String] {
        &self.reached
    }

    /// Records that `process` reaches a named point. Returns `true` if a cue was waiting for it.
    fn reach(&mut self, process: Option<ProcessId>, name: &str) -> bool {
        let word = self.core.pair(process.map_or(u32::MAX, |p| p.0), 0);
        self.core.trace.note(self.core.now, Kind::Point, word, 0, name.as_bytes());
        self.cue_watchers(process, name)
    }

    /// Counts a visit of a point for the cues that wait for it. Returns `true` if one of them is due.
    fn cue_watchers(&mut self, process: Option<ProcessId>, name: &str) -> bool {
        let mut due = false;
        let cues = &mut self.core.deferred.cues;
        self.watched.retain_mut(|w| {
            if *w.name != *name || w.process.is_some_and(|p| Some(p) != process) {
                return true;
            }
            w.left -= 1;
            if w.left == 0 {
                cues.push(w.cue);
                due = true;
            }
            w.left > 0
        });
        if due {
            self.core.deferred.agenda.defer();
        }
        due
    }

    // ---- randomness

    /// Returns the random stream of the current process, or that of the test function.
    pub fn random(&mut self) -> &mut Stream {
        match self.actor() {
            Some(a) => self.processes.get_mut(a.process).random(),
            None => &mut self.setup,
        }
    }

    /// Fills `bytes` with the entropy that the operating system would return to the current process.
    pub fn fill_entropy(&mut self, bytes: &mut [u8]) {
        let process = self.acting_number();
        match self.actor() {
            Some(a) => self.processes.get_mut(a.process).entropy().fill(bytes),
            None => self.setup.fill(bytes),
        }
        let word = self.core.pair(process, 1);
        self.core.trace.note(self.core.now, Kind::Draw, word, bytes.len() as u64, bytes);
    }

    /// Returns a random number for the current task and its current wake, one per `slot`. `select!` uses it.
    pub fn draw_for_wake(&mut self, slot: u64) -> u64 {
        match self.actor() {
            Some(Actor { task: Some(task), .. }) => self.core.tasks.draw_for_wake(task, slot),
            _ => self.setup.bits(),
        }
    }
}
