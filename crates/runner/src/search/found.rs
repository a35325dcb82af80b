//! [`Found`]: the result of a search.

use std::path::{Path, PathBuf};
use std::time::Duration;

use super::announce;
use super::exhaust::CrashStates;
use super::token::Token;
use super::worker::SearchPosition;
use crate::sections::Report;
use tumult_base::judge::{Extent, Judgement, Ledger, judge};
use tumult_base::{Seed, stable_hash};
use tumult_runtime::runtime::Failure;
use tumult_scenario::fault::Plan;
use tumult_scenario::invariant::{Coverage, ViolationInternals as _};
use tumult_scenario::sim::{PlannedFaultInternals as _, RunOutcome, SimConfig};

/// The result of a search.
#[derive(Debug)]
pub struct Found {
    /// Results of the passing runs, in the order of the cases.
    pub(crate) passed: Vec<PassedRun>,
    /// The result of each pinned run that still reaches its situation. Unknown for a search of another process.
    pub(crate) pinned: Vec<PassedRun>,
    /// Whether the test has named single faults in some run.
    pub(crate) has_declared_faults: bool,
    /// The obligations that these runs have met and missed.
    pub(crate) ledger: Ledger,
    pub(super) coverage: Coverage,
    pub(super) runs: u64,
    pub(super) continued_runs: u64,
    pub(super) virtual_time: Duration,
    pub(super) wall: Duration,
    pub(super) failed: Option<Box<Failed>>,
    /// The journal of the passing run that represents the test, if the search has kept it.
    pub(super) evidence: Option<super::evidence::Evidence>,
    /// The number of faults for which an exhaustive search has run every plan without a failure.
    pub(super) tolerated: Option<u32>,
    /// The extent of a search of crash points that has found no failure.
    pub(super) crash_states: Option<CrashStates>,
    /// Remarks, such as the pinned runs that pass.
    pub(crate) notes: Vec<String>,
    /// The failures that the faults of the search have caused in a plain test.
    pub(crate) test_failures: Vec<super::census::CausedFailure>,
    /// The result of the search `auto`.
    pub(super) findings: Option<super::findings::Findings>,
    /// If the runs are isolated: the position of the search in its program, for further runs of it.
    pub(super) isolated: Option<SearchPosition>,
}

/// The part of a passing run's outcome that is kept, to judge many runs together.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct PassedRun {
    pub(crate) seed: Seed,
    /// Whether every fault of the trigger took effect; true if there is no trigger.
    pub(crate) met: bool,
    /// IDs of the violated invariants, in runs that collect violations.
    pub(crate) violated: Vec<&'static str>,
    /// A hash of the faults of the trigger, if there is one.
    pub(crate) trigger: Option<u64>,
    /// Whether an invariant tagged `recovery` was violated after a recovery action had begun.
    pub(crate) newly_violated: bool,
    /// The resilience score of the run's journal.
    pub(crate) score: Option<f64>,
    /// Whether it has reached a site or a feature that no earlier run has reached. Unknown for runs of another process.
    pub(super) is_new: bool,
    /// The settings of the run, if they differ from the search's settings with this seed. Unknown for runs of another
    /// process.
    pub(super) config: Option<Box<SimConfig>>,
}

impl PassedRun {
    pub(super) fn of(outcome: &RunOutcome) -> Self {
        let trigger: String =
            outcome.plan.iter().filter(|it| it.is_trigger() && !it.is_searched()).map(ToString::to_string).collect();
        Self {
            seed: outcome.seed,
            met: outcome.is_triggered,
            trigger: (!trigger.is_empty()).then(|| stable_hash(trigger.as_bytes())),
            violated: outcome.violations.iter().map(|v| v.invariant.id).collect(),
            newly_violated: outcome.violations.iter().any(|v| v.is_new(outcome.recovery_from)),
            score: outcome.journal.as_ref().and_then(|j| j.analysis.as_ref()?.resilience_score),
            is_new: false,
            config: None,
        }
    }
}

/// The first failing case, in the order of the cases.
#[derive(Debug)]
pub(super) struct Failed {
    pub(super) case: u64,
    pub(super) seed: Seed,
    /// The settings of the run as it was found; the token may identify a shrunk run. Unknown for failures that another
    /// process found.
    pub(super) config: Option<Box<SimConfig>>,
    /// The journal of that run, if the report has already made it.
    pub(super) evidence: Option<super::evidence::Evidence>,
    pub(super) failure: Failure,
    pub(super) token: String,
    pub(super) report: Report,
    /// The text that the test prints.
    pub(super) text: String,
    /// Path of the report page, if one was requested and written.
    pub(super) page: Option<PathBuf>,
}

impl Failed {
    /// Returns a failure that has only its message.
    pub(super) fn unreported(case: u64, seed: Seed, failure: Failure) -> Self {
        let (token, report, text) = (String::new(), Report::default(), failure.to_string());
        Self { case, seed, config: None, evidence: None, failure, token, report, text, page: None }
    }
}

