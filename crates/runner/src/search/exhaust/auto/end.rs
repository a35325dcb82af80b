//! The result of the search. It is inconclusive if the time has ended before the first pass.

use std::time::Instant;

use super::{Auto, Case};
use crate::search::environment::Check;
use crate::search::exhaust::CausedFailure;
use crate::search::findings::Standing;
use crate::search::found::{Failed, Found};
use crate::search::padding::Padding;
use crate::search::runner::Runner;
use crate::search::ticker::roughly;
use crate::text::visible;
use tumult_base::counted;
use tumult_base::judge::Obligation;
use tumult_runtime::runtime::FailureInternals as _;

const NO_CASE: &str = "the time ended before the search had finished a case; allow more time, because each search begins with its fault-free runs";

/// Returns the result of a search whose time has ended during its fault-free runs.
pub(super) fn before_cases(begun: Instant) -> Found {
    let mut found = Found { wall: begun.elapsed(), ..Found::nothing() };
    found.ledger.miss(Obligation::Search, "", &|| NO_CASE.into());
    found
}

impl Auto<'_> {
    /// Returns the result. `runner` lets a run pass that has the bug which a failure mode expects.
    pub(super) fn conclude(mut self, runner: &Runner<'_>) -> Found {
        let (search, worst, unfinished) = (self.search, self.worst().cloned(), self.why_unfinished());
        self.findings.coverage = self.schedule.coverage(&self.done);
        if let Some(expected) = worst.as_ref().filter(|_| runner.symptoms.is_some()) {
            let config = Case::of_finding(expected, &runner.config).config;
            self.passed.push((self.runs, search.digest(0, &config, runner.run_one(&config, false, Padding::NONE))));
        }
        // If any finding does not replay, the caller may repeat the search without snapshots.
        let unsound = self.reports.iter().find(|(_, it)| !it.failure.is_reproducible()).map(|(key, _)| key.clone());
        let key = unsound.or_else(|| worst.as_ref().map(|finding| (finding.id.clone(), finding.token.clone())));
        let failed = key.and_then(|key| self.reports.remove(&key));
        let one = if failed.is_some() { search.with_one_seed().check(Check::Off) } else { search.with_one_seed() };
        let mut found = one.conclude(runner, &self.passed, None, self.clock.begun.elapsed());
        (found.runs, found.test_failures) = (self.runs, CausedFailure::grouped(self.test_failures));
        if search.bug.is_some() {
            let why =
                || format!("the time limit ended the search before {}", counted(self.findings.remaining(), "case"));
            found.ledger.record(Obligation::Search, "", worst.is_some() || self.findings.remaining() == 0, &why);
            return Found { failed: failed.or(found.failed), ..found };
        }
        found.evidence = Some(self.evidence);
        if let Some(why) = unfinished.filter(|_| worst.is_none()) {
            found.ledger.miss(Obligation::Search, "", &|| why.clone());
        }
        for finding in self.findings.with(&Standing::Review) {
            found.ledger.miss(Obligation::Outcome, &finding.id, &|| {
                format!("review or accept finding {}: {}", finding.id, finding.sentence)
            });
        }
        let page = self.findings.publish(search);
        match failed {
            Some(failed) => {
                found.failed = Some(Failed { text: visible(&format!("{}\n", self.findings)), page, ..*failed }.into());
            }
            // The session of a test prints the list.
            None if !search.subject.package.is_empty() => {}
            None => found.notes.push(self.findings.to_string()),
        }
        Found { findings: Some(self.findings), ..found }
    }

    /// Lets Ctrl-C and `SIGTERM` print the findings so far. The bug that a failure mode expects is no news.
    pub(super) fn prepare_for_signal(&self) {
        if self.search.in_harness && self.search.bug.is_none() {
            let (test, headline) = (&self.search.subject.path, self.findings.headline());
            let list: String =
                self.findings.list.iter().flat_map(|finding| ["\n".into(), finding.to_string()]).collect();
            self.last_words
                .set(visible(&format!("\n{test}: interrupted after {headline}; run it again to continue\n{list}")));
        }
    }

    /// Says why the cases that have run do not suffice for a pass.
    fn why_unfinished(&self) -> Option<String> {
        let (tried, all) = (self.done.tried, self.schedule.first_pass);
        // Each further search would end at the same case.
        if self.runs == 1 && tried < self.schedule.cases.len() {
            return Some(NO_CASE.into());
        }
        let needed = roughly(self.schedule.time_until(all, &self.done).filter(|_| tried < all)?);
        Some(format!(
            "the time ended after {tried} of the {} of the first pass, and the rest needs {needed}; run it again to continue, \
             or allow more time",
            counted(all, "case")
        ))
    }
}
