//! The simulated machines as plain state machines: no I/O, no globals, no async. Their methods take `&mut self` and the
//! current virtual time.
//!
//! This crate is a part of [tumult-sim](https://docs.rs/tumult-sim), and has no stable interface of its own.

#![forbid(unsafe_code)]
#![expect(clippy::missing_errors_doc, reason = "most errors are those that Linux returns for the same call")]

pub mod core;
pub mod disk;
pub mod net;
pub mod process;
mod realism;
pub mod resources;
pub mod sites;
pub mod task;
pub mod time;
pub mod trace;
pub mod world;

pub use realism::Realism;
