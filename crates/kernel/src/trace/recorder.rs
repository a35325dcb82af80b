//! The recording of a run: every event with its time, its payload, and the hash after it.

use std::borrow::Cow;
use std::fmt;

use serde::{Deserialize, Serialize};

use super::causes::{Causes, Effects, NO_EVENT};
use super::logs::{Log, Logs, Mark};
use super::sites::{Locate, Sites};
use super::{Header, Hints, Kind, RecordingInternals as _, TraceHash};
use tumult_base::{Site, Time};

/// When the payloads have this length in bytes, further operations of disks keep only the beginning of their data.
const WHOLE_PAYLOADS_LEN: usize = 128 << 20;
const CUT_PAYLOAD_LEN: usize = 256;

/// All events of a run, in order, with their causes. Each event takes 44 bytes plus its payload.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Recording {
    records: Vec<Packed>,
    payloads: Vec<u8>,
    labels: Vec<Label>,
    causes: Causes,
    pub(super) sites: Sites,
    /// The names of the observed states.
    pub(super) states: Vec<Cow<'static, str>>,
    /// The numbers of the states that tumult's own clients keep.
    #[serde(default)]
    pub(super) internal_states: Vec<u32>,
    #[serde(default)]
    pub(super) corruptions: Vec<(u32, String)>,
    /// Texts about single events, in order.
    pub(super) explained: Vec<(u32, String)>,
    pub(super) logs: Logs,
    #[serde(default)]
    pub(super) hints: Hints,
    /// The headers of the packets, by the event of their send.
    #[serde(default)]
    pub(super) headers: Vec<(u32, Header)>,
    #[serde(skip)]
    awaited: Awaited,
}

/// The causes of future events, used during the recording.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct Awaited {
    /// Pairs of the send event of a held packet and the event that ended the hold.
    released: Vec<(u32, u32)>,
    /// For each end of a stream: the event that set its timer.
    due: ByEnd,
    /// For each end of a stream: the event that last delivered data.
    arrived: ByEnd,
}

impl Awaited {
    fn reserve(&mut self, ends: usize) {
        self.released.reserve_exact(ends);
        self.due.0.reserve_exact(ends);
        self.arrived.0.reserve_exact(ends);
    }

    /// Removes and returns the event that ended the hold of a packet.
    fn take_released(&mut self, send: u32) -> Option<u32> {
        let at = self.released.iter().position(|(held, _)| *held == send)?;
        Some(self.released.swap_remove(at).1)
    }
}

/// An event for each end of a stream. A vector instead of a map, so that nothing is allocated during the run; see
/// [`Recording::reserve`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct ByEnd(Vec<u32>);

impl ByEnd {
    fn set(&mut self, end: u32, event: u32) {
        let place = end as usize;
        if self.0.len() <= place {
            self.0.resize(place + 1, NO_EVENT);
        }
        self.0[place] = event;
    }

    fn get(&self, end: u32) -> Option<u32> {
        self.0.get(end as usize).copied().filter(|event| *event != NO_EVENT)
    }
}

/// The task that an event spawned. Stored beside the events, because paths differ between machines.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Label {
    record: usize,
    task: u32,
    name: Cow<'static, str>,
    place: Place,
}

/// A site; stored as text if it comes from the recording of another process.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(into = "String", from = "String")]
pub enum Place {
    /// A site of this executable.
    Here(Site),
    /// The text of a site from another process.
    There(String),
    /// No site, as for a thread of a program. Its text is empty.
    Absent,
}

impl PartialEq for Place {
    fn eq(&self, other: &Self) -> bool {
        self.to_string() == other.to_string()
    }
}

impl Eq for Place {}

impl From<Option<Site>> for Place {
    fn from(site: Option<Site>) -> Self {
        site.map_or(Self::Absent, Self::Here)
    }
}

impl From<String> for Place {
    fn from(text: String) -> Self {
        Self::There(text)
    }
}

impl From<Place> for String {
    fn from(place: Place) -> Self {
        place.to_string()
    }
}

impl fmt::Display for Place {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Here(site) => site.fmt(f),
            Self::Absent => Ok(()),
            Self::There(text) => f.write_str(text),
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Packed {
    at: Time,
    a: u64,
    b: u64,
    hash: TraceHash,
    /// The start of the payload, which ends where the next event's payload starts. Seven bytes, so that it forms a word
    /// with the kind.
    start: [u8; 7],
    kind: Kind,
}

const _: () = assert!(size_of::<Packed>() == 40);

impl Packed {
    fn start(&self) -> usize {
        let mut word = [0; 8];
        word[..7].copy_from_slice(&self.start);
        u64::from_le_bytes(word) as usize
    }
}

/// One recorded event.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Record<'a> {
    /// The virtual time.
    pub at: Time,
    /// The kind of the event.
    pub kind: Kind,
    /// The first word; [`Kind`] defines its meaning.
    pub a: u64,
    /// The second word; [`Kind`] defines its meaning.
    pub b: u64,
    /// The payload.
    pub bytes: &'a [u8],
    /// The trace hash after the event.
    pub hash: TraceHash,
}

