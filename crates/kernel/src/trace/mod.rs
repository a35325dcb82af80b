//! The trace of a run: every event is folded into a running hash, and kept in full if the run is recorded.
//!
//! *Must never* draw random numbers, or change the run.

mod causes;
mod corruptions;
mod echo;
mod features;
mod filter;
mod hash;
mod headers;
mod hints;
mod internals;
mod kind;
mod logs;
mod places;
mod recorder;
mod sites;
mod tape;

pub use causes::Effects;
pub use causes::NO_EVENT;
pub use echo::Echo;
pub use features::Feature;
pub use filter::{LogFilter, LogFilterInternals};
pub use hash::{TraceHash, TraceHashInternals};
pub use headers::{Header, TcpHeader, Transport};
pub use hints::{Hint, Hints};
pub use internals::{RecordInternals, RecordingInternals};
pub use kind::Kind;
pub use logs::Mark;
pub use logs::{Log, LogInternals};
pub use recorder::Place;
pub use recorder::{Record, Recording};
pub use sites::Locate;
pub use tumult_base::{Counter, Key, Site, Stream};

use features::Features;
use places::Places;
use tape::{Input, Tape};
use tumult_base::{ProcessId, Time};

/// The trace of a run in progress.
#[derive(Debug)]
pub struct Trace {
    hash: TraceHash,
    events: u64,
    /// The event that causes the current ones; [`NO_EVENT`] if there is none. Used only for the recording.
    cause: u32,
    /// Whether events are used for more than the hash.
    keeps: bool,
    records: bool,
    recording: Recording,
    features: Option<Box<Features>>,
    /// Receives everything that is recorded, as it occurs.
    echo: Option<Box<dyn Echo>>,
    /// Finds the user code that causes an event, for a recording.
    locate: Option<Box<dyn Locate>>,
    hints: Hints,
    places: Places,
    tape: Option<Box<Tape>>,
    /// An event, and the function that is called directly after it.
    stop: Option<(u64, fn())>,
}

impl Trace {
    /// Creates an empty trace, which keeps its events if `record` is true.
    pub fn new(record: bool) -> Self {
        Self {
            hash: TraceHash::default(),
            events: 0,
            cause: NO_EVENT,
            keeps: record,
            records: record,
            recording: Recording::default(),
            features: None,
            echo: None,
            locate: None,
            hints: Hints::default(),
            places: Places::default(),
            tape: None,
            stop: None,
        }
    }

    /// Replaces the memory of the recording, and returns the former one. No event is recorded in either.
    pub fn replace_room(&mut self, room: Recording) -> Recording {
        debug_assert!(self.recording.is_empty() && room.is_empty());
        std::mem::replace(&mut self.recording, room)
    }

    /// Adds an event. [`Kind`] defines the meaning of `a` and `b`; `bytes` is the payload, which is hashed completely.
    #[cfg_attr(not(debug_assertions), inline(always))]
    pub fn note(&mut self, now: Time, kind: Kind, a: u64, b: u64, bytes: &[u8]) {
        self.note_after(self.cause, now, (kind, a, b), bytes);
    }

    /// Adds an event that is caused by `cause` instead of the current event.
    #[cfg_attr(not(debug_assertions), inline(always))]
    pub(crate) fn note_after(&mut self, cause: u32, now: Time, (kind, a, b): (Kind, u64, u64), bytes: &[u8]) {
        if self.keeps { self.keep(cause, now, kind, (a, b), bytes) } else { self.count(kind, (a, b), bytes) }
    }

    /// Adds the send of a packet with the words of its event. Only a recording keeps its header.
    #[cfg_attr(not(debug_assertions), inline(always))]
    pub(crate) fn note_send(&mut self, now: Time, words: (u64, u64), bytes: &[u8], header: impl FnOnce() -> Header) {
        if !self.keeps {
            return self.count(Kind::Send, words, bytes);
        }
        if self.records {
            self.recording.headers.push((self.next_event(), header()));
        }
        self.keep(self.cause, now, Kind::Send, words, bytes);
    }

    /// Adds an event to the hash alone, which suffices unless the trace [keeps](Self::keeps) events.
    #[inline]
    pub(crate) fn count(&mut self, kind: Kind, (a, b): (u64, u64), bytes: &[u8]) {
        self.events += 1;
        self.hash.fold(kind, a, b, bytes);
    }

