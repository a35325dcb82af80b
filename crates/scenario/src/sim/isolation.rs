//! Runs that need an operating system process of their own: the request, and the fallback where none is offered.

use super::Sim;
use tumult_runtime::runtime::isolation::{self, Alone};

/// Controls the sharing of an operating system process between simulations.
#[derive(Default)]
pub(super) struct IsolationState {
    /// Whether the runner can repeat the run in a separate process.
    pub(super) offered: bool,
    /// Whether the simulation has requested a separate process, in which it runs again.
    pub(super) wanted: bool,
    /// Held while the simulation shares its process with others, which wait for it.
    alone: Option<Alone>,
}

/// The panic payload of a run that must be repeated in a separate process.
struct NeedsIsolation;

impl Sim {
    /// Requests a separate operating system process for this run. In a search, the run unwinds and is repeated in one.
    /// Otherwise it continues here, after it has waited until no other such run is active.
    pub(crate) fn isolate(&mut self) {
        if isolation::isolated() {
            return;
        }
        if self.isolation.offered {
            self.isolation.wanted = true;
            // Does not call the panic hook, because nothing went wrong.
            std::panic::resume_unwind(Box::new(NeedsIsolation));
        }
        self.isolation.alone.get_or_insert_with(isolation::alone);
    }

    /// Abandons a run that has its own operating system process, so that the search repeats it in a new one. The run has
    /// done work that later runs do not repeat, and unmodified programs depend on the addresses of their heap.
    #[cfg(feature = "executables")]
    pub(super) fn repeat_in_clean_process(&mut self) {
        if isolation::isolated() && self.run.is_in_search.get() {
            self.isolation.wanted = true;
            std::panic::resume_unwind(Box::new(NeedsIsolation));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::{RunServices, run_once};
    use super::*;
    use crate::sim::SimConfig;

    #[test]
    fn isolated_run_unwinds_only_if_a_separate_process_is_offered() {
        let hosts = |sim: &mut Sim| {
            sim.isolate();
            sim.isolate();
            sim.run();
        };
        let offered = RunServices { offers_isolation: true, ..RunServices::default() };
        assert!(run_once(SimConfig::default(), offered, &hosts).is_none());
        let here = run_once(SimConfig::default(), RunServices::default(), &hosts);
        assert!(here.is_some_and(|outcome| outcome.failure.is_none()));
    }

    #[test]
    fn isolated_runs_of_one_process_wait_for_each_other() {
        let mut one = Sim::new(1);
        one.isolate();
        #[expect(clippy::disallowed_methods, reason = "stands for another test of the same program")]
        let other = std::thread::spawn(|| {
            let mut other = Sim::new(2);
            other.isolate();
        });
        assert!(!other.is_finished(), "the other simulation must wait for the lock");
        drop(one);
        other.join().unwrap();
    }
}
