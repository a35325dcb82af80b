//! Judges the seeds that fail only if threads stall.

use super::{Census, Ending, Settings, without_stalls};
use crate::search::main_loop::RunDigest;
use tumult_base::Seed;
use tumult_base::judge::Obligation;
use tumult_runtime::runtime::plain_test::FailureKind;
use tumult_runtime::runtime::{Cause, Failure};
use tumult_scenario::sim::FREE_TIME;

/// Number of further seeds that must pass without stalls, before stalls count as the cause of a failure.
const SEEDS_WITHOUT_STALLS: u64 = 16;

impl Census<'_> {
    /// Counts a failing run whose seed passes without stalls. The report prefers one that hangs.
    pub(super) fn count_slow_run(&mut self, case: u64, run: RunDigest, excuses_timeouts: bool) {
        if excuses_timeouts
            && let Some(failure) = run.test_failure.as_ref().filter(|it| it.kind == FailureKind::Timeout)
        {
            return self.search.state.ledger().miss(Obligation::TrippedTimeouts, "", &|| failure.message.clone());
        }
        let is_stuck = run.failure.as_deref().is_some_and(is_permanent_hang);
        if self.slow.is_none() || is_stuck && self.tally.stuck == 0 {
            self.slow = Some((case, run));
        }
        self.tally.slow += 1;
        self.tally.stuck += u64::from(is_stuck);
    }

    /// Tries further seeds for a test that has failed only with stalls, which also bring out ordinary races. The first one that
    /// fails joins the census.
    pub(super) fn try_without_stalls(&mut self, Settings { vary, .. }: Settings<'_>) {
        let Some((case, slow)) = &self.slow else { return };
        let seeds = (1..=SEEDS_WITHOUT_STALLS).map(|n| Seed(slow.seed.0.wrapping_add(n)));
        let mut runs = seeds.map(|seed| self.run_varied(seed, &without_stalls(vary(seed))));
        let first_failure = || runs.find(|(ending, _)| *ending != Ending::Passed);
        if let Some((ending, run)) = self.search.state.while_doing("trying seeds without slow threads", first_failure) {
            self.add(*case, ending, run);
        }
    }
}

/// Returns whether a test cannot end, or has long outlasted its stalls. A short `--timeout` shows neither.
fn is_permanent_hang(failure: &Failure) -> bool {
    match failure.cause {
        Cause::Deadlock { .. } => true,
        Cause::TimeLimit { .. } => failure.at.since_start() >= FREE_TIME,
        _ => false,
    }
}
