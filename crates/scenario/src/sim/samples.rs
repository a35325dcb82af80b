//! Checks invariants on the answers to queries.
//!
//! *Must never* take a missing answer for a violation, or pass without an answer from the end of the run.

use std::cell::{Cell, RefCell};
use std::rc::Rc;
use std::time::Duration;

use super::{Process, Sim};
use crate::invariant::{Invariant, Observed, Query, Verdict};
use crate::process::program;
use tumult_base::Time;
use tumult_base::judge::{Ledger, Obligation};
use tumult_runtime::task::Until;
use tumult_runtime::time::now;

/// The time for which a run waits for the last answer, beyond the query's own times.
const PATIENCE: Duration = Duration::from_secs(60);

/// The progress of one query.
#[derive(Debug, Default)]
pub(super) struct Sampling {
    id: &'static str,
    /// The longest wait after the end.
    limit: Duration,
    /// The end of the clients or the phases, once it has come.
    end: Cell<Option<Time>>,
    is_decided: Cell<bool>,
    last_error: RefCell<Option<String>>,
}

impl Sim {
    /// Requires that an invariant holds for the replies to a query. A query that fails is not a violation, but the
    /// result is inconclusive unless one succeeds at the end of the run.
    ///
    /// Returns the process that runs the query. Its name is `check-` and the ID of the invariant.
    ///
    /// # Panics
    /// Panics if the invariant already has a query, or on a system without unmodified programs.
    #[track_caller]
    pub fn sample<T>(&mut self, invariant: Invariant<T>, query: Query<T>) -> Process {
        let Invariant { info, check } = invariant;
        let limit = query.within.unwrap_or_default().saturating_add(query.every).saturating_add(PATIENCE);
        let sampling = Rc::new(Sampling { id: info.id, limit, ..Sampling::default() });
        self.samplings.push(Rc::clone(&sampling));
        let verdict = self.observe(info.id, Verdict::Holds);
        self.always(Invariant { info, check: Verdict::clone }, &verdict);
        #[cfg(feature = "executables")]
        let executables = query.executables.clone();
        let asker = program(move || sampling.run(&query, check, &verdict)).shares_statics();
        #[cfg(feature = "executables")]
        let asker = executables.into_iter().fold(asker, crate::process::Program::executable);
        self.process(&format!("check-{}", info.id), asker)
    }

    /// Runs until each query has had its last answer, or its time.
    pub(super) fn take_last_samples(&mut self) {
        let (all, end) = (self.samplings.clone(), self.now());
        let Some(limit) = all.iter().map(|it| it.limit).max() else { return };
        for sampling in &all {
            sampling.end.set(Some(end));
        }
        self.execute(end + limit, Until::Condition(&mut || all.iter().all(|it| it.is_decided.get())));
    }
}

impl Sampling {
    fn run<T>(&self, query: &Query<T>, check: fn(&T) -> Verdict, observed: &Observed<Verdict>) {
        while !self.is_decided.get() {
            #[expect(clippy::disallowed_methods, reason = "the thread is simulated")]
            std::thread::sleep(query.every);
            let since_end = self.end.get().map(|end| now() - end);
            if query.within.is_some() && since_end.is_none() {
                continue;
            }
            match (query.ask)().map(|answer| check(&answer)) {
                Ok(verdict) if !verdict.holds() && since_end < query.within => {}
                Ok(verdict) => {
                    self.is_decided.set(since_end.is_some() || !verdict.holds());
                    observed.update(|last| *last = verdict);
                }
                Err(error) => *self.last_error.borrow_mut() = Some(error),
            }
        }
    }

    /// Records whether the query has had its last answer. A lost quorum or an aborted experiment asks for none.
    pub(super) fn record(&self, ledger: &mut Ledger) {
        ledger.record(Obligation::Sample, self.id, self.is_decided.get() || self.end.get().is_none(), &|| {
            let why = self.last_error.borrow().clone().unwrap_or_else(|| "it has not returned".into());
            format!("the query of {} had no answer at the end of the run: {why}", self.id)
        });
    }
}
