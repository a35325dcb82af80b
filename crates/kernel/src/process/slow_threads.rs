//! The state of the fault `slow-threads` in one process: how long its threads may stall, and how likely that is.
//!
//! Stalls become ever rarer, so that those of a long run do not add up to a time-out: a million places have about 80.

use std::time::Duration;

use crate::task::Waiters;
use tumult_base::Probability;

/// The probability of a stall at a switch is the first number, divided by the sum of the second and the switches so far.
const STALLS: f64 = 8.0;
const SWITCHES: f64 = 64.0;
/// The probability of a stall within a turn, at each of the first visits of a place. Later visits are less likely in
/// proportion to their number, so that a rare call counts about as much as a frequent one.
const IN_TURN: f64 = 1.0 / 32.0;
const FULL_VISITS: u64 = 8;
/// That probability halves after this many stalls.
const HALVING_STALLS: u64 = 8;

/// A moment at which a thread can stall.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StallPlace {
    /// The start of a turn.
    Switch,
    /// An atomic operation or a call. These are not counted, because recording `tracing` events adds some.
    InTurn {
        /// Names the thread, the place in its code and the visit in a token.
        hit: u64,
        /// The number of the thread's visit of this place, from 1.
        visit: u64,
        /// Random bits for the decision.
        draw: u64,
    },
    /// A place for which the caller has drawn a stall.
    Drawn {
        /// Names the thread and the place in a token.
        hit: u64,
    },
}

/// The stalls of the threads of a process.
#[derive(Debug, Default)]
pub struct SlowThreads {
    /// The limit for the duration of a stall; zero while no fault is active.
    pub longest: Duration,
    /// Number of stalls in the run.
    pub stalls: u64,
    /// The stalled threads, which wait for the end of the fault.
    pub waiters: Waiters,
    pub(crate) odds: StallOdds,
}

/// The counts since the start of the fault or of the incarnation, which make stalls less likely.
#[derive(Debug, Default)]
pub(crate) struct StallOdds {
    switches: u64,
    pub(crate) stalls_in_turns: u64,
}

impl StallOdds {
    /// Counts a switch, and returns the probability of a stall there.
    pub(crate) fn pass_switch(&mut self) -> Probability {
        let p = STALLS / (SWITCHES + self.switches as f64);
        self.switches += 1;
        Probability::new(p).expect("it is below 1")
    }

    /// Returns the probability of a stall at a visit of a place within a turn.
    pub(crate) fn in_turn(&self, visit: u64) -> Probability {
        let rarity = 1_u64 << (self.stalls_in_turns / HALVING_STALLS).min(63);
        let p = IN_TURN * FULL_VISITS as f64 / visit.max(FULL_VISITS) as f64 / rarity as f64;
        Probability::new(p).expect("it is below 1")
    }
}
