//! [`Origin`]: the request for which a machine makes a step, or else the round of its own loop.
//!
//! A pool lends its connections to many requests, so each transaction is attributed on its own. An event loop hides which of its
//! tasks is running, so no single sign decides that.

use std::cmp::Reverse;
use std::time::Duration;

use super::steps::Step;
use super::{SLACK, Traffic};
use tumult_base::{OrderBy, VecMap, VecSet};
use tumult_kernel::trace::{Effects, Kind};

/// A server is taken to work for this long on a request that it never answers.
const UNANSWERED: Duration = Duration::from_secs(1);
/// Number of the latest open requests or rounds of a machine that are considered.
const OPEN_MAX: usize = 64;
/// A thread reacts to what it has read within this time.
const PROMPT: Duration = Duration::from_micros(500);
/// Number of the last segments of a message whose readers count.
const SEGMENTS_MAX: usize = 8;
/// Number of the rows of a result whose values later steps can use.
const ROWS_MAX: usize = 4;
/// The weights of the signs that a transaction continues some work. That work waits for nothing else, the sending thread has
/// read its last input, and has done so just now. It has not made such a transaction yet. The transaction has a value of its
/// request, or of its latest transaction.
const IS_IDLE: u32 = 4;
const SAME_THREAD: u32 = 5;
const IS_PROMPT: u32 = 3;
const NEW_KIND: u32 = 2;
const VALUE_OF_REQUEST: u32 = 2;
const VALUE_OF_STEP: u32 = 3;

/// The reason for a step. All numbers are indexes of steps.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Origin {
    /// The request that its sender was serving.
    pub(super) parent: Option<usize>,
    /// The first step of the whole work: the outermost request, or the beginning of a round.
    pub(super) root: usize,
    /// Whether other work fits as well, or hardly anything points to this one.
    pub(super) is_guess: bool,
}

/// A request that a machine serves, or a round of its loop.
#[derive(Debug)]
struct Open<'a> {
    start: usize,
    latest: Option<usize>,
    /// The kinds with which its transactions have begun. A round ends before one of them recurs.
    kinds: VecSet<&'a str>,
    /// Whether it may have gained or missed a step.
    is_guess: bool,
}

#[derive(Debug, Default)]
struct Machine<'a> {
    requests: Vec<Open<'a>>,
    rounds: Vec<Open<'a>>,
}

/// A transaction whose origin is sought.
struct Question<'s, 'a> {
    traffic: &'s Traffic<'s>,
    effects: &'s Effects,
    steps: &'s [Step<'a>],
    first: usize,
    kind: Option<&'a str>,
    values: VecSet<&'a str>,
}

