//! Depth-first search for an order that explains all answers.

use rustc_hash::FxHashSet;

use super::Limit;
use super::lookahead::{Lookahead, Prospect};
use super::monitor::Budget;
use super::order::{Horizon, Order, Remaining};
use super::problem::{Class, Problem, Step};
use super::seen::Seen;
use super::states::States;
use crate::models::Access;

/// Number of steps between two questions to the monitor.
const MONITOR_STEPS: u64 = 256;

/// Stands for each state that is overwritten before it is read.
const UNREAD: u32 = u32::MAX;

/// The result of a search.
pub(super) enum Found {
    /// An order explains all answers.
    Explanation,
    /// No order explains all answers.
    Contradiction(Blocked),
    /// The search was given up.
    Limit(Limit, Blocked),
}

/// The point that a search could not pass.
pub(super) struct Blocked {
    /// The longest explanation: it covers all operations that completed before `operation`.
    pub(super) prefix: Vec<usize>,
    /// The earliest operation to complete that has no explanation.
    pub(super) operation: usize,
    /// The last operation to complete whose answer ended a path of the search.
    pub(super) latest: usize,
    /// Steps that the search took.
    pub(super) steps: u64,
}

/// A search by the algorithm of Wing and Gong with the improvements of Lowe and of Porcupine.
///
/// Four rules keep the search small without losing an explanation:
///
/// - An operation that only reads is placed as soon as its answer is right.
/// - An optional operation is placed only where it changes the state, and only if the next operation needs the change.
/// - A configuration is left at once if it was visited with the same or fewer optional operations.
/// - A state is left at once if one of the next answers cannot follow from it.
pub(super) struct Search<'p> {
    required: &'p [Step],
    optional: &'p [Class],
    states: &'p mut dyn States,
    remaining: Remaining<'p>,
    seen: Seen,
    lookahead: Option<Lookahead<'p>>,
    /// The completion and the position of the last answer that the lookahead found hopeless.
    hopeless: Option<(u64, usize)>,
    is_ranked: bool,
    /// The operations that have taken effect, in order: required ones by number, then classes of optional ones.
    trail: Vec<u32>,
    /// The candidates of all open nodes, one after the other.
    candidates: Vec<u32>,
    nodes: Vec<Node>,
    best: Best,
    steps: u64,
}

/// A configuration whose candidates are being tried.
struct Node {
    state: u32,
    /// Lengths of the trail and of the candidates when the search came here.
    trail: usize,
    candidates: usize,
    next: usize,
    /// The state before the optional operation that led here.
    before_optional: Option<u32>,
    deadline: u64,
}

/// The longest explanation so far.
#[derive(Default)]
struct Best {
    deadline: Option<u64>,
    trail: Vec<u32>,
    /// Number of steps that the explanation has in common with the trail.
    common: usize,
}

impl<'p> Search<'p> {
    pub(super) fn new(problem: &'p mut Problem<'_>, order: Order) -> Self {
        let Problem { required, optional, clients, by_client, is_ranked, states } = problem;
        Self {
            lookahead: Lookahead::new(required, optional, &**states).filter(|_| matches!(order, Order::RealTime)),
            hopeless: None,
            is_ranked: *is_ranked,
            required,
            optional,
            states: &mut **states,
            remaining: Remaining::new(required, *clients, *by_client, order),
            seen: Seen::new(required.len() + 1, optional.len()),
            trail: vec![],
            candidates: vec![],
            nodes: vec![],
            best: Best::default(),
            steps: 0,
        }
    }

    /// Runs the search.
    pub(super) fn run(&mut self, Budget { limits, monitor }: Budget<'_>) -> Found {
        let mut next_question = 0;
        let initial = self.states.initial();
        self.enter(initial, 0, None);
        loop {
            if self.remaining.len == 0 {
                return Found::Explanation;
            }
            if self.taken() > limits.steps {
                return Found::Limit(Limit::Steps, self.blocked());
            }
            if self.steps >= next_question {
                next_question = self.steps + MONITOR_STEPS;
                if monitor.should_stop() {
                    return Found::Limit(Limit::Steps, self.blocked());
                }
            }
            if self.seen.bytes + self.states.bytes() > limits.bytes {
                return Found::Limit(Limit::Memory, self.blocked());
            }
            let Some(node) = self.nodes.last_mut() else {
                return Found::Contradiction(self.blocked());
            };
            let Some(choice) = self.candidates.get(node.next).copied() else {
                self.leave();
                continue;
            };
            node.next += 1;
            let (state, before) = (node.state, node.before_optional);
            let Some(next) = self.step(state, choice) else { continue };
            let optional = choice > self.last();
            if optional && next == state {
                continue;
            }
            if before.is_some_and(|before| self.step(before, choice) == Some(next)) {
                continue;
            }
            let trail = self.trail.len();
            self.apply(choice);
            self.enter(next, trail, optional.then_some(state));
        }
    }

    /// Returns the steps that the search has taken.
    pub(super) fn taken(&self) -> u64 {
        self.steps + self.seen.steps() + self.lookahead.as_ref().map_or(0, |lookahead| lookahead.steps)
    }

    /// The number of the last required operation; greater numbers are classes of optional operations.
    fn last(&self) -> u32 {
        self.required.len() as u32
    }