    /// Adds an event that is used for more than the hash. A separate function, so that a run without a recording only
    /// pays for a branch.
    #[inline(never)]
    fn keep(&mut self, cause: u32, at: Time, kind: Kind, (a, b): (u64, u64), bytes: &[u8]) {
        // The second word can be the length of the payload, which depends on the places in it.
        let (mut hashed_b, mut rest) = (b, bytes);
        while let Some((before, after)) = self.places.split(rest) {
            self.hash.fold(kind, a, 0, before);
            self.add_to_tape(Input::Event(kind, (a, 0), before.len()), before);
            (hashed_b, rest) = (0, after);
        }
        self.count(kind, (a, hashed_b), rest);
        self.add_to_tape(Input::Event(kind, (a, hashed_b), rest.len()), rest);
        let record = Record { at, kind, a, b, bytes, hash: self.hash };
        if let Some(features) = &mut self.features {
            features.note(at, kind, (a, b), bytes);
        }
        if self.records {
            self.recording.push_after(cause, record);
            if let Some(locate) = &mut self.locate {
                self.recording.locate(self.cause, &mut **locate);
            }
            if let Some(echo) = &mut self.echo {
                echo.event(record);
            }
            if let Some((_, call)) = self.stop.filter(|(event, _)| event + 1 == self.events) {
                call();
            }
        }
    }

    /// Returns the event that causes the current ones.
    #[inline]
    pub const fn current_cause(&self) -> u32 {
        self.cause
    }

    /// Sets the event that causes all following ones. The kernel calls this through `Core::set_cause`.
    #[inline]
    pub(crate) fn set_cause(&mut self, event: u32) {
        self.cause = event;
    }

    /// Returns the number of the next event. It wraps around beyond 2³²; no recording is that long.
    #[inline]
    pub const fn next_event(&self) -> u32 {
        self.events as u32
    }

    /// Returns whether events are used for more than the hash.
    pub(crate) const fn keeps(&self) -> bool {
        self.keeps
    }

    /// Whether the run is recorded. Data that only a recording needs is not collected otherwise.
    #[inline]
    pub const fn records(&self) -> bool {
        self.records
    }

    /// Adds `cause` as a further cause of the current event.
    #[inline]
    pub fn add_cause(&mut self, cause: u32) {
        if self.records {
            self.recording.add_cause(self.cause, cause);
        }
    }

    /// Returns the kind of a recorded event.
    pub fn kind_of(&self, event: u32) -> Option<Kind> {
        Some(self.recording.get(event as usize)?.kind)
    }

    /// Returns the time of the last recorded poll of a task.
    pub fn last_poll(&self, task: u32) -> Option<Time> {
        let mut latest_first = (0..self.recording.len()).rev().filter_map(|n| self.recording.get(n));
        latest_first.find(|r| r.kind == Kind::Poll && r.a_low() == task).map(|r| r.at)
    }

    /// Adds `cause` as a further cause of `event`.
    pub fn add_cause_of(&mut self, event: u32, cause: u32) {
        if self.records {
            self.recording.add_cause(event, cause);
        }
    }

    /// Adds `end`, the event that ended the hold of a packet, as a further cause of the delivery of the packet sent by
    /// `send`.
    pub(crate) fn release(&mut self, send: u32, end: u32) {
        if self.records {
            self.recording.release(send, end);
        }
    }

    /// Makes the current event the cause of the next timer at this end of a stream.
    #[inline]
    pub(crate) fn record_stream_timer(&mut self, end: u32) {
        if self.records {
            self.recording.record_stream_timer(end, self.cause);
        }
    }

    /// Records that the current event delivered bytes to this end of a stream.
    pub(crate) fn record_stream_arrival(&mut self, end: u32) {
        if self.records {
            self.recording.record_stream_arrival(end, self.cause);
        }
    }

    /// Records that the current event read the bytes that had arrived at this end of a stream.
    pub(crate) fn record_stream_read(&mut self, end: u32) {
        if self.records {
            self.recording.record_stream_read(self.cause, end);
        }
    }

    /// Returns the cause of the next timer at this end of a stream.
    pub(crate) fn timer_cause(&self, end: u32) -> u32 {
        if self.records { self.recording.timer_cause(end) } else { NO_EVENT }
    }

    /// Leaves a real path out of the hash of later payloads, so that a run has the same hash in each checkout.
    pub fn omit_from_hash(&mut self, path: &str) {
        self.places.add(path);
        self.keeps = true;
    }

    /// Starts to collect the features of the run.
    pub(crate) fn collect_features(&mut self) {
        self.features = Some(Box::default());
        self.keeps = true;
    }

    /// Notes, as a feature of the run, that the observed state `id` has the value with this text.
    pub fn note_value(&mut self, now: Time, id: u32, text: &str) {
        if let Some(features) = &mut self.features {
            features.note_value(now, id, text);
        }
    }

