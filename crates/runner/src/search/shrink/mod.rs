//! Shrinks a failing run while it still fails in the same way: with the same signature, see [`Failure::signature`].
//!
//! The steps are:
//!
//! 1. Drop faults ([`faults`]), also by trying other seeds that need fewer of them. A run of a guided search first
//!    loses its detours ([`splice`]).
//! 2. Drop operations, then replace random decisions by plain ones where the failure does not need them ([`plain`]).
//! 3. Merge two of the remaining faults into one ([`merge`]).
//! 4. Leave out processes ([`processes`]). This comes late, so that all processes exist while the need for a fault is
//!    tested.
//! 5. Start faults as late and end them as early as possible. Before the run is plain, these limits would depend on the
//!    drawn latency of a single message.
//! 6. Lengthen random faults again, if they then fail most other runs too ([`margin`]).
//!
//! *Must never* confuse one failure with another, or exceed its time limit.

mod cutoff;
mod ddmin;
mod faults;
mod margin;
mod merge;
mod plain;
mod premises;
mod processes;
mod splice;

pub(in crate::search) use cutoff::Cutoff;
pub(in crate::search) use ddmin::ddmin;
pub(in crate::search) use faults::with;
pub(in crate::search) use margin::lengthened;

use std::time::Duration;

use super::corpus::is_continuation;
use super::padding::Padding;
use super::runner::Runner;
use super::starts::seed_of_run;
use super::time_limit::TimeLimit;
use tumult_base::{ChoicesInternals as _, Seed, VecMap};
use tumult_kernel::trace::TraceHash;
use tumult_runtime::runtime::Failure;
use tumult_scenario::fault::{Plan, PlannedFault};
use tumult_scenario::sim::{RunOutcome, SimConfig};

/// Maximum number of runs that a search makes to shrink one failure, however fast they are.
const REPLAYS: u64 = 5_000;

/// The result of shrinking a failing run.
#[derive(Debug)]
pub(super) struct Shrunk {
    /// The settings of the shrunk run.
    pub(super) config: SimConfig,
    /// The outcome of the shrunk run, recorded.
    pub(super) outcome: RunOutcome,
    /// The shortest faults with which the run has failed, before they got a margin.
    pub(super) tight: Plan,
    /// The limit for its variants.
    pub(super) cutoff: Cutoff,
    /// The seed of the original run; another seed may need fewer faults.
    pub(super) found: Seed,
    /// Number of faults and of operations in the original run.
    pub(super) faults: usize,
    pub(super) operations: usize,
    pub(super) replays: u64,
    pub(super) wall: Duration,
    /// Whether the time limit ended the shrinking early.
    pub(super) cut_short: bool,
    /// Whether the random decisions in the start-up of servers were left as they are.
    pub(super) has_random_start_up: bool,
    /// Tried runs that passed, in the order in which they were made.
    pub(super) held: Vec<SimConfig>,
}

/// Tries smaller runs and keeps the smallest one that fails in the same way.
pub(super) struct Shrinker<'a> {
    runner: &'a Runner<'a>,
    /// The outcome of the run as it was found.
    first: &'a RunOutcome,
    signature: String,
    limit: &'a TimeLimit<'a>,
    replays: u64,
    /// Results of earlier runs.
    known: VecMap<Vec<u8>, bool>,
    best: SimConfig,
    /// The trace of the last tried run that has failed in the same way.
    last_trace: TraceHash,
    /// The names of all processes.
    names: Vec<String>,
    /// The duration of the longest original fault.
    longest: Duration,
    cutoff: Cutoff,
    /// The declared faults that stay as they are.
    premises: Vec<PlannedFault>,
    /// Whether the margin of the faults is still to be found, for which the other steps leave time.
    awaits_margin: bool,
    /// Whether a step has lacked time.
    is_exhausted: bool,
    /// Tried runs that passed.
    held: Vec<SimConfig>,
}

