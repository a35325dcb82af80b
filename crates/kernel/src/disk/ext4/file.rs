//! The rules of ext4 for the pending changes of one file, at a given cut of the journal.
//!
//! * A `set_len` survives exactly if it is before the cut. After a lost truncation, no write reaches the old blocks.
//! * A write survives if an entry before the cut has flushed it. Until the next commit after that entry, the new
//!   blocks may instead all be zeros, because `dioread_nolock` marks them as written in a later transaction.
//! * An append extends the file by whole blocks or to its own end, and only if all earlier entries survive.
//! * The appended data survives with the length (`data=ordered`), unless the file grows only within its last block.
//! * All other sectors are independent.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use tumult_base::Time;

use super::super::content::{Change, Content, Dirty, SECTOR};
use super::super::pages::{PAGE, Pages, pieces};
use super::super::survivors::Fates;
use super::Wish;

/// The decisions about the pending changes of a file, in their order. They serve as [`Fates`] once.
#[derive(Default)]
pub(in crate::disk) struct Decisions {
    all: Vec<Decision>,
    begun: usize,
    /// The pages that stay zeros, each with the first change that does not reach it.
    unwritten: BTreeMap<u64, usize>,
}

#[derive(Default)]
struct Decision {
    sectors: BTreeSet<u64>,
    length: Option<u64>,
    /// The first sector that the change cannot reach, because of a lost truncation.
    barred_from: Option<u64>,
}

impl Decisions {
    fn reaches(&self, i: usize, sector: u64) -> bool {
        self.all[i].barred_from.is_none_or(|first| sector < first)
            && self.unwritten.get(&(sector * SECTOR / PAGE)).is_none_or(|first| i < *first)
    }

    /// Records the decisions of `fates`.
    pub(super) fn of(dirty: &Dirty, fates: impl Fates) -> Self {
        let mut recorder = Recorder { fates, all: vec![] };
        dirty.survivors(&mut recorder);
        Self { all: recorder.all, ..Self::default() }
    }

    /// Keeps the changes before this time.
    pub(super) fn keep_before(&mut self, dirty: &Dirty, time: Time) {
        for (change, decision) in dirty.changes.iter().zip(&mut self.all).take_while(|(change, _)| change.at < time) {
            (decision.sectors, decision.length) = (change.sectors().collect(), Some(change.len_after));
        }
    }

    /// Returns the cuts that the decisions about lengths ask for.
    pub(super) fn wishes(&self, dirty: &Dirty) -> impl Iterator<Item = Wish> {
        let resizes = dirty.changes.iter().zip(&self.all).filter(|(change, _)| change.len_before != change.len_after);
        resizes.filter_map(|(change, decision)| match change.written {
            Some(_) => {
                // Only a flush leaves a length without its data.
                let flush = change.flushed_by.filter(|_| decision.sectors.is_empty());
                decision.length.map(|_| Wish::AtLeast(flush.map_or(change.position, |entry| entry + 1)))
            }
            None => Some(Wish::of_entry(change.position, decision.length.is_some())),
        })
    }

    /// Returns whether change `i` keeps no sector.
    pub(super) fn loses_data(&self, i: usize) -> bool {
        self.all[i].sectors.is_empty()
    }

    /// Changes the decisions that break a rule. From the change `unwritten` on, new blocks stay zeros.
    pub(super) fn correct(&mut self, dirty: &Dirty, cut: u64, unwritten: Option<usize>) {
        let mut allocated = dirty.len.next_multiple_of(PAGE);
        let (mut barred_from, mut last_allocation) = (None::<u64>, None);
        for (i, (change, decision)) in dirty.changes.iter().zip(&mut self.all).enumerate() {
            let Change { len_before, len_after, position, .. } = *change;
            for page in change.new_pages.iter().filter(|_| unwritten.is_some_and(|first| i >= first)) {
                self.unwritten.entry(*page).or_insert(i);
            }
            decision.barred_from = barred_from;
            if change.written.is_none() {
                decision.length = (position < cut).then_some(len_after);
                if len_after < len_before && position >= cut {
                    barred_from = Some(barred_from.unwrap_or(u64::MAX).min(len_after / SECTOR));
                } else if i >= dirty.len_synced {
                    allocated = allocated.min(len_after.next_multiple_of(PAGE));
                }
            } else if change.flushed_by.is_some_and(|entry| entry < cut) {
                (decision.sectors, decision.length) = (change.sectors().collect(), Some(len_after));
            } else {
                let length = decision.length.filter(|_| position <= cut);
                decision.length = length.map(|len| len.next_multiple_of(PAGE).min(len_after));
                if decision.length.is_some_and(|len| len > allocated) {
                    last_allocation = Some(i);
                }
            }
        }
        let ordered = dirty.changes.iter().zip(&mut self.all).take(last_allocation.map_or(0, |last| last + 1));
        for (change, decision) in ordered.filter(|(change, _)| change.len_after > change.len_before) {
            decision.sectors.extend(change.sectors().filter(|sector| *sector >= change.len_before / SECTOR));
        }
    }

