//! The methods of a [`Recording`] and its records that only tumult's own crates use.

use std::borrow::Cow;

use super::{Header, Hint, Kind, Log, NO_EVENT, Place, Record, Recording, TraceHash};
use tumult_base::{OrderBy, Time};

/// The parts of [`Recording`] that only tumult's own crates use.
#[doc(hidden)]
pub trait RecordingInternals {
    /// Returns the corrupted disk operations in order, each with its damage. Only a run with source lines has them.
    fn corruptions(&self) -> impl Iterator<Item = (usize, &str)>;

    /// Describes the hints that `is_relevant` accepts, given the time of their last occurrence. `names` are those of the
    /// processes.
    fn hints(&self, names: &[String], is_relevant: &dyn Fn(&Hint, Time) -> bool) -> Vec<String>;

    /// Reserves memory for a million events. A longer recording is reallocated.
    fn reserve(&mut self);

    /// Adds an event without a known cause.
    fn push(&mut self, at: Time, kind: Kind, a: u64, b: u64, bytes: &[u8], hash: TraceHash);

    /// Records which task the last event spawned.
    fn label(&mut self, task: u32, name: Cow<'static, str>, place: Place);

    /// Copies the logs of `other`, a recording of the same run.
    fn copy_logs_from(&mut self, other: &Self);

    /// Like [`logs_after`](Recording::logs_after), including the boundaries of spans.
    fn logs_and_spans_after(&self, events: usize) -> impl DoubleEndedIterator<Item = Log<'_>>;

    /// Returns whether an observed state belongs to tumult's own clients, and so means nothing to a user.
    fn is_internal_state(&self, id: u32) -> bool;

    /// Returns the name of an observed state, if it has one.
    fn state(&self, id: u32) -> Option<&str>;

    /// Adds texts about events that have none.
    fn add_explanations(&mut self, texts: Vec<(u32, String)>);

    /// Returns more about the event at `index`, such as the losses of a power loss.
    fn explanation(&self, index: usize) -> Option<&str>;

    /// Returns the header of the packet that the event at `index` sends.
    fn header(&self, index: usize) -> Option<Header>;

    /// Returns whether the run has looked for the places of its events. Only then does it know the paths of open files.
    fn has_places(&self) -> bool;

    /// Returns the innermost functions of the executable that caused the event at `index`.
    fn functions(&self, index: usize) -> Option<&str>;
}

impl RecordingInternals for Recording {
    fn corruptions(&self) -> impl Iterator<Item = (usize, &str)> {
        self.corruptions.iter().map(|(event, text)| (*event as usize, &**text))
    }

    fn hints(&self, names: &[String], is_relevant: &dyn Fn(&Hint, Time) -> bool) -> Vec<String> {
        Self::hints(self, names, is_relevant)
    }

    fn reserve(&mut self) {
        Self::reserve(self);
    }

    fn push(&mut self, at: Time, kind: Kind, a: u64, b: u64, bytes: &[u8], hash: TraceHash) {
        self.push_after(NO_EVENT, Record { at, kind, a, b, bytes, hash });
    }

    fn label(&mut self, task: u32, name: Cow<'static, str>, place: Place) {
        Self::label(self, task, name, place);
    }

    fn copy_logs_from(&mut self, other: &Self) {
        self.logs = other.logs.clone();
    }

    fn logs_and_spans_after(&self, events: usize) -> impl DoubleEndedIterator<Item = Log<'_>> {
        self.logs.between(events).filter_map(|n| self.logs.get(n))
    }

    fn is_internal_state(&self, id: u32) -> bool {
        self.internal_states.contains(&id)
    }

    fn state(&self, id: u32) -> Option<&str> {
        self.states.get(id as usize).map(|name| &**name).filter(|name| !name.is_empty())
    }

    fn add_explanations(&mut self, texts: Vec<(u32, String)>) {
        self.explained.extend(texts);
        self.explained.order_by(|(event, _)| *event);
        self.explained.dedup_by_key(|(event, _)| *event);
    }

    fn explanation(&self, index: usize) -> Option<&str> {
        let at = self.explained.binary_search_by_key(&(index as u32), |(event, _)| *event).ok()?;
        Some(&self.explained[at].1)
    }

    fn header(&self, index: usize) -> Option<Header> {
        let at = self.headers.binary_search_by_key(&(index as u32), |(event, _)| *event).ok()?;
        Some(self.headers[at].1)
    }

    fn has_places(&self) -> bool {
        self.sites.were_sought
    }

    fn functions(&self, index: usize) -> Option<&str> {
        self.sites.functions_of(index)
    }
}

/// The parts of [`Record`] that only tumult's own crates use.
#[doc(hidden)]
pub trait RecordInternals {
    /// Returns, for a dropped or damaged packet, the reason or the damaged part, and the packet's number on the link.
    /// For a packet that was sent or delivered, the first value is 0.
    fn packet(&self) -> (u64, u64);
}

impl RecordInternals for Record<'_> {
    fn packet(&self) -> (u64, u64) {
        const WHAT: u32 = 56;
        (self.b >> WHAT, self.b & ((1 << WHAT) - 1))
    }
}
