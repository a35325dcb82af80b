//! Turns a failing seed into a report: records the run, shrinks it, explains it and replays it.

mod brief;

use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use super::artifacts;
use super::confirm::Replays;
use super::course::{describe_causes, describe_race, fails_in_set_up};
use super::determinism::DeterminismCheck;
use super::exhaust::SearchKind;
use super::explain::source::{self, Source};
use super::explain::{Explained, Near, Other, Scope, explain, scope, suspects};
use super::found::Failed;
use super::logs::Logs;
use super::padding::Padding;
use super::pins::Situation;
use super::runner::CaseOf;
use super::seeds::Cases;
use super::shrink::{Shrunk, shrink, without_shrinking};
use super::subject::Subject;
use super::time_limit::TimeLimit;
use super::token::{FileHashes, Token};
use crate::report::{Details, FailureText, Suspects};
use tumult_base::Seed;
use tumult_kernel::Realism;
use tumult_kernel::trace::{RecordingInternals as _, TraceHash};
use tumult_runtime::runtime::{Cause, Failure, FailureInternals as _};
use tumult_scenario::fault::{Outcome, Plan, Style};
use tumult_scenario::invariant::{Catalogue, Coverage, Gap};
use tumult_scenario::sim::{RunOutcome, SearchOptions, SimConfig, SourceLines};

/// Maximum number of unreached sites that a report lists.
const GAPS: usize = 5;

/// The search for suspect lines may take this many times as long as the explanation.
const SUSPECTS_FACTOR: u32 = 3;

/// Up to this many faults that never became due are listed one by one.
const NEVER_DUE: usize = 3;

/// The beginning of insta's panic message.
const SNAPSHOT_MISMATCH: &str = "snapshot assertion ";

/// Describes the faults of a plan and their outcomes. Workloads may declare many faults that wait for a point in the
/// code. To keep the few injected faults visible, the others are only counted when there are many.
fn describe_faults(faults: &[Outcome]) -> Vec<String> {
    let due = |f: &&Outcome| f.injected_at.is_some() || f.skipped.is_some();
    let never = faults.iter().filter(|f| !due(f)).count();
    if never <= NEVER_DUE {
        return faults.iter().map(ToString::to_string).collect();
    }
    let counted = format!("and {never} that were never due");
    faults.iter().filter(due).map(ToString::to_string).chain([counted]).collect()
}

/// Returns whether an adversarial `run` passes if the network and the disks are typical.
fn passes_if_typical(runner: &super::runner::Runner<'_>, config: &SimConfig, run: &RunOutcome) -> bool {
    let mut config = config.clone();
    config.search.realism = Some(Realism::Typical);
    run.executables.realism != Realism::Typical && runner.run_one(&config, false, Padding::NONE).failure.is_none()
}

/// One case as the search ran it.
#[derive(Clone, Debug)]
pub(super) struct Case {
    pub(super) number: u64,
    /// The position of the case among those that were run.
    pub(super) position: u64,
    /// The seed that the search found; the shrunk run may have another one.
    pub(super) found: Seed,
    /// Whether the run that the search found continues another one.
    pub(super) is_continuation: bool,
    /// The settings of its run.
    pub(super) config: SimConfig,
    pub(super) trace: TraceHash,
    /// The signal that ended the process of its run.
    pub(super) killed_by: Option<i32>,
    /// Number of lines that the run has printed as it was found.
    pub(super) output_lines: u64,
}

/// The state of a search when it reports a case.
pub(super) struct Diagnosis<'a> {
    pub(super) determinism: &'a DeterminismCheck<'a>,
    pub(super) cases: &'a Cases,
    /// The search of requests or races that has found the case.
    pub(super) kind: Option<SearchKind>,
    /// Makes the further cases; by default from their seeds alone.
    pub(super) further: Option<CaseOf<'a>>,
    pub(super) warnings: &'a [String],
    pub(super) wall: Duration,
    pub(super) virtual_time: Duration,
    /// Time limit for shrinking and explaining the case.
    pub(super) explains: Option<Duration>,
    pub(super) replays: Replays,
    /// Selects the `tracing` events that are reported and printed.
    pub(super) logs: &'a Logs,
    /// Whether the case is shrunk before it is explained.
    pub(super) shrinks: bool,
    /// File and line of the token from which the case was made, if it is pinned.
    pub(super) pinned_at: Option<&'a str>,
    /// Folder for the report page.
    pub(super) folder: Option<&'a Path>,
}