impl Found {
    /// Returns the result of a search without runs.
    pub(super) fn nothing() -> Self {
        Self {
            passed: vec![],
            pinned: vec![],
            has_declared_faults: false,
            ledger: Ledger::default(),
            coverage: Coverage::default(),
            runs: 0,
            continued_runs: 0,
            virtual_time: Duration::ZERO,
            wall: Duration::ZERO,
            failed: None,
            evidence: None,
            tolerated: None,
            crash_states: None,
            notes: vec![],
            test_failures: vec![],
            findings: None,
            isolated: None,
        }
    }

    /// Returns the results of the passing runs, in the order of the cases.
    pub(crate) fn passed(&self) -> &[PassedRun] {
        &self.passed
    }

    /// Returns the results of the passing seeds, and then those of the pinned runs.
    pub(crate) fn passed_and_pinned(&self) -> Vec<PassedRun> {
        [&self.passed[..], &self.pinned].concat()
    }

    /// Returns which sites of the linked program ([`sometimes!`](tumult_scenario::sometimes) and similar macros) the runs
    /// reached, and which sites no run reached.
    pub fn coverage(&self) -> &Coverage {
        &self.coverage
    }

    /// Returns the number of seeds that ran to completion.
    pub fn runs(&self) -> u64 {
        self.runs
    }

    /// Returns the number of runs that resumed from a [snapshot](super::Search::snapshots), including those made to
    /// explain a failure. It depends on the timing of the jobs.
    pub fn continued_runs(&self) -> u64 {
        self.continued_runs
    }

    /// Returns notes on the search: unexplained crashes, skipped faults, or why it used no snapshots.
    pub fn notes(&self) -> &[String] {
        &self.notes
    }

    /// Returns the reasons to distrust a pass, such as a fault that took effect in no run, or a requirement that was not
    /// decided. Empty after a failure.
    pub fn warnings(&self) -> Vec<String> {
        let problems = self.judgement().problems.into_iter().filter(|_| self.failed.is_none());
        problems.map(|problem| problem.to_string()).collect()
    }

    fn judgement(&self) -> Judgement {
        judge(&self.ledger, if self.runs > 1 { Extent::Sample } else { Extent::Part }, false)
    }

    /// Returns the total virtual time of all runs.
    pub fn virtual_time(&self) -> Duration {
        self.virtual_time
    }

    /// Returns the real time that the search took.
    pub fn wall_time(&self) -> Duration {
        self.wall
    }

    /// Returns the failure of the first failing case, or `None` if all cases passed.
    pub fn failure(&self) -> Option<&Failure> {
        self.failed.as_ref().map(|f| &f.failure)
    }

    /// Returns the number of the first failing case, counted from 0.
    pub fn case(&self) -> Option<u64> {
        self.failed.as_ref().map(|f| f.case)
    }

    /// Returns the seed of the first failing case.
    pub fn seed(&self) -> Option<Seed> {
        self.failed.as_ref().map(|f| f.seed)
    }

    /// Returns the token that replays the first failing case; see [`Search::replay`](super::Search::replay).
    pub fn token(&self) -> Option<&str> {
        self.failed.as_ref().map(|f| &*f.token)
    }

    /// Returns the fault plan of the first failing case, or `None` if it follows from the seed.
    ///
    /// After an exhaustive search ([`Search::max_faults`](super::Search::max_faults)) this is the minimal
    /// counterexample.
    pub fn plan(&self) -> Option<Plan> {
        self.token()?.parse::<Token>().ok()?.plan().ok()?
    }

    /// Returns the number of faults that the test tolerates: an exhaustive search has run every plan with up to this
    /// many faults, and all passed. `None` if the test fails without a fault, or if the search was not exhaustive.
    pub fn faults_tolerated(&self) -> Option<u32> {
        self.tolerated
    }

    /// Returns the extent of a crash-point search ([`Search::crash_states`](super::Search::crash_states)) that passed
    /// at every point. `None` after a failure, if the time budget ran out, and for other searches.
    pub fn crash_states(&self) -> Option<CrashStates> {
        self.crash_states
    }

    /// Returns the report of the first failing case.
    pub fn report(&self) -> Option<&str> {
        self.failed.as_ref().map(|f| &*f.text)
    }

    pub(super) fn sections(&self) -> Option<&Report> {
        self.failed.as_ref().map(|failed| &failed.report)
    }

    /// Returns the path of the HTML report of the first failing case, if the search has a directory for it.
    pub fn page(&self) -> Option<&Path> {
        self.failed.as_ref()?.page.as_deref()
    }

    /// Fails the calling test if a case failed or the search is inconclusive, and prints the warnings.
    ///
    /// # Panics
    /// Panics with the report of the first failing case, after printing it.
    pub fn assert_held(&self) {
        self.raise_failure();
        let (thread, judgement) = (std::thread::current(), self.judgement());
        let test = thread.name().unwrap_or("a search");
        announce::warn(test, &judgement);
        announce::enforce(test, &judgement);
    }

    /// Panics with the report of the first failing case, if there is one.
    pub(super) fn raise_failure(&self) {
        if let Some(failed) = &self.failed {
            // Unwinds without the panic hook: it would print the report a second time, with a backtrace that shows only
            // this library.
            eprint!("{}", failed.text);
            std::panic::resume_unwind(Box::new(failed.text.clone()));
        }
    }
}
