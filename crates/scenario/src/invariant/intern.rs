//! Interns strings and invariants that are not statics: those of another process of this program, and those that a
//! simulation creates from names.
//!
//! Each value is leaked once. Their number is bounded by the number of names in the program.

use std::collections::BTreeSet;
use std::sync::{Mutex, PoisonError};

use super::InvariantInfo;

/// Returns the interned string.
pub fn text(text: &str) -> &'static str {
    static TEXTS: Mutex<BTreeSet<&'static str>> = Mutex::new(BTreeSet::new());
    let mut texts = TEXTS.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some(known) = texts.get(text) {
        return known;
    }
    let new: &'static str = Box::leak(text.into());
    texts.insert(new);
    new
}

/// Returns the interned invariant.
pub fn invariant(info: InvariantInfo) -> &'static InvariantInfo {
    static INVARIANTS: Mutex<BTreeSet<&'static InvariantInfo>> = Mutex::new(BTreeSet::new());
    let mut invariants = INVARIANTS.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some(known) = invariants.get(&info) {
        return known;
    }
    let new: &'static InvariantInfo = Box::leak(Box::new(info));
    invariants.insert(new);
    new
}

/// Returns the interned tags of an invariant.
pub fn tags(tags: &[String]) -> &'static [&'static str] {
    static TAGS: Mutex<BTreeSet<&'static [&'static str]>> = Mutex::new(BTreeSet::new());
    let new: Vec<&'static str> = tags.iter().map(|tag| text(tag)).collect();
    let mut all = TAGS.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some(known) = all.get(&*new) {
        return known;
    }
    let new: &'static [&'static str] = Box::leak(new.into_boxed_slice());
    all.insert(new);
    new
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn equal_values_are_interned_once() {
        assert!(std::ptr::eq(text("a name"), text(&String::from("a name"))));
        let tags = || tags(&["data".into(), "recovery".into()]);
        assert!(std::ptr::eq(tags(), tags()));
        let info = InvariantInfo { id: "INV_907", title: "", tags: tags(), name: "", module: "", file: "", line: 1 };
        assert!(std::ptr::eq(invariant(info), invariant(info)));
    }
}
