//! The roles of processes in an exhaustive search: those that may crash, and those that can be exchanged.

use serde::{Deserialize, Serialize};

use super::{Process, Sim};
use tumult_kernel::disk::CrashPoints;

/// The roles of the processes of a finished run, by process ID.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Roles {
    /// The processes that a fault of the plan can kill: servers that were declared before the run, and are not spared.
    pub servers: Vec<u32>,
    /// The processes that use the system.
    pub clients: Vec<u32>,
    /// The processes that were running at the end.
    pub running: Vec<u32>,
    /// The groups of symmetric processes.
    pub symmetric: Vec<Vec<u32>>,
}

impl Sim {
    /// Declares that these processes behave identically and are interchangeable, such as the replicas of a store that
    /// all start in the same state.
    ///
    /// An exhaustive search (`Search::max_faults`) then skips each plan that
    /// differs from another one only in which of these processes it affects. In other runs this has no effect. The
    /// search fails if the processes behave differently in a run without faults.
    ///
    /// # Panics
    /// Panics if a process already belongs to a symmetric group.
    #[track_caller]
    pub fn symmetric(&mut self, processes: impl IntoIterator<Item = Process>) {
        let mut group: Vec<u32> = vec![];
        for process in processes {
            let known = self.symmetric.iter().chain([&group]).any(|group| group.contains(&process.0));
            let name = self.name(process);
            assert!(!known, "failed to declare symmetric processes: `{name}` is named twice; name each process once");
            group.push(process.0);
        }
        self.symmetric.push(group);
    }

    /// Keeps random faults and all searches from stopping a process, such as an in-memory stand-in for a third party.
    /// Network faults and the faults that the test declares still reach it.
    pub fn spare(&mut self, process: Process) {
        self.faults.spared.push(process);
    }

    /// Returns the crash points so far, without those of spared processes.
    pub(super) fn take_crash_points(&self) -> Option<CrashPoints> {
        let now = self.now();
        let mut found = self.run.world.borrow_mut().disks.take_crash_points(now)?;
        found.points.retain(|point| self.faults.spared.iter().all(|spared| spared.0 != point.process));
        Some(found)
    }

    /// Returns whether the process is running or paused: it was started, and has neither finished nor crashed.
    pub fn is_running(&self, process: Process) -> bool {
        self.run.world.borrow().processes.get(process).is_alive()
    }

    pub(super) fn roles(&self) -> Roles {
        let world = self.run.world.borrow();
        let ids = |role: &dyn Fn(Process, bool, bool) -> bool| {
            let all = world.processes.iter().filter(|(id, p)| role(*id, p.is_client, p.is_alive()));
            all.map(|(id, _)| id.0).collect()
        };
        Roles {
            servers: ids(&|id, client, _| {
                !client && id.index() < self.declared_first && !self.faults.spared.contains(&id)
            }),
            clients: ids(&|id, client, _| client || self.run.executables.borrow().incidents.requesters.contains(&id)),
            running: ids(&|_, _, alive| alive),
            symmetric: self.symmetric.clone(),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::fault::Fault;
    use tumult_runtime::time::sleep;

    #[test]
    fn crashed_and_finished_processes_are_not_running() {
        let mut sim = Sim::new(1);
        let [server, crashed] = ["server", "crashed"].map(|name| sim.process(name, std::future::pending::<()>));
        let client = sim.client("client", || sleep(Duration::from_secs(2)));
        sim.fault(Fault::kill(crashed).at(Duration::from_secs(1)));
        sim.symmetric([server, crashed]);
        assert!(!sim.is_running(server), "the run has not started");
        sim.run();
        assert_eq!([server, crashed, client].map(|p| sim.is_running(p)), [true, false, false]);
        let roles = Roles { servers: vec![0, 1], clients: vec![2], running: vec![0], symmetric: vec![vec![0, 1]] };
        assert_eq!(sim.roles(), roles);
    }

    #[test]
    #[should_panic(expected = "`a` is named twice; name each process once")]
    fn process_in_two_symmetric_groups_is_refused() {
        let mut sim = Sim::new(1);
        let a = sim.process("a", || async {});
        sim.symmetric([a]);
        sim.symmetric([a]);
    }
}
