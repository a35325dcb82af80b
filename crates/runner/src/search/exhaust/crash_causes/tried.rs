//! Recognizes states that leave the same files. Most do, and cutting the power takes much less time than the check.

use std::collections::{BTreeMap, BTreeSet};

use super::survey::{State, Survey};
use crate::search::runner::Runner;

/// A [`State`] that has an order.
type Key = (usize, Vec<(u32, u32)>);

/// The states of one survey whose check has run.
#[derive(Debug, Default)]
pub(super) struct Tried {
    /// `None` for a state whose run has given no fingerprint. It equals only itself.
    fingerprints: BTreeMap<Key, Option<u64>>,
    /// Whether each has passed.
    results: BTreeMap<Result<u64, Key>, bool>,
}

impl Tried {
    /// Returns the indexes of the states that differ from all tried and all earlier ones; `None` at the deadline.
    pub(super) fn untried(&mut self, runner: &Runner<'_>, survey: &Survey, states: &[State]) -> Option<Vec<usize>> {
        let mut seen = BTreeSet::new();
        let is_unknown = |state: &&State| !self.fingerprints.contains_key(&key(state)) && seen.insert(key(state));
        let unknown: Vec<&State> = states.iter().filter(is_unknown).collect();
        let case = |n: u64| {
            let (point, lost) = unknown[n as usize];
            let mut config = survey.config_of(*point, lost.clone());
            config.search.wants_fingerprint = true;
            (n, config)
        };
        let all = runner.without_stopping(runner.deadline);
        let made = all.run_each(0..unknown.len() as u64, &case, &|_, run| run.executables.fingerprint);
        if made.len() < unknown.len() {
            return None;
        }
        self.fingerprints.extend(made.into_iter().map(|(n, fingerprint)| (key(unknown[n as usize]), fingerprint)));
        let mut seen = BTreeSet::new();
        // A failing state without losses runs at each of its points, which shows where such failures begin.
        let is_needed =
            |state: &State| self.results.get(&self.identity(state)).is_none_or(|passed| !passed && state.1.is_empty());
        Some((0..states.len()).filter(|n| is_needed(&states[*n]) && seen.insert(self.identity(&states[*n]))).collect())
    }

    /// Notes the result of a state, unless an equal one has given it.
    pub(super) fn insert(&mut self, state: &State, has_passed: bool) {
        self.results.entry(self.identity(state)).or_insert(has_passed);
    }

    fn identity(&self, state: &State) -> Result<u64, Key> {
        self.fingerprints.get(&key(state)).copied().flatten().ok_or_else(|| key(state))
    }
}

fn key((point, lost): &State) -> Key {
    (*point, lost.iter().map(|parts| (*parts.start(), *parts.end())).collect())
}
