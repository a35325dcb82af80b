//! One test of the harness, from its environment variables to the files that it writes.

use std::io::Write as _;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Once};
use std::time::{Duration, Instant, SystemTime};

use super::announce::{enforce, fail, warn};
use super::artifacts;
use super::builder::Search;
use super::diagnose::gaps;
use super::environment::Environment;
use super::evidence::Evidence;
use super::exhaust::{Bounds, SearchKind};
use super::findings::Findings;
use super::found::{Found, PassedRun};
use super::isolation::{Isolation, Isolator};
use super::mode::Mode;
use super::padding::Padding;
use super::pins;
use super::portfolio::Strategy;
use super::result_files::{Declaration, Extras, INVOCATION, Progress, ResultFiles};
use super::runner::{Runner, Test};
use super::seeds::Shard;
use super::subject::{Subject, TestDecl};
use super::summary::{Status, Summary, TestKind};
use super::worker;
use crate::secrets;
use crate::text::visible;
use tumult_base::judge::{Extent, Judgement, Ledger, Obligation, judge};
use tumult_base::{Error, OrPanic as _};
use tumult_journal::recoveries::recoveries;
use tumult_journal::{Journal, RunRecord, RunRecordInternals as _};
use tumult_runtime::runtime::{Cause, Failure, FailureInternals as _};
use tumult_scenario::experiments::trend;
use tumult_scenario::invariant::SiteKind;

/// One test: its declaration and the settings from the environment.
#[derive(Debug)]
pub(crate) struct Session {
    pub(super) env: Environment,
    pub(super) files: ResultFiles,
    /// Whether another machine runs this test.
    runs_on_another_machine: bool,
    pub(super) subject: Subject,
    decl: &'static TestDecl,
    kind: TestKind,
    mode: Option<Mode>,
    /// For a test with `#[should_panic]`: the text that its panic must contain, which may be empty.
    pub(super) expected_panic: Option<&'static str>,
    begun: Instant,
    /// Start by the wall clock, in nanoseconds since 1970.
    started_at: i64,
    /// Whether the summary was written.
    has_written_summary: AtomicBool,
}

impl Session {
    /// Starts the session of a test, and records the start in its folder.
    ///
    /// # Panics
    /// Panics if a `TUMULT_…` variable has an invalid value.
    #[track_caller]
    pub(crate) fn begin(
        mut subject: Subject,
        decl: &'static TestDecl,
        kind: TestKind,
        mode: Option<Mode>,
        expected_panic: Option<&'static str>,
    ) -> Self {
        let mut env = Environment::of_process().or_panic();
        announce(&env);
        // The figures of experiments and failure modes refer to the declared rates.
        if kind == TestKind::Test && decl.search.is_none() && env.kind.is_none() {
            env.strategy.get_or_insert(Strategy::Rates);
        }
        if expected_panic.is_some() {
            // An expected failure must not be announced.
            env.progress = Some(Duration::ZERO);
        }
        env.crash_states = env.crash_states.filter(|_| kind == TestKind::Test);
        // A failure mode relies on its own trigger, or on the faults of `auto`.
        env.kind = env.kind.filter(|_| mode.is_none());
        env.strategy = env.strategy.filter(|_| mode.is_none() || decl.search != Some(SearchKind::Auto.name()));
        if let Some((_, folder)) = env.package.as_ref().filter(|(name, _)| *name == subject.package) {
            subject.manifest_dir.clone_from(folder);
        }
        let files = ResultFiles::new(&subject, env.out.as_deref(), Some(env.shard).filter(|shard| shard.count > 1));
        let judges_all_seeds = matches!(kind, TestKind::Repro | TestKind::Prevent | TestKind::Recover)
            && env.seeds.is_none()
            && env.time_budget.is_none();
        // The seed that fails as expected may be in any share.
        let needs_all_seeds = judges_all_seeds || expected_panic.is_some();
        let is_indivisible = |bounds: Bounds| bounds.is_exhaustive() && (!bounds.is_auto() || mode.is_some());
        let runs_on_another_machine = (needs_all_seeds || Bounds::requested(decl, &env).is_ok_and(is_indivisible))
            && env.seed.is_none()
            && env.replay.is_none()
            && {
                let shard = std::mem::replace(&mut env.shard, Shard::WHOLE);
                !shard.owns(&subject.id)
            };
        let (begun, started_at, has_written_summary) = (Instant::now(), wall_clock(), AtomicBool::new(false));
        let session = Self {
            env,
            files,
            runs_on_another_machine,
            subject,
            decl,
            kind,
            mode,
            expected_panic,
            begun,
            started_at,
            has_written_summary,
        };
        if !worker::is_worker() {
            // A folder that cannot be written is reported with the result.
            let _ = session.files.start(&Summary { wall_ms: 0, ..session.without_runs("did not finish") });
        }
        session
    }

