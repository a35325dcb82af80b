//! Methods of [`Sim`] that give a process its prepared disk, and that run one step of a preparation.

use std::time::Duration;

use super::{Process, Sim, SimConfig, SimInternals as _};
use crate::process::{Command, ProcessFunction as _, preparation};
use tumult_base::{Seed, Time, nanos};
use tumult_kernel::disk::Snapshot;
use tumult_runtime::runtime::{Cause, with};

/// The virtual time that a step may take.
const STEP_LIMIT: Duration = Duration::from_secs(3600);
/// The first step begins this number of hours before the default start of a run, and each later one an hour later.
const HOURS_BEFORE: usize = 24;

impl Sim {
    /// Replaces the disk of a new process by the result of `steps`.
    #[track_caller]
    pub(super) fn prepare_disk(&mut self, process: Process, steps: &[Command]) {
        if steps.is_empty() {
            return;
        }
        let run_step = |number, disk: Option<&Snapshot>| Self::run_step(steps, number, disk);
        match tumult_interpose::outside(|| preparation::disk(steps, &run_step)) {
            Ok(prepared) => {
                if !prepared.was_cached {
                    self.repeat_in_clean_process();
                }
                self.restore_disk(process, prepared.disk);
                let restore = move |twin| with(|world| world.disks.get_mut(twin).restore(prepared.disk, Time::ZERO));
                self.remember_set_up(process, restore);
            }
            Err(why) => {
                let message = format!("failed to prepare the disk of `{}`: {why}", self.name(process));
                self.fail_at(self.now(), Cause::Setup { message });
            }
        }
    }

    /// Returns the empty simulation of the step with this number.
    pub(super) fn for_step(number: usize) -> Self {
        let defaults = SimConfig::default();
        // Dates that a step writes must not be in the future of later steps or of the run.
        let epoch_ns =
            defaults.epoch_ns - (nanos(STEP_LIMIT) * (HOURS_BEFORE - number.min(HOURS_BEFORE - 1)) as u64) as i64;
        Self::with_config(SimConfig { seed: Seed(number as u64), epoch_ns, time_limit: STEP_LIMIT, ..defaults })
    }

    /// Runs the step with this number in a simulation of its own, and returns the disk that it leaves.
    fn run_step(steps: &[Command], number: usize, disk: Option<&Snapshot>) -> Result<Snapshot, String> {
        let mut sim = Self::for_step(number);
        let step = steps[number].clone();
        // `declare` would wait for the lock of isolated runs, which the waiting run of the test holds.
        let process = sim.reserve("preparation", true, "");
        if let Some(disk) = disk {
            sim.restore_disk(process, disk);
        }
        sim.copy_files(process, step.files());
        sim.add(process, step.into_factory(drop));
        sim.run.world.borrow_mut().processes.get_mut(process).output = Some(Box::default());
        let Err(failure) = sim.try_run() else { return Ok(sim.snapshot_disk(process)) };
        let said = sim.run.world.borrow().processes.get(process).output.as_ref().map(|watch| watch.last_lines());
        Err(match said.filter(|said| !said.is_empty()) {
            Some(said) => format!("{failure}\nits last output:\n  {}", said.trim_end().replace('\n', "\n  ")),
            None => format!("{failure}\nit had no output"),
        })
    }
}
