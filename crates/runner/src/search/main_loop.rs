//! The main loop of a search: runs all cases, then diagnoses the first failure or checks determinism.

use std::collections::BTreeSet;
use std::io::Write as _;
use std::sync::Arc;
use std::time::{Duration, Instant};

use super::builder::Search;
use super::corpus::is_continuation;
use super::debug;
use super::determinism::DeterminismCheck;
use super::diagnose::{Case, Diagnosis};
use super::environment::Check;
use super::exhaust::{Bounds, SearchKind};
use super::found::{Failed, Found, PassedRun};
use super::isolation::Isolator;
use super::logs::TraceOutput;
use super::padding::Padding;
use super::pins::PassedPins;
use super::portfolio::{Portfolio, generation_len};
use super::runner::{CaseOf, Runner, Test};
use super::seeds::Cases;
use super::starts::Starts;
use super::ticker::Ticker;
use super::token::Token;
use super::worker::{self, SearchPosition, WorkerAction};
use crate::text::visible;
use tumult_base::judge::Obligation;
use tumult_base::{Seed, Time};
use tumult_kernel::trace::{Feature, TraceHash};
use tumult_runtime::runtime::plain_test::TestFailure;
use tumult_runtime::runtime::{Cause, Failure, FailureInternals as _};
use tumult_scenario::invariant::{Coverage, CoverageInternals as _, SiteCounts};
use tumult_scenario::sim::{RunOutcome, SimConfig, Surprise, nested};

/// Number of seeds that `Check::Sample` repeats.
const SAMPLE: usize = 4;
/// `Check::Light` repeats one seed if at least this many ran, so that the check costs at most an eighth.
const LIGHT_FROM: usize = 8;
/// Maximum number of different surprises that a result names.
const SURPRISES_MAX: usize = 4;

/// The summary that is kept of every run. It is small, since there may be a million runs.
#[derive(Debug)]
pub(super) struct RunDigest {
    pub(super) seed: Seed,
    trace: TraceHash,
    pub(super) virtual_time: Duration,
    #[cfg(feature = "command")]
    pub(super) usage: super::census::Usage,
    pub(super) failure: Option<Box<Failure>>,
    pub(super) test_failure: Option<Box<TestFailure>>,
    killed_by: Option<i32>,
    output_lines: u64,
    has_declared_faults: bool,
    passed: PassedRun,
    sites: SiteCounts,
    surprises: Box<[Surprise]>,
    /// The paths of its executables and libraries, if it is a replay.
    files: Box<[String]>,
    /// The settings of the run, if they differ from the search's settings with this seed.
    pub(super) config: Option<Box<SimConfig>>,
    /// Whether those settings were dropped to save memory, so that the run cannot be repeated.
    pub(super) lacks_config: bool,
}

impl RunDigest {
    pub(super) fn of(outcome: RunOutcome) -> Self {
        Self {
            seed: outcome.seed,
            trace: outcome.trace,
            virtual_time: outcome.ended_at.since_start(),
            #[cfg(feature = "command")]
            usage: super::census::Usage::of(&outcome.executables),
            killed_by: outcome.killed_by,
            output_lines: outcome.executables.output_lines,
            has_declared_faults: outcome.limits.has_declared,
            passed: PassedRun::of(&outcome),
            sites: outcome.sites,
            surprises: outcome.surprises.into(),
            files: Box::default(),
            config: None,
            lacks_config: false,
            failure: outcome.failure.map(Box::new),
            test_failure: outcome.executables.test.failure.map(Box::new),
        }
    }

    fn case(&self, number: u64, position: u64, runner: &Runner<'_>) -> Case {
        let config = self.config.as_deref().cloned().unwrap_or_else(|| runner.config_of(self.seed));
        let Self { seed: found, trace, killed_by, output_lines, .. } = *self;
        Case {
            number,
            position,
            found,
            is_continuation: is_continuation(&config),
            config,
            trace,
            killed_by,
            output_lines,
        }
    }
}

