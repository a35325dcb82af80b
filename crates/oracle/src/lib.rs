//! A part of `tumult-sim`, without a stable API: the rule by which a disturbed run is judged.
//!
//! After recovery, the replies, the stored data and the calls of a run must match those of a *reference*: a fault-free run
//! that performs each acknowledged operation once, and each other one at most once.
//!
//! A [`Schedule`] describes such a run, and the caller returns its [`Observation`]. A few short ones yield the [`Profile`] of
//! a system: its `noise`, and the places that each write changes. [`judge()`] looks for the `nearest` reference of a
//! [`History`], with a `guess` if there are many, and turns each `mismatch` with it into a [`Difference`]. After a deploy,
//! a reply must be that of one of the `releases`.
//!
//! Other work has fewer references. A [`Race`] has the serial orders of its two sides. A start, a retried write and the work of
//! a client that follows no schedule can only be repeated whole, which yields a [`Baseline`].
//!
//! *Must never* decide by the name of a field, by the length of a value, or by the meaning of a word.

#![forbid(unsafe_code)]

mod baseline;
#[cfg(test)]
mod clients_tests;
mod difference;
mod guess;
mod judge;
mod mismatch;
mod nearest;
mod noise;
mod observation;
mod profile;
pub mod race;
mod releases;
#[cfg(test)]
mod retry_tests;
mod schedule;
#[cfg(test)]
mod tests;
mod value;

pub use baseline::{Baseline, Shortfall};
pub use difference::{Difference, Harm};
pub use judge::{Judgement, Rigour, judge};
pub use noise::Row;
pub use observation::{Answer, Observation, Place, Question, Round, Source};
pub use profile::{Profile, Workload};
pub use race::Race;
pub use releases::misread;
pub use schedule::{Doubt, Extent, History, Look, Operation, Pass, Schedule};
pub use value::Value;

/// Makes the fault-free run of a schedule. Returns `None` if that run cannot follow it.
pub type References<'a> = &'a dyn Fn(&Schedule) -> Option<std::sync::Arc<Observation>>;
