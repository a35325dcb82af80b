//! [`Attempts`]: the transactions that the disturbed request has ended, and those that repeat them.

use std::cell::LazyCell;

use tumult_base::message::{Meaning, Message, Operation, Verb};
use tumult_base::{Time, fixed_words, shortened, words};
use tumult_runner::search::census::DisturbedRun;
use tumult_scenario::requests::{Call, Exchange, Transaction, transactions};

use super::generated::masked;

/// Maximum number of characters of a write in a finding.
pub(super) const SHOWN: usize = 100;

/// The finished transactions between the machines of the disturbed request.
pub(super) struct Traffic<'a> {
    all: Vec<Transaction<'a>>,
    /// Those of the undisturbed run.
    usual: Vec<Transaction<'a>>,
}

/// Consecutive transactions of one connection, and their probable retries, which are consecutive too.
pub(super) struct Attempts<'a> {
    pub(super) first: Vec<&'a Transaction<'a>>,
    pub(super) second: Vec<&'a Transaction<'a>>,
    /// The first call since the fault on the connection of the retry.
    pub(super) restart: &'a Call<'a>,
    /// The number of such writes without and with the fault, if exactly one retry explains the difference.
    pub(super) counts: Option<[usize; 2]>,
    /// Whether it increments a counter whose value then names a key. A repetition only skips an ID.
    pub(super) takes_id: bool,
    /// Whether the client has got the reply to the first attempt, and repeats it only because a later request has failed.
    pub(super) is_acknowledged: bool,
}

type Pair<'a> = [&'a Transaction<'a>; 2];

impl<'a> Traffic<'a> {
    pub(super) fn of(run: &DisturbedRun<'a>) -> Self {
        let route = |exchange: &Exchange| (exchange.sender, exchange.receiver);
        let [all, usual] = [&run.listing.exchanges[..], run.usual].map(|exchanges| {
            let mut found = transactions(exchanges);
            found.retain(|transaction| {
                transaction.has_ended()
                    && route(&exchanges[transaction.end().exchanges[0]]) == route(&run.listing.exchanges[run.disturbed])
                    && may_write(transaction)
            });
            found
        });
        Self { all, usual }
    }

    pub(super) fn attempts(&self, run: &DisturbedRun<'_>) -> Vec<Attempts<'_>> {
        let exchanges = &run.listing.exchanges;
        let healed_at = run.listing.fault.as_ref().and_then(|fault| fault.healed_at).unwrap_or(Time::MAX);
        // A client that goes on with the connection has got the late reply. After that, a periodic write merely occurs
        // more often in a longer run, on any connection of its pool.
        let connection = exchanges[run.disturbed].connection;
        let has_reply = exchanges.iter().any(|it| it.connection == connection && it.sent >= healed_at);
        let may_be_retry = |later: &&Transaction<'_>| {
            let start = later.calls[0].exchanges[0];
            start > run.disturbed && !(has_reply && exchanges[start].sent >= healed_at)
        };
        // A loop that empties a queue makes as many calls as usual, although one of them is a retry.
        let control = LazyCell::new(run.without_request);
        let repeats_if_lost = |first: &Transaction<'_>| {
            let (operation, control) = (first.operations().find(|operation| is_work(operation)), control.as_ref());
            operation
                .zip(control)
                .is_some_and(|(it, control)| times_sent(it, &control.exchanges) > times_sent(it, run.usual))
        };
        let (mut later, mut pairs): (Vec<_>, Vec<Pair<'_>>) = (self.all.iter().filter(may_be_retry).collect(), vec![]);
        for first in self.all.iter().filter(|first| first.end().exchanges[1] == run.disturbed) {
            let mut alike: Vec<usize> = (0..later.len()).filter(|n| opening(later[*n]) == opening(first)).collect();
            alike.sort_by_cached_key(|n| differences(first, later[*n]));
            alike.dedup_by(|one, other| has_kinds_of(later[*one], later[*other]));
            let is_extra = |n: &usize| {
                let [usual, now] = self.count(|other| has_kinds_of(other, later[*n]));
                now > usual || run.has_failed || first.operations().eq(later[*n].operations()) && repeats_if_lost(first)
            };
            if let Some(n) = alike.into_iter().find(is_extra) {
                pairs.push([first, later.remove(n)]);
            }
        }
        let follows = |[_, one]: &Pair<'_>, [_, next]: &Pair<'_>| {
            one.connection == next.connection && one.end().number + 1 == next.calls[0].number
        };
        pairs.chunk_by(follows).map(|group| self.joined(run, group, &pairs)).collect()
    }

