//! Searches the neighbourhood of a pinned run whose trace has changed: first for its operations, then for the places of its
//! faults, and then with other random decisions.
//!
//! *Must never* fail a test for a run that the test could not make itself, unless that run has the pinned symptom.

use std::cmp::Reverse;
use std::ops::ControlFlow::{self, Break, Continue};
use std::time::{Duration, Instant};

use super::situation::Place;
use crate::search::found::PassedRun;
use crate::search::padding::Padding;
use crate::search::runner::Runner;
use crate::search::seeds::seed_of;
use crate::search::shrink::lengthened;
use crate::search::token::Token;
use tumult_base::judge::Ledger;
use tumult_base::{Choices, Drawn, OrderBy, Redraw, Time, VariedChoices as _};
use tumult_runtime::runtime::{Cause, Failure, FailureInternals as _};
use tumult_scenario::fault::{PlannedFault, When};
use tumult_scenario::sim::{DRAWN, FaultLimits, OperationPattern, RunOutcome, SimConfig};

/// Maximum number of runs for one pin.
const RUNS: usize = 48;
/// Slow executables get as many runs as fit this estimated CPU time, but not fewer than this number.
const COST_MAX: Duration = Duration::from_secs(30);
const RUNS_MIN: usize = 12;
/// Number of places that are tried for each fault.
const PLACES: usize = 10;
/// The similarity from which a place counts as the pinned one.
const SAME_PERCENT: usize = 50;

/// A run that ends the search.
#[derive(Debug)]
pub(super) enum Caught {
    /// The run with these settings fails the test.
    Failure(Box<SimConfig>),
    /// The run reproduces its failure mode.
    Symptom(PassedRun),
}

/// A run whose first faults have their new places, and whose others are missing.
struct Attempt {
    config: SimConfig,
    placed: usize,
    /// The sum of the ranks of these places.
    cost: usize,
    /// Whether all of them count as the pinned ones.
    is_same: bool,
}

/// The search for one pin.
pub(super) struct Nearby<'a> {
    runner: &'a Runner<'a>,
    token: &'a Token,
    pinned: &'a SimConfig,
    runs: usize,
    runs_max: usize,
    /// The first passing run that has reached the pinned situation.
    reached: Option<PassedRun>,
    pub(super) has_same_trace: bool,
    /// A failure that the shrunk faults may have caused by themselves.
    other_failure: Option<Failure>,
    /// The problems of the pinned run itself. Its plan says nothing about the faults that the test declares today.
    pub(super) ledger: Ledger,
}

impl<'a> Nearby<'a> {
    pub(super) fn new(runner: &'a Runner<'a>, token: &'a Token, pinned: &'a SimConfig) -> Self {
        Self {
            runner,
            token,
            pinned,
            runs: 0,
            runs_max: RUNS,
            reached: None,
            has_same_trace: false,
            other_failure: None,
            ledger: Ledger::default(),
        }
    }

    /// Makes the pinned run and, if it has changed and the search `may_vary` it, the nearby ones.
    pub(super) fn search(&mut self, may_vary: bool) -> ControlFlow<Caught> {
        let mut first = self.run(self.pinned, false);
        // Placing a fault takes a run, and so does each similar workload.
        let least = match &self.token.situation {
            Some(it) if it.workloads.is_empty() => RUNS_MIN.max(2 * it.landmarks.len() + 2),
            _ => RUNS,
        };
        self.runs_max = (COST_MAX.div_duration_f64(first.executables.cost) as usize).max(least).min(RUNS);
        self.ledger = std::mem::take(&mut first.ledger).only_final_misses();
        // Operations need not appear in the trace.
        let changed_workload = self.token.situation.as_ref().and_then(|it| it.changed_workload(&first));
        self.has_same_trace = self.token.trace == Some(first.trace) && changed_workload.is_none();
        self.judge(self.pinned, &first, false)?;
        if self.has_same_trace || !may_vary {
            self.reached = first.failure.is_none().then(|| passed(self.pinned, &first));
            return Continue(());
        }
        // The changed code may need processes that the failure did not.
        let mut base = self.pinned.clone();
        base.choices.absent.clear();
        if let Some(wanted) = changed_workload {
            base = self.find_workload(wanted, base)?;
        }
        let best = self.place_faults(Attempt { config: base, placed: 0, cost: 0, is_same: true })?;
        self.redraw(&best)
    }

