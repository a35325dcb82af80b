//! Failure modes: one scenario that becomes three tests.
//!
//! `repro` requires that a seed or a pinned run shows the bug, and that none fails in another way. `prevent` runs the same seeds
//! and pins with the guard or the fix, and requires that the trigger takes effect and that none fails. `recover` requires that
//! the declared action restores correctness after its own trigger, and that without the action some seed has new violations.
//!
//! An open failure mode has no `prevent`, and a fixed one has only that test. See [`failure_mode`](crate::failure_mode).

pub use tumult_runner::failure_modes::{
    FailureMode, INV_000, Once, Part, UNWRITTEN, failure_modes, invariants, journal, once,
};
