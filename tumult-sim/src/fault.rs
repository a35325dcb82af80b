//! Fault injection: faults, plans, and the profiles from which plans are generated.
//!
//! Tests declare a [`Fault`]. A [`Plan`] contains faults as data, which can be printed, saved, edited, shrunk and
//! replayed. A [`Profile`] generates a plan from a seed.
//!
//! *May*: kill, pause and restart processes, affect packets, move clocks, make disks fail, and take CPU time and
//! memory, at a given time, at a [request](Condition::request), or when the code reaches a [`point`]. *Must never*: do
//! anything that is not in the plan, or consume random numbers during the run. *Why survivable*: each fault is healed
//! after its duration, which restores the previous state, and a [`Budget`] keeps generated plans within the limits that
//! the system claims to tolerate.

pub use tumult_scenario::fault::{
    Between, Budget, Condition, Fault, FaultKind, OldPrimary, Outcome, Plan, PlannedFault, Profile, Rival,
    RollingUpgrade, Rollout, Signal, What, When, ahead, behind, blocking_point, cancellable, load_factor, point,
    quiet_since,
};
