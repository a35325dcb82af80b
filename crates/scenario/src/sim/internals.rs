//! [`SimInternals`]: the methods of [`Sim`] that only tumult's own crates use.

use std::collections::BTreeSet;
use std::rc::Rc;
use std::time::Duration;

use super::{Process, RunHooks, Sim, Surprise};
use crate::fault::Outcome;
use crate::fault::Profile;
use crate::invariant::{Violation, ViolationInternals as _};
use crate::requests::Inspection;
use tumult_base::{Time, Variation, VariedChoices as _};
use tumult_journal::Journal;
use tumult_kernel::disk::{Attribute, Of};
use tumult_kernel::net::tcp::StreamId;
use tumult_runtime::runtime::incidents::Death;
use tumult_runtime::runtime::{Cause, Failure, Run};
use tumult_runtime::task::Until;

/// The parts of [`Sim`] that only tumult's own crates use.
#[doc(hidden)]
pub trait SimInternals {
    /// Runs until `limit`, whether or not the client processes have finished. Returns false if the run has failed.
    fn advance_to(&mut self, limit: Time) -> bool;

    /// Passes the fingerprint of a disk to the search, if that wants it and all faults have occurred. Then it returns true, and
    /// the test can end.
    fn offer_fingerprint(&mut self, process: Process) -> bool;

    /// Returns the outcome of each fault.
    fn fault_outcomes(&self) -> Vec<Outcome>;

    /// Requests a separate operating system process for this run. In a search, the run unwinds and is repeated in one.
    /// Otherwise it continues here, after it has waited until no other such run is active.
    fn isolate(&mut self);

    /// Returns the state of the run.
    fn inner(&self) -> &Rc<Run>;

    /// Returns the hooks that the executor calls.
    fn hooks(&self) -> &Rc<RunHooks>;

    /// Runs until the clients have finished or hang. This sets the time limit, so [`try_run`](Sim::try_run) then returns
    /// the result.
    fn run_while_progressing(&mut self);

    /// Does the same with a fixed limit.
    fn run_within(&mut self, limit: Duration);

    /// Returns the inspection before which the run has paused, and the connections to its server with their clients.
    fn begin_inspection(&mut self) -> Option<(Inspection, BTreeSet<(u32, StreamId)>)>;

    /// Ends the run with the result of its inspection.
    fn end_inspection(&mut self, result: String);

    /// Returns the violations that the run has collected.
    fn violations(&self) -> Vec<Violation>;

    /// Fails the run as of `at`, and unwinds to the caller of the run.
    fn fail_at(&self, at: Time, cause: Cause) -> !;

    /// Lets the run pass with the collected violations that `is_expected` accepts. Any other one fails it.
    fn expect_violations(&mut self, is_expected: &dyn Fn(&Violation) -> bool);

    /// Notes that the test has drawn all triggers after the first `count` from this `profile`.
    fn draws_triggers_after(&mut self, count: usize, profile: &Profile);

    /// Returns whether each fault took effect that was not drawn.
    fn all_triggers_met(&self) -> bool;

    /// Returns whether the violation is new: that of a `recovery` invariant, after the recovery action began.
    fn is_new(&self, violation: &Violation) -> bool;

    /// Takes the journal of the experiment that has run, if any.
    fn take_journal(&mut self) -> Option<Journal>;

    /// Allows the warnings about declared faults that could not be injected.
    fn allow_skipped_faults(&mut self);

    /// Describes a crash, if it shows that a server cannot start after a fault.
    fn describe_failed_start(&self, death: &Death) -> Option<String>;

    /// Returns the surprises so far: the crashes, and then the skipped faults.
    fn surprises(&self) -> Vec<Surprise>;

    /// Returns the variations of the run's choices.
    fn variations(&self) -> Vec<Variation>;

    /// Makes `process` the ordinary program to which the variations apply.
    fn apply_variations(&mut self, process: Process);

    /// Gives the root folder of a process's disk to root.
    fn protect_root_folder(&mut self, process: Process);
}

impl SimInternals for Sim {
    fn advance_to(&mut self, limit: Time) -> bool {
        Self::advance_to(self, limit)
    }

    fn offer_fingerprint(&mut self, process: Process) -> bool {
        Self::offer_fingerprint(self, process)
    }

    fn fault_outcomes(&self) -> Vec<Outcome> {
        Self::fault_outcomes(self)
    }

    fn isolate(&mut self) {
        Self::isolate(self);
    }

    fn inner(&self) -> &Rc<Run> {
        &self.run
    }

    fn hooks(&self) -> &Rc<RunHooks> {
        &self.hooks
    }

    fn run_while_progressing(&mut self) {
        Self::run_while_progressing(self);
    }

    fn run_within(&mut self, limit: Duration) {
        self.time_limit(limit);
        self.start();
        if !self.has_failed() {
            self.execute(Time::ZERO + limit, Until::Clients);
        }
    }

    fn begin_inspection(&mut self) -> Option<(Inspection, BTreeSet<(u32, StreamId)>)> {
        Self::begin_inspection(self)
    }

    fn end_inspection(&mut self, result: String) {
        (self.faults.inspected, self.finished) = (Some(result), true);
    }

    fn violations(&self) -> Vec<Violation> {
        self.hooks.checks.found()
    }

    #[track_caller]
    fn fail_at(&self, at: Time, cause: Cause) -> ! {
        self.unwind(Failure { cause, at, process: None })
    }

    fn expect_violations(&mut self, is_expected: &dyn Fn(&Violation) -> bool) {
        self.results.expected =
            self.violations().iter().filter(|it| is_expected(it)).map(|it| it.invariant.id).collect();
    }

    fn draws_triggers_after(&mut self, count: usize, profile: &Profile) {
        self.faults.named_kinds.extend(profile.named_kinds());
        self.faults.first_drawn_trigger = Some(count + 1);
    }

    fn all_triggers_met(&self) -> bool {
        self.is_triggered(&self.fault_outcomes())
    }

    fn is_new(&self, violation: &Violation) -> bool {
        violation.is_new(self.results.recovery_from)
    }

    fn take_journal(&mut self) -> Option<Journal> {
        self.results.journal.take().map(|journal| *journal)
    }

    fn allow_skipped_faults(&mut self) {
        self.faults.may_be_skipped = true;
    }

    fn describe_failed_start(&self, death: &Death) -> Option<String> {
        self.failed_start(death, &self.fault_outcomes())
    }

    fn surprises(&self) -> Vec<Surprise> {
        Self::surprises(self)
    }

    fn variations(&self) -> Vec<Variation> {
        self.config.choices.variations()
    }

    fn apply_variations(&mut self, process: Process) {
        Self::apply_variations(self, process);
    }

    fn protect_root_folder(&mut self, process: Process) {
        self.run.world.borrow_mut().disks.get_mut(process).set_initial(Of::Path("/"), Attribute::Owner(Some((0, 0))));
    }
}
