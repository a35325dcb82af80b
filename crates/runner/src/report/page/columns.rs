//! The events of a run and its `tracing` output, as columns of equal length.

use serde::{Serialize, Serializer};

use super::intern::Texts;
use super::lane::{Lane, ProcessState};
use crate::report::event::{RunView, log_text_with_site};
use crate::report::words::hex;
use crate::secrets::masked_bytes;
use tumult_base::{Time, VecMap, shortened};
use tumult_kernel::trace::{Kind, Mark, Record, RecordingInternals as _};

/// Maximum number of characters of an event's text.
const CHARS: usize = 400;
/// Number of payload bytes that an event's text shows. Longer payloads are also stored separately.
const IN_LINE: usize = 32;
/// Number of bytes that are stored of a longer payload.
const DUMPED: usize = 64;
/// Kinds of the rows for `tracing` events and spans, in addition to the kinds of the trace.
const LOG: &str = "log";
const SPAN: &str = "span";

/// The columns. The value -1 means none.
#[derive(Clone, Debug, Default, Serialize)]
pub(super) struct Columns {
    /// Number of omitted events before the first one.
    left_out: usize,
    /// Nanoseconds since the previous event; for the first event, since the start of the run.
    after_ns: Vec<u64>,
    /// Index into `kinds`.
    kind: Vec<u8>,
    /// Index of the process.
    process: Vec<i32>,
    /// The process at the other end of a message.
    peer: Vec<i32>,
    /// Index into `tasks`.
    task: Vec<i32>,
    /// The text of the event: an index into `texts`.
    text: Vec<u32>,
    /// Distance to the row of the first cause; 0 without a cause.
    cause: Vec<u32>,
    /// Further causes of events that have more than one, by event.
    #[serde(serialize_with = "as_map")]
    causes: VecMap<u32, Vec<u32>>,
    /// Longer payloads, by event: an index into `texts`. The text has the length in bytes, a space, and the beginning
    /// in hexadecimal.
    #[serde(serialize_with = "as_map")]
    payloads: VecMap<u32, u32>,
    /// Changes of process states: event, process, and new state.
    lives: Vec<(u32, u32, ProcessState)>,
    /// Events of faults: event and index of the fault.
    faults: Vec<(u32, u32)>,
    /// Spans of `tracing`: begin, end, and an index into `texts`.
    spans: Vec<(u32, Option<u32>, u32)>,
    /// Positions in `spans` of the open spans, by the number of the span.
    #[serde(skip)]
    open: VecMap<u32, usize>,
    /// Time of the last row.
    #[serde(skip)]
    last_ns: u64,
    kinds: Texts,
    tasks: Texts,
    texts: Texts,
}

fn as_map<S: Serializer>(map: &VecMap<u32, impl Serialize>, to: S) -> Result<S::Ok, S::Error> {
    to.collect_map(map.entries().iter().map(|(row, value)| (row, value)))
}

/// Returns the process and the task in an event, if it contains them.
fn acting(r: &Record<'_>) -> Option<(u32, u32)> {
    matches!(r.kind, Kind::Poll | Kind::End | Kind::Panic).then(|| (r.a_high(), r.a_low()))
}

