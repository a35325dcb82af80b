//! [`Census`]: a search that counts its failing seeds instead of ending with the first, for `cargo tumult test` and `exec`.
//!
//! A suite has thousands of tests, so a passing test costs only its seeds, and only a flaky one is shrunk.

mod echo;
mod needs;
mod requests;
mod stalls;
mod workers;

use std::time::{Duration, Instant};

use super::{Ending, Finding, Tally, Verdict, headline};
use crate::search::announce;
use crate::search::builder::Search;
use crate::search::environment::Check;
use crate::search::found::Found;
use crate::search::main_loop::{RunDigest, worker_action};
use crate::search::padding::Padding;
use crate::search::portfolio::Strategy;
use crate::search::result_files::Extras;
use crate::search::runner::{Runner, Test};
use crate::search::session::Session;
use crate::search::starts::seed_of_run;
use crate::search::subject::{Subject, TestDecl};
use crate::search::summary::{Status, Summary, TestKind};
use crate::search::ticker::Ticker;
use crate::search::worker::SearchPosition;
use crate::sections::Report;
pub use needs::Observation;
use tumult_base::judge::{Judgement, Ledger, Obligation};
use tumult_base::{Choices, ChoicesInternals as _, Error, Seed, Variation, VariedChoices as _};
use tumult_runtime::runtime::{Cause, Failure, snapshots::Wanted};
use tumult_scenario::sim::{RunOutcome, SimConfig};
pub use workers::Workers;

/// Number of failing seeds that suffice to estimate their share.
const FAILURES_MAX: u64 = 16;
/// The same for seeds that reach a limit of time, each of which can take minutes.
const SLOW_FAILURES_MAX: u64 = 4;
/// Maximum number of seeds that start together. The census ends only between such rounds, so its result does not depend on
/// the number of jobs.
const ROUND_MAX: u64 = 256;
/// A run with more hits draws them again. Their list would not fit a command line, and a very long one is incomplete.
const HITS_MAX: usize = 1000;
/// With fewer seeds, the snapshot of the loaded program takes more time than it saves.
const SHARING_SEEDS_MIN: u64 = 2;
/// A longer run gains nothing by a snapshot, and would be repeated from zero if it reached the limit of real time.
const LONG_RUN: Duration = Duration::from_secs(1);
/// A run with slow servers still gains, until it takes as long as this many start-ups.
const START_UPS_MAX: u32 = 10;
/// Maximum number of other failures that a report names.
const OTHERS_MAX: usize = 3;

/// The settings of a census that do not come from the environment.
#[derive(Clone, Copy)]
#[expect(missing_debug_implementations, reason = "it has closures")]
pub struct Settings<'a> {
    /// Returns the variations of a seed.
    pub vary: &'a (dyn Fn(Seed) -> Vec<Variation> + Sync),
    /// Returns whether the results so far make further seeds pointless.
    pub is_final: &'a dyn Fn(&Census<'_>) -> bool,
    /// Whether the output of the first seed is printed. That of a token or of a given seed always is.
    pub shows_output: bool,
    /// Whether a timeout that a stall has caused is only worth a note, because clients of servers have them by default.
    pub excuses_timeouts: bool,
    /// The workers, which may have made the runs of other tests.
    pub workers: &'a Workers,
    /// Tells their test function which test to run, if several share their servers.
    pub selected_test: Option<&'a str>,
}

/// The runs of one test.
#[derive(Debug)]
pub struct Census<'a> {
    session: Session,
    search: Search,
    runner: Runner<'a>,
    begun: Instant,
    digests: Vec<(u64, RunDigest)>,
    /// The ending of each of the digests, and their numbers.
    endings: Vec<Ending>,
    tally: Tally,
    /// The first run that fails only because its threads are slow.
    slow: Option<(u64, RunDigest)>,
    /// Whether the failure of several tests was shrunk to one of them.
    needs_one_test: bool,
    /// The notes about pinned runs.
    notes: Vec<String>,
    /// The result of the only run that was asked for, of a pinned run that fails, or of a search of requests.
    repeated: Option<Found>,
    /// Prints the progress until the report is ready.
    ticker: Option<Ticker>,
}