    /// The state after `choice`, if the model accepts the answer.
    fn step(&mut self, state: u32, choice: u32) -> Option<u32> {
        self.steps += 1;
        self.states.after(state, choice)
    }

    /// Places all reads that are right in `state`, then opens a node for the configuration unless it was visited.
    fn enter(&mut self, state: u32, trail: usize, mut before_optional: Option<u32>) {
        let start = self.candidates.len();
        let horizon = loop {
            self.candidates.truncate(start);
            let horizon = self.remaining.candidates(&mut self.candidates);
            // Scanning an operation costs much less than a step of the model.
            self.steps += u64::from(horizon.scanned) / 16;
            let mut placed = false;
            for at in start..self.candidates.len() {
                let number = self.candidates[at];
                let access = self.required[number as usize - 1].access;
                if access == Access::Read && self.step(state, number).is_some() {
                    self.apply(number);
                    placed = true;
                }
            }
            if !placed {
                break horizon;
            }
            before_optional = None;
        };
        if self.remaining.len > 0 && !self.is_promising(state, horizon) {
            self.candidates.truncate(start);
            self.undo(trail);
            return;
        }
        self.optional_candidates(horizon);
        if self.is_ranked {
            self.sort_candidates(start);
        }
        let deadline = horizon.deadline;
        self.nodes.push(Node { state, trail, candidates: start, next: start, before_optional, deadline });
    }

    /// Records the configuration, and returns whether it is new and may lead to an explanation.
    fn is_promising(&mut self, state: u32, horizon: Horizon) -> bool {
        let prospect = self.lookahead.as_mut().map(|lookahead| lookahead.prospect(state, &self.remaining, self.states));
        let state = match prospect {
            None | Some(Prospect::Open) => state,
            Some(Prospect::Unread) => UNREAD,
            Some(Prospect::Hopeless(number)) => {
                let Step { completed, index, .. } = self.required[number as usize - 1];
                self.hopeless = self.hopeless.max(Some((completed, index)));
                return false;
            }
        };
        self.seen.insert(state, self.remaining.first(), horizon)
    }

    /// Orders the candidates from `start` on by their ranks.
    fn sort_candidates(&mut self, start: usize) {
        let last = self.last();
        self.candidates[start..].sort_by_key(|choice| match choice.checked_sub(last + 1) {
            Some(class) => self.optional[class as usize].members[self.seen.used[class as usize] as usize].rank,
            None => self.required[*choice as usize - 1].rank,
        });
    }

    /// Appends the classes of which a further member may take effect.
    fn optional_candidates(&mut self, horizon: Horizon) {
        for (class, number) in self.optional.iter().zip(0..) {
            let member = class.members.get(self.seen.used[number as usize] as usize);
            let member = member.filter(|_| class.last_observer >= self.remaining.first());
            if member.is_some_and(|member| self.remaining.allows(class, member, horizon)) {
                self.candidates.push(self.last() + 1 + number);
            }
        }
    }

    /// Closes the latest node, all candidates of which have failed.
    fn leave(&mut self) {
        let Some(node) = self.nodes.pop() else { return };
        if self.best.deadline.is_none_or(|best| node.deadline > best) {
            self.best.deadline = Some(node.deadline);
            self.best.trail.truncate(self.best.common);
            self.best.trail.extend(&self.trail[self.best.common..]);
            self.best.common = self.trail.len();
        }
        self.candidates.truncate(node.candidates);
        self.undo(node.trail);
    }

    fn apply(&mut self, choice: u32) {
        self.trail.push(choice);
        if let Some(class) = choice.checked_sub(self.last() + 1) {
            self.seen.used[class as usize] += 1;
        } else {
            self.remaining.remove(choice);
            self.seen.toggle(choice);
        }
    }

    /// Takes back everything after the first `len` steps of the trail.
    fn undo(&mut self, len: usize) {
        self.best.common = self.best.common.min(len);
        for choice in self.trail.drain(len..).rev() {
            if let Some(class) = choice.checked_sub(self.required.len() as u32 + 1) {
                self.seen.used[class as usize] -= 1;
            } else {
                self.remaining.restore(choice);
                self.seen.toggle(choice);
            }
        }
    }

    fn blocked(&self) -> Blocked {
        let prefix = self.history_positions(&self.best.trail);
        let explained: FxHashSet<_> = prefix.iter().collect();
        let left = self.required.iter().filter(|step| !explained.contains(&step.index));
        let first = left.map(|step| (step.completed, step.index)).min();
        let (operation, latest) = (first.unwrap_or_default().1, first.max(self.hopeless).unwrap_or_default().1);
        Blocked { prefix, operation, latest, steps: self.taken() }
    }

    /// Translates a trail into positions in the history.
    fn history_positions(&self, trail: &[u32]) -> Vec<usize> {
        let mut used = vec![0; self.optional.len()];
        let position = |choice: &u32| match choice.checked_sub(self.last() + 1) {
            Some(class) => {
                used[class as usize] += 1;
                self.optional[class as usize].members[used[class as usize] - 1].index
            }
            None => self.required[*choice as usize - 1].index,
        };
        trail.iter().map(position).collect()
    }
}
