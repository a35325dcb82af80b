//! [`Usage`]: the facts about a run's executables that a census keeps.

use std::time::Duration;

use tumult_runtime::runtime::executables::{DOCKER_PORT, ExecutablesOutcome};

#[derive(Debug)]
pub(in crate::search) struct Usage {
    /// Number of system calls, if it is an ordinary test.
    pub(super) calls: u64,
    /// An estimate of the CPU time of its executables, and the part of it for their start-up.
    pub(super) cost: Duration,
    pub(super) start_cost: Duration,
    /// Whether it is an ordinary test that has looked for Docker.
    pub(super) seeks_docker: bool,
}

impl Usage {
    pub(in crate::search) fn of(run: &ExecutablesOutcome) -> Self {
        let seeks_docker: bool = run.unserved_ports.contains(&DOCKER_PORT);
        Self { calls: run.calls, cost: run.cost, start_cost: run.start_cost, seeks_docker }
    }
}
