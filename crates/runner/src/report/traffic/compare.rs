//! [`Pair`]: an act of the failing run with its counterpart in the good one.

use std::collections::{BTreeMap, VecDeque};

use super::acts::{Act, Fate, Outcome, Role, is_passing};
use super::message::words;
use crate::report::story::Mark;

/// A longer value is taken to be random.
const RANDOM_FROM: usize = 12;

/// Returns the facts that two acts must share in order to match.
type Likeness = fn(&Act) -> (String, Option<Outcome>);

/// It has at least one of the two acts.
#[derive(Clone, Copy, Debug)]
pub(super) struct Pair<'a> {
    pub(super) ours: Option<&'a Act>,
    pub(super) theirs: Option<&'a Act>,
    pub(super) mark: Mark,
    /// The number of equal acts for which it stands.
    pub(super) count: usize,
    /// The last of them in the failing run.
    last: Option<&'a Act>,
    /// The earlier write that it repeats, if both have arrived.
    pub(super) repeats: Option<&'a Act>,
}

impl<'a> Pair<'a> {
    /// Returns whether it stands for the act of the failing run that begins at an event. A `tracing` event has none of its own.
    pub(super) fn stands_for(&self, event: usize) -> bool {
        [self.ours, self.last].iter().flatten().any(|act| act.event() == event && act.role != Role::Alarm)
    }

    pub(super) fn act(&self) -> &'a Act {
        self.ours.or(self.theirs).expect("a pair has an act")
    }
}

/// Matches the acts of an operation in two runs. They keep the order of the failing run, and each missing one follows the
/// counterpart of its predecessor.
pub(super) fn pairs<'a>(ours: &'a [Act], theirs: Option<&'a [Act]>) -> Vec<Pair<'a>> {
    let (good, mut partners) = (theirs.unwrap_or_default(), vec![None; ours.len()]);
    let mut is_taken = vec![false; good.len()];
    // The runs are the same until the fault. Afterwards, an attempt that has failed must not take the counterpart of the one that has succeeded.
    let keys: [Likeness; 4] = [
        |act| (format!("{} {}", act.kind, act.at), Some(act.outcome)),
        |act| (format!("{} {} {}", act.kind, lasting(&act.text), lasting(&act.result)), Some(act.outcome)),
        |act| (act.kind.clone(), Some(act.outcome)),
        |act| (act.kind.clone(), None),
    ];
    for key in keys {
        let mut free = BTreeMap::<_, VecDeque<usize>>::new();
        (0..good.len()).filter(|n| !is_taken[*n]).for_each(|n| free.entry(key(&good[n])).or_default().push_back(n));
        for (act, partner) in ours.iter().zip(&mut partners).filter(|(_, partner)| partner.is_none()) {
            *partner = free.get_mut(&key(act)).and_then(VecDeque::pop_front).inspect(|n| is_taken[*n] = true);
        }
    }
    let mut missing = BTreeMap::<Option<usize>, Vec<&Act>>::new();
    let positions: BTreeMap<usize, usize> =
        partners.iter().enumerate().filter_map(|(n, partner)| Some(((*partner)?, n))).collect();
    let mut previous = None;
    for (n, act) in good.iter().enumerate() {
        match positions.get(&n) {
            Some(position) => previous = previous.max(Some(*position)),
            None => missing.entry(previous).or_default().push(act),
        }
    }

    let lacking =
        |act| Pair { ours: None, theirs: Some(act), mark: Mark::Missing, count: 1, last: None, repeats: None };
    let mut all: Vec<Pair<'a>> = missing.remove(&None).into_iter().flatten().map(lacking).collect();
    let mut arrived = BTreeMap::<(&str, &str), &Act>::new();
    for (n, (act, partner)) in ours.iter().zip(partners).enumerate() {
        let other = partner.map(|n| &good[n]);
        let mark = match other {
            Some(other) if differs(act, other) => Mark::Changed,
            None if theirs.is_some() => Mark::Extra,
            _ => Mark::Same,
        };
        let has_effect = act.role == Role::Write
            && matches!(act.outcome, Outcome::Done | Outcome::Unanswered)
            && !matches!(act.fate, Some(Fate::Lost(_)));
        let repeats = has_effect.then(|| arrived.insert((&act.kind, &act.text), act)).flatten();
        all.push(Pair {
            ours: Some(act),
            theirs: other,
            mark,
            count: 1,
            last: Some(act),
            repeats: repeats.filter(|_| mark == Mark::Extra && act.outcome == Outcome::Done),
        });
        all.extend(missing.remove(&Some(n)).into_iter().flatten().map(lacking));
    }
    without_repetitions(all)
}

fn differs(ours: &Act, theirs: &Act) -> bool {
    ours.outcome != theirs.outcome
        || lasting(&ours.text) == lasting(&theirs.text) && lasting(&ours.result) != lasting(&theirs.result)
}

/// Lets the first of the equal acts that differ from the other run stand for the others, as those of a loop of retries.
fn without_repetitions(pairs: Vec<Pair<'_>>) -> Vec<Pair<'_>> {
    let (mut all, mut firsts) = (Vec::<Pair<'_>>::new(), BTreeMap::new());
    for pair in pairs {
        let act = pair.act();
        let text = if act.role == Role::Alarm { String::new() } else { lasting(&act.text) + &lasting(&act.result) };
        let key = (pair.mark != Mark::Same).then(|| (pair.ours.is_some(), &act.kind, text, act.outcome));
        // Each transaction needs its own end.
        match key.filter(|_| act.role != Role::Commit).map(|key| *firsts.entry(key).or_insert(all.len())) {
            Some(first) if first < all.len() => (all[first].count, all[first].last) = (all[first].count + 1, pair.last),
            _ => all.push(pair),
        }
    }
    all
}

/// Returns the words of a text that two runs can share.
fn lasting(text: &str) -> String {
    let is_random = |word: &str| word.len() >= RANDOM_FROM && word.contains(char::is_numeric);
    words(text)
        .map(|word| &text[word])
        .filter(|word| !is_passing(word) && !is_random(word))
        .collect::<Vec<_>>()
        .join(" ")
}
