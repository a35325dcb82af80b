//! The declarations of a test, and one run of them: processes, faults, invariants, histories and experiments.
//!
//! This crate is a part of [tumult-sim](https://docs.rs/tumult-sim), and has no stable interface of its own.

pub mod audit;
pub mod data;
pub mod defect;
pub mod experiments;
pub mod fault;
pub mod flows;
#[cfg(feature = "check")]
pub mod history;
pub mod invariant;
#[cfg(not(all(answers_libc, feature = "programs")))]
#[path = "no_linux.rs"]
pub mod linux;
pub mod operator;
pub mod process;
pub mod races;
pub mod requests;
pub mod sim;
pub mod timing;
pub mod verdict;

#[cfg(all(answers_libc, feature = "programs"))]
pub use tumult_linux as linux;
pub use tumult_marks::{buggify, reachable, sometimes, unreachable};

/// Whether the simulator was compiled without optimisation.
pub const IS_UNOPTIMISED: bool = cfg!(unoptimised);
