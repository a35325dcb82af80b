//! Methods of [`Sim`] that let the system recover for an [audit](crate::audit), and collect its observations.

use std::ops::Range;
use std::rc::Rc;
use std::time::Duration;

use super::{PlannedFaultInternals as _, Process, Sim, SimConfig, SimInternals as _};
use crate::audit::{Audit, Flow, LastState, Observations, Pass, Stop, Tolerance};
use crate::data::Scope;
use crate::fault::{Fault, Outcome, Profile, When};
use crate::timing::Sample;
use tumult_base::{ProcessId, Time};
use tumult_oracle::Schedule;
use tumult_runtime::runtime::Cause;

/// The number of failed starts in a row after which an audit backs off, and the delay that they then get.
const FAILED_STARTS: usize = 3;
const BACKOFF: Duration = Duration::from_secs(20);
/// For this time after the faults, a failure wakes no resting client. Most servers need a moment to come back.
const COMEBACK: Duration = Duration::from_secs(5);

/// The clients that record their flows.
pub trait Clients {
    /// Tells them what the search wants of them.
    fn instruct(&self, config: &SimConfig);
    /// Gives them the passes of a reference. That adds no event to the trace, so it can follow a snapshot.
    fn follow(&self, schedule: &Schedule);
    /// Ends the rest of all clients if a flow has failed since a time. Its recovery may need them, as it may need a heartbeat.
    fn wake_after_failure(&self, since: Time);
    /// Returns whether one of the last passes of a flow has begun after a time, and has failed.
    fn have_failed_since(&self, since: Time) -> bool;
    /// Returns whether all flows have worked since a time, with at most a latency.
    fn work_since(&self, since: Time, latency: Duration) -> bool;
}

/// The state of a run that concerns its audit.
#[derive(Default)]
#[expect(missing_debug_implementations, reason = "it has a trait object")]
pub struct AuditState {
    /// The flows that clients have recorded themselves.
    pub flows: Vec<Flow>,
    /// See [`Observations::whole_passes`].
    pub(super) whole_passes: Vec<(u32, u64, bool)>,
    /// The ready-made servers on which the code under test relies.
    pub dependencies: Vec<Process>,
    /// These clients.
    pub clients: Option<Rc<dyn Clients>>,
    /// Whether the phases may end once their flows work again. A declared check needs all of them.
    pub may_end_early: bool,
    /// A time after the startup in which these clients at most log in, and in which no fault can occur.
    pub time_before_passes: Duration,
    /// The data of the servers, once it is read.
    pub last_state: Option<LastState>,
    /// The time from which the clients have waited for the background work.
    pub settled_from: Option<Time>,
    /// The samples for which the search has asked.
    pub samples: Vec<Sample>,
    /// The time at which the workload has ended.
    idle_since: Option<Time>,
}

impl Sim {
    /// Lets the faults of the search end, and background work finish, and then reads the data. Clients that record their flows wait themselves.
    pub(crate) fn settle(&mut self) {
        let is_due = self.audit.flows.is_empty() && !self.has_failed();
        let Some(audit) = self.config.search.audit.filter(|_| is_due) else { return };
        let idle_since = *self.audit.idle_since.insert(self.now());
        while self.is_operating() && self.advance_to(self.now() + Duration::from_secs(1)) {}
        let end = |it: &Outcome| it.healed_at.or(Some(it.injected_at? + it.fault.lasts.unwrap_or_default()));
        loop {
            let faults = self.fault_outcomes();
            let calm = faults.iter().filter(|it| it.fault.is_searched()).filter_map(end).fold(idle_since, Time::max);
            let until = (calm + audit.settling()).min(self.now() + Duration::from_secs(1));
            if until <= self.now() {
                break;
            }
            if !self.advance_in_audit(until) {
                return;
            }
        }
        let faults = self.fault_outcomes();
        if self.extras.readers.servers().all(|server| self.why_down(ProcessId(server), &faults).is_none()) {
            self.keep_last_state();
        }
    }

