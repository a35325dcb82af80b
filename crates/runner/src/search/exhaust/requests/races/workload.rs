//! [`Workload`]: the work of an undisturbed run, and the pairs in it that can race.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use super::super::shape::{has_synced, may_write};
use super::footprint::{Footprint, touches_data};
use super::units::{self, Origin, Unit, kind_of_call, words_of};
use tumult_base::message::Verb;
use tumult_base::{OrderBy, VecMap, VecSet, is_value, words};
use tumult_kernel::net::tcp::{Access, AccessKind};
use tumult_scenario::fault::Rival;
use tumult_scenario::races::{Hold, Turn};
use tumult_scenario::requests::{Exchange, Pattern, http};
use tumult_scenario::sim::RunOutcome;

/// Number of the equal calls of one unit at which it is held.
const REPETITIONS_MAX: usize = 3;
/// A client cannot guess a value of this length.
const SECRET_LEN: usize = 8;

pub(super) struct Workload<'a> {
    pub(super) run: &'a RunOutcome,
    pub(super) units: Vec<Unit>,
    pub(super) kinds: Vec<Kind>,
}

/// The units that differ only in their values.
#[derive(Default)]
pub(super) struct Kind {
    /// Their indexes; at least one.
    pub(super) units: Vec<usize>,
    pub(super) footprint: Footprint,
    /// The words of their request.
    pub(super) request: Option<String>,
    /// Whether that request is a `GET` that at most fills a cache.
    pub(super) only_reads: bool,
}

impl<'a> Workload<'a> {
    pub(super) fn of(run: &'a RunOutcome) -> Self {
        let (all, units) = (&run.listing.exchanges, units::of(run));
        let mut kinds = VecMap::<_, Kind>::new();
        for (index, unit) in units.iter().enumerate() {
            let footprint = Footprint::of(&unit.calls, &run.listing);
            let is_request = matches!(unit.origin, Origin::Request | Origin::CrowdedRequest);
            let request = is_request.then(|| words_of(&all[unit.start]));
            let calls = unit.calls.iter().map(|call| &all[*call]).filter(|call| touches_data(call));
            let calls: VecSet<String> = calls.map(kind_of_call).collect();
            let owner = (!is_request).then_some((unit.origin, unit.process));
            let kind = kinds.get_or_default((owner, request.clone(), calls, footprint.written.clone()));
            kind.only_reads = http::is_safe(&all[unit.start].bytes) && !footprint.changes_tables;
            kind.request = request;
            kind.footprint.extend(&footprint);
            kind.units.push(index);
        }
        let mut kinds: Vec<Kind> = kinds.into_values().collect();
        kinds.order_by(|kind| (kind.only_reads || kind.footprint.written.is_empty(), kind.units[0]));
        Self { run, units, kinds }
    }

