//! Failure modes: one scenario that becomes three tests.
//!
//! `repro` runs without the guard. It requires that each named invariant is violated by some seed, that no other
//! invariant is violated, and that every seed runs to its end. `prevent` runs with the guard. It requires that no seed
//! in which the trigger took effect violates an invariant, and that some of the same seeds do without the guard.
//! `recover` requires that the declared action restores correctness after its own trigger, and that without the action
//! some seed has new violations. A seed in which the trigger had no effect *must never* count as prevented.

pub use tumult_runner::failure_modes::{
    FailureMode, INV_000, Once, Part, UNWRITTEN, failure_modes, invariants, journal, once,
};