    /// Returns whether another machine runs this test, and then writes a summary without seeds.
    ///
    /// With `TUMULT_SHARD`, the seeds of most tests are divided among the machines. A test whose verdict depends on all
    /// its seeds runs as a whole on one of them.
    ///
    /// # Panics
    /// Panics if another machine runs a test with `#[should_panic]`, since the test passes only by its panic.
    pub(crate) fn runs_on_another_machine(&self) -> bool {
        if !self.runs_on_another_machine {
            return false;
        }
        if let Err(error) = self.write_results(&self.summary(&Found::nothing(), None, true), &Extras::default(), None) {
            eprintln!("note: {error}");
        }
        if let Some(expected) = self.expected_panic {
            std::panic::resume_unwind(Box::new(format!("another machine runs this test, which expects: {expected}")));
        }
        true
    }

    /// Returns the share of the declared seeds that runs.
    fn extent(&self) -> Extent {
        if self.is_single() || self.env.shard.count > 1 {
            Extent::Part
        } else if self.env.seeds.is_some() || self.env.time_budget.is_some() {
            Extent::Sample
        } else {
            Extent::Whole
        }
    }

    /// Judges the records of this test.
    pub(super) fn judge(&self, ledger: &Ledger) -> Judgement {
        judge(ledger, self.extent(), self.env.is_strict)
    }

    /// Adds the failure of a search to its records, and judges them.
    pub(super) fn judge_search(&self, found: &mut Found) -> Judgement {
        if let Some(failed) = &found.failed {
            found.ledger.miss(Obligation::Run, "", &|| failed.failure.to_string());
        }
        self.judge(&found.ledger)
    }

    /// Returns whether the user asked for a single run.
    pub(crate) fn is_single(&self) -> bool {
        self.env.seed.is_some() || self.env.replay.is_some()
    }

    /// Returns whether the user asked for the report of a run that reproduces a failure mode.
    pub(crate) fn shows_reproduction(&self) -> bool {
        self.is_single() || self.env.shows_reproduction
    }

    /// Creates the search that the environment asks for.
    ///
    /// # Errors
    /// Fails if a file of the test is unreadable, the token belongs to another test, or the declared schedule is invalid.
    pub(super) fn try_search(&self) -> Result<Search, Error> {
        let mut search = Search::for_test(self.subject.clone(), self.decl, &self.env)?;
        if let Some(mode) = &self.mode {
            search.known.inherit(mode.id, &self.subject)?;
        }
        let (bug, bug_state) = self.mode.as_ref().map(|mode| (mode.symptoms, mode.state.clone())).unzip();
        Ok(Search { bug, bug_state, ..search })
    }

    /// Prints the warnings, unless `cargo tumult run` lists them below its table.
    pub(super) fn warn(&self, judgement: &Judgement) {
        if std::env::var_os(INVOCATION).is_none() {
            warn(&self.subject.path, judgement);
        }
    }

