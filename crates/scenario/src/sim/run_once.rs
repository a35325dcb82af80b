//! One run of a test function, from its seed to its outcome. A search calls it on a separate thread for each run.

use std::panic::AssertUnwindSafe;

use super::roles::Roles;
use super::workload::Drawing;
use super::{HistoryFile, RunFailed, Sim, SimConfig};
use crate::fault::{Outcome, Plan};
use crate::invariant::{SiteCounts, Violation};
use tumult_base::{Fired, Seed, Time};
use tumult_journal::Journal;
use tumult_kernel::trace::{Echo, Features, Recording, TraceHash};
use tumult_runtime::runtime::{Cause, Failure, take_panic};

/// The outcome of one run. It is `Send`, because it leaves the run's thread.
#[derive(Debug)]
pub struct RunOutcome {
    pub seed: Seed,
    /// The failure, if the run failed.
    pub failure: Option<Failure>,
    pub trace: TraceHash,
    pub ended_at: Time,
    /// In the order of declaration, for reports.
    pub process_names: Vec<String>,
    /// All violations, where violations are collected.
    pub violations: Vec<Violation>,
    /// The faults as they were planned.
    pub plan: Plan,
    /// The outcome of each fault.
    pub faults: Vec<Outcome>,
    /// The `buggify!` sites that fired.
    pub fired: Vec<Fired>,
    /// The kinds of events that occurred, if the search asked for them.
    pub features: Option<Box<Features>>,
    /// The workloads that were drawn.
    pub workloads: Vec<Drawing>,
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
    /// Whether the faults stayed within the declared budget, in words; `None` without a budget.
    pub budget: Option<String>,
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
            trace: TraceHash::default(),
            ended_at: at,
            process_names: vec![],
            violations: vec![],
            plan: Plan::new(),
            faults: vec![],
            fired: vec![],
            features: None,
            workloads: vec![],
            histories: vec![],
            journal: None,
            recovery_from: None,
            sites: SiteCounts::default(),
            roles: Roles::default(),
            budget: None,
            recording: None,
        }
    }
}

/// Services that the caller of a run provides.
#[derive(Debug, Default)]
pub struct Surroundings {
    /// Whether the caller can repeat the run in a separate process if necessary.
    pub offers_isolation: bool,
    /// Receives each recorded event as it happens.
    pub echo: Option<Box<dyn Echo>>,
    /// Reserved memory for a recording. A run that has it allocates the same memory whether it is recorded or not. An
    /// unrecorded run does not free it, because unmapping it could not be undone.
    pub room: Option<Recording>,
}

/// Runs a test function once. Returns `None` if the run must be repeated in a separate process.
pub fn run_once(config: SimConfig, surroundings: Surroundings, test: &dyn Fn(&mut Sim)) -> Option<RunOutcome> {
    let (seed, has_unused_room) = (config.seed, surroundings.room.is_some() && !config.record);
    let mut sim = Sim::with_config(config);
    sim.run.quiet.set(true);
    sim.isolating.offered = surroundings.offers_isolation;
    if let Some(echo) = surroundings.echo {
        sim.run.world.borrow_mut().core.trace.echo_to(echo);
    }
    if let Some(room) = surroundings.room {
        let core = &mut sim.run.world.borrow_mut().core;
        core.trace.replace_room(room);
        core.tasks.reserve_causes();
    }
    let result = std::panic::catch_unwind(AssertUnwindSafe(|| test(&mut sim)));
    let failure = match result {
        _ if sim.isolating.wanted => return None,
        Err(payload) => {
            let caught = take_panic();
            Some(RunFailed::of(&*payload, sim.now(), caught.message, caught.site))
        }
        Ok(()) if sim.run.failed.get() => sim.run.failure(),
        Ok(()) if !sim.has_run() => Some(Failure {
            cause: Cause::Setup { message: "the test did not run its simulation: call `sim.run()`".into() },
            at: Time::ZERO,
            process: None,
        }),
        Ok(()) => None,
    };
    let recording = sim.recording();
    let histories = if recording.is_some() { sim.histories.iter().map(|export| export()).collect() } else { vec![] };
    let left = std::mem::take(&mut sim.evidence);
    sim.settle_plan();
    let faults = sim.fault_outcomes();
    let roles = sim.roles();
    let budget = sim.budget_verdict();
    let mut world = sim.run.world.borrow_mut();
    if has_unused_room {
        std::mem::forget(world.core.trace.replace_room(Recording::default()));
    }
    let features = world.core.trace.take_features();
    Some(RunOutcome {
        seed,
        failure,
        trace: world.core.trace.hash(),
        ended_at: world.now(),
        process_names: world.processes.iter().map(|(_, p)| p.name.to_string()).collect(),
        violations: sim.hub.checks.found(),
        plan: sim.plan().clone(),
        faults,
        fired: world.sites.fired.clone(),
        features,
        workloads: sim.workloads.clone(),
        histories,
        journal: left.journal,
        recovery_from: left.recovery_from,
        sites: SiteCounts::new(world.sites.counts()),
        roles,
        budget,
        recording,
    })
}
