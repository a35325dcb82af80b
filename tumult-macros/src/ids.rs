//! Validates the IDs of invariants and of failure modes.

use syn::{LitStr, Path};

use crate::errors::Errors;

/// A kind of ID.
pub(crate) struct IdKind {
    name: &'static str,
    is_valid: fn(&str) -> bool,
    /// Describes the valid IDs.
    form: &'static str,
}

/// IDs of invariants, which are the names of constants.
pub(crate) const INVARIANT: IdKind = IdKind {
    name: "invariant",
    is_valid: |text| {
        text.starts_with(|c: char| c.is_ascii_uppercase())
            && text.bytes().all(|it| matches!(it, b'A'..=b'Z' | b'0'..=b'9' | b'_'))
    },
    form: "a name in capitals, for example `NO_OVERSELL` or `INV_001`",
};
/// IDs of failure modes, such as `FM_001`.
pub(crate) const FAILURE_MODE: IdKind = IdKind {
    name: "failure mode",
    is_valid: |text| {
        text.strip_prefix("FM_").is_some_and(|it| !it.is_empty() && it.bytes().all(|byte| byte.is_ascii_digit()))
    },
    form: "`FM_` and a number, for example `FM_63`",
};

impl IdKind {
    /// Returns whether `text` is a valid ID of this kind.
    pub(crate) fn matches(&self, text: &str) -> bool {
        (self.is_valid)(text)
    }

    /// Reports `id` if it is not a valid ID of this kind.
    pub(crate) fn validate(&self, id: &LitStr, errors: &mut Errors) {
        let text = id.value();
        if !self.matches(&text) {
            errors.at(id, format!("invalid {} ID `{text}`: expected {}", self.name, self.form));
        }
    }
}

/// Returns the last segment of `path`, which is the ID of the constant that the path names.
pub(crate) fn last(path: &Path) -> String {
    path.segments.last().map_or_default(|segment| segment.ident.to_string())
}
