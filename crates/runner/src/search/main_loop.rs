//! The main loop of a search: runs all cases, then diagnoses the first failure or checks determinism.

use std::sync::Arc;
use std::time::{Duration, Instant};

use super::builder::Search;
use super::determinism::Judge;
use super::diagnose::{Case, Diagnosis};
use super::environment::Check;
use super::exhaust::Bounds;
use super::found::{Failed, Found, Seen};
use super::isolation::Isolator;
use super::padding::Padding;
use super::portfolio::{GENERATION, Portfolio, Strategy};
use super::runner::{Runner, Test};
use super::seeds::Cases;
use super::worker::{self, Duty, Place};
use tumult_base::{Seed, Time};
use tumult_kernel::trace::TraceHash;
use tumult_runtime::runtime::{Cause, Failure};
use tumult_scenario::invariant::{Coverage, SiteCounts};
use tumult_scenario::sim::{RunOutcome, SimConfig};

/// Number of seeds that `Check::Sample` repeats.
const SAMPLE: usize = 4;
/// `Check::Light` repeats one seed if at least this many ran, so that the check costs at most an eighth.
const LIGHT_FROM: usize = 8;

/// The summary that is kept of every run. It is small, since there may be a million runs.
#[derive(Debug)]
pub(super) struct Brief {
    seed: Seed,
    trace: TraceHash,
    virtual_time: Duration,
    pub(super) failure: Option<Box<Failure>>,
    seen: Seen,
    sites: SiteCounts,
    /// The settings of the run, if they differ from the search's settings with this seed.
    pub(super) config: Option<Box<SimConfig>>,
}

impl Brief {
    pub(super) fn of(outcome: RunOutcome) -> Self {
        Self {
            seed: outcome.seed,
            trace: outcome.trace,
            virtual_time: outcome.ended_at.since_start(),
            seen: Seen::of(&outcome),
            sites: outcome.sites,
            config: None,
            failure: outcome.failure.map(Box::new),
        }
    }

    fn case(&self, number: u64, place: u64, runner: &Runner<'_>) -> Case {
        let config = self.config.as_deref().cloned().unwrap_or_else(|| runner.config_of(self.seed));
        Case { number, place, found: self.seed, config, trace: self.trace }
    }
}

impl Search {
    /// Runs cases until one fails.
    #[track_caller]
    pub(super) fn hunt(&self, test: Test<'_>) -> Found {
        let place = Place::next(&self.subject, self.in_harness);
        let mut runner = self.runner(test, place.clone());
        if let Some(found) = duty(&place, &runner) {
            place.record(&found);
            return *found;
        }
        runner.stops_at_failure = true;
        let begun = Instant::now();
        let mut found = self.replay_pinned(&runner).unwrap_or_else(|| self.run_all(&runner, begun));
        if runner.isolator.is_on() {
            place.record(&found);
            found.isolated = Some(place);
        }
        found
    }

    /// Runs the cases of this search and returns the result.
    pub(super) fn run_all(&self, runner: &Runner<'_>, begun: Instant) -> Found {
        if let Some(bounds) = self.bounds.checked() {
            return self.exhaust(bounds, runner, begun);
        }
        let mut portfolio = (self.strategy == Strategy::Portfolio).then(Portfolio::default);
        let briefs = match &mut portfolio {
            Some(portfolio) => self.explore(runner, portfolio),
            None => runner.run(&self.cases, &Brief::of),
        };
        self.conclude(runner, &briefs, portfolio.as_ref(), begun.elapsed())
    }