impl Traffic<'_> {
    pub(super) fn find_origins(&self, steps: &mut [Step<'_>]) {
        let (effects, mut machines) = (self.view.recording.effects(), VecMap::<u32, Machine<'_>>::new());
        let mut transactions = vec![vec![]; steps.len()];
        steps.iter().enumerate().for_each(|(n, step)| transactions[step.first].push(n));
        for (first, members) in transactions.iter().enumerate().filter(|(_, members)| !members.is_empty()) {
            let (own, message) = (|| members.iter().map(|n| &steps[*n]), &self.messages[steps[first].request]);
            let (kind, values) = (own().find_map(Step::kind), own().flat_map(Step::varying).map(number).collect());
            let question = Question { traffic: self, effects: &effects, steps, first, kind, values };
            let machine = machines.get_or_default(message.from);
            let origin = question.request(&mut machine.requests).unwrap_or_else(|| question.round(&mut machine.rounds));
            for n in members {
                steps[*n].origin = origin;
            }
            if !message.link.is_lost {
                let request = Open { start: first, latest: None, kinds: VecSet::new(), is_guess: false };
                machines.get_or_default(message.link.to).requests.push(request);
            }
        }
    }
}

impl<'a> Question<'_, 'a> {
    /// Adds the transaction to the best of the `open` requests, if anything points to one.
    fn request(&self, open: &mut Vec<Open<'a>>) -> Option<Origin> {
        let (messages, sent) = (&self.traffic.messages, self.steps[self.first].request);
        open.retain(|work| {
            let Step { request, reply, .. } = self.steps[work.start];
            reply.map_or(messages[sent].at < messages[request].at + UNANSWERED, |reply| sent < reply)
        });
        let served =
            open.iter_mut().rev().take(OPEN_MAX).filter(|work| self.has_arrived(self.steps[work.start].request));
        let (parent, is_guess) = self.join(served, IS_IDLE)?;
        let outer = self.steps[parent].origin;
        Some(Origin { parent: Some(parent), root: outer.root, is_guess: is_guess || outer.is_guess })
    }

    /// Adds the transaction to one of the `open` rounds, or begins another.
    fn round(&self, open: &mut Vec<Open<'a>>) -> Origin {
        let (messages, step) = (&self.traffic.messages, &self.steps[self.first]);
        let mut origin = Origin { parent: None, root: self.first, is_guess: false };
        let Some(kind) = self.kind else { return origin };
        open.retain(|work| {
            self.input(work).is_some_and(|input| messages[step.request].at < messages[input].at + SLACK)
        });
        open.drain(..open.len().saturating_sub(OPEN_MAX));
        let unfinished = open.iter_mut().filter(|work| self.is_new_to(work));
        if let Some(found) = self.join(unfinished, IS_IDLE + SAME_THREAD) {
            (origin.root, origin.is_guess) = found;
        } else {
            let finished = open.iter().rposition(|work| self.weight(work) >= IS_IDLE + SAME_THREAD + IS_PROMPT);
            drop(finished.map(|n| open.remove(n)));
            open.push(Open { start: self.first, latest: Some(step.last), kinds: [kind].into(), is_guess: false });
        }
        origin
    }

    /// Adds the transaction to the heaviest of some work, or among equals to that which has waited longest. Returns its start,
    /// and whether that is a guess.
    fn join<'o>(&self, all: impl Iterator<Item = &'o mut Open<'a>>, weight_min: u32) -> Option<(usize, bool)>
    where
        'a: 'o,
    {
        let mut weighed: Vec<(u32, &mut Open<'a>)> = all.map(|work| (self.weight(work), work)).collect();
        weighed.order_by(|(weight, work)| (Reverse(*weight), self.input(work).map(|n| self.arrival(n)), work.latest));
        let top = weighed.first().map(|(weight, _)| *weight).filter(|weight| *weight >= weight_min)?;
        weighed.retain(|(weight, _)| weight + NEW_KIND >= top);
        // A wrong guess also misleads the choice of the later steps, for all rivals.
        let is_guess = weighed.len() > 1 || top <= IS_IDLE + NEW_KIND;
        for (_, work) in &mut weighed {
            work.is_guess |= is_guess;
        }
        let (_, best) = weighed.swap_remove(0);
        best.latest = Some(self.steps[self.first].last);
        best.kinds.extend(self.kind);
        Some((best.start, best.is_guess))
    }

    fn weight(&self, work: &Open<'_>) -> u32 {
        let (start, latest) = (&self.steps[work.start], work.latest.map(|n| &self.steps[n]));
        let is_new = self.is_new_to(work);
        // A pipeline does not wait for its replies.
        let is_piped = is_new && latest.is_some_and(|it| it.request == self.steps[self.first].request);
        let input = self.input(work).filter(|input| self.has_arrived(*input));
        let delay = input.into_iter().chain([start.request]).find_map(|message| self.time_since_read(message));
        let steps = latest.into_iter().flat_map(|last| self.steps[last.first..=last.last].iter().rev().take(OPEN_MAX));
        let mut transaction = steps.filter(|step| latest.is_some_and(|last| step.first == last.first));
        let signs = [
            (IS_IDLE, is_piped || input.is_some() || self.input(work).is_none()),
            (SAME_THREAD, is_piped || delay.is_some()),
            (IS_PROMPT, is_piped || delay.is_some_and(|delay| delay < PROMPT)),
            (NEW_KIND, is_new),
            (VALUE_OF_REQUEST, self.has_any(start.varying())),
            (VALUE_OF_STEP, transaction.any(|step| self.has_any(step.varying().chain(step.returned(ROWS_MAX))))),
        ];
        signs.iter().filter(|(_, holds)| *holds).map(|(weight, _)| weight).sum()
    }

    /// Returns whether some work has made no such transaction, or has just read what this one writes.
    fn is_new_to(&self, work: &Open<'_>) -> bool {
        let read = work.latest.map(|n| &self.steps[n]).filter(|latest| latest.is_read());
        self.kind.is_none_or(|kind| !work.kinds.contains(kind))
            || read.is_some_and(|read| !read.names.is_disjoint(&self.steps[self.first].writes))
    }

    fn has_any(&self, mut values: impl Iterator<Item = &'a str>) -> bool {
        values.any(|value| self.values.contains(number(value)))
    }

    /// Returns the time since the sending thread has first read a message, if it has.
    fn time_since_read(&self, message: usize) -> Option<Duration> {
        let (recording, sent) = (self.traffic.view.recording, self.steps[self.first].sent);
        let poll = |event: usize| recording.get(event).filter(|r| r.kind == Kind::Poll && event < sent);
        let sender = poll(recording.cause(sent)?)?;
        let arrivals = self.traffic.messages[message]
            .segments
            .iter()
            .rev()
            .take(SEGMENTS_MAX)
            .rev()
            .flat_map(|send| self.effects.of(*send));
        let read = arrivals.flat_map(|arrival| self.effects.of(arrival)).filter_map(poll).find(|r| r.a == sender.a)?;
        Some(sender.at - read.at)
    }

    /// Returns the message that some work needs in order to go on: the reply to its latest step, or its request.
    fn input(&self, work: &Open<'_>) -> Option<usize> {
        work.latest.map_or(Some(self.steps[work.start].request), |latest| self.steps[latest].reply)
    }

    /// Returns the event at which a message has arrived, or was lost.
    fn arrival(&self, message: usize) -> Option<usize> {
        self.traffic.messages[message].link.end
    }

    fn has_arrived(&self, message: usize) -> bool {
        self.arrival(message).is_some_and(|event| event < self.steps[self.first].sent)
    }
}

/// Returns the number in a name such as `user7`, or else the whole value.
fn number(value: &str) -> &str {
    Some(value.trim_start_matches(char::is_alphabetic)).filter(|rest| !rest.is_empty()).unwrap_or(value)
}
