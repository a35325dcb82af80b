//! Continues a run beyond its planned end, until the requirements that are still open are decided.

use std::rc::Rc;
use std::time::Duration;

use super::Sim;
use crate::invariant::OpenDeadline;
use tumult_base::ProcessId;
use tumult_base::judge::Obligation;
use tumult_kernel::process::{Exit, State};
use tumult_runtime::task::Until;

/// The longest wait for a deadline, unless the time limit of the run is longer.
const WAIT_MAX: Duration = Duration::from_secs(86_400);

impl Sim {
    /// Runs until each `eventually` that fails now holds again or misses its deadline. Later failures do not prolong the run,
    /// because a system under load always has some.
    pub(crate) fn decide_deadlines(&mut self) {
        let open = self.hooks.checks.open_deadlines();
        if open.is_empty() || self.has_failed() {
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
        let may_be_stuck =
            |client: ProcessId| run.with_ledger(|ledger| ledger.allows(Obligation::Client, &self.name(client)));
        let awaited = self.clients().into_iter().filter(|client| !may_be_stuck(*client));
        let waiting: Vec<(ProcessId, u64)> = awaited.filter_map(|client| Some((client, polls(client)?))).collect();
        // The caller of a single run judges it itself.
        if !waiting.is_empty() && !self.has_failed() && run.quiet.get() {
            self.advance(Until::Condition(&mut || {
                waiting.iter().all(|(client, before)| polls(*client) != Some(*before))
            }));
        }
    }

    /// Records which clients of an experiment have finished.
    pub(crate) fn record_clients(&self) {
        for client in self.clients() {
            let has_finished = self.state(client) == State::Ended(Exit::Finished);
            let obligation = if has_finished { Obligation::Finishes } else { Obligation::Load };
            self.run.with_ledger(|ledger| ledger.meet(obligation, &self.name(client), 1));
        }
    }

    fn clients(&self) -> Vec<ProcessId> {
        self.run.world.borrow().processes.iter().filter(|(_, it)| it.is_client).map(|(id, _)| id).collect()
    }
}