    /// Writes the summary and the journal, and fails the test unless the judge passes it. `shows`
    /// selects the passing run that represents the test.
    ///
    /// # Panics
    /// Panics with the failure.
    #[track_caller]
    pub(crate) fn end(&self, mut found: Found, test: Test<'_>, shows: impl Fn(&PassedRun) -> bool) {
        if worker::is_worker() {
            return found.raise_failure();
        }
        if let Some(Failure { cause: Cause::Unsupported { message }, .. }) = found.failure() {
            return self.skip(message);
        }
        if !self.subject.is_standalone && !self.is_single() {
            pins::report_orphans_once(&self.subject, &pins::folder(&self.subject, &self.env), &mut found);
        }
        for row in found.coverage().rows() {
            if row.site.kind() == SiteKind::Sometimes && row.count.reached > 0 && row.count.hits == 0 {
                found.ledger.meet(Obligation::Omissions, &format!("`sometimes!({:?})`", row.site.name()), 1);
            }
        }
        found.notes.extend(self.advice_on_speed(&found));
        let (judgement, found) = (self.judge_search(&mut found), &found);
        let shown = found.passed().iter().chain(&found.pinned).find(|run| shows(run));
        let evidence = self.evidence(found, shown, test);
        let summary = self.as_the_harness_judges(self.summary(found, evidence.as_ref(), judgement.passes));
        let seeds_left = self.seeds_left(found);
        if let Some(remaining) = seeds_left {
            let (test, ran) = (&self.subject.path, found.runs());
            let note = format!("note: the time budget ended {test} after {ran} of {} seeds\n", ran + remaining);
            // The harness would hide captured output of passing tests.
            let _ = std::io::stderr().write_all(note.as_bytes());
        }
        // `cargo tumult run` lists them above its table.
        let findings = found.findings.as_ref().filter(|it| !it.has_new() && std::env::var_os(INVOCATION).is_none());
        for note in found.notes.iter().chain(&findings.map(Findings::to_string)) {
            let _ = std::io::stderr().write_all(visible(&format!("note: {}: {note}\n", self.subject.path)).as_bytes());
        }
        let judged = Extras::judged(&found.ledger, &judgement, found.failed.is_some());
        let failure = found.sections().filter(|_| summary.report.is_some());
        let declaration = (!self.subject.is_ordinary()).then(|| self.declaration(found));
        let (progress, counts_runs) = (self.progress(found), self.counts_runs());
        let extras = Extras {
            declaration,
            failure,
            seeds_left,
            progress,
            counts_runs,
            notes: &found.notes,
            test_failures: &found.test_failures,
            findings: found.findings.as_ref(),
            ..judged
        };
        let written = self.write_results(&summary, &extras, evidence);
        // Failures of the runs come first: a file that could not be written must not hide them.
        found.raise_failure();
        self.warn(&judgement);
        // Only the failure of a run satisfies `#[should_panic]`.
        if self.expected_panic.is_none() {
            enforce(&self.subject.path, &judgement);
        }
        // The command prints this below its table.
        if !self.subject.is_standalone {
            eprintln!("{}", visible(&format!("covered: {}", judgement.covered)));
        }
        match written {
            Err(error) if self.env.out.is_some() => {
                fail(format!("error: {error}; set TUMULT_OUT to a writable directory"))
            }
            Err(error) => eprintln!("note: {error}"),
            Ok(()) => {}
        }
    }

    /// Returns advice for the first slow search of this process, if the simulator is not optimised.
    fn advice_on_speed(&self, found: &Found) -> Option<String> {
        const SLOW: Duration = Duration::from_secs(30);
        static WAS_GIVEN: AtomicBool = AtomicBool::new(false);
        let applies = tumult_scenario::IS_UNOPTIMISED && !self.subject.is_standalone && found.wall_time() > SLOW;
        (applies && !WAS_GIVEN.swap(true, Ordering::Relaxed))
            .then(|| "the simulator is not optimised; use `--release`, or the profile in docs/ci.md".to_owned())
    }

    pub(super) fn declaration(&self, found: &Found) -> Declaration {
        let failure = found.failure();
        Declaration {
            target: self.subject.own_crate().to_owned(),
            file: self.decl.file.to_owned(),
            line: self.decl.line,
            state: self.mode.as_ref().map(|mode| mode.state.clone()),
            only_draws_faults: !found.has_declared_faults
                && !Bounds::requested(self.decl, &self.env).is_ok_and(Bounds::is_exhaustive),
            symptom: failure.map(|it| secrets::masked_value(it).symptom()),
            shows_bug: self
                .mode
                .as_ref()
                .zip(failure)
                .is_some_and(|(mode, failure)| mode.symptoms.match_failure(failure)),
        }
    }

    /// Returns the number of seeds that the time budget left out. An exhaustive search prints its own note.
    fn seeds_left(&self, found: &Found) -> Option<u64> {
        if self.env.time_budget.is_none() || found.failure().is_some() {
            return None;
        }
        let search = self.search();
        let remaining = search.cases.len().saturating_sub(found.runs());
        (remaining > 0 && !search.bounds.is_exhaustive()).then_some(remaining)
    }

