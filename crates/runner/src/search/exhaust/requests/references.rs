//! [`References`]: the results of the runs with which disturbed ones are compared.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, OnceLock, PoisonError};

use crate::search::padding::Padding;
use crate::search::runner::Runner;
use tumult_base::Seed;
use tumult_scenario::requests::Inspection;
use tumult_scenario::sim::{RunOutcome, SearchOptions, SimConfig, SourceLines};

/// A varied reference begins this much later: 1 day, 1 h, 1 min and 1.237 s. After more days, a certificate could have expired.
const SHIFT_NS: i64 = 90_061_237_000_000;

/// The `KEPT` latest results, by the settings that decide them. Parallel jobs wait for each other's runs.
#[derive(Debug)]
pub(super) struct References<T, const KEPT: usize = 128>(Mutex<VecDeque<(SimConfig, Arc<OnceLock<T>>)>>);

impl<T, const KEPT: usize> Default for References<T, KEPT> {
    fn default() -> Self {
        Self(Mutex::default())
    }
}

impl<T: Clone, const KEPT: usize> References<T, KEPT> {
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

/// Returns the settings with another seed and another date, which reveal the values that depend on them.
pub(super) fn varied(config: &SimConfig) -> SimConfig {
    let mut other = config.clone();
    (other.seed, other.epoch_ns) = (Seed(!config.seed.0), config.epoch_ns.saturating_add(SHIFT_NS));
    // A plain test gets its own seed after the startup of its servers.
    other.search.redraws.iter_mut().for_each(|redraw| redraw.salt = !redraw.salt);
    other
}

/// Makes a run that keeps its own verdict, up to an inspection if there is one.
pub(super) fn repeat(runner: &Runner<'_>, mut config: SimConfig, inspection: Option<Inspection>) -> RunOutcome {
    (config.search.inspection, config.search.inquiry.echo) = (inspection, None);
    (config.search.snapshot, config.search.stop) = (None, None);
    Runner { judge: None, symptoms: None, ..runner.without_deadline() }.run_one(&config, false, Padding::NONE)
}

/// Does the same for a whole run, without a recording.
pub(super) fn run_plainly(runner: &Runner<'_>, config: &SimConfig) -> RunOutcome {
    repeat(runner, unrecorded(config), None)
}
