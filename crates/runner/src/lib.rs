//! Runs a test with many seeds, and shrinks, explains and reports its failures.
//!
//! This crate is a part of [tumult-sim](https://docs.rs/tumult-sim), and has no stable interface of its own.

#[cfg(feature = "command")]
pub mod command;
pub mod failure_modes;
pub mod ordinary;
pub mod protocols;
mod report;
pub mod search;
pub mod secrets;
pub mod text;

pub use report::{sections, story};
