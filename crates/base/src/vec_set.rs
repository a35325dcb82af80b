//! [`VecSet`]: an ordered set that is fast to compile.

use std::borrow::Borrow;
use std::fmt;

use serde::{Deserialize, Serialize};

use crate::OrderBy;

/// A set that is stored as a sorted list. [`VecMap`](crate::VecMap) says when that is better than a `BTreeSet`.
///
/// Collecting a set sorts only once, so it suits any number of values. Many single insertions need a `BTreeSet`.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(from = "Vec<T>", bound(deserialize = "T: Ord + Deserialize<'de>"))]
pub struct VecSet<T>(Vec<T>);

impl<T> VecSet<T> {
    /// Creates an empty set.
    pub const fn new() -> Self {
        Self(Vec::new())
    }
}

impl<T: Ord> VecSet<T> {
    /// Adds `value`, and returns whether it is new.
    pub fn insert(&mut self, value: T) -> bool {
        let Err(at) = self.0.binary_search(&value) else { return false };
        self.0.insert(at, value);
        true
    }

    /// Returns whether the set has `value`.
    pub fn contains<Q: Ord + ?Sized>(&self, value: &Q) -> bool
    where
        T: Borrow<Q>,
    {
        self.0.binary_search_by(|other| other.borrow().cmp(value)).is_ok()
    }

    /// Removes the values that `keep` rejects.
    pub fn retain(&mut self, keep: impl FnMut(&T) -> bool) {
        self.0.retain(keep);
    }

    /// Returns the values that `other` has too.
    pub fn intersection<'a>(&'a self, other: &'a Self) -> impl Iterator<Item = &'a T> + Clone {
        self.iter().filter(|value| other.contains(*value))
    }

    /// Returns the values that `other` lacks.
    pub fn difference<'a>(&'a self, other: &'a Self) -> impl Iterator<Item = &'a T> + Clone {
        self.iter().filter(|value| !other.contains(*value))
    }

    /// Returns whether the sets have no value in common.
    pub fn is_disjoint(&self, other: &Self) -> bool {
        self.intersection(other).next().is_none()
    }

    /// Returns whether `other` has all values of this set.
    pub fn is_subset(&self, other: &Self) -> bool {
        self.difference(other).next().is_none()
    }
}

impl<T> std::ops::Deref for VecSet<T> {
    type Target = [T];

    fn deref(&self) -> &[T] {
        &self.0
    }
}

impl<T: Ord + Clone> std::ops::Sub for &VecSet<T> {
    type Output = VecSet<T>;

    /// Returns the values that `other` lacks.
    fn sub(self, other: Self) -> VecSet<T> {
        VecSet(self.difference(other).cloned().collect())
    }
}

impl<T: Ord + Clone> std::ops::BitXor for &VecSet<T> {
    type Output = VecSet<T>;

    /// Returns the values that only one of the sets has.
    fn bitxor(self, other: Self) -> VecSet<T> {
        self.difference(other).chain(other.difference(self)).cloned().collect()
    }
}

impl<T> Default for VecSet<T> {
    fn default() -> Self {
        Self::new()
    }
}

impl<T: Ord> From<Vec<T>> for VecSet<T> {
    fn from(mut values: Vec<T>) -> Self {
        values.order();
        values.dedup();
        Self(values)
    }
}

impl<T: Ord, const N: usize> From<[T; N]> for VecSet<T> {
    fn from(values: [T; N]) -> Self {
        Vec::from(values).into()
    }
}

impl<T: Ord> FromIterator<T> for VecSet<T> {
    fn from_iter<I: IntoIterator<Item = T>>(values: I) -> Self {
        Vec::from_iter(values).into()
    }
}

impl<T: Ord> Extend<T> for VecSet<T> {
    fn extend<I: IntoIterator<Item = T>>(&mut self, values: I) {
        for value in values {
            self.insert(value);
        }
    }
}

impl<T> IntoIterator for VecSet<T> {
    type Item = T;
    type IntoIter = std::vec::IntoIter<T>;

    fn into_iter(self) -> Self::IntoIter {
        self.0.into_iter()
    }
}

impl<'a, T> IntoIterator for &'a VecSet<T> {
    type Item = &'a T;
    type IntoIter = std::slice::Iter<'a, T>;

    fn into_iter(self) -> Self::IntoIter {
        self.0.iter()
    }
}

impl<T: fmt::Debug> fmt::Debug for VecSet<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_set().entries(&self.0).finish()
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use proptest::prelude::*;

    use super::VecSet;

    fn values() -> impl Strategy<Value = Vec<u8>> {
        prop::collection::vec(0..12_u8, 0..12)
    }

    proptest! {
        #[test]
        fn set_behaves_like_a_btree_set(first in values(), added in values(), second in values()) {
            let (mut set, mut model) = (VecSet::from_iter(first.clone()), BTreeSet::from_iter(first));
            for value in added {
                prop_assert_eq!(set.contains(&value), model.contains(&value));
                prop_assert_eq!(set.insert(value), model.insert(value));
            }
            let (other, other_model) = (VecSet::from(second.clone()), BTreeSet::from_iter(second));
            prop_assert!(set.intersection(&other).eq(model.intersection(&other_model)));
            prop_assert!(set.difference(&other).eq(model.difference(&other_model)));
            prop_assert!((&set - &other).iter().eq(&(&model - &other_model)));
            prop_assert!((&set ^ &other).iter().eq(&(&model ^ &other_model)));
            prop_assert_eq!(set.is_disjoint(&other), model.is_disjoint(&other_model));
            prop_assert_eq!(set.is_subset(&other), model.is_subset(&other_model));
            prop_assert_eq!(set.cmp(&other), model.cmp(&other_model));
            set.extend(other);
            model.extend(other_model);
            set.retain(|value| value % 3 != 0);
            model.retain(|value| value % 3 != 0);
            prop_assert_eq!(format!("{set:?}"), format!("{model:?}"));
            let json = serde_json::to_string(&model).unwrap();
            prop_assert_eq!(&serde_json::to_string(&set).unwrap(), &json);
            prop_assert_eq!(serde_json::from_str::<VecSet<u8>>(&json).unwrap(), set);
        }
    }
}
