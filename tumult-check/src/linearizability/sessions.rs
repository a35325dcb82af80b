//! Consistency models that are weaker than linearizability.

use std::fmt;

use rustc_hash::FxHashSet;

use super::in_order;
use super::monitor::Budget;
use super::order::Order;
use super::problem::Problem;
use super::search::{Found, Search};
use crate::History;
use crate::models::{Access, Model};

/// Steps for each set of guarantees. Histories that need more stay undecided.
const STEPS: u64 = 20_000;

/// A guarantee for the operations of one client, as defined by Terry and others for Bayou.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Guarantee {
    /// The writes of a client take effect in the order in which the client issued them.
    MonotonicWrites,
    /// A client reads the effect of its own earlier writes.
    ReadYourWrites,
    /// A client never reads a state that is older than one that it has read before.
    MonotonicReads,
    /// A write of a client takes effect after the writes whose effect the client has read before.
    WritesFollowReads,
}

impl Guarantee {
    const ALL: [Guarantee; 4] = [
        Guarantee::MonotonicWrites,
        Guarantee::ReadYourWrites,
        Guarantee::MonotonicReads,
        Guarantee::WritesFollowReads,
    ];
}

impl fmt::Display for Guarantee {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Guarantee::MonotonicWrites => "monotonic writes",
            Guarantee::ReadYourWrites => "read your writes",
            Guarantee::MonotonicReads => "monotonic reads",
            Guarantee::WritesFollowReads => "writes follow reads",
        })
    }
}

/// A set of session guarantees.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Guarantees(u8);

impl Guarantees {
    fn with(self, guarantee: Guarantee) -> Self {
        Self(self.0 | 1 << guarantee as u8)
    }

    /// Whether an operation must wait for earlier operations of its client, of which some read or write.
    pub(super) fn forbid(self, (read, write): (bool, bool), access: Access) -> bool {
        let demands = |guarantee| self.0 & 1 << guarantee as u8 != 0;
        write && access.writes() && demands(Guarantee::MonotonicWrites)
            || write && access.reads() && demands(Guarantee::ReadYourWrites)
            || read && access.reads() && demands(Guarantee::MonotonicReads)
            || read && access.writes() && demands(Guarantee::WritesFollowReads)
    }
}

/// The weaker consistency models that a history satisfies although it is not linearizable.
///
/// The history satisfies a set of session guarantees if one order of all operations explains all replies and respects
/// the order within each client as far as the guarantees demand it. All four guarantees together are sequential
/// consistency. They are tried in the order in which [`Guarantee`] lists them; each one that holds together with those
/// before it is kept.
///
/// The searches are limited, so guarantees may stay undecided for histories of more than a thousand operations.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct WeakerModels {
    /// Guarantees that hold together.
    pub holds: Vec<Guarantee>,
    /// Guarantees that do not hold together with those in [`WeakerModels::holds`].
    pub violated: Vec<Guarantee>,
    /// Guarantees for which the search gave up.
    pub undecided: Vec<Guarantee>,
}

impl WeakerModels {
    /// Returns whether the history is sequentially consistent: it only violates the order between different clients.
    pub fn is_sequentially_consistent(&self) -> bool {
        self.holds.len() == Guarantee::ALL.len()
    }
}

impl fmt::Display for WeakerModels {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.is_sequentially_consistent() {
            return f.write_str("sequentially consistent");
        }
        let mut between = "";
        for (verb, guarantees) in [("holds", &self.holds), ("violated", &self.violated), ("undecided", &self.undecided)]
        {
            if !guarantees.is_empty() {
                let names: Vec<_> = guarantees.iter().map(Guarantee::to_string).collect();
                write!(f, "{between}{verb}: {}", names.join(", "))?;
                between = "; ";
            }
        }
        Ok(())
    }
}

