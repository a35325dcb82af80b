//! The resources that processes share: the cores and the memory of the machines that they run on.
//!
//! Each process has a machine of its own unless it was placed on one with others. Machines are created when first
//! needed, so a process that uses neither CPU time nor memory costs nothing.

mod cpu;
mod machines;
mod memory;

pub(crate) use cpu::{Cpu, JobId};
pub use machines::{JobKey, Machines, ResourceEvent};
pub(crate) use memory::{Memory, Room};
