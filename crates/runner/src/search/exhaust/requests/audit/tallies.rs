//! Counts the rows that the services commit and the calls that they make.

use std::collections::BTreeSet;

use super::super::shape::{main_message, outline};
use super::flows::{answer_to, identity_of, is_read, name_of};
use tumult_base::message::{Meaning, Verb};
use tumult_base::{Time, VecMap, VecSet};
use tumult_scenario::audit::Answer;
use tumult_scenario::fault::{ConditionInternals as _, Outcome, What, When};
use tumult_scenario::requests::{Call, Exchange, Transaction, transactions};
use tumult_scenario::sim::RunOutcome;

/// The commands of Redis that add work to a queue. Its other keys may be a cache.
const ENQUEUING: [&str; 3] = ["LPUSH", "RPUSH", "XADD"];

/// A kind of effect.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Effect {
    pub(super) class: Class,
    pub(super) words: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Class {
    /// A new row of a table.
    Insertion,
    /// A request to another service, or an item of a queue.
    Message,
    /// An updated or deleted row. Their number often depends on timing.
    Change,
}

/// The occurrences of an effect in one run.
#[derive(Debug, Default)]
pub(super) struct Tally {
    /// The time and the number of those that their receiver has confirmed.
    pub(super) confirmed: Vec<(Time, u64)>,
    /// Number of the requests for it whose result is unknown.
    pub(super) doubtful: u64,
    /// Number of the server errors of a receiver that makes calls itself, and so may have done a part of its work.
    pub(super) abandoned: u64,
    /// The contents of the confirmed messages.
    pub(super) identities: BTreeSet<u64>,
    /// The idempotency keys among them.
    keys: BTreeSet<String>,
    /// Number of those that repeat an earlier one, but need not repeat its effect.
    pub(super) harmless: u64,
    /// The bytes of the longest message.
    pub(super) longest: usize,
}

impl Tally {
    pub(super) fn total(&self) -> u64 {
        self.confirmed.iter().map(|(_, count)| count).sum()
    }

    /// Counts an HTTP call. If its receiver `makes_calls` itself, these show what it has done.
    fn add_call(&mut self, call: &Exchange, makes_calls: bool) {
        self.longest = self.longest.max(call.len);
        match answer_to(call) {
            // A conflict is the usual answer to a retry whose original has arrived.
            answer @ (Answer::Expected | Answer::Status(409)) => {
                self.confirmed.push((call.sent, 1));
                let key = main_message(call).and_then(|it| it.idempotency_key.clone());
                let has_known_key = key.is_some_and(|key| !self.keys.insert(key));
                let is_copy = !self.identities.insert(identity_of(call));
                let is_idempotent = call.operations().any(|it| it.verb == Verb::Idempotent);
                let is_absorbed = is_idempotent || makes_calls || answer != Answer::Expected;
                self.harmless += u64::from(has_known_key || is_copy && is_absorbed);
            }
            Answer::Status(500..) if makes_calls => self.abandoned += 1,
            Answer::Status(_) => {}
            Answer::Error | Answer::Mismatch => self.doubtful += 1,
        }
    }
}

/// Counts the effects that the services have had since `start`.
pub(super) fn tallies(run: &RunOutcome, start: Time) -> VecMap<Effect, Tally> {
    let (all, clients) = (&run.listing.exchanges, &run.listing.observations.clients);
    let counts = |it: &&Exchange| it.sent >= start && !clients.contains(&it.sender) && has_arrived(run, it);
    let senders: VecSet<u32> = all.iter().map(|it| it.sender).collect();
    let mut tallies = VecMap::<Effect, Tally>::new();
    for call in all.iter().filter(counts).filter(|it| it.is_http) {
        let Some(words) = name_of(call).filter(|it| !is_read(it)) else {
            continue;
        };
        tallies
            .get_or_default(Effect { class: Class::Message, words })
            .add_call(call, senders.contains(&call.receiver));
    }
    for transaction in transactions(all).iter().filter(|it| !it.is_undone()) {
        let Some(end) = Some(&all[transaction.end().exchanges[1]]).filter(counts) else { continue };
        for (effect, count) in transaction.calls.iter().filter_map(effect_of) {
            let tally = tallies.get_or_default(effect);
            if transaction.has_ended() {
                tally.confirmed.extend((count > 0).then_some((end.sent, count)));
            } else {
                tally.doubtful += u64::from(may_commit(transaction));
            }
        }
    }
    tallies
}

/// Returns whether a request can have reached its receiver.
pub(super) fn has_arrived(RunOutcome { listing, .. }: &RunOutcome, request: &Exchange) -> bool {
    let cut = listing.disturbed.filter(|_| listing.fault.as_ref().is_some_and(cuts_request));
    request.reply.is_some() || cut.is_none_or(|index| listing.exchanges[index].position != request.position)
}

/// Returns whether a fault has kept its request from arriving.
fn cuts_request(Outcome { fault, .. }: &Outcome) -> bool {
    matches!((&fault.what, &fault.when), (What::Disconnect(_) | What::Reject(_), When::On(on)) if on.pattern().is_some_and(|it| it.reply.is_none()))
}

/// Returns whether the last call of a transaction, which has no reply, can have committed it.
fn may_commit(transaction: &Transaction<'_>) -> bool {
    transaction.calls.len() == 1 || transaction.end().operations().any(|operation| operation.verb == Verb::Commit)
}

/// Returns the effect that a call to a database asks for, and the number of rows or items that its reply reports.
fn effect_of(call: &Call<'_>) -> Option<(Effect, u64)> {
    let rows = call.reply.iter().map(|it| if let Meaning::Written(rows) = it.meaning { rows } else { 0 }).sum();
    call.request.iter().find_map(|message| {
        let operation = message.operation()?;
        let words: Vec<&str> = operation.kind.split(' ').collect();
        if operation.verb == Verb::Other && ENQUEUING.contains(&&*words[0].to_ascii_uppercase()) {
            return Some((Effect { class: Class::Message, words: outline(message, 2) }, 1));
        }
        let table = operation.targets.last().filter(|_| operation.verb == Verb::Statement)?;
        let (class, verb) = match ["INSERT", "UPDATE", "DELETE"].map(|verb| words.contains(&verb)) {
            [true, false, _] => (Class::Insertion, "INSERT INTO"),
            [false, _, true] => (Class::Change, "DELETE FROM"),
            _ => (Class::Change, "UPDATE"),
        };
        Some((Effect { class, words: format!("{verb} {table}") }, rows))
    })
}
