//! Finds the nearest run that passes, and where it first differs from the failing one.
//!
//! The candidates are the runs that were made to shrink the failure and to explain it. The nearest run has the fewest
//! changed decisions; among several, the one that follows the failing run for longest.

use super::changes::Changes;
use super::{Rerunner, progress};
use crate::report::RunView;
use crate::search::padding::Padding;
use crate::search::shrink::Shrunk;
use tumult_kernel::trace::{Kind, Record, Recording, TraceHash};
use tumult_scenario::sim::{RunOutcome, SimConfig};

/// Maximum number of candidates with equally few changes that are repeated to find the one that diverges last. The
/// latest tried runs are preferred, since those are nearest to a threshold.
const TRIED: usize = 16;

/// A passing run, as the report shows it.
#[derive(Debug)]
pub(in crate::search) struct Near {
    pub(in crate::search) lines: Vec<String>,
    pub(in crate::search) config: SimConfig,
    pub(in crate::search) trace: TraceHash,
    /// The paths of its executables and libraries.
    pub(in crate::search) files: Vec<String>,
}

/// Returns the nearest run that passes, or `None` if none is known or there is no time to repeat it.
pub(super) fn near(reruns: &Rerunner<'_>, shrunk: &Shrunk) -> Option<Near> {
    let failing = shrunk.outcome.recording.as_ref()?;
    let held = reruns.held.borrow();
    let mut nearest: Vec<(Changes, &SimConfig)> =
        held.iter().rev().filter_map(|config| Some((Changes::of(shrunk, config)?, config))).collect();
    let fewest = nearest.iter().map(|(changes, _)| changes.count).filter(|count| *count > 0).min()?;
    nearest.retain(|(changes, _)| changes.count == fewest);
    let mut best: Option<(Divergence, &Changes, &SimConfig, RunOutcome)> = None;
    for (changes, config) in nearest.iter().take(TRIED) {
        if reruns.is_out_of_time() {
            break;
        }
        let recorded = SimConfig { record: true, ..(*config).clone() };
        let outcome = reruns.limit.run(&progress, || reruns.runner.run_one(&recorded, true, Padding::NONE));
        // If the run does not pass a second time, it cannot be shown.
        let Some(recording) = outcome.recording.as_ref().filter(|_| outcome.failure.is_none()) else { continue };
        let divergence = divergence(failing, recording);
        if best.as_ref().is_none_or(|(latest, ..)| divergence.failing > latest.failing) {
            best = Some((divergence, changes, config, outcome));
        }
    }
    let (divergence, changes, config, outcome) = best?;
    let lines = lines(shrunk, &outcome, &divergence, changes);
    Some(Near { lines, config: config.clone(), trace: outcome.trace, files: outcome.executables.files })
}

/// The point at which two runs diverge: in each run, the index of the first event that the other lacks, or the number
/// of events if the run ends there.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Divergence {
    failing: usize,
    holding: usize,
}

/// Finds where two runs diverge. Faults and random draws are ignored: they are the changes themselves, and the reader
/// needs their first consequence.
fn divergence(failing: &Recording, holding: &Recording) -> Divergence {
    let skip_changes = |recording: &Recording, from: usize| {
        let is_change = |kind| matches!(kind, Kind::Fault | Kind::Overlay | Kind::Draw);
        let is_effect = |n: &usize| recording.get(*n).is_some_and(|r| !is_change(r.kind));
        (from..recording.len()).find(is_effect).unwrap_or(recording.len())
    };
    let mut at = Divergence { failing: skip_changes(failing, 0), holding: skip_changes(holding, 0) };
    while let (Some(this), Some(that)) = (failing.get(at.failing), holding.get(at.holding)) {
        if !is_same(&this, &that) {
            break;
        }
        at = Divergence {
            failing: skip_changes(failing, at.failing + 1),
            holding: skip_changes(holding, at.holding + 1),
        };
    }
    at
}

