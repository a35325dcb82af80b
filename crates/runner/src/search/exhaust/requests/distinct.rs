//! [`Requests`]: finds the distinct requests of a run, and for each the condition that recognizes it in other runs.

use std::ops::Range;
use std::time::Duration;

use super::shape::{Shape, WORDS, WORDS_OF_STATEMENT, completed_write, main_message, outline, result};
use tumult_base::message::{Meaning, Message};
use tumult_base::{OrderBy, VecSet, counted, shortened};
use tumult_scenario::fault::{Condition, ConditionInternals as _};
use tumult_scenario::requests::{Exchange, Pattern, describe_access, transactions};
use tumult_scenario::sim::RunOutcome;

/// The moment of a fault, at which a message is on its way.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Moment {
    Request,
    Reply,
}

/// A request that is sent or answered in the period in which faults can occur.
pub(super) struct Request<'a> {
    /// Its index among all of the run.
    pub(super) index: usize,
    pub(super) exchange: &'a Exchange,
    pub(super) shape: Shape,
    /// Whether it is sent in that period, and whether it is answered in it.
    pub(super) is_sent: bool,
    pub(super) is_answered: bool,
    /// Whether it is the first one of its shape.
    pub(super) is_first: bool,
    /// The data and the result of the write that it completes, if it does.
    pub(super) write: Option<VecSet<String>>,
}

/// The requests of that period.
pub(super) struct Requests<'a> {
    pub(super) run: &'a RunOutcome,
    pub(super) all: Vec<Request<'a>>,
    /// Whether the period is the startup.
    pub(super) is_of_startup: bool,
    period: &'a Range<u64>,
}

impl<'a> Requests<'a> {
    pub(super) fn of(run: &'a RunOutcome) -> Self {
        Self::within(run, &run.listing.period)
    }

    /// Returns those of the whole run, also outside the period.
    pub(super) fn of_whole(run: &'a RunOutcome) -> Self {
        Self::within(run, &(0..u64::MAX))
    }

    /// Returns the requests of the startup. Only those of a server that a search can interrupt, before it is ready, can be the
    /// first of their shape.
    pub(super) fn of_startup(run: &'a RunOutcome) -> Self {
        let mut requests = Self { is_of_startup: true, ..Self::within(run, &run.listing.startup) };
        for request in &mut requests.all {
            request.is_first &= is_starting(run, request.exchange);
        }
        requests
    }

    fn within(run: &'a RunOutcome, period: &'a Range<u64>) -> Self {
        let (exchanges, mut known) = (&run.listing.exchanges, VecSet::new());
        let mut ended = vec![vec![]; exchanges.len()];
        for transaction in transactions(exchanges).iter().filter(|it| it.has_ended()) {
            ended[transaction.end().exchanges[1]].extend(transaction.operations());
        }
        let request = |(index, exchange): (usize, &'a Exchange)| {
            let is_sent = period.contains(&exchange.position);
            let is_answered = exchange.reply.as_ref().is_some_and(|it| period.contains(&it.position));
            let shape =
                (is_sent || is_answered).then(|| Shape::of(exchange, exchanges, &ended[index], period.start))?;
            // A request that reaches beyond the period lacks one of its two moments.
            let is_first = known.insert((shape.clone(), is_sent, is_answered));
            let write = completed_write(exchange, &run.listing, &ended[index]);
            Some(Request { index, exchange, shape, is_sent, is_answered, is_first, write })
        };
        Self { run, all: exchanges.iter().enumerate().filter_map(request).collect(), is_of_startup: false, period }
    }

    pub(super) fn name(&self, process: u32) -> String {
        self.run.process_names[process as usize].clone()
    }

    /// Returns the condition that becomes true at this moment of a request.
    pub(super) fn condition(&self, request: &Request<'_>, moment: Moment) -> Condition<String> {
        self.delayed_condition(request, moment, None)
    }

    /// The same for the time `delay` after that moment.
    pub(super) fn delayed_condition(
        &self,
        request: &Request<'_>,
        moment: Moment,
        delay: Option<Duration>,
    ) -> Condition<String> {
        let pattern = Pattern { is_of_startup: self.is_of_startup, delay, ..self.pattern(request, moment) };
        let counted = Some(self.period.start)..=pattern.position(request.exchange);
        let until = self.all.iter().filter(|it| counted.contains(&pattern.position(it.exchange)));
        let nth = until.filter(|it| self.matches(&pattern, request, it)).count();
        Condition::of(pattern.to_string(), self.name(request.exchange.sender), nth as u64)
    }

