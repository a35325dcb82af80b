//! The executor of a run, and the timers, tasks, sockets and files that native processes use.
//!
//! This crate is a part of [tumult-sim](https://docs.rs/tumult-sim), and has no stable interface of its own.

pub mod cpu;
pub mod current_process;
pub mod disk;
pub mod mem;
pub mod net;
pub mod runtime;
pub mod task;
pub mod time;
