//! Gives the run of an ordinary test its [variations](Variation), after a start-up in which its program is loaded.

use std::time::Duration;

use super::{Process, Sim, SimInternals as _};
use crate::fault::Fault;
use tumult_base::Variation;
use tumult_runtime::runtime::executables::Loading;

impl Sim {
    /// Makes `process` the ordinary program to which the variations apply.
    pub(crate) fn apply_variations(&mut self, process: Process) {
        // The runs of older tokens have no start-up.
        let has_start_up = self.config.search.keeps_start_up;
        self.run.executables.borrow_mut().steps.inquiry.clone_from(&self.config.search.inquiry);
        self.declare_test(process);
        if has_start_up {
            self.startup.loaded = Some(process);
        } else {
            self.vary(process);
        }
    }

    /// Records the variations, applies those that are settings of the process, and lets it continue if it waits for them.
    pub(super) fn vary(&mut self, process: Process) {
        let (chosen, now_ns) = (self.variations(), self.now().as_nanos());
        for variation in &chosen {
            match *variation {
                Variation::StartTime(ns) => {
                    let ahead_ns = ns.cast_signed().saturating_sub_unsigned(now_ns);
                    for machine in self.processes() {
                        self.run.world.borrow_mut().processes.get_mut(machine).clock.step(ahead_ns);
                    }
                }
                Variation::SlowThreads(ms) => {
                    self.offer_fault(&Fault::slow_threads(process, Duration::from_millis(ms)));
                }
                _ => {}
            }
        }
        let (mut world, mut executables) = (self.run.world.borrow_mut(), self.run.executables.borrow_mut());
        world.sites.fired.extend(chosen.iter().map(|it| it.fired()));
        executables.steps.inquiry.clone_from(&self.config.search.inquiry);
        (executables.setup.variations, executables.setup.is_repeated) = (chosen, self.config.plan.is_some());
        if let Some(Loading::Done(task)) = executables.setup.loading.take() {
            world.core.tasks.wake(task);
        }
    }
}
