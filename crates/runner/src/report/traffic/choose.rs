//! Chooses the steps of a story: the place at which the runs part, the changes before it, and the differences after it.

use std::collections::BTreeSet;

use super::acts::{Act, Fate, Outcome, Role};
use super::compare::Pair;
use super::message::words;
use super::plot::Plot;
use crate::report::story::Mark;
use tumult_base::OrderBy;

/// Number of steps up to which a story is filled. The decisive ones count, but are never left out.
const STEPS_MAX: usize = 13;

/// A pair with its relation to the *centre*, the act at which the runs part.
#[expect(clippy::struct_excessive_bools, reason = "they are independent facts")]
struct Candidate<'a> {
    act: &'a Act,
    mark: Mark,
    is_required: bool,
    is_repetition: bool,
    is_in_good_run: bool,
    /// Whether the failing run has it up to the centre, on the same side of a race.
    is_before: bool,
    /// Whether it belongs to the other side of a race.
    is_rival: bool,
    /// Whether it belongs to the work of the centre, or to either side.
    is_near: bool,
    /// Whether it names the wrong data, or data of the centre's transaction.
    is_related: bool,
    /// Whether it is the same statement as the centre.
    is_like_centre: bool,
    /// Whether it names the wrong data together with one of its fields or values.
    has_item: bool,
}

impl Candidate<'_> {
    /// Returns whether it changes data for a service, as opposed to asking a service for that.
    fn is_write(&self) -> bool {
        !self.act.is_request && self.act.is_change()
    }

    fn is_call(&self) -> bool {
        !self.act.is_request && self.act.call.is_some()
    }

    fn differs(&self) -> bool {
        self.mark != Mark::Same || self.act.fate.is_some()
    }
}