    /// Returns the features of the run, if they were collected.
    pub fn take_features(&mut self) -> Vec<Feature> {
        self.features.take().map_or_default(|features| features.first)
    }

    /// Forwards everything that is recorded to `echo` from now on. If the run is not recorded, nothing is forwarded.
    pub fn echo_to(&mut self, echo: Box<dyn Echo>) {
        self.echo = Some(echo);
    }

    /// Has `call` called directly after the event with this index, if the run is recorded. It cannot use the kernel.
    pub fn stop_at(&mut self, event: u64, call: fn()) {
        self.stop = Some((event, call));
    }

    /// Records from now on which user code causes an event, if the run is recorded. This allocates memory during the
    /// run, which may change a run that depends on addresses.
    pub fn locate_by(&mut self, locate: Box<dyn Locate>) {
        self.locate = Some(locate);
    }

    /// Adds a text about an event to the recording. Not part of the trace.
    pub fn explain(&mut self, event: u32, text: String) {
        if self.records && !text.is_empty() {
            self.recording.explain(event, text);
        }
    }

    /// Keeps a hint about `process` for the report. Not part of the trace.
    #[cold]
    pub fn hint(&mut self, now: Time, process: ProcessId, hint: Hint) {
        let task_runs = self.locates() && self.kind_of(self.cause) == Some(Kind::Poll);
        let place = self.locate.as_mut().filter(|_| task_runs).and_then(|locate| locate.here());
        self.hints.add(hint, process, now, place);
    }

    /// Returns the hints that the run has collected.
    pub const fn hints(&self) -> &Hints {
        &self.hints
    }

    /// Returns whether lines of user code are recorded.
    pub fn locates(&self) -> bool {
        self.locate.is_some()
    }

    /// Returns the events that have been recorded so far. Their places and further causes are incomplete.
    pub const fn recorded(&self) -> &Recording {
        &self.recording
    }

    /// Adds the name of the next observed state to the recording. Not part of the trace.
    pub fn observed(&mut self, name: &'static str, is_internal: bool) {
        // Also without a recording, so that later allocations have the same addresses.
        self.recording.observed(name, is_internal);
    }

    /// Reports the declaration of a process to the echo. Not part of the trace.
    pub fn named(&mut self, process: &str) {
        if self.records
            && let Some(echo) = &mut self.echo
        {
            echo.process(process);
        }
    }

    /// Records which task the latest event spawned. Kept only in a recording, and not part of the hash.
    #[inline]
    pub fn label(&mut self, task: u32, name: &'static str, site: Option<Site>) {
        if self.records {
            self.recording.label(task, name.into(), site.into());
            if let Some(echo) = &mut self.echo {
                echo.spawned(task, name, site);
            }
        }
    }

    /// Adds a `tracing` event of the code under test after the latest trace event. Kept only in a recording, and not
    /// part of the hash.
    pub fn log(&mut self, log: &Log<'_>) {
        if self.records {
            self.recording.log(&Log { after: self.events as usize, ..*log });
        }
    }

    /// Like [`log`](Self::log), for the start of a span. Returns the span's number.
    pub fn span_begins(&mut self, log: &Log<'_>) -> Option<u32> {
        self.records.then(|| self.recording.span_begins(&Log { after: self.events as usize, ..*log }))
    }

    /// Returns the name and the fields of the span `number`.
    pub fn span_text(&self, number: u32) -> &str {
        self.recording.logs.get(number as usize).map_or("", |log| log.text)
    }

    /// Replaces them, because the span has got further fields.
    pub fn set_span_text(&mut self, number: u32, text: &str) {
        self.recording.logs.set_text(number, text);
    }

    /// Records the end of the span `number`.
    pub fn span_ends(&mut self, number: u32, now: Time) {
        self.recording.span_ends(number, now, self.events as usize);
    }

    /// Adds a change of the virtual time to the hash. It is not an event of its own.
    #[inline]
    pub(crate) fn advance(&mut self, now: Time) {
        self.hash.time(now);
        self.add_to_tape(Input::Time(now), &[]);
    }

    /// Returns the hash of all events so far.
    pub fn hash(&self) -> TraceHash {
        self.hash
    }

    /// Returns the number of events so far.
    pub fn events(&self) -> u64 {
        self.events
    }

    /// Completes and takes the recording, if the run is recorded.
    pub fn take_recording(&mut self) -> Option<Recording> {
        if !self.records {
            return None;
        }
        let mut recording = std::mem::take(&mut self.recording);
        recording.finish(self.locate.take().as_deref());
        recording.hints = self.hints.clone();
        Some(recording)
    }
}
