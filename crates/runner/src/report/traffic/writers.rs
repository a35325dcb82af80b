//! The story of data that violates an invariant: the requests that have named it when it went wrong, and what led to them.

use std::collections::BTreeSet;
use std::ops::Range;

use super::message::{Message, fixed_words, is_value};
use super::rows::{Row, render};
use super::{Story, Traffic};
use tumult_base::Time;
use tumult_kernel::trace::Kind;

/// Maximum number of requests that name the data, and of the messages of each sender before and after them.
const WRITERS_MAX: usize = 2;
const BEFORE_MAX: usize = 5;
const AFTER_MAX: usize = 2;
/// The words of a query that name no data, apart from short ones and those in capitals.
const KEYWORDS: [&str; 20] = [
    "Query", "select", "from", "where", "and", "not", "null", "count", "sum", "max", "min", "group", "having", "order",
    "limit", "join", "left", "exists", "coalesce", "inf",
];

impl Traffic<'_> {
    /// Returns the story of the data whose query has ended with a violation.
    pub(super) fn story_of_data(&self) -> Option<Story> {
        let answer = self.violating_answer()?;
        let query = &self.messages[answer.request()?];
        let value = answer.words().find(|it| is_value(it));
        // In a test whose own code makes the requests, the chain of causes says more.
        self.messages.iter().find(|it| it.is_request() && self.is_inner(it))?;
        let writers = self.writers(query, value);
        let faults = self.faults_near(writers.first().map_or(answer, |n| &self.messages[*n]), None);
        let fault = faults.first().copied();

        let mut shown: BTreeSet<usize> = writers.iter().flat_map(|n| self.surroundings(*n)).collect();
        shown.extend(query.reply());
        let shown: Vec<usize> = shown.into_iter().collect();
        let mut rows: Vec<Row> = shown.iter().map(|n| self.row(*n, &[], &shown, false)).collect();
        rows.extend(fault.and_then(|fault| self.row_of_fault(fault, &shown)));
        rows.sort_by_key(|row| row.at);
        let faults = faults.iter().map(|it| it.fault.id.clone()).collect();
        Some(Story { lines: render(&rows), events: self.events(&shown, fault), has_difference: false, faults })
    }

    /// Returns the reply with which a check has found the first violation.
    fn violating_answer(&self) -> Option<&Message> {
        let recording = self.view.recording;
        let (event, violation) = recording.iter().enumerate().find(|(_, r)| r.kind == Kind::Violation)?;
        // The violation of a history has its own operations.
        if recording.cause(event).and_then(|cause| recording.get(cause)).is_some_and(|it| it.kind == Kind::Note) {
            return None;
        }
        self.messages.iter().rfind(|message| {
            message.is_decoded() && !self.is_inner(message) && self.arrival(message) == Some(violation.at)
        })
    }

    /// Returns the requests that name the data of a `query` when the `value` appears in its answers. Those with that value are
    /// preferred, then writes, and then those that are closest to a fault.
    fn writers(&self, query: &Message, value: Option<&str>) -> Vec<usize> {
        let is_name = |word: &&str| word.len() > 2 && word.contains(char::is_lowercase) && !KEYWORDS.contains(word);
        let names: Vec<&str> = fixed_words(query.main_part()).filter(is_name).collect();
        let (period, server) = (self.appearance(query, value), query.link.as_ref().map(|it| it.to));
        let is_writer = |it: &Message| {
            period.contains(&it.at)
                && it.is_request()
                && self.is_inner(it)
                && it.link.as_ref().map(|it| it.to) == server
                && names.iter().any(|name| it.has_word(name))
        };
        let mut all: Vec<usize> = (0..self.messages.len()).filter(|n| is_writer(&self.messages[*n])).collect();
        // A single digit is more often a count than an ID.
        let has_value = |n: &usize| value.is_some_and(|value| value.len() > 1 && self.messages[*n].has_word(value));
        if all.iter().any(has_value) {
            all.retain(has_value);
        }
        all.sort_by_cached_key(|n| {
            let message = &self.messages[*n];
            let is_read = |word: &str| ["select", "get"].iter().any(|it| word.to_lowercase().ends_with(it));
            let edges = self.run.faults.iter().flat_map(|it| [it.injected_at, it.healed_at]).flatten();
            (
                fixed_words(message.main_part()).take(2).any(is_read),
                edges.map(|at| at.since_start().abs_diff(message.at.since_start())).min(),
            )
        });
        all.truncate(WRITERS_MAX);
        all
    }

    /// Returns the time between the last answer to the same `query` that lacks the `value`, and the next one.
    fn appearance(&self, query: &Message, value: Option<&str>) -> Range<Time> {
        let samples = self
            .messages
            .iter()
            .rev()
            .filter(|it| it.at <= query.at && it.from == query.from && it.texts().eq(query.texts()));
        let mut period = self.run.executables.ready_at..query.at;
        for (sample, answer) in samples.filter_map(|it| Some((it, &self.messages[it.reply()?]))) {
            if sample.at < query.at && value.is_none_or(|value| !answer.has_word(value)) {
                return sample.at..period.end;
            }
            period.end = answer.at;
        }
        period
    }

    /// Returns a request and the nearest messages of its sender, without mere confirmations.
    fn surroundings(&self, request: usize) -> impl Iterator<Item = usize> {
        let is_own = move |n: &usize| {
            let message = &self.messages[*n];
            let words = message.main_part();
            let confirms = message.request().is_some() && (words.starts_with("OK") || words.contains("Complete"));
            message.involves(self.messages[request].from) && !confirms
        };
        let before = (0..request).rev().filter(is_own).take(BEFORE_MAX);
        before.chain((request..self.messages.len()).filter(is_own).take(1 + AFTER_MAX))
    }
}