    /// Joins a `group` of all `pairs`.
    fn joined<'s>(&'s self, run: &DisturbedRun<'_>, group: &[Pair<'s>], pairs: &[Pair<'s>]) -> Attempts<'s> {
        let [_, retry] = group[group.len() - 1];
        let of_connection = self.all.iter().filter(|other| other.connection == retry.connection);
        let mut calls = of_connection.flat_map(|other| &other.calls).filter(|call| call.exchanges[0] > run.disturbed);
        let counts_by = |is_like: fn(&Transaction<'_>, &Transaction<'_>) -> bool| {
            let [usual, now] = self.count(|other| is_like(other, retry));
            let retries = pairs.iter().filter(|[_, other]| is_like(other, retry)).count();
            (usual > 0 && now == usual + retries).then_some([usual, now])
        };
        Attempts {
            first: group.iter().map(|[first, _]| *first).collect(),
            second: group.iter().map(|[_, second]| *second).collect(),
            restart: calls.next().expect("the retry has a call"),
            counts: counts_by(|one, other| one.operations().eq(other.operations()))
                .or_else(|| counts_by(has_kinds_of))
                .or_else(|| counts_by(|one, other| opening(one) == opening(other))),
            takes_id: group.len() == 1
                && takes_id(retry, &self.all)
                && self.usual.iter().any(|it| it.operations().eq(retry.operations()) && takes_id(it, &self.usual)),
            is_acknowledged: false,
        }
    }

    /// Counts some transactions without and with the fault.
    fn count(&self, is_counted: impl Fn(&Transaction<'_>) -> bool) -> [usize; 2] {
        [&self.usual, &self.all].map(|all| all.iter().filter(|transaction| is_counted(transaction)).count())
    }
}

impl Attempts<'_> {
    /// Returns the operations of the first attempt that have most probably changed a `collection`.
    pub(super) fn write(&self, collection: &str) -> String {
        let rank = |(call, message): &(&Call<'_>, &Message)| {
            let operation = message.operation()?;
            let is_target = operation.targets.iter().any(|target| target.eq_ignore_ascii_case(collection));
            Some((call.has_written(), is_target, !operation.targets.is_empty(), is_work(operation)))
        };
        let calls = self.first.iter().flat_map(|transaction| &transaction.calls);
        let all = calls.flat_map(|call| call.request.iter().map(move |message| (call, *message)));
        let best = all.clone().filter_map(|one| rank(&one)).max();
        let mut texts: Vec<&str> = all.filter(|one| rank(one) == best).map(|(_, message)| &*message.text).collect();
        texts.dedup();
        shortened(&texts.join("; "), SHOWN)
    }

    /// Returns whether `others` begin their writes as the first attempt does, apart from generated values.
    pub(super) fn is_first_among<'a>(&self, others: impl Iterator<Item = &'a Transaction<'a>>) -> bool {
        let is_candidate = |other: &&Transaction<'_>| self.first.iter().any(|first| opening(first) == opening(other));
        let others: Vec<String> = others.filter(is_candidate).map(|other| masked(&first_write(other))).collect();
        self.first.iter().all(|first| others.contains(&masked(&first_write(first))))
    }

    pub(super) fn differ_only_in_numbers(&self) -> bool {
        let mut pairs = self.first.iter().zip(&self.second);
        pairs.all(|(first, second)| fixed_words(&first_write(first)).eq(fixed_words(&first_write(second))))
    }
}

pub(super) fn times_sent(operation: &Operation, all: &[Exchange]) -> usize {
    all.iter().flat_map(Exchange::operations).filter(|other| *other == operation).count()
}

/// Returns whether a repetition can matter. One query can contain a whole transaction after its `BEGIN`.
pub(super) fn may_write(transaction: &Transaction<'_>) -> bool {
    transaction.operations().any(|operation| !matches!(operation.verb, Verb::Idempotent | Verb::Ping))
}

/// Returns whether an operation does more than control its transaction.
const fn is_work(operation: &Operation) -> bool {
    matches!(operation.verb, Verb::Statement | Verb::Procedure | Verb::Other)
}

/// Returns the kind of a transaction's first work. A retry can continue otherwise, as it sees the first attempt.
fn opening<'a>(transaction: &Transaction<'a>) -> Option<&'a str> {
    Some(&transaction.operations().min_by_key(|operation| !is_work(operation))?.kind)
}

pub(super) fn has_kinds_of(one: &Transaction<'_>, other: &Transaction<'_>) -> bool {
    one.operations().map(|operation| &operation.kind).eq(other.operations().map(|operation| &operation.kind))
}

/// Returns the text of the first call that has changed rows, or else of all. Later writes can contain its generated IDs.
fn first_write(transaction: &Transaction<'_>) -> String {
    let first = transaction.calls.iter().find(|call| call.has_written());
    text(first.map_or(&transaction.calls[..], std::slice::from_ref))
}

pub(super) fn text(calls: &[Call<'_>]) -> String {
    let parts = calls.iter().flat_map(Call::operations).flat_map(|operation| &operation.parts);
    parts.map(String::as_str).collect::<Vec<_>>().join(" ")
}

/// Returns for each word of `first` whether `other` has another one. The least result belongs to the most similar.
fn differences(first: &Transaction<'_>, other: &Transaction<'_>) -> Vec<bool> {
    let (ours, theirs) = (text(&first.calls), text(&other.calls));
    words(&ours).zip(words(&theirs)).map(|(our, their)| ours[our] != theirs[their]).collect()
}

fn takes_id(increment: &Transaction<'_>, all: &[Transaction<'_>]) -> bool {
    let of_connection = all.iter().filter(|other| other.connection == increment.connection);
    of_connection.flat_map(|other| &other.calls).any(|later| uses_id(later, increment.end()))
}

/// Returns whether one of the next calls to Redis has the result of an `increment` in the name of another key.
fn uses_id(later: &Call<'_>, increment: &Call<'_>) -> bool {
    let is_next = (increment.number + 1..=increment.number + 2).contains(&later.number);
    let parts = [increment, later].map(|call| call.operations().next().map_or(&[][..], |operation| &operation.parts));
    let ([[name, counter, ..], [_, key, ..]], [Message { meaning: Meaning::Integer(id), .. }]) =
        (parts, &increment.reply[..])
    else {
        return false;
    };
    let has_id = key.split(|c: char| !c.is_alphanumeric()).any(|word| word.parse() == Ok(*id));
    is_next && name.to_ascii_uppercase().starts_with("INCR") && key != counter && has_id
}
