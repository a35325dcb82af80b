//! Journal records of the actions and hypotheses of an experiment.

use serde::{Deserialize, Serialize};

use super::vocabulary::ProbeMode;

/// An action of the method or of the rollback. `error` is set if it failed.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ActionRecord {
    /// The action's name.
    pub name: String,
    /// The result of the action.
    pub status: ActionStatus,
    /// Start time.
    pub started_at_ns: i64,
    /// End time.
    pub ended_at_ns: i64,
    /// The returned value as text.
    pub output: Option<String>,
    /// The reason for the failure.
    pub error: Option<String>,
    #[doc(hidden)]
    #[serde(skip)]
    pub _non_exhaustive: (),
}

/// The result of an action.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ActionStatus {
    /// The action succeeded.
    Succeeded,
    /// The action failed.
    Failed,
    /// The action was not run.
    Skipped,
}

/// The parts of [`ActionRecord`] that only tumult's own crates use.
#[doc(hidden)]
pub trait ActionRecordInternals {
    /// Creates the record of an action that has run.
    fn new(name: impl Into<String>, result: Result<Option<String>, String>, from_ns: i64, to_ns: i64) -> Self;
}

impl ActionRecordInternals for ActionRecord {
    fn new(name: impl Into<String>, result: Result<Option<String>, String>, from_ns: i64, to_ns: i64) -> Self {
        let status = if result.is_ok() { ActionStatus::Succeeded } else { ActionStatus::Failed };
        let (output, error) = match result {
            Ok(output) => (output, None),
            Err(error) => (None, Some(error)),
        };
        Self {
            name: name.into(),
            status,
            started_at_ns: from_ns,
            ended_at_ns: to_ns,
            output,
            error,
            _non_exhaustive: (),
        }
    }
}

/// A steady-state hypothesis and the results of its checks.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct HypothesisRecord {
    /// The claim of the hypothesis.
    pub title: String,
    /// The tolerated values as text.
    pub tolerance: String,
    /// The checks in chronological order. A continuous hypothesis has only the first, the last and the failed checks.
    pub checks: Vec<HypothesisCheck>,
    #[doc(hidden)]
    #[serde(skip)]
    pub _non_exhaustive: (),
}

/// One check of a hypothesis.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct HypothesisCheck {
    /// The phase of the check.
    pub mode: ProbeMode,
    /// Time of the check.
    pub epoch_ns: i64,
    /// The measured number; absent if the measurement failed or returned text.
    pub value: Option<f64>,
    /// The measured text.
    pub text: Option<String>,
    /// Whether the value is within the tolerance; false if the measurement failed.
    pub held: bool,
    #[doc(hidden)]
    #[serde(skip)]
    pub _non_exhaustive: (),
}

impl HypothesisRecord {
    /// Returns whether every check of `mode` passed, or `None` if there was none.
    pub fn held(&self, mode: ProbeMode) -> Option<bool> {
        let mut of_mode = self.checks.iter().filter(|c| c.mode == mode).peekable();
        of_mode.peek()?;
        Some(of_mode.all(|c| c.held))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hypothesis_holds_if_every_check_of_the_mode_passes() {
        let check =
            |mode, held| HypothesisCheck { mode, epoch_ns: 0, value: None, text: None, held, _non_exhaustive: () };
        let hypothesis = HypothesisRecord {
            title: "serves reads".into(),
            tolerance: "0.99..=1".into(),
            checks: vec![check(ProbeMode::Before, true), check(ProbeMode::After, true), check(ProbeMode::After, false)],
            _non_exhaustive: (),
        };
        assert_eq!(hypothesis.held(ProbeMode::Before), Some(true));
        assert_eq!(hypothesis.held(ProbeMode::After), Some(false));
        assert_eq!(hypothesis.held(ProbeMode::Continuous), None);
    }

    #[test]
    fn failed_action_contains_its_error() {
        let failed = ActionRecord::new("reconcile", Err("no store".into()), 1, 2);
        assert_eq!((failed.status, failed.error.as_deref()), (ActionStatus::Failed, Some("no store")));
        let done = ActionRecord::new("reconcile", Ok(Some("3 rows".into())), 1, 2);
        assert_eq!((done.status, done.output.as_deref()), (ActionStatus::Succeeded, Some("3 rows")));
    }
}
