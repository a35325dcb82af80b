//! [`Census`]: a search that counts its failing seeds instead of ending with the first, for `cargo tumult test` and `exec`.
//!
//! A suite has thousands of tests, so a passing test costs only its seeds, and only a flaky one is shrunk.

use std::time::Instant;

use serde::{Deserialize, Serialize};

use super::builder::Search;
use super::environment::Check;
use super::found::Found;
use super::main_loop::{RunDigest, worker_action};
use super::padding::Padding;
use super::runner::{Runner, Test};
use super::seeds::Cases;
use super::session::Session;
use super::subject::{Subject, TestDecl};
use super::summary::{Status, Summary, TestKind};
use super::worker::SearchPosition;
use tumult_base::Error;
use tumult_kernel::trace::Kind;
use tumult_runtime::runtime::{Cause, Failure};
pub use tumult_scenario::sim::nested::{NESTED_EXIT_CODE, SIMULATED};
use tumult_scenario::sim::{RunOutcome, SimConfig};

/// Stands for the crate in the names and tokens of these tests. No crate can have this name.
pub const CRATE: &str = "ordinary-test";

/// Number of failing seeds that suffice to estimate their share.
const FAILURES_MAX: usize = 16;
/// Maximum number of seeds that start together. The census ends only between such rounds, so its result does not depend on
/// the number of jobs.
const ROUND_MAX: u64 = 256;
/// Maximum number of other failures that a report names.
const OTHERS_MAX: usize = 3;

/// The judgement of an ordinary test, in its result file.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Verdict {
    /// The class of the result.
    pub finding: Finding,
    /// The failure or the missing call, in one line; empty if the test passed.
    pub reason: String,
}

/// The classes of results, from the most to the least urgent.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Finding {
    /// Some seeds fail.
    Flaky,
    /// The run that was pinned or asked for fails.
    Repeated,
    /// All seeds fail, and so does the native run, if there was one.
    Failing,
    /// All seeds fail, but the native run passes.
    Differs,
    /// The simulation cannot run the test. It does not count as failed.
    Unsupported,
    /// All seeds pass.
    Passed,
}

/// The runs of one test.
#[derive(Debug)]
pub struct Census<'a> {
    session: Session,
    search: Search,
    runner: Runner<'a>,
    begun: Instant,
    digests: Vec<(u64, RunDigest)>,
    /// The result of the only run that was asked for, or of a pinned run that fails.
    repeated: Option<Found>,
}

impl<'a> Census<'a> {
    /// Runs the seeds that the environment asks for, until enough have failed or one fails in a way that `is_final`. It must
    /// be called on the main thread. The words after the name in the package of `decl` are the options with which `cargo
    /// tumult replay` finds the test.
    ///
    /// # Panics
    /// Panics if a `TUMULT_…` variable or a pinned run is invalid.
    pub fn take(decl: &'static TestDecl, test: Test<'a>, is_final: fn(&Failure) -> bool) -> Self {
        let mut subject = Subject::of(decl);
        subject.is_standalone = true;
        let session = Session::begin(subject, decl, TestKind::Test, None, None);
        let mut search = session.search();
        if !session.is_single() {
            // A passing test that depends on something real is not flaky.
            search.check = session.env.check.unwrap_or(Check::Off);
        }
        let position = SearchPosition::next(&search.subject, true);
        let runner = search.runner(test, position.clone());
        search.debugs.as_deref().inspect(|folder| super::debug::use_folder(folder));
        assert!(worker_action(&position, &runner).is_none(), "a process takes only one census");
        if let Some(folder) = &search.debugs {
            search.debug(&runner, folder);
        }
        let begun = Instant::now();
        let repeated =
            if session.is_single() { Some(search.run_all(&runner, begun)) } else { search.replay_pinned(&runner) };
        let mut census = Self { session, search, runner, begun, digests: vec![], repeated };
        while census.repeated.is_none() && census.failures().count() < FAILURES_MAX && !census.failures().any(is_final)
        {
            if !census.run_round() {
                break;
            }
        }
        census
    }

