//! Lists candidates for all states. The pending parts form chains, and a state keeps some first steps of each chain.

use std::collections::BTreeMap;
use std::ops::Range;

use super::super::DiskModel;
use super::super::content::SECTOR;
use super::super::memory::Memory;
use super::super::nodes::NodeId;
use super::super::pages::PAGE;
use super::super::parts::{Edit, Operation};
use super::{Lost, merged};

/// Something that has several versions.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Chain {
    Sector(NodeId, u64),
    /// The length of a file. On ext4, each `set_len` begins another chain, which has its index.
    Length(NodeId, Option<usize>),
    /// Whether the new blocks of the flush at this position count as written.
    Flush(u64),
    /// The part with this number, which is independent of all others.
    Single(u32),
    Journal,
}

struct Chains {
    /// For each chain, its steps by their order, with their parts.
    all: BTreeMap<Chain, BTreeMap<u64, Vec<Range<u32>>>>,
    /// The number of their combinations.
    count: usize,
}

/// Returns candidates that cover all states, unless that needs more than `limit`.
pub(super) fn candidates(
    memory: &Memory,
    operations: &[Operation<'_>],
    limit: usize,
) -> Option<impl Iterator<Item = Lost> + use<>> {
    let (mut chains, is_ext4) = (Chains { all: BTreeMap::new(), count: 1 }, memory.config.model == DiskModel::Ext4);
    for operation in operations {
        match operation.edit {
            Some(edit) if !is_ext4 => chains.add_as_posix(operation, edit),
            Some(edit) if !operation.is_entry() => chains.add_write_as_ext4(memory, operation, edit),
            _ if is_ext4 && operation.position < memory.journal.committed => {}
            _ if memory.has_ordered_names() => chains.add(Chain::Journal, operation.position, operation.all()),
            _ => chains.add(Chain::Single(operation.names.start), 0, operation.all()),
        }
        if chains.count > limit {
            return None;
        }
    }
    let Chains { all: chains, count } = chains;
    let state = move |mut number: usize| {
        let lost = chains.values().flat_map(|steps| {
            let kept = number % (steps.len() + 1);
            number /= steps.len() + 1;
            steps.values().skip(kept)
        });
        merged(lost.flatten().cloned())
    };
    Some((0..count).map(state))
}

impl Chains {
    fn add(&mut self, chain: Chain, step: u64, parts: Range<u32>) {
        let steps = self.all.entry(chain).or_default();
        let others = self.count / (steps.len() + 1);
        steps.entry(step).or_default().push(parts);
        self.count = others.saturating_mul(steps.len() + 1);
    }

    fn add_as_posix(&mut self, operation: &Operation<'_>, edit: Edit<'_>) {
        for (part, sector) in operation.sectors.clone().zip(edit.sectors()) {
            self.add(Chain::Sector(edit.file, sector), part.into(), part..part + 1);
        }
        for part in operation.lengths.clone() {
            // A truncation also zeroes sectors, so a later length does not replace it.
            let is_truncation = edit.change().len_after < edit.change().len_before;
            let chain = if is_truncation { Chain::Single(part) } else { Chain::Length(edit.file, None) };
            self.add(chain, part.into(), part..part + 1);
        }
    }

    fn add_write_as_ext4(&mut self, memory: &Memory, operation: &Operation<'_>, edit: Edit<'_>) {
        let (change, (earlier, later)) = (edit.change(), edit.dirty.changes.split_at(edit.index));
        if let Some(entry) = change.flushed_by {
            if entry >= memory.journal.settled {
                self.add(Chain::Flush(entry), 0, operation.sectors.clone());
            }
            if entry < memory.journal.committed {
                return;
            }
        }
        // A file grows by whole blocks.
        let length = Chain::Length(edit.file, earlier.iter().rposition(|it| it.written.is_none()));
        let step = |len: u64| len.next_multiple_of(PAGE).min(change.len_after);
        for (part, len) in operation.lengths.clone().zip(change.lengths()) {
            self.add(length, step(len), part..part + 1);
        }
        // The data in new blocks survives with the length, unless a later `set_len` shows it.
        let is_append = change.bytes().start >= change.len_before && !operation.lengths.is_empty();
        let is_ordered = is_append && later.iter().all(|it| it.written.is_some());
        let allocated = earlier.iter().map(|it| it.len_after).fold(edit.dirty.len, u64::min).next_multiple_of(PAGE);
        for (part, sector) in operation.sectors.clone().zip(edit.sectors()) {
            if is_ordered && sector * SECTOR >= allocated && edit.dirty.len_synced == 0 {
                self.add(length, step((sector + 1) * SECTOR), part..part + 1);
            } else {
                self.add(Chain::Sector(edit.file, sector), part.into(), part..part + 1);
            }
        }
    }
}
