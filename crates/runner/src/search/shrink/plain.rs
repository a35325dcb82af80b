//! Removes operations and random decisions that the failure does not need.

use super::Shrinker;
use super::ddmin::ddmin;
use tumult_base::{Choices, Drawn, MessageName, OrderBy, Step, Time, VariedChoices as _, collections::HashMap};
use tumult_kernel::trace::{Kind, RecordInternals as _, Recording};
use tumult_runtime::net::DropReason;

/// Maximum number of shrinking steps for one workload.
const STEPS: usize = 400;
/// The time range in which values are drawn is found to this fraction of the run.
const PARTS: u64 = 64;
/// A list of needed hits up to this length is shrunk a second time.
const RECHECKED_HITS_MAX: usize = 32;

impl Shrinker<'_> {
    /// Shrinks the generated workloads by the rules of their strategies.
    pub(super) fn shrink_workloads(&mut self) {
        for number in 0..self.first.workloads.len() {
            // proptest-state-machine first drops the transitions that its own runner has not counted, which here are all.
            // It skips that after a step back.
            if !self.shrink_workload(number, vec![]) {
                self.shrink_workload(number, vec![Step::Complicate]);
            }
        }
    }

    /// Shrinks one workload after these first `steps`. Returns whether a further step has kept the failure.
    fn shrink_workload(&mut self, number: usize, mut steps: Vec<Step>) -> bool {
        let (mut next, mut has_failed) = (Step::Simplify, false);
        while steps.len() < STEPS {
            steps.push(next);
            let mut config = self.best.clone();
            let all = &mut config.choices.workloads;
            all.resize(all.len().max(number + 1), vec![]);
            all[number].clone_from(&steps);
            // Only the run itself shows whether the strategy could take the step.
            let Some(outcome) = self.run(&config, self.cutoff) else { break };
            if outcome.workloads.get(number).is_none_or(|drawing| !drawing.stepped) {
                break;
            }
            let fails = self.is_same(&outcome);
            if fails {
                (self.best, has_failed) = (config, true);
            }
            next = if fails { Step::Simplify } else { Step::Complicate };
        }
        has_failed
    }

    /// Makes the run plain, and drops the faults that only the random run has needed.
    pub(super) fn drop_decisions(&mut self) {
        self.make_plain();
        self.drop_faults_again();
        self.drop_pairs();
    }

    /// Returns whether the best run has no random decision left.
    pub(super) fn is_plain(&self) -> bool {
        let Choices { messages, latency, schedule, buggify, .. } = &self.best.choices;
        [*latency, *schedule] == [Drawn::Never; 2]
            && messages.as_ref().is_some_and(Vec::is_empty)
            && buggify.as_ref().is_some_and(Vec::is_empty)
    }

    /// Replaces random decisions by plain ones where possible: the fate of messages, latencies, the order of tasks, and
    /// `buggify!` sites.
    pub(super) fn make_plain(&mut self) {
        if !self.has_time() {
            return;
        }
        let outcome = self.recorded();
        let Some(recording) = &outcome.recording else { return };
        let end = outcome.failure.as_ref().map_or(outcome.ended_at, |f| f.at);

        if !self.change(|c| c.choices.messages = Some(vec![])) {
            let affected = affected(recording, &outcome.process_names);
            if self.change(|c| c.choices.messages = Some(affected.clone())) {
                self.fewest(affected, |choices, left| choices.messages = Some(left));
            }
        }
        let (fired, as_found) = (outcome.fired.clone(), self.best.choices.buggify.clone());
        if self.change(|c| c.choices.buggify = Some(fired.clone())) {
            // A run has many suspensions of threads, and most failures need none of them.
            let others: Vec<_> = fired.iter().filter(|hit| !hit.is_suspension()).cloned().collect();
            let needed = if self.change(|c| c.choices.buggify = Some(others.clone())) { others } else { fired };
            self.fewest(needed, |choices, left| choices.buggify = Some(left));
            let left = self.best.choices.buggify.as_ref().map_or(0, Vec::len);
            if self.is_exhausted && unfinished_list_misleads(left, outcome.fired.len(), !self.plan().is_empty()) {
                self.best.choices.buggify = as_found;
            }
        }
        self.narrow(end, |choices, drawn| choices.latency = drawn);
        self.narrow(end, |choices, drawn| choices.schedule = drawn);
        // Some hits have only shifted the random decisions, and equal latencies let work overlap by themselves.
        if let Some(hits) = self.best.choices.allowed_hits().cloned().filter(|hits| hits.len() <= RECHECKED_HITS_MAX) {
            self.fewest(hits, |choices, left| choices.buggify = Some(left));
        }
        // Messages that had to be lost while latencies were random may be unnecessary now.
        if let Some(messages) = self.best.choices.messages.clone().filter(|those| !those.is_empty()) {
            self.fewest(messages, |choices, left| choices.messages = Some(left));
        }
    }

    /// Removes the redraws of a continued run whose decisions the failure does not need. The seed of a shared start-up stays.
    pub(super) fn drop_redraws(&mut self) {
        for (index, redraw) in self.best.search.redraws.clone().iter().enumerate().rev() {
            if redraw.time().is_some() {
                self.change(|config| _ = config.search.redraws.remove(index));
            }
        }
    }

    /// Keeps a minimal set of the items.
    fn fewest<T: Clone>(&mut self, items: Vec<T>, set: impl Fn(&mut Choices, Vec<T>)) {
        let base = self.best.clone();
        let with = |part: &[T]| {
            let mut config = base.clone();
            set(&mut config.choices, part.to_vec());
            config
        };
        let left = ddmin(items, &mut |part| self.fails(&with(part)));
        self.best = with(&left);
    }

    /// Disables random draws if the run still fails; otherwise restricts them to the shortest time range before `end`
    /// with which it does.
    fn narrow(&mut self, end: Time, set: impl Fn(&mut Choices, Drawn)) {
        let mut tries = |drawn: Drawn| self.change(|c| set(&mut c.choices, drawn));
        let whole = Time::from_nanos(end.as_nanos().saturating_add(1));
        if tries(Drawn::Never) || !tries(Drawn::Within(Time::ZERO, whole)) {
            return;
        }
        let finest = (end.as_nanos() / PARTS).max(1_000_000);
        let bisect = |mut fails: u64, mut holds: u64, tries: &mut dyn FnMut(u64) -> bool| {
            while fails.abs_diff(holds) > finest {
                let middle = u64::midpoint(fails, holds);
                if tries(middle) { fails = middle } else { holds = middle }
            }
            Time::from_nanos(fails)
        };
        let from = bisect(0, end.as_nanos(), &mut |from| tries(Drawn::Within(Time::from_nanos(from), whole)));
        bisect(whole.as_nanos(), from.as_nanos(), &mut |until| tries(Drawn::Within(from, Time::from_nanos(until))));
    }
}

