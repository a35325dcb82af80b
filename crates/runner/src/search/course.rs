//! Describes the course of a failing run from its recording, and from that of a good run.

use std::sync::Arc;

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
/// events before it instead. `race` has the lines of RACE, if the report has them. `good_run` makes the reference of a story.
pub(super) fn describe_causes(
    config: &SimConfig,
    recorded: &RunOutcome,
    located: &RunOutcome,
    failure: &Failure,
    race: Vec<String>,
    good_run: &dyn Fn() -> Option<Arc<RunOutcome>>,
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
    let is_of_comparison = best.listing.races.script.is_some()
        || best.listing.observations.findings.iter().any(|(found, defect)| defect.is_some() && found.process.is_none());
    let (story, story_events) = Traffic::of(best).and_then(|traffic| traffic.story(good_run)).unwrap_or_default();
    for future in best.listing.suspensions.iter().filter(|future| future.is_cancelled) {
        let process = view.name(future.process);
        cause.push(format!("dropped a future of {process} at the point `{}`", future.point));
        cause.extend(future.lines.iter().map(|line| format!("at      {line}")));
    }
    let (how, last) = if is_of_comparison { Default::default() } else { (how, last) };
    let needs_fault =
        !cause.is_empty() || best.listing.disturbed.is_some() || story.reference.is_some() && story.has_difference();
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
        story_events,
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
