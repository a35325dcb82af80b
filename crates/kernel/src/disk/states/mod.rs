//! The states that a search tries at one crash point: all of them (`all`), or a sample (`sample`).
//!
//! Many choices of lost parts leave the same files, because a model forbids them or a lost name hides them. So each candidate
//! is compared with the earlier ones by its result, as far as that is cheap.
//!
//! *Must never* call a list complete that lacks a state of the model.

mod all;
mod sample;

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{Hash as _, Hasher as _};
use std::ops::{Range, RangeInclusive};

use tumult_base::collections::StableHasher;

use super::DiskModel;
use super::memory::Memory;
use super::name_log::survivors;
use super::nodes::NodeId;
use super::pages::PAGE;
use super::parts::{Operation, chosen, chosen_fates};
use super::survivors::Survivors;
use tumult_base::OrderBy;

/// The lost parts of a state, as ascending ranges with gaps between them.
pub type Lost = Vec<RangeInclusive<u32>>;

/// For each wanted state: the maximum number of candidates, and of the parts and pages that their comparison examines.
const CANDIDATES: usize = 64;
const EFFORT: usize = 2048;

/// Returns the state that loses these ranges.
pub fn merged(ranges: impl IntoIterator<Item = Range<u32>>) -> Lost {
    let mut ranges: Vec<_> = ranges.into_iter().filter(|range| !range.is_empty()).collect();
    ranges.order_by(|range| range.start);
    ranges.dedup_by(|next, last| (next.start <= last.end).then(|| last.end = last.end.max(next.end)).is_some());
    ranges.into_iter().map(|range| range.start..=range.end - 1).collect()
}

impl Memory {
    /// Returns up to `limit` states, and whether these are all.
    pub(super) fn states(&self, operations: &[Operation<'_>], limit: usize) -> (Vec<Lost>, bool) {
        let parts = operations.last().map_or(1, |last| last.all().end as usize);
        let pages: usize = self.dirty_files().map(|(_, dirty)| dirty.pages.len()).sum();
        // A comparison also passes over the clean files, which is much faster.
        let cost = parts + pages + self.nodes.len() / 32;
        let comparisons = limit.saturating_mul(CANDIDATES).min(limit.saturating_mul(EFFORT) / cost);
        if comparisons > 0
            && let Some(candidates) = all::candidates(self, operations, comparisons.max(limit))
        {
            let all = self.distinct(candidates, comparisons, limit + 1);
            if all.len() <= limit {
                return (all, !self.has_dropped_history);
            }
        }
        let candidates = sample::candidates(self, operations).take(limit.saturating_mul(CANDIDATES));
        (self.distinct(candidates, comparisons, limit), false)
    }

    /// Returns up to `limit` candidates. The first `comparisons` must differ in their results, the others only in their parts.
    fn distinct(&self, candidates: impl Iterator<Item = Lost>, comparisons: usize, limit: usize) -> Vec<Lost> {
        let (mut tried, mut results) = (BTreeSet::new(), BTreeSet::new());
        let is_new = |lost: &Lost| {
            tried.insert(lost.iter().map(|it| (*it.start(), *it.end())).collect::<Vec<_>>())
                && (tried.len() > comparisons || results.insert(self.hash_after(lost)))
        };
        candidates.filter(is_new).take(limit).collect()
    }

    /// Returns a hash of the names and bytes that a loss leaves of the pending ones.
    fn hash_after(&self, lost: &Lost) -> u64 {
        let (files, kept_names) = self.survivors_of(lost);
        let (mut places, mut links) = (BTreeMap::new(), BTreeMap::<NodeId, i64>::new());
        for (change, _) in self.names.changes().iter().zip(kept_names).rev().filter(|(_, is_kept)| !is_kept) {
            for (place, before, after) in change.entries() {
                places.entry(place).or_insert((after, after)).1 = before;
                for (id, count) in [(before, 1), (after, -1)] {
                    id.inspect(|id| *links.entry(*id).or_default() += count);
                }
            }
        }
        places.retain(|_, (now, then)| now != then);
        let mut hasher = StableHasher::default();
        places.hash(&mut hasher);
        for ((id, dirty), survivors) in self.dirty_files().zip(files) {
            if i64::from(self.at(id).links) + links.get(&id).unwrap_or(&0) > 0 {
                let pages = dirty.pages_after(&survivors);
                (id, survivors.len).hash(&mut hasher);
                for start in dirty.pages.keys().map(|page| page * PAGE).take_while(|start| *start < survivors.len) {
                    let bytes = &mut [0; PAGE as usize][..PAGE.min(survivors.len - start) as usize];
                    pages.read(start, bytes);
                    bytes.hash(&mut hasher);
                }
            }
        }
        hasher.finish()
    }

    /// Returns what survives of each dirty file, and whether each change of a name does.
    fn survivors_of(&self, lost: &Lost) -> (Vec<Survivors>, Vec<bool>) {
        let (files, names) = (self.dirty_files().map(|(_, dirty)| dirty), self.names.changes());
        if self.config.model == DiskModel::Ext4 {
            let (cut, decisions) = self.decide_as_ext4(Some(lost));
            let files = files.zip(decisions).map(|(dirty, (_, mut decisions))| dirty.survivors(&mut decisions));
            return (files.collect(), survivors(names, |change| change.position < cut));
        }
        let mut keeps_next = chosen(lost);
        let files = files.map(|dirty| dirty.survivors(&mut chosen_fates(&mut keeps_next))).collect();
        (files, survivors(names, |_| keeps_next()))
    }
}
