//! Small systems with one planted defect each. They measure how well a search finds the defect and how good the failure
//! report is.
//!
//! Each system in [`systems`] is realistic code that uses only the public API of `tumult-sim`, or an unmodified
//! program. It exists in two versions, with and without the defect. The known facts about the defect are data in its
//! [`Defect`]: the violated invariant and the smallest plan of faults that causes a failure. Tests check these facts.
//!
//! | module | contents |
//! |---|---|
//! | [`defect`] | the known facts about a defect |
//! | [`storm`] | the random faults that are injected |
//! | [`systems`] | the systems |
//! | [`deep`] | the systems whose defects need three to six rare steps in order |
//! | [`requests`] | the workers whose defects need a fault at one request |
//! | [`measure`] | the number of seeds that a search needs |
//! | [`statistics`] | medians and their confidence intervals |

pub mod deep;
pub mod defect;
mod kit;
pub mod measure;
#[cfg(all(target_os = "linux", target_env = "gnu"))]
mod programs;
pub mod requests;
pub mod statistics;
pub mod storm;
pub mod systems;

pub use defect::{Cause, Defect};
pub use storm::{Draw, Storm};
pub use systems::ALL;
