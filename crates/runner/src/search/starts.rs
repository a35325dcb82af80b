//! Lets most seeds of a test with servers share their start-up, so that they can continue from its snapshot.
//!
//! Such a case runs the start-up of an earlier one, and then draws everything from its own seed. That seed tells the number of
//! the case, so it repeats the run by itself. The cases are the same with and without snapshots.

use std::sync::OnceLock;

use super::builder::Search;
use super::main_loop::RunDigest;
use super::portfolio::Strategy;
use super::runner::Runner;
use super::seeds::{Cases, case_of, seed_of};
use tumult_base::{Redraw, Seed};
use tumult_runtime::runtime::snapshots::Wanted;
use tumult_scenario::sim::{HAS_SNAPSHOTS, RunOutcome, SimConfig};

/// The first cases of each block have their own start-up, and the others use these in turn.
pub(super) const STARTS: u64 = 4;
const BLOCK: u64 = 64;
/// The cases that share a start-up have numbers from this one to twice as much, for deriving their seeds.
const SHARING: u64 = 1 << 32;

/// Returns the seed that users know a run by. With a shared start-up, the seed in its settings is only that of the start.
pub(super) fn seed_of_run(config: &SimConfig) -> Seed {
    match config.search.redraws[..] {
        [Redraw { at: Redraw::AFTER_START_UP, salt }] => Seed(salt),
        _ => config.seed,
    }
}

impl Search {
    /// Runs the cases of a search that learns nothing from its runs.
    pub(super) fn run_cases(
        &self,
        runner: &Runner<'_>,
        digest: &(dyn Fn(RunOutcome) -> RunDigest + Sync),
    ) -> Vec<(u64, RunDigest)> {
        let is_numbered = matches!(self.cases, Cases::Numbered { total: ..SHARING, .. });
        let may_share = HAS_SNAPSHOTS && self.strategy == Strategy::Rates && is_numbered && self.cases.len() > STARTS;
        // The first run shows whether the test allows it.
        let (first_seed, shares) = (may_share.then(|| self.cases.get(0).1), OnceLock::<bool>::new());
        let case = |n: u64| {
            let (case, seed) = self.cases.get(n);
            if !is_numbered {
                return (case, self.settings_of(runner, seed));
            }
            let continues = n > 0 && case % BLOCK >= STARTS;
            if !may_share || !runner.isolator.is_on() || continues && !shares.wait() {
                return (case, runner.config_of(seed));
            }
            let seed = if continues { seed_of(&self.subject.id, SHARING + case) } else { seed };
            let mut config = self.settings_of(runner, seed);
            let is_needed = n + STARTS < self.cases.len() && shares.get() != Some(&false);
            config.search.snapshot = is_needed.then_some((Wanted::SharedStart, 0));
            (case, config)
        };
        let keep = |config: &SimConfig, outcome: RunOutcome| {
            if Some(config.seed) == first_seed {
                shares.get_or_init(|| outcome.executables.can_share_start);
            }
            let mut digest = digest(outcome);
            if seed_of_run(config) != config.seed {
                (digest.seed, digest.config) = (seed_of_run(config), Some(Box::new(config.clone())));
            }
            digest
        };
        runner.run_each(0..self.cases.len(), &case, &keep)
    }

    /// Returns the settings of a seed, which may be that of a case with a shared start-up.
    fn settings_of(&self, runner: &Runner<'_>, seed: Seed) -> SimConfig {
        let (mut config, case) = (runner.config_of(seed), case_of(&self.subject.id, seed).wrapping_sub(SHARING));
        if case < SHARING && !self.replays {
            config.seed = seed_of(&self.subject.id, case - case % BLOCK + case % STARTS);
            config.search.redraws = vec![Redraw { at: Redraw::AFTER_START_UP, salt: seed.0 }];
        }
        config
    }
}