/// Finds the session guarantees that `history` satisfies. `window` are the operations that contradict each other.
pub(super) fn weaker_models<M: Model>(
    model: &M,
    history: &History<M::Input, M::Output>,
    window: &[usize],
    budget: Budget<'_>,
) -> WeakerModels {
    let all = Guarantee::ALL.into_iter().fold(Guarantees::default(), Guarantees::with);
    let satisfies = |guarantees| satisfies(model, history, window, guarantees, budget);
    if satisfies(all) == Some(true) {
        return WeakerModels { holds: Guarantee::ALL.to_vec(), ..WeakerModels::default() };
    }
    let mut weaker = WeakerModels::default();
    let mut held = Guarantees::default();
    for guarantee in Guarantee::ALL {
        match satisfies(held.with(guarantee)) {
            Some(true) => {
                held = held.with(guarantee);
                weaker.holds.push(guarantee);
            }
            Some(false) => weaker.violated.push(guarantee),
            None => weaker.undecided.push(guarantee),
        }
    }
    weaker
}

/// Whether one order explains `history` and respects `guarantees`; `None` if the search gave up.
fn satisfies<M: Model>(
    model: &M,
    history: &History<M::Input, M::Output>,
    window: &[usize],
    guarantees: Guarantees,
    budget: Budget<'_>,
) -> Option<bool> {
    if budget.monitor.should_stop() {
        return None;
    }
    let positions = in_order(history);
    let window: FxHashSet<_> = window.iter().copied().collect();
    let joint = Joint(model);
    let mut left = budget.limits.steps.min(STEPS);
    let mut search = |window: Option<&FxHashSet<usize>>, lag| {
        let mut operations = positions.iter().map(|at| (*at, &history.operations[*at]));
        let relaxed = |at| window.is_some_and(|window| !window.contains(&at));
        let mut problem = Problem::new(&joint, &mut operations, &relaxed, window.is_none(), budget.monitor);
        let mut search = Search::new(&mut problem, Order::Sessions { guarantees, lag });
        // The first searches leave some steps for the wider ones.
        let found = search.run(budget.at_most(left / 2));
        left = left.saturating_sub(search.taken());
        match found {
            Found::Explanation => Some(true),
            Found::Contradiction(_) => Some(false),
            Found::Limit(..) => None,
        }
    };
    // A contradiction among few operations is one for the whole history.
    if search(Some(&window), usize::MAX) == Some(false) {
        return Some(false);
    }
    if positions.len() as u64 > STEPS / 2 {
        // An explanation takes at least one step for each operation.
        return None;
    }
    // An explanation usually keeps close to real time.
    let mut lag = 16;
    while lag < positions.len() {
        if search(None, lag) == Some(true) {
            return Some(true);
        }
        lag *= 8;
    }
    search(None, usize::MAX)
}

/// All keys of a model as one object: session guarantees cannot be checked for each key on its own.
struct Joint<'a, M>(&'a M);

impl<M: Model> Model for Joint<'_, M> {
    /// The keys in ascending order, without those in their initial state.
    type State = Vec<(Option<String>, M::State)>;
    type Input = M::Input;
    type Output = M::Output;

    fn initial(&self) -> Self::State {
        Self::State::new()
    }

    fn step(&self, state: &Self::State, input: &M::Input, output: Option<&M::Output>) -> Option<Self::State> {
        let key = self.0.key(input);
        let initial = self.0.initial();
        let place = state.binary_search_by(|(other, _)| other.cmp(&key));
        let next = self.0.step(place.map_or(&initial, |at| &state[at].1), input, output)?;
        let mut state = state.clone();
        match place {
            Ok(at) if next == initial => drop(state.remove(at)),
            Ok(at) => state[at].1 = next,
            Err(_) if next == initial => {}
            Err(at) => state.insert(at, (key, next)),
        }
        Some(state)
    }

    fn access(&self, input: &M::Input) -> Access {
        self.0.access(input)
    }

    fn can_observe(&self, input: &M::Input, output: Option<&M::Output>, effect: &M::Input) -> bool {
        self.0.key(input) == self.0.key(effect) && self.0.can_observe(input, output, effect)
    }

    fn state_bytes(&self, state: &Self::State) -> usize {
        state.iter().map(|(key, state)| key.as_ref().map_or(0, String::len) + 48 + self.0.state_bytes(state)).sum()
    }
}