impl<'a> Census<'a> {
    /// Runs the seeds that the environment asks for, until enough have failed or the results are final. It must
    /// be called on the main thread. The words after the name in the package of `decl` are the options with which `cargo
    /// tumult replay` finds the test.
    ///
    /// # Panics
    /// Panics if a `TUMULT_…` variable or a pinned run is invalid.
    pub fn take(decl: &'static TestDecl, test: Test<'a>, settings: Settings<'_>) -> Self {
        let mut subject = Subject::of(decl);
        subject.is_standalone = true;
        let mut session = Session::begin(subject, decl, TestKind::Test, None, None);
        if session.env.seed.is_some() {
            // The user wants to watch one run, and gets an explanation only on request.
            session.env.explain.get_or_insert(Duration::ZERO);
        }
        let mut search = session.search();
        if !session.is_single() {
            // A passing test that depends on something real is not flaky.
            search.check = session.env.check.unwrap_or(Check::Off);
        }
        if !search.replays && !search.strategy.learns() {
            search.strategy = Strategy::Loaded;
        }
        if let Some(seed) = session.env.seed.filter(|_| !search.replays) {
            search.config.choices = Choices::varied(&without_stalls((settings.vary)(seed)));
        }
        let position = SearchPosition::next(&search.subject, true);
        search.config.search.test = settings.selected_test.map(str::to_owned);
        let mut runner = search.runner(test, position.clone());
        settings.workers.lend_to(&mut runner);
        search.debugs.as_deref().inspect(|folder| crate::search::debug::use_folder(folder));
        assert!(worker_action(&position, &runner).is_none(), "a worker serves the first census");
        if let Some(folder) = &search.debugs {
            search.debug(&runner, folder);
        }
        let ticker = search.start_ticker();
        let begun = Instant::now();
        let is_shown = settings.shows_output && !session.is_single() && search.cases.len() > 0;
        let mut first = if is_shown { show_first_seed(&runner, search.cases.get(0).1, settings) } else { None };
        let mut notes = vec![];
        let repeated = if session.is_single() {
            let (case, seed) = search.cases.get(0);
            let config = runner.config_of(seed);
            let outcome = echo::print_output(&runner, config.clone())
                .unwrap_or_else(|| runner.run_one(&config, false, Padding::NONE));
            Some(search.conclude(&runner, &[(case, search.digest_of_case(&config, outcome))], None, begun.elapsed()))
        } else {
            search.replay_pinned(&runner).map(|passed| notes = passed.notes).err().map(|failed| *failed)
        };
        if repeated.is_none() {
            runner.isolator.allow_snapshots(search.snapshots, true);
        }
        let (digests, endings, tally) = (vec![], vec![], Tally::default());
        let mut census = Self {
            session,
            search,
            runner,
            begun,
            digests,
            endings,
            tally,
            slow: None,
            needs_one_test: false,
            notes,
            repeated,
            ticker,
        };
        while census.needs_more_seeds() && !(settings.is_final)(&census) && census.run_round(settings, first.take()) {}
        if census.tally.finding() == Some(Finding::Slow) {
            census.try_without_stalls(settings);
        }
        census
    }

    fn needs_more_seeds(&self) -> bool {
        let is_at_limit =
            |it: &&Failure| matches!(it.cause, Cause::TimeLimit { .. } | Cause::Hung { .. } | Cause::Watchdog { .. });
        self.repeated.is_none()
            && self.tally.failures() < FAILURES_MAX
            && (self.failures().filter(is_at_limit).count() as u64) + self.tally.stuck < SLOW_FAILURES_MAX
            && (self.tally.overran == 0 || self.tally.finding().is_none())
            // One seed shows whether the test is a simulation itself, which can make that search.
            && (self.digests.is_empty() || self.other_search().is_none() && self.search.bounds.kind.is_none())
    }

