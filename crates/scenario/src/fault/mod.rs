//! Fault injection: faults, plans, and the injector that applies them to a world.
//!
//! `tumult_sim::fault` lists the public items, and has the documentation for users.

mod amount;
mod budget;
mod build;
mod cancellable;
mod compile;
mod continuation;
mod draw;
mod harm;
mod injector;
mod kind;
mod kinds;
mod layers;
mod load;
mod moment;
mod operations;
mod outcome;
mod plan;
mod profile;
mod quiet;
mod quorum;
mod replicas;
mod rival;
mod rolling;
mod style;
#[cfg(test)]
mod tests;
mod text;
mod what;
mod when;

pub use budget::Budget;
pub use build::Fault;
pub use cancellable::cancellable;
pub(crate) use injector::{Hit, Injector, LIFTED, replaceable_before};
pub(crate) use kind::Category;
pub use kinds::{FaultKind, What, ahead, behind};
pub use load::load_factor;
pub(crate) use moment::{Moment, moments};
pub use operations::{OldPrimary, Rollout};
pub use outcome::Step;
pub use outcome::{Outcome, OutcomeInternals};
pub use plan::{Plan, PlannedFault};
pub use profile::Profile;
pub use quiet::quiet_since;
pub(crate) use quorum::Quorum;
pub use rival::Rival;
pub use rolling::RollingUpgrade;
pub use style::Style;
#[doc(inline)]
pub use tumult_marks::{blocking_point, point};
pub use what::Between;

pub use tumult_base::Signal;
pub use when::{Condition, ConditionInternals, When};
