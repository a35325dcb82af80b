//! [`Replays`]: the fault-free runs that follow the schedules of the oracle, and the profile that some of them yield.

use std::sync::Arc;

use super::super::observed::observation;
use super::super::references::{References, run_plainly, varied};
use crate::search::exhaust::plain;
use crate::search::runner::Runner;
use crate::search::threads::map_in_parallel;
use tumult_base::{Time, VecMap};
use tumult_oracle::{Observation, Profile, Question, Schedule, Workload};
use tumult_scenario::audit::{Flow, Reading};
use tumult_scenario::fault::Plan;
use tumult_scenario::sim::SimConfig;

#[derive(Debug)]
pub(super) struct Reference {
    pub(super) observation: Arc<Observation>,
    pub(super) replies: VecMap<Question, Reading>,
}

#[derive(Debug, Default)]
pub(in crate::search::exhaust::requests) struct Replays {
    references: References<Option<Arc<Reference>>>,
    profiles: References<Option<Arc<Profile>>>,
}

impl Replays {
    /// Returns the run that follows a schedule, with the settings of the `undisturbed` one; `None` if a step fails in it.
    /// Only a varied one gets the new release that these settings ask for.
    pub(super) fn reference(
        &self,
        runner: &Runner<'_>,
        undisturbed: &SimConfig,
        schedule: &Schedule,
    ) -> Option<Arc<Reference>> {
        let mut config = undisturbed.clone();
        config.search.starts_new_release &= schedule.is_varied;
        self.of_release(runner, config, schedule)
    }

    /// Does the same with the release that the settings ask for.
    pub(super) fn of_release(
        &self,
        runner: &Runner<'_>,
        mut config: SimConfig,
        schedule: &Schedule,
    ) -> Option<Arc<Reference>> {
        (config.choices, config.search.schedule) = (plain(), Some(schedule.clone().into()));
        if schedule.is_varied {
            config = varied(&config);
        }
        self.references.get(config.clone(), || {
            let run = run_plainly(runner, &config);
            let flows = &run.listing.observations.flows;
            let complete = flows.iter().flat_map(|flow| &flow.passes).filter(|pass| pass.failure.is_none());
            (complete.count() == schedule.passes.len() && !flows.is_empty()).then(|| {
                let replies = flows.iter().flat_map(|flow| flow.replies.clone()).collect();
                Reference { observation: observation(&run, Time::ZERO).into(), replies }.into()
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
        let reference = |schedule: &Schedule| Some(Arc::clone(&self.reference(runner, &config, schedule)?.observation));
        let references = |schedules: &[Schedule]| map_in_parallel(runner.jobs, schedules, reference);
        let settling = config.search.audit?.settling();
        let learn =
            || Profile::learn(&flows.iter().map(workload).collect::<Vec<_>>(), settling, &references).map(Arc::new);
        self.profiles.get(config.clone(), learn)
    }
}