    /// Returns the index of the request at which such a condition becomes true.
    pub(super) fn find(&self, condition: &Condition<String>) -> Option<usize> {
        let (pattern, exchanges) = (condition.pattern()?, &self.run.listing.exchanges);
        let is = |name: Option<&String>, process: u32| name.is_none_or(|name| *name == self.name(process));
        let counts = |Request { exchange, .. }: &&Request<'_>| {
            pattern.position(exchange) >= Some(self.period.start)
                && is(condition.process(), exchange.sender)
                && is(pattern.to.as_ref(), exchange.receiver)
                && pattern.matches(exchange, exchanges)
        };
        let mut counted: Vec<&Request<'_>> = self.all.iter().filter(counts).collect();
        counted.order_by(|request| pattern.position(request.exchange));
        Some(counted.get(condition.occurrence().checked_sub(1)? as usize)?.index)
    }

    /// Returns the shortest pattern of a request that matches the fewest other shapes. It then depends least on their number.
    fn pattern(&self, request: &Request<'_>, moment: Moment) -> Pattern {
        let (exchange, main) = (request.exchange, main_message(request.exchange));
        let replies = [String::new(), main.map_or_default(|_| result(exchange))]
            .map(|words| format!("{words} {}", awaited_end(exchange)).trim().to_owned());
        let mut candidates = vec![];
        for count in [WORDS, WORDS_OF_STATEMENT] {
            // Except for a commit, the previous request is an accident of timing, as on a connection of a pool.
            for after in [&None, &request.shape.context] {
                for to in [None, Some(self.name(exchange.receiver))] {
                    candidates.extend(replies.iter().map(|reply| Pattern {
                        request: main.map_or_default(|main| outline(main, count)),
                        reply: (moment == Moment::Reply).then(|| reply.clone()),
                        after: after.clone(),
                        to: to.clone(),
                        ..Pattern::default()
                    }));
                }
            }
        }
        let (mut best, mut fewest) = (None, usize::MAX);
        for (index, pattern) in candidates.iter().enumerate() {
            let can_win = fewest > usize::from(request.is_first) && !candidates[..index].contains(pattern);
            if can_win && self.matches(pattern, request, request) {
                let shapes = self.all.iter().filter(|it| it.is_first && self.matches(pattern, request, it));
                let count = shapes.take(fewest).count();
                if count < fewest {
                    (best, fewest) = (Some(pattern.clone()), count);
                }
            }
        }
        best.unwrap_or_else(|| Pattern { reply: (moment == Moment::Reply).then(String::new), ..Pattern::default() })
    }

    /// Returns whether the condition with a pattern of `own` counts the `other` request.
    fn matches(&self, pattern: &Pattern, own: &Request<'_>, other: &Request<'_>) -> bool {
        own.exchange.sender == other.exchange.sender
            && (pattern.to.is_none() || own.exchange.receiver == other.exchange.receiver)
            && pattern.matches(other.exchange, &self.run.listing.exchanges)
    }

    /// Returns the process that waits for the sender of a request, which probably handles a request of its own.
    pub(super) fn caller(&self, request: &Request<'_>) -> Option<u32> {
        Some(self.run.listing.exchanges[self.handled_during(request.index)?].sender)
    }

    /// Returns whether a request belongs to background work, and another machine sends such requests too.
    pub(super) fn is_shared_work(&self, request: &Request<'_>) -> bool {
        let is_of_peer = |other: &Request<'_>| {
            other.exchange.sender != request.exchange.sender
                && other.exchange.receiver == request.exchange.receiver
                && other.shape.request == request.shape.request
        };
        self.caller(request).is_none() && self.all.iter().filter(|other| other.is_first).any(is_of_peer)
    }

    /// Returns the index of the request that the sender of the one with this `index` probably handles.
    pub(super) fn handled_during(&self, index: usize) -> Option<usize> {
        let all = &self.run.listing.exchanges;
        let handled = all[..index].iter().rposition(|it| it.receiver == all[index].sender)?;
        (all[handled].reply.as_ref()?.position > all[index].reply.as_ref()?.position).then_some(handled)
    }

    /// Returns the delay of a request after which its outermost caller just gets its reply in time.
    pub(super) fn tolerated_delay(&self, request: &Request<'_>) -> Option<Duration> {
        /// The timeout that is assumed for a program, whose own is unknown.
        const TIMEOUT: Duration = Duration::from_secs(1);
        let callers = std::iter::successors(self.handled_during(request.index), |index| self.handled_during(*index));
        let outermost = &self.run.listing.exchanges[callers.last()?];
        let known = self.run.listing.timeouts.iter().filter(|(client, _)| *client == outermost.sender);
        let timeout = known.map(|(_, timeout)| *timeout).min().unwrap_or(TIMEOUT);
        let left = timeout.saturating_sub(outermost.reply.as_ref()?.ended.saturating_since(outermost.sent));
        // The margin of 5 % is for the network.
        Some(Duration::from_millis((left / 20 * 19).as_millis() as u64)).filter(|delay| !delay.is_zero())
    }
}

/// Returns whether the sender of a request is a server that a search can interrupt, and is not ready yet.
pub(super) fn is_starting(run: &RunOutcome, exchange: &Exchange) -> bool {
    run.listing.starts.iter().any(|(server, ready_at)| *server == exchange.sender && exchange.sent < *ready_at)
}

/// Returns the last message of a reply that Postgres sends in pieces. At an earlier piece, it has not committed yet.
fn awaited_end(exchange: &Exchange) -> String {
    let last = exchange.reply.as_ref().filter(|it| it.writes > 1).and_then(|it| it.parts.last());
    last.filter(|it| it.meaning == Meaning::Ready).map_or_default(|ready| outline(ready, 1))
}

/// Describes a request of a run, as in `worker -> db Query COMMIT`.
pub(super) fn describe(run: &RunOutcome, exchange: &Exchange) -> String {
    const SHOWN: usize = 72;
    const MESSAGES_MAX: usize = 4;
    let [sender, receiver] = [exchange.sender, exchange.receiver].map(|it| &run.process_names[it as usize]);
    if let Some(access) = &exchange.access {
        return format!("{sender} {}", describe_access(access, ""));
    }
    let Some(main) = main_message(exchange) else {
        return format!("{sender} -> {receiver} a request of {}", counted(exchange.len, "byte"));
    };
    let has_content = |it: &&Message| *it == main || it.operation().is_some() && it.text.contains(' ');
    let messages = exchange.request.iter().filter(has_content).take(MESSAGES_MAX);
    let brief: Vec<String> =
        messages.map(|it| shortened(&it.text, if it == main { SHOWN } else { SHOWN / 3 })).collect();
    format!("{sender} -> {receiver} {}", brief.join("; "))
}