    /// Returns the variable that asks for another search than that of seeds, which a census cannot make.
    pub fn other_search(&self) -> Option<&'static str> {
        let asked = [
            (self.search.bounds.crash_states.is_some(), "TUMULT_CRASH_STATES"),
            (self.search.strategy.learns(), "TUMULT_SEARCH"),
        ];
        asked.into_iter().find_map(|(is_asked, variable)| is_asked.then_some(variable))
    }

    /// Runs as many seeds as have run so far. Returns `false` if no seed or no time is left. The first round has one seed, whose
    /// run may be `known` already.
    fn run_round(&mut self, Settings { vary, excuses_timeouts, .. }: Settings<'_>, known: Option<RunOutcome>) -> bool {
        let (first, cases, runner) = (self.runs(), &self.search.cases, &self.runner);
        let end = cases.len().min(first + first.clamp(1, ROUND_MAX));
        let case = |n| {
            let (case, seed) = cases.get(n);
            let mut config = varied(runner, seed, &vary(seed));
            let is_shared = cases.len() >= SHARING_SEEDS_MIN && config.choices.of_start_up().is_default();
            config.search.snapshot = is_shared.then_some((Wanted::SharedStart, 0));
            (case, config)
        };
        let state = &self.search.state;
        let keep = |config: &SimConfig, mut outcome: RunOutcome| {
            state.count_run();
            state.ledger().add(std::mem::take(&mut outcome.ledger));
            ending_and_digest(config, outcome)
        };
        let runs = match known {
            Some(outcome) => {
                let (number, config) = case(first);
                vec![(number, keep(&config, outcome))]
            }
            None => runner.run_each(first..end, &case, &keep),
        };
        for (case, (mut ending, mut digest)) in runs {
            if has_stalls(&digest) && ![Ending::Passed, Ending::Broken].contains(&ending) {
                let (has_failed, with_stalls) = (matches!(ending, Ending::Failed { .. }), digest);
                (ending, digest) = self.run_varied(with_stalls.seed, &without_stalls(variations(&with_stalls)));
                if has_failed && ending == Ending::Passed {
                    self.count_slow_run(case, with_stalls, excuses_timeouts);
                }
            }
            self.add(case, ending, digest);
        }
        self.note_flaky_failure();
        self.runs() == end && end < self.search.cases.len()
    }

    /// Lets the ticker print the first failure of a flaky test. Other failures may turn out to be gaps of the simulation.
    fn note_flaky_failure(&self) {
        if self.tally.finding() == Some(Finding::Flaky)
            && let Some(index) = self.endings.iter().position(|ending| matches!(ending, Ending::Failed { .. }))
            && let (_, RunDigest { config: Some(config), failure: Some(failure), .. }) = &self.digests[index]
        {
            self.search.state.note_failure(&self.search.subject, config, failure);
        }
    }

    /// Makes one run with this seed and these variations.
    fn run_varied(&self, seed: Seed, variations: &[Variation]) -> (Ending, RunDigest) {
        let config = varied(&self.runner, seed, variations);
        ending_and_digest(&config, self.runner.run_one(&config, false, Padding::NONE))
    }

    fn add(&mut self, case: u64, ending: Ending, digest: RunDigest) {
        ending.add_to(&mut self.tally);
        if digest.usage.cost > LONG_RUN.max(digest.usage.start_cost * START_UPS_MAX)
            || matches!(ending, Ending::Overran(_))
        {
            self.runner.isolator.stop_snapshots();
        }
        self.tally.calls = self.tally.calls.max(digest.usage.calls);
        self.endings.push(ending);
        self.digests.push((case, digest));
        if self.tally.overran > 0 {
            self.excuse_long_runs();
        }
    }

    /// Returns the limit of real time for each run, if the search has a time budget.
    pub fn budget_of_run(&self) -> Option<Duration> {
        self.search.time_budget.map(|budget| budget.max(self.search.patience))
    }

    /// Returns the number of runs.
    pub fn runs(&self) -> u64 {
        self.repeated.as_ref().map_or(self.digests.len() as u64, Found::runs)
    }

    /// Returns the failures, in the order of their seeds.
    pub fn failures(&self) -> impl Iterator<Item = &Failure> {
        let repeated = self.repeated.as_ref().and_then(Found::failure);
        self.digests.iter().filter_map(|(_, digest)| digest.failure.as_deref()).chain(repeated)
    }

    /// Returns whether a passing seed has connected to a server. [`examine`](Self::examine) takes these records.
    pub fn has_used_server(&self) -> bool {
        self.search.state.ledger().counts(Obligation::Contacts).next().is_some()
    }

    /// Returns the result of each seed. A repetition has none.
    pub fn endings(&self) -> &[Ending] {
        &self.endings
    }

    /// Returns the numbers of these results.
    pub const fn tally(&self) -> Tally {
        self.tally
    }

    /// Returns whether the run of a token was repeated, which the user has passed or pinned.
    pub fn is_replay(&self) -> bool {
        self.is_repetition() && self.session.env.seed.is_none()
    }

    /// Returns whether a single run was repeated instead of the seeds: a token, a given seed, or a pinned run that fails.
    pub fn is_repetition(&self) -> bool {
        self.repeated.is_some()
    }

    /// Returns the result, with the report of the first failure that shows the finding.
    pub fn examine(&mut self) -> (Found, Option<Report>) {
        let found = self.conclude();
        let report = found.sections().cloned();
        (found, report)
    }

    fn conclude(&mut self) -> Found {
        let _ticker = self.ticker.take();
        if let Some(found) = self.repeated.take() {
            return found;
        }
        let is_broken = self.tally.finding() == Some(Finding::Broken);
        let shows_finding = |ending: &Ending| match ending {
            Ending::Broken => is_broken,
            Ending::Failed { .. } => !is_broken,
            Ending::Overran(_) => !is_broken && self.tally.failed == 0,
            Ending::Passed | Ending::Long(_) | Ending::Unsupported(_) => false,
        };
        let all = self.endings.iter().zip(&self.digests).filter(|(ending, _)| shows_finding(ending));
        // An order of threads is easier to follow than a switch within a turn.
        let has_atomics = |digest: &RunDigest| variations(digest).iter().any(|it| matches!(it, Variation::Atomics(_)));
        let first = all.min_by_key(|(_, (_, digest))| has_atomics(digest));
        let first = first.map(|(ending, run)| (matches!(ending, Ending::Failed { .. }), run));
        let Some((is_of_test, first @ (case, found))) = first.or(self.slow.as_ref().map(|run| (true, run))) else {
            return self.search.conclude(&self.runner, &self.digests, None, self.begun.elapsed());
        };
        let wall = self.begun.elapsed();
        let fewer = is_of_test.then(|| self.with_fewest_tests(found)).flatten();
        let config = fewer.as_ref().unwrap_or(found).config.as_deref().expect("a failing run keeps its settings");
        self.needs_one_test =
            config.choices.variations().iter().filter(|it| matches!(it, Variation::Test(_))).count() == 1;
        let has_faults = config.plan.as_ref().is_some_and(|plan| !plan.is_empty());
        // With its faults and switches in its settings, a run can have another trace.
        let may_differ = fewer.is_some() || has_faults || has_drawn_hits(config);
        let again = (is_of_test && may_differ)
            .then(|| (*case, digest(config, self.runner.run_one(config, false, Padding::NONE))));
        let again = again.filter(|(_, again)| again.failure.is_some());
        let failing = std::slice::from_ref(again.as_ref().unwrap_or(first));
        let at_limit =
            found.failure.as_ref().filter(|it| matches!(it.cause, Cause::TimeLimit { .. }) && self.tally.stuck == 0);
        let advice = at_limit.map(|_| "if the test only needs more virtual time, allow it with `--timeout`".to_owned());
        let one = Search {
            explains: self
                .search
                .explains
                .filter(|_| is_of_test && (self.tally.has_good_seed() || has_faults || has_tests(found))),
            warnings: self.other_failures(found).into_iter().chain(advice).collect(),
            ..self.search.clone().seed(seed_of_run(config))
        };
        one.conclude(&self.runner, failing, None, wall)
    }

    /// Describes the first seed of each other kind of failure than the `reported` one.
    fn other_failures(&self, reported: &RunDigest) -> Vec<String> {
        let kind = |failure: &Failure| match &failure.cause {
            Cause::Panic { site, .. } => site.clone(),
            _ => failure.signature(),
        };
        let (mut signatures, mut lines) = (Vec::from_iter(reported.failure.as_deref().map(kind)), vec![]);
        for (digest, failure) in self.digests.iter().filter_map(|(_, it)| Some((it, it.failure.as_ref()?))) {
            if !signatures.contains(&kind(failure)) {
                signatures.push(kind(failure));
                // `--seed` runs each test alone.
                let run =
                    if has_tests(digest) { "another seed".to_owned() } else { format!("`--seed {}`", digest.seed) };
                lines.push(format!("{run} fails in another way: {}", headline(failure)));
            }
        }
        lines.into_iter().take(OTHERS_MAX).collect()
    }

    /// Judges the test, and writes its files. `found` is the result of [`examine`](Self::examine), if that was called, and `report`
    /// replaces its report. `ledger` has the records of the caller, and `denied` the findings that fail on request.
    ///
    /// # Errors
    /// Returns an error if the folder of artifacts cannot be written.
    pub fn finish(
        self,
        found: Option<&Found>,
        verdict: &Verdict,
        report: Option<&Report>,
        mut ledger: Ledger,
        denied: &[Finding],
    ) -> Result<Judgement, Error> {
        ledger.add(found.map_or_else(|| self.search.state.ledger().clone(), |found| found.ledger.clone()));
        // The finding may rest on a run outside the simulation alone.
        ledger.meet(Obligation::Run, "", 0);
        let missed = verdict.finding.missed(denied);
        if let Some(obligation) = missed {
            ledger.miss(obligation, "", &|| verdict.reason.clone());
        }
        let judgement = self.session.judge(&ledger);
        let mut summary = self.session.summary(found.unwrap_or(&Found::nothing()), None, judgement.passes);
        if !self.digests.is_empty() {
            let virtual_ns = self.digests.iter().map(|(_, digest)| digest.virtual_time.as_nanos()).sum::<u128>();
            summary.virtual_ns = u64::try_from(virtual_ns).unwrap_or(u64::MAX);
            // A test that is a simulation itself has run once.
            summary.seeds = verdict.seeds.map_or(1, |_| self.digests.len() as u64);
            summary.failures = verdict.seeds.map_or(0, Tally::failures);
        }
        // Equal failures of two tests of a suite, such as a deadlock, rarely have the same cause.
        let signature = self.session.signature(summary.signature.as_ref().unwrap_or(&verdict.reason));
        let signature = (summary.status == Status::Failed && missed.is_some()).then_some(signature);
        let notes: Vec<String> = self.notes.into_iter().chain(self.runner.isolator.note()).collect();
        let judged = Extras::judged(&ledger, &judgement, missed == Some(Obligation::Run));
        let counts_runs = self.session.counts_runs();
        let test_failures = found.map_or(&[][..], |found| &found.test_failures);
        let findings = found.and_then(|found| found.findings.as_ref());
        let extras = Extras {
            verdict: Some(verdict),
            test_failures,
            findings,
            counts_runs,
            notes: &notes,
            failure: report,
            ..judged
        };
        let report = Self::text_of(found, report);
        self.session.write_results(&Summary { signature, report, ..summary }, &extras, None)?;
        // The command lists the warnings of a search below its table.
        if self.session.is_single() {
            announce::warn(&self.search.subject.path, &judgement);
        }
        Ok(judgement)
    }

    /// Removes the result files, because the test has written its own.
    pub fn discard(self) {
        self.session.files.remove();
    }
}

