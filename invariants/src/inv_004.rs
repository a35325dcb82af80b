//! `INV_004`: recovery keeps accepted and completed work.

use tumult_sim::{Verdict, invariant, violated};

use crate::WorkHistory;

/// Recovery restores correctness: after it, no completed work is forgotten and no accepted work is dropped.
///
/// A job counts as accepted or completed once a client or a worker got the confirmation.
#[invariant(id = "INV_004", tags = ["data", "recovery"])]
pub fn recovery_restores(work: &WorkHistory) -> Verdict {
    match work.flaw() {
        None => Verdict::Holds,
        Some(flaw) => violated!("{flaw}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::JobId;

    const ONE: JobId = JobId(1);
    const TWO: JobId = JobId(2);

    /// Two accepted jobs, of which the first is completed. Then the store recovers with the state `known`.
    fn recovered(known: &[(JobId, bool)]) -> WorkHistory {
        let mut work = WorkHistory::default();
        for job in [ONE, TWO] {
            work.stores(job, false);
            work.accepted(job);
        }
        work.stores(ONE, true);
        work.completed(ONE);
        assert!(recovery_restores(&work).holds());
        work.recovers(known.iter().copied());
        work
    }

    fn says(work: &WorkHistory) -> String {
        match recovery_restores(work) {
            Verdict::Violated(what) => what,
            Verdict::Holds => panic!("{work:?} holds"),
        }
    }

    #[test]
    fn recovery_with_all_confirmed_jobs_is_accepted() {
        assert!(recovery_restores(&recovered(&[(ONE, true), (TWO, false)])).holds());
        let more = recovered(&[(ONE, true), (TWO, true), (JobId(3), false)]);
        assert!(recovery_restores(&more).holds(), "additional jobs are permitted");
    }

    #[test]
    fn missing_and_reopened_jobs_are_reported() {
        assert_eq!(says(&recovered(&[(ONE, true)])), "job 2 was accepted but is missing (after recovery 1)");
        let denied = recovered(&[(ONE, false), (TWO, false)]);
        assert_eq!(says(&denied), "job 1 was completed but is listed as open (after recovery 1)");
        assert_eq!(says(&recovered(&[(TWO, false)])), "job 1 was completed but is missing (after recovery 1)");
    }

    #[test]
    fn confirmed_job_that_was_never_stored_is_reported() {
        let mut work = WorkHistory::default();
        work.accepted(ONE);
        assert_eq!(says(&work), "job 1 was accepted but is missing (after recovery 0)");
    }

    #[test]
    fn only_completed_jobs_can_be_deleted() {
        let mut work = recovered(&[(ONE, true), (TWO, false)]);
        work.forgets(&[ONE]);
        work.recovers([(TWO, false)]);
        work.completed(ONE);
        assert!(recovery_restores(&work).holds(), "a late confirmation of a deleted job is permitted");
        work.forgets(&[TWO]);
        assert_eq!(says(&work), "job 2 was deleted before it was completed");
    }
}
