//! Explains how a failure came about: the events that led to it, in a few lines in chronological order.

mod crash;
mod faults;
mod line;
mod logs;
mod operations;
mod slice;

use super::RunView;
use super::packet::Packet;
pub(crate) use crash::FileChange;
use line::Line;
use slice::{Slice, is_meaningful};
use tumult_base::OrderBy;
use tumult_base::collections::HashMap;
use tumult_kernel::trace::{Kind, RecordInternals as _};
use tumult_kernel::world::ProcessEvent;
use tumult_runtime::net::DropReason;
use tumult_runtime::runtime::{Cause, Failure};

/// Numbers of disk operations in the trace.
const WRITE: u32 = 2;
const SYNC: u32 = 4;
/// Maximum number of lines, without `tracing` events.
const LINES_MAX: usize = 14;
/// Up to this many messages that links have lost are all shown.
const LOST_MAX: usize = 3;
/// This many closed connections are shown even if other messages are closer to the failure.
const CLOSED_MAX: usize = 2;
/// Maximum number of blocked tasks that are explained.
const BLOCKED_MAX: usize = 4;
/// A failure counts as a late discovery if this many meaningful events lie between the damage and its own causes.
const LATE_FROM: usize = 60;
/// Number of lines for a late discovery, and for the causes of the first panic that was caught.
const BRIEF: usize = 4;

/// The explanation of a failure.
#[derive(Debug, Default)]
pub(crate) struct How {
    /// One line for each event; none if no event led to the failure.
    pub(crate) lines: Vec<String>,
    /// Whether one of its messages arrived in two pieces.
    pub(crate) has_split_message: bool,
}

