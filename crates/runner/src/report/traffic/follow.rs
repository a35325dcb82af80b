//! Finds the messages of each request of a client.
//!
//! The *direct* ones are on its connection, or are sent by its server before the reply. Later ones are found by the values
//! that only this request has there. A long ID counts in any message. A number counts only in a field that carries the
//! numbers of the other requests too, since 64 is also a length, or the ID of another job.

use std::collections::BTreeMap;
use std::time::Duration;

use super::message::{KIND_WORDS, Message, fixed_words, is_value, words};
use super::steps::Step;
use super::{REACTION_MAX, Traffic};
use tumult_base::{VecMap, VecSet};
use tumult_runtime::runtime::requests::Requests;

/// A value of this length, with a letter, does not occur twice by chance.
const LONG_ID: usize = 12;
/// A field needs the values of this many requests to count as theirs.
const MATCHES_MIN: usize = 3;

/// A place in messages: their kind, the word before the value, and the number of values in between.
type Field<'a> = (Vec<&'a str>, &'a str, usize);
/// The indexes of the messages that have each value in a field.
type Occurrences<'a> = BTreeMap<&'a str, Vec<usize>>;

/// The messages of one request, by their indexes, and the values that connect them.
#[derive(Clone, Debug, Default)]
pub(super) struct Path<'a> {
    pub(super) messages: VecSet<usize>,
    pub(super) values: Vec<&'a str>,
}

/// The reason for which a message was sent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Owner {
    /// It is a direct message of the request with this index.
    Request(usize),
    /// A probe, or the check of a request.
    Check,
    Unknown,
}

/// A value in a direct message that no other request has in that field.
#[derive(Debug)]
struct Id<'a> {
    value: &'a str,
    request: usize,
    /// The direct messages that have it; at least one.
    messages: Vec<usize>,
}