/// Returns whether an event is the same in both runs. Timer IDs are ignored, since they also count faults that become
/// due.
fn is_same(this: &Record<'_>, that: &Record<'_>) -> bool {
    let alike = (this.at, this.kind, this.b, this.bytes) == (that.at, that.kind, that.b, that.bytes);
    alike && (this.a == that.a || this.kind == Kind::Timer)
}

/// Returns the first event from `from` on that is meaningful to a reader: not the timer that fires, but the task that it
/// wakes.
fn first_meaningful(recording: &Recording, from: usize) -> usize {
    let quiet = |n: &usize| {
        recording.get(*n).is_some_and(|r| matches!(r.kind, Kind::Timer | Kind::Draw | Kind::Fault | Kind::Overlay))
    };
    (from..recording.len()).find(|n| !quiet(n)).unwrap_or(recording.len())
}

fn lines(shrunk: &Shrunk, holds: &RunOutcome, at: &Divergence, changes: &Changes) -> Vec<String> {
    let event = |outcome: &RunOutcome, n: usize| {
        let Some(recording) = &outcome.recording else { return (String::new(), String::new()) };
        let view = RunView { recording, names: &outcome.process_names };
        let at = recording.get(n).map_or(outcome.ended_at, |r| r.at);
        (at.to_string(), view.describe_with_process(n))
    };
    let next = |outcome: &RunOutcome, n: usize| outcome.recording.as_ref().map_or(n, |r| first_meaningful(r, n));
    let mut n = *at;
    let (this, that) = loop {
        n = Divergence { failing: next(&shrunk.outcome, n.failing), holding: next(holds, n.holding) };
        let both = (event(&shrunk.outcome, n.failing), event(holds, n.holding));
        let is_end = shrunk.outcome.recording.as_ref().is_none_or(|r| n.failing >= r.len());
        if both.0 != both.1 || is_end {
            break both;
        }
        // The difference is not visible here, such as the order of two timers, but it has consequences.
        n = Divergence { failing: n.failing + 1, holding: n.holding + 1 };
    };
    let time = this.0.chars().count().max(that.0.chars().count());
    let width = this.1.chars().count().max(that.1.chars().count());
    let row = |(at, what): &(String, String), which: &str| format!("  {at:>time$}  {what:<width$}   {which}");
    let changes = changes.words.join(" and ");
    vec![
        format!("passes {changes}; first difference at event {}:", n.failing + 1),
        row(&this, "failing run"),
        row(&that, "passing run"),
    ]
}

#[cfg(test)]
mod tests {
    use super::*;
    use tumult_base::Time;
    use tumult_kernel::trace::Trace;

    fn recording(events: &[(u64, Kind, u64)]) -> Recording {
        let mut trace = Trace::new(true);
        for (at, kind, a) in events {
            trace.note(Time::from_nanos(*at), *kind, *a, 0, &[]);
        }
        trace.take_recording().unwrap()
    }

    #[test]
    fn runs_diverge_at_the_consequence_of_a_fault() {
        let failing = [(1, Kind::Fault, 0), (2, Kind::Timer, 7), (3, Kind::Overlay, 0), (4, Kind::Send, 1)];
        let holding = [(2, Kind::Timer, 6), (4, Kind::Send, 1)];
        let of = |that: &[(u64, Kind, u64)]| divergence(&recording(&failing), &recording(that));
        assert_eq!(of(&holding), Divergence { failing: 4, holding: 2 }, "both end");
        assert_eq!(of(&holding[..1]), Divergence { failing: 3, holding: 1 }, "one ends");
        assert_eq!(of(&[(2, Kind::Timer, 6), (4, Kind::Send, 2)]), Divergence { failing: 3, holding: 1 });
        assert_eq!(of(&[(3, Kind::Timer, 7)]), Divergence { failing: 1, holding: 0 });
        assert_eq!(
            of(&[(2, Kind::Draw, 5), (2, Kind::Timer, 6), (4, Kind::Send, 1)]),
            Divergence { failing: 4, holding: 3 }
        );
        assert_eq!(first_meaningful(&recording(&failing), 0), 3);
        assert_eq!(first_meaningful(&recording(&failing), 4), 4, "the end");
    }
}
