//! Methods of [`Sim`] that stage a race, and that read the data of servers.

use std::rc::Rc;

use super::{Process, Sim};
use crate::data::{Dumps, INSPECTOR, Readers, Scope};
use crate::races::{Record, Stage};
use tumult_base::{Time, VecSet};
use tumult_runtime::task::{Stop, Until, run_until};

impl Sim {
    pub(crate) const fn readers_mut(&mut self) -> &mut Readers {
        &mut self.extras.readers
    }

    /// Keeps a step of the set-up of a machine, if a race may need a second instance.
    pub(crate) fn remember_set_up(&mut self, process: Process, set_up: impl Fn(Process) + 'static) {
        if self.config.search.staging.is_some() {
            self.extras.set_ups.push((process, Rc::new(set_up)));
        }
    }

    /// Applies the staging in the settings, at the start of the run and after a snapshot.
    pub(super) fn set_stage(&self) {
        let Some(staging) = self.config.search.staging.as_deref() else { return };
        let stage = self.hooks.stage.get_or_init(|| Stage::new(staging.clone(), &self.hooks, self.extras.clone()));
        stage.staging.replace(staging.clone());
    }

    /// Returns `stop`, unless a race has begun that ends the run. The test must not go on before that end.
    pub(super) fn finish_observation(&self, stop: Stop) -> Stop {
        if self.hooks.stage.get().is_some_and(|stage| stage.is_observing()) {
            return run_until(&self.run, Time::ZERO + self.config.time_limit, Until::Limit);
        }
        stop
    }

    /// Returns whether a process is the second instance of a race, whose end only that race judges.
    pub(super) fn is_twin(&self, process: Process) -> bool {
        self.hooks.stage.get().is_some_and(|stage| stage.record.borrow().twin == Some(process.0))
    }

    /// Returns the record of a run that has ended.
    pub(super) fn take_race_record(&self) -> Record {
        let record = self.hooks.stage.get().map_or_default(|stage| stage.record.take());
        let readable = self.extras.readers.servers().collect();
        let (workloads, dependencies) = (self.workloads(), self.dependencies().into_iter().collect());
        Record { readable, workloads, dependencies, test: self.test_properties, ..record }
    }

    fn workloads(&self) -> VecSet<u32> {
        let of_files = self.run.executables.borrow().incidents.requesters.clone();
        of_files.into_iter().chain(self.flows.processes()).map(|client| client.0).collect()
    }

    /// Lets a race see from now on when the services use their files. Two starts never share a disk.
    pub(super) fn watch_files(&self) {
        if self.config.search.staging.is_some() {
            let others: VecSet<u32> = self.workloads().into_iter().chain(self.dependencies()).collect();
            let services = self.processes().into_iter().filter(|process| !others.contains(&process.0)).collect();
            self.run.world.borrow_mut().net.tcp.common.tap.get_or_insert_default().accesses.watched = services;
        }
    }

    /// Runs until the `chosen` servers are read. Returns none if the run fails meanwhile.
    pub(crate) fn read_data(&mut self, chosen: impl Fn(u32) -> bool, scope: Scope) -> Dumps {
        let mut dumps = self.extras.readers.read_disks(&self.run, &chosen, scope);
        let Some((program, result)) = self.extras.readers.program(chosen, scope) else { return dumps };
        self.extras.start(INSPECTOR, program);
        self.advance(Until::Condition(&mut || result.borrow().is_some()));
        let Some(of_servers) = result.take() else { return Dumps::new() };
        dumps.extend(of_servers);
        dumps
    }
}