impl Search {
    /// Runs cases until one fails.
    #[track_caller]
    pub(super) fn search_for_failure(&self, test: Test<'_>) -> Found {
        nested::exit_if_nested();
        let position = SearchPosition::next(&self.subject, self.in_harness);
        let mut runner = self.runner(test, position.clone());
        self.debugs.as_deref().inspect(|folder| debug::use_folder(folder));
        if let Some(found) = worker_action(&position, &runner) {
            position.record(&found);
            return *found;
        }
        if let Some(folder) = &self.debugs {
            self.debug(&runner, folder);
        }
        (runner.stops_at_failure, runner.passes_over_unsupported) = (true, !self.bounds.is_exhaustive());
        let _ticker = self.start_ticker();
        let begun = Instant::now();
        let mut found = match self.replay_pinned(&runner) {
            Err(failed) => *failed,
            Ok(PassedPins { runs, notes }) => {
                let found = self.run_all_with_snapshots(&mut runner, begun);
                Found { pinned: runs, notes: [found.notes, notes].concat(), ..found }
            }
        };
        if runner.isolator.is_on() {
            position.record(&found);
            found.isolated = Some(position);
        }
        found
    }

    /// Runs the cases, and again from zero if a run that does not repeat may be the fault of a snapshot.
    fn run_all_with_snapshots(&self, runner: &mut Runner<'_>, begun: Instant) -> Found {
        runner.isolator.allow_snapshots(self.snapshots, self.subject.is_standalone);
        let mut found = self.run_all(runner, begun);
        if let Some(failed) = found.failed.as_ref().filter(|failed| is_due_to_snapshot(failed, runner)) {
            runner
                .isolator
                .give_up_snapshots(format!("only with a snapshot, a run did not repeat: {}", failed.failure));
            runner.deadline = self.time_budget.map(|budget| Instant::now() + budget);
            found = self.run_all(runner, begun);
        }
        found.notes.extend(runner.isolator.note());
        found
    }

    /// Starts to print the progress, if this search does that.
    pub(super) fn start_ticker(&self) -> Option<Ticker> {
        // Nobody reads the output of a worker, and its heap must not depend on real time.
        let interval = self.progress_interval.filter(|_| !worker::is_worker())?;
        let seeds = (!self.bounds.is_exhaustive()).then(|| self.cases.len());
        Some(Ticker::start(&self.subject.path, Arc::clone(&self.state), (seeds, self.time_budget), interval))
    }

    /// Runs the cases of this search and returns the result.
    pub(super) fn run_all(&self, runner: &Runner<'_>, begun: Instant) -> Found {
        if let Some(bounds) = self.bounds.checked() {
            return self.exhaust(bounds, runner, begun);
        }
        match self.bounds.kind {
            Some(SearchKind::Auto) => return self.run_auto(runner, begun),
            Some(SearchKind::Requests) => return self.exhaust_requests(runner, begun),
            Some(SearchKind::Races) => return self.exhaust_races(runner, begun),
            None => {}
        }
        if let Some(states) = self.bounds.crash_states {
            #[cfg(feature = "command")]
            if let Some(options) = self.causes {
                return self.list_causes(states, options, runner, begun);
            }
            return self.exhaust_crash_points(states, runner, begun);
        }
        let starts = Starts::new(self, runner);
        let mut portfolio = Portfolio::of(self.strategy, self.subject.is_instrumented());
        let digests = match &mut portfolio {
            Some(portfolio) => self.explore(runner, &starts, portfolio),
            None => runner.run_each(0..self.cases.len(), &|n| starts.case(n), &|config, outcome| {
                self.digest_with_start(&starts, config, outcome)
            }),
        };
        self.conclude(runner, &digests, Some(&|n| case(&starts, portfolio.as_ref(), n)), begun.elapsed())
    }

    /// Behaves like [`digest_of_case`](Self::digest_of_case) for a case that may share its start-up.
    fn digest_with_start(&self, starts: &Starts<'_>, config: &SimConfig, outcome: RunOutcome) -> RunDigest {
        starts.note(config, &outcome);
        self.digest_of_case(config, outcome)
    }

    /// Counts one of the cases, and returns its digest.
    pub(super) fn digest_of_case(&self, config: &SimConfig, mut outcome: RunOutcome) -> RunDigest {
        if self.pinned_at.is_none() {
            self.state.count_run();
        }
        self.state.ledger().add(std::mem::take(&mut outcome.ledger));
        let files = if self.replays { std::mem::take(&mut outcome.executables.files) } else { vec![] };
        let config = (outcome.seed != config.seed).then(|| Box::new(config.clone()));
        RunDigest { files: files.into(), config, ..RunDigest::of(outcome) }
    }

