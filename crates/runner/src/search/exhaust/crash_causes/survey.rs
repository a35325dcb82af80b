//! The crash points of one run with the files that it changes, and the states of these points.

use std::collections::{BTreeMap, BTreeSet};

use super::super::crash_points::with_fault;
use crate::report::{FileChange, RunView};
use tumult_base::{OrderBy, Time};
use tumult_kernel::disk::{Action, CrashPoint, Lost, PendingOperation, merged};
use tumult_scenario::fault::What;
use tumult_scenario::sim::{RunOutcome, SimConfig};

/// The index of a point, and the parts that are lost there.
pub(super) type State = (usize, Lost);

/// Operations that one repair covers, such as a sync in the code that each commit runs.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Subject {
    /// The [`pattern`] of the last path of the file.
    file: String,
    is_of_name: bool,
}

/// The lost parts of one operation. Their numbers count from its first part, so they apply to each point.
#[derive(Clone, Debug)]
pub(super) struct Loss {
    event: u32,
    parts: Vec<u32>,
}

#[derive(Debug)]
struct Operation {
    at: Time,
    change: FileChange,
    subject: Subject,
}

/// The results of a run that has collected its crash points.
#[derive(Debug)]
pub(super) struct Survey {
    /// The settings of the run.
    pub(super) config: SimConfig,
    /// The points in the order of their time.
    pub(super) points: Vec<CrashPoint>,
    pub(super) process_names: Vec<String>,
    /// The changes by their events.
    changes: BTreeMap<u32, Operation>,
}

impl Survey {
    /// Takes the points after `start` from a recorded run.
    pub(super) fn new(config: SimConfig, run: &mut RunOutcome, start: Time) -> Self {
        let mut points = run.crash_points.take().unwrap_or_default().points;
        points.retain(|point| point.moment.time().is_none_or(|at| at > start));
        let (recording, process_names) = (run.recording.take().unwrap_or_default(), run.process_names.clone());
        let view = RunView { recording: &recording, names: &process_names };
        // The name of a temporary file is often random, unlike the one that it gets.
        let (mut changes, mut last_names) = (BTreeMap::new(), BTreeMap::<String, String>::new());
        for event in (0..recording.len()).rev() {
            let succeeded = recording.get(event).filter(|r| r.b >> 63 == 0);
            let Some((r, change)) = succeeded.zip(view.file_change(event)) else { continue };
            let last_name = last_names.get(&change.path).unwrap_or(&change.path).clone();
            let subject = Subject { file: pattern(&last_name), is_of_name: change.is_of_name };
            last_names.extend(change.former.clone().map(|former| (former, last_name)));
            changes.insert(event as u32, Operation { at: r.at, change, subject });
        }
        Self { config, points, process_names, changes }
    }

    /// Returns the settings of the run that loses these parts at a point.
    pub(super) fn config_of(&self, point: usize, lost: Lost) -> SimConfig {
        let CrashPoint { process, moment, .. } = self.points[point];
        let process = &self.process_names[process as usize];
        with_fault(&self.config, (process, moment), What::PowerCycle(process.clone(), lost), None)
    }

    /// Returns the subject of the operation that a point precedes, and whether that is a sync.
    pub(super) fn next_operation(&self, point: usize) -> Option<(&Subject, bool)> {
        let at = self.points[point].moment.time()?;
        let next = self.changes.values().find(|it| it.at == at)?;
        Some((&next.subject, matches!(next.change.action, Action::Sync | Action::SyncDir)))
    }

    /// Returns the subject of the last operation before a point.
    pub(super) fn last_operation(&self, point: usize) -> Option<&Subject> {
        let at = self.points[point].moment.time().unwrap_or(Time::MAX);
        self.changes.values().rfind(|it| it.at < at).map(|it| &it.subject)
    }

    pub(super) fn subject_of(&self, loss: &Loss) -> Option<&Subject> {
        self.changes.get(&loss.event).map(|it| &it.subject)
    }

