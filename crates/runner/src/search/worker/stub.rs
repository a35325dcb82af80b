//! Replacement for workers on systems where a process cannot get a socket as its standard input.

use std::time::Duration;

use super::{Assignment, Order, Place};
use crate::search::runner::Runner;
use tumult_scenario::sim::RunOutcome;

pub(in crate::search) const START: Duration = Duration::ZERO;

/// A worker that cannot be created.
#[derive(Debug)]
pub(in crate::search) enum Worker {}

impl Worker {
    pub(in crate::search) fn start(_: &Place, _: bool) -> Result<Self, String> {
        Err("this system does not support worker processes".into())
    }

    pub(in crate::search) fn ask(&mut self, _: &Order, _: Duration) -> Result<RunOutcome, String> {
        match *self {}
    }
}

pub(in crate::search) fn assignment() -> Option<&'static Assignment> {
    None
}

pub(in crate::search) fn is_worker() -> bool {
    false
}

pub(in crate::search) fn serve(_: &Runner<'_>) -> ! {
    std::process::exit(1)
}

/// Returns false, as no run has a process of its own.
pub(in crate::search) const fn is_killed_from_outside(_: &str) -> bool {
    false
}
