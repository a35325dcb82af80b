//! Exports a recording in Chrome's trace event format, which Perfetto opens. Each simulated process is a process with a
//! track for each of its tasks. Messages are arrows; process states and faults are spans.

use serde_json::{Value, json};

use super::RunView;
use super::event::log_text_with_site;
use tumult_base::{Time, VecMap};
use tumult_kernel::trace::{Kind, Mark, Record, RecordingInternals as _};
use tumult_scenario::fault::Step;

/// Length of the slices at both ends of a message, in microseconds. The format connects arrows only to slices.
const MESSAGE_US: f64 = 0.001;
/// The track of the process itself, before those of its tasks.
const STATE_TRACK: u64 = 0;
/// The ID of the process that contains the faults.
const FAULTS: u64 = 0;

/// Returns the ID of a process. ID 0 is reserved for the faults.
fn pid(process: u32) -> u64 {
    if process == u32::MAX { FAULTS } else { u64::from(process) + 1 }
}

/// Returns the ID of a task's track. Track 0 belongs to the process itself.
fn tid(task: u32) -> u64 {
    u64::from(task) + 1
}

fn us(at: Time) -> f64 {
    at.as_nanos() as f64 / 1e3
}

/// Creates an entry with its phase (the kind of entry), name, time and track.
fn entry(phase: &str, name: &str, at: Time, pid: u64, tid: u64) -> Value {
    json!({ "ph": phase, "name": name, "ts": us(at), "pid": pid, "tid": tid, "cat": "tumult" })
}

/// Adds a field to an entry.
fn with(mut entry: Value, field: &str, value: impl Into<Value>) -> Value {
    entry[field] = value.into();
    entry
}

impl RunView<'_> {
    /// Returns the trace as JSON.
    pub(crate) fn perfetto(&self) -> String {
        let mut events: Vec<Value> = vec![named("process_name", "faults", FAULTS, STATE_TRACK)];
        for (process, name) in (0..).zip(self.names) {
            events.push(named("process_name", name, pid(process), STATE_TRACK));
            events.push(named("thread_name", "process state", pid(process), STATE_TRACK));
        }
        let mut open: VecMap<u32, Vec<&str>> = VecMap::new();
        let mut end = Time::ZERO;
        let mut spans: VecMap<u32, Value> = VecMap::new();
        self.add_log_entries(0, &mut spans, &mut events);
        for (n, r) in self.recording.iter().enumerate() {
            end = r.at;
            match r.kind {
                Kind::Spawn => {
                    let name = self.recording.task(n, r.a_low()).map_or("task", |(name, _)| name);
                    events.push(named("thread_name", name, pid(r.a_high()), tid(r.a_low())));
                }
                Kind::Send | Kind::Deliver | Kind::Drop => self.arrow(n, &r, &mut events),
                Kind::Process => add_process_state(&r, open.get_or_insert(r.a_high(), vec![]), &mut events),
                Kind::Fault => fault(&r, &mut events),
                Kind::Timer | Kind::Segment | Kind::Observe | Kind::Draw | Kind::Overlay | Kind::End => {}
                _ => {
                    let (_, what) = self.describe(n, &r);
                    let (process, task) = self.track(n, &r);
                    let scope = if matches!(r.kind, Kind::Violation | Kind::Phase) { "g" } else { "t" };
                    events.push(with(entry("i", &what, r.at, process, task), "s", scope));
                }
            }
            self.add_log_entries(n + 1, &mut spans, &mut events);
        }
        // Spans without an end last until the end of the run.
        events.extend(spans.into_values().map(|span| with(span, "ts", us(end))));
        for (process, spans) in open {
            events.extend(spans.iter().map(|name| entry("E", name, end, pid(process), STATE_TRACK)));
        }
        json!({ "traceEvents": events, "displayTimeUnit": "ns" }).to_string()
    }

    /// Adds the `tracing` events that occurred after the first `events` events, on the tracks of their tasks. `open`
    /// contains the end entry of each span that has not ended yet.
    fn add_log_entries(&self, events: usize, open: &mut VecMap<u32, Value>, to: &mut Vec<Value>) {
        for log in self.recording.logs_and_spans_after(events) {
            let (process, task) = (log.process.map_or(FAULTS, pid), log.task.map_or(STATE_TRACK, tid));
            let span = |phase, number: u32| {
                let span = with(entry(phase, log.text, log.at, process, task), "id", number);
                with(span, "cat", "span")
            };
            match log.mark {
                Mark::Event => {
                    to.push(with(entry("i", &log_text_with_site(&log), log.at, process, task), "s", "t"));
                }
                Mark::Begins(number) => {
                    to.push(span("b", number));
                    open.insert(number, span("e", number));
                }
                Mark::Ends(number) => to.extend(open.remove(&number).map(|span| with(span, "ts", us(log.at)))),
            }
        }
    }

    /// Returns the track of an event: that of the task that caused it.
    fn track(&self, index: usize, r: &Record<'_>) -> (u64, u64) {
        if matches!(r.kind, Kind::Poll | Kind::Panic) {
            return (pid(r.a_high()), tid(r.a_low()));
        }
        let poll = self.recording.cause(index).and_then(|n| self.recording.get(n)).filter(|r| r.kind == Kind::Poll);
        match (poll, r.kind) {
            (Some(poll), _) => (pid(poll.a_high()), tid(poll.a_low())),
            (None, Kind::Clock | Kind::Limit) => (pid(r.a_low()), STATE_TRACK),
            (None, Kind::Violation | Kind::Phase | Kind::Name) => (FAULTS, STATE_TRACK),
            (None, _) => (pid(r.a_high()), STATE_TRACK),
        }
    }

    /// Adds a slice at the send and at the delivery of a message, and an arrow between them.
    fn arrow(&self, index: usize, r: &Record<'_>, events: &mut Vec<Value>) {
        let (_, what) = self.describe(index, r);
        let arrives = r.kind == Kind::Deliver;
        let (process, task) = match r.kind {
            Kind::Send => self.track(index, r),
            Kind::Deliver => (pid(r.a_low()), STATE_TRACK),
            _ => (pid(r.a_high()), STATE_TRACK),
        };
        events.push(with(entry("X", &what, r.at, process, task), "dur", MESSAGE_US));
        let sent = if arrives { self.recording.cause(index) } else { Some(index) };
        if let Some(sent) = sent.filter(|_| r.kind != Kind::Drop) {
            let head = entry(if arrives { "f" } else { "s" }, "message", r.at, process, task);
            let head = with(head, "id", sent as u64);
            events.push(if arrives { with(head, "bp", "e") } else { head });
        }
    }
}

