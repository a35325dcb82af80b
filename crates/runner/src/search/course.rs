//! Describes the course of a failing run from its recording, without further runs.

use super::exhaust::describe_disturbances;
use crate::report::{Details, How, RunView, Traffic};
use tumult_base::VariedChoices as _;
use tumult_kernel::trace::{RecordingInternals as _, TraceHash};
use tumult_runtime::runtime::executables::ExecutablesOutcome;
use tumult_runtime::runtime::{Cause, Failure};
use tumult_scenario::sim::{RunHints, RunOutcome, SimConfig};

/// Number of events before the failure that a report shows.
const LAST: usize = 12;

/// Describes the switches of threads in a shrunk run. In other runs, most of them have nothing to do with the failure.
pub(super) fn describe_race(config: &SimConfig, run: &RunOutcome) -> Vec<String> {
    let recording = run.recording.as_ref().filter(|_| config.choices.allowed_hits().is_some());
    recording.map_or_else(Vec::new, |recording| RunView { recording, names: &run.process_names }.race())
}

/// Describes how a failure came about, from the recording of `located`. If the causes are unknown, returns the last
/// events before it instead. `race` has the lines of RACE, if the report has them.
pub(super) fn describe_causes(
    config: &SimConfig,
    recorded: &RunOutcome,
    located: &RunOutcome,
    failure: &Failure,
    race: Vec<String>,
) -> Details {
    let Some(recording) = located.recording.as_ref().or(recorded.recording.as_ref()) else { return Details::default() };
    let view = RunView { recording, names: &recorded.process_names };
    // A hung run has no meaningful failure time.
    let hung = matches!(failure.cause, Cause::Hung { .. });
    let How { lines: how, has_split_message } = if hung { How::default() } else { view.how(failure) };
    let until = if hung { recorded.ended_at } else { failure.at };
    let last_events = if race.is_empty() { RunView::last } else { RunView::last_of_race };
    let last = if how.is_empty() { last_events(&view, LAST, until) } else { vec![] };
    let best = if located.recording.is_some() { located } else { recorded };
    let ExecutablesOutcome { crashes, stuck, output, .. } = best.executables.clone();
    let mut cause = if recording.has_places() { view.crash_cause() } else { vec![] };
    let RunHints { causes: mut hints, start_up: start_up_hints } = best.hints(&config.choices, has_split_message);
    if fails_in_set_up(recorded) {
        hints.push("the test failed during setup, before anything was simulated".to_owned());
    }
    // No single event leads to a difference from another run.
    let is_of_comparison = !best.listing.races.explanation.is_empty()
        || best.listing.observations.findings.iter().any(|(found, defect)| defect.is_some() && found.process.is_none());
    let traffic = if cause.is_empty() && !is_of_comparison { Traffic::of(best) } else { None };
    let story = traffic.as_ref().and_then(Traffic::story).unwrap_or_default();
    let changes = traffic.map_or_default(|it| it.changes(&story));
    cause.extend(describe_disturbances(best));
    // These two say all that the single events would, without the work of the servers.
    let how = if cause.is_empty() || story.lines.is_empty() { how } else { vec![] };
    let (how, last) = if is_of_comparison { Default::default() } else { (how, last) };
    let needs_fault = !cause.is_empty() || story.has_difference && !story.faults.is_empty();
    Details {
        cause,
        crashes,
        stuck,
        output,
        hints,
        start_up_hints,
        needs_fault,
        race,
        how,
        story,
        changes,
        last,
        ..Details::default()
    }
}

/// Returns whether the test function has panicked before the first event of its run, for example because a server is not
/// installed. Unless it has drawn a workload, there is nothing to shrink or to explain.
pub(super) fn fails_in_set_up(run: &RunOutcome) -> bool {
    let has_panicked = matches!(run.failure, Some(Failure { cause: Cause::Panic { .. }, .. }));
    has_panicked && run.trace == TraceHash::default() && run.workloads.is_empty()
}