impl Diagnosis<'_> {
    /// Reports a case that failed.
    pub(super) fn of_failing(&self, case: &Case, failure: &Failure, coverage: &Coverage) -> Box<Failed> {
        if let Some(failed) = self.of_unexplained(case, failure) {
            return failed;
        }
        let runner = self.determinism.runner;
        let is_hung = matches!(failure.cause, Cause::Hung { .. });
        let begun = Instant::now();
        let mut recorded = if is_hung {
            runner.record_hung_run(&case.config)
        } else {
            runner.run_one(&case.config, true, Padding::NONE)
        };
        let first_run = begun.elapsed();
        if let Some(failed) = self.of_slow(case, failure, &recorded, first_run) {
            return failed;
        }
        if let Err(cause) = self.check_reproduction(case, failure, &recorded, Padding::number(1)) {
            let failure = Failure { cause, ..failure.clone() };
            let details = Details {
                plan: describe_faults(&recorded.faults),
                ..describe_causes(&case.config, &recorded, &recorded, &failure, vec![], &|| None)
            };
            let is_mistake = matches!(failure.cause, Cause::Setup { .. });
            let sound = if is_mistake { "not replayed: the test cannot run" } else { "no: the run does not replay" };
            let details = Details { sound: format!("{sound}, see WHAT"), ..details };
            let case = Case { config: with_explicit_plan(&case.config, &recorded), ..case.clone() };
            return self.report(&case, failure, &details, &[("as found", &recorded)]);
        }
        // If the run continues another one, the plan becomes part of the settings.
        let config = with_explicit_plan(&case.config, &recorded);
        if config.plan != case.config.plan && !is_hung {
            recorded = runner.run_one(&config, true, Padding::NONE);
        }
        let case = &Case { config, trace: recorded.trace, ..case.clone() };
        let budget = self.explains.filter(|_| failure.is_reproducible() && !fails_in_set_up(&recorded));
        let limit = budget.map(|budget| TimeLimit::start(&self.determinism.subject.path, budget, first_run));
        let shrunk = limit.as_ref().and_then(|limit| {
            if self.shrinks {
                shrink(runner, &case.config, &recorded, failure, limit)
            } else {
                without_shrinking(runner, &case.config, &recorded, failure, limit)
            }
        });
        let Some((mut shrunk, limit)) = shrunk.zip(limit) else {
            let note = if is_hung { None } else { self.logs.add_to_recording(runner, &case.config, &mut recorded) };
            self.logs.print(&recorded);
            let plan = describe_faults(&recorded.faults);
            let details = Details { plan, ..self.describe_causes(&case.config, &recorded, failure) };
            let source =
                Source { why: recorded.executables.endless_loop.clone(), ..self.source(&case.config, failure, None) };
            let details = with_source(details, source);
            return self.replay_and_report(case, failure, Details { note, ..details }, &[("as found", &recorded)]);
        };
        let signature = failure.signature();
        let failure = shrunk.outcome.failure.clone().expect("shrinking keeps only failing runs");
        // The other failures come first, because the explanation may use all of the remaining time.
        let scope = scope(runner, self.cases, self.further, case.position, &signature, &limit);
        let source = self.source(&shrunk.config, &failure, Some(&limit));
        let explained =
            if source.why.is_empty() { explain(runner, &shrunk, &signature, &limit) } else { Explained::default() };
        drop(limit);
        let suspects = self.suspects(case, &shrunk, first_run);
        let note = self.logs.add_to_recording(runner, &shrunk.config, &mut shrunk.outcome);
        // If the user asked for one run, print that run instead of its shrunk version.
        if self.logs.is_asked_for() && matches!(self.cases, Cases::Given(_)) {
            self.logs.add_to_recording(runner, &case.config, &mut recorded);
            self.logs.print(&recorded);
        } else {
            self.logs.print(&shrunk.outcome);
        }
        let details = Details {
            why: explained.why,
            needs_fault: shrunk.config.plan.as_ref().is_some_and(|plan| !plan.is_empty()),
            suspects,
            suspects_advice: suspects::advice(self.determinism.subject, self.cases, self.kind)
                .filter(|_| shrunk.outcome.executables.harness.tests.len() < 2)
                .unwrap_or_default(),
            turn: explained.turn,
            near: explained.near.map_or_default(|near| self.near(near)),
            scope: self.scope(&scope),
            gaps: gaps(coverage, self.determinism.subject),
            note,
            ..self.describe_causes(&shrunk.config, &shrunk.outcome, &failure)
        };
        let (trace, killed_by) = (shrunk.outcome.trace, shrunk.outcome.killed_by);
        let case = Case { config: shrunk.config, trace, killed_by, ..case.clone() };
        let mut runs = vec![("shrunk", &shrunk.outcome)];
        // If shrinking removed nothing, both are the same run.
        runs.extend((shrunk.outcome.trace != recorded.trace).then_some(("as found", &recorded)));
        self.replay_and_report(&case, &failure, with_source(details, source), &runs)
    }

    /// Returns whether the report has the steps of threads even without an explanation.
    pub(super) fn shows_steps(&self, failure: &Failure) -> bool {
        self.is_ordinary() && matches!(failure.cause, Cause::Panic { .. })
    }

    fn is_ordinary(&self) -> bool {
        self.determinism.subject.is_ordinary()
    }

    /// Explains the failure of an ordinary test by the steps of its threads.
    fn source(&self, config: &SimConfig, failure: &Failure, limit: Option<&TimeLimit<'_>>) -> Source {
        // Ordinary tests are executables. The constant lets other builds generate no code for their explanation.
        if cfg!(feature = "executables") && (self.shows_steps(failure) || self.is_ordinary() && limit.is_some()) {
            source::find(self.determinism.runner, config, &failure.signature(), limit)
        } else {
            Source::default()
        }
    }

    /// Describes how a failure came about, with source locations. These are collected in a separate run, which is used
    /// only if its events are the same: collecting them allocates memory, which can change a run that depends on
    /// addresses.
    fn describe_causes(&self, config: &SimConfig, recorded: &RunOutcome, failure: &Failure) -> Details {
        let locating = with_source_lines(config, failure, recorded.executables.output_lines);
        let again = || self.determinism.runner.run_one(&locating, true, Padding::NONE);
        let again = failure.is_reproducible().then(again);
        let is_same = |again: &RunOutcome| super::confirm::has_same_events(again, recorded);
        // Another run that hangs in the same way still shows where tasks wait.
        let hangs =
            again.as_ref().filter(|again| failure.is_hang() || is_same(again)).and_then(|run| run.failure.clone());
        let mut located = again.filter(is_same);
        if let (Some(located), Some(heard)) = (located.as_mut().and_then(|l| l.recording.as_mut()), &recorded.recording)
        {
            located.copy_logs_from(heard);
        }
        let same = |found: &Failure| found.signature() == failure.signature();
        let located = located.as_ref().unwrap_or(recorded);
        let good_run = || failure.is_reproducible().then(|| self.good_run(config, located))?;
        let details = describe_causes(config, recorded, located, failure, describe_race(config, located), &good_run);
        Details { located: hangs.filter(same), ..details }
    }

    fn good_run(&self, config: &SimConfig, failing: &RunOutcome) -> Option<Arc<RunOutcome>> {
        let runner = self.determinism.runner;
        runner.judge.as_ref()?.good_run(
            runner,
            &SimConfig { log: self.logs.active_filter(), ..config.clone() },
            failing,
        )
    }

    /// Finds the suspect lines. The comparison has its own time limit, because its runs are slower.
    fn suspects(&self, case: &Case, shrunk: &Shrunk, first_run: Duration) -> Suspects {
        let DeterminismCheck { runner, subject, .. } = self.determinism;
        if !subject.is_instrumented() {
            return Suspects::default();
        }
        let limit = TimeLimit::start(&subject.path, self.explains.unwrap_or_default() * SUSPECTS_FACTOR, first_run);
        suspects::suspects(runner, shrunk, &case.config, &limit)
    }

    /// Returns the lines of NEAR: the description of the run and the command that replays it.
    fn near(&self, near: Near) -> Vec<String> {
        let subject = self.determinism.subject;
        let files = FileHashes::of(&near.files);
        let token = Token { trace: Some(near.trace), files, ..Token::of(&subject.id, &near.config) };
        near.lines.into_iter().chain([subject.command(&token)]).collect()
    }

    /// Returns the lines of SCOPE: the number of failures, and for each other kind its text and the command that replays
    /// it.
    fn scope(&self, scope: &Scope) -> String {
        let subject = self.determinism.subject;
        let lines = scope.others.iter().flat_map(|Other { count, first: (failure, config, trace, files) }| {
            let (trace, files) = (Some(*trace), FileHashes::of(files));
            let token = Token { trace, files, is_unexplained: true, ..Token::of(&subject.id, config) };
            let text = failure.to_string();
            let text = text.lines().next().unwrap_or_default();
            [format!("{count} with: {text}"), subject.command(&token)]
        });
        std::iter::once(scope.line.clone()).chain(lines).collect::<Vec<_>>().join("\n")
    }

    /// Reports a case that passed, but is nondeterministic or could not be repeated.
    pub(super) fn of_nondeterministic(&self, case: &Case, failure: Failure) -> Box<Failed> {
        self.report(case, failure, &Details::default(), &[])
    }

    /// Replays a failing case and reports it with the result of the replays.
    fn replay_and_report(
        &self,
        case: &Case,
        failure: &Failure,
        details: Details,
        runs: &[(&str, &RunOutcome)],
    ) -> Box<Failed> {
        let (failure, sound) = match self.confirm(case, failure, runs[0].1) {
            Ok(sound) => (details.located.as_ref().unwrap_or(failure).clone(), sound),
            Err(cause) => (Failure { cause, ..failure.clone() }, "no: the run does not replay, see WHAT".to_owned()),
        };
        self.report(case, failure, &Details { sound, ..details }, runs)
    }

    fn report(&self, case: &Case, failure: Failure, details: &Details, runs: &[(&str, &RunOutcome)]) -> Box<Failed> {
        let subject = self.determinism.subject;
        let usable = |hint: &String| if subject.is_standalone { without_rust_setting(hint) } else { hint }.to_owned();
        let [hints, start_up_hints] =
            [&details.hints, &details.start_up_hints].map(|it| it.iter().map(usable).collect());
        let mut why = details.why.clone();
        let compares = failure.is_reproducible() && (self.explains.is_some() || case.config.search.realism.is_some());
        if compares
            && runs.first().is_some_and(|(_, run)| passes_if_typical(self.determinism.runner, &case.config, run))
        {
            why.push(
                "this run passes with the realism `typical`, so the failure may depend on behaviour that is very rare on Linux".into(),
            );
        }
        // A passing run withdraws the new snapshot that the failing one has stored for review.
        if matches!(&failure.cause, Cause::Panic { message, .. } if message.starts_with(SNAPSHOT_MISMATCH)) {
            self.determinism.runner.run_one(&case.config, false, Padding::NONE);
        }
        let details = &Details { hints, start_up_hints, why, ..details.clone() };
        let trace = failure.is_reproducible().then_some(case.trace);
        let files = runs.first().map_or_default(|(_, run)| FileHashes::of(&run.executables.files));
        let pinnable = runs.first().filter(|_| trace.is_some() && !subject.package.is_empty());
        let situation = pinnable.map(|(_, run)| Situation::of(&case.config, run, &failure));
        let token = Token { trace, files, situation, ..Token::of(&subject.id, &case.config) };
        let (numbered, shard) = match self.cases {
            Cases::Numbered { total, shard, .. } => {
                (Some((case.number, *total)), (shard.count > 1).then_some((shard.index, shard.count)))
            }
            Cases::Given(_) => (None, None),
        };
        let mut noted: Vec<String> = self.warnings.iter().chain(&details.note).cloned().collect();
        if let Style::Dense(times) = case.config.search.style
            && runs.first().is_some_and(|(_, run)| run.has_drawn_faults())
        {
            // A token contains its rate, whatever the test declares.
            let advice =
                if numbered.is_some() && !subject.is_standalone { "; `search = \"seeds\"` turns that off" } else { "" };
            noted.push(format!("this seed generates up to {times} times as many faults as declared{advice}"));
        }
        if case.is_continuation {
            noted.push("this run continues another one, so its token replays it, but its seed does not".into());
        }
        let mut warnings = noted.clone();
        let pin = trace.filter(|_| self.pinned_at.is_none()).and_then(|_| subject.pin(&token)).unwrap_or_default();
        let text = FailureText {
            seed: case.found,
            pinned_at: self.pinned_at,
            case: numbered,
            shard,
            wall: self.wall,
            virtual_time: self.virtual_time,
            failure: &failure,
            details,
            budget: runs.first().and_then(|(_, run)| run.budget.as_deref()).unwrap_or_default(),
            replay: &subject.command(&token),
            pin: &pin,
            warnings: &noted,
            open: "",
        };
        let left = self.folder.map(|folder| {
            artifacts::write_failure_files(folder, subject, &case.config, (text.report(), details), runs)
        });
        let page = left.transpose().unwrap_or_else(|error| {
            warnings.push(error.to_string());
            None
        });
        let page = page.flatten();
        let open = page.as_deref().map_or_default(artifacts::shown);
        let report = FailureText { warnings: &warnings, open: &open, ..text }.report();
        // Under `cargo test`, the message of an assertion keeps its colours.
        let shown = if subject.is_standalone { crate::text::visible } else { crate::secrets::masked };
        let text = shown(&report.to_string());
        let (token, seed) = (token.to_string(), case.found);
        Box::new(Failed { case: case.number, seed, config: None, evidence: None, failure, token, report, text, page })
    }
}