    /// Returns the decisions that keep as little as possible, and reach the length `len` if the rules allow it.
    fn least(dirty: &Dirty, cut: u64, unwritten: Option<usize>, len: u64) -> Self {
        let is_resize = |it: &Change| it.written.is_none() && it.len_before != it.len_after && it.position < cut;
        let first = dirty.changes.iter().rposition(is_resize).unwrap_or(0).max(dirty.len_synced);
        let decide = |(i, change): (usize, &Change)| {
            let reaches_len = i >= first && change.len_before < len && len <= change.len_after;
            Decision { length: reaches_len.then_some(len), ..Decision::default() }
        };
        let mut decisions = Self { all: dirty.changes.iter().enumerate().map(decide).collect(), ..Self::default() };
        decisions.correct(dirty, cut, unwritten);
        decisions
    }
}

/// Returns the index of the first pending write of the last flush among these entries.
pub(super) fn open_flush(dirty: &Dirty, entries: Range<u64>) -> Option<usize> {
    let last = dirty.changes.iter().filter_map(|change| change.flushed_by).rfind(|entry| entries.contains(entry))?;
    let is_pending = |i: usize| dirty.changes[i].sectors().any(|sector| dirty.is_pending(sector, i));
    (0..dirty.changes.len()).find(|i| dirty.changes[*i].flushed_by == Some(last) && is_pending(*i))
}

/// Returns whether any decisions that keep the rules turn the pending changes into the content `after`.
pub(super) fn can_leave(dirty: &Dirty, cut: u64, unwritten: Option<usize>, after: &Content) -> bool {
    let mut decisions = Decisions::least(dirty, cut, unwritten, after.len());
    let least = dirty.survivors(&mut decisions);
    if least.len != after.len() {
        return false;
    }
    let mut pages = dirty.pages_after(&least);
    let differs = |pages: &Pages, sector: u64| {
        let [mut ours, mut theirs] = [[0; SECTOR as usize]; 2];
        let len = after.read_at(sector * SECTOR, &mut theirs);
        pages.read(sector * SECTOR, &mut ours[..len]);
        ours != theirs
    };
    let all = dirty.pages.keys().flat_map(|page| page * (PAGE / SECTOR)..(page + 1) * (PAGE / SECTOR));
    let mut different: BTreeSet<u64> = all.filter(|sector| differs(&pages, *sector)).collect();
    // Each sector may also have any of its later states.
    for (i, change) in dirty.changes.iter().enumerate() {
        let Some((offset, data)) = &change.written else { continue };
        for (sector, start, range) in pieces(*offset, data.len(), SECTOR) {
            if different.contains(&sector) && decisions.reaches(i, sector) && least.loses(sector, i) {
                pages.write(sector * SECTOR + start as u64, &data[range]);
                if !differs(&pages, sector) {
                    different.remove(&sector);
                }
            }
        }
    }
    different.is_empty()
}

impl Fates for Decisions {
    fn begin(&mut self, _: u64) {
        self.begun += 1;
    }

    fn keeps_sector(&mut self, sector: u64) -> bool {
        self.reaches(self.begun - 1, sector) && self.all[self.begun - 1].sectors.contains(&sector)
    }

    fn length(&mut self, _: &Change) -> Option<u64> {
        self.all[self.begun - 1].length
    }
}

/// Writes down the answers of `fates`, and itself keeps nothing.
struct Recorder<F> {
    fates: F,
    all: Vec<Decision>,
}

impl<F: Fates> Fates for Recorder<F> {
    fn begin(&mut self, number: u64) {
        self.fates.begin(number);
        self.all.push(Decision::default());
    }

    fn keeps_sector(&mut self, sector: u64) -> bool {
        let kept = self.fates.keeps_sector(sector).then_some(sector);
        self.all.last_mut().expect("a change has begun").sectors.extend(kept);
        false
    }

    fn length(&mut self, change: &Change) -> Option<u64> {
        self.all.last_mut().expect("a change has begun").length = self.fates.length(change);
        None
    }
}