    /// Returns whether the test searches plans, crash points or requests instead of seeds.
    pub(super) fn counts_runs(&self) -> bool {
        !self.is_single() && Bounds::requested(self.decl, &self.env).is_ok_and(Bounds::is_exhaustive)
    }

    /// Returns the progress of a search that further seeds could continue.
    fn progress(&self, found: &Found) -> Option<Progress> {
        let is_open = !self.is_single() && self.search().bounds == Bounds::default();
        is_open.then(|| Progress {
            last_new_seed: found.passed().iter().rposition(|run| run.is_new).map_or(0, |index| index as u64 + 1),
            can_be_guided: matches!(self.env.strategy, Some(Strategy::Rates | Strategy::Guided)),
        })
    }

    /// Applies `#[should_panic]` to the summary of a search: the expected failure is a pass, and no failure is one.
    fn as_the_harness_judges(&self, summary: Summary) -> Summary {
        let Some(expected) = self.expected_panic else { return summary };
        // The report is the message of the panic.
        match &summary.report {
            Some(report) if report.contains(expected) => {
                Summary { status: Status::Passed, token: None, signature: None, page: None, report: None, ..summary }
            }
            Some(_) => summary,
            None => {
                let signature = Some(self.signature("no seed failed, but the test has `#[should_panic]`"));
                Summary { status: Status::Failed, signature, ..summary }
            }
        }
    }

    /// Returns the summary of a test that failed for a reason outside its runs.
    pub(super) fn without_runs(&self, reason: &str) -> Summary {
        Summary {
            signature: Some(self.signature(reason)),
            gaps: vec![],
            ..self.summary(&Found::nothing(), None, false)
        }
    }

    pub(super) fn signature(&self, reason: &str) -> String {
        format!("{} {}: {reason}", self.subject.package, self.subject.path)
    }

    pub(super) fn summary(&self, found: &Found, evidence: Option<&Evidence>, held: bool) -> Summary {
        let mut violated = std::collections::BTreeMap::new();
        // A failure mode may hold its bug by a pinned run alone.
        let pinned = if self.mode.is_some() { &found.pinned[..] } else { &[] };
        let runs = || found.passed().iter().chain(pinned);
        for id in runs().flat_map(|run| &run.violated) {
            *violated.entry((*id).to_owned()).or_default() += 1;
        }
        if let Some(id) = found.failure().and_then(Failure::invariant) {
            *violated.entry(id.to_owned()).or_default() += 1;
        }
        // These searches aim their faults, so the runs that pass beside a failure or a finding are no sample.
        let is_biased = Bounds::requested(self.decl, &self.env)
            .is_ok_and(|bounds| bounds.is_auto() || bounds.kind.is_some() && found.failed.is_some());
        let scores: Vec<f64> = found.passed().iter().filter_map(|run| run.score).filter(|_| !is_biased).collect();
        let list = found.findings.as_ref().map(|_| Findings::PAGE.to_owned());
        let has_trigger = self.mode.is_some();
        Summary {
            version: Summary::VERSION,
            kind: self.kind,
            package: self.subject.package.clone(),
            test: self.subject.path.clone(),
            name: self.decl.name.to_owned(),
            id: self.mode.as_ref().map(|mode| mode.id.to_owned()),
            title: self.mode.as_ref().map(|mode| mode.title.to_owned()),
            status: if held { Status::Passed } else { Status::Failed },
            seeds: found.runs() + pinned.len() as u64,
            failures: u64::from(found.failure().is_some())
                + runs().filter(|run| self.kind == TestKind::Repro && !run.violated.is_empty()).count() as u64,
            violated,
            met: has_trigger.then(|| runs().filter(|run| run.met).count() as u64),
            virtual_ns: u64::try_from(found.virtual_time().as_nanos()).unwrap_or(u64::MAX),
            wall_ms: self.begun.elapsed().as_millis() as u64,
            score: (!scores.is_empty()).then(|| scores.iter().sum::<f64>() / scores.len() as f64),
            token: found
                .token()
                .map(str::to_owned)
                .or_else(|| evidence.filter(|_| self.kind == TestKind::Repro).map(|evidence| evidence.token.clone())),
            signature: found.failure().map(secrets::masked_signature),
            page: found.page().and_then(artifacts::beside_summary).or(list),
            gaps: gaps(found.coverage(), &self.subject),
            report: found.report().map(str::to_owned),
            tumult: env!("CARGO_PKG_VERSION").to_owned(),
        }
    }

