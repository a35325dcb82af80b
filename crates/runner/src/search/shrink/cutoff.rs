//! [`Cutoff`]: stops the variants of a failing run that last far longer than it.
//!
//! Without a fault or a process, a client may retry for a day of virtual time, which takes minutes of real time.

use std::time::Duration;

use tumult_scenario::sim::{RunOutcome, SimConfig};

/// The virtual time at which a run is stopped.
#[derive(Clone, Copy, Debug)]
pub(in crate::search) struct Cutoff(Duration);

impl Cutoff {
    pub(in crate::search) const NONE: Self = Self(Duration::MAX);

    /// Returns the cutoff for runs that matter only if they fail like this one.
    pub(super) fn strict(failing: &RunOutcome) -> Self {
        Self(4 * failing.ended_at.since_start() + Duration::from_secs(1))
    }

    /// Returns a cutoff that also lets most passing runs finish.
    pub(super) fn generous(failing: &RunOutcome) -> Self {
        Self(Self::strict(failing).0 + Duration::from_secs(600))
    }

    pub(in crate::search) fn apply(self, config: &SimConfig) -> SimConfig {
        SimConfig { time_limit: config.time_limit.min(self.0), ..config.clone() }
    }

    /// Returns whether a run was stopped, so that it has neither passed nor failed. The phases of an experiment and a
    /// test's own time limit can take a run beyond the cutoff.
    pub(in crate::search) fn has_stopped(self, run: &RunOutcome) -> bool {
        run.ended_at.since_start() == self.0
    }
}
