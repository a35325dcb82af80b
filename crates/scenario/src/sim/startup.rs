//! The start-up of a run: processes start in order and become ready, before clients and faults begin.

mod conditions;
pub(super) mod crashes;
pub(super) mod early_crashes;
mod interruptions;
pub(super) mod last_words;
#[cfg(feature = "executables")]
mod probe;
pub(super) mod remains;
mod supervisor;

use std::time::Duration;

use super::{Process, Sim, redraws};
use crate::process::Readiness;
use conditions::Conditions;
pub(super) use supervisor::Supervisor;
use tumult_base::{Time, VecMap};
use tumult_runtime::runtime::{Cause, executables::Loading};
use tumult_runtime::task::{Stop, Until, run_until};

/// The declarations for the start-up, and its end.
#[derive(Default)]
pub(super) struct Startup {
    /// The conditions of the processes that are not ready yet.
    conditions: VecMap<Process, Conditions>,
    /// The arguments of [`Sim::start_after`].
    order: VecMap<Process, Vec<Process>>,
    /// The ordinary program, if the start-up ends with loading it.
    pub(super) loaded: Option<Process>,
    /// The plain test of an experiment, which starts with the triggers.
    pub(super) deferred: Option<Process>,
    ended_at: Time,
    pub(super) crashes: crashes::Crashes,
    pub(super) interruptions: interruptions::Interruptions,
    pub(super) remains: Option<remains::DataAfterStart>,
    /// The processes that are ready once they listen on a port.
    pub(super) listeners: Vec<Process>,
    /// The first container of each process that has an image.
    #[cfg(feature = "images")]
    pub(super) images: VecMap<Process, super::images::Installation>,
}

impl Sim {
    /// Marks a process as ready once it listens on this TCP port. If a process has several conditions, all must hold.
    ///
    /// A run with such conditions begins with a startup, which ends when all processes are ready:
    ///
    /// - A process starts when those that were declared before it are ready, and a client without a condition at the
    ///   end of the startup. [`start_after`](Self::start_after) changes this order.
    /// - No fault occurs during startup, except in a [crash-point search](Self::crash_first_start) and
    ///   [at its requests](crate::fault::Condition::during_startup). The times of faults count from its end.
    /// - The run fails if a process ends before it is ready, or is not ready [in time](Self::ready_within).
    ///
    /// The conditions apply to the first start of a process, and not to restarts after startup.
    ///
    /// ```
    /// use std::time::Duration;
    /// use tumult_sim::{Sim, net::{TcpListener, TcpStream}, time::sleep};
    ///
    /// let mut sim = Sim::new(1);
    /// let server = sim.process("server", || async {
    ///     sleep(Duration::from_secs(3)).await; // reads its log
    ///     let _listener = TcpListener::bind("0.0.0.0:80").await.unwrap();
    ///     std::future::pending::<()>().await;
    /// });
    /// sim.ready_on_port(server, 80);
    /// sim.client("client", || async { TcpStream::connect("server:80").await.map(drop) });
    /// sim.run();
    /// ```
    ///
    /// # Panics
    /// Panics if the simulation has started, or if `port` is 0.
    #[track_caller]
    pub fn ready_on_port(&mut self, process: Process, port: u16) {
        self.conditions_of(process).declared.add_port(port);
    }

    /// Marks a process as ready once `condition` is true; see [`ready_on_port`](Self::ready_on_port). The condition is
    /// evaluated between two instants of virtual time. It can read observed state.
    ///
    /// # Panics
    /// Panics if the simulation has started.
    #[track_caller]
    pub fn ready_when(&mut self, process: Process, condition: impl FnMut() -> bool + 'static) {
        self.conditions_of(process).functions.push(Box::new(condition));
    }

    /// Sets the virtual time within which a process must become ready after its start. Default: 60 s.
    ///
    /// # Panics
    /// Panics if the simulation has started.
    #[track_caller]
    pub fn ready_within(&mut self, process: Process, limit: Duration) {
        self.conditions_of(process).declared.limit = Some(limit);
    }

