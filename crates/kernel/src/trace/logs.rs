//! The `tracing` events of the code under test. They are stored beside the trace and are not part of it, so that
//! enabling them does not change a run.

use serde::{Deserialize, Serialize};
use tracing::Level;

use tumult_base::Time;

/// Whether a [`Log`] is an event or a boundary of a span.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Mark {
    /// An event.
    #[default]
    Event,
    /// The span with this number begins. The text is its name, followed by its fields in braces: `request{id=7}`.
    Begins(u32),
    /// The span with this number ends, because its last handle was dropped.
    Ends(u32),
}

/// A recorded `tracing` event.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Log<'a> {
    /// The virtual time.
    pub at: Time,
    /// The number of trace events that precede it.
    pub after: usize,
    /// The process that logged it, as its number in the run.
    pub process: Option<u32>,
    /// The task that logged it.
    pub task: Option<u32>,
    /// The level.
    pub level: Level,
    /// The target: by default the module path.
    pub target: &'a str,
    /// The message, followed by the fields and the spans, the outermost first: `voted term=8 in node{id=2}:election`.
    pub text: &'a str,
    /// The line of code, such as `src/raft.rs:51`; empty if unknown.
    pub site: &'a str,
    #[doc(hidden)]
    pub mark: Mark,
}

/// The parts of [`Log`] that only tumult's own crates use.
#[doc(hidden)]
pub trait LogInternals {
    /// The target of the entries that the simulation adds for panics.
    const PANIC: &'static str;
}

impl LogInternals for Log<'_> {
    const PANIC: &'static str = "panic";
}

/// All logs of a run, in order.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Logs {
    entries: Vec<Entry>,
    /// The target, text and site of each entry, concatenated.
    words: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Entry {
    at: Time,
    after: u64,
    start: u64,
    target: u32,
    text: u32,
    site: u32,
    process: Option<u32>,
    task: Option<u32>,
    /// From 0 (error) to 4 (trace).
    level: u8,
    mark: Mark,
}

const LEVELS: [Level; 5] = [Level::ERROR, Level::WARN, Level::INFO, Level::DEBUG, Level::TRACE];

impl Logs {
    /// Reserves memory, so that logging does not allocate during the run.
    pub(super) fn reserve(&mut self, entries: usize) {
        self.entries.reserve_exact(entries);
        self.words.reserve_exact(256 * entries);
    }

    pub(super) fn push(&mut self, log: &Log<'_>) {
        let start = self.words.len() as u64;
        for part in [log.target, log.text, log.site] {
            self.words.push_str(part);
        }
        let len = |part: &str| part.len() as u32;
        self.entries.push(Entry {
            at: log.at,
            after: log.after as u64,
            start,
            target: len(log.target),
            text: len(log.text),
            site: len(log.site),
            process: log.process,
            task: log.task,
            level: LEVELS.iter().position(|l| *l == log.level).unwrap_or(0) as u8,
            mark: log.mark,
        });
    }

    /// Replaces the text of an entry.
    pub(super) fn set_text(&mut self, index: u32, text: &str) {
        let Some(entry) = self.entries.get_mut(index as usize) else { return };
        let (target, start) = (entry.start as usize..entry.start as usize + entry.target as usize, self.words.len());
        let site = target.end + entry.text as usize;
        self.words.extend_from_within(target);
        self.words.push_str(text);
        self.words.extend_from_within(site..site + entry.site as usize);
        (entry.start, entry.text) = (start as u64, text.len() as u32);
    }

    /// Adds the end of the span that began with the entry `begun`, with the same text.
    pub(super) fn end(&mut self, begun: u32, at: Time, after: usize) {
        if let Some(entry) = self.entries.get(begun as usize).copied() {
            self.entries.push(Entry { at, after: after as u64, mark: Mark::Ends(begun), ..entry });
        }
    }

    pub(super) fn len(&self) -> usize {
        self.entries.len()
    }

    pub(super) fn get(&self, index: usize) -> Option<Log<'_>> {
        let e = self.entries.get(index)?;
        let mut rest = e.start as usize;
        let mut part = |len: u32| {
            let from = rest;
            rest += len as usize;
            // The words may be truncated if they were read from another process.
            self.words.get(from..rest).unwrap_or_default()
        };
        let (target, text, site) = (part(e.target), part(e.text), part(e.site));
        let level = LEVELS.get(usize::from(e.level)).copied().unwrap_or(Level::TRACE);
        let (after, process, task, mark) = (e.after as usize, e.process, e.task, e.mark);
        Some(Log { at: e.at, after, process, task, level, target, text, site, mark })
    }

    /// Returns the entries that were logged after exactly `events` trace events.
    pub(super) fn between(&self, events: usize) -> std::ops::Range<usize> {
        let events = events as u64;
        self.entries.partition_point(|e| e.after < events)..self.entries.partition_point(|e| e.after <= events)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn logs_keep_their_order_and_are_found_by_event() {
        let mut logs = Logs::default();
        let log = |after, text| Log {
            at: Time::from_nanos(after as u64),
            after,
            process: Some(1),
            task: None,
            level: LEVELS[after],
            target: "a::b",
            text,
            site: "src/a.rs:7",
            mark: Mark::Event,
        };
        let begins = Log { mark: Mark::Begins(1), ..log(2, "two{n=2}") };
        let ends = Log { mark: Mark::Ends(1), at: Time::from_nanos(3), ..begins };
        let all = [log(0, "zero x=1"), begins, ends, log(4, "vier ä")];
        for log in [&all[0], &all[1]] {
            logs.push(log);
        }
        logs.end(1, ends.at, ends.after);
        logs.push(&all[3]);
        assert_eq!((0..logs.len()).map(|n| logs.get(n).unwrap()).collect::<Vec<_>>(), all);
        assert_eq!(logs.get(4), None);
        assert_eq!([0, 1, 2, 4].map(|n| logs.between(n)), [0..1, 1..1, 1..3, 3..4]);
        let back: Logs = postcard::from_bytes(&postcard::to_vec(&logs).unwrap()).unwrap();
        assert_eq!(back, logs);
    }
}
