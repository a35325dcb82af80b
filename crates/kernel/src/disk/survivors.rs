//! Decides which pending changes of a file survive a power loss.

use std::collections::BTreeMap;

use tumult_base::{Counter, Probability, scale_draw};

use super::content::{Change, SECTOR};
use super::pages::{PAGE, Pages, pieces};

/// The pending changes of a file that survive a power loss.
pub(super) struct Survivors {
    /// For each sector, the index of the last change that was written to the platter.
    sectors: BTreeMap<u64, usize>,
    pub(super) len: u64,
    len_survived: bool,
    /// For each page that was synced by itself, the index of the first change after that.
    synced: BTreeMap<u64, usize>,
}

impl Survivors {
    pub(super) fn of(
        fates: &mut impl Fates,
        changes: &[Change],
        images: &BTreeMap<u64, Vec<u8>>,
        (len, len_synced): (u64, usize),
        synced: BTreeMap<u64, usize>,
    ) -> Self {
        let mut it = Self { sectors: BTreeMap::new(), len, len_survived: false, synced };
        for (i, change) in changes.iter().enumerate() {
            fates.begin(change.number);
            if let Some((offset, data)) = &change.written {
                for (sector, ..) in pieces(*offset, data.len(), SECTOR) {
                    if it.is_pending(sector, i) && fates.keeps_sector(sector) {
                        it.sectors.insert(sector, i);
                    }
                }
            }
            if change.len_before == change.len_after {
                continue;
            }
            if i >= len_synced {
                let Some(len) = fates.length(change) else { continue };
                (it.len, it.len_survived) = (len, true);
            }
            if change.len_after < change.len_before {
                // A truncation also zeroes the bytes after the new end. All pages there have a durable copy.
                let first = change.len_after / SECTOR;
                for page in images.range(change.len_after / PAGE..).map(|(page, _)| page) {
                    let sectors = page * (PAGE / SECTOR)..(page + 1) * (PAGE / SECTOR);
                    let zeroed: Vec<_> = sectors.filter(|s| *s >= first && it.is_pending(*s, i)).collect();
                    it.sectors.extend(zeroed.into_iter().map(|s| (s, i)));
                }
            }
        }
        it
    }

    fn is_pending(&self, sector: u64, i: usize) -> bool {
        is_pending(&self.synced, sector, i)
    }

    /// Returns whether change `i` is missing in this sector.
    pub(super) fn loses(&self, sector: u64, i: usize) -> bool {
        self.is_pending(sector, i) && self.sectors.get(&sector).is_none_or(|last| *last < i)
    }

    pub(super) fn any(&self) -> bool {
        self.len_survived || !self.sectors.is_empty()
    }

    /// Applies a change to the sectors where it, or a later change, was written to the platter. Each sector then has
    /// the state of the page cache after the last such change.
    pub(super) fn replay(&self, i: usize, change: &Change, pages: &mut Pages) {
        if let Some((offset, data)) = &change.written {
            for (sector, start, range) in pieces(*offset, data.len(), SECTOR) {
                if self.is_pending(sector, i) && self.sectors.get(&sector).is_some_and(|last| *last >= i) {
                    pages.write(sector * SECTOR + start as u64, &data[range]);
                }
            }
        } else if change.len_after < change.len_before {
            let len = change.len_after;
            let zeroed = |(sector, last): &(&u64, &usize)| **last >= i && self.is_pending(**sector, i);
            for (sector, _) in self.sectors.range(len / SECTOR..).filter(zeroed) {
                pages.zero(len.max(sector * SECTOR), (sector + 1) * SECTOR);
            }
        }
    }
}

/// Returns whether change `i` was not made durable in this sector by a sync of a part of the file.
pub(super) fn is_pending(synced: &BTreeMap<u64, usize>, sector: u64, i: usize) -> bool {
    synced.get(&(sector * SECTOR / PAGE)).is_none_or(|first| i >= *first)
}

/// Decides about the pending changes of a file, in their order.
pub(super) trait Fates {
    /// Begins the decisions about the operation with this number.
    fn begin(&mut self, number: u64);

    fn keeps_sector(&mut self, sector: u64) -> bool;

    /// Returns the length that the change has reached on the platter, if any.
    fn length(&mut self, change: &Change) -> Option<u64>;
}

/// Random fates. Each depends only on the file's key, the number of the operation and the sector.
pub(super) struct DrawnFates {
    file: Counter,
    /// The draws of the current change.
    draws: Counter,
    survival: Probability,
}

impl Fates for DrawnFates {
    fn begin(&mut self, number: u64) {
        self.draws = self.file.below(number);
    }

    fn keeps_sector(&mut self, sector: u64) -> bool {
        self.keeps(self.draws.draw(sector, Self::SECTORS))
    }

    fn length(&mut self, change: &Change) -> Option<u64> {
        let Change { len_before, len_after, ref written, .. } = *change;
        let is_kept = self.keeps(self.draws.draw(0, Self::LENGTH));
        is_kept.then(|| if written.is_some() { self.reach(len_before, len_after) } else { len_after })
    }
}

impl DrawnFates {
    const TORN: u64 = 0;
    const WHOLE: u64 = 1;
    const LENGTH: u64 = 2;
    const SHORT: u64 = 3;
    const REACH: u64 = 4;
    const SECTORS: u64 = 5;

    pub(super) const fn new(file: Counter, survival: Probability) -> Self {
        Self { file, draws: file, survival }
    }

    /// Returns whether a part of the change survives. Half of the changes are torn, so each part has its own draw. The
    /// others survive as a whole or not at all: small disks mostly behave like this, and with independent sectors it
    /// would hardly ever happen to a long write.
    fn keeps(&self, part: u64) -> bool {
        let torn = self.draws.draw(0, Self::TORN) & 1 == 1;
        self.survival.hit(if torn { part } else { self.draws.draw(0, Self::WHOLE) })
    }

    /// Returns the length that an extending write reached: usually its end, otherwise the end of a sector, because a
    /// long write extends the length in steps. If everything survives, it always reaches the end.
    fn reach(&self, before: u64, after: u64) -> u64 {
        let steps = (after - 1) / SECTOR - before / SECTOR;
        let short = self.survival < Probability::ALWAYS && self.draws.draw(0, Self::SHORT).is_multiple_of(4);
        if short && steps > 0 {
            (before / SECTOR + 1 + scale_draw(self.draws.draw(0, Self::REACH), steps)) * SECTOR
        } else {
            after
        }
    }
}