    /// Starts `process` when `others` are ready, instead of in declaration order. A process without a
    /// condition is ready when it has started. Subsequent calls add to `others`.
    ///
    /// Members of a cluster that need each other to become ready must start together: pass an empty list for each.
    ///
    /// # Panics
    /// Panics if the simulation has started.
    #[track_caller]
    pub fn start_after(&mut self, process: Process, others: impl IntoIterator<Item = Process>) {
        assert!(!self.started, "failed to set the startup order: the simulation has started; call `start_after` first");
        self.startup.order.get_or_default(process).extend(others);
    }

    /// Marks a process as ready once it has finished.
    pub(super) fn ready_on_finish(&mut self, process: Process) {
        self.conditions_of(process).declared.finishes = true;
    }

    /// Marks a process as ready once it listens on one of these TCP `ports`.
    pub(super) fn ready_on_any_port(&mut self, process: Process, ports: Vec<u16>) {
        self.conditions_of(process).declared.ports.push(ports);
    }

    /// Lets the run continue if a process with conditions is not ready in time, or finishes successfully first.
    pub(super) fn make_readiness_optional(&mut self, process: Process) {
        self.conditions_of(process).declared.is_optional = true;
    }

    /// Lets an attempt of the readiness commands of a process fail if it takes longer than `limit`.
    #[cfg(feature = "executables")]
    pub(super) fn limit_probes(&mut self, process: Process, limit: Duration) {
        self.conditions_of(process).declared.attempt_limit = Some(limit);
    }

    /// Returns the conditions of a process, if it has any, as a requirement whose time is at most `limit`.
    #[cfg(feature = "images")]
    pub(super) fn required_readiness(&self, process: Process, limit: Option<Duration>) -> Option<Readiness> {
        let conditions = self.startup.conditions.get(&process).filter(|conditions| !conditions.declared.is_empty())?;
        let limit = Some(conditions.limit().min(limit.unwrap_or(Duration::MAX)));
        Some(Readiness { limit, is_optional: false, ..conditions.declared.clone() })
    }

    /// Adopts the conditions of a process function.
    #[track_caller]
    pub(super) fn declare_readiness(&mut self, process: Process, readiness: Option<Readiness>) {
        if let Some(readiness) = readiness {
            #[cfg(feature = "executables")]
            for command in &readiness.commands {
                self.copy_files(process, crate::process::ProcessFunction::files(command));
                self.conditions_of(process).probes.push(probe::Probe::new(command));
            }
            self.conditions_of(process).declared = readiness;
        }
    }

    #[track_caller]
    fn conditions_of(&mut self, process: Process) -> &mut Conditions {
        assert!(
            !self.started,
            "failed to declare when `{}` is ready: startup is over; declare it before the run, or wait with \
             `run_until`",
            self.name(process)
        );
        self.startup.conditions.get_or_default(process)
    }

    /// Returns the end of the start-up, which is 0 for a run without one.
    pub(crate) fn ready_at(&self) -> Time {
        self.startup.ended_at
    }

    /// Starts the declared processes, each in its turn. Returns false if the run has failed.
    pub(super) fn start_processes(&mut self) -> bool {
        let mut present = self.processes();
        let is_present = |p: &Process| !self.config.choices.absent.contains(&self.name(*p));
        if !self.config.choices.absent.is_empty() {
            present.retain(is_present);
        }
        self.startup.deferred.take_if(|test| !present.contains(test));
        present.retain(|process| Some(*process) != self.startup.deferred);
        self.startup.conditions.retain(|process, _| present.contains(process));
        let listeners = self.startup.conditions.iter().filter(|(_, it)| !it.declared.ports.is_empty());
        self.startup.listeners = listeners.map(|(process, _)| *process).collect();
        self.arm_start_up_cycle();
        self.arm_interruptions();
        if let Some(program) = self.startup.loaded {
            present.retain(|server| *server != program);
            return self.start_up(present) && self.load(program) && self.end_start_up(&[program]);
        }
        let mut last = present;
        if !self.startup.conditions.is_empty() || !self.startup.order.is_empty() || !self.flows.is_empty() {
            let first;
            (last, first) = last.into_iter().partition(|p| self.starts_last(*p));
            self.survey_start_up();
            if !self.start_up(first) || !self.end_start_up(&last) {
                return false;
            }
            last.retain(|client| !self.flows.processes().contains(client));
        } else {
            self.end_interruptions();
            self.redraw_after_start_up();
        }
        for process in last {
            self.run.world.borrow_mut().start(process);
        }
        true
    }

