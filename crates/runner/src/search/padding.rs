//! Changes the heap addresses of a run, so that a run that depends on addresses shows it.

use std::hint::black_box;

use serde::{Deserialize, Serialize};

use tumult_base::{Key, Seed};

/// The seed of the allocations that disturb the heap before a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub(crate) struct Padding(u64);

/// Sizes of small blocks that are freed in a random order. Allocators reuse the blocks freed last, so the run's own
/// small allocations get addresses in another order.
const SIZES: [usize; 12] = [8, 24, 40, 56, 72, 104, 136, 200, 264, 392, 520, 1032];
/// Number of blocks of each size: more than a thread's cache of free blocks holds (7 for each size in glibc).
const BLOCKS: usize = 48;

impl Padding {
    /// Leaves the heap as it is.
    pub(crate) const NONE: Self = Self(0);

    /// Returns the `n`th way to disturb the heap, counted from 1.
    pub(crate) const fn number(n: u64) -> Self {
        Self(n)
    }

    /// Disturbs the heap of this thread. The caller keeps the returned blocks until the run is over.
    pub(crate) fn apply(self) -> Vec<Vec<u8>> {
        if self == Self::NONE {
            return vec![];
        }
        let mut stream = Key::root(Seed(self.0)).child("padding").stream();
        let mut blocks: Vec<Vec<u8>> =
            SIZES.iter().flat_map(|size| (0..BLOCKS).map(|_| black_box(Vec::with_capacity(*size)))).collect();
        stream.shuffle(&mut blocks);
        // Half of the blocks stay allocated, so that the allocator does not merge the freed ones into large blocks.
        blocks.truncate(blocks.len() / 2);
        // Blocks of odd sizes shift all later allocations.
        blocks.extend((0..8).map(|_| black_box(Vec::with_capacity(stream.below(4096) as usize | 1))));
        blocks
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn padded_threads_allocate_in_another_order() {
        let order = |padding: Padding| {
            let thread = std::thread::spawn(move || {
                let _padded = padding.apply();
                let boxes: Vec<Box<[u8; 40]>> = (0..16).map(|_| Box::new([0; 40])).collect();
                let mut by_address: Vec<usize> = (0..16).collect();
                by_address.sort_by_key(|i| std::ptr::from_ref(&*boxes[*i]) as usize);
                by_address
            });
            thread.join().unwrap()
        };
        // The heap of a thread can be so full or so empty that one padding has no effect.
        let orders: BTreeSet<Vec<usize>> = (1..=8).map(|n| order(Padding::number(n))).collect();
        assert!(orders.len() > 1, "{orders:?}");
    }
}