/// A reason to show some steps, with their maximum number. Those nearest to the centre are shown.
type Reason = (usize, fn(&Candidate<'_>) -> bool);

const DECISIVE: [Reason; 8] = [
    (usize::MAX, |step| step.is_required),
    // The steps that have made the damage permanent.
    (2, |step| {
        step.is_before
            && step.is_write()
            && step.act.outcome == Outcome::Done
            && (step.is_related || step.act.label.is_empty())
    }),
    (2, |step| matches!(step.act.fate, Some(Fate::Unsynced { .. }))),
    (1, |step| step.is_rival && step.is_write() && step.is_related),
    (1, |step| step.is_rival && step.is_write() && step.is_like_centre),
    // The damage.
    (1, |step| step.is_repetition),
    (1, |step| step.mark == Mark::Missing && step.is_write()),
    (1, |step| step.has_item && step.is_write() && step.differs()),
];

/// The further reasons, the most telling first.
const HELPFUL: [Reason; 14] = [
    (2, |step| step.act.is_request && step.is_near),
    // The reactions of the service.
    (2, |step| step.act.role == Role::Exit && step.differs()),
    (1, |step| step.act.role == Role::Alarm && !step.act.places.is_empty()),
    (2, |step| step.is_call() && (step.act.has_failed() || step.act.fate == Some(Fate::Overtaking))),
    // The facts on which it has acted.
    (3, |step| {
        step.is_before
            && step.is_call()
            && step.act.role == Role::Read
            && (step.is_related || !step.act.label.is_empty() && !step.act.names.is_empty())
    }),
    (2, |step| {
        step.is_call()
            && step.differs()
            && (step.is_related && step.mark == Mark::Changed
                || step.act.role == Role::Write && step.act.outcome == Outcome::Empty)
    }),
    (2, |step| step.is_write() && step.has_item),
    // The view of the client.
    (3, |step| {
        step.act.is_request
            && (step.mark == Mark::Changed || step.act.is_change() && (step.is_before || step.differs()))
    }),
    (2, |step| step.act.role == Role::Alarm),
    // The rest of the difference, and its context.
    (4, |step| step.is_write() && step.differs()),
    (3, |step| step.is_near && step.differs() && step.act.role != Role::Alarm),
    (4, |step| step.is_near && step.is_call() && step.is_related),
    (4, |step| {
        step.act.label.is_empty() && (step.is_before && step.is_write() || step.is_near && step.act.role == Role::Read)
    }),
    // Both orders of a race can have the same writes, as those of a cache, whose key resembles no table.
    (4, |step| !step.act.label.is_empty() && step.is_in_good_run && step.is_write()),
];

pub(super) fn decisive<'a>(plot: &Plot<'_>, pairs: &[Pair<'a>]) -> Vec<Pair<'a>> {
    let differs = |pair: &Pair<'_>| pair.mark != Mark::Same || pair.act().fate.is_some();
    let is_disturbed = |pair: &Pair<'_>| plot.disturbed.is_some_and(|act| pair.stands_for(act.event()));
    let is_pinned = |pair: &Pair<'_>| plot.pinned.iter().any(|event| pair.stands_for(*event));
    let parting = pairs.iter().position(is_disturbed).or_else(|| pairs.iter().position(differs));
    let parting = parting.or_else(|| pairs.iter().position(is_pinned)).unwrap_or(0);
    let Some(centre) = pairs.get(parting).map(Pair::act) else { return vec![] };

    let transaction = pairs
        .iter()
        .filter_map(|pair| pair.ours)
        .filter(|act| act.transaction.is_some() && act.transaction == centre.transaction);
    let names: BTreeSet<&String> =
        transaction.chain([centre]).flat_map(|act| &act.names).chain([&plot.item.place]).collect();
    let (mut missing, mut candidates) = (BTreeSet::new(), vec![]);
    for (n, pair) in pairs.iter().enumerate() {
        let (act, is_rival) = (pair.act(), pair.act().label.get(..1) != centre.label.get(..1));
        let has_word = || words(&act.text).any(|word| plot.item.words.iter().any(|own| *own == act.text[word.clone()]));
        let candidate = Candidate {
            act,
            mark: pair.mark,
            is_required: is_disturbed(pair) || is_pinned(pair),
            is_repetition: pair.repeats.is_some(),
            is_in_good_run: pair.theirs.is_some(),
            is_before: pair.ours.is_some() && n <= parting && !is_rival,
            is_rival,
            is_near: act.work == centre.work || !act.label.is_empty(),
            is_related: act.names.iter().any(|name| names.contains(name)),
            is_like_centre: act.kind.get(1..) == centre.kind.get(1..),
            has_item: act.names.contains(&plot.item.place) && (plot.item.words.is_empty() || has_word()),
        };
        let matters = match pair.mark {
            // Of a missing transaction, the writes say enough.
            Mark::Missing if act.role == Role::Control => {
                pairs.get(n + 1).is_none_or(|next| next.mark != Mark::Missing)
            }
            Mark::Missing => missing.insert(&act.kind),
            Mark::Changed => true,
            _ => {
                !act.is_incidental
                    || act.has_failed()
                    || act.fate.is_some()
                    || candidate.is_repetition
                    || candidate.is_required
            }
        };
        candidates.extend(matters.then_some((n, candidate)));
    }
    candidates.order_by(|(n, _)| n.abs_diff(parting));

    let mut chosen = BTreeSet::new();
    for (rank, (count, applies)) in DECISIVE.iter().chain(&HELPFUL).enumerate() {
        for (n, _) in candidates.iter().filter(|(_, candidate)| applies(candidate)).take(*count) {
            let new: Vec<usize> =
                [*n].into_iter().chain(companions(pairs, *n)).filter(|n| !chosen.contains(n)).collect();
            if rank < DECISIVE.len() || chosen.len() + new.len() <= STEPS_MAX {
                chosen.extend(new);
            }
        }
    }
    chosen.into_iter().map(|n| pairs[n]).collect()
}

/// Returns the steps without which a write would mislead: the end of its transaction, and the write that it repeats.
fn companions(pairs: &[Pair<'_>], n: usize) -> impl Iterator<Item = usize> {
    let Pair { ours, repeats, .. } = pairs[n];
    let transaction = ours.filter(|act| act.is_change()).and_then(|act| act.transaction);
    let ends =
        |pair: &Pair<'_>| pair.ours.is_some_and(|act| act.role == Role::Commit && act.transaction == transaction);
    let end = transaction.and_then(|_| Some(n + pairs[n..].iter().position(ends)?));
    let is_original =
        |pair: &Pair<'_>| pair.ours.zip(repeats).is_some_and(|(act, original)| std::ptr::eq(act, original));
    end.into_iter().chain(repeats.and_then(|_| pairs.iter().position(is_original)))
}