    pub(super) fn runner<'a>(&self, test: Test<'a>, position: SearchPosition) -> Runner<'a> {
        let mut runner = Runner::new(test, self.config.clone(), self.jobs);
        (runner.strategy, runner.symptoms) = (self.strategy, self.symptoms);
        #[cfg(feature = "command")]
        if let Some(test) = super::exhaust::PLAIN_TEST.get() {
            runner.judge = Some(super::exhaust::Judge::of_test(test).into());
            runner.config.search.must_pass |= test.must_pass;
        }
        runner.deadline = self.time_budget.map(|budget| Instant::now() + budget);
        runner.isolator = Arc::new(Isolator::new(self.isolation, position, self.patience));
        runner
    }

    /// Returns the result of these runs. `further` makes the cases with which a report counts failures.
    pub(super) fn conclude(
        &self,
        runner: &Runner<'_>,
        digests: &[(u64, RunDigest)],
        further: Option<CaseOf<'_>>,
        wall: Duration,
    ) -> Found {
        // A token comes from a failing run. If the run passes now, it gets every available check.
        let thorough = self.check >= Check::Sample || (self.replays && self.check != Check::Off);
        let new_process = thorough && cfg!(unix) && (self.in_harness || runner.isolator.is_on());
        let determinism = DeterminismCheck { runner, subject: &self.subject, new_process, took: wall };
        let virtual_time = digests.iter().fold(Duration::ZERO, |sum, b| sum.saturating_add(b.1.virtual_time));
        let diverged = self.trace_warning(digests);
        self.doubt_other_architecture(digests);
        // A test binary contains the path of its checkout, so it differs on each machine.
        let compares_files = diverged.is_some() || !self.subject.is_ordinary();
        let files = digests.first().filter(|_| compares_files).map_or(&[][..], |(_, digest)| &digest.files);
        let changes = self.expected_files.changes(files, diverged.is_some());
        let hangs = digests
            .iter()
            .any(|(_, it)| matches!(it.failure.as_deref(), Some(Failure { cause: Cause::Hung { .. }, .. })));
        let limit = (hangs && self.time_budget.is_some_and(|budget| budget <= self.patience))
            .then(|| "the time budget also limits each run; if this one is only slow, set TUMULT_PATIENCE".to_owned());
        let warnings: Vec<String> = self.warnings.iter().cloned().chain(diverged).chain(changes).chain(limit).collect();
        let diagnosis = Diagnosis {
            determinism: &determinism,
            cases: &self.cases,
            kind: self.bounds.kind,
            further,
            warnings: &warnings,
            wall,
            virtual_time,
            // A run that was explained when it was found is explained again only on request.
            explains: if self.was_explained { self.explains_replays } else { self.explains },
            replays: self.confirms,
            // The counterexample of an exhaustive search is minimal already.
            shrinks: !self.was_explained && self.bounds == Bounds::default(),
            pinned_at: self.pinned_at.as_deref(),
            logs: &self.logs,
            // A worker process leaves reporting to the process that started it.
            folder: self.folder.as_deref().filter(|_| !worker::is_worker()),
        };
        let mut coverage = Coverage::default();
        let mut passed = vec![];
        for (_, b) in digests {
            let is_new = b.passed.is_new || coverage.would_grow(&b.sites);
            coverage.add(&b.sites);
            passed.extend(b.failure.is_none().then(|| PassedRun {
                is_new,
                config: b.config.clone(),
                ..b.passed.clone()
            }));
        }
        let failing = |(position, (case, b)): (usize, &(u64, RunDigest))| {
            b.failure.clone().map(|failure| (b.case(*case, position as u64, runner), failure))
        };
        // A skip must not hide the failure of a later run.
        let first = digests.iter().enumerate().filter_map(failing).min_by_key(|(_, failure)| failure.is_unsupported());
        let failed = if let Some((case, failure)) = first {
            // A test that will be skipped announces no failure, and needs no report.
            let diagnosed = if failure.is_unsupported() {
                Box::new(Failed::unreported(case.number, case.config.seed, *failure))
            } else {
                self.state.note_failure(&self.subject, &case.config, &failure);
                diagnosis.of_failing(&case, &failure, &coverage)
            };
            Some(Box::new(Failed { config: Some(Box::new(case.config)), ..*diagnosed }))
        } else {
            let differing = self.nondeterministic(&determinism, digests);
            differing.map(|(case, failure)| diagnosis.of_nondeterministic(&case, failure))
        };
        if failed.is_none() {
            self.print_passing_run(runner, digests);
            self.print_hashes(runner, digests);
        }
        // A test of the harness prints them as warnings.
        let notes = if self.in_harness { vec![] } else { surprises(digests) };
        for warning in warnings.iter().filter(|_| failed.is_none() && self.replays) {
            eprintln!("note: {warning}");
        }
        Found {
            passed,
            pinned: vec![],
            has_declared_faults: digests.iter().any(|(_, it)| it.has_declared_faults),
            ledger: std::mem::take(&mut self.state.ledger()),
            coverage,
            runs: digests.len() as u64,
            continued_runs: runner.isolator.continued_runs(),
            virtual_time,
            wall,
            failed,
            evidence: None,
            tolerated: None,
            crash_states: None,
            notes,
            test_failures: vec![],
            findings: None,
            isolated: None,
        }
    }

    /// Prints the trace hashes of a search that passed, on request. The harness would hide captured output.
    fn print_hashes(&self, runner: &Runner<'_>, digests: &[(u64, RunDigest)]) {
        if self.logs.traces != Some(TraceOutput::Hashes) {
            return;
        }
        let test = visible(&self.subject.path);
        let print = |text: String| drop(std::io::stderr().write_all(format!("note: {test}: {text}\n").as_bytes()));
        for (_, RunDigest { seed, trace, .. }) in digests {
            print(format!("seed {seed} passes with trace {trace}"));
        }
        let continued = digests.iter().filter(|(_, digest)| runner.isolator.has_continued(digest.seed)).count();
        if continued > 0 {
            print(format!("{continued} of {} runs continued from a snapshot", digests.len()));
        }
    }

    /// Prints the requested logs of a single run that passed.
    fn print_passing_run(&self, runner: &Runner<'_>, digests: &[(u64, RunDigest)]) {
        let [(number, digest)] = digests else { return };
        if !self.logs.is_asked_for() || !matches!(self.cases, Cases::Given(_)) || worker::is_worker() {
            return;
        }
        let config = digest.case(*number, 0, runner).config;
        let mut recorded = runner.run_one(&config, true, Padding::NONE);
        if let Some(note) = self.logs.add_to_recording(runner, &config, &mut recorded) {
            eprintln!("note: {note}");
        }
        self.logs.print(&recorded);
    }

    /// Runs the cases as a portfolio: the results of each generation guide the next one.
    fn explore(&self, runner: &Runner<'_>, starts: &Starts<'_>, portfolio: &mut Portfolio) -> Vec<(u64, RunDigest)> {
        let mut digests: Vec<(u64, RunDigest)> = vec![];
        let all = self.cases.len();
        let may_continue = |(_, last): &(u64, RunDigest)| last.failure.as_ref().is_none_or(|it| it.is_unsupported());
        while (digests.len() as u64) < all && digests.last().is_none_or(may_continue) {
            let from = digests.len() as u64;
            let generation = from..all.min(from + generation_len(from));
            let keep = |config: &SimConfig, mut outcome: RunOutcome| {
                let (mut features, plan) = (std::mem::take(&mut outcome.features), std::mem::take(&mut outcome.plan));
                features.extend(outcome.edges.iter().map(|edge| Feature::of_edge(edge.id, edge.at)));
                let mut digest = self.digest_with_start(starts, config, outcome);
                digest.config = Some(Box::new(config.clone()));
                (digest, features, plan)
            };
            let made = runner.run_each(generation.clone(), &|n| case(starts, Some(portfolio), n), &keep);
            let whole = made.len() as u64 == generation.end - from;
            for (number, (mut digest, features, plan)) in made {
                let config = digest.config.as_deref().expect("each run keeps its settings");
                digest.passed.is_new = portfolio.corpus.add(config, plan, &features);
                digests.push((number, digest));
            }
            portfolio.corpus.update_weights();
            if !whole {
                break;
            }
        }
        digests
    }

    /// Returns a warning if the run of a token has another trace than the run from which the token was made.
    fn trace_warning(&self, digests: &[(u64, RunDigest)]) -> Option<String> {
        let (then, digest) = (self.expected?, &digests.first()?.1);
        let now = digest.trace;
        let held = if digest.failure.is_none() { " and passes" } else { "" };
        let why = self.other_architecture.as_ref().map(ToString::to_string);
        let why = why.as_deref().unwrap_or("the test or the code under test has changed since");
        (then != now).then(|| {
            format!("the token was made from a run with trace {then}, but this run has trace {now}{held}: {why}")
        })
    }

    /// Warns of a token from another architecture, whose pass would look like a fix, unless its trace is the same here.
    fn doubt_other_architecture(&self, digests: &[(u64, RunDigest)]) {
        let is_repeated = digests.first().is_some_and(|(_, digest)| self.expected == Some(digest.trace));
        if let Some(why) = self.other_architecture.as_ref().filter(|_| !is_repeated) {
            let text = || format!("this may not be the token's run: {why}; replay it there, or try seeds here");
            self.state.ledger().miss(Obligation::Pin, "the token", &text);
        }
    }

    /// Repeats a sample of the runs. Returns the first case that differs, if any.
    fn nondeterministic(
        &self,
        determinism: &DeterminismCheck<'_>,
        digests: &[(u64, RunDigest)],
    ) -> Option<(Case, Failure)> {
        let many = match self.check {
            Check::Off => 0,
            Check::Light => usize::from(digests.len() >= LIGHT_FROM || self.replays),
            Check::Sample => SAMPLE,
            Check::All => usize::MAX,
        };
        let digests = &digests[..digests.iter().take_while(|(_, digest)| !digest.lacks_config).count()];
        // The sample ends with the last run that has continued from a snapshot, if there is one.
        let isolator = &determinism.runner.isolator;
        let continued = || digests.iter().rposition(|(_, digest)| isolator.has_continued(digest.seed));
        let skipped = isolator.is_on().then(continued).flatten().map_or(0, |last| (last + 1).saturating_sub(many));
        let digests = &digests[skipped..];
        let sample: Vec<(SimConfig, TraceHash)> =
            digests.iter().take(many).map(|(n, b)| (b.case(*n, 0, determinism.runner).config, b.trace)).collect();
        let (n, cause) = match self.state.while_doing("checking determinism", || determinism.differs(&sample)) {
            Ok(differs) => differs?,
            Err(error) => (0, Cause::Setup { message: error.to_string() }),
        };
        let (number, digest) = digests.get(n)?;
        Some((
            digest.case(*number, (skipped + n) as u64, determinism.runner),
            Failure { cause, at: Time::ZERO, process: None },
        ))
    }
}

