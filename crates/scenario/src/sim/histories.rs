//! Histories of a run: the operations that its clients recorded, the checks of them, and their files.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use tumult_base::Time;
use tumult_base::judge::Ledger;
use tumult_runtime::runtime::Successes;

/// A history of any type, after the run.
pub(super) trait AnyHistory {
    fn export(&self) -> HistoryFile;
    /// Records a history whose operations nothing has read.
    fn record_checker(&self, ledger: &mut Ledger);

    /// Returns the time of the last answer that has a value.
    fn last_read(&self) -> Option<Time>;
    /// Records whether each kind of operation has succeeded, and returns the times of those that have.
    fn record_operations(&self, ledger: &mut Ledger, has_fault: &dyn Fn(Time) -> bool) -> BTreeMap<String, Successes>;
}

/// The operations of a history, for the files of a failing run and for its page.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct HistoryFile {
    /// The name of the history.
    pub name: String,
    /// The operations as JSON lines.
    pub lines: String,
    /// The operations that contradict each other, as SVG.
    pub contradiction: Option<String>,
}

#[cfg(feature = "check")]
mod checks {
    use std::collections::BTreeMap;
    use std::panic::Location;

    use tumult_check::models::Recordable;
    use tumult_check::transactions::{Isolation, Level};
    use tumult_check::workloads::Workload;

    use tumult_base::Time;
    use tumult_base::judge::{Ledger, Obligation};
    use tumult_runtime::runtime::{Successes, intern_str};

    use super::{AnyHistory, HistoryFile};
    use crate::history::{History, OfWorkload, Operations, Recorded, Transactional};
    use crate::invariant::{InvariantInfo, Verdict, When, intern};
    use crate::sim::Sim;

    impl<W: Recorded> AnyHistory for History<W> {
        fn export(&self) -> HistoryFile {
            self.read(|operations| HistoryFile {
                name: operations.name().to_owned(),
                lines: operations.to_json_lines(),
                contradiction: operations.contradiction().map(str::to_owned),
            })
        }

        fn record_operations(
            &self,
            ledger: &mut Ledger,
            has_fault: &dyn Fn(Time) -> bool,
        ) -> BTreeMap<String, Successes> {
            self.read(|operations| {
                let (mut kinds, prefix) = (BTreeMap::new(), format!("{} ", operations.name()));
                // A built-in workload has recorded its operations itself, with their errors.
                if ledger.counts(Obligation::Operation).any(|(name, _)| name.starts_with(&prefix)) {
                    return kinds;
                }
                for operation in &operations.history().operations {
                    let name = prefix.clone() + &W::call(&operation.input).f;
                    let success = operation.outcome.answer().and(operation.completed).map(Time::from_nanos);
                    let why = || format!("`{name}` never succeeded, so check its request and its address");
                    ledger.record(Obligation::Operation, &name, success.is_some(), &why);
                    ledger.meet(Obligation::OperationsUnderFaults, "", success.is_some_and(has_fault).into());
                    let at = success.unwrap_or(Time::from_nanos(operation.invoked));
                    let times = Successes::after(kinds.get(&name).copied(), at, success.is_some());
                    kinds.extend(times.map(|times| (name, times)));
                }
                kinds
            })
        }

        fn last_read(&self) -> Option<Time> {
            self.read(|operations| {
                let all = operations.history().operations.iter();
                let reads = all.filter(|it| it.outcome.answer().is_some_and(|answer| !W::answer(answer).is_null()));
                reads.filter_map(|it| it.completed).max().map(Time::from_nanos)
            })
        }

        fn record_checker(&self, ledger: &mut Ledger) {
            if let (name, false) = self.read(|operations| (operations.name(), operations.was_read())) {
                let why =
                    || format!("nothing checks the history `{name}`; declare a check, such as `sim.linearizable`");
                ledger.miss(Obligation::Check, name, &why);
            }
        }
    }