/// Removes the call at the end of a hint, which the users of files and commands cannot make.
fn without_rust_setting(hint: &str) -> &str {
    hint.split_once("; `sim.").map_or(hint, |(general, _)| general)
}

/// Replaces the general parts of a report by those that the `source` has.
fn with_source(mut details: Details, Source { why, how, lanes }: Source) -> Details {
    // The general HOW shows the effects of the faults that the general WHY names.
    if !how.is_empty() && details.why.is_empty() {
        (details.how, details.last) = (how, vec![]);
    }
    if !why.is_empty() {
        details.race.clear();
    }
    Details { source: why, lanes, ..details }
}

/// Returns the settings of a run with its fault plan included, unless the plan follows from the seed and the profiles.
pub(super) fn with_explicit_plan(config: &SimConfig, recorded: &RunOutcome) -> SimConfig {
    settings_of_token(config).unwrap_or_else(|| with_faults(config, Some(recorded.plan.clone()), Style::AsIs))
}

/// Returns the settings with which a token repeats a run; `None` if they need the fault plan of its outcome.
pub(super) fn settings_of_token(config: &SimConfig) -> Option<SimConfig> {
    match &config.search.style {
        Style::Continued(..) => None,
        style => Some(with_faults(config, config.plan.clone(), style.clone())),
    }
}

