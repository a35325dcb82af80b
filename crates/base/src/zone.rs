//! [`Zone`]: the part of a disk that silent faults may corrupt.
//!
//! Replicated data survives generated corruption if each disk is corrupted in a different part.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::Bytes;

/// The part of a disk that a fault may affect. The default is the whole disk.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Zone {
    /// Limits the zone to this file, or to the files below this directory.
    pub under: Option<String>,
    /// Limits the zone to these blocks of each file.
    pub part: Option<Part>,
}

/// `count` consecutive blocks out of every `of` blocks of a file, starting at block `first`.
///
/// Two parts with the same `of` and `block` are disjoint if their ranges `first..first + count`, modulo `of`, are
/// disjoint.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Part {
    /// The first block of the part.
    pub first: u32,
    /// The number of consecutive blocks.
    pub count: u32,
    /// The number of blocks after which the pattern repeats.
    pub of: u32,
    /// The length of a block, a multiple of 512 bytes.
    pub block: Bytes,
}

impl Zone {
    /// The whole disk.
    pub const WHOLE: Self = Self { under: None, part: None };
}

/// The parts of [`Zone`] that only tumult's own crates use.
#[doc(hidden)]
pub trait ZoneInternals {
    /// Returns whether the zone's path restriction allows the file `path`.
    fn has_path(&self, path: &str) -> bool;

    /// Returns whether the zone's block restriction allows the byte at `offset` of a file.
    fn has_offset(&self, offset: u64) -> bool;

    /// Returns whether the path of one zone contains the path of the other.
    fn meets_path(&self, other: &Self) -> bool;
}

impl ZoneInternals for Zone {
    fn has_path(&self, path: &str) -> bool {
        self.under.as_ref().is_none_or(|under| is_under(path, under))
    }

    fn has_offset(&self, offset: u64) -> bool {
        self.part.is_none_or(|part| part.has((offset / part.block.0.max(1) % u64::from(part.of.max(1))) as u32))
    }

    fn meets_path(&self, other: &Self) -> bool {
        match (&self.under, &other.under) {
            (Some(a), Some(b)) => is_under(a, b) || is_under(b, a),
            _ => true,
        }
    }
}

/// The parts of [`Part`] that only tumult's own crates use.
#[doc(hidden)]
pub trait PartInternals {
    /// Returns whether the part contains the blocks whose number modulo `of` is `class`.
    fn has(&self, class: u32) -> bool;

    /// Returns the reason why the part is invalid, and the fix; `None` if it is valid.
    fn flaw(&self) -> Option<&'static str>;
}

impl PartInternals for Part {
    fn has(&self, class: u32) -> bool {
        (class + self.of - self.first % self.of) % self.of < self.count
    }

    fn flaw(&self) -> Option<&'static str> {
        if self.of == 0 || self.first >= self.of || self.count == 0 || self.count > self.of {
            Some("the block range is invalid: write first block, count and period, as in `part 1+2/5 by 4096B`")
        } else if self.block.0 == 0 || !self.block.0.is_multiple_of(512) {
            Some("the block length is invalid: write a multiple of 512 bytes, such as 4096B")
        } else {
            None
        }
    }
}

impl fmt::Display for Part {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}+{}/{} by {}B", self.first, self.count, self.of, self.block.0)
    }
}

/// Returns whether `path` is `above` or lies below it. Both are paths as programs write them.
fn is_under(path: &str, above: &str) -> bool {
    fn names(path: &str) -> impl Iterator<Item = &str> {
        path.split('/').filter(|name| !name.is_empty() && *name != ".")
    }
    let mut path = names(path);
    names(above).all(|name| path.next() == Some(name))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn zone_contains_the_files_below_its_path() {
        let zone = Zone { under: Some("/wal".into()), part: None };
        for (path, is_in) in [("/wal", true), ("wal/log", true), ("/wal/", true), ("/wall", false), ("/", false)] {
            assert_eq!(zone.has_path(path), is_in, "{path}");
        }
        assert!(Zone::WHOLE.has_path("/anything") && Zone::WHOLE.has_offset(u64::MAX));
    }

    #[test]
    fn parts_of_different_ranges_share_no_block() {
        let part = |first, count| Part { first, count, of: 5, block: Bytes(1024) };
        let classes = |part: Part| (0..5).filter(|class| part.has(*class)).collect::<Vec<_>>();
        assert_eq!(classes(part(1, 2)), [1, 2]);
        assert_eq!(classes(part(4, 2)), [0, 4], "the range wraps around");
        let zone = Zone { under: None, part: Some(part(1, 1)) };
        let offsets: Vec<u64> = (0..12).map(|n| n * 512).filter(|offset| zone.has_offset(*offset)).collect();
        assert_eq!(offsets, [1024, 1536]);
    }

    #[test]
    fn invalid_block_range_is_rejected_with_an_example() {
        let part = |first, count, of, block| Part { first, count, of, block: Bytes(block) };
        assert_eq!(part(1, 2, 5, 512).flaw(), None);
        for bad in [part(5, 1, 5, 512), part(0, 0, 5, 512), part(0, 6, 5, 512), part(0, 1, 0, 512)] {
            assert!(bad.flaw().unwrap().contains("part 1+2/5"), "{bad}");
        }
        assert!(part(0, 1, 2, 100).flaw().unwrap().contains("multiple of 512"));
    }
}