/// Prints the output of a seed without its stalls. Returns the outcome if that is the run of the seed itself.
fn show_first_seed(runner: &Runner<'_>, seed: Seed, settings: Settings<'_>) -> Option<RunOutcome> {
    let all = (settings.vary)(seed);
    let shown = without_stalls(all.clone());
    echo::print_output(runner, varied(runner, seed, &shown)).filter(|_| shown == all)
}

/// Returns the variations of a run.
fn variations(digest: &RunDigest) -> Vec<Variation> {
    digest.config.as_ref().map_or_default(|config| config.choices.variations())
}

/// Returns whether the threads of a run can stall.
fn has_stalls(digest: &RunDigest) -> bool {
    variations(digest).iter().any(|it| matches!(it, Variation::SlowThreads(_)))
}

/// Returns whether a failing run has tests that run together.
fn has_tests(digest: &RunDigest) -> bool {
    variations(digest).iter().any(|it| matches!(it, Variation::Test(_)))
}

/// Returns whether a failing run has drawn hits besides its variations, or has drawn at atomic operations.
fn has_drawn_hits(config: &SimConfig) -> bool {
    let hits = config.choices.allowed_hits();
    hits.is_none_or(|hits| hits.iter().any(|hit| matches!(Variation::of(hit), None | Some(Variation::Atomics(_)))))
}

