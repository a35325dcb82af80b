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

use tumult_base::{Probability, Time, scale_draw};

use super::content::Content;
use super::memory::Memory;
use super::nodes::{Kind, NodeId};
use super::pages::PAGE;
use super::parts::{chosen, chosen_fates};
use super::survivors::DrawnFates;
use super::{DiskModel, Synced};
use file::Decisions;
#[cfg(test)]
pub(super) use verdict::Models;

/// The positions of the journal.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Journal {
    /// The entries before this position are durable.
    pub(super) committed: u64,
    /// The value of `committed` before the last commit. The flushes before this position are complete.
    pub(super) settled: u64,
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
    /// Its virtual time.
    pub(super) at: Time,
    /// The position after the last entry about the file.
    pub(super) entries_end: u64,
    /// The same without renames and links.
    pub(super) data_entries_end: u64,
    /// The end of the blocks that `fallocate` has given it.
    pub(super) preallocated: u64,
    /// Whether the file was truncated to nothing since it was last closed.
    pub(super) is_rewritten: bool,
}

impl Memory {
    pub(super) fn file_mut(&mut self, id: NodeId) -> Option<&mut Content> {
        match &mut self.at_mut(id).kind {
            Kind::File(content) => Some(content),
            Kind::Dir(_) => None,
        }
    }

    /// Adds an entry about a node to the journal, and returns its position.
    pub(super) fn add_entry(&mut self, id: NodeId) -> u64 {
        let position = self.journal.next;
        self.journal.next += 1;
        self.join_journal_entry(id, position);
        position
    }

    /// Notes that the entry at `position` is about this node.
    pub(super) fn join_journal_entry(&mut self, id: NodeId, position: u64) {
        if let Some(content) = self.file_mut(id) {
            content.inode.entries_end = position + 1;
        }
    }

    /// Ties the pending writes of a file to the entry at `position`, if they need new blocks (`auto_da_alloc`).
    pub(super) fn flush(&mut self, id: NodeId, position: u64) {
        let Some(Content { dirty: Some(dirty), inode, .. }) = self.file_mut(id) else { return };
        let first = dirty.changes.partition_point(|change| change.flushed_by.is_some());
        let changes = &mut dirty.changes[first..];
        let mut new_pages = changes.iter().flat_map(|change| &change.new_pages);
        if new_pages.any(|page| page * PAGE >= inode.preallocated && !dirty.synced.contains_key(page)) {
            for change in changes {
                change.flushed_by = Some(position);
            }
        }
    }

    /// Flushes a file that is being closed, if it was truncated to nothing before.
    pub(super) fn flush_rewritten(&mut self, id: NodeId) {
        if self.file_mut(id).is_some_and(|content| std::mem::take(&mut content.inode.is_rewritten)) {
            let position = self.add_entry(id);
            self.flush(id, position);
        }
    }

    /// Commits the entries that a sync of these bytes of a file needs. A new block or length is the latest entry.
    pub(super) fn commit_for(&mut self, id: NodeId, bytes: Range<u64>, what: Synced) {
        let Ok(content) = self.content(id) else { return };
        let own = if what == Synced::All { content.inode.entries_end } else { content.inode.data_entries_end };
        self.commit(if content.allocates(bytes) { self.journal.next } else { own });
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

    /// Handles a power loss.
    pub(super) fn lose_as_ext4(&mut self, lost: Option<&[RangeInclusive<u32>]>) {
        let (cut, files) = self.decide_as_ext4(lost);
        for (id, mut decisions) in files {
            self.change_content(id, |content| content.power_loss(&mut decisions)).expect("it is a file");
        }
        self.lose_names(|change| change.position < cut);
    }

    /// Makes the decisions of `posix`, and corrects those that ext4 does not allow. Returns them with the cut.
    pub(super) fn decide_as_ext4(&self, lost: Option<&[RangeInclusive<u32>]>) -> (u64, Vec<(NodeId, Decisions)>) {
        let survival = self.config.survival;
        // A crash point also stands for the moments since the last change, at which nothing was written back yet.
        let written_back_before = if lost.is_some() { Time::ZERO } else { self.written_back_before };
        let journal = self.journal_with_changes_before(written_back_before);
        let mut keeps_next = lost.map(chosen);
        let (mut files, mut wishes) = (vec![], vec![]);
        for (id, dirty) in self.dirty_files() {
            let mut decisions = match &mut keeps_next {
                Some(keeps_next) => Decisions::of(dirty, chosen_fates(keeps_next)),
                None => Decisions::of(dirty, DrawnFates::new(self.at(id).key, survival)),
            };
            decisions.keep_before(dirty, written_back_before);
            wishes.extend(decisions.wishes(dirty));
            files.push((id, dirty, decisions));
        }
        for change in self.names.changes() {
            let is_kept = keeps_next.as_mut().map_or_else(|| survival.hit(change.fate), |keeps_next| keeps_next());
            wishes.push(Wish::of_entry(change.position, is_kept));
        }
        let cut = self.drawn_cut(journal).filter(|_| lost.is_none()).unwrap_or_else(|| journal.cut_for(&wishes));
        let corrected = files.into_iter().map(|(id, dirty, mut decisions)| {
            let unwritten = file::open_flush(dirty, journal.settled..cut).filter(|first| decisions.loses_data(*first));
            decisions.correct(dirty, cut, unwritten);
            (id, decisions)
        });
        (cut, corrected.collect())
    }

    /// Returns the journal after a commit of the changes before this time.
    fn journal_with_changes_before(&self, time: Time) -> Journal {
        let names = self.names.changes().iter().map(|it| (it.at, it.position + 1));
        let edits = self.dirty_files().flat_map(|(_, dirty)| &dirty.changes);
        let all = names.chain(edits.map(|it| (it.at, it.position + u64::from(it.written.is_none()))));
        let committed = all.filter(|(at, _)| *at < time).map(|(_, end)| end).fold(self.journal.committed, u64::max);
        Journal { committed, ..self.journal }
    }

    /// Returns a uniform cut for half of the power losses. The first lost entry would hardly ever be a late one.
    fn drawn_cut(&self, Journal { committed, next, .. }: Journal) -> Option<u64> {
        const CUTS: u64 = u64::MAX - 2;
        let draws = self.at(Self::ROOT).key.below(CUTS);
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