    /// Applies the redraws that wait for the end of the start-up, which may be empty.
    fn redraw_after_start_up(&self) {
        for redraw in self.config.search.split_redraws().1 {
            redraws::schedule(&self.run, &self.hooks, *redraw);
        }
    }

    /// Runs an ordinary program until it is loaded. Returns false if the run has failed.
    fn load(&mut self, program: Process) -> bool {
        self.share_servers();
        let run = &self.run;
        run.executables.borrow_mut().setup.loading = Some(Loading::Begun);
        run.world.borrow_mut().start(program);
        let mut is_done =
            || run.executables.borrow().setup.loading != Some(Loading::Begun) || run.world.borrow().clients_left == 0;
        run_until(run, Time::MAX, Until::Condition(&mut is_done)) != Stop::Failed
    }

    /// Takes the snapshot of the start-up, and then applies all that its continuations do not share. The processes `last` have
    /// not begun their work. Returns false if the run has failed.
    fn end_start_up(&mut self, last: &[Process]) -> bool {
        if !self.set_end_of_start_up() {
            return false;
        }
        self.end_survey_of_start_up();
        // The trial passes belong neither to the startup that a search disturbs, nor to the time for faults.
        let is_tried = self.flows.is_empty() || self.try_flows() && self.set_end_of_start_up();
        if !is_tried || !self.await_first_passes() {
            return false;
        }
        self.share_start_up(last);
        if self.config.search.keeps_start_up {
            let mut world = self.run.world.borrow_mut();
            world.sites.fired.clear();
            if let Err(name) = world.choose_draws(&self.config.choices) {
                drop(world);
                self.refuse_unknown_process(&name);
                return false;
            }
        }
        self.redraw_after_start_up();
        if let Some(program) = self.startup.loaded {
            self.vary(program);
        }
        true
    }

    /// Advances to a whole millisecond, because people read and edit the times of plans. Returns false if the run has failed.
    fn set_end_of_start_up(&mut self) -> bool {
        self.startup.ended_at = Time::from_nanos(self.now().as_nanos().next_multiple_of(1_000_000));
        self.advance_to(self.startup.ended_at)
    }

    /// Returns whether a process waits for the end of the start-up.
    fn starts_last(&self, process: Process) -> bool {
        let Startup { conditions, order, .. } = &self.startup;
        let is_ordered = order.iter().any(|(p, others)| *p == process || others.contains(&process));
        let is_client = self.run.world.borrow().processes.get(process).is_client;
        is_client && !conditions.contains_key(&process) && !is_ordered || self.flows.processes().contains(&process)
    }

    /// Returns a process that `process` still waits for. `unstarted` is sorted.
    fn awaited_by(&self, process: Process, unstarted: &[Process]) -> Option<Process> {
        let Startup { conditions, order, .. } = &self.startup;
        if let Some(others) = order.get(&process) {
            return others.iter().copied().find(|p| conditions.contains_key(p) || unstarted.binary_search(p).is_ok());
        }
        // A process that an earlier one needs takes its place in the order.
        let place =
            order.iter().find(|(_, others)| others.contains(&process)).map_or(process, |(p, _)| process.min(*p));
        conditions.keys().next().copied().filter(|first| *first < place)
    }

