//! Validation rules of `#[invariant]`.

use super::{SHAPE, parse::Invariant};
use crate::{docs, errors::Errors, function, ids};

/// The valid tags. A violation of a `data` invariant counts as data loss in the journal, a `recovery` invariant must
/// not be newly violated after a recovery has run, and a `liveness` invariant is checked only after faults have ended.
const TAGS: [&str; 3] = ["data", "recovery", "liveness"];

/// Reports every mistake in `invariant`. Returns whether the constant can be generated nevertheless: its name and type
/// are valid.
pub(super) fn validate(invariant: &Invariant, errors: &mut Errors) -> bool {
    let before = errors.count();
    if let Some(id) = &invariant.id {
        ids::INVARIANT.validate(id, errors);
    }
    function::validate(&invariant.function, &SHAPE, errors);
    let sound =
        invariant.id.is_some() && errors.count() == before + usize::from(function::returns_bool(&invariant.function));

    docs::require_title(&invariant.function, errors);
    for (index, tag) in invariant.tags.iter().enumerate() {
        let name = tag.value();
        if !TAGS.contains(&name.as_str()) {
            errors.at(tag, format!("unknown tag `{name}`: the tags are `data`, `recovery` and `liveness`"));
        } else if invariant.tags[..index].iter().any(|earlier| earlier.value() == name) {
            errors.at(tag, format!("the tag `{name}` is given twice: remove one"));
        }
    }
    sound
}
