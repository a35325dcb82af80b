//! Interns values that must be `'static`, but come from another process of this program or are made from names.
//!
//! Each value is leaked once. Their number is bounded by the number of names in the program.

use std::sync::{Mutex, PoisonError};

use serde::{Deserialize as _, Deserializer};

/// The interned values of one type, sorted.
#[derive(Debug)]
pub struct Interner<T: ?Sized + 'static>(Mutex<Vec<&'static T>>);

impl<T: Ord + ?Sized> Interner<T> {
    /// Creates an interner without values.
    #[expect(clippy::new_without_default, reason = "an interner is a static")]
    pub const fn new() -> Self {
        Self(Mutex::new(Vec::new()))
    }

    /// Returns the interned value that equals `value`. If there is none, adds the copy that `leak` makes.
    pub fn intern(&self, value: &T, leak: impl FnOnce() -> &'static T) -> &'static T {
        let mut known = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let at = known.partition_point(|other| *other < value);
        if known.get(at).is_none_or(|other| *other != value) {
            known.insert(at, leak());
        }
        known[at]
    }
}

/// Returns the interned string.
pub fn intern_str(text: &str) -> &'static str {
    static TEXTS: Interner<str> = Interner::new();
    TEXTS.intern(text, || Box::leak(text.into()))
}

/// Deserializes a string and interns it. The field must have the type `&'static core::primitive::str`: serde would try to
/// borrow a `&'static str` from the input.
pub(super) fn deserialize<'de, D: Deserializer<'de>>(from: D) -> Result<&'static str, D::Error> {
    String::deserialize(from).map(|text| intern_str(&text))
}
