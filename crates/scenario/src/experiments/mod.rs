//! The six phases of an experiment. An [`Experiment`] declares it and `pipeline` drives a simulation through it. The
//! other modules are pure functions that turn samples into journal records.
//!
//! Each function states the formula of its figure, and tests compare it with a worked example.
//!
//! | phase | items |
//! |---|---|
//! | 0 estimate | [`Estimate`] |
//! | 1 baseline | [`Probe`], `Series`, `statistics`, `method`, `anomaly`, `baseline` |
//! | 2 during | `during`, `shape`, `outcome` |
//! | 3 post | `post` |
//! | 4 analysis | `analysis`, `accuracy`, `score`, `weighted`, `trend`, `status` |
//! | all | [`Hypothesis`] and its [`Tolerance`]; `action`: other actions; `logging`: `tracing` output |

mod accuracy;
mod action;
mod analysis;
mod anomaly;
mod baseline;
mod clock;
mod conclude;
mod during;
mod estimate;
mod experiment;
mod faults;
mod hypothesis;
mod incarnations;
mod logging;
mod method;
mod obligations;
mod outcome;
mod pipeline;
#[cfg(test)]
mod pipeline_tests;
mod post;
mod probe;
mod rollback;
mod score;
mod series;
mod shape;
mod sources;
mod statistics;
mod status;
mod tolerance;
mod trend;
mod weighted;

pub use action::ActionOutput;
pub use clock::{Phases, PhasesInternals};
pub use estimate::Estimate;
pub use experiment::Role;
pub use experiment::{Experiment, ExperimentInternals, IntoFaults};
pub use hypothesis::{Hypothesis, Reading};
pub use pipeline::{run, run_with_epilogue};
pub use probe::Probe;
pub use rollback::RollbackPolicy;
pub use tolerance::Tolerance;
pub use trend::trend;

pub use tumult_journal::{Phase, Unit};

pub(crate) use analysis::{Evidence, analyse};
pub(crate) use baseline::{BaselineRules, OnAnomaly};
pub(crate) use during::FaultWindow;
pub(crate) use post::{DataChecks, PostRules};
pub(crate) use series::Series;
pub(crate) use status::Facts;
