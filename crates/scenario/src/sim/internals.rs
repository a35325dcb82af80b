//! [`SimInternals`]: the methods of [`Sim`] that only tumult's own crates use.

use std::rc::Rc;
use std::time::Duration;

use super::{AuditState, Inspector, Process, RunHooks, SelectTest, Sim, Surprise};
use crate::audit::Audit;
use crate::data::{Data, DiskReader, Scope};
use crate::fault::Outcome;
use crate::fault::Profile;
use crate::invariant::{Violation, ViolationInternals as _};
use crate::process::{ProcessFunction, error_of};
use crate::races::TestProperties;
use crate::requests::Exchange;
use tumult_base::{Time, Variation, VariedChoices as _};
use tumult_journal::Journal;
use tumult_kernel::disk::{Attribute, Of};
use tumult_runtime::runtime::incidents::Death;
use tumult_runtime::runtime::{Cause, Failure, Run};

/// The parts of [`Sim`] that only tumult's own crates use.
#[doc(hidden)]
pub trait SimInternals {
    /// Runs the startup, unless that is over.
    fn start(&mut self);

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

    /// Makes a client the plain test, which can start `with_triggers` instead of after the startup.
    fn declare_test(&mut self, process: Process, with_triggers: bool);

    /// Tells a search after which time a client gives up a request.
    fn declare_timeout(&mut self, client: Process, timeout: Duration);

    /// Marks a process as ready once it has finished.
    fn ready_on_finish(&mut self, process: Process);

    /// Marks a process as ready once it listens on one of these TCP `ports`.
    fn ready_on_any_port(&mut self, process: Process, ports: Vec<u16>);

    /// Lets the run continue if a process with conditions is not ready in time, or finishes successfully first.
    fn make_readiness_optional(&mut self, process: Process);

    /// Lets an attempt of the readiness commands of a process fail if it takes longer than `limit`.
    #[cfg(feature = "executables")]
    fn limit_probes(&mut self, process: Process, limit: Duration);

    /// Lets a process begin with the files that the image of its `command` has after one start, which takes at most `limit`.
    #[cfg(feature = "images")]
    fn reuse_first_start(&mut self, process: Process, command: &crate::process::Command, limit: Option<Duration>);

    /// Returns how long a process with conditions has taken to become ready, unless the startup has faults.
    fn time_to_ready(&self, process: Process) -> Option<Duration>;

    /// Returns the plain test of this run, if several share their servers. It changes when the run continues from a snapshot.
    fn selected_test(&self) -> Option<&str>;

    /// Sets the function that follows such a snapshot.
    fn select_test_with(&mut self, select: SelectTest);

    /// Replaces the function of a client that has not started. Its files stay.
    fn replace_client<T: std::fmt::Debug + 'static>(&mut self, process: Process, function: impl ProcessFunction<T>);

    /// Runs until the clients have finished, and fails the run if the plain test hangs or exceeds its `timeout`.
    fn await_test(&mut self, timeout: Option<Duration>);

    /// Ends the faults, and lets the machines that they have hit recover.
    fn recover_from_faults(&mut self);

    /// Sets the function that makes the run's inspection, if a search asks for one.
    fn inspect_with(&mut self, inspector: Inspector);

    /// Keeps the bytes of the requests of a client, and those of their replies.
    fn keep_requests_of(&self, client: Process);

    /// Takes the requests of a run that has ended.
    fn take_requests(&self) -> Vec<Exchange>;

    /// Returns the properties of the test that a race search needs.
    fn test_properties(&mut self) -> &mut TestProperties;

    /// Returns the audit that the search asks for.
    fn audit(&self) -> Option<Audit>;

    /// Returns the schedule that the run follows, if it is a reference of that audit.
    fn reference_schedule(&self) -> Option<&tumult_oracle::Schedule>;

    /// Returns the options that the search has set.
    fn search_options(&self) -> &super::SearchOptions;

    /// Returns the facts that a test can add to that audit.
    fn audit_state(&mut self) -> &mut AuditState;

    /// Runs until the data of a server is read. Returns `None` if it has no reader, or if the run fails.
    fn read_server(&mut self, server: Process, scope: Scope) -> Option<Result<Data, String>>;

    /// Lets searches compare the data that `read` finds on the disk of a machine.
    fn data_on_disk(&mut self, machine: Process, read: DiskReader);

