//! Replacement for workers on systems where a process cannot get a socket as its standard input.

use std::time::Duration;

use super::{Assignment, RunRequest, SearchPosition};
use crate::search::runner::Runner;
use tumult_scenario::sim::RunOutcome;

pub(in crate::search) const START_LIMIT: Duration = Duration::ZERO;

/// A worker that cannot be created.
#[derive(Debug)]
pub(in crate::search) enum Worker {}

impl Worker {
    pub(in crate::search) fn start(_: &SearchPosition, _: bool) -> Result<Self, String> {
        Err("this system does not support worker processes".into())
    }

    pub(in crate::search) fn ask(&mut self, _: &RunRequest, _: &dyn Fn() -> Duration) -> Result<RunOutcome, String> {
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