/// Leaves out slow threads. A seed that fails only with them does not count as failed.
fn without_stalls(mut variations: Vec<Variation>) -> Vec<Variation> {
    variations.retain(|it| !matches!(it, Variation::SlowThreads(_)));
    variations
}

/// Returns the settings of the run with this seed and these variations.
fn varied(runner: &Runner<'_>, seed: Seed, variations: &[Variation]) -> SimConfig {
    SimConfig { choices: Choices::varied(variations), ..runner.config_of(seed) }
}

fn ending_and_digest(config: &SimConfig, mut outcome: RunOutcome) -> (Ending, RunDigest) {
    (Ending::of(outcome.failure.as_ref(), outcome.executables.limit.take()), digest(config, outcome))
}

/// Returns the digest of a run. A failing one keeps its faults in its settings, so that its token does not depend on the
/// faults that a later command asks for.
fn digest(config: &SimConfig, outcome: RunOutcome) -> RunDigest {
    let explicit = outcome.failure.as_ref().map(|failure| {
        // The faults of these runs were lost with their processes.
        if matches!(failure.cause, Cause::Hung { .. } | Cause::Crashed { .. }) {
            return Box::new(config.clone());
        }
        let mut config = SimConfig { plan: Some(outcome.plan.clone()), ..config.clone() };
        if outcome.fired.len() <= HITS_MAX {
            config.choices.buggify = Some(outcome.fired.clone());
        }
        Box::new(config)
    });
    let mut digest = RunDigest::of(outcome);
    // The check of determinism repeats a passing run.
    digest.config = explicit.or_else(|| Some(Box::new(config.clone())));
    digest
}
