//! [`Subject`]: the data that a failed check has read.

use super::steps::Step;
use super::{SLACK, Traffic};
use tumult_base::{Time, VecSet};
use tumult_kernel::trace::Kind;
use tumult_runtime::runtime::requests::{Request, Requests};
use tumult_runtime::runtime::{Cause, FailureInternals as _};

/// The wrong data. All numbers are indexes of steps.
#[derive(Debug)]
pub(super) struct Subject<'a> {
    /// The last step of the check.
    pub(super) check: usize,
    /// The tables, keys and paths that it has read, itself or through its server.
    pub(super) names: VecSet<&'a str>,
    /// The machines that have answered.
    pub(super) servers: VecSet<u32>,
    /// The values in these requests, and in their first results.
    pub(super) values: VecSet<&'a str>,
    /// The root of the work that the failure names.
    pub(super) anchor: Option<usize>,
    /// The last sample of the same check that had another result; otherwise 0.
    pub(super) since: usize,
}

impl Traffic<'_> {
    pub(super) fn subject<'a>(&self, steps: &[Step<'a>]) -> Option<Subject<'a>> {
        let (check, named) = match &self.run.executables.requests {
            Some(requests) => self.read_back(requests, steps).map(|(check, failed)| (check, Some(failed)))?,
            None => (self.last_answer(steps)?, None),
        };
        let own = &steps[check];
        let is_part = |n: &usize| ancestry(steps, *n).any(|step| step.first == own.first);
        let parts: Vec<&Step<'a>> = (own.first..steps.len()).filter(is_part).map(|n| &steps[n]).collect();
        let writes = parts.iter().any(|step| step.first == own.first && !step.writes.is_empty());
        let work = || parts.iter().filter(|step| step.kind().is_some());
        let differs = |other: &Step<'a>| other.operations().eq(own.operations()) && other.results().ne(own.results());
        Some(Subject {
            check,
            names: work().flat_map(|step| &step.names).copied().collect(),
            servers: work().map(|step| self.messages[step.request].link.to).collect(),
            values: work().flat_map(|step| step.values.keys().copied().chain(step.returned(1))).collect(),
            anchor: named.or_else(|| writes.then_some(check)).map(|n| steps[n].origin.root),
            since: steps[..check].iter().rposition(differs).unwrap_or(0),
        })
    }

    /// Returns the last step that reads the failed request back, and that request.
    fn read_back(&self, requests: &Requests, steps: &[Step<'_>]) -> Option<(usize, usize)> {
        let message = |n: &usize| &self.messages[steps[*n].request];
        let own = || (0..steps.len()).filter(|n| message(n).from == requests.client && steps[*n].kind().is_some());
        let is_within = |request: &Request, n: &usize| (request.begun..=request.ended).contains(&message(n).at);
        let failed = own().find(|n| is_within(&requests.all[requests.failed], n))?;
        let values: VecSet<&str> = steps[failed].rare().chain(steps[failed].returned(1)).collect();
        let names_it = |n: &usize| steps[*n].varying().any(|value| values.contains(value));
        Some((own().filter(|n| steps[*n].writes.is_empty() && *n > failed).max_by_key(names_it)?, failed))
    }

    /// Returns whether the failure is the violation of a history, which names its own operations.
    pub(super) fn is_of_history(&self) -> bool {
        let recording = self.view.recording;
        let violation = recording.iter().position(|r| r.kind == Kind::Violation);
        violation.and_then(|event| recording.get(recording.cause(event)?)).is_some_and(|cause| cause.kind == Kind::Note)
    }

    /// Returns the process that has failed, or has reported a violation, and the time of that.
    pub(super) fn checker(&self) -> Option<(u32, Time)> {
        let (recording, failure) = (self.view.recording, self.run.failure.as_ref().filter(|it| !it.is_hang())?);
        Some(match recording.iter().enumerate().find(|(_, r)| r.kind == Kind::Violation) {
            Some((event, violation)) => {
                let mut earlier =
                    (0..event).rev().filter_map(|n| recording.get(n)).take_while(|r| r.at == violation.at);
                let update = earlier.find(|r| r.kind == Kind::Observe);
                (update.filter(|_| !self.is_of_history())?.a_low(), violation.at)
            }
            None => (self.view.names.iter().position(|it| Some(it) == failure.process.as_ref())? as u32, failure.at),
        })
    }

    /// Returns the step whose answer has probably made that process fail.
    fn last_answer(&self, steps: &[Step<'_>]) -> Option<usize> {
        let ((process, at), failure) = (self.checker()?, self.run.failure.as_ref()?);
        // After a failed assertion, a test still cleans up.
        let may_write = matches!(failure.cause, Cause::Violation { .. });
        let is_work = |step: &Step<'_>| step.is_read() || may_write && step.kind().is_some();
        let is_recent = |reply: usize| (self.messages[reply].at..self.messages[reply].at + SLACK).contains(&at);
        steps.iter().rposition(|step| {
            self.messages[step.request].from == process && is_work(step) && step.reply.is_some_and(is_recent)
        })
    }
}

/// Returns a step, the request that it serves, and so on.
pub(super) fn ancestry<'s, 'a>(steps: &'s [Step<'a>], step: usize) -> impl Iterator<Item = &'s Step<'a>> {
    std::iter::successors(Some(&steps[step]), |step| Some(&steps[step.origin.parent?]))
}
