//! One run of a test function, from its seed to its outcome. A search calls it on a separate thread for each run.

use std::any::Any;
use std::panic::AssertUnwindSafe;

use super::roles::Roles;
use super::snapshots::Resume;
use super::workload::DrawnWorkload;
use super::{FaultLimits, HistoryFile, Sim, SimConfig, Surprise};
use crate::fault::{Outcome, Plan};
use crate::invariant::{SiteCounts, Violation};
use crate::requests::Listing;
use tumult_base::judge::Ledger;
use tumult_base::{Fired, Redraw, Seed, Time};
use tumult_journal::Journal;
use tumult_kernel::disk::{CrashPoint, CrashPoints};
use tumult_kernel::trace::{Echo, Feature, Recording, TraceHash};
use tumult_runtime::runtime::executables::ExecutablesOutcome;
use tumult_runtime::runtime::{Cause, Edge, Failure, take_panic};

/// The outcome of one run. It is `Send`, because it leaves the run's thread.
#[derive(Debug)]
pub struct RunOutcome {
    /// The seed of the run. After a shared start-up, it differs from that of the settings.
    pub seed: Seed,
    /// The failure, if the run failed.
    pub failure: Option<Failure>,
    /// The signal that ended the run's operating system process, if one did.
    pub killed_by: Option<i32>,
    /// The hash of all events.
    pub trace: TraceHash,
    /// The virtual time at which the run ended.
    pub ended_at: Time,
    /// In the order of declaration, for reports.
    pub process_names: Vec<String>,
    /// All violations, where violations are collected.
    pub violations: Vec<Violation>,
    /// The faults as they were planned.
    pub plan: Plan,
    /// The outcome of each fault.
    pub faults: Vec<Outcome>,
    /// Whether each fault took effect that was not drawn.
    pub is_triggered: bool,
    /// The faults that the test asks for.
    pub limits: FaultLimits,
    /// The obligations that a passing run has met and missed. A failing one has only its allowances.
    pub ledger: Ledger,
    /// The events that the test has probably not meant.
    pub surprises: Vec<Surprise>,
    /// The `buggify!` sites that fired.
    pub fired: Vec<Fired>,
    /// The features of the run, if the search asked for them.
    pub features: Vec<Feature>,
    /// The edges of instrumented code, if the search asked for them.
    pub edges: Vec<Edge>,
    /// The workloads that were drawn.
    pub workloads: Vec<DrawnWorkload>,
    /// The operations that clients recorded, if [`SimConfig::record`] was set.
    pub histories: Vec<HistoryFile>,
    /// The journal of an experiment.
    pub journal: Option<Box<Journal>>,
    /// The time at which a recovery action began.
    pub recovery_from: Option<Time>,
    /// The sites that were reached, for the coverage of a search.
    pub sites: SiteCounts,
    /// The roles of the processes in an exhaustive search.
    pub roles: Roles,
    /// The moments at which a disk can lose power, if the search asked for them.
    pub crash_points: Option<CrashPoints>,
    /// Those of the start-up, which `crash_points` lacks.
    pub start_up_points: Vec<CrashPoint>,
    /// The requests and the suspensions, as far as a search or a report needs them.
    pub listing: Listing,
    /// Whether the faults stayed within the declared budget, in words; `None` without a budget.
    pub budget: Option<String>,
    /// The files of its executables, and the facts about them that a report shows.
    pub executables: ExecutablesOutcome,
    /// The recorded events, if [`SimConfig::record`] was set.
    pub recording: Option<Recording>,
}

impl RunOutcome {
    /// Returns whether any fault of the plan was drawn from a profile.
    pub fn has_drawn_faults(&self) -> bool {
        self.plan.iter().any(|fault| fault.id.starts_with(super::faults::DRAWN))
    }

    /// Returns the outcome of a run of which only the failure is known.
    pub fn failed(seed: Seed, cause: Cause, at: Time) -> Self {
        Self {
            seed,
            failure: Some(Failure { cause, at, process: None }),
            killed_by: None,
            trace: TraceHash::default(),
            ended_at: at,
            process_names: vec![],
            violations: vec![],
            plan: Plan::new(),
            faults: vec![],
            is_triggered: false,
            limits: FaultLimits::default(),
            ledger: Ledger::default(),
            surprises: vec![],
            fired: vec![],
            features: vec![],
            edges: vec![],
            workloads: vec![],
            histories: vec![],
            journal: None,
            recovery_from: None,
            sites: SiteCounts::default(),
            roles: Roles::default(),
            crash_points: None,
            start_up_points: vec![],
            listing: Listing::default(),
            budget: None,
            executables: ExecutablesOutcome::default(),
            recording: None,
        }
    }
}

/// Services that the caller of a run provides.
#[derive(Debug, Default)]
pub struct RunServices {
    /// Whether the caller can repeat the run in a separate process if necessary.
    pub offers_isolation: bool,
    /// Receives each recorded event as it happens.
    pub echo: Option<Box<dyn Echo>>,
    /// Reserved memory for a recording. A run that has it allocates the same memory whether it is recorded or not. An
    /// unrecorded run does not free it, because unmapping it could not be undone.
    pub reserved: Option<Recording>,
    /// Set if the run can take a snapshot.
    pub resume: Option<Resume>,
}

