//! The final status of an experiment.

use tumult_journal::Status;

/// The facts that determine the status. `Default` describes a successful run.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "five independent facts, each with its name")]
pub(crate) struct Facts {
    /// A hypothesis failed before the fault, or the baseline was anomalous and the experiment aborts on anomalies.
    pub(crate) failed_before_fault: bool,
    /// A declared action failed.
    pub(crate) action_failed: bool,
    /// A hypothesis failed during the fault or after it.
    pub(crate) hypothesis_violated: bool,
    /// An invariant was violated.
    pub(crate) invariant_violated: bool,
    /// The run ended before its planned end.
    pub(crate) stopped_early: bool,
}

impl Facts {
    /// Returns the status: aborted if a hypothesis failed before the fault;
    /// failed if an action failed; deviated if a hypothesis or an invariant was violated; otherwise completed, or
    /// interrupted if the run was stopped early. `interrupted` ranks last, because findings from before the stop remain
    /// valid.
    pub(crate) fn status(self) -> Status {
        if self.failed_before_fault {
            Status::Aborted
        } else if self.action_failed {
            Status::Failed
        } else if self.hypothesis_violated || self.invariant_violated {
            Status::Deviated
        } else if self.stopped_early {
            Status::Interrupted
        } else {
            Status::Completed
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn statuses_follow_their_order_of_precedence() {
        let mut facts = Facts::default();
        assert_eq!(facts.status(), Status::Completed);
        facts.stopped_early = true;
        assert_eq!(facts.status(), Status::Interrupted);
        facts.invariant_violated = true;
        assert_eq!(facts.status(), Status::Deviated);
        facts.action_failed = true;
        assert_eq!(facts.status(), Status::Failed);
        facts.failed_before_fault = true;
        assert_eq!(facts.status(), Status::Aborted);
        assert_eq!(Facts { hypothesis_violated: true, ..Facts::default() }.status(), Status::Deviated);
    }
}
