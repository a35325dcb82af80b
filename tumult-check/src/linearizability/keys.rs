//! Decides the keys of a history in turns, so that no hard key delays an easy violation.

use std::collections::BTreeMap;

use super::monitor::Budget;
use super::order::Order;
use super::problem::Problem;
use super::search::{Blocked, Found, Search};
use super::window::Window;
use super::{Limit, in_order};
use crate::History;
use crate::models::Model;

/// Steps of the first search for a key, and further ones for each of its operations.
const FIRST_STEPS: u64 = 10_000;
const FIRST_STEPS_PER_OPERATION: u64 = 50;

/// The factor by which the steps grow with each turn.
const GROWTH: u64 = 4;

/// A key whose operations contradict each other.
pub(super) struct Contradiction {
    pub(super) key: Option<String>,
    pub(super) positions: Vec<usize>,
    pub(super) blocked: Blocked,
}

/// Searches each undecided key with ever more steps, and returns the earliest contradiction of the first turn that has one.
///
/// Only one search exists at a time, so the limit of memory holds for all keys together.
pub(super) fn find_contradiction<M: Model>(
    model: &M,
    history: &History<M::Input, M::Output>,
    budget: Budget<'_>,
) -> Result<Option<Contradiction>, Limit> {
    let mut open: Vec<_> = by_key(model, history).into_iter().collect();
    let (keys, mut decided) = (open.len(), 0);
    let mut given_up = None;
    let mut factor = 1_u64;
    while !open.is_empty() {
        let mut found = vec![];
        for (key, positions) in std::mem::take(&mut open) {
            budget.monitor.progress(decided, keys);
            let first = FIRST_STEPS + FIRST_STEPS_PER_OPERATION * positions.len() as u64;
            let attempt = budget.at_most(first.saturating_mul(factor));
            match check_key(model, history, &positions, attempt) {
                Ok(None) => decided += 1,
                Ok(Some(blocked)) => found.push(Contradiction { key, positions, blocked }),
                Err(Limit::Steps) if attempt.limits != budget.limits && !budget.monitor.should_stop() => {
                    open.push((key, positions));
                }
                Err(limit) => given_up = given_up.or(Some(limit)),
            }
        }
        let time = |found: &Contradiction| history.operations[found.blocked.latest].completed.unwrap_or(u64::MAX);
        if let Some(earliest) = found.into_iter().min_by_key(time) {
            return Ok(Some(earliest));
        }
        factor = factor.saturating_mul(GROWTH);
    }
    given_up.map_or(Ok(None), Err)
}

/// Searches for an explanation of the operations of one key, and returns where a violation blocks it.
///
/// Most histories are explained at once. If not, a contradiction among few operations is much easier to prove than that
/// no order of all operations exists.
fn check_key<M: Model>(
    model: &M,
    history: &History<M::Input, M::Output>,
    positions: &[usize],
    budget: Budget<'_>,
) -> Result<Option<Blocked>, Limit> {
    let mut operations = positions.iter().map(|at| (*at, &history.operations[*at]));
    let found =
        Search::new(&mut Problem::new(model, &mut operations, &|_| false, false, budget.monitor), Order::RealTime)
            .run(budget);
    match found {
        Found::Explanation => Ok(None),
        Found::Contradiction(blocked) => Ok(Some(blocked)),
        Found::Limit(limit, blocked) => {
            let each = budget.at_most(budget.limits.steps / GROWTH);
            let (_, steps) = Window::new(model, history, positions, blocked.latest, each).few().ok_or(limit)?;
            Ok(Some(Blocked { steps, ..blocked }))
        }
    }
}

/// The positions of the operations of each key, by ascending invocation.
fn by_key<M: Model>(model: &M, history: &History<M::Input, M::Output>) -> BTreeMap<Option<String>, Vec<usize>> {
    let mut keys: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for at in in_order(history) {
        keys.entry(model.key(&history.operations[at].input)).or_default().push(at);
    }
    keys
}
