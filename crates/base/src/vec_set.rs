//! [`VecSet`]: an ordered set that is fast to compile.

use crate::VecMap;

/// A set that is stored as a sorted list. [`VecMap`] says when that is better than a `BTreeSet`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct VecSet<T>(VecMap<T, ()>);

impl<T> VecSet<T> {
    /// Creates an empty set.
    pub const fn new() -> Self {
        Self(VecMap::new())
    }
}

impl<T: Ord> VecSet<T> {
    /// Adds `value`, and returns whether it is new.
    pub fn insert(&mut self, value: T) -> bool {
        self.0.insert(value, ()).is_none()
    }

    /// Returns whether the set has `value`.
    pub fn contains(&self, value: &T) -> bool {
        self.0.contains_key(value)
    }
}

impl<T> Default for VecSet<T> {
    fn default() -> Self {
        Self::new()
    }
}

#[cfg(test)]
mod tests {
    use super::VecSet;

    #[test]
    fn value_is_new_only_once() {
        let mut set = VecSet::new();
        assert_eq!([3, 1, 3, 2, 1].map(|value| set.insert(value)), [true, true, false, true, false]);
        assert_eq!([0, 2].map(|value| set.contains(&value)), [false, true]);
    }
}
