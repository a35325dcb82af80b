//! Gives the run of an ordinary test its [variations](Variation).

use std::time::Duration;

use super::{Process, Sim};
use crate::fault::Fault;
use tumult_base::Variation;
use tumult_kernel::disk::{Attribute, Of};
use tumult_runtime::time::ClockConfig;

impl Sim {
    /// Returns the variations of the run's choices.
    #[doc(hidden)]
    pub fn variations(&self) -> Vec<Variation> {
        self.config.choices.variations()
    }

    /// Returns whether the run has the faults of an earlier one, instead of drawing them.
    #[doc(hidden)]
    pub const fn is_repeated(&self) -> bool {
        self.config.plan.is_some()
    }

    /// Records the variations, and applies those that are settings of a process.
    #[doc(hidden)]
    pub fn apply_variations(&mut self, process: Process) {
        let chosen = self.variations();
        self.run.world.borrow_mut().sites.fired.extend(chosen.iter().map(|it| it.fired()));
        self.run.executables.borrow_mut().steps.inquiry.clone_from(&self.config.search.inquiry);
        self.run.executables.borrow_mut().variations.clone_from(&chosen);
        for variation in chosen {
            match variation {
                Variation::StartTime(ns) => self.clock(process, ClockConfig::default().ahead(Duration::from_nanos(ns))),
                Variation::SlowThreads(ms) => {
                    self.fault(Fault::slow_threads(process, Duration::from_millis(ms)));
                }
                _ => {}
            }
        }
    }

    /// Gives the root folder of a process's disk to root.
    #[doc(hidden)]
    pub fn protect_root_folder(&mut self, process: Process) {
        self.run.world.borrow_mut().disks.get_mut(process).set_initial(Of::Path("/"), Attribute::Owner(Some((0, 0))));
    }
}
