//! Small sets of operations that contradict each other.

use std::cell::Cell;

use rustc_hash::FxHashSet;

use super::monitor::Budget;
use super::order::Order;
use super::problem::Problem;
use super::search::{Found, Search};
use crate::history::sort_by_time;
use crate::models::{Access, Model};
use crate::{History, Operation, Outcome};

/// Number of operations among which a contradiction is looked for first.
const FEW: usize = 64;

/// Number of searches that may reach their limit until the smallest set so far is good enough.
const SEARCHES: u64 = 20;

/// The operations of one key that were invoked before one of them completed.
///
/// An operation that is left out of a set may or may not have taken effect between its invocation and its completion.
/// Most histories have a contradiction among a few of the latest operations, which is found and proven at once.
pub(super) struct Window<'a, M: Model> {
    model: &'a M,
    history: &'a History<M::Input, M::Output>,
    /// All operations that can matter, by ascending invocation.
    possible: Vec<usize>,
    /// The possible operations with an answer, the latest completion first.
    answered: Vec<usize>,
    blocked: usize,
    each: Budget<'a>,
    /// Steps that are left for all searches.
    budget: Cell<u64>,
}

impl<'a, M: Model> Window<'a, M> {
    /// Selects from `positions`, the operations of one key, those that were invoked before `blocked` completed.
    ///
    /// `each` applies to each search.
    pub(super) fn new(
        model: &'a M,
        history: &'a History<M::Input, M::Output>,
        positions: &[usize],
        blocked: usize,
        each: Budget<'a>,
    ) -> Self {
        let operations = &history.operations;
        let completed = |at: usize| operations[at].completed.unwrap_or(u64::MAX);
        let invoked_before = |end: u64| positions.iter().copied().filter(move |at| operations[*at].invoked <= end);
        let answer = |at: &usize| matches!(operations[*at].outcome, Outcome::Ok(_));
        let mut answered: Vec<_> = invoked_before(completed(blocked)).filter(answer).collect();
        sort_by_time(&mut answered, &|at| !completed(at));
        // Later operations can only explain answers that came later still.
        let end = answered.first().map_or(0, |at| completed(*at));
        let possible: Vec<_> = invoked_before(end).collect();
        let budget = Cell::new(each.limits.steps.saturating_add(possible.len() as u64).saturating_mul(SEARCHES));
        Self { model, history, possible, answered, blocked, each, budget }
    }

    fn problem(&self, kept: &[usize]) -> Problem<'a> {
        let kept: FxHashSet<_> = kept.iter().copied().collect();
        let mut operations = self.possible.iter().map(|at| (*at, &self.history.operations[*at]));
        Problem::new(self.model, &mut operations, &|at| !kept.contains(&at), false, self.each.monitor)
    }

    /// Returns the steps that prove a contradiction among the operations in `kept`, if there is one.
    fn contradiction(&self, kept: &[usize]) -> Option<u64> {
        let budget = self.budget.get();
        if budget == 0 || self.each.monitor.should_stop() {
            self.budget.set(0);
            return None;
        }
        let mut problem = self.problem(kept);
        let mut search = Search::new(&mut problem, Order::RealTime);
        let found = search.run(self.each.at_most(budget));
        // Preparing a search takes about a step for each operation.
        self.budget.set(budget.saturating_sub(search.taken() + self.possible.len() as u64));
        matches!(found, Found::Contradiction(_)).then(|| search.taken())
    }

    /// Finds a contradiction among few operations, and the steps that prove it.
    pub(super) fn few(&self) -> Option<(Vec<usize>, u64)> {
        let latest = |len: usize| self.answered.iter().copied().take(len);
        let lengths = [1, 4, 16, FEW].into_iter().filter(|len| *len < self.answered.len());
        let same_answer = self.same_answer();
        let with_others = lengths.clone().map(|len| {
            let others = same_answer.iter().copied().filter(|at| !self.answered[..len].contains(at));
            latest(len).chain(others).collect::<Vec<_>>()
        });
        let mut sets = lengths.map(|len| latest(len).collect::<Vec<_>>()).chain(with_others);
        sets.find_map(|set| self.contradiction(&set).map(|steps| (set, steps)))
    }

    /// Returns the latest operations that had the same effect as the blocked one, such as the removal of an element that
    /// was removed twice.
    fn same_answer(&self) -> Vec<usize> {
        let Operation { outcome, .. } = &self.history.operations[self.blocked];
        let is_same = |at: &&usize| {
            let operation = &self.history.operations[**at];
            operation.outcome == *outcome && self.model.access(&operation.input) == Access::ReadWrite
        };
        self.answered.iter().filter(is_same).take(FEW).copied().collect()
    }

    /// Finds the smallest set that still contradicts itself.
    pub(super) fn smallest(mut self) -> Vec<usize> {
        let lengths = std::iter::successors(Some(2 * FEW), |len| Some(len * 2));
        let many = || {
            let mut sets = lengths.take_while(|len| *len < self.answered.len()).map(|len| &self.answered[..len]);
            sets.find(|set| self.contradiction(set).is_some()).map(<[_]>::to_vec)
        };
        let mut window = self.few().map(|(set, _)| set).or_else(many).unwrap_or_else(|| self.answered.clone());
        self.forget_others(&window);
        // Leave out ever smaller chunks.
        let mut chunk = window.len().div_ceil(2);
        loop {
            let mut at = 0;
            while at < window.len() && self.budget.get() > 0 {
                let end = (at + chunk).min(window.len());
                let rest = [&window[..at], &window[end..]].concat();
                if self.contradiction(&rest).is_some() {
                    window = rest;
                } else {
                    at = end;
                }
            }
            if chunk <= 1 {
                window.sort_unstable();
                sort_by_time(&mut window, &|at| self.history.operations[at].invoked);
                return window;
            }
            chunk = chunk.div_ceil(2);
        }
    }

    /// Keeps only the operations in `window` and those on which their answers can depend.
    fn forget_others(&mut self, window: &[usize]) {
        let problem = self.problem(window);
        let members = problem.optional.iter().flat_map(|class| &class.members);
        let relevant: FxHashSet<_> = members.map(|step| step.index).chain(window.iter().copied()).collect();
        self.possible.retain(|at| relevant.contains(at));
    }
}
