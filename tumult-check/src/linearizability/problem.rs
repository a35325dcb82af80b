//! The operations that a search has to explain.

use indexmap::IndexMap;
use rustc_hash::{FxBuildHasher, FxHashMap};

use super::Monitor;
use super::states::{Call, Interned, States};
use crate::history::sort_by_time;
use crate::models::{Access, Model};
use crate::{ClientId, Operation, Outcome};

/// One operation of the history, as the search sees it.
pub(super) struct Step {
    /// Position in the history.
    pub(super) index: usize,
    /// The number of the client, from 0.
    pub(super) client: u32,
    pub(super) access: Access,
    pub(super) invoked: u64,
    /// `u64::MAX` if the operation never completed.
    pub(super) completed: u64,
    /// The number, from 1, of the required operation of the same client that completed at the very time of the
    /// invocation or has the same times, or 0. It comes first although the times do not say so.
    pub(super) follows: u32,
    /// The search tries operations with a lower rank first.
    pub(super) rank: u64,
}

/// Optional operations with the same input and answer, which the search uses in the order of their invocation.
///
/// Any other order explains nothing more: two of them can always change places.
pub(super) struct Class {
    pub(super) members: Vec<Step>,
    /// The latest completion among the members; `u64::MAX` if they have unknown outcomes.
    pub(super) completed: u64,
    /// The number, from 1, of the last required operation whose answer can depend on a member.
    pub(super) last_observer: u32,
}

/// Operations that must take effect and operations that may take effect, both by ascending invocation.
///
/// It does not depend on the type of the model, so that the search is compiled only once.
pub(super) struct Problem<'a> {
    pub(super) required: Vec<Step>,
    pub(super) optional: Vec<Class>,
    pub(super) clients: usize,
    /// Whether all members of each class belong to one client.
    pub(super) by_client: bool,
    /// Whether the model gave the operations ranks.
    pub(super) is_ranked: bool,
    pub(super) states: Box<dyn States + 'a>,
}

impl<'a> Problem<'a> {
    /// Collects `operations`, given by their position in the history and ordered by their invocation.
    ///
    /// An operation for which `relaxed` holds may have had no effect. If `by_client`, optional operations of different
    /// clients are never exchanged for each other.
    pub(super) fn new<M: Model>(
        model: &'a M,
        operations: &mut dyn Iterator<Item = (usize, &'a Operation<M::Input, M::Output>)>,
        relaxed: &dyn Fn(usize) -> bool,
        by_client: bool,
        monitor: &dyn Monitor,
    ) -> Self {
        let operations: Vec<_> = operations.collect();
        let ranks = model.ranks(&mut operations.iter().map(|(_, it)| (&it.input, it.outcome.answer(), it.invoked)));
        let (mut required, mut calls) = (vec![], vec![]);
        let mut optional: Vec<Optional<'a, M>> = vec![];
        // Classes differ in their answers if the input is the same.
        let mut classes = FxHashMap::<_, Vec<usize>>::default();
        // For each client the number of its latest required operation, and the times of that operation.
        let mut clients: IndexMap<ClientId, (u32, u64, u64), FxBuildHasher> = IndexMap::default();
        for (at, (index, operation)) in operations.into_iter().enumerate() {
            let Operation { client, input, outcome, invoked, completed } = operation;
            let access = model.access(input);
            let (output, completed) = match outcome {
                Outcome::Failed => continue,
                Outcome::Ok(output) if access.reads() || !relaxed(index) => (Some(output), *completed),
                Outcome::Ok(_) => (None, *completed),
                Outcome::Unknown => (None, None),
            };
            let completed = completed.unwrap_or(u64::MAX);
            let client = clients.entry(*client);
            let number = client.index() as u32;
            let latest = client.or_default();
            let follows =
                if latest.2 == *invoked || (latest.1, latest.2) == (*invoked, completed) { latest.0 } else { 0 };
            let rank = ranks.get(at).copied().unwrap_or_default();
            let step = Step { index, client: number, access, invoked: *invoked, completed, follows, rank };
            if matches!(outcome, Outcome::Ok(_)) && !relaxed(index) {
                required.push(step);
                calls.push((input, output));
                *latest = (required.len() as u32, *invoked, completed);
            } else if access.writes() {
                let classes = classes.entry((input, by_client.then_some(number), follows)).or_default();
                let is_same = |(class, call): &Optional<'a, M>| {
                    call.1 == output && (class.completed == u64::MAX) == (completed == u64::MAX)
                };
                let class = classes.iter().copied().find(|class| is_same(&optional[*class]));
                let class = class.unwrap_or_else(|| {
                    classes.push(optional.len());
                    optional.push((Class { members: vec![], completed, last_observer: 0 }, (input, output)));
                    optional.len() - 1
                });
                let class = &mut optional[class].0;
                class.completed = class.completed.max(completed);
                class.members.push(step);
            }
        }
        let (optional, effects): (_, Vec<_>) = observed(model, &calls, optional, monitor).into_iter().unzip();
        calls.extend(effects);
        let states = Box::new(Interned::new(model, calls));
        Self { required, optional, clients: clients.len(), by_client, is_ranked: !ranks.is_empty(), states }
    }
}

/// A class with the call that all its members made.
type Optional<'a, M> = (Class, Call<'a, M>);

/// Keeps the optional operations that an answer can depend on, directly or through other optional operations.
fn observed<'a, M: Model>(
    model: &M,
    required: &[Call<'a, M>],
    mut unobserved: Vec<Optional<'a, M>>,
    monitor: &dyn Monitor,
) -> Vec<Optional<'a, M>> {
    let mut kept: Vec<Optional<'a, M>> = vec![];
    for (call, last_observer) in required.iter().rev().zip((1..=required.len() as u32).rev()) {
        let mut next = kept.len();
        let mut observer = Some(*call);
        while let Some((input, output)) = observer.filter(|_| !unobserved.is_empty()) {
            if monitor.should_stop() {
                // It is always correct to keep an operation.
                kept.extend(unobserved.drain(..).map(|(class, call)| (Class { last_observer, ..class }, call)));
            }
            let observes = |(_, (effect, _)): &mut Optional<'a, M>| model.can_observe(input, output, effect);
            let found = unobserved.extract_if(.., observes);
            kept.extend(found.map(|(class, call)| (Class { last_observer, ..class }, call)));
            observer = kept.get(next).map(|(_, call)| *call);
            next += 1;
        }
    }
    let mut order: Vec<_> = (0..kept.len()).collect();
    sort_by_time(&mut order, &|at| kept[at].0.members[0].index as u64);
    let mut kept: Vec<_> = kept.into_iter().map(Some).collect();
    order.into_iter().filter_map(|at| kept[at].take()).collect()
}
