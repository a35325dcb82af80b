//! [`Replays`]: the fault-free runs that follow the schedules of the oracle, and the profile that some of them yield.

use std::sync::Arc;

use super::super::references::{References, run_plainly};
use super::observed::observation;
use crate::search::exhaust::plain;
use crate::search::runner::Runner;
use tumult_base::{Seed, VecMap};
use tumult_oracle::{Observation, Profile, Question, Schedule, Workload};
use tumult_scenario::audit::{Flow, Reading};
use tumult_scenario::fault::Plan;
use tumult_scenario::sim::{RunOutcome, SimConfig};

/// A varied reference begins this much later, so that each part of its dates differs: 400 days, 1 h, 1 min and 1.237 s.
const SHIFT_NS: i64 = 34_563_661_237_000_000;

#[derive(Debug)]
pub(super) struct Reference {
    pub(super) observation: Arc<Observation>,
    pub(super) replies: VecMap<Question, Reading>,
}

#[derive(Debug, Default)]
pub(super) struct Replays {
    references: References<Option<Arc<Reference>>>,
    profiles: References<Option<Arc<Profile>>>,
}

impl Replays {
    /// Returns the run that follows a schedule, with the settings of the `undisturbed` one; `None` if a step fails in it.
    pub(super) fn reference(
        &self,
        runner: &Runner<'_>,
        undisturbed: &SimConfig,
        schedule: &Schedule,
    ) -> Option<Arc<Reference>> {
        let mut config = SimConfig { choices: plain(), ..undisturbed.clone() };
        config.search.schedule = Some(schedule.clone().into());
        if schedule.is_varied {
            (config.seed, config.epoch_ns) = (Seed(!config.seed.0), config.epoch_ns.saturating_add(SHIFT_NS));
        }
        self.references.get(config.clone(), || {
            let run = run_plainly(runner, &config);
            let flows = &run.listing.observations.flows;
            let complete = flows.iter().flat_map(|flow| &flow.passes).filter(|pass| pass.failure.is_none());
            (complete.count() == schedule.passes.len() && !flows.is_empty()).then(|| {
                let replies = flows.iter().flat_map(|flow| flow.replies.clone()).collect();
                Reference { observation: observation(&run).into(), replies }.into()
            })
        })
    }

    /// Returns the profile of the system that serves these `flows`.
    pub(super) fn profile(&self, runner: &Runner<'_>, undisturbed: &SimConfig, flows: &[Flow]) -> Option<Arc<Profile>> {
        // The declared faults would hit each of its references in another step.
        let config = SimConfig { plan: Some(Plan::new()), choices: plain(), ..undisturbed.clone() };
        let workload = |Flow { client, steps, interval, .. }: &Flow| Workload {
            client: *client,
            writes: steps.iter().map(|step| !step.is_read).collect(),
            interval: *interval,
        };
        let references =
            |schedule: &Schedule| Some(Arc::clone(&self.reference(runner, &config, schedule)?.observation));
        let settling = config.search.audit?.settling();
        let learn =
            || Profile::learn(&flows.iter().map(workload).collect::<Vec<_>>(), settling, &references).map(Arc::new);
        self.profiles.get(config.clone(), learn)
    }
}

/// Returns the reasons for which some data of a run is unknown.
pub(super) fn gaps(run: &RunOutcome) -> Vec<String> {
    let states = run.listing.observations.last_state.iter();
    states.flat_map(|state| super::super::state::gaps(&state.dumps, &run.process_names)).collect()
}
