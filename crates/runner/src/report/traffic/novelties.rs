//! Finds the messages between executables that have no precedent before the faults, by their kind or their order.
//!
//! Code that handles an error has not run until then. A new connection is no novelty if it repeats the start-up.

use super::message::{KIND_WORDS, Message, fixed_words};
use super::{Story, Traffic, seconds};
use tumult_base::{OrderBy, Time, VecMap, VecSet, shortened};
use tumult_scenario::fault::Outcome;

/// Maximum number of messages without a precedent, and of the requests with which a machine continues after its fault.
const NOVELTIES_MAX: usize = 8;
const CONTINUED_MAX: usize = 3;
/// Number of characters that are shown of the previous request.
const PREVIOUS_MAX: usize = 40;

/// A message, the reason for which it is shown, and the request that it follows if that matters.
type Entry<'a> = (&'a Message, &'static str, Option<&'a Message>);

impl Traffic<'_> {
    /// Describes the novelties since the closest fault of a `story`, except for those that it shows itself.
    pub(super) fn novelties(&self, first: Time, story: &Story) -> Vec<String> {
        let Some(fault) = self.run.faults.iter().find(|it| Some(&it.fault.id) == story.faults.first()) else {
            return vec![];
        };
        let is_untold = |(message, ..): &Entry<'_>| !story.events.contains(&message.event);
        let new = self.without_precedent(first, fault.injected_at.unwrap_or(first));
        let mut all: Vec<Entry<'_>> = new.into_iter().filter(is_untold).take(NOVELTIES_MAX).collect();
        all.extend(self.interrupted_by(fault).into_iter().filter(is_untold));
        all.order_by(|(message, ..)| message.event);
        all.dedup_by_key(|(message, ..)| message.event);
        let line = |(message, verb, previous): &Entry<'_>| {
            let after = previous.map(|it| format!(", after {}", shortened(it.main_part(), PREVIOUS_MAX)));
            self.describe_change(verb, message, &format!("at {}{}", seconds(message.at, 3), after.unwrap_or_default()))
        };
        let heading = (!all.is_empty()).then(|| format!("other messages around fault {}:", fault.fault.id));
        heading.into_iter().chain(all.iter().map(line)).collect()
    }

    /// Returns the first message `since` a time for each pattern that has not occurred before the `first` fault.
    fn without_precedent(&self, first: Time, since: Time) -> Vec<Entry<'_>> {
        let (mut known, mut all) = (VecSet::new(), vec![]);
        let (mut latest, mut clients) = (VecMap::new(), VecSet::new());
        for message in self.messages.iter().filter(|it| self.is_inner(it) && !(first..since).contains(&it.at)) {
            let mut note = |verb: &'static str, pattern: String, previous| {
                if known.insert((verb, pattern)) && message.at >= since {
                    all.push((message, verb, previous));
                }
            };
            if message.is_request() && message.is_decoded() {
                clients.insert(message.from);
                let own = pattern(message);
                note("new request", own.clone(), None);
                if let Some((previous, earlier)) = latest.insert(message.connection(), (message, own.clone())) {
                    let error = previous.reply().is_some_and(|n| self.messages[n].error().is_some());
                    note("new order", format!("{earlier} {error} {own}"), Some(previous));
                }
            } else if message.is_decoded() {
                note("new reply", format!("{} {}", message.kind, message.kind_of_reply()), None);
            } else if message.error().is_some() && clients.contains(&message.from) {
                note("new error", message.kind.clone(), None);
            }
        }
        all.dedup_by_key(|(message, ..)| message.event);
        all
    }

    /// Returns the last request of the machines that a fault hits, and the next ones on their old connections.
    fn interrupted_by(&self, outcome: &Outcome) -> Vec<Entry<'_>> {
        let hit = outcome.fault.what.processes();
        let is_own = |it: &&Message| it.is_request() && hit.iter().any(|name| *name == self.view.name(it.from));
        let (before, after): (Vec<&Message>, Vec<_>) =
            self.messages.iter().filter(is_own).partition(|it| Some(it.at) < outcome.injected_at);
        let old: VecSet<Option<u64>> = before.iter().map(|it| it.connection()).collect();
        let next = after.into_iter().filter(|it| old.contains(&it.connection())).take(CONTINUED_MAX);
        next.map(|it| (it, "then sent", None)).chain(before.last().map(|it| (*it, "had sent", None))).collect()
    }
}

/// Returns the kind of a request, with those of the others that were sent with it.
fn pattern(request: &Message) -> String {
    let mut parts: Vec<Vec<&str>> = request.texts().map(|it| fixed_words(it).take(KIND_WORDS).collect()).collect();
    parts.dedup();
    format!("{} {parts:?}", request.kind)
}
