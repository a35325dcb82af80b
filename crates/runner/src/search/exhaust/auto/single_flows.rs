//! [`SingleFlow`]: an undisturbed run in which only one client sends its flow. Its cases cost a fraction of the others.
//!
//! *Must never* separate a write from a read that shows it, or drop a flow on which a declared check or fault may rely.

use super::crashes;
use crate::search::padding::Padding;
use crate::search::runner::Runner;
use crate::search::threads::map_in_parallel;
use tumult_scenario::audit::{Flow, Pass};
use tumult_scenario::sim::{RunOutcome, SimConfig};

pub(super) struct SingleFlow {
    /// The settings to which each case adds its own.
    pub(super) config: SimConfig,
    pub(super) run: RunOutcome,
}

/// Returns a run for each flow that works without the others. `whole` has all of them, and the settings `config`.
pub(super) fn surveys(runner: &Runner<'_>, config: &SimConfig, whole: &RunOutcome) -> Vec<SingleFlow> {
    let judge = runner.judge.as_ref().filter(|_| whole.listing.observations.may_end_early && whole.plan.is_empty());
    let independent = judge.map_or_default(|judge| judge.independent_clients(runner, config, whole));
    let flows = &whole.listing.observations.flows;
    let gains = |flow: &Flow| flows.len() > 1 || Pass::streak(flow.steps.len(), true) < flow.streak();
    let chosen: Vec<&Flow> = flows.iter().filter(|flow| independent.contains(&flow.client) && gains(flow)).collect();
    let survey = |flow: &&Flow| {
        let mut config = config.clone();
        config.search.only_flow = Some(whole.process_names[flow.client as usize].clone());
        let mut collecting = config.clone();
        collecting.search.crash_states = Some(crashes::STATES);
        let mut run = runner.run_one(&collecting, false, Padding::NONE);
        // It has ended early, but its cases have all of DURING.
        run.listing.ends_at = whole.listing.ends_at;
        works(&run).then_some(SingleFlow { config, run })
    };
    map_in_parallel(runner.jobs, &chosen, survey).into_iter().flatten().collect()
}

fn works(run: &RunOutcome) -> bool {
    let observed = &run.listing.observations;
    let mut passes = observed.flows.iter().flat_map(|flow| &flow.passes);
    run.failure.is_none() && passes.all(|pass| pass.failure.is_none() || pass.sent[0].start < observed.period.start)
}