    /// Adds the names that a journal loses with these `losses`, and puts the latest first. Shrinking then finds the one
    /// that matters.
    pub(super) fn with_later_names(&self, point: usize, mut losses: Vec<Loss>) -> Vec<Loss> {
        let pending = &self.points[point].pending;
        let is_lost = |of: &&PendingOperation| losses.iter().any(|loss| loss.event == of.event);
        let cut = pending.operations.iter().filter(is_lost).filter(|of| of.sectors == 0).map(|of| of.event).min();
        let is_later = |of: &&PendingOperation| of.names > 0 && cut.is_some_and(|cut| of.event > cut) && !is_lost(of);
        let later = pending.operations.iter().filter(|of| pending.has_ordered_names && is_later(of));
        let later: Vec<Loss> = later.map(|of| Loss { event: of.event, parts: vec![0] }).collect();
        losses.extend(later);
        losses.order_by(|loss| std::cmp::Reverse(loss.event));
        losses
    }

    /// Splits a state into its operations.
    pub(super) fn losses(&self, point: usize, lost: &Lost) -> Vec<Loss> {
        let pending = &self.points[point].pending;
        let mut operations = pending.numbered();
        let loss = |parts: Vec<u32>| {
            let (of, all) =
                operations.find(|(_, all)| all.contains(&parts[0])).expect("both lists have the same order");
            Loss { event: of.event, parts: parts.iter().map(|part| part - all.start).collect() }
        };
        pending.by_operation(lost).into_iter().map(loss).collect()
    }

    /// Returns the state of a point with these losses; `None` unless all their operations are pending there.
    pub(super) fn state(&self, point: usize, losses: &[Loss]) -> Option<Lost> {
        let pending: BTreeMap<_, _> = self.points[point].pending.numbered().map(|(of, all)| (of.event, all)).collect();
        let mut parts = vec![];
        for loss in losses {
            let all = pending.get(&loss.event)?;
            parts.extend(loss.parts.iter().map(|part| all.start + part).filter(|part| all.contains(part)));
        }
        Some(merged(parts.into_iter().map(|part| part..part + 1)))
    }

    /// Returns a state without the losses that syncs of these subjects would prevent.
    pub(super) fn repaired(&self, point: usize, lost: Lost, subjects: &BTreeSet<Subject>) -> Lost {
        let pending = &self.points[point].pending;
        let change = |of: &PendingOperation| self.changes.get(&of.event);
        let synced: Vec<(u32, &Operation)> = (pending.operations.iter())
            .filter_map(|of| Some((of.event, change(of).filter(|it| subjects.contains(&it.subject))?)))
            .collect();
        if synced.is_empty() {
            return lost;
        }
        // The loss of an earlier entry of the journal, or of the same folder, would take a synced name with it.
        let is_needed = |of: &PendingOperation, (event, later): &(u32, &Operation)| {
            let is_entry = of.sectors == 0 && later.change.is_of_name && of.event < *event;
            let is_beside = || change(of).is_some_and(|it| it.change.folder() == later.change.folder());
            of.event == *event || is_entry && (pending.has_ordered_names || is_beside())
        };
        let kept = pending.operations.iter().filter(|of| synced.iter().any(|later| is_needed(of, later)));
        let kept: BTreeSet<u32> = kept.map(|of| of.event).collect();
        let mut losses = self.losses(point, &lost);
        losses.retain(|loss| !kept.contains(&loss.event));
        self.state(point, &losses).expect("they are pending at their own point")
    }
}

/// Replaces the numbers and the hashes in a path, so that the segments of a log or the objects of a store are equal.
fn pattern(path: &str) -> String {
    let is_variable = |word: &str| {
        word.contains(|c: char| c.is_ascii_digit()) || word.len() == 2 && word.chars().all(|c| c.is_ascii_hexdigit())
    };
    let words = path.split(|c: char| !c.is_alphanumeric());
    words.map(|word| if is_variable(word) { "*" } else { word }).collect::<Vec<_>>().join("/")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paths_are_equal_if_they_differ_only_in_numbers_and_hashes() {
        assert_eq!(pattern("/objects/fa/3e9c01"), pattern("/objects/0b/d2ffe7"));
        assert_eq!(pattern("/wal/000001.log"), pattern("/wal/000002.log"));
        assert_ne!(pattern("/wal/000001.log"), pattern("/wal/000001.sst"));
        assert_ne!(pattern("/.git/index"), pattern("/.git/HEAD"));
    }
}
