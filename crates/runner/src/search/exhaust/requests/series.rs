//! The faults that depend on all occurrences of a request: at the end of a batch, in a long poll, and for a long time.

use std::time::Duration;

use super::distinct::{Moment, Request, Requests};
use super::disturbances::{DOWNTIME, Disturbance, LONG, Oracle, Place, SHORT, planned};
use super::shape::{Shape, ends_session, may_write, only_prepares};
use tumult_base::{OrderBy, Time, VecMap, VecSet};
use tumult_scenario::fault::What;

/// A pause ends a batch if it exceeds the longest pause divided by this number.
const PAUSE_DIVISOR: u32 = 4;
/// A batch of this length has a first, a middle and a last item.
const BATCH_LEN: usize = 3;
/// Number of occurrences from which a request fails repeatedly.
const OCCURRENCES_MIN: usize = 3;
/// The time after which TCP has acknowledged a request. If its receiver then loses power, no packet tells the sender.
const ACKNOWLEDGED: Duration = Duration::from_millis(250);

/// The occurrences of one request, in their order; at least one.
struct Series<'a> {
    requests: &'a Requests<'a>,
    all: Vec<&'a Request<'a>>,
    oracle: Oracle,
}

/// Returns the further places among the `chosen` requests.
pub(super) fn in_series<'a>(
    requests: &'a Requests<'a>,
    chosen: impl Iterator<Item = &'a Request<'a>>,
    oracle: Oracle,
) -> Vec<Place> {
    // A plain test without a deployment ends at its first error.
    if oracle == Oracle::Comparison {
        return vec![];
    }
    let mut by_shape = VecMap::<Shape, Vec<_>>::new();
    for request in chosen.filter(|it| it.is_sent && !only_prepares(it.exchange) && !ends_session(it.exchange)) {
        by_shape.get_or_default(request.shape.unanswered()).push(request);
    }
    let mut all: Vec<Series<'_>> = by_shape.into_values().map(|all| Series { requests, all, oracle }).collect();
    all.order_by(|series| series.all[0].index);
    let (mut places, mut stopped) = (vec![], VecSet::new());
    for series in all {
        if oracle.covers(requests.run, series.all[0].exchange.sender) {
            places.extend(series.end_of_batch().into_iter().chain(series.repetition()).chain(series.long_poll()));
        }
        places.extend(series.outages(&mut stopped));
    }
    places
}

impl Series<'_> {
    fn place(
        &self,
        request: &Request<'_>,
        words: &'static str,
        moment: Moment,
        what: What,
        lasts: Option<Duration>,
    ) -> Place {
        let fault = planned(self.requests.run, self.requests.condition(request, moment), what, lasts);
        Place::at(self.requests, request, vec![Disturbance { words, fault }])
    }

    /// Interrupts a batch of writes before its last item, and after it.
    fn end_of_batch(&self) -> Vec<Place> {
        let batch = first_batch(&self.all, |it| it.exchange.sent, self.requests.run.listing.ends_at);
        let [.., before, last] = batch else { return vec![] };
        if !may_write(last.exchange) || !before.is_answered || !last.is_answered {
            return vec![];
        }
        let sender = || self.requests.name(last.exchange.sender);
        let words = "the connection breaks at the end of a batch, before";
        let mut places = vec![self.place(last, words, Moment::Request, What::Disconnect(sender()), None)];
        if self.oracle.can_stop(self.requests.run, last.exchange.sender) {
            let words = "the sender is killed at the end of a batch, after";
            let later = [before, last].into_iter().filter(|it| !it.is_first);
            places.extend(later.map(|it| self.place(it, words, Moment::Reply, What::Kill(sender()), Some(DOWNTIME))));
        }
        places
    }

    /// Lets a call of a handler fail again and again. A background job would use up its attempts, which is no bug.
    fn repetition(&self) -> Option<Place> {
        let first = self.all[0];
        self.requests.caller(first).filter(|_| self.all.len() >= OCCURRENCES_MIN)?;
        let what = What::Disconnect(self.requests.name(first.exchange.sender));
        Some(self.place(first, "the connection breaks before each", Moment::Request, what, Some(self.outage())))
    }

    /// Returns the duration of a long fault. It leaves as much time again, for a backlog or an exponential backoff.
    fn outage(&self) -> Duration {
        let rest = self.requests.run.listing.ends_at.map(|end| end.saturating_since(self.all[0].exchange.sent));
        rest.map_or(LONG, |rest| LONG.min(Duration::from_millis((rest.as_millis() as u64 / 2).max(1))))
    }

    /// Cuts the power of a receiver that keeps its sender waiting.
    fn long_poll(&self) -> Option<Place> {
        let waits = |it: &&&Request<'_>| {
            it.is_answered
                && it.exchange.reply.as_ref().is_some_and(|reply| reply.sent > it.exchange.sent + ACKNOWLEDGED)
        };
        let (run, request) = (self.requests.run, self.all.iter().find(waits)?);
        self.oracle.can_stop(run, request.exchange.receiver).then(|| {
            let condition = self.requests.delayed_condition(request, Moment::Request, Some(ACKNOWLEDGED));
            let fault =
                planned(run, condition, What::PowerLoss(self.requests.name(request.exchange.receiver)), Some(DOWNTIME));
            Place::at(
                self.requests,
                request,
                vec![Disturbance { words: "the receiver loses power, and never answers", fault }],
            )
        })
    }

    /// Keeps each of the two machines down while work piles up, unless it is among the `stopped` ones.
    fn outages(&self, stopped: &mut VecSet<u32>) -> Vec<Place> {
        let (run, first) = (self.requests.run, self.all[0]);
        let lasts = Duration::from_secs(self.outage().as_secs());
        let moment = if first.is_answered { Moment::Reply } else { Moment::Request };
        [
            (first.exchange.sender, "the sender stays down after"),
            (first.exchange.receiver, "the receiver stays down after"),
        ]
        .into_iter()
        .filter(|(machine, _)| lasts > SHORT && self.oracle.can_stop(run, *machine) && stopped.insert(*machine))
        .map(|(machine, words)| self.place(first, words, moment, What::Kill(self.requests.name(machine)), Some(lasts)))
        .collect()
    }
}

/// Returns the first group of items in quick succession, if possible with [`BATCH_LEN`] of them. Items at a steady rate form
/// one group only if they stop well before the `end` of the faults, or if there is no such end.
fn first_batch<T>(all: &[T], time: impl Fn(&T) -> Time, end: Option<Time>) -> &[T] {
    let times: Vec<Time> = all.iter().map(&time).chain(end).collect();
    let longest = times.windows(2).map(|pair| pair[1].saturating_since(pair[0])).max().unwrap_or_default();
    let batches = all.chunk_by(|one, next| time(next).saturating_since(time(one)) <= longest / PAUSE_DIVISOR);
    batches
        .rev()
        .max_by_key(|batch| batch.len().min(BATCH_LEN))
        .filter(|batch| batch.len() > 1 || end.is_some())
        .unwrap_or(all)
}
