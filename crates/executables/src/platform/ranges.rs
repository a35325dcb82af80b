//! A set of addresses.

use std::ops::Range;

/// Sorted ranges that are not empty and do not touch each other.
#[derive(Clone, Debug, Default)]
pub(crate) struct Ranges(Vec<Range<usize>>);

impl Ranges {
    pub(crate) fn insert(&mut self, new: Range<usize>) {
        let first = self.0.partition_point(|other| other.end < new.start);
        let end = self.0.partition_point(|other| other.start <= new.end);
        let merged =
            self.0[first..end].iter().fold(new, |all, other| all.start.min(other.start)..all.end.max(other.end));
        self.0.splice(first..end, Some(merged).filter(|merged| !merged.is_empty()));
    }

    pub(crate) fn remove(&mut self, gone: Range<usize>) {
        let touched = self.overlapping(&gone);
        if !touched.is_empty() && !gone.is_empty() {
            let rest = [self.0[touched.start].start..gone.start, gone.end..self.0[touched.end - 1].end];
            self.0.splice(touched, rest.into_iter().filter(|part| !part.is_empty()));
        }
    }

    pub(crate) fn overlaps(&self, range: &Range<usize>) -> bool {
        !self.overlapping(range).is_empty()
    }

    /// Returns the start of the highest `len` addresses `within` a range that are not in the set.
    pub(crate) fn highest_gap(&self, len: usize, within: &Range<usize>) -> Option<usize> {
        let mut end = within.end;
        for used in self.0[self.overlapping(within)].iter().rev() {
            if end.saturating_sub(used.end) >= len {
                break;
            }
            end = used.start;
        }
        end.checked_sub(len).filter(|start| *start >= within.start)
    }

    /// Returns the indices of the ranges that overlap `range`.
    fn overlapping(&self, range: &Range<usize>) -> Range<usize> {
        self.0.partition_point(|other| other.end <= range.start)
            ..self.0.partition_point(|other| other.start < range.end)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_short_sequences_of_changes_agree_with_a_set_of_bits() {
        const END: usize = 6;
        let bits = |range: &Range<usize>| (1_u32 << range.end) - (1 << range.start);
        let all: Vec<_> = (0..END).flat_map(|start| (start + 1..=END).map(move |end| start..end)).collect();
        for (a, b) in all.iter().flat_map(|a| all.iter().map(move |b| (a, b))) {
            for gone in &all {
                let mut set = Ranges::default();
                set.insert(a.clone());
                set.insert(b.clone());
                set.remove(gone.clone());
                let expected = (bits(a) | bits(b)) & !bits(gone);
                assert!(set.0.windows(2).all(|pair| pair[0].end < pair[1].start), "{set:?}");
                assert!(all.iter().all(|range| set.overlaps(range) == (bits(range) & expected != 0)), "{set:?}");
                let gap = (1..END - 2).rev().find(|start| bits(&(*start..start + 2)) & expected == 0);
                assert_eq!(set.highest_gap(2, &(1..END - 1)), gap, "{set:?}");
            }
        }
    }
}
