//! [`References`]: the results of the runs with which races and interrupted starts are compared.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, OnceLock, PoisonError};

use super::revision::repeat;
use crate::search::runner::Runner;
use tumult_scenario::sim::{RunOutcome, SearchOptions, SimConfig, SourceLines};

/// Number of results that are kept.
const KEPT: usize = 128;

/// The latest results, by the settings that decide them. Parallel jobs wait for each other's runs.
#[derive(Debug)]
pub(super) struct References<T>(Mutex<VecDeque<(SimConfig, Arc<OnceLock<T>>)>>);

impl<T> Default for References<T> {
    fn default() -> Self {
        Self(Mutex::default())
    }
}

impl<T: Clone> References<T> {
    pub(super) fn get(&self, key: SimConfig, make: impl FnOnce() -> T) -> T {
        let mut all = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let known = all.iter().position(|(other, _)| *other == key).and_then(|index| all.remove(index));
        all.truncate(KEPT - 1);
        all.push_front(known.unwrap_or_else(|| (key, Arc::default())));
        let result = Arc::clone(&all[0].1);
        drop(all);
        result.get_or_init(make).clone()
    }
}

/// Returns the settings without those that only concern the recording of a run.
pub(super) fn unrecorded(config: &SimConfig) -> SimConfig {
    let search = SearchOptions {
        snapshot: None,
        stop: None,
        site: None,
        lines: SourceLines::None,
        output_lines: 0,
        ..config.search.clone()
    };
    SimConfig { record: false, log: None, search, ..config.clone() }
}

/// Makes a run that keeps its own verdict.
pub(super) fn run_plainly(runner: &Runner<'_>, config: &SimConfig) -> RunOutcome {
    repeat(runner, unrecorded(config), None)
}
