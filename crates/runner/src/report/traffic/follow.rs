//! Follows an operation through handlers, queues, workers and retries.
//!
//! Its requests share a value, such as an ID in their paths. Its rounds of background work have a value that these requests have
//! written. A value counts only if most other requests of its kind lack it.

use std::collections::{BTreeMap, BTreeSet};

use super::acts::{Act, Fate, Role};

/// The facts from which an operation is followed.
#[derive(Debug, Default)]
pub(super) struct Seeds<'a> {
    /// Some of its acts.
    pub(super) acts: Vec<&'a Act>,
    /// The values of its data.
    pub(super) values: BTreeSet<String>,
}

/// A request with its calls, a round of background work, or a start.
#[derive(Default)]
struct Work<'a> {
    request: Option<&'a Act>,
    /// The kind of its first call that names data.
    kind: Option<&'a str>,
    /// Of a request, only its own values and those that it writes.
    values: BTreeSet<&'a str>,
}

fn works(acts: &[Act]) -> BTreeMap<usize, Work<'_>> {
    let mut all = BTreeMap::<usize, Work<'_>>::new();
    for (act, number) in acts.iter().filter_map(|act| Some((act, act.work?))) {
        let work = all.entry(number).or_default();
        work.request = work.request.or(act.is_request.then_some(act));
        work.kind = work.kind.or_else(|| matches!(act.role, Role::Read | Role::Write).then_some(&*act.kind));
        if work.request.is_none() || act.is_request || act.role == Role::Write {
            work.values.extend(act.values.iter().map(String::as_str));
        }
    }
    all
}

/// Says for each value of the requests of a run whether it is common, and so identifies none of them.
pub(super) fn common_values(acts: &[Act]) -> BTreeMap<String, bool> {
    let mut kinds = BTreeMap::<_, Vec<BTreeSet<&str>>>::new();
    for Work { request, kind, values } in works(acts).into_values() {
        kinds.entry((request.is_none(), kind)).or_default().push(values);
    }
    let mut all = BTreeMap::new();
    for ((is_round, _), mut works) in kinds {
        // A client repeats a request until it gets the answer that it waits for.
        if !is_round {
            works = BTreeSet::from_iter(works).into_iter().collect();
        }
        let mut counts = BTreeMap::<&str, usize>::new();
        works.iter().flatten().for_each(|value| *counts.entry(value).or_default() += 1);
        for (value, count) in counts {
            if !is_round || all.contains_key(value) {
                *all.entry(value.to_owned()).or_default() |=
                    count > 1 + usize::from(is_round) && 2 * count > works.len();
            }
        }
    }
    all
}

/// Returns the acts of the operation with these `seeds`, in their order.
pub(super) fn operation<'a>(acts: &'a [Act], seeds: &Seeds<'_>, common: &BTreeMap<String, bool>) -> Vec<&'a Act> {
    let (all, mut own) = (works(acts), BTreeSet::from_iter(seeds.acts.iter().filter_map(|act| act.work)));
    let is_specific = |value: &&str| common.get(*value) == Some(&false);
    let sharing = |values: &BTreeSet<&str>, of: &dyn Fn(&Work<'a>) -> Option<BTreeSet<&'a str>>| -> Vec<usize> {
        let values: BTreeSet<&str> = values.iter().copied().filter(is_specific).collect();
        let shares = |work: &Work<'a>| of(work).is_some_and(|own| own.iter().any(|value| values.contains(value)));
        all.iter().filter(|(_, work)| shares(work)).map(|(number, _)| *number).collect()
    };
    let written = |work: &Work<'a>| work.request.map(|_| work.values.clone());
    let named = |work: &Work<'a>| Some(work.request?.values.iter().map(String::as_str).collect());
    let handled = |work: &Work<'a>| work.request.is_none().then(|| work.values.clone());
    let values_of = |own: &BTreeSet<usize>, of: &dyn Fn(&Work<'a>) -> Option<BTreeSet<&'a str>>| -> BTreeSet<&str> {
        own.iter()
            .filter_map(|number| of(all.get(number)?))
            .flatten()
            .chain(seeds.values.iter().map(String::as_str))
            .collect()
    };
    own.extend(sharing(&values_of(&BTreeSet::new(), &handled), &handled));
    own.extend(sharing(&values_of(&own, &handled), &written));
    own.extend(sharing(&values_of(&own, &named), &named));
    own.extend(sharing(&values_of(&own, &written), &handled));
    let known: BTreeSet<&str> = values_of(&own, &|work| Some(work.values.clone()));
    // The next round of a worker repeats the same call, but may get another job.
    let is_foreign = |work: &Work<'_>| {
        work.request.is_none() && work.values.iter().any(|value| is_specific(value) && !known.contains(value))
    };
    let has_data = known.iter().any(is_specific);
    add_successors(acts, &mut own, &|act| {
        let work = act.work.and_then(|number| all.get(&number));
        // The calls within another request are no retries, however alike they are.
        work.is_some_and(|work| (act.is_request || work.request.is_none()) && !(has_data && is_foreign(work)))
    });
    acts.iter().filter(|act| act.work.is_some_and(|work| own.contains(&work))).collect()
}

/// Adds the work that repeats a failed call, and that which takes over a connection before its reply has arrived.
fn add_successors(acts: &[Act], own: &mut BTreeSet<usize>, can_be_retry: &dyn Fn(&Act) -> bool) {
    let (mut failed, mut waiting) = (BTreeSet::new(), BTreeSet::new());
    for (act, work) in acts.iter().filter(|act| act.call.is_some()).filter_map(|act| Some((act, act.work?))) {
        let is_retry =
            matches!(act.role, Role::Read | Role::Write) && failed.remove(&(act.from, &act.text)) && can_be_retry(act);
        if is_retry || waiting.remove(&act.call) && act.fate == Some(Fate::Overtaking) {
            own.insert(work);
        }
        if own.contains(&work) {
            failed.extend(act.has_failed().then_some((act.from, &act.text)));
            waiting.insert(act.call);
        }
    }
}

/// Copies the acts of an operation, and marks those of its background work that have none of its values.
pub(super) fn marked<'a>(acts: impl Iterator<Item = &'a Act>, common: &BTreeMap<String, bool>) -> Vec<Act> {
    let mut all: Vec<Act> = acts.cloned().collect();
    let has_value = |act: &Act| act.values.iter().any(|value| common.get(value) == Some(&false));
    let transactions: BTreeSet<usize> =
        all.iter().filter(|act| has_value(act)).filter_map(|act| act.transaction).collect();
    let requests: BTreeSet<usize> = all.iter().filter(|act| act.is_request).filter_map(|act| act.work).collect();
    let has_data = all.iter().any(has_value);
    for act in all.iter_mut().filter(|act| act.call.is_some() && !has_value(act)) {
        act.is_incidental = act.work.is_some_and(|work| !requests.contains(&work))
            && has_data
            && act.transaction.is_none_or(|transaction| !transactions.contains(&transaction));
    }
    all
}
