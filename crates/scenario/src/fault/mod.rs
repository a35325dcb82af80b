//! Fault injection: faults, plans, and the injector that applies them to a world.
//!
//! Tests declare a [`Fault`]. A [`Plan`] contains faults as data, which can be printed, saved, edited, shrunk and
//! replayed. A [`Profile`] draws a plan from a seed.
//!
//! *May*: kill, pause and restart processes, affect packets, move clocks, make disks fail, and take CPU time and
//! memory, at a given time or when the code reaches a [`point`].
//! *Must never*: do anything that is not in the plan, or draw random numbers during the run.
//! *Why survivable*: each fault is healed after its duration, which restores the previous state, and a [`Budget`] keeps
//! generated plans within the limits that the system claims to tolerate.

mod amount;
mod budget;
mod build;
mod compile;
mod continuation;
mod draw;
mod harm;
mod injector;
mod kind;
mod kinds;
mod layers;
mod moment;
mod outcome;
mod plan;
mod profile;
mod quiet;
mod quorum;
mod replicas;
mod rolling;
mod style;
#[cfg(test)]
mod tests;
mod text;
mod what;
mod when;

pub use budget::Budget;
pub use build::Fault;
pub(crate) use injector::{Injector, replaceable_before};
pub(crate) use kind::Category;
pub use kinds::{FaultKind, What, ahead, behind};
pub(crate) use moment::{Moment, moments};
pub use outcome::Outcome;
#[doc(hidden)]
pub use outcome::Step;
pub use plan::{Plan, PlannedFault};
pub use profile::Profile;
pub use quiet::quiet_since;
pub(crate) use quorum::Quorum;
pub use rolling::RollingUpgrade;
#[doc(hidden)]
pub use style::Style;
#[doc(inline)]
pub use tumult_marks::point;
pub use what::Between;

pub use tumult_base::Signal;
pub use when::{Condition, When};
