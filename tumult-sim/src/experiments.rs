//! Experiments: a run in six phases, which measures a system before, during and after its faults.
//!
//! [`#[experiment]`](macro@crate::experiment) turns a function that declares an [`Experiment`] into a test. Each run
//! produces a [`Journal`](crate::journal::Journal).
//!
//! ```
//! use std::time::Duration;
//! use tumult_sim::{Experiment, Fault, Time, experiment, time};
//!
//! #[experiment]
//! fn heartbeats_survive_a_restart(x: &mut Experiment<'_>) {
//!     let last = x.observe("last heartbeat", Time::ZERO);
//!     let seen = last.clone();
//!     let server = x.process("server", move || {
//!         let last = last.clone();
//!         async move {
//!             for _ in 0..1000 {
//!                 last.update(|last| *last = time::now());
//!                 time::sleep(Duration::from_secs(1)).await;
//!             }
//!         }
//!     });
//!     x.hypothesis("seconds since the last heartbeat", move || (time::now() - seen.get()).as_secs_f64(), 0.0..=3.0);
//!     x.trigger(Fault::kill(server).lasting(Duration::from_secs(1)));
//! }
//! ```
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
