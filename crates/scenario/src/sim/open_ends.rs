//! Continues a run beyond its planned end, until the requirements that are still open are decided.

use std::rc::Rc;
use std::time::Duration;

use super::Sim;
use crate::invariant::OpenDeadline;
use tumult_base::ProcessId;
use tumult_base::judge::Obligation;
use tumult_kernel::process::{Exit, State};
use tumult_runtime::runtime::Cause;
use tumult_runtime::task::{Stop, Until, deadlock, table};

/// The longest wait for a deadline, unless the time limit of the run is longer.
const WAIT_MAX: Duration = Duration::from_hours(24);

impl Sim {
    /// Runs until each `eventually` that fails now holds again or misses its deadline. Later failures do not prolong the run,
    /// because a system under load always has some.
    pub(crate) fn decide_deadlines(&mut self) {
        self.await_new_releases();
        if self.has_failed() {
            return;
        }
        self.take_last_samples();
        self.outside_any_process(|| self.hooks.check_deadlines());
        let open = self.hooks.checks.open_deadlines();
        if open.is_empty() {
            return;
        }
        let wait = self.config.time_limit.max(WAIT_MAX);
        self.execute(self.now() + wait, Until::Condition(&mut || open.iter().all(OpenDeadline::is_decided)));
        for id in open.iter().filter(|it| !it.is_decided()).map(OpenDeadline::id) {
            let why = || format!("{id} still fails {wait:?} after the end, before its deadline; choose a shorter one");
            self.run.with_ledger(|ledger| ledger.miss(Obligation::Deadline, id, &why));
        }
    }

    /// Runs until each unfinished client of an experiment has acted again. It may make load forever, but must not be stuck.
    pub(crate) fn await_clients(&mut self) {
        let run = Rc::clone(&self.run);
        let polls = |client: ProcessId| {
            Some(run.world.borrow().processes.get(client)).filter(|it| it.is_alive()).map(|it| it.polls)
        };
        let may_be_stuck = |client: ProcessId| run.allows(Obligation::Client, &self.name(client));
        let awaited = self.clients().into_iter().filter(|client| !may_be_stuck(*client));
        let waiting: Vec<(ProcessId, u64)> = awaited.filter_map(|client| Some((client, polls(client)?))).collect();
        // A stuck client would hide the report of a violation. Outside a search, the caller judges the run itself.
        if waiting.is_empty() || self.has_failed() || self.has_forbidden_violation() || !run.is_in_search.get() {
            return;
        }
        let stuck =
            || waiting.iter().find(|(client, before)| polls(*client) == Some(*before)).map(|(client, _)| *client);
        match self.execute(self.now() + self.config.time_limit, Until::Condition(&mut || stuck().is_none())) {
            Stop::Done | Stop::Failed => {}
            Stop::Empty => deadlock(&run),
            Stop::Reached => run.fail(Cause::TimeLimit { tasks: table(&run) }, stuck()),
        }
    }

    /// Records which clients of an experiment have finished.
    pub(crate) fn record_clients(&self) {
        for client in self.clients() {
            let has_finished = self.state(client) == State::Ended(Exit::Finished);
            let obligation = if has_finished { Obligation::Finishes } else { Obligation::UnfinishedClients };
            self.run.with_ledger(|ledger| ledger.meet(obligation, &self.name(client), 1));
        }
    }

    /// Returns the number of checks so far, if the run has clients and all of them have finished.
    pub(crate) fn checks_if_clients_finished(&self) -> Option<u64> {
        let clients = self.clients();
        let is_over = !clients.is_empty() && clients.iter().all(|it| self.state(*it) == State::Ended(Exit::Finished));
        is_over.then(|| self.hooks.checks.evaluations())
    }

    pub(super) fn clients(&self) -> Vec<ProcessId> {
        self.run.world.borrow().processes.iter().filter(|(_, it)| it.is_client).map(|(id, _)| id).collect()
    }
}