/// Returns the number and the settings of the `n`th case, by what the portfolio has learnt so far.
fn case(starts: &Starts<'_>, portfolio: Option<&Portfolio>, n: u64) -> (u64, SimConfig) {
    let (case, config) = starts.case(n);
    match portfolio {
        Some(portfolio) => (case, portfolio.settings(n, config)),
        None => (case, config),
    }
}

/// Returns whether a case that does not repeat has used a snapshot, and repeats without one.
fn is_due_to_snapshot(failed: &Failed, runner: &Runner<'_>) -> bool {
    const RUNS: u64 = 3;
    let is_suspect =
        matches!(failed.failure.cause, Cause::Nondeterminism { .. }) && runner.isolator.has_used_snapshot(failed.seed);
    let repeats = |config: SimConfig| {
        let runs = (1..=RUNS).map(|n| runner.run_one(&config, false, Padding::number(n)));
        let ends: Vec<_> = runs.map(|run| (run.trace, run.failure)).collect();
        ends.iter().all(|end| *end == ends[0])
    };
    is_suspect && failed.token.parse::<Token>().and_then(|token| token.settings(&runner.config)).is_ok_and(repeats)
}

/// Describes the different surprises of passing runs, each with its first seed.
fn surprises(digests: &[(u64, RunDigest)]) -> Vec<String> {
    let passing = digests.iter().map(|(_, digest)| digest).filter(|digest| digest.failure.is_none());
    let all = passing.flat_map(|digest| digest.surprises.iter().map(|it| (it.to_string(), digest.seed)));
    let mut seen = BTreeSet::new();
    let different = all.filter(|(text, _)| seen.insert(text.clone())).take(SURPRISES_MAX);
    different.map(|(text, seed)| format!("{text} (seed {seed})")).collect()
}

/// In a worker process, returns the known result of an earlier search, or serves runs if this is the requested search.
/// Does not return in the latter case.
#[track_caller]
pub(super) fn worker_action(position: &SearchPosition, runner: &Runner<'_>) -> Option<Box<Found>> {
    match worker::assignment()?.worker_action(position) {
        Ok(WorkerAction::Serve) => worker::serve(runner),
        Ok(WorkerAction::Skip(found)) => Some(found),
        Ok(WorkerAction::Search) => None,
        Err(error) => {
            panic!("failed to repeat the test up to its search: {error}; the code before it must always do the same")
        }
    }
}
