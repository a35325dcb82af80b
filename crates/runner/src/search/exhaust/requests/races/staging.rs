//! [`Races`]: gives a run the script for the race that its fault names, and has the race judged.

use std::sync::{Mutex, PoisonError};

use super::super::references::{References, run_plainly, unrecorded};
use super::verdict::{Reference, Trial};
use super::workload::Workload;
use super::{is_race, take_turns};
use crate::search::runner::Runner;
use tumult_base::{Seed, VecMap};
use tumult_scenario::fault::{ConditionInternals as _, PlannedFault, What, When};
use tumult_scenario::races::{Hold, Script, Staging};
use tumult_scenario::sim::{RunOutcome, SimConfig};

/// The state of the races of one search.
#[derive(Debug, Default)]
pub(in crate::search) struct Races {
    /// The stagings for the settings that have none, such as those of a token or of a test that declares a race.
    known: Mutex<VecMap<Seed, Vec<(SimConfig, Staging)>>>,
    references: References<Reference>,
}

impl Races {
    /// Returns the settings with their staging, if an earlier run has shown that they need one.
    pub(in crate::search) fn staged(&self, config: &SimConfig) -> Option<SimConfig> {
        let known = self.known.lock().unwrap_or_else(PoisonError::into_inner);
        let (of_seed, key) = (known.get(&config.seed)?, unrecorded(config));
        let (_, staging) = of_seed.iter().find(|(other, _)| *other == key)?;
        let mut staged = config.clone();
        (staged.search.staging, staged.search.lists_requests) = (Some(staging.clone().into()), true);
        Some(staged)
    }

    /// Prepares the race that a run has skipped for want of a script. Returns the settings with that script.
    pub(in crate::search) fn prepare(
        &self,
        runner: &Runner<'_>,
        config: &SimConfig,
        run: &RunOutcome,
    ) -> Option<SimConfig> {
        if config.search.staging.is_some() || !run.plan.iter().any(is_race) {
            return None;
        }
        if self.staged(config).is_none() {
            let (in_turns, _) = take_turns(runner, config);
            let script = script_of(&run_plainly(runner, &in_turns));
            let staging = Staging { script, ..*in_turns.search.staging.expect("its requests take turns") };
            let mut known = self.known.lock().unwrap_or_else(PoisonError::into_inner);
            known.get_or_default(config.seed).push((unrecorded(config), staging));
        }
        self.staged(config)
    }

    /// Revises the verdict of a run, and returns whether it has had a race.
    pub(in super::super) fn judge(&self, runner: &Runner<'_>, config: &SimConfig, run: &mut RunOutcome) -> bool {
        let Some(Staging { script: Ok(script), .. }) = config.search.staging.as_deref() else { return false };
        Trial { runner, references: &self.references, config, script, mirrors: script.is_symmetric() }.judge(run);
        true
    }
}

/// Returns the script for the race that an otherwise undisturbed run has skipped.
pub(super) fn script_of(run: &RunOutcome) -> Result<Script, String> {
    let races: Vec<&PlannedFault> = run.plan.iter().filter(|fault| is_race(fault)).collect();
    let [PlannedFault { when: When::On(condition), what: What::Race(name, rival, at_commit), .. }] = races[..] else {
        return Err("a run can have only one race; give each its own test".into());
    };
    let call = run.listing.races.call.ok_or("its request has not occurred")?;
    if run.process_names[run.listing.exchanges[call].sender as usize] != *name {
        return Err("another process has sent the request; name the sender, also after `by`".into());
    }
    let hold = match (at_commit, condition.pattern().and_then(|pattern| pattern.reply)) {
        (true, _) => Hold::Commit,
        (false, Some(_)) => Hold::Reply,
        (false, None) => Hold::Request,
    };
    Workload::of(run).script((call, hold), rival)
}
