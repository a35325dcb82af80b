//! Numbers the pending parts of a disk, so that a power loss can lose exactly the chosen ones.
//!
//! A part is what survives or is lost as a whole: one sector of a write, one step of a file's length, or one change of a
//! name. The numbers begin at 1. They follow the files, and in each file its operations; the names come last.

use std::ops::{Range, RangeInclusive};

use serde::{Deserialize, Serialize};

use super::content::{Change, Dirty};
use super::memory::Memory;
use super::nodes::{Kind, NodeId};
use super::survivors::Fates;
use super::{Disk, DiskModel, Lost};
use tumult_base::{OrderBy, Time};

/// The pending parts of a disk.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PendingParts {
    /// The operations, in the order of the numbers of their parts.
    pub operations: Vec<PendingOperation>,
    /// The states that a search tries.
    pub states: Vec<Lost>,
    /// Whether the model of the disk allows no others.
    pub has_all_states: bool,
    /// Whether the disk has made changes durable only to bound its memory.
    pub has_dropped_history: bool,
    /// Whether the loss of a name also loses all later ones.
    pub has_ordered_names: bool,
    /// The time of the latest of the operations that rename, remove or shorten a file.
    pub last_rewrite: Option<Time>,
}

impl PendingParts {
    /// Splits the lost parts of a state into a list for each operation that has any.
    pub fn by_operation(&self, lost: &Lost) -> Vec<Vec<u32>> {
        let mut parts = lost.iter().cloned().flatten().peekable();
        let of = |(_, all): (_, Range<u32>)| std::iter::from_fn(|| parts.next_if(|part| *part < all.end)).collect();
        self.numbered().map(of).filter(|parts: &Vec<u32>| !parts.is_empty()).collect()
    }

    /// Returns the time of the earliest operation of which a state loses a part.
    pub fn first_loss(&self, lost: &Lost) -> Option<Time> {
        let is_hit =
            |parts: &Range<u32>| lost.iter().any(|some| *some.start() < parts.end && parts.start <= *some.end());
        self.numbered().filter(|(_, parts)| is_hit(parts)).map(|(operation, _)| operation.at).min()
    }

    /// Returns each operation with the numbers of its parts.
    pub fn numbered(&self) -> impl Iterator<Item = (PendingOperation, Range<u32>)> {
        self.operations.iter().scan(1, |next, operation| {
            let first = std::mem::replace(next, *next + operation.sectors + operation.lengths + operation.names);
            Some((*operation, first..*next))
        })
    }
}

/// The numbers of parts of an operation, in the order in which they are numbered.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PendingOperation {
    /// The written sectors.
    pub sectors: u32,
    /// The steps of the length.
    pub lengths: u32,
    /// 1 for a creation, rename or removal.
    pub names: u32,
    /// The trace event of the operation.
    pub event: u32,
    /// Its time.
    pub at: Time,
}

/// A pending operation with the numbers of its parts.
pub(super) struct Operation<'a> {
    pub(super) sectors: Range<u32>,
    pub(super) lengths: Range<u32>,
    pub(super) names: Range<u32>,
    pub(super) event: u32,
    at: Time,
    /// The number of earlier entries in the journal of ext4.
    pub(super) position: u64,
    /// `None` for the change of a name.
    pub(super) edit: Option<Edit<'a>>,
}

/// One of the pending changes of a file.
#[derive(Clone, Copy)]
pub(super) struct Edit<'a> {
    pub(super) file: NodeId,
    pub(super) dirty: &'a Dirty,
    pub(super) index: usize,
}

impl Operation<'_> {
    pub(super) const fn all(&self) -> Range<u32> {
        self.sectors.start..self.names.end
    }

    pub(super) fn file(&self) -> Option<NodeId> {
        self.edit.map(|edit| edit.file)
    }

    /// Returns whether it is an entry of the journal, and no write.
    pub(super) fn is_entry(&self) -> bool {
        self.edit.is_none_or(|edit| edit.change().written.is_none())
    }

    pub(super) fn summary(&self) -> PendingOperation {
        let [sectors, lengths, names] = [&self.sectors, &self.lengths, &self.names].map(|parts| parts.len() as u32);
        PendingOperation { sectors, lengths, names, event: self.event, at: self.at }
    }
}

impl<'a> Edit<'a> {
    pub(super) fn change(self) -> &'a Change {
        &self.dirty.changes[self.index]
    }

    /// Returns the written sectors that are still pending.
    pub(super) fn sectors(self) -> impl Iterator<Item = u64> {
        self.change().sectors().filter(move |sector| self.dirty.is_pending(*sector, self.index))
    }

    /// Returns the number of these, and that of the pending steps of the length.
    fn counts(self) -> [usize; 2] {
        let change = self.change();
        let sectors = if self.dirty.synced.is_empty() { change.sectors().count() } else { self.sectors().count() };
        let resizes = change.len_before != change.len_after && self.index >= self.dirty.len_synced;
        [sectors, if resizes { change.lengths().size_hint().0 } else { 0 }]
    }
}

/// Fates that a function decides part by part.
struct ByPart<F>(F);

