//! The code in which a processor's module finds the atomic operations, and the stubs that it writes for them.

use std::ops::Range;

use super::Operation;

/// The code of a program. Positions are offsets in it, and wrap around for the constants before it.
#[allow(dead_code, reason = "`pointers` and `constant` matter only where a jump replaces several instructions")]
pub(crate) struct Program<'a> {
    pub(crate) code: &'a [u8],
    pub(crate) functions: &'a [Range<usize>],
    /// The functions that make one atomic operation, in ascending order.
    pub(crate) accessors: &'a [(usize, Operation)],
    /// The positions to which constants and variables point.
    pub(crate) pointers: &'a [usize],
    /// Reads four bytes of the constants, if there are any at a position.
    pub(crate) constant: &'a dyn Fn(usize) -> Option<i32>,
}

impl Program<'_> {
    /// Returns the operation of the accessor that starts at a position.
    pub(crate) fn accessor(&self, at: usize) -> Option<Operation> {
        self.accessors.binary_search_by_key(&at, |(start, _)| *start).ok().map(|index| self.accessors[index].1)
    }
}

/// The stubs of a program. Positions are offsets from the start of its code, and wrap around for the stubs before it.
pub(crate) struct Stubs {
    pub(crate) bytes: Vec<u8>,
    /// The positions of the first byte, and of the function that calls the watcher.
    pub(crate) start: usize,
    pub(crate) enter: usize,
    /// The offset of a thread's watcher from its thread pointer.
    pub(crate) watcher: i32,
}

impl Stubs {
    /// Returns the position of the next byte.
    pub(crate) const fn here(&self) -> usize {
        self.start.wrapping_add(self.bytes.len())
    }
}
