//! Experiments: a run in six phases, which measures a system before, during and after its faults.
//!
//! [`#[experiment]`](macro@crate::experiment) turns a function that declares an [`Experiment`] into a test. Each run
//! gives a [`Journal`](crate::journal::Journal).
//!
//! | item | declares |
//! |---|---|
//! | [`Estimate`] | the result that the author expects |
//! | [`Probe`] | a value that is sampled throughout the run |
//! | [`Hypothesis`] | a claim about a value, with its [`Tolerance`] |
//! | [`RollbackPolicy`] | when the rollback runs |

pub use tumult_scenario::experiments::{
    ActionOutput, Estimate, Experiment, Hypothesis, IntoFaults, Phase, Phases, Probe, Reading, RollbackPolicy,
    Tolerance, Unit, trend,
};
