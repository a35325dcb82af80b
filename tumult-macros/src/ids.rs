//! Validates IDs: a prefix such as `INV_` and a number.

use syn::{LitStr, Path};

use crate::errors::Errors;

/// A kind of ID, with its prefix.
pub(crate) struct IdKind {
    prefix: &'static str,
    name: &'static str,
    /// Whether the number can have more than three digits, like that of an issue tracker.
    can_be_long: bool,
}

/// IDs of invariants, such as `INV_001`.
pub(crate) const INVARIANT: IdKind = IdKind { prefix: "INV_", name: "invariant", can_be_long: false };
/// IDs of failure modes, such as `FM_001`.
pub(crate) const FAILURE_MODE: IdKind = IdKind { prefix: "FM_", name: "failure mode", can_be_long: true };

impl IdKind {
    /// Returns whether `text` is a valid ID of this kind.
    pub(crate) fn matches(&self, text: &str) -> bool {
        text.strip_prefix(self.prefix).is_some_and(|digits| {
            let is_long = self.can_be_long && digits.len() > 3 && !digits.starts_with('0');
            (digits.len() == 3 || is_long) && digits.bytes().all(|byte| byte.is_ascii_digit())
        })
    }

    /// Returns whether `text` begins with the prefix of this kind.
    pub(crate) fn begins(&self, text: &str) -> bool {
        text.starts_with(self.prefix)
    }

    /// Returns the error message for the invalid ID `text`.
    pub(crate) fn complaint(&self, text: &str) -> String {
        let Self { prefix, name, can_be_long } = self;
        let or_long = if *can_be_long { ", or a number above 999" } else { "" };
        format!("invalid {name} ID `{text}`: expected `{prefix}` and three digits, for example `{prefix}001`{or_long}")
    }

    /// Reports `id` if it is not a valid ID of this kind.
    pub(crate) fn validate(&self, id: &LitStr, errors: &mut Errors) {
        let text = id.value();
        if !self.matches(&text) {
            errors.at(id, self.complaint(&text));
        }
    }
}

/// Returns the last segment of `path`, which is the ID of the constant that the path names.
pub(crate) fn last(path: &Path) -> String {
    path.segments.last().map(|segment| segment.ident.to_string()).unwrap_or_default()
}
