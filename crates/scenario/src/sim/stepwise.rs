//! Methods of [`Sim`] for callers that run it phase by phase.

use super::{RunFailed, Sim, SimConfig};
use tumult_base::judge::Obligation;
use tumult_base::{ProcessId, Time};
use tumult_journal::Journal;
use tumult_kernel::process::{IncarnationSpan, State};
use tumult_kernel::trace::Kind;
use tumult_runtime::runtime::Failure;

impl Sim {
    /// Returns the settings with which the simulation was created.
    pub(crate) fn config(&self) -> &SimConfig {
        &self.config
    }

    /// Collects violations from now on, instead of failing the run at the first one.
    pub(crate) fn collect_violations(&self) {
        self.hooks.collects.set(true);
    }

    pub(crate) fn has_failed(&self) -> bool {
        self.run.failed.get()
    }

    /// Returns how often invariants were evaluated.
    pub(crate) fn checks_made(&self) -> u64 {
        self.hooks.checks.evaluations()
    }

    pub(crate) fn state(&self, process: ProcessId) -> State {
        self.run.world.borrow().processes.get(process).state
    }

    /// Returns the incarnations of all processes so far, with their start and end.
    pub(crate) fn lives(&self) -> Vec<IncarnationSpan> {
        self.run.world.borrow().processes.incarnations()
    }

    /// Records an event of an upper layer in the trace.
    pub(crate) fn note(&self, kind: Kind, what: u64) {
        let mut world = self.run.world.borrow_mut();
        let now = world.now();
        world.core.trace.note(now, kind, what, 0, &[]);
    }

    /// Runs `f` outside any process.
    pub(crate) fn outside_any_process<R>(&self, f: impl FnOnce() -> R) -> R {
        self.run.outside_any_process(f)
    }

    /// Checks the invariants that are due at the end of the run.
    pub(crate) fn check_end(&self) {
        self.run.outside_any_process(|| self.hooks.boundary(true));
    }

    /// Unwinds with `failure`: as a value in a search, otherwise as a panic with a message.
    #[track_caller]
    pub(super) fn unwind(&self, failure: Failure) -> ! {
        assert!(
            self.run.is_in_search.get(),
            "seed {}, at {}: {failure}{}",
            self.config.seed,
            failure.at,
            self.hint_lines(&failure)
        );
        std::panic::resume_unwind(Box::new(RunFailed(failure)));
    }

    /// Marks the start of a recovery: later violations count as new.
    pub(crate) fn note_recovery(&mut self, from: Time) {
        self.results.recovery_from = Some(from);
    }

    pub(crate) fn set_journal(&mut self, journal: Journal) {
        self.results.journal = Some(Box::new(journal));
    }

    /// Ends the run. A failure unwinds to the caller of the run; collected violations do not.
    #[track_caller]
    pub(crate) fn end(&mut self) {
        if let Err(failure) = self.finish() {
            self.unwind(failure);
        }
    }
}

/// Results of an experiment that are not in the [`Report`](super::Report).
#[derive(Debug, Default)]
pub(crate) struct ExperimentResults {
    pub(crate) journal: Option<Box<Journal>>,
    pub(crate) recovery_from: Option<Time>,
    /// The IDs of the invariants that the run may violate.
    pub(super) expected: Vec<&'static str>,
    /// The failures, other than violations, after which the run has continued.
    pub(super) breaches: Vec<(Obligation, Failure)>,
}
