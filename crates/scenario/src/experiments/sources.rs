//! Probes for common measurements: a latency, a counter's rate, and the agreement of replicas. For any other value,
//! call [`probe`](Experiment::probe) with a closure.

use std::cell::Cell;
use std::time::Duration;

use super::{Experiment, Probe};
use tumult_journal::Unit;

impl Experiment<'_> {
    /// Adds a probe of a latency, in milliseconds. `source` returns `None` if the timed operation failed.
    ///
    /// # Panics
    /// Panics if `interval` is zero.
    #[track_caller]
    pub fn latency(
        &mut self,
        name: impl Into<String>,
        interval: Duration,
        source: impl Fn() -> Option<Duration> + 'static,
    ) -> &mut Probe {
        self.probe(name, Unit::Milliseconds, interval, move || source().map(|took| took.as_secs_f64() * 1e3))
    }

    /// Adds a probe of the rate of a monotonic counter, in events per second since the previous sample. The first
    /// sample counts from 0. A total lower than the previous one means that the counter was reset, and the rate counts
    /// from 0.
    ///
    /// # Panics
    /// Panics if `interval` is zero.
    #[track_caller]
    pub fn counter(
        &mut self,
        name: impl Into<String>,
        interval: Duration,
        total: impl Fn() -> u64 + 'static,
    ) -> &mut Probe {
        let before = Cell::new(0);
        self.probe(name, Unit::PerSecond, interval, move || {
            let now = total();
            Some(rate(before.replace(now), now, interval))
        })
    }

    /// Adds a probe of the ratio of replicas that have the most common state: 1 if all agree. `states` returns the
    /// state of each replica, or a digest of it; an empty list is a failed sample.
    ///
    /// # Panics
    /// Panics if `interval` is zero.
    #[track_caller]
    pub fn state_digest<T: Ord, I: IntoIterator<Item = T>>(
        &mut self,
        name: impl Into<String>,
        interval: Duration,
        states: impl Fn() -> I + 'static,
    ) -> &mut Probe {
        self.probe(name, Unit::Ratio, interval, move || agreement(states().into_iter().collect()))
    }
}

/// Returns the events a second between two totals.
fn rate(before: u64, now: u64, interval: Duration) -> f64 {
    now.checked_sub(before).unwrap_or(now) as f64 / interval.as_secs_f64()
}

/// Returns the ratio of `states` that equal the most common one.
fn agreement<T: Ord>(mut states: Vec<T>) -> Option<f64> {
    states.sort_unstable();
    let most = states.chunk_by(|a, b| a == b).map(<[T]>::len).max()?;
    Some(most as f64 / states.len() as f64)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn counter_rate_handles_a_reset() {
        let half = Duration::from_millis(500);
        assert_eq!((rate(10, 15, half), rate(15, 15, half), rate(15, 3, half)), (10.0, 0.0, 6.0));
    }

    #[test]
    fn agreement_is_the_share_of_the_most_common_state() {
        assert_eq!(agreement(vec![7, 7, 7]), Some(1.0));
        assert_eq!(agreement(vec![7, 8, 7, 9]), Some(0.5));
        assert_eq!(agreement(vec!["a"]), Some(1.0));
        assert_eq!(agreement(Vec::<u8>::new()), None);
    }
}
