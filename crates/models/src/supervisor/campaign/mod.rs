//! The campaign: ten scenarios and their combination, against the system as it was measured and against the repaired one.
//!
//! Each run is an experiment of six phases with an estimate. The recovery time is that of phase POST: from the start of
//! the rollback to the first of ten consecutive healthy samples. The three `DiRT` scenarios of the `legacy` system are
//! repeated as they ran on the real system ([`measure`]).
//!
//! ```
//! use tumult_models::supervisor::Mode;
//! use tumult_models::supervisor::campaign::{Outcome, Scenario, Settings, run};
//!
//! let trial = run(Scenario::Dirt02, 1, Settings::new(Mode::Fixed));
//! assert!(Outcome::of(&trial, Mode::Fixed).is_passed(), "{:?}", trial.flaws);
//! ```

mod chains;
mod collector;
mod faults;
mod files;
mod histories;
mod incident;
mod load;
mod measured;
mod operators;
mod outcome;
mod scenario;
mod table;
#[cfg(test)]
mod tests;
mod traffic;
mod trial;

pub use collector::{Collected, Dump, Metrics};
pub use files::{Results, charts};
pub use histories::anomalies;
pub use incident::IncidentFile;
pub use measured::{Measured, measure};
pub use outcome::Outcome;
pub use scenario::Scenario;
pub use table::table;
pub use traffic::Traffic;
pub use trial::{Settings, Trial, run};
