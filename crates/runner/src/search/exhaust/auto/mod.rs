//! `search = "auto"`: divides its time among the other searches, and lists the distinct failure modes.
//!
//! Each search derives its cases from the `survey` of one undisturbed run. `crashes` and `random` choose those of the searches
//! that have too many, and `pins` those of a failure mode. The `schedule` decides whose turn it is, beginning with the
//! `first_pass`, until the `clock` ends it. `trial` turns the run of a `case` into findings, `story` explains them, and `end`
//! returns the result.
//!
//! *Must never* fail for a fault that the test has ruled out, or for a difference that more time would have removed, and
//! never pass before its first pass is complete.

mod case;
mod clock;
mod crashes;
mod end;
mod first_pass;
mod pins;
mod random;
mod schedule;
mod story;
mod survey;
mod trial;

use std::sync::OnceLock;
use std::time::{Duration, Instant};

use super::crash_points::Point;
use super::progress::Progress;
use super::requests::Oracle;
use super::requests::audit::has_failing_flow;
use super::{CausedFailure, plain};
use crate::search::builder::Search;
use crate::search::evidence::Evidence;
use crate::search::findings::{Finding, Findings, Part, Standing};
use crate::search::found::{Failed, Found};
use crate::search::main_loop::RunDigest;
use crate::search::padding::Padding;
use crate::search::runner::Runner;
use crate::search::seeds::Cases;
pub(super) use case::Case;
use clock::Clock;
pub(super) use first_pass::{Aim, BasicFault};
use schedule::Schedule;
pub(super) use survey::Survey;
use trial::Trial;
use tumult_base::VecMap;
use tumult_base::judge::Obligation;
use tumult_scenario::audit::Audit;
use tumult_scenario::sim::{FaultSite, RunOutcome, SearchOptions, SimConfig};

/// The step of a clock that is corrected, and the factor of a surge.
pub(super) const CLOCK_STEP_NS: i64 = 5_000_000_000;
pub(super) const SURGE: u32 = 10;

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
    /// The journal of the undisturbed run.
    evidence: Evidence,
    runs: u64,
    test_failures: Vec<CausedFailure>,
    clock: Clock,
}

impl Search {
    /// Runs the cases of all searches in turns, until none or no time is left.
    pub(in crate::search) fn run_auto(&self, runner: &Runner<'_>, begun: Instant) -> Found {
        let mut clock = Clock::new(self, runner, begun);
        let strict = Runner { symptoms: None, ..runner.without_stopping(clock.deadline(false)) };
        self.state.describe("making the undisturbed run".into(), None);
        let Some((config, mut first, run_time)) = runner.isolator.until(clock.cutoff, || self.undisturbed_run(&strict))
        else {
            return end::before_cases(begun);
        };
        // The checks that need no declaration expect nothing of a flow that does not work.
        if first.failure.is_some() || first.listing.races.test.has_no_checks && has_failing_flow(&first) {
            let warnings =
                Vec::from_iter(first.failure.is_some().then(|| "the run fails without any fault of the search".into()));
            let digests = [(0, self.digest(0, &config, first))];
            return Self { warnings, ..self.with_one_seed() }.conclude(&strict, &digests, None, begun.elapsed());
        }
        self.state.describe("planning the cases".into(), None);
        let points = Point::take_all(&mut first);
        let plan = || Schedule::new(Survey::new(self, &config, &first).cases(&strict, points), run_time);
        let Some(schedule) = runner.isolator.until(clock.cutoff, plan) else { return end::before_cases(begun) };
        if schedule.remaining() == 0 && !self.subject.is_ordinary() && self.only_case().1.count == 1 {
            self.state.ledger().miss(Obligation::Search, "cases", &|| "the search has no cases; add a workload".into());
        }
        clock.reserve(run_time);
        // A failure mode needs the results of all its runs.
        let folder = self.folder.as_deref().filter(|_| self.bug.is_none());
        let mut progress = Progress::new(folder, &self.identity(&config), &first, "cases", begun);
        let mut auto = Auto {
            search: self,
            runner: strict,
            schedule,
            findings: Findings::default(),
            reports: VecMap::new(),
            evidence: Evidence::of(&self.subject, &config, &first),
            passed: vec![(0, self.digest(0, &config, first))],
            runs: 1,
            test_failures: vec![],
            clock,
        };
        auto.run(&mut progress);
        auto.conclude(runner)
    }

