//! The result of a search of causes: it confirms each of them, and lists them in one report.

use std::io::Write as _;
use std::sync::Arc;
use std::time::Instant;

use super::{CAUSES_MAX, CauseOptions, CauseSearch, Stop};
use crate::search::builder::Search;
use crate::search::confirm::Replays;
use crate::search::found::{Failed, Found};
use crate::search::result_files::Extras;
use crate::search::seeds::Cases;
use crate::search::session::Session;
use crate::search::subject::{Subject, TestDecl};
use crate::search::token::Token;
use crate::search::{TestKind, announce, artifacts};
use crate::sections::{Label, Report};
use crate::text::visible;
use tumult_base::judge::{Obligation, Severity};
use tumult_base::{Seed, Time};
use tumult_runtime::runtime::{Cause, Failure};
use tumult_scenario::sim::Sim;

/// Runs the search of `tumult crash` with up to `states` states at each point, or the replay that the environment asks for.
/// Prints the result, and returns whether it has passed; `None` if its time has not sufficed.
///
/// # Errors
/// Returns the message if the search cannot begin, or its result cannot be written.
pub fn search_causes(
    decl: &'static TestDecl,
    states: u32,
    options: CauseOptions,
    test: &(dyn Fn(&mut Sim) + Sync),
) -> Result<Option<bool>, String> {
    let mut subject = Subject::of(decl);
    subject.is_standalone = true;
    let session = Session::begin(subject.clone(), decl, TestKind::Test, None, None);
    let mut search = Search::for_test(subject, decl, &session.env).map_err(|error| error.to_string())?;
    if !search.replays {
        search = Search { causes: Some(options), ..search.crash_states(states) };
    }
    let mut found = search.run(test);
    let judgement = session.judge_search(&mut found);
    let is_decided = judgement.reason().is_none_or(|reason| reason.severity != Severity::Inconclusive);
    let has_passed = is_decided.then_some(judgement.passes);
    let mut summary = session.summary(&found, None, judgement.passes);
    summary.signature = summary.signature.or((!is_decided).then(|| session.signature("the search is incomplete")));
    let extras = Extras::judged(&found.ledger, &judgement, found.failed.is_some());
    let written =
        session.write_results(&summary, &Extras { failure: found.sections(), counts_runs: true, ..extras }, None);
    if let Some(message) = found.failure().and_then(why_not_started) {
        return Err(message.to_owned());
    }
    announce::warn(decl.name, &judgement);
    if let Some(extent) = found.crash_states {
        found.notes.push(format!("{}: {extent}", if judgement.passes { "passed" } else { "failed by a warning" }));
    }
    let notes = found.notes.iter().map(|note| visible(note) + "\n");
    let text: String = found.report().map(str::to_owned).into_iter().chain(notes).collect();
    // A replay may print its trace to standard output. Output is best effort, as the exit status has the verdict.
    let mut stream: Box<dyn std::io::Write> =
        if search.replays { Box::new(std::io::stderr()) } else { Box::new(std::io::stdout()) };
    _ = stream.write_all(text.as_bytes());
    written.map(|()| has_passed).map_err(|error| error.to_string())
}

/// Returns the message of a failure that says nothing about the executable, for example if the system forbids tracing.
pub fn why_not_started(failure: &Failure) -> Option<&str> {
    match &failure.cause {
        Cause::Setup { message } => Some(message),
        // Only the simulator panics in a process or before the run. The caller reports a panic of a test without a process.
        Cause::Panic { message, .. } if failure.process.is_some() || failure.at == Time::ZERO => Some(message),
        _ => None,
    }
}