impl<F: FnMut() -> bool> Fates for ByPart<F> {
    fn begin(&mut self, _: u64) {}

    fn keeps_sector(&mut self, _: u64) -> bool {
        self.0()
    }

    fn length(&mut self, change: &Change) -> Option<u64> {
        change.lengths().fold(None, |reached, len| if self.0() { Some(len) } else { reached })
    }
}

impl Disk {
    /// Returns the pending parts, with up to `states_max` of their states.
    pub(super) fn pending_parts(&mut self, states_max: u32) -> PendingParts {
        let memory = self.device().below();
        let operations = memory.operations();
        let (states, has_all_states) = memory.states(&operations, states_max as usize);
        let edits = operations.iter().filter_map(|operation| Some(operation.edit?.change()));
        let truncations = edits.filter(|change| change.len_after < change.len_before).map(|change| change.at);
        let moves = memory.names.changes().iter().filter(|change| change.from.is_some()).map(|change| change.at);
        PendingParts {
            operations: operations.iter().map(Operation::summary).collect(),
            last_rewrite: truncations.chain(moves).max(),
            states,
            has_all_states,
            has_dropped_history: memory.has_dropped_history,
            has_ordered_names: memory.has_ordered_names(),
        }
    }

    /// Returns the trace events of the operations of which the next power loss removes [chosen](Self::choose_losses) parts.
    pub(crate) fn events_of_losses(&mut self) -> Vec<u32> {
        let memory = self.device().below();
        let Some(lost) = &memory.chosen_losses else { return vec![] };
        let is_hit = |parts: Range<u32>| lost.iter().any(|it| *it.start() < parts.end && parts.start <= *it.end());
        memory.operations().iter().filter(|it| is_hit(it.all())).map(|it| it.event).collect()
    }

    /// Lets the next power loss remove exactly these parts, and the changes of names that depend on them.
    pub(crate) fn choose_losses(&mut self, lost: &[RangeInclusive<u32>]) {
        self.device().below_mut().chosen_losses = Some(lost.to_vec());
    }
}

impl Memory {
    /// Returns the files that have a name, or get one back if a pending change is lost.
    pub(super) fn files_that_can_survive(&self) -> Vec<NodeId> {
        let nodes = (0..).map(NodeId).zip(&self.nodes).filter_map(|(id, node)| Some((id, node.as_ref()?)));
        let files = nodes.filter(|(_, node)| matches!(node.kind, Kind::File(_)) && node.links + node.pins > 0);
        files.map(|(id, _)| id).collect()
    }

    /// Returns those of them that have pending changes.
    pub(super) fn dirty_files(&self) -> impl Iterator<Item = (NodeId, &Dirty)> {
        self.files_that_can_survive().into_iter().filter_map(|id| Some((id, self.content(id).ok()?.dirty.as_deref()?)))
    }

    pub(super) fn has_ordered_names(&self) -> bool {
        self.config.model == DiskModel::Ext4 || self.config.has_ordered_names
    }

    /// Returns the operations that have pending parts, in the order in which a power loss asks for their fates.
    pub(super) fn operations(&self) -> Vec<Operation<'_>> {
        let (mut all, mut next) = (vec![], 1);
        let mut add = |counts: [usize; 3], (event, at): (u32, Time), position: u64, edit| {
            let [sectors, lengths, names] = counts.map(|count| {
                next += count as u32;
                next - count as u32..next
            });
            all.extend((counts != [0; 3]).then_some(Operation { sectors, lengths, names, event, at, position, edit }));
        };
        for (file, dirty) in self.dirty_files() {
            for (index, change) in dirty.changes.iter().enumerate() {
                let edit = Edit { file, dirty, index };
                let [sectors, lengths] = edit.counts();
                add([sectors, lengths, 0], (change.event, change.at), change.position, Some(edit));
            }
        }
        self.names.changes().iter().for_each(|change| add([0, 0, 1], (change.event, change.at), change.position, None));
        all
    }

    /// Removes the `lost` parts, and makes all others durable.
    pub(super) fn lose_parts(&mut self, lost: &[RangeInclusive<u32>]) {
        let mut keeps_next = chosen(lost);
        for id in self.files_that_can_survive() {
            let mut fates = chosen_fates(&mut keeps_next);
            self.change_content(id, |content| content.power_loss(&mut fates)).expect("it is a file");
        }
        self.lose_names(|_| keeps_next());
    }
}

/// Returns a function that says for one part after the other whether it is kept.
pub(super) fn chosen(lost: &[RangeInclusive<u32>]) -> impl FnMut() -> bool {
    let (mut part, mut ahead) = (0, lost.to_vec());
    ahead.order_by(|range| std::cmp::Reverse(*range.start()));
    move || {
        part += 1;
        while ahead.pop_if(|range| *range.end() < part).is_some() {}
        ahead.last().is_none_or(|range| part < *range.start())
    }
}

/// Returns the fates of a file whose parts `keeps_next` decides.
pub(super) fn chosen_fates(keeps_next: impl FnMut() -> bool) -> impl Fates {
    ByPart(keeps_next)
}

#[cfg(test)]
#[path = "tests/parts.rs"]
mod tests;
