//! The record of a round: the actions of the operator, and the answers of the control plane.

use std::time::Duration;

use crate::fleet::{Strategy, Stuck};

use super::calendar::Moment;
use super::figures::p99_ms;

/// Duration from the start of a round to the start of the next one.
pub(super) const INTERVAL: Duration = Duration::from_mins(30);
/// Number of rounds of a day.
pub(super) const ROUNDS_A_DAY: usize = 48;

/// The record of a round.
#[derive(Clone, Debug, Default)]
pub struct Round {
    /// The number, from 0.
    pub number: u32,
    /// The start, in seconds since the start of the soak.
    pub at_s: u64,
    /// Whether the control plane answered the health check and stayed available without help.
    pub healthy: bool,
    /// Whether the operator restarted the control plane.
    pub restarted: bool,
    /// The creations of plans.
    pub creates: Vec<Create>,
    /// The status code of the search for stuck plans, and whether its answer was valid.
    pub scan: (u16, bool),
    /// The stuck plans.
    pub stuck: Vec<Stuck>,
    /// The recoveries of stuck plans.
    pub recoveries: Vec<Recovered>,
    /// The number of plans on all pages that the operator has read since the start.
    pub plan_count: usize,
    /// The number of device rollouts in progress.
    pub device_rollouts: usize,
    /// The metrics of the control plane.
    pub metrics: String,
}

/// The creation of a plan.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Create {
    /// The status code; 0 if there was no answer.
    pub status: u16,
    /// The time until the answer, with all repetitions.
    pub took: Duration,
}

/// The recovery of a stuck plan.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Recovered {
    /// The number of the plan.
    pub plan: u64,
    /// The strategy.
    pub strategy: Strategy,
    /// The reason for which it failed, if it did.
    pub error: Option<String>,
}

impl Create {
    /// Returns whether the plan exists.
    pub fn succeeded(self) -> bool {
        matches!(self.status, 200..=299)
    }
}

impl Round {
    pub(super) fn at(&self) -> Moment {
        Moment(self.at_s)
    }

    /// Returns the number of creations that failed.
    pub fn create_errors(&self) -> usize {
        self.creates.iter().filter(|create| !create.succeeded()).count()
    }

    /// Returns the 99th percentile of the latency of creations, in milliseconds.
    pub fn p99_ms(&self) -> f64 {
        p99_ms(std::slice::from_ref(self))
    }
}
