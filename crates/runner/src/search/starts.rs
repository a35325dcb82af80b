//! Lets most seeds of a test with servers share their start-up, so that they can continue from its snapshot.
//!
//! Such a case runs the start-up of an earlier one, and then draws everything from its own seed. That seed tells the number of
//! the case, so it repeats the run by itself. The cases are the same with and without snapshots.

use std::sync::OnceLock;

use super::builder::Search;
use super::portfolio::Strategy;
use super::runner::Runner;
use super::seeds::{Cases, case_of, seed_of};
use tumult_base::{Redraw, Seed};
use tumult_runtime::runtime::snapshots::Wanted;
use tumult_scenario::sim::{HAS_SNAPSHOTS, RunOutcome, SimConfig};

/// The first cases of each block have their own start-up, and the others use these in turn.
pub(super) const STARTS: u64 = 4;
/// The seed of a case that shares a start-up derives from its number plus a multiple of this one.
const CASES_MAX: u64 = 1 << 32;

/// The way in which the cases of a strategy share start-ups.
struct Sharing {
    strategy: Strategy,
    /// The multiple of [`CASES_MAX`].
    offset: u64,
    block_len: u64,
    /// Number of cases in a row with the same start-up.
    streak: u64,
}

/// A guided search returns to earlier runs, so it keeps its starts for longer. Only every second case of a machine is
/// new, and a prime spreads these over all starts.
const SHARINGS: [Sharing; 2] = [
    Sharing { strategy: Strategy::Rates, offset: CASES_MAX, block_len: 64, streak: 1 },
    Sharing { strategy: Strategy::Guided, offset: 2 * CASES_MAX, block_len: 1024, streak: 7 },
];

/// Returns the seed that users know a run by. With a shared start-up, the seed in its settings is only that of the start.
pub(super) fn seed_of_run(config: &SimConfig) -> Seed {
    Redraw::seed_of_run(config.seed, &config.search.redraws)
}

/// Returns the settings with the same start-up, and then the decisions of another seed.
pub(super) fn after_start_up(mut config: SimConfig, seed: Seed) -> SimConfig {
    config.search.redraws.push(Redraw { at: Redraw::AFTER_START_UP, salt: seed.0 });
    config
}

/// Returns the settings with the decisions of another seed, which `shares` the start-up or has its own.
pub(super) fn with_other_seed(config: SimConfig, seed: Seed, shares: bool) -> SimConfig {
    if shares { after_start_up(config, seed) } else { SimConfig { seed, ..config } }
}

/// The start-ups of the cases of one search.
pub(super) struct Starts<'a> {
    search: &'a Search,
    runner: &'a Runner<'a>,
    /// `None` if the search allows no sharing.
    sharing: Option<&'static Sharing>,
    /// Whether the test allows it, which the first run shows.
    is_allowed: OnceLock<bool>,
}

impl<'a> Starts<'a> {
    pub(super) fn new(search: &'a Search, runner: &'a Runner<'a>) -> Self {
        let is_numbered = matches!(search.cases, Cases::Numbered { total: ..CASES_MAX, .. });
        let may_share = HAS_SNAPSHOTS && is_numbered && search.cases.len() > STARTS;
        let sharing = SHARINGS.iter().find(|it| may_share && it.strategy == search.strategy);
        Self { search, runner, sharing, is_allowed: OnceLock::new() }
    }

    /// Returns the number and the settings of the `n`th case. It may wait until the first run is [noted](Self::note).
    pub(super) fn case(&self, n: u64) -> (u64, SimConfig) {
        let (Self { search, runner, .. }, (case, seed)) = (self, self.search.cases.get(n));
        if matches!(search.cases, Cases::Given(_)) {
            return (case, search.settings_of(runner, seed));
        }
        let Some(sharing) = self.sharing.filter(|_| runner.isolator.is_on()) else {
            return (case, runner.config_of(seed));
        };
        let shares = n > 0 && case % sharing.block_len >= STARTS && *self.is_allowed.wait();
        let seed = if shares { seed_of(search.subject.seed_name(), sharing.offset + case) } else { seed };
        let mut config = search.settings_of(runner, seed);
        let is_needed = n + STARTS < search.cases.len() && self.is_allowed.get() != Some(&false);
        config.search.snapshot = is_needed.then_some((Wanted::SharedStart, 0));
        (case, config)
    }

    /// Learns from the outcome of a case.
    pub(super) fn note(&self, config: &SimConfig, outcome: &RunOutcome) {
        if self.sharing.is_some() && self.is_allowed.get().is_none() && config.seed == self.search.cases.get(0).1 {
            self.is_allowed.get_or_init(|| outcome.executables.can_share_start);
        }
    }
}

impl Search {
    /// Returns the settings of a seed, which may be that of a case with a shared start-up.
    pub(super) fn settings_of(&self, runner: &Runner<'_>, seed: Seed) -> SimConfig {
        let (mut config, number) = (runner.config_of(seed), case_of(self.subject.seed_name(), seed));
        let case = number % CASES_MAX;
        if let Some(sharing) = SHARINGS.iter().find(|it| it.offset + case == number && !self.replays) {
            config.seed =
                seed_of(self.subject.seed_name(), case - case % sharing.block_len + case / sharing.streak % STARTS);
            config = after_start_up(config, seed);
        }
        config
    }
}