    /// Makes the run that has only the declared faults. Returns it with the settings to which each case adds its own,
    /// and with its real time.
    fn undisturbed_run(&self, runner: &Runner<'_>) -> (SimConfig, RunOutcome, Duration) {
        let mut config = SimConfig { choices: plain(), ..self.settings_of(runner, self.only_case().0) };
        // A plain test with only its servers has no service to audit.
        let audit = (Oracle::of(&self.subject) != Oracle::Comparison).then_some(Audit::Brief);
        config.search =
            SearchOptions { lists_requests: true, site: Some(FaultSite::default()), audit, ..config.search };
        let crash_states = audit.map(|_| crashes::STATES);
        let search = SearchOptions { skips_random_faults: true, crash_states, ..config.search.clone() };
        let (begun, run) =
            (Instant::now(), runner.run_one(&SimConfig { search, ..config.clone() }, false, Padding::NONE));
        let run_time = begun.elapsed();
        self.state.describe("learning from fault-free runs".into(), None);
        if let Some(judge) = &runner.judge {
            config.search.timing = judge.timings.of_undisturbed(runner, &config, &run);
            let evidence = judge.remember(runner, &config, &run);
            self.state.ledger().add(evidence);
        }
        (SimConfig { plan: Some(run.plan.clone()), ..config }, run, run_time)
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
            // The saved progress must keep the findings that were not repeated.
            if self.resume(findings).is_none() {
                return;
            }
        }
        let stops_at_first = self.search.after_failure.is_none() || self.search.bug.is_some();
        while !(stops_at_first && self.worst().is_some())
            && let Some(part) = self.schedule.next()
        {
            let deadline = self.clock.deadline(self.schedule.first_pass()[0] > 0);
            // The first case ignores the deadline, so that a continued search advances.
            let is_late = self.runs > 1 && deadline.is_some_and(|deadline| deadline <= Instant::now());
            if is_late || self.take_turn(part, deadline).is_none() {
                break;
            }
            progress.save((self.schedule.done(), &self.findings.list, &self.test_failures), false);
        }
        if self.schedule.remaining_directed() == 0 {
            progress.clear();
        } else {
            progress.save((self.schedule.done(), &self.findings.list, &self.test_failures), true);
        }
    }

    /// Calls `work`. Returns `None` if the time ends during one of its runs.
    fn until_cutoff<R>(&self, work: impl FnOnce() -> R) -> Option<R> {
        self.runner.isolator.until(self.clock.cutoff, work)
    }

    /// Repeats the runs of an interrupted search that have had findings, which may be known by now.
    fn resume(&mut self, findings: Vec<Finding>) -> Option<()> {
        eprintln!("note: continuing an interrupted search");
        for earlier in findings {
            self.search.state.describe(format!("repeating the finding {}", earlier.id), None);
            let case = Case::of_finding(&earlier, &self.runner.config);
            let mut trial =
                self.until_cutoff(|| self.judge(&case, self.runner.run_one(&case.config, false, Padding::NONE)))?;
            trial.findings.retain(|finding| finding.id == earlier.id);
            for finding in &mut trial.findings {
                finding.runs = earlier.runs;
            }
            self.add_findings(&case, trial);
        }
        Some(())
    }

    /// Runs the next cases of a part. Returns `None` if the cutoff has ended one of them.
    fn take_turn(&mut self, part: Part, deadline: Option<Instant>) -> Option<()> {
        let (begun, cases) = (Instant::now(), self.schedule.turn(part, self.runner.jobs).to_vec());
        let start = |number: u64| {
            self.show_case(number as usize, &cases[number as usize]);
            (number, cases[number as usize].config.clone())
        };
        let trials: Vec<OnceLock<Trial>> = cases.iter().map(|_| OnceLock::new()).collect();
        let judge = |config: &SimConfig, outcome: RunOutcome| {
            let index = cases.iter().position(|case| case.config == *config).expect("it is one of them");
            _ = trials[index].set(self.judge(&cases[index], outcome));
        };
        let runner = self.runner.without_stopping(deadline);
        let ended = self.until_cutoff(|| drop(runner.run_each(0..cases.len() as u64, &start, &judge)));
        self.schedule.charge(part, begun.elapsed());
        // A run may have ended after the first one that the time limit has left out.
        for (case, trial) in cases.iter().zip(trials.into_iter().map_while(OnceLock::into_inner)) {
            self.runs += 1;
            self.schedule.count(part, !trial.findings.is_empty());
            let failure = trial.run.test_failure.as_deref().filter(|_| case.faults().next().is_some());
            self.test_failures
                .extend(failure.map(|it| CausedFailure::of(it.clone(), &self.search.subject, &case.config)));
            self.add_findings(case, trial);
        }
        ended
    }

    /// Lets the progress name a case, which has this `index` in its turn.
    fn show_case(&self, index: usize, case: &Case) {
        let (tried, [first_left, first]) = (self.schedule.tried(), self.schedule.first_pass());
        let (phase, left, all) = if case.is_in_first_pass {
            ("first pass", first_left, first)
        } else {
            ("second pass", self.schedule.remaining(), tried + self.schedule.remaining())
        };
        let text = format!("{phase}, case {} of {all} (if {})", all - left + index + 1, case.condition);
        let rest = self.clock.deadline(case.is_in_first_pass).map(|end| end.saturating_duration_since(Instant::now()));
        self.search.state.describe(text, self.schedule.time_for(left - index).into_iter().chain(rest).min());
    }

    fn add_findings(&mut self, case: &Case, Trial { run, findings }: Trial) {
        let (failing, mut run) = (run.config.clone().zip(run.failure.clone()), Some(run));
        for (index, mut finding) in findings.into_iter().enumerate() {
            if finding.standing == Standing::New && !self.has_seen(&finding) {
                let (config, main) = failing.as_ref().expect("a failing run keeps its settings");
                let (explained, report) = self.explain(case, finding, (config, main, run.take_if(|_| index == 0)));
                finding = explained;
                if let Some(report) = report {
                    self.search.state.announce(format!("finding {}: {}", finding.id, finding.sentence));
                    // The search may be killed before it prints its list.
                    self.search.state.announce(format!("REPLAY: {}", finding.replay));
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
}
