//! Finds the event after which a run is lost: every run that shares its past up to this event fails, whatever is drawn
//! afterwards. The decisions of a shrunk run are fixed, so the alternative futures draw all of them again.

use super::{Rerunner, branches};
use crate::report::RunView;
use crate::search::shrink::Shrunk;

/// Number of alternative futures that decide whether a run is lost.
const FUTURES: usize = 16;
/// Number of alternative futures that measure the failure rate for the report.
const MEASURED_FUTURES: usize = 64;
/// Minimum number of futures from which a conclusion is drawn.
const FUTURES_MIN: usize = 8;

/// Returns the line of TURN, or `None` if the time does not suffice to find the event.
pub(super) fn turn(reruns: &Rerunner<'_>, shrunk: &Shrunk) -> Option<String> {
    let (config, outcome) = (&shrunk.config, &shrunk.outcome);
    let recording = outcome.recording.as_ref()?;
    let n = reruns.sample(FUTURES_MIN, FUTURES, 40);
    let failing = |event: u64, n: usize| {
        // Runs that cannot reach a conclusion would only take the time of the other measurements.
        let fit = reruns.limit.allows(n.div_ceil(reruns.runner.jobs) as u32);
        let rate = fit.then(|| reruns.failing(&branches(config, event, n)))?;
        (rate.runs == n).then_some(rate.failing)
    };
    let lost = |event: u64| failing(event, n).map(|failing| failing == n);
    let said = reruns.sample(FUTURES_MIN, MEASURED_FUTURES, 4);
    // The run is lost at its end, where it has failed. In between, it may be lost and saved again several times; the
    // bisection finds one of these points. It prefers one after the start-up of executables, where runs have snapshots.
    let (mut open, mut closed) = (outcome.executables.first_event, recording.len() as u64);
    while lost(open)? {
        if open == 0 {
            return Some(format!("inevitable from the start: {n} of {n} runs fail with other random decisions"));
        }
        (open, closed) = (0, open);
    }
    while closed - open > 1 {
        let middle = u64::midpoint(open, closed);
        if lost(middle)? { closed = middle } else { open = middle }
    }
    let view = RunView { recording, names: &outcome.process_names };
    let event = view.describe_with_process(closed as usize - 1);
    let (before, after) = (failing(open, said)?, failing(closed, said)?);
    if before * 4 > after * 3 {
        // The rate rises gradually, so chance has decided where the bisection ended.
        let failing = failing(0, said)?;
        return Some(format!("no single event decides: {failing} of {said} runs fail with other random decisions"));
    }
    Some(format!(
        "inevitable after event {closed} ({event}): of runs that branch off before it {before} of {said} fail, after \
         it {after} of {said}"
    ))
}