    /// Makes the run that represents the test once more, to get its journal; so the search keeps no journal for each
    /// run. This is the failing run as it was found or, if none failed, the run `shown`. Plain tests have none.
    fn evidence(&self, found: &Found, shown: Option<&PassedRun>, test: Test<'_>) -> Option<Evidence> {
        // A run that hung or crashed leaves no journal, so it is not repeated.
        let is_lost = |failure: &Failure| matches!(failure.cause, Cause::Hung { .. } | Cause::Crashed { .. });
        if self.kind == TestKind::Test || found.failure().is_some_and(is_lost) {
            return None;
        }
        if let Some(known) = found.failed.as_ref().map_or(&found.evidence, |failed| &failed.evidence) {
            return Some(known.clone());
        }
        let failed = found.failed.as_ref().map(|failed| (failed.seed, &failed.config));
        let (seed, config) = failed.or(shown.map(|run| (run.seed, &run.config)))?;
        let search = self.search();
        let config = config.as_deref().cloned().unwrap_or_else(|| search.strategy.settings(seed, &search.config));
        let mut runner = Runner::new(test, config.clone(), 1);
        if let Some(position) = &found.isolated {
            let patience = self.env.run_time_limit();
            runner.isolator = Arc::new(Isolator::new(Isolation::Process, position.clone(), patience));
        }
        Some(Evidence::of(&self.subject, &config, &runner.run_one(&config, false, Padding::NONE)))
    }

    /// Writes the summary, and the journal of the representative run.
    pub(super) fn write_results(
        &self,
        summary: &Summary,
        extras: &Extras<'_>,
        evidence: Option<Evidence>,
    ) -> Result<(), Error> {
        self.has_written_summary.store(true, Ordering::Relaxed);
        self.files.finish(summary, extras)?;
        let Some(Evidence { token, journal: Some(mut journal) }) = evidence else { return Ok(()) };
        journal.replay_token = Some(token);
        self.add_journal(self.files.folder(), &secrets::masked_value(&*journal))
    }

    /// Adds a journal to the history of its test. The record beside it has what a journal must not contain: the run's
    /// number in the history, and the trend of the recovery times over all runs of the same target.
    fn add_journal(&self, folder: &Path, journal: &Journal) -> Result<(), Error> {
        let record = |number| RunRecord::of(journal, number, self.started_at, host());
        let this = record(0);
        let out = folder.ancestors().nth(2).unwrap_or(folder);
        let mut recovered = recoveries(out, this.target.as_deref());
        recovered.extend(this.recovery_of(this.target.as_deref()));
        let (trend_direction, trend_run_count) = (trend(&recovered), recovered.len() as u64);
        let record = |number| RunRecord { trend_direction, trend_run_count, ..record(number) };
        tumult_journal::add_to_history(folder, journal, record, self.env.keep).map(drop)
    }
}

/// A test that panics outside its runs leaves a summary too. Otherwise it would count as killed.
impl Drop for Session {
    fn drop(&mut self) {
        if std::thread::panicking() && !*self.has_written_summary.get_mut() && !worker::is_worker() {
            // The panic of the test is the more important error.
            let _ = self.write_results(&self.without_runs("panicked outside its runs"), &Extras::default(), None);
        }
    }
}

/// Prints the shard, once for each process, so that the log of a machine shows it.
fn announce(env: &Environment) {
    static ANNOUNCED: Once = Once::new();
    if worker::is_worker() {
        return;
    }
    ANNOUNCED.call_once(|| {
        // The harness would hide captured output of passing tests.
        let (mut to, Shard { index, count }) = (std::io::stderr().lock(), env.shard);
        if env.is_shared && count > 1 && env.seed.is_none() && env.replay.is_none() {
            _ = writeln!(to, "note: this is shard {index} of {count}");
        }
    });
}

pub(super) fn wall_clock() -> i64 {
    let since = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default();
    i64::try_from(since.as_nanos()).unwrap_or(i64::MAX)
}

/// Returns the machine's name, if it can be read cheaply.
fn host() -> String {
    let name = std::fs::read_to_string("/proc/sys/kernel/hostname").ok().or_else(|| std::env::var("HOSTNAME").ok());
    name.map_or_else(|| "unknown".to_owned(), |name| name.trim().to_owned())
}