fn with_faults(config: &SimConfig, plan: Option<Plan>, style: Style) -> SimConfig {
    let SearchOptions { redraws, keeps_start_up, disk, realism, must_pass, test, site, audit, only_flow, .. } =
        config.search.clone();
    let search = SearchOptions {
        style,
        redraws,
        keeps_start_up,
        disk,
        realism,
        must_pass,
        test,
        site,
        audit,
        only_flow,
        ..SearchOptions::default()
    };
    SimConfig { plan, search, ..config.clone() }
}

/// Returns the settings of a run that finds the source lines for the report of this failure.
pub(super) fn with_source_lines(config: &SimConfig, failure: &Failure, output_lines: u64) -> SimConfig {
    let lines = if failure.is_hang() { SourceLines::OfEventsAndWaits } else { SourceLines::OfEvents };
    SimConfig { search: SearchOptions { lines, output_lines, ..config.search.clone() }, ..config.clone() }
}

/// Lists the sites of the test's package and of its executables that no run reached.
pub(super) fn gaps(coverage: &Coverage, subject: &Subject) -> Vec<String> {
    let Ok(linked) = Catalogue::linked() else { return vec![] };
    let mut all: Vec<Gap> = subject.crates().iter().flat_map(|krate| coverage.gaps(&linked.of(krate))).collect();
    all.extend(coverage.gaps_of_executables());
    let more = all.len().saturating_sub(GAPS);
    let mut lines: Vec<String> = all.iter().take(GAPS).map(ToString::to_string).collect();
    if more > 0 {
        lines.push(format!("and {more} more"));
    }
    lines
}

#[cfg(test)]
mod tests {
    use super::*;
    use tumult_base::Time;
    use tumult_scenario::fault::OutcomeInternals as _;

    #[test]
    fn many_faults_that_were_never_due_are_only_counted() {
        let text = "f1 at 1s kill a\nf2 at 2s kill b\nf3 at 3s kill c\nf4 at 4s kill d\nf5 at 5s kill e\n";
        let plan: Plan = text.parse().unwrap();
        let mut faults: Vec<Outcome> = plan.iter().cloned().map(Outcome::planned).collect();
        faults[2].injected_at = Some(Time::from_nanos(7));
        assert_eq!(describe_faults(&faults).len(), 2);
        assert!(describe_faults(&faults)[0].starts_with("f3 "));
        assert_eq!(describe_faults(&faults)[1], "and 4 that were never due");
        faults[0].skipped = Some("it was down".into());
        let all: Vec<String> = faults.iter().map(ToString::to_string).collect();
        assert_eq!(describe_faults(&faults), all);
    }
}
