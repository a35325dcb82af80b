//! Decides which side of a race has declined its work. A reply can do that with a status of success, and then has another
//! wording than the reply that the same side gets if it runs first.

use std::collections::BTreeSet;

use super::{Case, HELD, Order, Outcome, RIVAL, Side, is_stored};
use crate::observation::{Answer, document, parts_of};
use crate::value::steady_day;

/// Returns the keys of a reply in JSON, or the words of another one, without those that have numbers.
fn wording(outcome: &Outcome, side: usize) -> BTreeSet<String> {
    let reply = &outcome.replies[side];
    let (is_json, (fields, _)) = (document(reply).is_some(), parts_of(reply));
    let words = fields.into_iter().map(|(path, value)| if is_json { path } else { value });
    words.filter(|word| !word.contains(char::is_numeric)).collect()
}

fn values(outcome: &Outcome, side: usize) -> BTreeSet<String> {
    parts_of(&outcome.replies[side]).0.into_iter().map(|(_, value)| value).collect()
}

impl Case<'_> {
    /// Returns the wordings of a side in the usual and in the varied order that begins with the side `first`.
    fn wordings(&self, side: usize, first: usize) -> [BTreeSet<String>; 2] {
        [&self.serial, &self.varied].map(|orders| wording(&orders[first], side))
    }

    /// Returns the words with which a side declines if it runs second.
    fn polite_refusal(&self, side: usize) -> Result<BTreeSet<String>, String> {
        let ([first, _], [second, varied]) = (self.wordings(side, side), self.wordings(side, RIVAL - side));
        let new = &(&second & &varied) - &first;
        let can_decline =
            matches!(self.race.sides[side], Side::Write | Side::Replacement) && !self.race.has(Side::Background);
        Ok(if can_decline && !new.is_empty() && self.is_idle_second(side)? { new } else { BTreeSet::new() })
    }

    /// Returns whether a request of the race counts as absent. An exit code does not tell a refusal from a crash.
    pub(super) fn has_declined(&self, side: usize) -> Result<bool, String> {
        let answer = self.race.outcome.answers[side];
        if answer != Answer::Success || matches!(self.race.sides[side], Side::Start | Side::Background) {
            return Ok(answer == Answer::Refusal && !matches!(self.race.sides[side], Side::Start | Side::Background));
        }
        let (usual, others) = (self.wordings(side, side), self.wordings(side, RIVAL - side));
        let new = &wording(self.race.outcome, side) - &usual[0];
        // If the references differ, the words may be random.
        let is_constant = usual.iter().chain(&others).all(|other| *other == usual[0]);
        Ok(!new.is_empty() && (is_constant || !new.is_disjoint(&self.polite_refusal(side)?)))
    }

    /// Returns whether each side is refused if it runs second, and in the race has the reply of the first.
    pub(super) fn is_exclusive(&self) -> Result<bool, String> {
        let is_refused = |side: usize| {
            let is_as_first = || wording(self.race.outcome, side).is_subset(&wording(&self.serial[side], side));
            Ok::<_, String>(
                self.serial[RIVAL - side].answers[side] != Answer::Success
                    || is_as_first() && !self.polite_refusal(side)?.is_empty(),
            )
        };
        Ok(is_refused(HELD)? && is_refused(RIVAL)?)
    }

    /// Returns whether two exclusive successes have left the data of one. That does no harm if two deletions of one thing both
    /// succeed, if a read finds a passing state, if only a failure of the service excludes the second, or if both replies name one
    /// thing that the race has stored, such as a token.
    pub(super) fn is_harmless_success(&self) -> Result<bool, String> {
        let race = self.race;
        if !self.serial.iter().any(|other| self.is_alike([&race.outcome.state, &other.state], is_stored)) {
            return Ok(false);
        }
        let second_fails = self.serial.iter().all(|other| other.errors() > 0);
        if race.is_copy && race.has(Side::Replacement) || race.has(Side::Read) || second_fails {
            return Ok(true);
        }
        let (before, other) =
            ((race.references)(Order::Serial(vec![]))?, self.reseeded.as_ref().unwrap_or(&self.varied[HELD]));
        let stores = |outcome: &Outcome, value: &String| {
            let mut fields =
                outcome.state.items.iter().filter(|item| is_stored(item.place.source)).flat_map(|item| &item.fields);
            fields.any(|(_, stored)| stored == value)
        };
        let is_new = |value: &String| {
            stores(race.outcome, value) && !stores(&before, value) && steady_day(value, before.state.date).is_none()
        };
        let shared = &values(race.outcome, HELD) & &values(race.outcome, RIVAL);
        Ok(race.is_copy && shared.difference(&values(other, HELD)).any(is_new))
    }
}