impl Traffic<'_> {
    /// Returns the path of each request.
    pub(super) fn paths(&self, requests: &Requests, steps: &[Step<'_>]) -> Vec<Path<'_>> {
        let owners = self.owners(requests, steps);
        let mut paths = self.notable_direct_messages(requests, &owners);
        let direct = self.fields(&|n| matches!(owners[n], Owner::Request(_)));
        let sources: Vec<Vec<Id<'_>>> =
            direct.values().map(|field| ids(field, &owners)).filter(|it| !it.is_empty()).collect();
        let mut by_value: BTreeMap<&str, Vec<(usize, &Id<'_>)>> = BTreeMap::new();
        for (source, ids) in sources.iter().enumerate() {
            for id in ids {
                by_value.entry(id.value).or_default().push((source, id));
            }
        }
        for field in self.fields(&|n| owners[n] == Owner::Unknown).values() {
            let equal = field.keys().filter_map(|value| by_value.get(value)).flatten();
            let matches: Vec<_> = equal.copied().filter(|(_, id)| !later(field, id).is_empty()).collect();
            let best = self.source_of(field, &matches);
            for (_, id) in matches.iter().filter(|(source, id)| Some(*source) == best || is_long(id.value)) {
                paths[id.request].messages.extend(later(field, id).iter().copied());
                paths[id.request].values.push(id.value);
            }
        }
        // A value that others have passed on matters also in a request that has not come so far.
        let travels =
            |ids: &&Vec<Id<'_>>| ids.iter().filter(|id| paths[id.request].values.contains(&id.value)).count() > 1;
        for id in sources.iter().filter(travels).flatten().collect::<Vec<_>>() {
            paths[id.request].messages.extend(id.messages.iter().copied());
            paths[id.request].values.push(id.value);
        }
        paths
    }

    /// Returns the direct messages that matter even without a value that travels on: those of the client, errors, losses, and
    /// the requests of its server that are rare, as for a new connection, or usually have its number.
    fn notable_direct_messages(&self, requests: &Requests, owners: &[Owner]) -> Vec<Path<'_>> {
        let direct = || {
            let all = self.messages.iter().zip(owners).enumerate();
            all.filter_map(
                |(n, (message, owner))| if let Owner::Request(it) = owner { Some((n, message, *it)) } else { None },
            )
        };
        let mut counts: BTreeMap<&str, usize> = BTreeMap::new();
        direct().for_each(|(_, message, _)| *counts.entry(&message.kind).or_default() += 1);
        let mut numbered: BTreeMap<&str, usize> = BTreeMap::new();
        for (_, message, request) in direct() {
            *numbered.entry(&message.kind).or_default() +=
                usize::from(message.has_number(requests.all[request].number));
        }
        let mut paths = vec![Path::default(); requests.all.len()];
        for (n, message, request) in direct() {
            let is_rare = 4 * counts[&*message.kind] < paths.len();
            let is_telling = message.is_request() && (is_rare || 2 * numbered[&*message.kind] > counts[&*message.kind]);
            if message.involves(requests.client) || message.error().is_some() || message.is_lost() || is_telling {
                paths[request].messages.insert(n);
            }
        }
        paths
    }

    /// Returns the owner of each message.
    fn owners(&self, requests: &Requests, steps: &[Step<'_>]) -> Vec<Owner> {
        let connections = self.connections_of(requests);
        let mut owners: Vec<Owner> = vec![];
        let cause = |step: &Step<'_>| Some((step.request, steps[step.origin.parent?].request));
        let causes: BTreeMap<usize, usize> = steps.iter().rev().filter_map(cause).collect();
        for (n, message) in self.messages.iter().enumerate() {
            let owner = if let Some(request) = message.connection().and_then(|it| connections.get(&it)) {
                Owner::Request(*request)
            } else if message.link.is_none() {
                if self.is_log_of_check(n, &owners) { Owner::Check } else { Owner::Unknown }
            } else if !message.is_request() {
                message.request().map_or(Owner::Unknown, |request| owners[request])
            } else if self.run.executables.launched.contains(&message.from) {
                causes.get(&n).and_then(|cause| owners.get(*cause)).copied().unwrap_or(Owner::Unknown)
            } else {
                Owner::Check
            };
            owners.push(owner);
        }
        owners
    }

    /// Returns whether a line of output directly follows a message of its machine that belongs to a check.
    fn is_log_of_check(&self, line: usize, owners: &[Owner]) -> bool {
        let Message { at, from, .. } = self.messages[line];
        let mut recent =
            self.messages[..line].iter().zip(owners).rev().take_while(|(it, _)| at <= it.at + REACTION_MAX);
        recent.find(|(it, _)| it.involves(from)).is_some_and(|(_, owner)| *owner == Owner::Check)
    }

    /// Returns the index of the request for each connection: those that carry its number, or else the first one in its time.
    pub(super) fn connections_of(&self, requests: &Requests) -> BTreeMap<u64, usize> {
        let sent: Vec<&Message> =
            self.messages.iter().filter(|it| it.from == requests.client && it.is_request()).collect();
        let mut all = BTreeMap::new();
        for (n, request) in requests.all.iter().enumerate() {
            let within =
                sent[sent.partition_point(|it| it.at < request.begun)..].iter().take_while(|it| it.at <= request.ended);
            let mut own: Vec<u64> =
                within.clone().filter(|it| it.has_number(request.number)).filter_map(|it| it.connection()).collect();
            if own.is_empty() {
                own.extend(within.filter_map(|it| it.connection()).find(|it| !all.contains_key(it)));
            }
            all.extend(own.into_iter().map(|connection| (connection, n)));
        }
        all
    }

    /// Returns the fields of the messages that `is_included` accepts by their index.
    fn fields(&self, is_included: &dyn Fn(usize) -> bool) -> BTreeMap<Field<'_>, Occurrences<'_>> {
        let mut all: BTreeMap<Field<'_>, Occurrences<'_>> = BTreeMap::new();
        let included = self.messages.iter().enumerate().filter(|(n, _)| is_included(*n));
        for (n, message, part) in included.flat_map(|(n, it)| it.texts().map(move |part| (n, it, part))) {
            // A client can send unrelated requests together.
            let kind =
                if message.is_request() { fixed_words(part).take(KIND_WORDS).collect() } else { vec![&*message.kind] };
            let (mut name, mut position) = ("", 0);
            for word in words(part).map(|word| &part[word]) {
                if is_value(word) {
                    all.entry((kind.clone(), name, position)).or_default().entry(word).or_default().push(n);
                    position += 1;
                } else {
                    (name, position) = (word, 0);
                }
            }
        }
        all
    }

    /// Returns the source whose `matches` explain most values of a field, and do so soonest, if they explain half of them.
    fn source_of(&self, field: &Occurrences<'_>, matches: &[(usize, &Id<'_>)]) -> Option<usize> {
        let mut sources: VecMap<usize, (usize, Duration)> = VecMap::new();
        for (source, id) in matches {
            let (count, delay) = sources.get_or_default(*source);
            *count += 1;
            *delay += self.messages[later(field, id)[0]].at - self.messages[id.messages[0]].at;
        }
        let frequent = sources.into_iter().filter(|(_, (count, _))| *count >= MATCHES_MIN.max(field.len() / 2));
        frequent.min_by_key(|(_, (count, delay))| (field.len() - count, *delay)).map(|(source, _)| source)
    }
}

/// Returns the IDs in a field of direct messages; none if few requests have one, or many share their values.
fn ids<'a>(field: &Occurrences<'a>, owners: &[Owner]) -> Vec<Id<'a>> {
    let (mut ids, mut shared) = (vec![], 0);
    for (value, messages) in field {
        match owners[messages[0]] {
            owner @ Owner::Request(request) if messages.iter().all(|n| owners[*n] == owner) => {
                ids.push(Id { value, request, messages: messages.clone() });
            }
            _ => shared += messages.len(),
        }
    }
    let requests: VecSet<usize> = ids.iter().map(|id| id.request).collect();
    if 2 * shared > ids.len() || requests.len() < MATCHES_MIN { vec![] } else { ids }
}

/// Returns the messages that have an ID in a field, after its direct message.
fn later<'f>(field: &'f Occurrences<'_>, id: &Id<'_>) -> &'f [usize] {
    field.get(id.value).map_or(&[], |all| &all[all.partition_point(|n| *n < id.messages[0])..])
}

fn is_long(value: &str) -> bool {
    value.len() >= LONG_ID && value.contains(char::is_alphabetic) && !value.contains(':')
}
