//! Validation rules of `#[test]` and `#[experiment]`.

use super::{Kind, parse::Entry};
use crate::{errors::Errors, function};

/// Reports every mistake in `entry`.
pub(super) fn validate(kind: Kind, entry: &Entry, errors: &mut Errors) {
    entry.keys.validate(errors);
    function::validate(&entry.function, kind.shape(), errors);
    function::validate_only_test(&entry.function, kind.shape(), errors);
}
