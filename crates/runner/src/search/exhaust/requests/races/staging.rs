//! [`Races`]: gives a run the script for the race that its fault names, and has the race judged.

use std::sync::{Arc, Mutex, PoisonError};

use super::super::distinct::Requests;
use super::super::references::{References, run_plainly, unrecorded};
use super::verdict::{Reference, Trial};
use super::workload::Workload;
use super::{is_race, take_turns_of, watching_turns};
use crate::search::runner::Runner;
use tumult_base::{Seed, VecMap};
use tumult_scenario::fault::{ConditionInternals as _, Plan, PlannedFault, What, When};
use tumult_scenario::races::{Hold, Script, Staging};
use tumult_scenario::sim::{PlannedFaultInternals as _, RunOutcome, SimConfig};

/// The state of the races of one search.
#[derive(Debug, Default)]
pub(in crate::search) struct Races {
    /// The stagings for the settings that have none, such as those of a token or of a test that declares a race.
    known: Mutex<VecMap<Seed, Vec<(SimConfig, Staging)>>>,
    pub(super) references: References<Reference>,
    /// The runs without a race, from which the scripts of a search follow.
    surveys: References<Arc<RunOutcome>>,
    /// The stagings that let the requests of such runs take turns.
    turns: References<Option<Box<Staging>>>,
}

impl Races {
    /// Returns the settings with their staging, if an earlier run has shown that they need one.
    fn known(&self, config: &SimConfig) -> Option<SimConfig> {
        let known = self.known.lock().unwrap_or_else(PoisonError::into_inner);
        let (of_seed, key) = (known.get(&config.seed)?, unrecorded(config));
        let (_, staging) = of_seed.iter().find(|(other, _)| *other == key)?;
        let mut staged = config.clone();
        (staged.search.staging, staged.search.lists_requests) = (Some(staging.clone().into()), true);
        Some(staged)
    }

    /// Returns the settings with the script of their race, if they lack one. `plan` has their faults, if these are known.
    pub(in crate::search) fn staged(
        &self,
        runner: &Runner<'_>,
        config: &SimConfig,
        plan: Option<&Plan>,
    ) -> Option<SimConfig> {
        if config.search.staging.is_some() {
            return None;
        }
        self.known(config).or_else(|| plan?.iter().any(is_race).then(|| self.learn(runner, config))?)
    }

    /// Makes the runs that yield the staging of a race. Returns the settings with it.
    fn learn(&self, runner: &Runner<'_>, config: &SimConfig) -> Option<SimConfig> {
        let mut in_turns = watching_turns(config);
        let find = || take_turns_of(&self.survey(runner, &in_turns), in_turns.clone()).0.search.staging;
        in_turns.search.staging = self.turns.get(without_race(&in_turns), find);
        let script = self.script_of(runner, &in_turns);
        let staging = Staging { script, ..*in_turns.search.staging.expect("its requests take turns") };
        let mut known = self.known.lock().unwrap_or_else(PoisonError::into_inner);
        known.get_or_default(config.seed).push((unrecorded(config), staging));
        drop(known);
        self.known(config)
    }

    /// Keeps the turns of a search, so that the token of one of its races needs no run to find them.
    pub(super) fn remember_turns(&self, in_turns: &SimConfig) {
        self.turns.get(without_race(&watching_turns(in_turns)), || in_turns.search.staging.clone());
    }

    /// Makes the run with these settings, which have no script. The races of a search share one that lacks their fault.
    pub(super) fn survey(&self, runner: &Runner<'_>, config: &SimConfig) -> Arc<RunOutcome> {
        let shared = without_race(config);
        let make = || Arc::new(run_plainly(runner, &shared));
        let is_shared = shared.plan.as_ref().is_some_and(|plan| !plan.iter().any(is_race));
        if is_shared { self.surveys.get(shared.clone(), make) } else { make() }
    }

    /// Returns the script for the race of a run whose requests take turns.
    pub(super) fn script_of(&self, runner: &Runner<'_>, in_turns: &SimConfig) -> Result<Script, String> {
        let run = self.survey(runner, in_turns);
        let removed = in_turns.plan.iter().flatten().filter(|fault| is_removable(fault));
        let races: Vec<&PlannedFault> = run.plan.iter().filter(|fault| is_race(fault)).chain(removed).collect();
        let [PlannedFault { when: When::On(condition), what: What::Race(name, rival, at_commit), .. }] = races[..]
        else {
            return Err("a run can have only one race; give each its own test".into());
        };
        let call = if is_removable(races[0]) { Requests::of(&run).find(condition) } else { run.listing.races.call };
        let call = call.ok_or("its request has not occurred")?;
        if run.process_names[run.listing.exchanges[call].sender as usize] != *name {
            return Err("another process has sent the request; name the sender, also after `by`".into());
        }
        let hold = match (at_commit, condition.pattern().and_then(|pattern| pattern.reply)) {
            (true, _) => Hold::Commit,
            (false, Some(_)) => Hold::Reply,
            (false, None) => Hold::Request,
        };
        Workload::of(&run).script((call, hold), rival)
    }

    /// Revises the verdict of a run, and returns whether it has had a race.
    pub(in super::super) fn judge(&self, runner: &Runner<'_>, config: &SimConfig, run: &mut RunOutcome) -> bool {
        let Some(Staging { script: Ok(script), .. }) = config.search.staging.as_deref() else { return false };
        Trial { runner, races: self, config, script, mirrors: script.is_symmetric() }.judge(run);
        true
    }
}

/// Returns the settings that all races of a search share.
fn without_race(config: &SimConfig) -> SimConfig {
    let mut shared = unrecorded(config);
    shared.search.request_at = None;
    shared.plan.iter_mut().for_each(|plan| plan.retain(|fault| !is_removable(fault)));
    shared
}

/// Returns whether a search has added a race after the startup, on which the times of no other fault depend.
fn is_removable(fault: &PlannedFault) -> bool {
    is_race(fault) && fault.is_searched() && !fault.is_of_startup()
}