    /// Runs until these processes have started and are ready. Returns false if the run has failed.
    fn start_up(&mut self, mut unstarted: Vec<Process>) -> bool {
        if let Some((process, _)) = self.startup.conditions.iter().find(|(_, conditions)| conditions.is_empty()) {
            let name = self.name(*process);
            return self
                .refuse(format!("`{name}` has `ready_within`, but no condition; add one, such as `ready_on_port`"));
        }
        let mut have_clients_begun = false;
        // Each round makes a process ready, passes the only power cycle or an interruption, or fails the run.
        loop {
            while let Some(n) = unstarted.iter().position(|p| self.awaited_by(*p, &unstarted).is_none()) {
                let process = unstarted.remove(n);
                self.run.world.borrow_mut().start(process);
                if let Some(conditions) = self.startup.conditions.get_mut(&process) {
                    conditions.start_waiting(&self.run, process);
                    conditions.watch_output(&self.run, process);
                }
            }
            let deadlines = self.startup.conditions.values().filter_map(|c| c.deadline);
            let Some(deadline) = deadlines.chain(self.instant_before_cycle()).min() else { break };
            let waiting: Vec<Process> = self.startup.conditions.keys().copied().collect();
            let has_passed =
                if self.is_interrupted() { self.supervise() } else { self.await_one(deadline, &unstarted) };
            if !has_passed {
                return false;
            }
            self.note_ready(waiting);
            // A power cycle can follow in the last millisecond. The data then has the work of the clients too.
            if self.startup.conditions.is_empty() && !have_clients_begun {
                self.read_remains(remains::StartKind::Startup, self.is_interrupted());
                have_clients_begun = !unstarted.is_empty();
            }
        }
        if !unstarted.is_empty() {
            let waits = self.describe_waits(&unstarted);
            return self.refuse(format!("{waits}; remove one of these waits with `start_after`"));
        }
        self.end_interruptions();
        !self.has_failed()
    }

    /// Runs until at least one more process is ready, or a fault has occurred. Returns false if the run has failed.
    fn await_one(&mut self, deadline: Time, unstarted: &[Process]) -> bool {
        let is_cycle_next = self.instant_before_cycle() == Some(deadline);
        let (run, conditions) = (&self.run, &mut self.startup.conditions);
        let has_ended = |process: Process| {
            !run.world.borrow().processes.get(process).is_alive() && !self.hooks.awaits_restart(run, process)
        };
        for (process, conditions) in conditions.iter_mut() {
            conditions.follow_restart(run, *process);
        }
        let count = conditions.len();
        let mut ended = None;
        let supervisor = &self.hooks.supervisor;
        let mut has_changed = || {
            if supervisor.borrow().is_active() {
                return true;
            }
            conditions.retain(|process, conditions| conditions.deadline.is_none() || !conditions.hold(run, *process));
            ended = conditions.iter().find(|(p, c)| c.deadline.is_some() && has_ended(**p)).map(|(p, _)| *p);
            ended.is_some()
                || conditions.len() < count
                || conditions.iter().any(|(process, conditions)| conditions.has_lost_probes(run, *process))
        };
        let failed = match run_until(run, deadline, Until::Condition(&mut has_changed)) {
            Stop::Failed => return false,
            _ if supervisor.borrow().is_active() => None,
            Stop::Done => ended,
            Stop::Reached | Stop::Empty if is_cycle_next => return self.pass_cycle(),
            Stop::Reached | Stop::Empty => {
                run.world.borrow_mut().idle_until(deadline);
                conditions.iter().find(|(_, conditions)| conditions.deadline == Some(deadline)).map(|(p, _)| *p)
            }
        };
        let Some(process) = failed else { return true };
        if conditions[&process].waive(run, process) {
            conditions.remove(&process);
            return true;
        }
        let mut what = conditions[&process].describe(run, process);
        // The order has worked in the run from which a power cycle of the start-up stems.
        if ended.is_none() && !unstarted.is_empty() && self.config.start_up_cycle().is_none() {
            let waits = self.describe_waits(unstarted);
            let fix = "with `start_after(p, [])` in Rust, and as one entry of `machines` in a file";
            what = format!("{what} ({waits}; processes that need each other start together: {fix})");
        }
        self.run.fail(Cause::NotReady { what, said: last_words::of_unready(run, process) }, Some(process));
        false
    }

    fn describe_waits(&self, unstarted: &[Process]) -> String {
        let describe =
            |p: &Process| Some(format!("{} waits for {}", self.name(*p), self.name(self.awaited_by(*p, unstarted)?)));
        unstarted.iter().filter_map(describe).collect::<Vec<_>>().join(", ")
    }

    /// Fails the run because of its declarations, and returns false.
    fn refuse(&self, reason: impl std::fmt::Display) -> bool {
        self.run.fail(Cause::Setup { message: format!("failed to start the processes: {reason}") }, None);
        false
    }
}