/// Runs a test function once. Returns `None` if the run must be repeated in a separate process.
pub fn run_once(config: SimConfig, services: RunServices, test: &dyn Fn(&mut Sim)) -> Option<RunOutcome> {
    let has_unused_reserve = services.reserved.is_some() && !config.record;
    let mut sim = Sim::with_config(config);
    sim.use_services(services);
    let result = std::panic::catch_unwind(AssertUnwindSafe(|| test(&mut sim)));
    let failure = match result {
        _ if sim.isolation.wanted => return None,
        Err(payload) => {
            let caught = take_panic();
            Some(RunFailed::of(&*payload, sim.now(), caught.message, caught.site))
        }
        Ok(()) if sim.run.failed.get() => sim.run.failure(),
        Ok(()) if !sim.has_run() => Some(Failure {
            cause: Cause::Setup {
                message: "the test did not run its simulation to the end: call `sim.run()` last".into(),
            },
            at: Time::ZERO,
            process: None,
        }),
        Ok(()) => sim.first_breach(),
    };
    Some(sim.outcome(failure, has_unused_reserve))
}

impl Sim {
    /// Prepares a run whose caller reports its failure and provides these services.
    fn use_services(&mut self, RunServices { offers_isolation, echo, reserved, resume }: RunServices) {
        self.snapshots.resume = resume;
        self.run.is_in_search.set(true);
        self.isolation.offered = offers_isolation;
        let core = &mut self.run.world.borrow_mut().core;
        if let Some(echo) = echo {
            core.trace.echo_to(echo);
        }
        if let Some(reserved) = reserved {
            core.trace.replace_room(reserved);
            core.tasks.reserve_causes();
        }
    }

    /// Collects the outcome after the test function has returned.
    fn outcome(&mut self, failure: Option<Failure>, has_unused_reserve: bool) -> RunOutcome {
        // The search may yet fail an audited run, whose report then needs the crashes and the output.
        let undecided = || Failure { cause: Cause::Undecided { what: String::new() }, at: self.now(), process: None };
        let pending = self.config.search.audit.map(|_| undecided());
        let reported = failure.as_ref().or(pending.as_ref());
        let servers = reported.map_or_default(|failure| self.server_states(failure));
        let (edges, recording) = (self.run.edges.take(), self.recording());
        let histories =
            if recording.is_some() { self.histories.iter().map(|history| history.export()).collect() } else { vec![] };
        let results = std::mem::take(&mut self.results);
        self.settle_plan();
        let faults = self.fault_outcomes();
        let seed = Redraw::seed_of_run(self.config.seed, &self.config.search.redraws);
        let mut ledger = if failure.is_none() {
            self.take_ledger(seed, &faults)
        } else {
            self.run.with_ledger(|it| it.only_allowances())
        };
        self.record_disturbances(&mut ledger, &faults);
        let (is_triggered, limits) = (self.is_triggered(&faults), self.fault_limits());
        let surprises = self.surprises();
        let observations = self.take_observations(&faults);
        let (roles, listing) = (self.roles(), Listing { observations, ..self.take_listing() });
        let (budget, crash_points) = (self.budget_verdict(), self.take_crash_points());
        let mut executables = self.executables_outcome(reported.filter(|_| recording.is_some()));
        executables.stuck = servers.stuck;
        executables.output.extend(servers.output);
        let mut world = self.run.world.borrow_mut();
        if has_unused_reserve {
            std::mem::forget(world.core.trace.replace_room(Recording::default()));
        }
        let features = world.core.trace.take_features();
        let now = world.now();
        RunOutcome {
            seed,
            failure,
            killed_by: None,
            trace: world.core.trace.hash(),
            ended_at: now,
            process_names: world.processes.iter().map(|(_, p)| p.name.to_string()).collect(),
            violations: self.hooks.checks.found(),
            plan: self.faults.plan.clone(),
            faults,
            is_triggered,
            limits,
            ledger,
            surprises,
            fired: world.sites.fired.clone(),
            features,
            edges,
            workloads: self.workloads.clone(),
            histories,
            journal: results.journal,
            recovery_from: results.recovery_from,
            sites: SiteCounts::new(&world.sites),
            roles,
            crash_points,
            start_up_points: std::mem::take(&mut self.startup.crashes.points),
            listing,
            budget,
            executables,
            recording,
        }
    }
}

/// The panic payload with which [`Sim::run`] unwinds in a search.
pub(crate) struct RunFailed(pub(crate) Failure);

impl RunFailed {
    /// Returns the failure behind a caught panic: the run's own failure, or a panic of the test function.
    pub(crate) fn of(payload: &(dyn Any + Send), at: Time, message: String, site: String) -> Failure {
        match payload.downcast_ref::<Self>() {
            Some(Self(failure)) => failure.clone(),
            None => Failure { cause: Cause::Panic { message, site }, at, process: None },
        }
    }
}