/// Shrinks a failing run within the `limit`. `first` is the recorded outcome of that run. Returns `None` if the run
/// does not fail again with its plan passed explicitly.
pub(super) fn shrink(
    runner: &Runner<'_>,
    config: &SimConfig,
    first: &RunOutcome,
    failure: &Failure,
    limit: &TimeLimit<'_>,
) -> Option<Shrunk> {
    let mut shrinker = Shrinker::new(runner, config, first, failure, limit);
    // Other decisions during the start-up of executables would move everything after it.
    shrinker.best.search.keeps_start_up |= first.executables.first_event > 0 && config.choices.is_default();
    let is_optional = shrinker.best.search.keeps_start_up != config.search.keeps_start_up;
    shrinker.find_premises();
    shrinker.try_likeliest_faults();
    // The plan, passed explicitly, must make the same run. Otherwise shrinking has no starting point.
    let best = shrinker.best.clone();
    if !shrinker.fails(&best) && !shrinker.is_exhausted {
        return None;
    }
    shrinker.drop_faults();
    shrinker.drop_pairs();
    if is_continuation(config) {
        shrinker.splice();
    }
    shrinker.drop_redraws();
    while shrinker.fewer_by_another_seed() {}
    shrinker.shrink_workloads();
    let random = shrinker.best.clone();
    shrinker.drop_decisions();
    // A failure that needs nothing after the start-up may have its cause there.
    if is_optional && shrinker.plan().is_empty() && shrinker.is_plain() && shrinker.has_time() {
        shrinker.best = random;
        shrinker.best.search.keeps_start_up = false;
        shrinker.drop_decisions();
    }
    let loose = shrinker.plan();
    shrinker.merge_faults();
    shrinker.drop_processes();
    shrinker.tighten_faults();
    let (tight, was_exhausted) = (shrinker.plan(), std::mem::take(&mut shrinker.is_exhausted));
    shrinker.awaits_margin = false;
    shrinker.add_margin(&loose);
    shrinker.is_exhausted |= was_exhausted;
    let has_random_start_up = is_optional && shrinker.best.search.keeps_start_up;
    shrinker.finish(seed_of_run(config), tight, has_random_start_up)
}

/// Makes only the first step. Returns the settings and the trace of a run with fewer faults, if one fails.
pub(super) fn with_fewer_faults(
    runner: &Runner<'_>,
    config: &SimConfig,
    first: &RunOutcome,
    failure: &Failure,
    limit: &TimeLimit<'_>,
) -> Option<(SimConfig, TraceHash)> {
    let mut shrinker = Shrinker { awaits_margin: false, ..Shrinker::new(runner, config, first, failure, limit) };
    shrinker.find_premises();
    shrinker.try_likeliest_faults();
    shrinker.drop_faults_again();
    (shrinker.plan().len() < first.plan.len()).then_some((shrinker.best, shrinker.last_trace))
}

/// Wraps a failing run without shrinking it, because it was shrunk before. `first` is the recorded outcome of that run.
pub(super) fn without_shrinking(
    runner: &Runner<'_>,
    config: &SimConfig,
    first: &RunOutcome,
    failure: &Failure,
    limit: &TimeLimit<'_>,
) -> Option<Shrunk> {
    let config = SimConfig { plan: Some(first.plan.clone()), ..config.clone() };
    let outcome = runner.run_one(&config, true, Padding::NONE);
    let same = outcome.failure.as_ref().is_some_and(|f| f.signature() == failure.signature());
    let (faults, operations) = (first.plan.len(), first.workloads.iter().map(|w| w.operations).sum());
    let wall = limit.elapsed();
    let found = seed_of_run(&config);
    let (replays, cut_short, has_random_start_up, held) = (1, false, false, vec![]);
    same.then_some(Shrunk {
        config,
        outcome,
        tight: first.plan.clone(),
        cutoff: Cutoff::generous(first),
        found,
        faults,
        operations,
        replays,
        wall,
        cut_short,
        has_random_start_up,
        held,
    })
}

impl<'a> Shrinker<'a> {
    fn new(
        runner: &'a Runner<'a>,
        config: &SimConfig,
        first: &'a RunOutcome,
        failure: &Failure,
        limit: &'a TimeLimit<'a>,
    ) -> Self {
        Self {
            runner,
            first,
            signature: failure.signature(),
            limit,
            replays: 0,
            known: VecMap::new(),
            best: SimConfig { plan: Some(first.plan.clone()), ..config.clone() },
            names: first.process_names.clone(),
            longest: first.plan.iter().filter_map(|fault| fault.lasts).max().unwrap_or_default(),
            cutoff: Cutoff::generous(first),
            premises: vec![],
            awaits_margin: true,
            is_exhausted: false,
            held: vec![],
            last_trace: first.trace,
        }
    }