impl RunView<'_> {
    /// Explains how the failure of this run came about.
    pub(crate) fn how(&self, failure: &Failure) -> How {
        let roots = self.roots();
        let Some(end) = roots.iter().copied().max() else { return How::default() };
        let slice = Slice::of(self.recording, &roots, 2 * LINES_MAX);
        let by_faults = self.by_faults(&slice, end);
        let caught = self.caught_panics();
        let mut chosen: Vec<usize> = by_faults.entries().iter().map(|(event, _)| *event).collect();
        let interrupted: Vec<usize> = chosen.iter().filter_map(|event| self.interrupted_by(*event)).collect();
        chosen.extend(&interrupted);
        chosen.extend(self.lost_by_links());
        chosen.extend(self.contradicting_operations(end));

        let mut causes: Vec<usize> = slice.meaningful.iter().map(|(_, event)| *event).collect();
        let start_up = self.start_up_before_faults();
        let is_said =
            |event: usize| self.recording.get(event).is_some_and(|r| matches!(r.kind, Kind::Output | Kind::Note));
        causes.retain(|event| !(start_up.contains(event) && is_said(*event)));
        let damage = self.last_effect_of_faults(end).max(caught.last().map(|line| line.event));
        let mut logs_from = 0;
        if let Some(damage) = damage.filter(|damage| self.is_discovered_late(&causes, *damage)) {
            let discovery: Vec<usize> = causes.iter().copied().filter(|event| *event > damage).take(BRIEF).collect();
            causes.retain(|event| *event <= damage || discovery.contains(event));
            logs_from = discovery.iter().copied().min().unwrap_or(end);
            if let Some(first) = caught.first() {
                let before = Slice::of(self.recording, &[first.event], BRIEF);
                causes.extend(before.meaningful.iter().map(|(_, event)| *event));
            }
        }
        let closes = |n: &usize| Packet::of(self.recording, *n).is_some_and(Packet::closes);
        chosen.extend(causes.iter().copied().filter(closes).take(CLOSED_MAX));
        chosen.order();
        chosen.dedup();
        // Many effects of faults must not displace the failure itself.
        let most = LINES_MAX.max(chosen.len() + BRIEF);
        for event in causes {
            if let (Err(at), true) = (chosen.binary_search(&event), chosen.len() < most) {
                chosen.insert(at, event);
            }
        }

        let has_split_message = chosen.iter().any(|n| Packet::of(self.recording, *n).is_some_and(|p| p.is_split));
        let line = |event: usize| {
            let line = Line { more: by_faults.get(&event).copied().unwrap_or(0), ..self.event_line(event) };
            if interrupted.contains(&event) && line.outcome.is_empty() {
                return Line { outcome: "the last change before the kill".into(), ..line };
            }
            if event == end { self.with_returned_error(line, failure) } else { line }
        };
        let mut lines: Vec<Line> = chosen.into_iter().map(line).collect();
        lines.extend(self.logs_in_slice(&slice, logs_from..=end));
        lines.extend(caught);
        lines.order_by(|line| (line.at, line.event));
        How { lines: line::render(&merged(lines)), has_split_message }
    }

    /// Returns whether the failure only discovers the `damage`, long after it, as a final check does. Its direct `causes`
    /// are then the ordinary work at the end of the run.
    fn is_discovered_late(&self, causes: &[usize], damage: usize) -> bool {
        let kind = |place: usize| Some(self.recording.get(*causes.get(place)?)?.kind);
        // An invariant is checked after each update, so it discovers nothing late.
        if (kind(0), kind(1)) == (Some(Kind::Violation), Some(Kind::Observe)) {
            return false;
        }
        let first = causes.iter().copied().take(LINES_MAX).filter(|event| *event > damage).min().unwrap_or(damage);
        (damage..first).filter(|event| is_meaningful(self.recording, *event)).nth(LATE_FROM).is_some()
    }

    /// Corrects the line of a process that has finished with the error that failed the run.
    fn with_returned_error(&self, line: Line, failure: &Failure) -> Line {
        let finishes = self.recording.get(line.event).filter(|r| ProcessEvent::Finished.matches(r));
        match (&failure.cause, finishes) {
            (Cause::Error { .. }, Some(r)) => {
                Line { what: format!("{} returns", self.name(r.a_high())), outcome: "** error **".into(), ..line }
            }
            _ => line,
        }
    }

    /// Returns the messages that links have lost, if they are few. A shrunk run loses only those that the failure needs,
    /// and no chain of causes leads from a failure to a message that never arrived.
    fn lost_by_links(&self) -> Vec<usize> {
        let drops = self.recording.iter().enumerate().filter(|(_, r)| r.kind == Kind::Drop);
        let lost = drops.filter(|(n, r)| r.packet().0 == DropReason::Lost as u64 && self.fault_of(*n).is_none());
        let lost: Vec<usize> = lost.map(|(n, _)| n).take(LOST_MAX + 1).collect();
        if lost.len() <= LOST_MAX { lost } else { vec![] }
    }

    /// Returns the events at which the run failed: the first violation, the last panic, or the last steps of the tasks
    /// that wait forever.
    fn roots(&self) -> Vec<usize> {
        let all = || (0..self.recording.len()).filter_map(|n| Some((n, self.recording.get(n)?)));
        let of = |kind| all().filter(move |(_, r)| r.kind == kind).map(|(n, _)| n);
        if let Some(first) = of(Kind::Violation).next() {
            return vec![first];
        }
        if let Some(last) = of(Kind::Panic).next_back() {
            return vec![last];
        }
        // The run ends when a process returns an error.
        let ends = |(_, r): &(usize, tumult_kernel::trace::Record<'_>)| matches!(r.kind, Kind::End | Kind::Process);
        if let Some((end, _)) = all().next_back().filter(ends) {
            return vec![end];
        }
        // The last poll of each task that has not ended.
        let mut last: HashMap<u64, u64> = HashMap::default();
        for (n, r) in all() {
            match r.kind {
                Kind::Poll => drop(last.insert(r.a, n as u64)),
                Kind::End => drop(last.swap_remove(&r.a)),
                _ => {}
            }
        }
        let mut roots: Vec<usize> = last.values().map(|n| *n as usize).collect();
        roots.order();
        roots.reverse();
        roots.truncate(BLOCKED_MAX);
        roots
    }
}

/// Merges consecutive lines that are alike into one with a count.
fn merged(lines: Vec<Line>) -> Vec<Line> {
    let mut merged: Vec<Line> = vec![];
    for line in lines {
        match merged.last_mut() {
            // The second piece of a segment.
            Some(last)
                if last.is_in_pieces() && line.is_in_pieces() && (last.at, &last.what) == (line.at, &line.what) => {}
            Some(last) if last.is_like(&line) => last.more += 1 + line.more,
            _ => merged.push(line),
        }
    }
    merged
}
