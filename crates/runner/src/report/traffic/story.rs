//! [`Story`]: the messages of the request that a failure names, up to the place at which it parts from a good one.

use std::collections::BTreeMap;
use std::time::Duration;

use super::follow::Path;
use super::message::{Message, Part};
use super::rows::{Row, render};
use super::steps::Step;
use super::{REACTION_MAX, SLACK, Traffic};
use tumult_base::message::Verb;
use tumult_base::{OrderBy, VecMap, VecSet};
use tumult_runtime::runtime::requests::Requests;
use tumult_scenario::fault::{Outcome, What};

/// Maximum number of messages of the failed request, and of the good one.
const STEPS_MAX: usize = 13;
const MISSING_MAX: usize = 3;

/// The course of a failed request, or of wrong data.
#[derive(Clone, Debug, Default)]
pub(crate) struct Story {
    pub(crate) lines: Vec<String>,
    /// The events of these lines.
    pub(crate) events: Vec<usize>,
    /// Whether it shows what went wrong. Otherwise the cause lies elsewhere, as with a write that a disk loses.
    pub(crate) has_difference: bool,
    /// The IDs of the faults, the closest to the difference first.
    pub(crate) faults: Vec<String>,
}

/// The differences between the messages of a failed and of a good request, by their indexes.
struct Comparison {
    extra: VecSet<usize>,
    missing: VecSet<usize>,
    /// The position of the last message before the first difference, if there is any.
    last_common: Option<usize>,
}

impl Comparison {
    /// Describes the good request, which has taken `duration`, in contrast to one with this number of `steps`.
    fn words(&self, steps: usize, duration: Duration) -> String {
        match (self.missing.len(), self.extra.len()) {
            (1.., _) => "continued with:".into(),
            (0, 0) => format!("had the same steps, within {duration:.1?}"),
            (0, extra) => format!("had {} of these {steps} steps", steps - extra),
        }
    }
}