    /// Returns a run that has reached the pinned situation and a remark on it, or the reason why the pin is stale.
    pub(super) fn conclusion(self) -> Result<(PassedRun, String), String> {
        let (runs, fix) = (self.runs - 1, "find the bug again in code that has it and pin that run, or remove the pin");
        let has_situation = self.pinned.plan.iter().any(|plan| !plan.is_empty())
            || self.token.situation.iter().any(|it| !it.landmarks.is_empty() || !it.workloads.is_empty());
        match (self.reached, self.other_failure) {
            _ if self.runner.symptoms.is_some() => {
                Err(format!("no longer reproduces the failure, nor do {runs} nearby runs"))
            }
            (None, Some(failure)) => Err(format!("no longer fits the test ({}): {fix}", failure.symptom())),
            (None, None) => Err(format!("passes, but none of {runs} nearby runs reached the pinned situation: {fix}")),
            (Some(run), Some(other)) => {
                let how = "the pinned situation was reached again; without the faults or processes that shrinking has removed";
                Ok((run, format!("{how}, a run fails in another way ({})", other.symptom())))
            }
            (Some(run), _) if self.has_same_trace => Ok((run, "its trace is the same".to_owned())),
            (Some(run), _) if runs == 0 => Ok((run, "its trace has changed".to_owned())),
            (Some(run), _) if has_situation => {
                Ok((run, format!("the pinned situation was reached again, and {runs} nearby runs found nothing")))
            }
            (Some(run), _) => {
                Ok((run, format!("{runs} nearby runs found nothing, but whether they repeated its timing is unknown")))
            }
        }
    }

    /// Tries workloads like the `wanted` one, and returns the settings with the most similar.
    fn find_workload(&mut self, wanted: (usize, OperationPattern), base: SimConfig) -> ControlFlow<Caught, SimConfig> {
        let mut asking = base.clone();
        let (number, pattern) = asking.search.wanted_workload.insert(wanted).clone();
        let mut tried = vec![];
        for (seed, steps) in self.run(&asking, false).workloads.into_iter().flat_map(|it| it.similar) {
            let mut config = SimConfig { seed, ..base.clone() };
            config.choices.workloads = std::iter::repeat_n(vec![], number).chain([steps]).collect();
            let run = self.run(&config, false);
            self.judge(&config, &run, false)?;
            tried.push((
                run.workloads.get(number).map(|it| pattern.best_match(&OperationPattern::of(&it.shown))),
                config,
            ));
        }
        Continue(tried.into_iter().max_by_key(|(quality, _)| *quality).map_or(base, |(_, config)| config))
    }

    /// Places one fault after the other, each in a recording with those before it. Returns the best complete attempt.
    fn place_faults(&mut self, start: Attempt) -> ControlFlow<Caught, Attempt> {
        let landmarks = self.token.situation.as_ref().map_or(&[][..], |it| &it.landmarks);
        let mut config = start.config.clone();
        for landmark in landmarks {
            landmark.remove(self.pinned, &mut config);
            config.search.budgeted = true;
        }
        let (mut open, mut best) = (vec![Attempt { config, ..start }], None);
        // A quarter is left for other random decisions.
        while self.may_run(self.runs_max * 3 / 4) {
            open.order_by(|it| (Reverse(it.cost), it.placed));
            let Some(attempt) = open.pop() else { break };
            let run = self.run(&attempt.config, attempt.placed < landmarks.len());
            let Some(landmark) = landmarks.get(attempt.placed) else {
                self.judge(&attempt.config, &run, attempt.is_same)?;
                best = best.or(run.failure.is_none().then_some(attempt));
                continue;
            };
            let places: Vec<Place> = landmark.places(self.pinned, &run).into_iter().flatten().take(PLACES).collect();
            for (rank, place) in places.iter().enumerate() {
                let is_same = place.percent >= SAME_PERCENT;
                let faults = match run.limits.drawn.filter(|_| place.fault.id.starts_with(DRAWN)) {
                    Some(limits) => variants(place, run.executables.ready_at, limits),
                    // The test may rely on the time of a declared fault, so that fault only follows its own place.
                    None => Vec::from_iter((landmark.is_loss() || is_same && rank == 0).then(|| place.fault.clone())),
                };
                for (variant, fault) in faults.into_iter().enumerate() {
                    let mut config = attempt.config.clone();
                    if config.plan.get_or_insert_default().push(fault).is_ok() {
                        let (placed, cost) = (attempt.placed + 1, attempt.cost + rank + variant);
                        open.push(Attempt { config, placed, cost, is_same: attempt.is_same && is_same });
                    }
                }
            }
        }
        Continue(best.unwrap_or(Attempt { is_same: false, ..start }))
    }