impl CauseSearch<'_> {
    pub(super) fn conclude(self, seed: Seed, stop: Option<Stop>, begun: Instant) -> Found {
        let Self { search, runner, passed, causes, extent, finished, .. } = self;
        let (runner, runs) = (runner.without_deadline(), (passed.len() + causes.len()) as u64);
        let one = Search { cases: Cases::Given(vec![seed]), explains: None, confirms: Replays::One, ..search.clone() };
        // The list follows soon, so the progress needs no line for the first cause.
        let one = Search { state: Arc::default(), ..one };
        let mut failures = causes.iter().filter_map(|digest| digest.failure.as_deref());
        if let Some(failure) = failures.next().filter(|failure| why_not_started(failure).is_some()).cloned() {
            let (token, report, text) = (String::new(), Report::default(), failure.to_string());
            let failed =
                Failed { case: 0, seed, config: None, evidence: None, failure, token, report, text, page: None };
            return Found { failed: Some(Box::new(failed)), ..Found::nothing() };
        }
        let mut causes = (0..).zip(causes.into_iter().take(CAUSES_MAX));
        let Some(first) = causes.next() else {
            let mut found = one.conclude(&runner, &passed, None, begun.elapsed());
            found.ledger = std::mem::take(&mut search.state.ledger());
            // A run that passed may turn out to be nondeterministic. Then nothing is known.
            if stop.is_some() && found.failure().is_none() {
                let why = match stop {
                    Some(Stop::LongRun) if passed.is_empty() => "the run without a power loss has not ended; ",
                    Some(Stop::LongRun) => "after a fault, the check has not ended, and may wait forever; ",
                    _ => "",
                };
                let note = format!(
                    "incomplete: no counterexample in {finished} of {} states; {why}allow more time",
                    extent.states
                );
                found.ledger.miss(Obligation::Search, "", &|| note.clone());
                found.notes.push(note);
            }
            return Found { crash_states: (stop.is_none() && found.failure().is_none()).then_some(extent), ..found };
        };
        let mut found = Found { runs, ..one.conclude(&runner, &[first], None, begun.elapsed()) };
        // All runs have one seed, and so would share their page.
        let others = Search { folder: None, ..one };
        let others: Vec<_> =
            causes.filter_map(|it| others.conclude(&runner, &[it], None, begun.elapsed()).failed).collect();
        let Some(first) = found.failed.as_mut().filter(|_| !passed.is_empty()) else { return found };
        let all: Vec<&Failed> = [&**first].into_iter().chain(others.iter().map(|it| &**it)).collect();
        let count = if all.len() == 1 { "1 cause".to_owned() } else { format!("{} causes", all.len()) };
        let more = match stop {
            None => "",
            Some(Stop::Time | Stop::LongRun) => "; there may be more, so allow more time, or fix these",
            Some(Stop::ManyCauses | Stop::Failure) => "; there may be more, so fix these and search again",
        };
        let list: String = (1..).zip(&all).map(|(n, failed)| entry(search, (n, all.len()), failed)).collect();
        first.text = visible(&list);
        found.notes.push(format!("failed: {count} at {} crash points{more}", extent.points));
        found
    }
}

/// Describes the `n`th cause. Paths are relative to the working directory, but not in its command.
fn entry(search: &Search, (n, count): (usize, usize), failed: &Failed) -> String {
    let folder = format!("{}/", search.subject.manifest_dir.display());
    let relative = |text: &str| {
        let text = text.replace(&format!(" {folder}"), " ");
        text.replace(&format!("of the directory {}\n", folder.trim_end_matches('/')), "of the current directory\n")
    };
    let what = match &failed.failure.cause {
        Cause::Violation { what, .. } => what.clone(),
        _ => failed.failure.to_string(),
    };
    let token: Token = failed.token.parse().expect("this search has made it");
    let cause = failed.report.section(Label::Cause).map_or_default(|section| section.lines.join("\n"));
    let mut short = Report::default();
    short.add(Label::What, &what, "  ");
    short.add(Label::Cause, &relative(&(cause + "\n")), "");
    short.add(Label::Replay, &search.subject.command(&token), "");
    short.add(Label::Open, &failed.page.as_deref().map_or_default(artifacts::shown), "");
    format!("cause {n} of {count}\n{short}\n")
}
