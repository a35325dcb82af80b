//! `search = "auto"`: divides its time among the other searches, and lists the distinct failure modes.
//!
//! Each search derives its cases from the `survey` of one undisturbed run, and from shorter ones of `single_flows`. `crashes` and
//! `random` choose those of the searches that have too many, and `pins` those of a failure mode. The `schedule` orders them,
//! beginning with the `first_pass`, and the `clock` ends them. `trial` turns the run of a `case` into findings, `mildest` finds their
//! least fault, `story` explains them, and `end` returns the result.
//!
//! *Must never* fail for a fault that the test has ruled out, or for a difference that more time would have removed, and
//! never pass before its first pass is complete.

mod case;
mod clock;
mod crashes;
mod end;
mod first_pass;
mod mildest;
mod pins;
mod random;
mod schedule;
mod single_flows;
mod story;
mod survey;
mod trial;

use std::ops::ControlFlow;
use std::time::{Duration, Instant};

use super::crash_points::Point;
use super::progress::Progress;
use super::requests::Oracle;
use super::requests::audit::failing_flow;
use super::{CausedFailure, plain};
use crate::search::builder::Search;
use crate::search::evidence::Evidence;
use crate::search::explore::{Limits, Round};
use crate::search::findings::{Finding, Findings, Standing};
use crate::search::found::{Failed, Found};
use crate::search::main_loop::RunDigest;
use crate::search::padding::Padding;
use crate::search::runner::Runner;
use crate::search::seeds::Cases;
use crate::search::threads::join;
pub(super) use case::Case;
use clock::Clock;
pub(super) use first_pass::{Aim, BasicFault};
pub(super) use mildest::Spot;
use schedule::{Done, Schedule};
pub(super) use survey::Survey;
use trial::{Examiner, Trial};
use tumult_base::VecMap;
use tumult_base::judge::Obligation;
use tumult_interpose::LastWords;
use tumult_scenario::audit::Audit;
use tumult_scenario::sim::{FaultSite, RunOutcome, SearchOptions, SimConfig};

/// The step of a clock that is corrected, and the factor of a surge.
pub(super) const CLOCK_STEP_NS: i64 = 5_000_000_000;
pub(super) const SURGE: u32 = 10;

/// A first pass that takes less time is not worth a line of progress.
const QUICK: Duration = Duration::from_secs(10);

/// The state of one search.
struct Auto<'a> {
    search: &'a Search,
    examiner: &'a Examiner<'a>,
    schedule: &'a Schedule,
    done: Done,
    findings: Findings,
    /// The reports of the new findings, by their IDs and tokens.
    reports: VecMap<(String, String), Box<Failed>>,
    passed: Vec<(u64, RunDigest)>,
    /// The journal of the undisturbed run.
    evidence: Evidence,
    runs: u64,
    test_failures: Vec<CausedFailure>,
    clock: Clock,
    /// The findings so far, for a signal that ends the search.
    last_words: LastWords,
}