    pub(super) fn exchange(&self, index: usize) -> &'a Exchange {
        &self.run.listing.exchanges[index]
    }

    pub(super) fn kind_of(&self, unit: &Unit) -> &Kind {
        let index = self.units.partition_point(|other| other.start < unit.start);
        self.kinds.iter().find(|kind| kind.units.binary_search(&index).is_ok()).expect("each unit has a kind")
    }

    pub(super) fn units_of<'w>(&'w self, kind: &'w Kind) -> impl Iterator<Item = &'w Unit> {
        kind.units.iter().map(|unit| &self.units[*unit])
    }

    /// Returns whether a fault can wait for each call of a unit.
    pub(super) fn is_in_period(&self, unit: &Unit) -> bool {
        let ends = [unit.start].into_iter().chain(unit.calls.last().copied());
        ends.map(|index| self.exchange(index).position).all(|position| self.run.listing.period.contains(&position))
    }

    /// Returns the first unit of a kind that the search can hold, if possible at each of its calls.
    pub(super) fn held<'w>(&'w self, kind: &'w Kind) -> Option<&'w Unit> {
        let units = self.units_of(kind).filter(|unit| match unit.origin {
            Origin::Request | Origin::Background => self.is_in_period(unit),
            Origin::Start => !kind.footprint.written.is_empty(),
            Origin::CrowdedRequest => false,
        });
        units.min_by_key(|unit| unit.calls.last().is_some_and(|last| self.follows_write_of_client(unit, *last)))
    }

    /// Returns whether a client has written between the start of some background work and one of its calls. The serial orders
    /// stop the clients at that start, so they would lack the write.
    fn follows_write_of_client(&self, unit: &Unit, call: usize) -> bool {
        let is_between = |turn: &Turn| (unit.start + 1..=call).contains(&turn.exchanges);
        let mut turns = self.run.listing.races.turns.iter();
        unit.origin == Origin::Background
            && turns.any(|(request, turn)| is_between(turn) && !http::is_safe(&self.exchange(*request).bytes))
    }

    /// Returns all units that the search holds: also the last request of each kind before a limit refuses the next.
    pub(super) fn all_held(&self) -> impl Iterator<Item = &Unit> {
        self.kinds.iter().flat_map(move |kind| {
            let alike =
                self.kinds.iter().filter(|other| other.request == kind.request).flat_map(|it| self.units_of(it));
            let first = self.held(kind);
            let later = |unit: &&Unit| first.is_some_and(|first| unit.start > first.start);
            let refusal = alike.filter(later).filter(|unit| self.is_refused(unit)).map(|unit| unit.start).min();
            let last = self.units_of(kind).filter(later).take_while(|unit| Some(unit.start) < refusal).last();
            first.into_iter().chain(last.filter(|unit| unit.origin == Origin::Request && self.is_in_period(unit)))
        })
    }

    fn is_refused(&self, unit: &Unit) -> bool {
        self.exchange(unit.start).reply.as_ref().and_then(|reply| http::status(&reply.bytes)) >= Some(400)
    }

    /// Returns whether a `held` request succeeds, and a later write that may conflict with it is refused.
    pub(super) fn precedes_refusal(&self, held: &Unit, later: &Unit) -> bool {
        (held.origin == Origin::Request && !self.kind_of(held).only_reads && !self.is_refused(held))
            && (later.start > held.start && !self.kind_of(later).only_reads && self.is_refused(later))
    }

    /// Returns whether a unit calls no server.
    pub(super) fn stays_local(&self, unit: &Unit) -> bool {
        unit.calls.iter().all(|call| self.exchange(*call).access.is_some())
    }

    /// Returns the rivals of a unit. Each other request comes with its unit.
    pub(super) fn rivals(&self, held: &Unit) -> Vec<(Rival, Option<&Unit>)> {
        if held.origin == Origin::Start {
            return vec![(Rival::Instance, None)];
        }
        let own = self.kind_of(held);
        let related = self.kinds.iter().filter(|kind| kind.footprint.conflicts_with(&own.footprint));
        let mut sent = VecSet::from([&self.exchange(held.start).bytes]);
        let others =
            related.filter(|kind| !(kind.only_reads && own.only_reads)).filter_map(|it| self.partner(held, it));
        let others = others.filter(|other| sent.insert(&self.exchange(other.start).bytes));
        // A request without calls can still change the memory of its service.
        let writes = !own.footprint.written.is_empty() || !own.only_reads && self.stays_local(held);
        let copy = (held.origin == Origin::Request && writes).then_some((Rival::Copy, None));
        let background = self.next_background(held).map(|_| (Rival::Background, None));
        copy.into_iter().chain(others.map(|other| (self.as_rival(other), Some(other)))).chain(background).collect()
    }

    /// Returns the request of a kind that most likely concerns the same rows as `held`, and has not yet taken effect.
    pub(super) fn partner<'w>(&'w self, held: &Unit, kind: &'w Kind) -> Option<&'w Unit> {
        kind.request.as_ref()?;
        let named = if held.origin == Origin::Background { &held.calls[..] } else { &[held.start] };
        let ours: VecSet<&str> = named.iter().flat_map(|index| values(self.exchange(*index))).collect();
        let shared = |other: &Unit| values(self.exchange(other.start)).intersection(&ours).count();
        let others = self.units_of(kind).filter(|it| it.start != held.start && self.counts(it));
        let mut others: Vec<(usize, &Unit)> = others.map(|other| (shared(other), other)).collect();
        others
            .order_by(|(shared, other)| (Reverse(*shared), other.start < held.start, other.start.abs_diff(held.start)));
        others.into_iter().map(|(_, other)| other).find(|other| !self.needs_later_reply(other, held))
    }

    /// Returns whether two units begin with requests of the same client, or that have a long value in common.
    pub(super) fn share_values(&self, one: &Unit, other: &Unit) -> bool {
        let [one, other] = [one, other].map(|unit| self.exchange(unit.start));
        one.sender == other.sender || values(one).intersection(&values(other)).any(|value| value.len() >= SECRET_LEN)
    }

    /// Returns whether a request contains an ID or a token that its client learns only after `held` has begun.
    fn needs_later_reply(&self, request: &Unit, held: &Unit) -> bool {
        let text = String::from_utf8_lossy(&self.exchange(request.start).bytes);
        let mut secrets = words(&text).map(|word| &text[word]).filter(|it| is_value(it) && it.len() >= SECRET_LEN);
        secrets.any(|secret| {
            let has = |bytes: &[u8]| String::from_utf8_lossy(bytes).contains(secret);
            let mut earlier = self.run.listing.races.turns.range(..request.start).map(|(n, _)| (*n, self.exchange(*n)));
            let first = earlier.find(|(_, it)| has(&it.bytes) || it.reply.iter().any(|reply| has(&reply.bytes)));
            first.is_some_and(|(index, first)| index >= held.start && !has(&first.bytes))
        })
    }

    /// Returns whether a request counts for the number of a [`Rival`].
    fn counts(&self, unit: &Unit) -> bool {
        let request = self.exchange(unit.start);
        !request.bytes.is_empty() && request.position >= self.run.listing.period.start
    }

    /// Returns the requests with these words, as a [`Rival`] counts them.
    pub(super) fn requests_with(&self, words: &str) -> impl Iterator<Item = &Unit> + use<'_, 'a> {
        let (pattern, all) = (Pattern { request: words.into(), ..Pattern::default() }, &self.run.listing.exchanges);
        self.units.iter().filter(move |unit| self.counts(unit) && pattern.matches(&all[unit.start], all))
    }

    fn as_rival(&self, request: &Unit) -> Rival {
        let words = words_of(self.exchange(request.start));
        let nth = self.requests_with(&words).take_while(|other| other.start <= request.start).count();
        Rival::Request(words, nth as u64)
    }

    /// Returns the background work that writes anything, and conflicts with `footprint`.
    pub(super) fn background_for<'w>(&'w self, footprint: &'w Footprint) -> impl Iterator<Item = &'w Unit> {
        let writers = self.kinds.iter().filter(|kind| kind.request.is_none() && !kind.footprint.written.is_empty());
        let all = writers.flat_map(|kind| self.units_of(kind)).filter(|unit| unit.origin == Origin::Background);
        // A worker that waits for a queue has named it in an earlier unit.
        let related = self.kinds.iter().filter(|it| it.request.is_none() && it.footprint.conflicts_with(footprint));
        let related = related.map(|kind| &self.units[kind.units[0]]).filter(|it| it.origin == Origin::Background);
        let workers: VecSet<u32> = related.map(|unit| unit.process).collect();
        all.filter(move |unit| workers.contains(&unit.process))
    }

    /// Returns the first such work that could run while a unit is held. A worker that is held does nothing else, but an
    /// idle one can take its job.
    pub(super) fn next_background(&self, held: &Unit) -> Option<&Unit> {
        let own = self.kind_of(held);
        let is_next = |unit: &&Unit| unit.ended > held.begun;
        if held.origin != Origin::Background {
            return self.background_for(&own.footprint).filter(is_next).min_by_key(|unit| unit.start);
        }
        let is_of_other = |unit: &&Unit| (unit.process, unit.pid) != (held.process, held.pid);
        let others = self.units.iter().filter(|unit| unit.origin == Origin::Background).filter(is_of_other);
        others.filter(is_next).find(|other| self.kind_of(other).footprint.conflicts_with(&own.footprint))
    }

    /// Returns the places at which a unit is held. Most races lie just before its last write, so the last comes first.
    pub(super) fn holds(&self, held: &Unit) -> Vec<(usize, Hold)> {
        let (mut holds, mut seen) = (vec![], BTreeMap::<String, usize>::new());
        let calls = || held.calls.iter().copied().filter(|call| self.is_worth_a_hold(*call));
        for (index, call) in calls().map(|index| (index, self.exchange(index))) {
            if *seen.entry(kind_of_call(call)).and_modify(|count| *count += 1).or_insert(1) > REPETITIONS_MAX {
                continue;
            }
            let has_statement = call.operations().any(|it| matches!(it.verb, Verb::Statement | Verb::Begin(_)));
            holds.extend((has_statement && has_synced(call, &self.run.listing)).then_some((index, Hold::Commit)));
            holds.extend((index != held.start).then_some((index, Hold::Request)));
        }
        holds.retain(|(call, _)| !self.follows_write_of_client(held, *call));
        holds.reverse();
        // A race without a wait for a lock is easier to understand.
        holds.order_by(|(call, _)| self.exchange(*call).operations().any(|it| it.verb == Verb::Commit));
        if held.origin == Origin::Start {
            // Until its first write, a start has only seen that the work is still to be done.
            let first_write = calls().find(|call| *call != held.start && may_write(self.exchange(*call)));
            holds.order_by(|(call, _)| (Some(*call) != first_write, !may_write(self.exchange(*call))));
        }
        // A handler can change its own memory after its last call.
        let has_reply = |call: &usize| self.exchange(*call).reply.is_some() && self.exchange(*call).access.is_none();
        if held.origin == Origin::Request {
            holds.extend(calls().rfind(has_reply).map(|call| (call, Hold::Reply)));
            holds.push((held.start, Hold::Request));
        }
        holds
    }

    /// Returns whether the moment of a call can matter. Each write to `SQLite` has its own places, so its reads need none.
    fn is_worth_a_hold(&self, call: usize) -> bool {
        let is_ever_written = || {
            let footprint = Footprint::of(&[call], &self.run.listing);
            self.kinds.iter().any(|kind| kind.footprint.conflicts_with(&footprint))
        };
        match &self.exchange(call).access {
            Some(Access { kind: AccessKind::Read, is_of_database, .. }) => !is_of_database && is_ever_written(),
            _ => touches_data(self.exchange(call)),
        }
    }
}

fn values(exchange: &Exchange) -> VecSet<&str> {
    let all = exchange.request.iter().flat_map(|it| words(&it.text).map(|word| &it.text[word]));
    all.filter(|word| is_value(word)).collect()
}