    /// Returns why no checker can object to these operations, if that is so.
    fn why_idle<W: Recorded>(operations: &Operations<W>) -> Option<&'static str> {
        let all = &operations.history().operations;
        let mut answers = all.iter().filter_map(|it| it.outcome.answer()).peekable();
        if answers.peek().is_none() {
            return Some("no operation of this history succeeded in any seed");
        }
        // Two kinds can contradict each other without values, like those of a lock.
        let is_blind = answers.all(|it| W::answer(it).is_null())
            && all.iter().map(|it| W::call(&it.input).f).is_sorted_by(|a, b| a == b);
        is_blind.then_some("it has only one kind of operation, which returns no value; record both writes and reads")
    }

    impl Sim {
        /// Declares a history, in which clients record their operations. `W` is a
        /// [model](tumult_check::models) or a kind of transactions, such as
        /// [`ListAppend`](crate::history::ListAppend).
        ///
        /// ```
        /// use tumult_sim::Sim;
        /// use tumult_sim::check::models::{Counter, CounterInput, CounterOutput};
        ///
        /// let mut sim = Sim::new(1);
        /// let history = sim.history::<Counter>("likes");
        /// sim.linearizable(&history, Counter::default());
        /// sim.client("client", async move {
        ///     let call = history.invoke(CounterInput::Add(1));
        ///     // Send the request. After a time-out, drop `call`.
        ///     call.ok(CounterOutput::Added);
        /// });
        /// sim.run();
        /// ```
        ///
        /// If a test fails, its histories are written next to the HTML report, as `history-NAME.jsonl`.
        ///
        /// # Panics
        /// Panics if another history of the same type has the same name.
        #[track_caller]
        pub fn history<W: Recorded>(&mut self, name: &'static str) -> History<W> {
            let history = History::new(self.observe(name, Operations::new(name)));
            self.histories.push(Box::new(history.clone()));
            history
        }

        /// Requires that the operations of a history are linearizable: all replies must be explained by a single order
        /// in which every operation takes effect between its invocation and its completion. Checked at the end of the
        /// run.
        ///
        /// A violation has the history's name as its ID. To choose another ID, declare an invariant over the history, as
        /// [`History`] shows.
        #[track_caller]
        pub fn linearizable<M>(&mut self, history: &History<M>, model: M)
        where
            M: Recordable + 'static,
            M::Input: Send,
            M::Output: Send,
        {
            self.check_history(history, "must be linearizable", move |operations| operations.linearizable(&model));
        }

        /// Requires that the transactions of a history satisfy an isolation level. Checked at the end of the run.
        ///
        /// A violation has the history's name as its ID.
        #[track_caller]
        pub fn isolation<W: Transactional>(&mut self, history: &History<W>, level: Level) {
            self.provides(history, level.into());
        }

        /// Like [`isolation`](Self::isolation), also for the stronger forms of snapshot isolation.
        #[track_caller]
        pub fn provides<W: Transactional>(&mut self, history: &History<W>, isolation: Isolation) {
            let title = intern_str(&format!("must be {isolation}"));
            self.check_history(history, title, move |operations| operations.provides(isolation));
        }

        /// Requires that the operations of a history have the property of a [workload](tumult_check::workloads), such as
        /// the constant total of a bank. Checked at the end of the run.
        ///
        /// A violation has the history's name as its ID. A history with too little evidence fails the run as undecided.
        ///
        /// ```
        /// use tumult_sim::Sim;
        /// use tumult_sim::check::workloads::{Bank, BankInput, BankOutput};
        ///
        /// let mut sim = Sim::new(1);
        /// let history = sim.history("bank");
        /// sim.satisfies(&history, Bank::<u64>::new(100));
        /// sim.client("auditor", async move {
        ///     history.invoke(BankInput::Read).ok(BankOutput::balances([(0, 60), (1, 40)]));
        /// });
        /// sim.run();
        /// ```
        #[track_caller]
        pub fn satisfies<W>(&mut self, history: &History<OfWorkload<W>>, workload: W)
        where
            W: Workload<Input: Send, Output: Send> + 'static,
        {
            self.check_history(history, W::REQUIREMENT, move |operations| operations.satisfies(&workload));
        }

        #[track_caller]
        fn check_history<W: Recorded>(
            &mut self,
            history: &History<W>,
            title: &'static str,
            check: impl Fn(&Operations<W>) -> Verdict + 'static,
        ) {
            let site = Location::caller();
            let name = history.read(Operations::name);
            let (file, line) = (site.file(), site.line());
            let info = InvariantInfo { id: name, title, tags: &["data"], name, module: "", file, line };
            let observed = history.clone();
            let run = move || observed.read(&check);
            let recorded = history.clone();
            let why_idle = Box::new(move || recorded.read(why_idle));
            self.hooks.checks.add(history.id(), When::AtEnd, intern::invariant(info), Box::new(run), why_idle);
        }
    }
}
