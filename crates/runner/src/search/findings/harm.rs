//! The check of a finding decides its rank, its guard and its suggested name.

use super::Finding;
use super::checks::CHECKS;
use crate::search::former_names::current_id;

/// The consequence of each of the [`CHECKS`].
const WORDS: [&str; CHECKS.len()] =
    ["outage", "lost write", "wrong data", "partial write", "repeated effect", "unclean stop"];

impl Finding {
    /// Returns the position of its check among the built-in ones. Any other failure follows them.
    pub(super) fn harm(&self) -> usize {
        let id = self.check.as_deref().map(|id| current_id(id).unwrap_or(id));
        CHECKS.iter().position(|check| Some(*check) == id).unwrap_or(CHECKS.len())
    }

    /// Returns a name for its failure mode, such as "lost write after power loss".
    pub(super) fn suggested_name(&self) -> String {
        let harm = *WORDS.get(self.harm()).unwrap_or(&"failure");
        self.fault.map_or_else(|| harm.into(), |fault| format!("{harm} after {fault}").replace('-', " "))
    }
}