impl Search {
    /// Runs the cases of all searches in turns, until none or no time is left.
    pub(in crate::search) fn run_auto(&self, runner: &Runner<'_>, begun: Instant) -> Found {
        let mut clock = Clock::new(self, runner, begun);
        let strict = Runner { symptoms: None, ..runner.without_stopping(clock.deadline()) };
        self.state.describe("making the undisturbed run".into(), None);
        let Some((mut config, mut first)) = runner.isolator.until(clock.cutoff, || self.undisturbed_run(&strict))
        else {
            return end::before_cases(begun);
        };
        // The first run of executables may also have prepared their disks.
        let run_time = begun.elapsed().min(first.executables.cost * 2);
        // The checks that need no declaration expect nothing of a flow that does not work.
        if first.failure.is_some() || first.listing.races.test.has_no_checks && failing_flow(&first).is_some() {
            self.remember(&strict, &config, &first);
            let warnings =
                Vec::from_iter(first.failure.is_some().then(|| "the run fails without any fault of the search".into()));
            let digests = [(0, self.digest(0, &config, first))];
            return Self { warnings, ..self.with_one_seed() }.conclude(&strict, &digests, None, begun.elapsed());
        }
        let Some(schedule) = runner.isolator.until(clock.cutoff, || self.plan(&strict, &mut config, &mut first)) else {
            return end::before_cases(begun);
        };
        if schedule.cases.is_empty() && !self.subject.is_ordinary() && self.only_case().1.count == 1 {
            self.state.ledger().miss(Obligation::Search, "cases", &|| "the search has no cases; add a workload".into());
        }
        clock.reserve(run_time);
        // A failure mode needs the results of all its runs.
        let folder = self.folder.as_deref().filter(|_| self.bug.is_none());
        let mut progress = Progress::new(folder, &self.identity(&config), &first);
        let mut auto = Auto {
            search: self,
            examiner: &Examiner::new(self, strict),
            schedule: &schedule,
            done: Done::nothing_of(&schedule),
            findings: Findings::default(),
            reports: VecMap::new(),
            evidence: Evidence::of(&self.subject, &config, &first),
            passed: vec![(0, self.digest(0, &config, first))],
            runs: 1,
            test_failures: vec![],
            clock,
            last_words: LastWords::default(),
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
        (SimConfig { plan: Some(run.plan.clone()), ..config }, run)
    }

    /// Hands the undisturbed run to the judge, and records the evidence of its checks.
    fn remember(&self, runner: &Runner<'_>, config: &SimConfig, run: &RunOutcome) {
        let evidence = runner.judge.as_ref().map_or_default(|judge| judge.remember(runner, config, run));
        self.state.ledger().add(evidence);
    }

    /// Makes the other fault-free runs, and derives the cases. Adds the timing of their audits to `config`.
    fn plan(&self, runner: &Runner<'_>, config: &mut SimConfig, first: &mut RunOutcome) -> Schedule {
        self.state.describe("learning from fault-free runs".into(), None);
        let (points, first, untimed) = (Point::take_all(first), &*first, config.clone());
        let races = || self.race_cases(runner, &Survey::new(self, &untimed, first));
        let (races, singles) = join(runner.jobs, races, || {
            config.search.timing =
                runner.judge.as_ref().and_then(|it| it.timings.of_undisturbed(runner, config, first));
            self.remember(runner, config, first);
            single_flows::surveys(runner, config, first)
        });
        self.state.describe("planning the cases".into(), None);
        let survey = Survey::new(self, config, first);
        Schedule::new(survey.cases(runner, points, races, singles), self.only_case().1, survey.graces())
    }

    fn with_one_seed(&self) -> Self {
        Self { cases: Cases::Given(vec![self.only_case().0]), ..self.clone() }
    }
}

impl Auto<'_> {
    fn run(&mut self, progress: &mut Progress) {
        let (examiner, Schedule { cases, first_pass, .. }) = (self.examiner, self.schedule);
        if let Some((done, findings, test_failures)) = progress.load::<(Done, _, _)>() {
            // The saved progress must keep the findings that were not repeated.
            (self.done, self.test_failures) = (self.schedule.continued(done), test_failures);
            if self.resume(findings).is_none() {
                return;
            }
        }
        let (first, begun, spent) = (self.done.tried as u64, Instant::now(), self.done.spent);
        let numbers = first..if self.is_decided() { first } else { cases.len() as u64 };
        // The first case ignores the deadline, so that a continued search advances.
        let exempt = (first + 1).max(if self.clock.finishes_first_pass() { *first_pass as u64 } else { 0 });
        let limits = Limits { exempt, cutoff: self.clock.cutoff, ..Limits::default() };
        let runner = examiner.runner.without_stopping(self.clock.deadline());
        self.show_next_case();
        let observe = &mut |number: u64, trial: Trial| {
            self.count(&cases[number as usize], trial);
            self.done.spent = spent + begun.elapsed();
            progress.update(self.saved());
            self.show_next_case();
            if self.is_decided() { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
        };
        let case = &|number: u64| (number, cases[number as usize].config.clone());
        let digest = &|number: u64, _: &SimConfig, run| examiner.examine(number, &cases[number as usize], run);
        runner.explore(Round { numbers, case, digest, observe }, limits);
        progress.end(cases[self.done.tried..].iter().any(|case| case.part.is_directed()).then(|| self.saved()));
    }

    /// Returns the state that a later search needs to continue this one.
    const fn saved(&self) -> (&Done, &Vec<Finding>, &Vec<CausedFailure>) {
        (&self.done, &self.findings.list, &self.test_failures)
    }

    /// Returns whether the search has its result, because it needs only one finding.
    fn is_decided(&self) -> bool {
        (self.search.after_failure.is_none() || self.search.bug.is_some()) && self.worst().is_some()
    }

    /// Calls `work`. Returns `None` if the time ends during one of its runs.
    fn until_cutoff<R>(&self, work: impl FnOnce() -> R) -> Option<R> {
        self.examiner.runner.isolator.until(self.clock.cutoff, work)
    }

    /// Repeats the runs of an interrupted search that have had findings, which may be known by now.
    fn resume(&mut self, findings: Vec<Finding>) -> Option<()> {
        eprintln!("note: continuing an interrupted search");
        for earlier in findings {
            self.search.state.describe(format!("repeating the finding {}", earlier.id), None);
            let Examiner { runner, .. } = self.examiner;
            let case = Case::of_finding(&earlier, &runner.config);
            let mut trial = self.until_cutoff(|| {
                let trial = self.examiner.examine(0, &case, runner.run_one(&case.config, false, Padding::NONE));
                self.examiner.decide(0, &case, trial, &self.findings)
            })?;
            trial.findings.retain(|finding| finding.id == earlier.id);
            for finding in &mut trial.findings {
                finding.runs = earlier.runs;
            }
            self.add_findings(&case, trial);
        }
        Some(())
    }

    /// Counts the next case of the schedule.
    fn count(&mut self, case: &Case, trial: Trial) {
        let trial = self.examiner.decide(self.done.tried as u64, case, trial, &self.findings);
        self.done.failed.extend((!trial.findings.is_empty()).then_some(self.done.tried));
        (self.done.tried, self.runs) = (self.done.tried + 1, self.runs + 1);
        let failure = trial.run.test_failure.as_deref().filter(|_| case.faults().next().is_some());
        self.test_failures.extend(failure.map(|it| CausedFailure::of(it.clone(), &self.search.subject, &case.config)));
        self.add_findings(case, trial);
        if self.done.tried == self.schedule.first_pass && self.clock.begun.elapsed() > QUICK {
            self.search.state.announce("the first pass is complete".into());
        }
    }

    /// Lets the progress name the first case that has not ended.
    fn show_next_case(&self) {
        let (tried, Schedule { cases, first_pass, .. }) = (self.done.tried, self.schedule);
        let Some(case) = cases.get(tried) else { return };
        // The second pass has thousands of random cases, which only fill the time.
        let (place, all) = if case.is_in_first_pass {
            (format!("first pass, case {} of {first_pass}", tried + 1), *first_pass)
        } else {
            (format!("second pass, case {}", tried + 1), cases.len())
        };
        let text = format!("{place} (if {})", case.condition);
        let rest = self.clock.deadline().saturating_duration_since(Instant::now());
        let rest = (!case.is_in_first_pass || !self.clock.finishes_first_pass()).then_some(rest);
        self.search.state.describe(text, self.schedule.time_until(all, &self.done).into_iter().chain(rest).min());
    }

    fn add_findings(&mut self, case: &Case, Trial { run, ledger, findings, .. }: Trial) {
        self.search.state.ledger().add(ledger);
        let (has_news, mut lines) = (!self.findings.cover(&findings), vec![]);
        let (failing, mut run) = (run.config.clone().zip(run.failure.clone()), Some(run));
        for (index, mut finding) in findings.into_iter().enumerate() {
            let is_unlisted = !self.findings.cover(std::slice::from_ref(&finding));
            if finding.standing == Standing::Review && is_unlisted {
                finding = self.explain_warning(finding);
            } else if finding.standing == Standing::New && is_unlisted {
                let (config, main) = failing.as_ref().expect("a failing run keeps its settings");
                let (explained, report) = self.explain(case, finding, (config, main, run.take_if(|_| index == 0)));
                finding = explained;
                if let Some(report) = report {
                    lines.push(format!("finding {}: {}", finding.id, finding.sentence));
                    // The search may be killed before it prints its list, or its reader may be gone by then.
                    lines.push(format!("REPLAY: {}", finding.replay));
                    self.reports.insert((finding.id.clone(), finding.token.clone()), report);
                }
            }
            self.findings.add(finding);
        }
        if has_news {
            self.prepare_for_signal();
            for line in lines {
                self.search.state.announce(line);
            }
        }
        self.passed.extend(run.filter(|run| run.failure.is_none()).map(|run| (self.runs - 1, run)));
    }

    fn worst(&self) -> Option<&Finding> {
        self.findings.with(&Standing::New).next()
    }
}
