//! Makes the first start of a container once, as a preparation, so that runs do not repeat the work of its entry point.
//!
//! *Must never* hide a problem of that start. If it has one, the cached disk is empty, and each run starts from the image.

use std::time::Duration;

use crate::linux::{restore_container, save_container};
use crate::process::{Command, ProcessFunction as _, Readiness, or_refuse, preparation};
use crate::sim::{Process, Sim, SimInternals as _};
use tumult_base::Effect;
use tumult_interpose::outside;
use tumult_kernel::disk::Snapshot;
use tumult_kernel::process::{Exit, State};
use tumult_runtime::runtime::{Cause, current};
use tumult_runtime::task::Until;

/// The virtual time for which a ready container keeps running. `MariaDB` listens before it has read its `init-file`, and
/// a script may load data in the background.
const SETTLING: Duration = Duration::from_secs(60);
/// The virtual time in which the container must exit after its stop signal.
const GRACE: Duration = Duration::from_secs(60);

/// A container that runs alone.
struct FirstStart<'a> {
    name: String,
    command: &'a Command,
    readiness: Readiness,
}

impl Sim {
    /// Lets a process begin with the files that its image has after one start and a shutdown. `command` is the function of the
    /// process, whose conditions of readiness are declared. That start must not take longer than `limit`.
    pub(in crate::sim) fn reuse_first_start(&mut self, process: Process, command: &Command, limit: Option<Duration>) {
        let Some(readiness) = self.required_readiness(process, limit) else { return };
        let start = FirstStart { name: self.name(process), command, readiness };
        match outside(|| preparation::container_disk(&start.describe(), command.files(), || start.prepare())) {
            Ok(prepared) => {
                if !prepared.was_cached {
                    self.repeat_in_clean_process();
                }
                if *prepared.disk != Snapshot::default() {
                    restore_container(&self.run, process, prepared.disk);
                    self.remember_set_up(process, move |twin| restore_container(current(), twin, prepared.disk));
                }
            }
            Err(why) => {
                let message = format!("failed to make the first start of `{}`: {why}", start.name);
                self.fail_at(self.now(), Cause::Setup { message });
            }
        }
    }

    /// Returns whether the run has neither failed nor had an incident that a verdict would mention.
    ///
    /// # Errors
    /// Describes a failure that may be due to the real machine, and so must not be cached.
    fn is_flawless(&self) -> Result<bool, String> {
        let Some(failure) = self.run.failure() else {
            return Ok(self.run.executables.borrow().incidents.is_uneventful());
        };
        match failure.cause {
            Cause::Setup { .. } | Cause::Simulator { .. } | Cause::Watchdog { .. } => Err(failure.to_string()),
            _ => Ok(false),
        }
    }
}

impl FirstStart<'_> {
    /// Returns the settings on which the result depends.
    fn describe(&self) -> String {
        let Self { name, command, readiness } = self;
        let container = command.container.as_ref().expect("only a container has a first start");
        let (root, signal) = (or_refuse(container.root(&command.invocation)), container.stop_signal());
        format!("{name} {:?} {root:?} {signal:?} {} {readiness:?}\n", command.complete_invocation(), container.has_init)
    }

    /// Returns the disk after the first start, or an empty one unless a second start becomes ready with it.
    fn prepare(&self) -> Result<Snapshot, String> {
        let Some(disk) = self.start_and_stop()? else { return Ok(Snapshot::default()) };
        let (mut sim, process) = self.declare(1);
        restore_container(&sim.run, process, &disk);
        sim.start();
        Ok(if sim.is_flawless()? { disk } else { Snapshot::default() })
    }

    fn start_and_stop(&self) -> Result<Option<Snapshot>, String> {
        let (mut sim, process) = self.declare(0);
        sim.start();
        sim.advance_to(sim.now() + SETTLING);
        if !sim.is_flawless()? {
            return Ok(None);
        }
        let run = std::rc::Rc::clone(&sim.run);
        run.world.borrow_mut().apply(&Effect::Shutdown(process, GRACE));
        sim.advance(Until::Condition(&mut || !run.world.borrow().processes.get(process).is_alive()));
        let has_exited = run.world.borrow().processes.get(process).state == State::Ended(Exit::Finished);
        Ok(if sim.is_flawless()? && has_exited { save_container(&run, process) } else { None })
    }

    /// Returns the simulation of the start with this `number`.
    fn declare(&self, number: usize) -> (Sim, Process) {
        let mut sim = Sim::for_step(number);
        // `Sim::declare` would wait for the lock of isolated runs, which the waiting run of the test holds.
        let process = sim.reserve(&self.name, false, "");
        sim.install_image(process, Some(self.command));
        sim.copy_files(process, self.command.files());
        sim.declare_readiness(process, Some(self.readiness.clone()));
        sim.add(process, self.command.clone().into_factory(drop));
        (sim, process)
    }
}
