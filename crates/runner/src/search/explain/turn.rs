//! Finds the event after which a run is lost: every run that shares its past up to this event fails, whatever is drawn
//! afterwards. The decisions of a shrunk run are fixed, so the alternative futures draw all of them again.

use super::{Rerunner, branches};
use crate::report::RunView;
use crate::search::shrink::Shrunk;

/// Number of alternative futures that decide whether a run is lost.
const FUTURES: usize = 16;
/// Number of alternative futures that measure the failure rate for the report.
const MEASURED_FUTURES: usize = 64;

/// Returns the line of TURN, or an empty string if the event is unknown.
pub(super) fn turn(reruns: &Rerunner<'_>, shrunk: &Shrunk) -> String {
    let (config, outcome) = (&shrunk.config, &shrunk.outcome);
    let Some(recording) = &outcome.recording else { return String::new() };
    let one = shrunk.time_per_run();
    let n = reruns.sample(FUTURES, one, 40);
    let failing = |event: u64, n: usize| reruns.failing(&branches(config, event, n));
    let lost = |event: u64| failing(event, n) == n;
    let said = reruns.sample(MEASURED_FUTURES, one, 4);
    let all = recording.len() as u64;
    if lost(0) {
        return format!("inevitable from the start: {n} of {n} runs fail with other random decisions");
    }
    // The run is lost at its end, where it has failed. In between, it may be lost and saved again several times; the
    // bisection finds one of these points.
    let (mut open, mut closed) = (0, all);
    while closed - open > 1 {
        if reruns.is_out_of_time() {
            return String::new();
        }
        let middle = u64::midpoint(open, closed);
        if lost(middle) { closed = middle } else { open = middle }
    }
    let view = RunView { recording, names: &outcome.process_names };
    let event = view.describe_with_process(closed as usize - 1);
    let (before, after) = (failing(open, said), failing(closed, said));
    if before * 4 > after * 3 {
        // The rate rises gradually, so chance has decided where the bisection ended.
        return format!(
            "no single event decides: {} of {said} runs fail with other random decisions",
            failing(0, said)
        );
    }
    format!(
        "inevitable after event {closed} ({event}): of runs that branch off before it {before} of {said} fail, after \
         it {after} of {said}"
    )
}
