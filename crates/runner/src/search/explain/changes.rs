//! Describes and counts the decisions in which two runs of a seed differ.

use super::why::{as_in_run, random_effect};
use crate::search::shrink::Shrunk;
use tumult_base::{Choices, Drawn};
use tumult_scenario::fault::PlannedFault;
use tumult_scenario::sim::SimConfig;

/// Count for a change of many random draws at once, since it is unknown how many of them matter.
const DRAWS: usize = 10;

/// The differences between another run and the shrunk failing run.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Changes {
    /// Approximate number of changed decisions.
    pub(super) count: usize,
    /// Description of each change.
    pub(super) words: Vec<String>,
}

impl Changes {
    /// Compares a run with the shrunk one. Returns `None` if they are not comparable: with another seed all other
    /// decisions differ, and with other processes a run may pass only because a process is missing.
    pub(super) fn of(shrunk: &Shrunk, other: &SimConfig) -> Option<Self> {
        let this = &shrunk.config;
        let is_subset = |a: &SimConfig, b: &SimConfig| a.choices.absent.iter().all(|p| b.choices.absent.contains(p));
        // A branch counts as a change of all draws, with or without a redraw.
        if this.seed != other.seed
            || this.search.redraws != other.search.redraws && other.choices.branch.is_none()
            || this.search.keeps_start_up != other.search.keeps_start_up
            || this.schedule != other.schedule
            || !is_subset(this, other)
            || !is_subset(other, this)
        {
            return None;
        }
        let mut changes = Self::default();
        changes.faults(shrunk, other);
        changes.choices(shrunk, &other.choices);
        Some(changes)
    }

    fn add(&mut self, count: usize, words: String) {
        self.count += count;
        self.words.push(words);
    }

    fn faults(&mut self, shrunk: &Shrunk, other: &SimConfig) {
        let all = |config: &SimConfig| -> Vec<PlannedFault> { config.plan.iter().flatten().cloned().collect() };
        let (these, others) = (all(&shrunk.config), all(other));
        for fault in &these {
            match others.iter().find(|f| f.id == fault.id) {
                None => self.add(1, format!("without {}", fault.id)),
                Some(f) if f != fault => self.add(1, format!("with {}", as_in_run(shrunk, f))),
                Some(_) => {}
            }
        }
        for fault in others.iter().filter(|f| these.iter().all(|this| this.id != f.id)) {
            self.add(1, format!("with {}", as_in_run(shrunk, fault)));
        }
    }

    fn choices(&mut self, shrunk: &Shrunk, other: &Choices) {
        let this = &shrunk.config.choices;
        match (&this.messages, &other.messages) {
            (Some(these), Some(others)) => {
                for m in these.iter().filter(|m| !others.contains(m)) {
                    let (message, random_effect) = random_effect(shrunk, m);
                    self.add(1, format!("with {message} {}", random_effect.negated()));
                }
                for m in others.iter().filter(|m| !these.contains(m)) {
                    self.add(1, format!("with random effects on message {} -> {} #{}", m.from, m.to, m.number));
                }
            }
            (None, None) => {}
            (_, Some(_)) => self.add(DRAWS, "without random effects on messages".into()),
            (_, None) => self.add(DRAWS, "with random effects on messages".into()),
        }
        match (&this.buggify, &other.buggify) {
            (Some(these), Some(others)) => {
                for f in these.iter().filter(|f| !others.contains(f)) {
                    self.add(1, format!("without this: {}", f.words()));
                }
                let more = others.iter().filter(|f| !these.contains(f)).count();
                if more > 0 {
                    self.add(more, format!("with {more} more hits of buggify! or spurious wake-ups"));
                }
            }
            (None, None) => {}
            _ => self.add(DRAWS, "with different hits of buggify! or spurious wake-ups".into()),
        }
        self.drawn("latencies", this.latency, other.latency);
        self.drawn("order of tasks", this.schedule, other.schedule);
        if this.edges != other.edges {
            self.add(DRAWS, "with a different latency distribution".into());
        }
        if this.workloads != other.workloads {
            self.add(1, "with different workload operations".into());
        }
        if let Some(branch) = other.branch.filter(|_| this.branch != other.branch) {
            let from = if branch.event == 0 { "the start".into() } else { format!("event {}", branch.event) };
            self.add(DRAWS, format!("with other random decisions from {from} on"));
        }
    }

    fn drawn(&mut self, what: &str, this: Drawn, other: Drawn) {
        if this == other {
            return;
        }
        let when = match other {
            Drawn::Never => "never random".to_owned(),
            Drawn::Always => "always random".to_owned(),
            Drawn::Within(from, until) => format!("random only from {from} to {until}"),
        };
        self.add(DRAWS, format!("with {what} {when}"));
    }
}