    /// Runs as many seeds as have run so far. Returns `false` if no seed or no time is left.
    fn run_round(&mut self) -> bool {
        let (first, cases, runner) = (self.runs(), &self.search.cases, &self.runner);
        let end = cases.len().min(first + first.clamp(1, ROUND_MAX));
        let case = |n| {
            let (case, seed) = cases.get(n);
            (case, runner.config_of(seed))
        };
        self.digests.extend(runner.run_each(first..end, &case, &|config, outcome| digest(config, outcome)));
        self.runs() == end && end < cases.len()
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

    /// Returns whether a single run was repeated instead of the seeds: a token, a given seed, or a pinned run that fails.
    pub fn is_repetition(&self) -> bool {
        self.repeated.is_some()
    }

    /// Returns the lines that the run of a token or of a given seed prints, each with the number of its stream.
    pub fn output(&self) -> Vec<(u64, Vec<u8>)> {
        let Cases::Given(seeds) = &self.search.cases else { return vec![] };
        let outcome = self.runner.run_one(&self.runner.config_of(seeds[0]), true, Padding::NONE);
        let Some(recording) = &outcome.recording else { return vec![] };
        let lines = recording.iter().filter(|record| record.kind == Kind::Output);
        lines.map(|record| (record.b, record.bytes.to_vec())).collect()
    }

    /// Returns the result, with the report of the first failure.
    pub fn examine(&mut self) -> Found {
        if let Some(found) = self.repeated.take() {
            return found;
        }
        let Some(first) = self.digests.iter().position(|(_, digest)| digest.failure.is_some()) else {
            return self.search.conclude(&self.runner, &self.digests, None, self.begun.elapsed());
        };
        let (wall, (case, found)) = (self.begun.elapsed(), &self.digests[first]);
        let config = found.config.as_deref().expect("a failing run keeps its settings");
        // With its faults in its settings, a run can have another trace.
        let again = [(*case, digest(config, self.runner.run_one(config, false, Padding::NONE)))];
        let failing = if again[0].1.failure.is_some() { &again } else { &self.digests[first..=first] };
        let has_faults = config.plan.as_ref().is_some_and(|plan| !plan.is_empty());
        let is_flaky = self.failures().count() < self.digests.len();
        let one = Search {
            explains: self.search.explains.filter(|_| is_flaky || has_faults),
            warnings: self.other_failures(),
            ..self.search.clone().seed(config.seed)
        };
        one.conclude(&self.runner, failing, None, wall)
    }

    /// Describes the first seed of each further kind of failure.
    fn other_failures(&self) -> Vec<String> {
        let (mut signatures, mut lines) = (vec![], vec![]);
        for (digest, failure) in self.digests.iter().filter_map(|(_, it)| Some((it, it.failure.as_ref()?))) {
            if !signatures.contains(&failure.signature()) {
                signatures.push(failure.signature());
                lines.push(format!("`--seed {}` fails in another way: {}", digest.seed, headline(failure)));
            }
        }
        lines.into_iter().skip(1).take(OTHERS_MAX).collect()
    }

    /// Writes the result files. `found` is the result of [`examine`](Self::examine), if that was called, and `report`
    /// replaces its report.
    ///
    /// # Errors
    /// Returns an error if the folder of artifacts cannot be written.
    pub fn finish(self, found: Option<&Found>, verdict: &Verdict, report: Option<String>) -> Result<(), Error> {
        let held = verdict.finding >= Finding::Unsupported;
        let mut summary = self.session.summary(found.unwrap_or(&Found::nothing()), None, held);
        if !self.digests.is_empty() {
            let virtual_ns = self.digests.iter().map(|(_, digest)| digest.virtual_time.as_nanos()).sum::<u128>();
            summary.virtual_ns = u64::try_from(virtual_ns).unwrap_or(u64::MAX);
            summary.seeds = self.digests.len() as u64;
            summary.failures = self.failures().count() as u64;
        }
        // Equal failures of two tests of a suite, such as a deadlock, rarely have the same cause.
        let signature = self.session.signature(summary.signature.as_ref().unwrap_or(&verdict.reason));
        let signature = (summary.status == Status::Failed).then_some(signature);
        self.session.write_verdict(&Summary { signature, report, ..summary }, verdict)
    }

    /// Removes the result files, because the test has written its own.
    pub fn discard(self) {
        self.session.files.remove();
    }
}

/// Describes a failure in one line. Many assertions have the same first line, so the place of a panic comes before it.
pub fn headline(failure: &Failure) -> String {
    let text = match &failure.cause {
        Cause::Panic { message, site } => format!("{site}: {message}"),
        _ => failure.to_string(),
    };
    text.lines().next().unwrap_or_default().to_owned()
}

/// Returns the digest of a run. A failing one keeps its faults in its settings, so that its token does not depend on the
/// faults that a later command asks for.
fn digest(config: &SimConfig, outcome: RunOutcome) -> RunDigest {
    let explicit = outcome.failure.is_some().then(|| {
        let mut config = SimConfig { plan: Some(outcome.plan.clone()), ..config.clone() };
        config.choices.buggify = Some(outcome.fired.clone());
        Box::new(config)
    });
    let mut digest = RunDigest::of(outcome);
    digest.config = explicit;
    digest
}
