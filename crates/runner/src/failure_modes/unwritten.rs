//! Failure modes that `cargo tumult new` has created and that are not written yet. They compile, and fail with a list
//! of the missing parts.

use super::FailureMode;
use tumult_scenario::invariant::{Invariant, InvariantInfo, Verdict};

/// A placeholder for text that is not written yet. A failure mode fails while its title or its spec.md contains it.
pub const UNWRITTEN: &str = "(unwritten)";

static NONE: InvariantInfo = InvariantInfo {
    id: "INV_000",
    title: "the invariant is not named yet",
    tags: &[],
    name: "INV_000",
    module: module_path!(),
    file: file!(),
    line: line!(),
};

/// A placeholder for the invariant that a new failure mode violates, until its author names one. Invariant numbers
/// begin at 001, so this one is not in the catalogue. A failure mode that names it fails.
pub const INV_000: Invariant<()> = Invariant { info: &NONE, check: |()| Verdict::Holds };

/// Returns a list of the missing parts of a failure mode, one per line; `None` if it is complete.
pub(super) fn missing(mode: &FailureMode) -> Option<String> {
    let mut missing = vec![];
    let source = mode.decl.file;
    if mode.title.contains(UNWRITTEN) {
        missing.push(format!("{source}: the first line of its documentation, which says what fails and why"));
    }
    if mode.violates.iter().any(|invariant| invariant.id == NONE.id) {
        missing.push(format!("{source}: the invariant that it violates, in place of INV_000; in spec.md as well"));
        missing.push(format!("{source}: the scenario, which violates the invariant unless `x.guarded()` is true"));
    }
    let sections: Vec<&str> = mode
        .spec
        .split("\n## ")
        .filter(|section| section.contains(UNWRITTEN))
        .filter_map(|section| section.lines().next())
        .collect();
    if !sections.is_empty() {
        missing.push(format!("spec.md beside it: {}", sections.join(", ")));
    }
    (!missing.is_empty()).then(|| format!("{} is not written yet; missing:\n  {}", mode.id, missing.join("\n  ")))
}
