//! `search = "auto"`: divides its time among the other searches, and lists the distinct failure modes.
//!
//! Each search derives its cases from the `survey` of one undisturbed run. `crashes` and `random` choose those of the searches
//! that have too many, and `pins` those of a failure mode. The `schedule` decides whose turn it is, `trial` turns the run of a
//! `case` into findings, and `story` explains them.
//!
//! *Must never* fail for a fault that the test has ruled out, or for a difference that more time would have removed.

mod case;
mod crashes;
mod pins;
mod random;
mod schedule;
mod story;
mod survey;
mod trial;

use std::time::{Duration, Instant};

use super::crash_points::Point;
use super::progress::Progress;
use super::requests::Oracle;
use super::requests::audit::has_failing_flow;
use super::{CausedFailure, plain};
use crate::search::builder::Search;
use crate::search::findings::{Finding, Findings, Part, Standing};
use crate::search::found::{Failed, Found};
use crate::search::main_loop::RunDigest;
use crate::search::padding::Padding;
use crate::search::runner::Runner;
use crate::search::seeds::Cases;
use crate::text::visible;
pub(super) use case::Case;
use schedule::Schedule;
pub(super) use survey::Survey;
use trial::Trial;
use tumult_base::judge::Obligation;
use tumult_base::{VecMap, counted};
use tumult_runtime::runtime::FailureInternals as _;
use tumult_scenario::audit::Audit;
use tumult_scenario::sim::{FaultSite, RunOutcome, SearchOptions, SimConfig};

/// The step of a clock that is corrected, and the factor of a surge.
pub(super) const CLOCK_STEP_NS: i64 = 5_000_000_000;
pub(super) const SURGE: u32 = 10;
/// The default time limit.
const TIME: Duration = Duration::from_secs(600);

/// The state of one search.
struct Auto<'a> {
    search: &'a Search,
    /// Leaves each run its failure, also the one that a failure mode expects.
    runner: Runner<'a>,
    schedule: Schedule,
    findings: Findings,
    /// The reports of the new findings, by their IDs and tokens.
    reports: VecMap<(String, String), Box<Failed>>,
    passed: Vec<(u64, RunDigest)>,
    runs: u64,
    test_failures: Vec<CausedFailure>,
    begun: Instant,
}

impl Search {
    /// Runs the cases of all searches in turns, until none or no time is left.
    pub(in crate::search) fn run_auto(&self, runner: &Runner<'_>, begun: Instant) -> Found {
        let strict = Runner { symptoms: None, ..runner.without_stopping(runner.deadline.unwrap_or(begun + TIME)) };
        let (config, mut first) = self.undisturbed_run(&strict);
        // The checks that need no declaration expect nothing of a flow that does not work.
        if first.failure.is_some() || first.listing.races.test.has_no_checks && has_failing_flow(&first) {
            let warnings =
                Vec::from_iter(first.failure.is_some().then(|| "the run fails without any fault of the search".into()));
            let digests = [(0, self.digest(0, &config, first))];
            return Self { warnings, ..self.with_one_seed() }.conclude(&strict, &digests, None, begun.elapsed());
        }
        let (run_time, points) = (begun.elapsed(), Point::take_all(&mut first));
        let schedule = Schedule::new(Survey::new(self, &config, &first).cases(&strict, points), run_time);
        if schedule.remaining() == 0 && !self.subject.is_ordinary() && self.only_case().1.count == 1 {
            self.state.ledger().miss(Obligation::Search, "cases", &|| "the search has no cases; add a workload".into());
        }
        // A failure mode needs the results of all its runs.
        let folder = self.folder.as_deref().filter(|_| self.bug.is_none());
        let mut progress = Progress::new(folder, &self.identity(&config), &first, "cases", begun);
        let (passed, findings, reports) =
            (vec![(0, self.digest(0, &config, first))], Findings::default(), VecMap::new());
        let mut auto = Auto {
            search: self,
            runner: strict,
            schedule,
            findings,
            reports,
            passed,
            runs: 1,
            test_failures: vec![],
            begun,
        };
        auto.run(&mut progress);
        auto.conclude(runner)
    }

    /// Makes the run that has only the declared faults. Returns it with the settings to which each case adds its own.
    fn undisturbed_run(&self, runner: &Runner<'_>) -> (SimConfig, RunOutcome) {
        let mut config = SimConfig { choices: plain(), ..self.settings_of(runner, self.only_case().0) };
        // A plain test with only its servers has no service to audit.
        let audit = (Oracle::of(&self.subject) != Oracle::Comparison).then_some(Audit::Brief);
        config.search =
            SearchOptions { lists_requests: true, site: Some(FaultSite::default()), audit, ..config.search };
        let crash_states = audit.map(|_| crashes::STATES);
        let search = SearchOptions { skips_random_faults: true, crash_states, ..config.search.clone() };
        let run = runner.run_one(&SimConfig { search, ..config.clone() }, false, Padding::NONE);
        if let Some(judge) = &runner.judge {
            config.search.timing = judge.timings.of_undisturbed(runner, &config, &run);
            let evidence = judge.remember(runner, &config, &run);
            self.state.ledger().add(evidence);
        }
        (SimConfig { plan: Some(run.plan.clone()), ..config }, run)
    }

    fn with_one_seed(&self) -> Self {
        Self { cases: Cases::Given(vec![self.only_case().0]), ..self.clone() }
    }
}

