//! A part of `tumult-sim`, without a stable API: the rule by which a disturbed run is judged.
//!
//! After recovery, the replies, the stored data and the calls of a run must match those of a *reference*: a fault-free run
//! that performs each acknowledged operation once, and each other one at most once.
//!
//! A [`Schedule`] describes such a run, and the caller returns its [`Observation`]. A few short ones yield the [`Profile`] of
//! a system: its `noise`, and the places that each write changes. [`judge()`] looks for the `nearest` reference of a
//! [`History`], with a `guess` if there are many, and turns each `mismatch` with it into a [`Difference`].
//!
//! *Must never* decide by the name of a field, by the form of a value, or by the wording of a reply.

#![forbid(unsafe_code)]

mod guess;
mod judge;
mod mismatch;
mod nearest;
mod noise;
mod observation;
mod profile;
mod schedule;
#[cfg(test)]
mod tests;

pub use judge::{Difference, Harm, Judgement, Rigour, judge};
pub use noise::{Row, VARYING};
pub use observation::{Answer, Observation, Place, Question, Round, Source};
pub use profile::{Profile, Workload};
pub use schedule::{Doubt, Extent, History, Look, Operation, Pass, Schedule};

/// Makes the fault-free run of a schedule. Returns `None` if that run cannot follow it.
pub type References<'a> = &'a dyn Fn(&Schedule) -> Option<std::sync::Arc<Observation>>;