    /// Lets a failover promote the standby of a primary.
    fn declare_standby(&mut self, primary: Process, standby: crate::operator::Standby);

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

    /// Fails the run as soon as an executable of `process` crashes before any fault, unless the test allows that. The
    /// failure ends with the `advice`. For `race_limit` after a refused connection, the machine may fail and restart.
    fn forbid_early_crashes(&self, process: Process, advice: String, race_limit: Option<Duration>);

    /// Returns the first such crash that has not ended the run, such as that of a machine which no restart has helped.
    fn first_early_crash(&self) -> Option<(Time, Cause)>;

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
    fn start(&mut self) {
        Self::start(self);
    }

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

    fn declare_test(&mut self, process: Process, with_triggers: bool) {
        Self::declare_test(self, process);
        self.startup.deferred = with_triggers.then_some(process);
    }

    fn ready_on_finish(&mut self, process: Process) {
        Self::ready_on_finish(self, process);
    }

    fn ready_on_any_port(&mut self, process: Process, ports: Vec<u16>) {
        Self::ready_on_any_port(self, process, ports);
    }

    fn make_readiness_optional(&mut self, process: Process) {
        Self::make_readiness_optional(self, process);
    }

    #[cfg(feature = "executables")]
    fn limit_probes(&mut self, process: Process, limit: Duration) {
        Self::limit_probes(self, process, limit);
    }

    #[cfg(feature = "images")]
    fn reuse_first_start(&mut self, process: Process, command: &crate::process::Command, limit: Option<Duration>) {
        Self::reuse_first_start(self, process, command, limit);
    }

    fn time_to_ready(&self, process: Process) -> Option<Duration> {
        Self::time_to_ready(self, process)
    }

    fn declare_timeout(&mut self, client: Process, timeout: Duration) {
        self.faults.timeouts.push((client.0, timeout));
    }

    fn selected_test(&self) -> Option<&str> {
        self.config.search.test.as_deref()
    }

    fn select_test_with(&mut self, select: SelectTest) {
        self.snapshots.select_test = Some(select);
    }

    fn replace_client<T: std::fmt::Debug + 'static>(&mut self, process: Process, function: impl ProcessFunction<T>) {
        self.run.factories.borrow_mut()[process.index()] = Some(self.factory(process, function, error_of));
    }

    fn await_test(&mut self, timeout: Option<Duration>) {
        Self::await_test(self, timeout);
    }

    fn keep_requests_of(&self, client: Process) {
        self.hooks.injector.borrow_mut().read_requests(&mut self.run.world.borrow_mut()).kept_senders.insert(client.0);
    }

    fn take_requests(&self) -> Vec<Exchange> {
        std::mem::take(&mut self.hooks.injector.borrow_mut().read_requests(&mut self.run.world.borrow_mut()).exchanges)
    }

    fn recover_from_faults(&mut self) {
        Self::recover_from_faults(self);
    }

    fn inspect_with(&mut self, inspector: Inspector) {
        self.inspector = Some(inspector);
    }

    fn test_properties(&mut self) -> &mut TestProperties {
        &mut self.test_properties
    }

    fn audit(&self) -> Option<Audit> {
        self.config.search.audit
    }

    fn reference_schedule(&self) -> Option<&tumult_oracle::Schedule> {
        self.config.search.schedule.as_deref()
    }

    fn search_options(&self) -> &super::SearchOptions {
        &self.config.search
    }

    fn audit_state(&mut self) -> &mut AuditState {
        &mut self.audit
    }

    fn read_server(&mut self, server: Process, scope: Scope) -> Option<Result<Data, String>> {
        self.read_data(|other| other == server.0, scope).remove(&server.0)
    }

    fn data_on_disk(&mut self, machine: Process, read: DiskReader) {
        self.readers_mut().of_disks.insert(machine.0, read);
    }

    fn declare_standby(&mut self, primary: Process, standby: crate::operator::Standby) {
        self.hooks.platform.borrow_mut().standbys.insert(primary, standby);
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
        self.faults.profile_of_triggers = Some(profile.clone());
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

    fn forbid_early_crashes(&self, process: Process, advice: String, race_limit: Option<Duration>) {
        Self::forbid_early_crashes(self, process, advice, race_limit);
    }

    fn first_early_crash(&self) -> Option<(Time, Cause)> {
        Self::first_early_crash(self)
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