impl Auto<'_> {
    fn run(&mut self, progress: &mut Progress) {
        if let Some((done, findings, test_failures)) = progress.load() {
            self.test_failures = test_failures;
            self.schedule.resume(done);
            self.resume(findings);
        }
        let stops_at_first = self.search.after_failure.is_none() || self.search.bug.is_some();
        while !(stops_at_first && self.worst().is_some())
            && let Some(part) = self.schedule.next()
            // The first turn ignores the time limit, so that a continued search always advances.
            && (self.runs == 1 || self.runner.deadline > Some(Instant::now()))
        {
            self.take_turn(part);
            progress.save((self.schedule.done(), &self.findings.list, &self.test_failures), false);
        }
        self.findings.coverage = self.schedule.coverage();
        if self.findings.remaining() == 0 {
            progress.clear();
        } else {
            progress.save((self.schedule.done(), &self.findings.list, &self.test_failures), true);
        }
    }

    /// Repeats the runs of an interrupted search that have had findings, which may be known by now.
    fn resume(&mut self, findings: Vec<Finding>) {
        eprintln!("note: continuing an interrupted search");
        for earlier in findings {
            let case = Case::of_finding(&earlier, &self.runner.config);
            let mut trial = self.judge(&case, self.runner.run_one(&case.config, false, Padding::NONE));
            trial.findings.retain(|finding| finding.id == earlier.id);
            for finding in &mut trial.findings {
                finding.runs = earlier.runs;
            }
            self.add_findings(&case, trial);
        }
    }

    /// Runs the next cases of a part.
    fn take_turn(&mut self, part: Part) {
        let (begun, cases) = (Instant::now(), self.schedule.turn(part, self.runner.jobs).to_vec());
        let judge = |config: &SimConfig, outcome: RunOutcome| {
            self.judge(cases.iter().find(|case| case.config == *config).expect("it is one of them"), outcome)
        };
        let made = self.runner.run_each(0..cases.len() as u64, &|n| (n, cases[n as usize].config.clone()), &judge);
        // A run may have begun after the first one that the time limit has left out.
        for ((_, case), (_, trial)) in (0..).zip(&cases).zip(made).take_while(|((n, _), (number, _))| n == number) {
            self.runs += 1;
            self.schedule.count(part, !trial.findings.is_empty());
            let failure = trial.run.test_failure.as_deref().filter(|_| case.faults().next().is_some());
            self.test_failures
                .extend(failure.map(|it| CausedFailure::of(it.clone(), &self.search.subject, &case.config)));
            self.add_findings(case, trial);
        }
        self.schedule.charge(part, begun.elapsed());
    }

    fn add_findings(&mut self, case: &Case, Trial { run, findings }: Trial) {
        let (config, mut run) = (run.config.clone(), Some(run));
        for (index, mut finding) in findings.into_iter().enumerate() {
            if finding.standing == Standing::New && !self.has_seen(&finding) {
                let config = config.as_deref().expect("a failing run keeps its settings");
                let (explained, report) = self.explain(case, finding, (config, run.take_if(|_| index == 0)));
                finding = explained;
                if let Some(report) = report {
                    self.search.state.announce(format!("finding {}: {}", finding.id, finding.sentence));
                    self.reports.insert((finding.id.clone(), finding.token.clone()), report);
                }
            }
            self.findings.add(finding);
        }
        self.passed.extend(run.filter(|run| run.failure.is_none()).map(|run| (self.runs - 1, run)));
    }

    fn has_seen(&self, finding: &Finding) -> bool {
        self.findings.list.iter().any(|earlier| earlier.covers(finding))
    }

    fn worst(&self) -> Option<&Finding> {
        self.findings.with(&Standing::New).next()
    }

    /// Returns the result. `runner` lets a run pass that has the bug which a failure mode expects.
    fn conclude(mut self, runner: &Runner<'_>) -> Found {
        let (search, worst) = (self.search, self.worst().cloned());
        if let Some(expected) = worst.as_ref().filter(|_| runner.symptoms.is_some()) {
            let config = Case::of_finding(expected, &runner.config).config;
            self.passed.push((self.runs, search.digest(0, &config, runner.run_one(&config, false, Padding::NONE))));
        }
        // If any finding does not replay, the caller may repeat the search without snapshots.
        let unsound = self.reports.iter().find(|(_, it)| !it.failure.is_reproducible()).map(|(key, _)| key.clone());
        let key = unsound.or_else(|| worst.as_ref().map(|finding| (finding.id.clone(), finding.token.clone())));
        let failed = key.and_then(|key| self.reports.remove(&key));
        let one =
            if failed.is_some() { search.with_one_seed().check(super::Check::Off) } else { search.with_one_seed() };
        let mut found = one.conclude(runner, &self.passed, None, self.begun.elapsed());
        (found.runs, found.test_failures) = (self.runs, CausedFailure::grouped(self.test_failures));
        if search.bug.is_some() {
            let why =
                || format!("the time limit ended the search before {}", counted(self.findings.remaining(), "case"));
            found.ledger.record(Obligation::Search, "", worst.is_some() || self.findings.remaining() == 0, &why);
            return Found { failed: failed.or(found.failed), ..found };
        }
        for finding in self.findings.with(&Standing::Review) {
            found.ledger.miss(Obligation::Outcome, &finding.id, &|| {
                format!("review or accept finding {}: {}", finding.id, finding.sentence)
            });
        }
        let page = self.findings.publish(search);
        match failed {
            Some(failed) => {
                found.failed = Some(Failed { text: visible(&format!("{}\n", self.findings)), page, ..*failed }.into());
            }
            // The session of a test prints the list.
            None if !search.subject.package.is_empty() => {}
            None => found.notes.push(self.findings.to_string()),
        }
        Found { findings: Some(self.findings), ..found }
    }
}
