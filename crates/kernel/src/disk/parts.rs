//! Numbers the pending parts of a disk, so that a power loss can lose exactly the chosen ones.
//!
//! A part is what survives or is lost as a whole: one sector of a write, one step of a file's length, or one change of a
//! name. The numbers begin at 1. They follow the files, and in each file its operations; the names come last.

use std::collections::BTreeMap;
use std::ops::{Range, RangeInclusive};

use serde::{Deserialize, Serialize};

use super::content::{Change, SECTOR};
use super::memory::Memory;
use super::nodes::{Kind, NodeId};
use super::survivors::Fates;
use super::{Disk, DiskModel};

/// The pending parts of a disk.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PendingParts {
    /// The operations, in the order of the numbers of their parts.
    pub operations: Vec<PendingOperation>,
    /// For each sector, length and name, the parts that change it, oldest first. A state of the disk keeps some first
    /// parts of each list. `None` if there are more states than were asked for.
    pub versions: Option<Vec<Vec<u32>>>,
    /// Whether the loss of a name also loses all later ones.
    pub has_ordered_names: bool,
}

impl PendingParts {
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
}

/// The piece of a disk that a part changes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Target {
    Sector(u64),
    Length,
    /// A truncation, by the number of its operation. It also zeroes sectors, so a later length does not replace it.
    Truncation(u64),
    Name,
}

/// Fates that `keeps` decides part by part. It gets the number of the operation.
struct ByPart<F> {
    keeps: F,
    operation: u64,
}

impl<F: FnMut(u64, Target) -> bool> Fates for ByPart<F> {
    fn begin(&mut self, number: u64) {
        self.operation = number;
    }

    fn keeps_sector(&mut self, sector: u64) -> bool {
        (self.keeps)(self.operation, Target::Sector(sector))
    }

    fn length(&mut self, change: &Change) -> Option<u64> {
        let Change { number, len_before, len_after, ref written, .. } = *change;
        let target = if len_after < len_before { Target::Truncation(number) } else { Target::Length };
        // A write extends the length sector by sector.
        let from = written.as_ref().map_or(len_after, |(offset, _)| len_before.max(*offset));
        let steps = (from / SECTOR + 1..len_after.div_ceil(SECTOR)).map(|sector| sector * SECTOR).chain([len_after]);
        steps.fold(None, |reached, len| if (self.keeps)(number, target) { Some(len) } else { reached })
    }
}

/// Collects [`PendingParts`].
struct Census {
    operations: Vec<PendingOperation>,
    /// The file and the number of the last operation.
    last: Option<(Option<NodeId>, u64)>,
    parts: u32,
    versions: BTreeMap<(Option<NodeId>, u64, Target), Vec<u32>>,
    /// Number of states so far. `versions` is complete only while it is at most `states_max`.
    states: u64,
    states_max: u64,
}

impl Census {
    fn add(&mut self, file: Option<NodeId>, number: u64, target: Target, event: impl FnOnce() -> u32) {
        if self.last.replace((file, number)) != Some((file, number)) {
            self.operations.push(PendingOperation { event: event(), ..PendingOperation::default() });
        }
        let operation = self.operations.last_mut().expect("the first part begins an operation");
        match target {
            Target::Sector(_) => operation.sectors += 1,
            Target::Length | Target::Truncation(_) => operation.lengths += 1,
            Target::Name => operation.names += 1,
        }
        self.parts += 1;
        if self.states <= self.states_max {
            let name = if target == Target::Name { number } else { 0 };
            let versions = self.versions.entry((file, name, target)).or_default();
            versions.push(self.parts);
            self.states = self.states / versions.len() as u64 * (versions.len() as u64 + 1);
        }
    }
}

impl Disk {
    /// Returns the pending parts, with their versions if they allow at most `states_max` states.
    pub(super) fn pending_parts(&mut self, states_max: u32) -> PendingParts {
        let (memory, states_max) = (self.device().below(), states_max.into());
        let mut census =
            Census { operations: vec![], last: None, parts: 0, versions: BTreeMap::new(), states: 1, states_max };
        for id in memory.files_that_can_survive() {
            let content = memory.content(id).expect("it is a file");
            let mut changes = content.dirty.iter().flat_map(|dirty| &dirty.changes);
            let keeps = |number, target| {
                let event =
                    || changes.find(|it| it.number == number).expect("the changes are consulted in order").event;
                census.add(Some(id), number, target, event);
                false
            };
            content.consult(&mut ByPart { keeps, operation: 0 });
        }
        for (number, change) in (0..).zip(memory.names.changes()) {
            census.add(None, number, Target::Name, || change.event);
        }
        let versions = (census.states <= states_max).then(|| census.versions.into_values().collect());
        let has_ordered_names = memory.config.model == DiskModel::Ext4 || memory.config.has_ordered_names;
        PendingParts { operations: census.operations, versions, has_ordered_names }
    }

    /// Returns the trace events of the operations of which the next power loss removes [chosen](Self::choose_losses) parts.
    pub(crate) fn events_of_losses(&mut self) -> Vec<u32> {
        let Some(lost) = self.device().below().chosen_losses.clone() else { return vec![] };
        let is_hit = |parts: &Range<u32>| lost.iter().any(|it| *it.start() < parts.end && parts.start <= *it.end());
        self.pending_parts(0).numbered().filter(|(_, parts)| is_hit(parts)).map(|(it, _)| it.event).collect()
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
    let mut part = 0;
    move || {
        part += 1;
        !lost.iter().any(|range| range.contains(&part))
    }
}

/// Returns the fates of a file whose parts `keeps_next` decides.
pub(super) fn chosen_fates(mut keeps_next: impl FnMut() -> bool) -> impl Fates {
    ByPart { keeps: move |_, _| keeps_next(), operation: 0 }
}

#[cfg(test)]
#[path = "tests/parts.rs"]
mod tests;