impl Traffic<'_> {
    /// Returns the story of the data that a check has read, unless a fault has diverted the request that the failure names.
    pub(crate) fn story(&self) -> Option<Story> {
        let steps = self.steps();
        match self.run.executables.requests.as_ref().and_then(|requests| self.story_of_request(requests, &steps)) {
            Some(story) if story.has_difference && !story.faults.is_empty() => Some(story),
            other => self.story_of_data(&steps).or(other),
        }
    }

    fn story_of_request(&self, requests: &Requests, steps: &[Step<'_>]) -> Option<Story> {
        let mut paths = self.paths(requests, steps);
        // In a large application, the many reads that contain the same small number would hide the course of the request.
        if paths[typical(requests, &paths).unwrap_or(requests.failed)].messages.len() > STEPS_MAX {
            for path in &mut paths {
                path.messages.retain(|n| self.messages[*n].involves(requests.client) || !self.is_plain_read(*n));
            }
        }
        let (path, good) = (&paths[requests.failed], typical(requests, &paths));
        let ours: Vec<usize> = path.messages.iter().copied().collect();
        let theirs: Vec<usize> = good.map_or(path, |good| &paths[good]).messages.iter().copied().collect();
        let comparison = self.compare(&ours, &theirs);
        let Comparison { extra, missing, last_common } = &comparison;
        let last = last_common.unwrap_or(ours.len().checked_sub(1)?);
        let mut faults = self.faults_near(&self.messages[ours[last]], missing.first().map(|n| &self.messages[*n]));
        if last_common.is_none() {
            // It went as usual, so its result has been destroyed since.
            let begun = Some(self.messages[ours[0]].at);
            faults.order_by(|it| !(it.injected_at >= begun && matches!(it.fault.what, What::PowerLoss(_))));
        }

        let shown = self.shown_steps(&ours, &comparison, &paths);
        let is_repeated = |n: usize| {
            extra.contains(&n) && ours.iter().any(|it| *it < n && self.messages[*it].kind == self.messages[n].kind)
        };
        let mut rows: Vec<Row> = shown.iter().map(|n| self.row(*n, &path.values, &shown, is_repeated(*n))).collect();
        rows.extend(faults.first().and_then(|fault| self.row_of_fault(fault, &ours)));
        rows.extend(faults.first().and_then(|fault| self.row_of_files(&self.messages[ours[0]], fault)));
        rows.order_by(|row| row.at);

        let own_rows = rows.len();
        let values = good.map_or(&[][..], |good| &paths[good].values);
        rows.extend(missing.iter().take(MISSING_MAX).map(|n| self.row(*n, values, &[], false)));
        let mut lines = render(&rows);
        let omitted = (ours.len() > STEPS_MAX).then(|| format!("… and {} more", ours.len() - STEPS_MAX));
        let contrast = comparison.words(ours.len(), self.duration(&theirs));
        let contrast =
            good.map(|n| format!("{} {}, which succeeded, {contrast}", requests.noun, requests.all[n].number));
        lines.splice(own_rows..own_rows, omitted.into_iter().chain(contrast));

        Some(Story {
            lines,
            events: self.events(&shown, faults.first().copied()),
            has_difference: last_common.is_some(),
            faults: faults.iter().map(|it| it.fault.id.clone()).collect(),
        })
    }

    /// Returns whether a message has arrived without an error, and belongs to a request that changes nothing.
    fn is_plain_read(&self, n: usize) -> bool {
        let message = &self.messages[n];
        let mut operations = self.messages[message.request().unwrap_or(n)].parts.iter().filter_map(Part::operation);
        let reads = operations.all(|operation| operation.targets.is_empty() && operation.verb != Verb::Commit);
        reads && message.is_decoded() && !message.is_lost() && message.error().is_none()
    }

    /// Returns the first step of the failed request, those around its first difference, and their consequences.
    fn shown_steps(&self, ours: &[usize], comparison: &Comparison, paths: &[Path<'_>]) -> Vec<usize> {
        let (Comparison { missing, last_common, .. }, last) = (comparison, ours.len() - 1);
        let first = last_common.unwrap_or(last).saturating_sub(STEPS_MAX / 2).min(ours.len().saturating_sub(STEPS_MAX));
        let mut shown = ours[first..ours.len().min(first + STEPS_MAX)].to_vec();
        shown[0] = ours[0];
        let ends = last_common.iter().copied().chain((!missing.is_empty()).then_some(last));
        shown.extend(ends.flat_map(|end| self.consequences(&ours[..=end], paths)));
        shown.order();
        shown.dedup();
        shown
    }

    fn compare(&self, ours: &[usize], theirs: &[usize]) -> Comparison {
        let (extra, mut missing) = (self.surplus(ours, theirs), self.surplus(theirs, ours));
        // An earlier step that it lacks has not stopped it.
        let lost = ours.iter().position(|n| self.messages[*n].is_lost());
        let unreached = self.surplus(theirs, lost.map_or(ours, |lost| &ours[..=lost]));
        let reached = theirs.iter().copied().rfind(|n| !unreached.contains(n) && !self.is_of_first_server(*n, theirs));
        missing.retain(|n| Some(*n) > reached);
        let longest_pause = 2 * self.duration(theirs) + SLACK;
        let last_common = lost
            .or_else(|| ours.windows(2).position(|two| self.duration(two) > longest_pause))
            .or_else(|| ours.len().checked_sub(1).filter(|_| !missing.is_empty()))
            .or_else(|| ours.windows(2).position(|two| extra.contains(&two[1])));
        Comparison { extra, missing, last_common }
    }

    /// Returns the `steps` that remain if each of the `others` cancels the first one of its kind.
    fn surplus(&self, steps: &[usize], others: &[usize]) -> VecSet<usize> {
        let mut balances: VecMap<&str, isize> = VecMap::new();
        for n in others {
            *balances.get_or_default(&self.messages[*n].kind) -= 1;
        }
        let remains = |n: &usize| {
            let balance = balances.get_or_default(&self.messages[*n].kind);
            *balance += 1;
            *balance > 0
        };
        steps.iter().copied().filter(remains).collect()
    }

    /// Returns whether a message involves the server that has accepted a request. It answers while others go on.
    fn is_of_first_server(&self, n: usize, steps: &[usize]) -> bool {
        self.messages[steps[0]].link.as_ref().is_some_and(|first| self.messages[n].involves(first.to))
    }

    fn duration(&self, messages: &[usize]) -> Duration {
        messages
            .first()
            .zip(messages.last())
            .map_or_default(|(first, last)| self.messages[*last].at - self.messages[*first].at)
    }

    /// Returns the messages without the values of a request that directly follow its last steps: the next request on the
    /// connection, such as a commit, and a printed stack.
    fn consequences(&self, steps: &[usize], paths: &[Path<'_>]) -> impl Iterator<Item = usize> {
        let after = |n: usize, time: Duration| {
            (n + 1..self.messages.len()).take_while(move |it| self.duration(&[n, *it]) <= time)
        };
        let is_free = |n: &usize| paths.iter().all(|path| !path.messages.contains(n));
        let is_inner = |it: &Message| it.link.is_some() && !it.involves(self.messages[steps[0]].from);
        let request = steps.iter().rfind(|n| is_inner(&self.messages[**n])).and_then(|sent| {
            let is_next = |it: &Message| it.is_request() && it.connection() == self.messages[*sent].connection();
            after(*sent, REACTION_MAX).find(|n| is_next(&self.messages[*n])).filter(is_free)
        });
        let stack = steps.last().and_then(|last| {
            let step = &self.messages[*last];
            after(*last, SLACK).find(|n| self.messages[*n].place.is_some() && step.involves(self.messages[*n].from))
        });
        request.into_iter().chain(stack)
    }

    /// Returns the injected faults, beginning with those that are closest to the `last` usual message and hit the machines
    /// of it or of the `next` one.
    pub(super) fn faults_near(&self, last: &Message, next: Option<&Message>) -> Vec<&Outcome> {
        let machines = |it: &Message| [Some(it.from), it.link.as_ref().map(|link| link.to)];
        let next = next.filter(|_| !last.is_lost());
        let names: Vec<&str> =
            next.into_iter().chain([last]).flat_map(machines).flatten().map(|it| self.view.name(it)).collect();
        let mut all: Vec<&Outcome> = self.run.faults.iter().filter(|it| it.injected_at.is_some()).collect();
        all.order_by(|it| {
            let (start, hit) = (it.injected_at.unwrap_or_default(), it.fault.what.processes());
            let distance = start.saturating_since(last.at).max(last.at.saturating_since(it.healed_at.unwrap_or(start)));
            (!hit.is_empty() && hit.iter().all(|name| !names.contains(&name.as_str())), distance)
        });
        all
    }
}

/// Returns the good request that is closest to the failed one, among those with the most frequent number of messages.
fn typical(requests: &Requests, paths: &[Path<'_>]) -> Option<usize> {
    let good = || (0..paths.len()).filter(|n| requests.all[*n].is_good);
    let mut counts: BTreeMap<usize, usize> = BTreeMap::new();
    good().for_each(|n| *counts.entry(paths[n].messages.len()).or_default() += 1);
    good().min_by_key(|n| (std::cmp::Reverse(counts[&paths[*n].messages.len()]), n.abs_diff(requests.failed)))
}
