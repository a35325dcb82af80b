//! Checks whether the clients of a distributed system received correct replies.
//!
//! A [`History`] is a list of operations, each with the time of its invocation, the time of its completion, and its
//! outcome. The checkers read a history and nothing else, so it may come from a simulation or from a real system.
//!
//! | module | purpose |
//! |---|---|
//! | [`history`] | recorded operations; JSON lines and EDN |
//! | [`models`] | sequential specifications: register, queue, lock, … |
//! | [`linearizability`] | is there one order of the operations that explains all replies? |
//! | [`timeline`] | shows a contradiction on a time axis, as text and as SVG |
//! | [`transactions`] | which isolation anomalies does a history of transactions contain? |
//! | [`workloads`] | Jepsen's workloads: bank, set, queue, unique IDs, … |
//! | [`checker`] | checks the text of a file with any of these, and rejects one that has nothing to check |

pub mod checker;
pub mod history;
pub mod linearizability;
pub mod models;
pub mod timeline;
pub mod transactions;
pub mod workloads;

mod recorded;
mod text;

pub use history::{ClientId, History, Operation, Outcome};
pub use recorded::{ModelName, Report, check_recorded, check_recorded_registers};
pub use text::printable;
