//! Replaces the seeds of a census by a search of requests.

use super::{Census, Ending, Finding};
use tumult_base::judge::plain::classify_request_search;
use tumult_scenario::fault::PlannedFault;
use tumult_scenario::sim::PlannedFaultInternals as _;

impl Census<'_> {
    /// Returns whether the user has asked for that search.
    pub const fn wants_requests(&self) -> bool {
        self.search.bounds.requests
    }

    /// Makes that search, if the first seed has passed. Returns the finding that its failure would be.
    pub fn search_requests(&mut self) -> Option<Finding> {
        if !self.wants_requests() || self.is_repetition() || self.tally.finding() != Some(Finding::Passed) {
            return None;
        }
        let found = self.search.run_all(&self.runner, self.begun);
        let is_disturbed = found.plan().is_some_and(|plan| plan.iter().any(PlannedFault::is_searched));
        // The comparison has made the runs that reached a limit inconclusive.
        let finding = classify_request_search(is_disturbed, Ending::of(found.failure(), None) == Ending::Broken);
        (self.repeated, self.digests) = (Some(found), vec![]);
        Some(finding)
    }
}