/// Returns whether a report must not list the hits that are `left` of `all` when the time ends. It presents a list as needed,
/// and so would show a race or a hint without evidence.
const fn unfinished_list_misleads(left: usize, all: usize, has_faults: bool) -> bool {
    left == all || has_faults && left > 0
}

/// Returns the messages that were randomly lost, duplicated, damaged or reordered in a run.
fn affected(recording: &Recording, names: &[String]) -> Vec<MessageName> {
    let mut found = vec![];
    // The highest number that has arrived on each link.
    let mut last: HashMap<u64, u64> = HashMap::default();
    for r in recording.iter() {
        let (why, number) = r.packet();
        let by_chance = match r.kind {
            Kind::Drop => [DropReason::Lost, DropReason::Checksum].iter().any(|chance| why == *chance as u64),
            Kind::Corrupt => true,
            // The message arrives after one that was sent later, or for the second time.
            Kind::Deliver => {
                let is_behind = last.get(&r.a).is_some_and(|last| number <= *last);
                if !is_behind {
                    last.insert(r.a, number);
                }
                is_behind
            }
            _ => false,
        };
        if by_chance {
            found.push((r.a, number));
        }
    }
    found.order();
    found.dedup();
    let name = |index: u64| names.get(index as usize).cloned();
    let message = |(pair, number): (u64, u64)| {
        Some(MessageName { from: name(pair >> 32)?, to: name(pair & 0xffff_ffff)?, number })
    };
    found.into_iter().filter_map(message).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unfinished_list_of_hits_is_kept_only_if_shrinking_has_narrowed_it() {
        assert!(unfinished_list_misleads(1, 1, false) && unfinished_list_misleads(1, 289, true));
        assert!(!unfinished_list_misleads(0, 289, true) && !unfinished_list_misleads(245, 289, false));
    }
}
