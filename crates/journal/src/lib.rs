//! The results of an experiment as one serializable type: [`Journal`] with its records, its attributes, and its JSON
//! and TOON formats.
//!
//! A journal contains only data that follows from the seed and the code. It must never contain a wall-clock time, a run
//! number, a trend or a host name; those belong to the [`RunRecord`] beside it. So the same seed always gives the same
//! bytes, and two journals can be compared with `diff`.
//!
//! Points in time are `i64` nanoseconds since the Unix epoch (the run's virtual clock plus its fixed [`Epoch`]), and
//! their names end in `_ns`. Durations are `f64` seconds, and their names end in `_s`. Unknown values are absent
//! (`null`), never replaced by a number.

mod action;
mod analysis;
#[doc(hidden)]
pub mod atomic_file;
mod attribute;
mod bounds;
mod epoch;
mod estimate;
mod fault;
mod history;
mod json;

mod life;
mod measured;
mod record;
#[doc(hidden)]
pub mod recoveries;
mod run;
mod store;
#[cfg(feature = "toon")]
mod toon;
mod verify;
mod vocabulary;

pub use action::{ActionRecord, ActionStatus, HypothesisCheck, HypothesisRecord};
pub use analysis::{AnalysisRecord, Compliance, ScoreTerm};
pub use attribute::{Attribute, AttributeValue};
pub use bounds::Bounds;
pub use epoch::Epoch;
pub use estimate::EstimateRecord;
pub use fault::FaultRecord;
#[doc(hidden)]
pub use history::add_to_history;
pub use history::{History, Stored, history};
pub use life::LifeRecord;
pub use measured::{BaselineRecord, DuringRecord, PostRecord, ProbeBaseline, ProbeDuring, ProbePost, ProbeSamples};
pub use record::{Journal, PhaseRecord, RegulatoryRecord};
pub use run::RunRecord;
pub use store::{journal as read, run as read_run};
#[cfg(feature = "toon")]
pub use toon::check_toon_nesting;
pub use verify::{VerifyRecord, ViolationRecord};
pub use vocabulary::{
    BlastRadius, ExitKind, FaultType, MethodName, Outcome, Phase, ProbeMode, Severity, Shape, Status, Trend, Unit,
};

#[cfg(test)]
mod example;