fn named(what: &str, name: &str, pid: u64, tid: u64) -> Value {
    json!({ "ph": "M", "name": what, "pid": pid, "tid": tid, "args": { "name": name } })
}

/// Adds the running and paused states of a process as spans on its own track.
fn add_process_state(r: &Record<'_>, open: &mut Vec<&str>, events: &mut Vec<Value>) {
    const STARTS: u32 = 0;
    const PAUSED: u32 = 5;
    const RESUMED: u32 = 6;
    const ASKED_TO_END: u32 = 7;
    const SIGNALLED: u32 = 11;
    let (begins, ends) = match r.b as u32 {
        STARTS => (Some("running"), 0),
        PAUSED => (Some("paused"), 0),
        RESUMED => (None, 1.min(open.len())),
        ASKED_TO_END | SIGNALLED => (None, 0),
        _ => (None, open.len()),
    };
    for _ in 0..ends {
        if let Some(name) = open.pop() {
            events.push(entry("E", name, r.at, pid(r.a_high()), STATE_TRACK));
        }
    }
    if let Some(name) = begins {
        open.push(name);
        events.push(entry("B", name, r.at, pid(r.a_high()), STATE_TRACK));
    }
}

/// Adds a fault as a span from its injection to its end.
fn fault(r: &Record<'_>, events: &mut Vec<Value>) {
    let text = String::from_utf8_lossy(r.bytes);
    let phase = match r.b {
        b if b == Step::Injected as u64 => "b",
        b if b == Step::Healed as u64 => "e",
        _ => return,
    };
    events.push(with(entry(phase, &text, r.at, FAULTS, STATE_TRACK), "id", r.a));
}

#[cfg(test)]
mod tests {
    use super::*;
    use tumult_kernel::trace::{TraceHash, TraceHashInternals as _};

    #[test]
    fn signal_does_not_end_the_span_of_a_running_process() {
        let (mut open, mut events) = (vec![], vec![]);
        // Starts, receives SIGHUP, is paused, resumes, and exits.
        for change in [0, (1 << 32) | 0xb, 5, 6, 9] {
            let (at, hash) = (Time::from_nanos(7), TraceHash::from_bits(0));
            add_process_state(
                &Record { at, kind: Kind::Process, a: 1, b: change, bytes: &[], hash },
                &mut open,
                &mut events,
            );
        }
        let spans: Vec<_> = events.iter().map(|e| format!("{} {}", e["ph"], e["name"]).replace('"', "")).collect();
        assert_eq!(spans, ["B running", "B paused", "E paused", "E running"]);
    }
}