    /// Spends the remaining runs on other random decisions of the kinds that the failure has needed.
    fn redraw(&mut self, best: &Attempt) -> ControlFlow<Caught> {
        let mut base = best.config.clone();
        let variations = base.choices.variations();
        let Choices { messages, latency, schedule, buggify, .. } = &mut base.choices;
        messages.take_if(|those| !those.is_empty());
        if buggify.as_ref().is_some_and(|hits| hits.len() > variations.len()) {
            *buggify = Choices::varied(&variations).buggify;
        }
        for drawn in [latency, schedule].into_iter().filter(|it| **it != Drawn::Never) {
            *drawn = Drawn::Always;
        }
        while self.may_run(self.runs_max) {
            let (mut config, seed) = (base.clone(), seed_of("nearby", self.runs as u64));
            // The changed code may need a kind of decision that the pinned code did not.
            if self.runs % 2 == 1 {
                let (workloads, edges) = (config.choices.workloads, self.runs % 4 == 1);
                config.choices = Choices { workloads, edges, ..Choices::varied(&variations) };
            }
            // The seed itself stays, with the workloads and the parameters that the test draws from it.
            config.search.redraws.push(Redraw { at: Redraw::AFTER_START_UP, salt: seed.0 });
            let run = self.run(&config, false);
            self.judge(&config, &run, best.is_same && best.placed == 0)?;
        }
        Continue(())
    }

    fn may_run(&self, limit: usize) -> bool {
        self.runs <= limit && !self.is_out_of_time()
    }

    pub(super) fn is_out_of_time(&self) -> bool {
        self.runner.deadline.is_some_and(|at| at <= Instant::now())
    }

    fn run(&mut self, config: &SimConfig, record: bool) -> RunOutcome {
        self.runs += 1;
        self.runner.run_one(config, record, Padding::NONE)
    }

    /// Ends the search if a run shows the bug. `is_in_place` says whether its faults have their pinned places.
    fn judge(&mut self, config: &SimConfig, run: &RunOutcome, is_in_place: bool) -> ControlFlow<Caught> {
        match &run.failure {
            Some(failure) if self.counts(config, run.limits, failure) => {
                let mut config = config.clone();
                config.search.budgeted = false;
                return Break(Caught::Failure(Box::new(config)));
            }
            Some(failure) => _ = self.other_failure.get_or_insert_with(|| failure.clone()),
            None if self.runner.symptoms.is_some_and(|it| it.appear_in(run)) => {
                return Break(Caught::Symptom(passed(config, run)));
            }
            None => {
                let has_effect = config
                    .plan
                    .as_ref()
                    .map_or(run.is_triggered, |plan| run.faults.iter().filter(|it| it.is_met()).count() == plan.len());
                if is_in_place && has_effect && self.token.situation.iter().all(|it| it.has_operations_of(run)) {
                    self.reached.get_or_insert_with(|| passed(config, run));
                }
            }
        }
        Continue(())
    }

    /// Returns whether a failure fails the test. Shrinking removes processes and declared faults, such as a restart, that fixed
    /// code can need after the moment of the former failure.
    fn counts(&self, config: &SimConfig, limits: FaultLimits, failure: &Failure) -> bool {
        let is_pinned = self.token.situation.as_ref().map_or(config == self.pinned, |it| it.has_symptom_of(failure));
        let is_possible = config.choices.absent.is_empty() && (config.plan.is_none() || !limits.has_declared);
        self.has_same_trace || (is_pinned || is_possible) && !matches!(failure.cause, Cause::Setup { .. })
    }
}

/// Returns the result of a pin, which counts as triggered only if it has faults.
fn passed(config: &SimConfig, run: &RunOutcome) -> PassedRun {
    let met = run.is_triggered && (!run.faults.is_empty() || !run.limits.has_declared);
    PassedRun { met, config: Some(Box::new(config.clone())), ..PassedRun::of(run) }
}

/// Returns a drawn fault as it was and in a longer form, since shrinking may have left it no margin.
/// Both keep the limits of their profile.
fn variants(
    Place { fault, delay, gap, .. }: &Place,
    ready_at: Time,
    (horizon, longest): (Time, Duration),
) -> Vec<PlannedFault> {
    let When::At(at) = fault.when else { return vec![] };
    let Some(lasts) = fault.lasts else { return Vec::from_iter((at <= horizon).then(|| fault.clone())) };
    let early =
        PlannedFault { when: When::At(Time::ZERO + at.since_start().saturating_sub(*delay / 2)), ..fault.clone() };
    let longer = lengthened(&early, lasts.saturating_add(*gap).saturating_mul(4).min(longest), (ready_at, horizon));
    (at + lasts <= horizon).then(|| fault.clone()).into_iter().chain(longer).collect()
}
