//! Interns invariants that are not statics: those of another process of this program, and those that a simulation creates
//! from names.

use super::InvariantInfo;
use tumult_runtime::runtime::{Interner, intern_str};

/// Returns the interned invariant.
pub fn invariant(info: InvariantInfo) -> &'static InvariantInfo {
    static INVARIANTS: Interner<InvariantInfo> = Interner::new();
    INVARIANTS.intern(&info, || Box::leak(Box::new(info)))
}

/// Returns the interned tags of an invariant.
pub fn tags(tags: &[String]) -> &'static [&'static str] {
    static TAGS: Interner<[&'static str]> = Interner::new();
    let tags: Vec<&'static str> = tags.iter().map(|tag| intern_str(tag)).collect();
    TAGS.intern(&tags, || tags.clone().leak())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn equal_values_are_interned_once() {
        assert!(std::ptr::eq(intern_str("a name"), intern_str(&String::from("a name"))));
        let tags = || tags(&["data".into(), "recovery".into()]);
        assert!(std::ptr::eq(tags(), tags()));
        let info = InvariantInfo { id: "INV_907", title: "", tags: tags(), name: "", module: "", file: "", line: 1 };
        assert!(std::ptr::eq(invariant(info), invariant(info)));
    }
}
