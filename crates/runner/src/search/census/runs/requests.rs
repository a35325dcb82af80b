//! Replaces the seeds of a census by a search of requests or races.

use super::{Census, Ending, Finding};
use crate::search::census::verdict::classify_request_search;
use crate::search::found::Found;
use crate::sections::Report;
use crate::text::visible;
use tumult_runtime::runtime::FailureInternals as _;
use tumult_scenario::fault::PlannedFault;
use tumult_scenario::sim::PlannedFaultInternals as _;

impl Census<'_> {
    /// Returns whether the user has asked for that search.
    pub const fn wants_requests(&self) -> bool {
        self.search.bounds.kind.is_some()
    }

    /// Returns the text that reports a result: the list of `auto` if it has a new finding, or else the `report`.
    pub fn text_of(found: Option<&Found>, report: Option<&Report>) -> Option<String> {
        let list = found.and_then(|found| found.findings.as_ref()).filter(|it| it.has_new());
        list.map(|list| format!("{list}\n")).or_else(|| report.map(Report::to_string)).map(|text| visible(&text))
    }

    /// Makes that search, if the first seed has passed. Returns its finding.
    pub fn search_requests(&mut self) -> Option<Finding> {
        if !self.wants_requests() || self.is_repetition() || self.tally.finding() != Some(Finding::Passed) {
            return None;
        }
        let found = self.search.run_all(&self.runner, self.begun);
        let is_disturbed = found.plan().is_some_and(|plan| plan.iter().any(PlannedFault::is_searched));
        // The comparison has made the runs that reached a limit inconclusive.
        let is_broken = Ending::of(found.failure(), None) == Ending::Broken;
        let finding = match found.failure() {
            Some(failure) => classify_request_search(is_disturbed, is_broken, failure.is_hang()),
            None if found.runs() == 1 => Finding::Idle,
            None => Finding::Passed,
        };
        (self.repeated, self.digests) = (Some(found), vec![]);
        Some(finding)
    }
}