    /// Runs until `limit`. Returns false if the run has failed, or if a server has failed to start for long enough.
    ///
    /// Starts take much real time, so a server that keeps failing gets a longer delay, as under an orchestrator.
    pub(crate) fn advance_in_audit(&mut self, limit: Time) -> bool {
        let faults = self.fault_outcomes();
        let is_calm = !faults.iter().any(|it| it.fault.is_searched() && it.is_active());
        let patience =
            self.config.search.audit.filter(|it| *it == Audit::Patient).map_or(Duration::ZERO, Audit::recovery);
        for server in self.processes() {
            if is_calm && self.keeps_failing(server, &faults) {
                if calm_since(&faults).is_some_and(|calm| self.now() >= calm + patience) {
                    return false;
                }
                let mut world = self.run.world.borrow_mut();
                world
                    .processes
                    .get_mut(server)
                    .restart_policy
                    .iter_mut()
                    .for_each(|it| it.delay = it.delay.max(BACKOFF));
            }
        }
        self.advance_to(limit)
    }

    /// Lets the clients of an audited run log in, so that its start includes that. Many servers also load their code only
    /// once their port is open. Returns false if the run has failed.
    pub(super) fn await_first_passes(&mut self) -> bool {
        let time = self.audit.time_before_passes;
        self.config.search.audit.is_none() || time.is_zero() || self.advance_to(self.now() + time)
    }

    /// Tells the clients what the search wants of them.
    pub(super) fn instruct_clients(&self) {
        self.audit.clients.iter().for_each(|clients| clients.instruct(&self.config));
    }

    /// Makes a reference for a search. It has the `triggers` of the time `during`, but takes no samples and has no verdict.
    pub(crate) fn follow_schedule(
        &mut self,
        during: Range<Time>,
        triggers: &[Fault],
        epilogue: impl FnOnce(&mut Self),
    ) -> ! {
        if self.advance_in_schedule(during.start) {
            self.arm_triggers(triggers);
            self.advance_in_schedule(during.end);
            self.heal_faults();
        }
        epilogue(self);
        self.conclude_flows();
        self.fail_at(self.now(), Cause::Undecided { what: "the run is only a reference".into() })
    }

    /// Runs a reference until `limit`, or until its last pass is due. Returns whether a pass is left.
    ///
    /// It looks only at the next pass, because the run may continue from a snapshot with other later ones.
    fn advance_in_schedule(&mut self, limit: Time) -> bool {
        loop {
            let passes = self.config.search.schedule.iter().flat_map(|schedule| &schedule.passes);
            let next = passes.map(|pass| self.ready_at() + pass.at).filter(|at| *at > self.now()).min();
            match next {
                Some(_) if self.now() >= limit => return true,
                Some(next) if self.advance_to(next.min(limit)) => {}
                _ => return false,
            }
        }
    }

    /// Reads the data of all servers for the audit.
    pub(crate) fn keep_last_state(&mut self) {
        self.faults.period.before_audit = Some(self.count_writes());
        self.audit.last_state = Some(LastState { at: self.now(), dumps: self.read_data(|_| true, Scope::Rows) });
    }

    /// Returns the clients and the time from which they must work, once the phases of a run only wait for that. In the
    /// undisturbed run of a single flow, that time is the beginning of DURING.
    fn awaited_recovery(&self) -> Option<(&dyn Clients, Time)> {
        let is_disturbed = self.has_searched_fault();
        let is_due = self.config.search.audit.is_some() && (is_disturbed || self.config.search.only_flow.is_some());
        let clients = self.audit.clients.as_deref().filter(|_| is_due && self.audit.may_end_early)?;
        let faults = self.fault_outcomes();
        let calm = calm_since(&faults).or_else(|| (!is_disturbed).then_some(self.faults.period.begun_at))?;
        faults.iter().all(|fault| fault.injected_at.is_some() && !fault.is_active()).then_some((clients, calm))
    }

    /// Wakes the resting clients if a flow still fails after the faults.
    pub(crate) fn wake_clients(&self) {
        if let Some((clients, calm)) = self.awaited_recovery() {
            clients.wake_after_failure(calm + COMEBACK);
        }
    }

    /// Returns whether the rest of the phases can be left out, because the system has recovered or keeps failing to start.
    pub(crate) fn can_end_early(&self) -> bool {
        let Some((clients, calm)) = self.awaited_recovery() else { return false };
        // A slow flow is a suspicion, which only more of the load can confirm.
        let latency = if self.config.search.audit == Some(Audit::Brief) { Duration::MAX } else { Pass::FAST };
        let faults = self.fault_outcomes();
        clients.work_since(calm, latency)
            || self.processes().into_iter().any(|server| self.keeps_failing(server, &faults))
    }

    fn keeps_failing(&self, server: Process, faults: &[Outcome]) -> bool {
        self.crash_loop(server, faults).is_some_and(|(starts, _)| starts >= FAILED_STARTS)
    }