impl Record<'_> {
    /// Returns the high half of the first word; for most kinds the process.
    pub const fn a_high(&self) -> u32 {
        (self.a >> 32) as u32
    }
    /// Returns the low half of the first word.
    pub const fn a_low(&self) -> u32 {
        self.a as u32
    }
}

/// Number of events for which memory is reserved. The system provides pages on first use, so unused memory costs
/// nothing.
const RESERVED: usize = 1 << 20;

impl Recording {
    /// Reserves memory for a million events. A longer recording is reallocated.
    pub(super) fn reserve(&mut self) {
        self.records.reserve_exact(RESERVED);
        self.payloads.reserve_exact(64 * RESERVED);
        self.labels.reserve_exact(RESERVED / 16);
        self.causes.reserve(RESERVED);
        self.headers.reserve_exact(RESERVED / 3);
        self.logs.reserve(RESERVED / 16);
        self.awaited.reserve(RESERVED / 64);
    }

    /// Records which task the last event spawned.
    pub(super) fn label(&mut self, task: u32, name: Cow<'static, str>, place: Place) {
        self.labels.push(Label { record: self.records.len().saturating_sub(1), task, name, place });
    }

    /// Adds an event that is caused by `cause`.
    pub(super) fn push_after(&mut self, cause: u32, r: Record<'_>) {
        let Record { at, kind, a, b, bytes, hash } = r;
        self.causes.push(cause);
        if kind == Kind::Deliver
            && let Some(end) = self.awaited.take_released(cause)
        {
            self.add_cause(self.records.len() as u32, end);
        }
        let [start @ .., _] = (self.payloads.len() as u64).to_le_bytes();
        // A program that fills its disk would need the same memory again for each recording.
        let is_cut = kind == Kind::Disk && self.payloads.len() > WHOLE_PAYLOADS_LEN;
        self.payloads.extend_from_slice(if is_cut { &bytes[..bytes.len().min(CUT_PAYLOAD_LEN)] } else { bytes });
        self.records.push(Packed { at, a, b, hash, start, kind });
    }

    /// Returns the name and the spawn site of the task that had the index `task` at event `record`. The site
    /// of a thread is empty.
    pub fn task(&self, record: usize, task: u32) -> Option<(&str, String)> {
        let before = self.labels.partition_point(|l| l.record <= record);
        self.labels[..before].iter().rev().find(|l| l.task == task).map(|l| (&*l.name, l.place.to_string()))
    }

    pub(super) fn log(&mut self, log: &Log<'_>) {
        self.logs.push(log);
    }

    /// Adds the start of a span. The span's number is its index among all logs.
    pub(super) fn span_begins(&mut self, log: &Log<'_>) -> u32 {
        let number = self.logs.len() as u32;
        self.logs.push(&Log { mark: Mark::Begins(number), ..*log });
        number
    }

    pub(super) fn span_ends(&mut self, number: u32, at: Time, after: usize) {
        self.logs.end(number, at, after);
    }