    fn runner<'a>(&self, test: Test<'a>, place: Place) -> Runner<'a> {
        let mut runner = Runner::new(test, self.config.clone(), self.jobs);
        runner.strategy = self.strategy;
        runner.deadline = self.time_budget.map(|budget| Instant::now() + budget);
        runner.isolator = Arc::new(Isolator::new(self.isolation, place, self.patience));
        runner
    }

    pub(super) fn conclude(
        &self,
        runner: &Runner<'_>,
        briefs: &[(u64, Brief)],
        portfolio: Option<&Portfolio>,
        wall: Duration,
    ) -> Found {
        // A token comes from a failing run. If the run passes now, it gets every available check.
        let thorough = self.check >= Check::Sample || (self.replays && self.check != Check::Off);
        let new_process = thorough && cfg!(unix) && (self.in_harness || runner.isolator.is_on());
        let judge = Judge { runner, subject: &self.subject, new_process, took: wall };
        let virtual_time = briefs.iter().fold(Duration::ZERO, |sum, b| sum.saturating_add(b.1.virtual_time));
        let warnings: Vec<String> = self.warnings.iter().cloned().chain(self.trace_warning(briefs)).collect();
        let diagnosis = Diagnosis {
            judge: &judge,
            cases: &self.cases,
            portfolio,
            warnings: &warnings,
            wall,
            virtual_time,
            // The run of a token was explained when it was found, so it is explained again only on request.
            explains: if self.replays { self.explains_replays } else { self.explains },
            // The counterexample of an exhaustive search is minimal already.
            shrinks: !self.replays && self.bounds == Bounds::default(),
            pinned_at: self.pinned_at.as_deref(),
            logs: &self.logs,
            // A worker process leaves reporting to the process that started it.
            folder: self.folder.as_deref().filter(|_| !worker::is_worker()),
        };
        let mut coverage = Coverage::default();
        for (_, b) in briefs {
            coverage.add(&b.sites);
        }
        let failing = |(place, (case, b)): (usize, &(u64, Brief))| {
            b.failure.clone().map(|failure| (b.case(*case, place as u64, runner), failure))
        };
        let failed = if let Some((case, failure)) = briefs.iter().enumerate().find_map(failing) {
            let diagnosed = diagnosis.of_failing(&case, &failure, &coverage);
            Some(Box::new(Failed { config: Some(Box::new(case.config)), ..*diagnosed }))
        } else {
            let differing = self.nondeterministic(&judge, briefs);
            differing.map(|(case, failure)| diagnosis.of_nondeterministic(&case, failure))
        };
        if failed.is_none() {
            self.print_passing_run(runner, briefs);
        }
        if failed.is_none() && self.replays {
            self.print_replay_notes(&warnings);
        }
        let held = briefs.iter().filter(|(_, b)| b.failure.is_none());
        let seen = held.map(|(_, b)| Seen { config: b.config.clone(), ..b.seen.clone() }).collect();
        Found { seen, coverage, runs: briefs.len() as u64, virtual_time, wall, failed, tolerated: None, isolated: None }
    }

    /// Prints the requested logs of a single run that passed.
    fn print_passing_run(&self, runner: &Runner<'_>, briefs: &[(u64, Brief)]) {
        let [(number, brief)] = briefs else { return };
        if !self.logs.is_asked_for() || !matches!(self.cases, Cases::Given(_)) || worker::is_worker() {
            return;
        }
        let config = brief.case(*number, 0, runner).config;
        let mut recorded = runner.run_as(&config, true, Padding::NONE);
        if let Some(note) = self.logs.listen(runner, &config, &mut recorded) {
            eprintln!("note: {note}");
        }
        self.logs.print(&recorded);
    }

    /// Prints notes about a replayed run that passes now.
    fn print_replay_notes(&self, warnings: &[String]) {
        let Some(place) = &self.pinned_at else {
            for warning in warnings {
                eprintln!("note: {warning}");
            }
            return;
        };
        let held = format!("passed: {place} no longer fails and stays pinned");
        eprintln!("{}", [&[held], warnings].concat().join("; "));
    }

    /// Runs the cases as a portfolio: the results of each generation guide the next one.
    fn explore(&self, runner: &Runner<'_>, portfolio: &mut Portfolio) -> Vec<(u64, Brief)> {
        let mut briefs: Vec<(u64, Brief)> = vec![];
        let all = self.cases.len();
        while (briefs.len() as u64) < all && briefs.last().is_none_or(|(_, b)| b.failure.is_none()) {
            let from = briefs.len() as u64;
            let generation = from..all.min(from + GENERATION);
            let case = |n| {
                let (case, seed) = self.cases.get(n);
                (case, portfolio.settings(n, runner.config_of(seed)))
            };
            let keep = |config: &SimConfig, mut outcome: RunOutcome| {
                let (found, plan) = (outcome.features.take(), std::mem::take(&mut outcome.plan));
                let mut brief = Brief::of(outcome);
                brief.config = Some(Box::new(config.clone()));
                (brief, found, plan)
            };
            let made = runner.run_each(generation.clone(), &case, &keep);
            let whole = made.len() as u64 == generation.end - from;
            for (number, (brief, found, plan)) in made {
                if let Some(found) = found {
                    portfolio.learn(brief.seed, &found, plan);
                }
                briefs.push((number, brief));
            }
            if !whole {
                break;
            }
        }
        briefs
    }

    /// Returns a warning if the run of a token has another trace than the run from which the token was made.
    fn trace_warning(&self, briefs: &[(u64, Brief)]) -> Option<String> {
        let (then, brief) = (self.expected?, &briefs.first()?.1);
        let now = brief.trace;
        let held = if brief.failure.is_none() { " and passes" } else { "" };
        (then != now).then(|| {
            format!(
                "the token was made from a run with trace {then}, but this run has trace {now}{held}: the test or the \
                 code under test has changed since"
            )
        })
    }

    /// Repeats a sample of the runs. Returns the first case that differs, if any.
    fn nondeterministic(&self, judge: &Judge<'_>, briefs: &[(u64, Brief)]) -> Option<(Case, Failure)> {
        let many = match self.check {
            Check::Off => 0,
            // The search to which the pinned run belongs checks other runs.
            Check::Light | Check::Sample if self.pinned_at.is_some() => 0,
            Check::Light => usize::from(briefs.len() >= LIGHT_FROM || self.replays),
            Check::Sample => SAMPLE,
            Check::All => usize::MAX,
        };
        let sample: Vec<(SimConfig, TraceHash)> =
            briefs.iter().take(many).map(|(n, b)| (b.case(*n, 0, judge.runner).config, b.trace)).collect();
        let (n, cause) = match judge.differs(&sample) {
            Ok(differs) => differs?,
            Err(error) => (0, Cause::Setup { message: error.to_string() }),
        };
        let (number, brief) = briefs.get(n)?;
        Some((brief.case(*number, n as u64, judge.runner), Failure { cause, at: Time::ZERO, process: None }))
    }
}

/// In a worker process, returns the known result of an earlier search, or serves runs if this is the requested search.
/// Does not return in the latter case.
#[track_caller]
fn duty(place: &Place, runner: &Runner<'_>) -> Option<Box<Found>> {
    match worker::assignment()?.duty(place) {
        Ok(Duty::Serve) => worker::serve(runner),
        Ok(Duty::Skip(found)) => Some(found),
        Ok(Duty::Search) => None,
        Err(error) => {
            panic!("failed to repeat the test up to its search: {error}; the code before it must always do the same")
        }
    }
}
