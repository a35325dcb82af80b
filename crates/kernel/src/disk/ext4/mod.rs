//! The model `ext4`: a journal that restricts the states which a power loss can leave.
//!
//! Each change of a name, each `set_len` and each flush of `auto_da_alloc` is an entry of the journal, and has a
//! position. A power loss *cuts* the journal: exactly the entries before the cut survive. `file.rs` has the consequences
//! for the data of a file. A `posix` disk counts the positions too, so that `verdict.rs` can judge its losses.
//!
//! *Must never* leave a state that `posix` cannot leave.

mod file;
mod verdict;

use std::ops::{Range, RangeInclusive};

use tumult_base::{Probability, scale_draw};

use super::DiskModel;
use super::content::Content;
use super::memory::Memory;
use super::nodes::{Kind, NodeId};
use super::parts::{chosen, chosen_fates};
use super::survivors::DrawnFates;
use file::Decisions;
#[cfg(test)]
pub(super) use verdict::Models;

/// The positions of the journal.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Journal {
    /// The entries before this position are durable.
    committed: u64,
    /// The value of `committed` before the last commit. The flushes before this position are complete.
    settled: u64,
    /// The position of the next entry.
    pub(super) next: u64,
}

/// The relation of a file to the journal.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Inode {
    /// The position of the journal at the latest change of the content.
    pub(super) position: u64,
    /// The trace event of that change.
    pub(super) event: u32,
    /// The position after the last entry about the file.
    entries_end: u64,
    /// Whether the file was truncated to nothing since it was last closed.
    pub(super) is_rewritten: bool,
}

impl Memory {
    fn file_mut(&mut self, id: NodeId) -> Option<&mut Content> {
        match &mut self.at_mut(id).kind {
            Kind::File(content) => Some(content),
            Kind::Dir(_) => None,
        }
    }

    /// Adds an entry about a node to the journal, and returns its position.
    pub(super) fn add_entry(&mut self, id: NodeId) -> u64 {
        let position = self.journal.next;
        self.journal.next += 1;
        if let Some(content) = self.file_mut(id) {
            content.inode.entries_end = position + 1;
        }
        position
    }

    /// Ties the pending writes of a file to the entry at `position`, if they need new blocks (`auto_da_alloc`).
    pub(super) fn flush(&mut self, id: NodeId, position: u64) {
        let dirty = self.file_mut(id).filter(|it| it.allocates(0..u64::MAX)).and_then(|it| it.dirty.as_mut());
        let changes = dirty.into_iter().flat_map(|dirty| dirty.changes.iter_mut().rev());
        changes.take_while(|change| change.flushed_by.is_none()).for_each(|change| change.flushed_by = Some(position));
    }

    /// Flushes a file that is being closed, if it was truncated to nothing before.
    pub(super) fn flush_rewritten(&mut self, id: NodeId) {
        if self.file_mut(id).is_some_and(|content| std::mem::take(&mut content.inode.is_rewritten)) {
            let position = self.add_entry(id);
            self.flush(id, position);
        }
    }

    /// Commits the entries that a sync of these bytes of a file needs. A new block or length is the latest entry.
    pub(super) fn commit_for(&mut self, id: NodeId, bytes: Range<u64>) {
        let Ok(content) = self.content(id) else { return };
        self.commit(if content.allocates(bytes) { self.journal.next } else { content.inode.entries_end });
    }

    /// Commits the entries before `end`.
    pub(super) fn commit(&mut self, end: u64) {
        if end >= self.journal.committed {
            self.journal.settled = std::mem::replace(&mut self.journal.committed, end);
        }
        if self.config.model == DiskModel::Ext4 {
            let durable = self.names.take_before(end);
            self.unpin(&durable);
        }
    }

    /// Handles a power loss: makes the decisions of `posix`, and corrects those that ext4 does not allow.
    pub(super) fn lose_as_ext4(&mut self, lost: Option<&[RangeInclusive<u32>]>) {
        let survival = self.config.survival;
        let mut keeps_next = lost.map(chosen);
        let (mut files, mut wishes) = (vec![], vec![]);
        for id in self.files_that_can_survive() {
            let Some(dirty) = self.content(id).ok().and_then(|content| content.dirty.as_deref()) else { continue };
            let decisions = match &mut keeps_next {
                Some(keeps_next) => Decisions::of(dirty, chosen_fates(keeps_next)),
                None => Decisions::of(dirty, DrawnFates::new(self.at(id).key, survival)),
            };
            wishes.extend(decisions.wishes(dirty));
            files.push((id, decisions));
        }
        for change in self.names.changes() {
            let is_kept = keeps_next.as_mut().map_or_else(|| survival.hit(change.fate), |keeps_next| keeps_next());
            wishes.push(Wish::of_entry(change.position, is_kept));
        }
        let cut = self.drawn_cut().filter(|_| lost.is_none()).unwrap_or_else(|| self.journal.cut_for(&wishes));
        let settled = self.journal.settled;
        for (id, mut decisions) in files {
            let lose = |content: &mut Content| {
                let dirty = content.dirty.as_deref().expect("it has pending changes");
                let unwritten = file::open_flush(dirty, settled..cut).filter(|first| decisions.loses_data(*first));
                decisions.correct(dirty, cut, unwritten);
                content.power_loss(&mut decisions);
            };
            self.change_content(id, lose).expect("it is a file");
        }
        self.lose_names(|change| change.position < cut);
    }

    /// Returns a uniform cut for half of the power losses. The first lost entry would hardly ever be a late one.
    fn drawn_cut(&self) -> Option<u64> {
        const CUTS: u64 = u64::MAX - 2;
        let (Journal { committed, next, .. }, draws) = (self.journal, self.at(Self::ROOT).key.below(CUTS));
        let is_random = self.config.survival.possible() && self.config.survival < Probability::ALWAYS;
        let is_uniform = is_random && draws.draw(next, 0) & 1 == 1;
        is_uniform.then(|| committed + scale_draw(draws.draw(next, 1), next - committed + 1))
    }
}

/// The cuts that agree with one decision.
#[derive(Clone, Copy, Debug)]
enum Wish {
    AtLeast(u64),
    AtMost(u64),
}

impl Wish {
    const fn of_entry(position: u64, is_kept: bool) -> Self {
        if is_kept { Self::AtLeast(position + 1) } else { Self::AtMost(position) }
    }
}

impl Journal {
    /// Returns the earliest cut that agrees with all wishes or, if they conflict, the cut at the first lost entry.
    fn cut_for(self, wishes: &[Wish]) -> u64 {
        let (mut low, mut high) = (self.committed, self.next);
        for wish in wishes {
            match *wish {
                Wish::AtLeast(cut) => low = low.max(cut),
                Wish::AtMost(cut) if cut >= self.committed => high = high.min(cut),
                Wish::AtMost(_) => {}
            }
        }
        low.min(high)
    }
}