    /// Returns the `tracing` events of the code under test, in order. Empty unless
    /// `SimConfig::log` is set.
    pub fn logs(&self) -> impl DoubleEndedIterator<Item = Log<'_>> {
        (0..self.logs.len()).filter_map(|n| self.logs.get(n)).filter(|log| log.mark == Mark::Event)
    }

    /// Returns the logs between the first `events` events and the next one.
    pub fn logs_after(&self, events: usize) -> impl DoubleEndedIterator<Item = Log<'_>> {
        self.logs_and_spans_after(events).filter(|log| log.mark == Mark::Event)
    }

    /// Adds a further cause to an event.
    pub(super) fn add_cause(&mut self, event: u32, cause: u32) {
        self.causes.add(event, cause);
    }

    pub(super) fn release(&mut self, send: u32, end: u32) {
        self.awaited.released.push((send, end));
    }

    pub(super) fn record_stream_timer(&mut self, end: u32, cause: u32) {
        self.awaited.due.set(end, cause);
    }

    pub(super) fn record_stream_arrival(&mut self, end: u32, cause: u32) {
        self.awaited.arrived.set(end, cause);
    }

    pub(super) fn record_stream_read(&mut self, event: u32, end: u32) {
        if let Some(arrived) = self.awaited.arrived.get(end) {
            self.add_cause(event, arrived);
        }
    }

    pub(super) fn timer_cause(&self, end: u32) -> u32 {
        self.awaited.due.get(end).unwrap_or(NO_EVENT)
    }

    /// Completes the recording.
    pub(super) fn finish(&mut self, locate: Option<&dyn Locate>) {
        self.causes.finish();
        locate.inspect(|locate| self.sites.finish(*locate));
        self.awaited = Awaited::default();
    }

    /// Records the place of the last event, if a running task caused it: then `step` is the poll of that task.
    pub(super) fn locate(&mut self, step: u32, locate: &mut dyn Locate) {
        let last = self.records.len() - 1;
        let runs = self.records.get(step as usize).is_some_and(|r| r.kind == Kind::Poll);
        let kind = self.records[last].kind;
        if runs && Sites::has_recorded_place(kind) {
            self.sites.add(last, if kind == Kind::Output { locate.of_output() } else { locate.here() });
        }
    }

    /// Adds the name of the next observed state.
    pub(super) fn observed(&mut self, name: &'static str, is_internal: bool) {
        self.internal_states.extend(is_internal.then_some(self.states.len() as u32));
        self.states.push(name.into());
    }

    pub(crate) fn explain(&mut self, event: u32, text: String) {
        self.explained.push((event, text));
    }

    /// Returns the main cause of the event at `index`: for a delivery the send, for a send the poll in which it
    /// occurred, for a poll the event that woke the task. `None` if no cause is recorded.
    pub fn cause(&self, index: usize) -> Option<usize> {
        self.causes.main(index)
    }

    /// Returns all causes of the event at `index`, the main cause first. All of them precede the event.
    pub fn causes(&self, index: usize) -> impl Iterator<Item = usize> {
        self.cause(index).into_iter().chain(self.causes.more(index))
    }

    /// Computes the effects of each event.
    pub fn effects(&self) -> Effects {
        self.causes.reversed()
    }

    /// Returns the number of events.
    pub fn len(&self) -> usize {
        self.records.len()
    }

    /// Returns whether the recording has no events.
    pub fn is_empty(&self) -> bool {
        self.records.is_empty()
    }

    /// Returns the event at `index`.
    pub fn get(&self, index: usize) -> Option<Record<'_>> {
        self.records.get(index).map(|r| self.unpack(index, r))
    }

    /// Returns all events, in order.
    pub fn iter(&self) -> impl DoubleEndedIterator<Item = Record<'_>> {
        self.records.iter().enumerate().map(|(n, r)| self.unpack(n, r))
    }

    fn unpack(&self, index: usize, r: &Packed) -> Record<'_> {
        let end = self.records.get(index + 1).map_or(self.payloads.len(), Packed::start);
        let bytes = &self.payloads[r.start()..end];
        Record { at: r.at, kind: r.kind, a: r.a, b: r.b, bytes, hash: r.hash }
    }

    /// Returns the index of the first event at which two runs differ, or `None` if they are equal.
    pub fn first_difference(&self, other: &Self) -> Option<usize> {
        let common = self.records.len().min(other.records.len());
        // The hash after an event covers all earlier events, so a binary search finds the first difference.
        let same = |i: usize| self.records[i].hash == other.records[i].hash;
        let (mut low, mut high) = (0, common);
        while low < high {
            let mid = usize::midpoint(low, high);
            if same(mid) { low = mid + 1 } else { high = mid }
        }
        (low < common || self.records.len() != other.records.len()).then_some(low)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::trace::Trace;

    fn run(payloads: &[&[u8]]) -> Recording {
        let mut trace = Trace::new(true);
        for p in payloads {
            trace.note(Time::ZERO, Kind::Note, 0, 0, p);
        }
        trace.take_recording().unwrap()
    }

    #[test]
    fn first_difference_of_two_recordings_is_found() {
        let a = run(&[b"a", b"b", b"c", b"d", b"e"]);
        for (other, at) in [
            (run(&[b"a", b"b", b"c", b"d", b"e"]), None),
            (run(&[b"x", b"b", b"c", b"d", b"e"]), Some(0)),
            (run(&[b"a", b"b", b"x", b"d", b"e"]), Some(2)),
            (run(&[b"a", b"b", b"c", b"d", b"x"]), Some(4)),
            (run(&[b"a", b"b", b"c"]), Some(3)),
        ] {
            assert_eq!(a.first_difference(&other), at);
        }
        assert_eq!(a.get(2).unwrap().bytes, b"c");
    }

    #[test]
    fn recording_round_trips() {
        let mut trace = Trace::new(true);
        trace.note(Time::ZERO, Kind::Spawn, 1, 0, b"x");
        trace.label(1, "main", Some(Site::caller()));
        trace.note(Time::from_nanos(u64::MAX), Kind::Name, u64::MAX, 7, &[0; 300]);
        let recording = trace.take_recording().unwrap();
        let bytes = postcard::to_vec(&recording).unwrap();
        let back: Recording = postcard::from_bytes(&bytes).unwrap();
        assert_eq!(back, recording);
        assert_eq!(back.task(0, 1), recording.task(0, 1));
        assert_eq!(back.first_difference(&recording), None);
    }

    #[test]
    fn reused_task_index_refers_to_the_latest_task() {
        let mut trace = Trace::new(true);
        let mut spawn = |task: u32, name| {
            trace.note(Time::ZERO, Kind::Spawn, u64::from(task), 0, &[]);
            trace.label(task, name, Some(Site::caller()));
        };
        spawn(0, "first");
        spawn(1, "other");
        spawn(0, "second");
        let recording = trace.take_recording().unwrap();
        let name = |record, task| recording.task(record, task).map(|t| t.0);
        assert_eq!((name(0, 0), name(1, 0), name(2, 0)), (Some("first"), Some("first"), Some("second")));
        assert_eq!((name(0, 1), name(2, 1), name(2, 7)), (None, Some("other"), None));
    }
}
