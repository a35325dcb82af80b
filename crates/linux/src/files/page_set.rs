//! A set of page numbers, stored as ranges: a mapping can have millions of pages.

use std::ops::Range;

/// Page numbers, as separate ranges in ascending order.
#[derive(Clone, Debug, Default)]
pub(super) struct PageSet(Vec<Range<u64>>);

impl PageSet {
    /// Adds the pages of `new`, and returns those that were missing.
    pub(super) fn add(&mut self, new: Range<u64>) -> Vec<Range<u64>> {
        let (mut missing, mut whole) = (vec![], new.clone());
        let mut next = new.start;
        for known in self.0.extract_if(.., |known| known.start <= new.end && new.start <= known.end) {
            if next < known.start {
                missing.push(next..known.start);
            }
            next = next.max(known.end);
            whole = whole.start.min(known.start)..whole.end.max(known.end);
        }
        if next < new.end {
            missing.push(next..new.end);
        }
        let place = self.0.partition_point(|known| known.start < whole.start);
        self.0.insert(place, whole);
        missing
    }

    pub(super) fn contains(&self, page: u64) -> bool {
        self.0.iter().any(|range| range.contains(&page))
    }
}

#[cfg(test)]
mod tests {
    use super::PageSet;

    #[test]
    #[expect(clippy::single_range_in_vec_init, reason = "a set is a list of ranges")]
    fn add_returns_the_missing_pages_and_joins_ranges() {
        let mut set = PageSet::default();
        assert_eq!(set.add(10..20), [10..20]);
        assert_eq!(set.add(30..40), [30..40]);
        assert_eq!(set.add(12..18), []);
        assert_eq!(set.add(5..50), [5..10, 20..30, 40..50]);
        assert_eq!(set.add(50..60), [50..60]);
        assert_eq!(set.0, [5..60]);
        assert!(set.contains(5) && set.contains(59) && !set.contains(4) && !set.contains(60));
    }
}
