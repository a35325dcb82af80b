//! [`Clock`]: the instants at which a search stops starting cases, and at which it abandons those that still run.

use std::time::{Duration, Instant};

use crate::search::builder::Search;
use crate::search::runner::Runner;

/// The time limit of a search for which the user has given none. It does not end the first pass.
const TIME: Duration = Duration::from_secs(600);
/// A search ends within a tenth of its time after the limit, or within this time if that is longer.
const OVERRUN: Duration = Duration::from_secs(2);
/// The part of the overrun in which the search ends its workers and writes its results.
const WRAP_UP: Duration = Duration::from_millis(400);

#[derive(Clone, Copy)]
pub(super) struct Clock {
    pub(super) begun: Instant,
    /// The end of the time that the user has given.
    limit: Option<Instant>,
    pub(super) cutoff: Option<Instant>,
}

impl Clock {
    pub(super) fn new(search: &Search, runner: &Runner<'_>, begun: Instant) -> Self {
        let limited = runner.deadline.zip(search.time_budget).filter(|_| !search.finishes_runs);
        let cutoff = limited.map(|(limit, time)| limit + OVERRUN.max(time / 10).saturating_sub(WRAP_UP));
        Self { begun, limit: runner.deadline, cutoff }
    }

    /// Sets time aside for the run that checks determinism at the end: that of one run, but at most a quarter. It may use half
    /// of the overrun, and the last cases get the other half.
    pub(super) fn reserve(&mut self, run_time: Duration) {
        let Some(limit) = &mut self.limit else { return };
        let reserve = run_time.min((*limit - self.begun) / 4);
        let overrun = self.cutoff.map_or_default(|cutoff| cutoff - *limit);
        *limit -= reserve.saturating_sub(overrun / 2);
        self.cutoff.iter_mut().for_each(|cutoff| *cutoff -= reserve);
    }

    /// Returns the instant from which no case begins.
    pub(super) fn deadline(&self) -> Instant {
        self.limit.unwrap_or(self.begun + TIME)
    }

    /// Returns whether the first pass goes on after the deadline.
    pub(super) const fn finishes_first_pass(&self) -> bool {
        self.limit.is_none()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_time_that_the_user_has_given_ends_the_first_pass() {
        let (begun, run_time) = (Instant::now(), Duration::from_secs(3));
        let deadlines = |limit: Option<Instant>| {
            let mut clock = Clock { begun, limit, cutoff: None };
            clock.reserve(run_time);
            (clock.finishes_first_pass(), clock.deadline())
        };
        assert_eq!(deadlines(None), (true, begun + TIME));
        assert_eq!(deadlines(Some(begun + 5 * run_time)), (false, begun + 4 * run_time));
        assert_eq!(deadlines(Some(begun + run_time)), (false, begun + run_time * 3 / 4));
    }

    #[test]
    fn reserve_takes_half_of_the_overrun_before_any_of_the_limit() {
        let begun = Instant::now();
        let at = |seconds| Some(begun + Duration::from_secs(seconds));
        let instants = |run_time| {
            let mut clock = Clock { begun, limit: at(100), cutoff: at(110) };
            clock.reserve(Duration::from_secs(run_time));
            (clock.limit, clock.cutoff)
        };
        assert_eq!([4, 20].map(instants), [(at(100), at(106)), (at(85), at(90))]);
    }
}