impl Columns {
    /// Collects the last `most` events of a run, and the `tracing` events between them.
    pub(super) fn of(view: RunView<'_>, most: usize) -> Self {
        let recording = view.recording;
        let first = recording.len().saturating_sub(most);
        let mut columns = Self { left_out: first, ..Self::default() };
        // The row of each event. `tracing` events have rows too, so the numbers differ.
        let mut rows: Vec<u32> = Vec::with_capacity(recording.len() - first);
        let mut poll: Option<(u32, Record<'_>)> = None;
        if first == 0 {
            columns.add_logs(view, 0, None);
        }
        for index in first..recording.len() {
            let record = recording.get(index).expect("the index is within the recording");
            let lane = Lane::of(&record, view.names.len() as u32);
            let row = columns.kind.len() as u32;
            rows.push(row);
            if record.kind == Kind::Poll {
                poll = Some((row, record));
            }
            let running = poll.filter(|(_, p)| p.at == record.at);
            let by_world = matches!(record.kind, Kind::Timer | Kind::Deliver | Kind::Fault | Kind::Violation);
            let task = acting(&record).or(if by_world { None } else { running.and_then(|(_, p)| acting(&p)) });
            columns.push(view, index, record, lane, task);
            columns.push_time(record.at);
            let mut of = recording.causes(index).filter(|c| *c >= first).map(|cause| rows[cause - first]);
            columns.cause.push(of.next().map_or(0, |cause| row - cause));
            columns.assign_timer(row as usize);
            let more: Vec<u32> = of.collect();
            if !more.is_empty() {
                columns.causes.insert(row, more);
            }
            columns.add_logs(view, index + 1, running.map(|(row, _)| row));
        }
        columns
    }

    /// Stores the time of the current row.
    fn push_time(&mut self, at: Time) {
        self.after_ns.push(at.as_nanos() - self.last_ns);
        self.last_ns = at.as_nanos();
    }

    /// Adds the `tracing` events that occurred after the first `events` events, in the poll of the row `poll`.
    fn add_logs(&mut self, view: RunView<'_>, events: usize, poll: Option<u32>) {
        for log in view.recording.logs_and_spans_after(events) {
            let row = self.kind.len() as u32;
            let kind = if log.mark == Mark::Event { LOG } else { SPAN };
            self.kind.push(self.kinds.number(kind.to_owned()) as u8);
            self.process.push(log.process.map_or(-1, |p| p as i32));
            self.peer.push(-1);
            let task =
                log.process.zip(log.task).map(|(process, task)| view.task(events.saturating_sub(1), process, task));
            let task = task.map(|task| self.tasks.number(task) as i32);
            self.task.push(task.unwrap_or(-1));
            self.text.push(self.texts.number(shortened(&log_text_with_site(&log), CHARS)));
            self.push_time(log.at);
            self.cause.push(poll.map_or(0, |poll| row - poll));
            match log.mark {
                Mark::Event => {}
                Mark::Begins(number) => {
                    self.open.insert(number, self.spans.len());
                    let name = self.texts.number(shortened(log.text, CHARS));
                    self.spans.push((row, None, name));
                }
                Mark::Ends(number) => {
                    if let Some(span) = self.open.remove(&number) {
                        self.spans[span].1 = Some(row);
                        self.causes.get_or_insert(row, vec![]).push(self.spans[span].0);
                    }
                }
            }
        }
    }

    /// Assigns a timer to the process of the task that it wakes.
    fn assign_timer(&mut self, at: usize) {
        let (kind, cause) = (self.kind[at], at - self.cause[at] as usize);
        let timer = self.kinds.find(Kind::Timer.name());
        if Some(kind) == self.kinds.find(Kind::Poll.name()) && Some(self.kind[cause]) == timer {
            self.process[cause] = self.process[at];
        }
    }

    fn push(&mut self, view: RunView<'_>, index: usize, r: Record<'_>, lane: Lane, task: Option<(u32, u32)>) {
        let at = self.kind.len() as u32;
        let number = |p: Option<u32>| p.map_or(-1, |p| p as i32);
        self.kind.push(self.kinds.number(r.kind.name().to_owned()) as u8);
        // A segment precedes the packet that carries it, and belongs to the same processes.
        let carried = (r.kind == Kind::Segment).then(|| view.recording.get(index + 1)).flatten();
        let lane = carried.map_or(lane, |packet| Lane::of(&packet, view.names.len() as u32));
        self.process.push(number(lane.process));
        self.peer.push(number(lane.peer));
        let task = task.map(|(process, task)| self.tasks.number(view.task(index, process, task)));
        self.task.push(number(task));
        self.text.push(self.texts.number(shortened(&view.what(index), CHARS)));
        if r.bytes.len() > IN_LINE && matches!(r.kind, Kind::Send | Kind::Deliver | Kind::Corrupt | Kind::Draw) {
            let text = format!("{} {}", r.bytes.len(), hex(&masked_bytes(r.bytes)[..r.bytes.len().min(DUMPED)]));
            self.payloads.insert(at, self.texts.number(text));
        }
        match (r.kind, lane.process) {
            (Kind::Process, Some(process)) => {
                self.lives.extend(ProcessState::after(r.b as u32).map(|state| (at, process, state)));
            }
            (Kind::Fault, _) => self.faults.push((at, r.a as u32)),
            _ => {}
        }
    }
}