    /// Returns the least duration of DURING. After a long outage of a search, the system gets as much time again.
    pub(crate) fn time_for_outages(&self) -> Duration {
        let searched = self.config.plan.iter().flatten().filter(|fault| fault.is_searched() && fault.is_trigger());
        let ends = searched.filter_map(|fault| match fault.when {
            When::At(at) => Some(at.since_start() + fault.lasts?.saturating_mul(2)),
            When::On(_) => None,
        });
        ends.max().unwrap_or_default()
    }

    /// Returns the observations of a run that has ended, if it belongs to `search = "auto"`.
    pub(super) fn take_observations(&mut self, faults: &[Outcome]) -> Observations {
        if self.config.search.site.is_none() && self.config.search.audit.is_none() {
            return Observations::default();
        }
        let (flows, last_state) = (std::mem::take(&mut self.audit.flows), self.audit.last_state.take());
        let samples = std::mem::take(&mut self.audit.samples);
        let mut budgets = self.profiles().map(|profile| self.complete(profile).budget).chain(self.complete_budget());
        let is_over_budget = budgets.any(|budget| self.excess_over(&budget).is_some());
        let down = self.processes().into_iter().filter_map(|it| Some((it.0, self.why_down(it, faults)?))).collect();
        let tolerance = self.tolerance();
        let machines = self.describe_machines(tolerance.as_ref().and_then(|tolerance| tolerance.grace));
        let world = self.run.world.borrow();
        let end = self.faults.period.ended_at().into_iter().chain(self.audit.idle_since).fold(world.now(), Time::min);
        Observations {
            surging: world.processes.iter().filter(|(_, it)| it.load_reads > 0).map(|(id, _)| id.0).collect(),
            dependencies: self.dependencies().into_iter().collect(),
            tolerance,
            machines,
            shutdowns: self.hooks.injector.borrow().shutdowns(),
            is_over_budget,
            period: self.faults.period.begun_at..end,
            calm_since: calm_since(faults).unwrap_or_default(),
            down,
            flows,
            whole_passes: self.audit.whole_passes.clone(),
            may_end_early: self.audit.may_end_early,
            last_state,
            settled_from: self.audit.settled_from,
            samples,
            findings: vec![],
            item: None,
            listed: None,
        }
    }

    /// Returns the ready-made servers, whose own files are not under test.
    pub(super) fn dependencies(&self) -> Vec<u32> {
        let launched = &self.run.executables.borrow().processes.launched;
        let presets = self.extras.readers.servers().filter(|server| launched.contains(&ProcessId(*server)));
        self.audit.dependencies.iter().map(|server| server.0).chain(presets).collect()
    }

    fn profiles(&self) -> impl Iterator<Item = &Profile> {
        self.faults.profiles.iter().map(|(profile, _)| profile).chain(&self.faults.profile_of_triggers)
    }

    fn tolerance(&self) -> Option<Tolerance> {
        let kinds = self.profiles().flat_map(|profile| profile.weights.entries()).filter(|(_, weight)| *weight > 0);
        let mut spared = self.profiles().next()?.spared.clone();
        spared.retain(|name| self.profiles().all(|profile| profile.spared.contains(name)));
        let stop = kinds.map(|(kind, _)| Stop::from(*kind)).max().unwrap_or_default();
        Some(Tolerance { stop, grace: self.profiles().filter_map(|profile| profile.grace).max(), spared })
    }

    /// Says why a server does not run, unless it is only between two starts.
    fn why_down(&self, process: Process, faults: &[Outcome]) -> Option<String> {
        let world = self.run.world.borrow();
        let server = world.processes.get(process);
        let is_final = server.restart_policy.is_none_or(|it| it.limit.is_some() && server.has_exceeded_start_limit);
        let is_retired = self.hooks.platform.borrow().record.retired.contains(&process.0);
        if server.is_client || process.index() >= self.declared_first || is_retired {
            None
        } else if is_final && !server.is_alive() {
            Some(format!("{} has ended, and has no `restart` that brings it back", server.name))
        } else {
            self.crash_loop(process, faults).map(|(_, why)| why)
        }
    }
}

/// Returns the end of the last fault.
pub(super) fn calm_since(faults: &[Outcome]) -> Option<Time> {
    faults.iter().filter_map(|it| it.healed_at.or(it.injected_at)).max()
}
