//! Finds what the failure of a census needs: other tests, more real time, or the absence of something that
//! the real machine has.

use std::collections::BTreeSet;
use std::time::Instant;

use super::{Census, Ending, has_stalls, variations, without_stalls};
use crate::report::threads::Threads;
use crate::search::explain::source::observed_run;
use crate::search::main_loop::RunDigest;
use crate::search::shrink::ddmin;
use tumult_base::{Seed, Variation};
use tumult_runtime::runtime::Cause;
use tumult_runtime::runtime::harness::Harness;
use tumult_runtime::runtime::steps::{Act, ROUTINE_MAX, Step};

/// Number of seeds that are tried for a set of tests, because each set has other schedules.
const SEEDS_PER_SET: u64 = 6;
/// The same for each test of the smallest set alone, which may have passed its own seeds by luck.
const SEEDS_ALONE: u64 = 64;
/// Number of further seeds that must agree, before a variation counts as the cause of a failure.
const CONFIRMING_SEEDS: u64 = 4;
/// A run counts as hung only if its limit of real time is this many times the time of a passing run.
const HANG_FACTOR: u32 = 10;
/// The same for a passing run with stalls, whose threads do not poll meanwhile.
const HANG_FACTOR_WITH_STALLS: u32 = 100;

impl Census<'_> {
    /// Counts the runs at the limit of real time as merely long, if a passing run takes a good part of that limit too. The work
    /// of a stress test differs from seed to seed.
    pub(super) fn excuse_long_runs(&mut self) {
        let exceeded = |run: &RunDigest| match run.failure.as_ref()?.cause {
            Cause::Hung { patience, .. } => Some(patience),
            _ => None,
        };
        let passing = self.digests.iter().filter(|(_, run)| run.failure.is_none());
        let factor = |run: &RunDigest| if has_stalls(run) { HANG_FACTOR_WITH_STALLS } else { HANG_FACTOR };
        let needed = passing.map(|(_, run)| run.usage.cost * factor(run)).max().unwrap_or_default();
        for (ending, (_, run)) in self.endings.iter_mut().zip(&self.digests) {
            if let Ending::Overran(limit) = ending
                && exceeded(run).is_some_and(|patience| patience < needed)
            {
                *ending = Ending::Long(std::mem::take(limit));
                self.tally.overran -= 1;
                self.tally.long += 1;
            }
        }
    }

    /// Returns whether [`examine`](Self::examine) has shrunk the failure of several tests to one of them.
    pub const fn needs_one_test(&self) -> bool {
        self.needs_one_test
    }

    /// Returns a run with the same failure and the fewest tests, if `found` has more than it needs.
    pub(super) fn with_fewest_tests(&self, found: &RunDigest) -> Option<RunDigest> {
        let (signature, limit, begun) = (found.failure.as_ref()?.signature(), self.search.explains?, Instant::now());
        let (tests, others): (Vec<_>, Vec<_>) =
            variations(found).into_iter().partition(|it| matches!(it, Variation::Test(_)));
        let mut best = None;
        let mut fails = |part: &[Variation], seeds: u64| {
            let seeds = (0..seeds).take_while(|_| begun.elapsed() < limit);
            let mut runs =
                seeds.map(|n| self.run_varied(Seed(found.seed.0.wrapping_add(n)), &[part, &others].concat()).1);
            let same = runs.find(|run| run.failure.as_ref().is_some_and(|failure| failure.signature() == signature));
            same.map(|run| best = Some(run)).is_some()
        };
        let fewest = ddmin(tests, &mut |part| !part.is_empty() && fails(part, SEEDS_PER_SET));
        if fewest.len() > 1 {
            _ = fewest.chunks(1).any(|one| fails(one, SEEDS_ALONE));
        }
        best
    }

    /// Returns the fewest of the `offered` variations with which the first seed passes; none if it fails with all of them.
    pub fn passes_with(&self, offered: Vec<Variation>) -> Vec<Variation> {
        let Some((_, first)) = self.digests.first() else { return vec![] };
        let mut passes = |part: &[Variation]| self.run_varied(first.seed, part).0 == Ending::Passed;
        if !offered.is_empty() && passes(&offered) { ddmin(offered, &mut passes) } else { vec![] }
    }

    /// Returns the fewest of the `offered` variations with which several seeds fail, although they pass without them.
    pub fn fails_with(&self, offered: Vec<Variation>) -> Vec<Variation> {
        let Some((_, first)) = self.digests.first() else { return vec![] };
        let usual = without_stalls(variations(first));
        let fails = |n: u64, part: &[Variation]| {
            let seed = Seed(first.seed.0.wrapping_add(n));
            matches!(self.run_varied(seed, &[&usual, part].concat()).0, Ending::Failed { .. })
        };
        // Any variation can change the random numbers of a run, and so make one seed of a flaky test fail.
        let is_cause = !offered.is_empty() && (0..=CONFIRMING_SEEDS).all(|n| fails(n, &offered) && !fails(n, &[]));
        if is_cause { ddmin(offered, &mut |part| fails(0, part)) } else { vec![] }
    }

    /// Returns whether a seed has looked for the socket or the port of Docker.
    pub fn seeks_docker(&self) -> bool {
        self.digests.iter().any(|(_, run)| run.usage.seeks_docker)
    }

    /// Repeats the first failing seed, to see what it looks for.
    pub fn observe_failure(&self) -> Observation {
        let first = self.digests.iter().find_map(|(_, run)| run.config.as_ref().zip(run.failure.as_ref()));
        let run = first.and_then(|(config, failure)| observed_run(&self.runner, config, Some(&failure.signature())));
        let run = run.unwrap_or_default();
        Observation { unserved_ports: run.unserved_ports.clone(), steps: Threads::new(run, true).steps }
    }
}

/// The things that a failing seed has looked for.
#[derive(Debug, Default)]
pub struct Observation {
    steps: Vec<Step>,
    /// The ports of its loopback at which it has found no server.
    pub unserved_ports: BTreeSet<u16>,
}

impl Observation {
    /// Returns whether the seed may notice how long its computations take: it reads a clock, or has other threads.
    pub fn may_depend_on_speed(&self) -> bool {
        let notices = |step: &Step| match &step.act {
            _ if step.thread == (0, 0) && step.caller.lines.is_empty() => false,
            Act::Call(name) if name.contains("time") || name == "getrusage" => true,
            act => matches!(act, Act::Clock | Act::Starts(_)) || Harness::has_further_threads(step.thread.1 + 1),
        };
        let steps = &self.steps;
        // A long list lacks the later calls.
        !(1..ROUTINE_MAX).contains(&steps.len()) || steps.iter().any(notices)
    }

    /// Returns the paths that it looks for, and that only the real machine has. The last one comes first.
    pub fn missing_paths(&self) -> Vec<String> {
        let mut paths = vec![];
        for step in self.steps.iter().rev() {
            if let Act::Misses(path) = &step.act
                && !paths.contains(path)
            {
                paths.push(path.clone());
            }
        }
        paths
    }
}