    /// Returns whether a run fails in the same way; false if the limits allow no further run.
    fn fails(&mut self, config: &SimConfig) -> bool {
        let known = self.known.get(&key_of(config)).copied();
        known.unwrap_or_else(|| self.has_time() && self.fails_anyway(config))
    }

    /// Returns whether more runs may be made.
    fn has_time(&mut self) -> bool {
        let reserved = if self.awaits_margin && self.can_add_margin() { margin::RERUNS } else { 0 };
        self.is_exhausted |= self.replays >= REPLAYS || self.limit.left_for_shrinking() <= self.limit.reserve(reserved);
        !self.is_exhausted
    }

    /// Makes a run. Returns `None` if the limits allow no further one, or if it reaches the `cutoff`.
    fn run(&mut self, config: &SimConfig, cutoff: Cutoff) -> Option<RunOutcome> {
        self.has_time().then(|| self.run_anyway(config, cutoff))?
    }

    fn run_anyway(&mut self, config: &SimConfig, cutoff: Cutoff) -> Option<RunOutcome> {
        self.replays += 1;
        let run = || self.runner.run_one(&cutoff.apply(config), false, Padding::NONE);
        let outcome = Some(self.limit.run(&|| self.progress(), run)).filter(|it| !cutoff.has_stopped(it))?;
        if outcome.failure.is_none() {
            self.held.push(config.clone());
        } else if self.is_same(&outcome) {
            self.last_trace = outcome.trace;
        }
        Some(outcome)
    }

    /// Returns whether a run fails in the same way, even if no time is left.
    fn fails_anyway(&mut self, config: &SimConfig) -> bool {
        let fails = self.run_anyway(config, self.cutoff).is_some_and(|outcome| self.is_same(&outcome));
        self.known.insert(key_of(config), fails);
        fails
    }

    fn is_same(&self, outcome: &RunOutcome) -> bool {
        outcome.failure.as_ref().is_some_and(|f| f.signature() == self.signature)
            && self.premises.iter().all(|premise| outcome.plan.iter().any(|fault| fault == premise))
    }

    /// Keeps a run if it fails in the same way.
    fn keep(&mut self, config: SimConfig) -> bool {
        let fails = self.fails(&config);
        if fails {
            self.best = config;
        }
        fails
    }

    /// Changes the best run, and keeps the result if it fails in the same way.
    fn change(&mut self, change: impl FnOnce(&mut SimConfig)) -> bool {
        let mut config = self.best.clone();
        change(&mut config);
        self.keep(config)
    }

    fn plan(&self) -> Plan {
        self.best.plan.clone().unwrap_or_default()
    }

    /// Repeats the best run and records it.
    fn recorded(&mut self) -> RunOutcome {
        self.replays += 1;
        self.limit.run(&|| self.progress(), || self.runner.run_one(&self.best, true, Padding::NONE))
    }

    fn finish(mut self, found: Seed, tight: Plan, has_random_start_up: bool) -> Option<Shrunk> {
        let (first, outcome) = (self.first, self.recorded());
        let (faults, operations) = (first.plan.len(), first.workloads.iter().map(|w| w.operations).sum());
        self.is_same(&outcome).then(|| Shrunk {
            config: self.best,
            outcome,
            tight,
            cutoff: self.cutoff,
            found,
            faults,
            operations,
            replays: self.replays,
            wall: self.limit.elapsed(),
            cut_short: self.is_exhausted,
            has_random_start_up,
            held: self.held,
        })
    }

    /// Describes the progress so far.
    fn progress(&self) -> String {
        let faults = self.plan().len();
        let noun = if faults == 1 { "fault" } else { "faults" };
        format!("shrinking: {faults} {noun} left after {} replays", self.replays)
    }
}

/// Returns a key that identifies a run among all runs of this search.
fn key_of(config: &SimConfig) -> Vec<u8> {
    let mut key = config.seed.0.to_le_bytes().to_vec();
    key.extend(config.plan.as_ref().map_or_else(String::new, ToString::to_string).into_bytes());
    let decisions = (&config.choices, &config.search.redraws, config.search.keeps_start_up);
    key.extend(postcard::to_vec(&decisions).expect("the value is serializable"));
    key
}
