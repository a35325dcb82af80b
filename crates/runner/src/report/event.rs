//! Renders one event of a recording as a line of text and finds the task that caused it.

use std::io;
use std::time::Duration;

use super::packet::Packet;
use super::race::step_of;
use super::words::payload;
use tumult_base::{Seed, Signal, Time, without_colours};
use tumult_journal::Phase;
use tumult_kernel::net::DropReasonInternals as _;
use tumult_kernel::trace::{Kind, Log, Mark, Record, RecordInternals as _, Recording, RecordingInternals as _};
use tumult_runtime::net::DropReason;
use tumult_runtime::runtime::is_own_client;
use tumult_scenario::invariant::site_of_hash;

/// A recording and the names of its processes.
#[derive(Clone, Copy, Debug)]
pub(crate) struct RunView<'a> {
    pub(crate) recording: &'a Recording,
    pub(crate) names: &'a [String],
}

/// One event as a report shows it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct EventView {
    pub(crate) at_ns: u64,
    /// [`Kind::name`].
    pub(crate) kind: String,
    /// The whole line, with the time.
    pub(crate) line: String,
    /// The running task, with its process and spawn site, if known.
    pub(crate) task: Option<String>,
}

/// Descriptions of the process changes, by the second word of a `Kind::Process` event.
const PROCESS_CHANGES: [&str; 12] = [
    "starts",
    "finishes",
    "is killed",
    "loses power",
    "panics",
    "is paused",
    "resumes",
    "is asked to exit",
    "is killed: out of memory",
    "exits",
    "aborts",
    "receives",
];

/// The change that is followed by a signal number.
const SIGNALLED: u32 = 11;

/// Names of the disk operations, by the operation number of a `Kind::Disk` event.
pub(super) const DISK: [&str; 19] = [
    "open",
    "read",
    "write",
    "set length",
    "sync",
    "metadata",
    "make directory",
    "read directory",
    "sync directory",
    "rename",
    "remove file",
    "remove directory",
    "change",
    "hard link",
    "snapshot",
    "restore",
    "set attributes",
    "allocate",
    "make special file",
];

/// Kinds that are too frequent and too technical for the last lines of a report.
const QUIET: [Kind; 4] = [Kind::Poll, Kind::Timer, Kind::Observe, Kind::Draw];

impl RunView<'_> {
    /// Returns the last `n` meaningful events until `until`, one line each. Returns nothing if processes and tasks have
    /// only been started.
    pub(crate) fn last(&self, n: usize, until: Time) -> Vec<String> {
        self.last_except(n, until, &|_, _| false)
    }

    /// Like [`last`](Self::last), but omits the starts and the ends of threads, which add nothing to a race.
    pub(crate) fn last_of_race(&self, n: usize, until: Time) -> Vec<String> {
        self.last_except(n, until, &|i, r| matches!(r.kind, Kind::Spawn | Kind::End) && self.is_thread(i, r.a_low()))
    }

    fn last_except(&self, n: usize, until: Time, is_omitted: &dyn Fn(usize, &Record<'_>) -> bool) -> Vec<String> {
        let is_quiet = |i, r: &Record<'_>| QUIET.contains(&r.kind) || step_of(r).is_some() || is_omitted(i, r);
        let is_shown = |i: usize| self.recording.get(i).is_some_and(|r| r.at <= until && !is_quiet(i, &r));
        let starts = |r: Record<'_>| r.kind == Kind::Spawn || r.kind == Kind::Process && r.b == 0;
        let is_meaningful = |i: usize| is_shown(i) && !self.recording.get(i).is_some_and(starts);
        if self.recording.logs().next().is_none() && !(0..self.recording.len()).any(is_meaningful) {
            return vec![];
        }
        let logs_after = |events| self.recording.logs_after(events).rev().filter(|log| log.at <= until);
        let of = |i: usize| logs_after(i + 1).map(|log| self.log(&log)).chain(is_shown(i).then(|| self.line(i)));
        let first = logs_after(0).map(|log| self.log(&log));
        let mut lines: Vec<String> = (0..self.recording.len()).rev().flat_map(of).chain(first).take(n).collect();
        lines.reverse();
        lines
    }

    /// Returns all events and `tracing` events, one line each.
    pub(crate) fn all(&self) -> impl Iterator<Item = String> {
        let logs_after = |events| self.recording.logs_after(events).map(|log| self.log(&log));
        logs_after(0)
            .chain((0..self.recording.len()).flat_map(move |i| std::iter::once(self.line(i)).chain(logs_after(i + 1))))
    }

    /// Returns the `tracing` events, one line each.
    pub(crate) fn logs(&self, seed: Seed) -> impl Iterator<Item = String> {
        self.recording.logs().map(move |log| {
            let who = log.process.map_or("(test)", |process| self.name(process));
            let task = log.task.and_then(|task| self.recording.task(log.after.saturating_sub(1), task));
            let (slash, task) = task.map_or(("", ""), |(name, _)| ("/", name));
            format!("{:>12} seed {seed} {who}{slash}{task}  {}", log.at, log_text(&log))
        })
    }

    fn log(&self, log: &Log<'_>) -> String {
        let who = log.process.map_or("", |process| self.name(process));
        self.with_time(log.at, who, &log_text(log))
    }

    fn with_time(&self, at: Time, who: &str, what: &str) -> String {
        let width = self.names.iter().map(|n| n.chars().count()).max().unwrap_or(0).min(20);
        format!("{at:>12}  {who:<width$}  {what}").trim_end().to_owned()
    }

    /// Returns an event for reports, or `None` if `index` is behind the end.
    pub(crate) fn event_view(&self, index: usize) -> Option<EventView> {
        let record = self.recording.get(index)?;
        let task = self.acting(index).map(|(process, task)| self.task(index, process, task));
        let kind = record.kind.name().to_owned();
        Some(EventView { at_ns: record.at.as_nanos(), kind, line: self.line(index), task })
    }

    /// Describes an event: the process and what it did.
    pub(crate) fn describe_with_process(&self, index: usize) -> String {
        let Some(record) = self.recording.get(index) else { return "the end".into() };
        let (who, what) = self.describe(index, &record);
        format!("{who} {what}").trim().to_owned()
    }

    fn line(&self, index: usize) -> String {
        let record = self.recording.get(index).expect("the index is within the recording");
        let (who, what) = self.describe(index, &record);
        self.with_time(record.at, who, &what)
    }

    /// Describes what happened in an event, without time and process.
    pub(super) fn what(&self, index: usize) -> String {
        let record = self.recording.get(index).expect("the index is within the recording");
        self.describe(index, &record).1
    }

    pub(crate) fn name(&self, process: u32) -> &str {
        self.names.get(process as usize).map_or("(test)", String::as_str)
    }

    /// Describes a task with its process and spawn site.
    pub(super) fn task(&self, index: usize, process: u32, task: u32) -> String {
        match self.recording.task(index, task) {
            Some((name, site)) if site.is_empty() || is_own_client(&site) => {
                format!("task `{name}` of {}", self.name(process))
            }
            Some((name, site)) => format!("task `{name}` of {}, spawned at {site}", self.name(process)),
            None => format!("task {task} of {}", self.name(process)),
        }
    }

    /// Returns whether a task is a thread of a program. Only those have no spawn site.
    fn is_thread(&self, index: usize, task: u32) -> bool {
        self.recording.task(index, task).is_some_and(|(_, site)| site.is_empty())
    }

    /// Returns the process and the task of an event: those in the event itself, or those that ran when it happened. An
    /// event of the simulation itself, such as a timer, belongs to the task that it wakes.
    fn acting(&self, index: usize) -> Option<(u32, u32)> {
        let record = self.recording.get(index)?;
        let own = |r: &Record<'_>| (r.a_high(), r.a_low());
        let poll = |r: &Record<'_>| r.kind == Kind::Poll;
        match record.kind {
            Kind::Poll | Kind::End | Kind::Panic => Some(own(&record)),
            Kind::Timer | Kind::Deliver => {
                let mut after = (index + 1..self.recording.len()).map_while(|i| self.recording.get(i));
                after.find(poll).filter(|r| r.at == record.at).map(|r| own(&r))
            }
            _ => {
                let mut before = (0..index).rev().map_while(|i| self.recording.get(i));
                before.find(poll).filter(|r| r.at == record.at).map(|r| own(&r))
            }
        }
    }

    /// Describes the packet of an event. A datagram that arrives has its own bytes, which a link may have damaged.
    fn contents(&self, index: usize, r: &Record<'_>) -> String {
        let sent = Packet::of(self.recording, index).filter(|_| r.kind == Kind::Send || r.bytes.is_empty());
        sent.map_or_else(|| payload(r.bytes), Packet::describe)
    }

    /// Returns the process of an event, and what happened.
    pub(super) fn describe(&self, index: usize, r: &Record<'_>) -> (&str, String) {
        let text = || String::from_utf8_lossy(r.bytes);
        let label = |task| match self.recording.task(index, task) {
            Some((name, _)) => format!("`{name}`"),
            None => format!("task {task}"),
        };
        let site = |task| {
            let site = self.recording.task(index, task).map(|(_, at)| at);
            site.filter(|at| !is_own_client(at)).map_or_else(String::new, |at| format!("   {at}"))
        };
        let own = self.name(r.a_high());
        match r.kind {
            Kind::Spawn if self.is_thread(index, r.a_low()) => (own, "starts a thread".to_owned()),
            Kind::Spawn => (own, format!("spawns {}{}", label(r.a_low()), site(r.a_low()))),
            Kind::Poll => (own, format!("runs {} (wake {})", label(r.a_low()), r.b)),
            Kind::End => {
                let how = ["finishes", "is aborted", "panics", "ends with its process"];
                (own, format!("{} {}", label(r.a_low()), how.get(r.b as usize).unwrap_or(&"ends")))
            }
            Kind::Timer => ("", format!("timer {} fires", r.a)),
            Kind::Send => (own, format!("-> {} #{}, {}", self.name(r.a_low()), r.b, self.contents(index, r))),
            Kind::Deliver => (self.name(r.a_low()), format!("<- {own} #{}, {}", r.b, self.contents(index, r))),
            Kind::Drop => {
                let (why, number) = r.packet();
                let why = DropReason::from_word(why).map_or("dropped", DropReason::reason);
                (own, format!("-> {} #{number} {why}", self.name(r.a_low())))
            }
            Kind::Corrupt => {
                let (what, number) = r.packet();
                let what = if what == 1 { "payload" } else { "port" };
                (own, format!("-> {} #{number}, {what} damaged", self.name(r.a_low())))
            }
            Kind::Process => {
                let what = PROCESS_CHANGES.get(r.b as u32 as usize).unwrap_or(&"changes");
                let number = (r.b >> 32) as i32;
                let status =
                    match Signal::ALL.into_iter().find(|s| r.b as u32 == SIGNALLED && s.number() == number as u32) {
                        Some(signal) => format!(" {signal}"),
                        None if number == 0 => String::new(),
                        None => format!(" with {number}"),
                    };
                let life = if r.a_low() == 0 { String::new() } else { format!(", incarnation {}", r.a_low() + 1) };
                (own, format!("{what}{status}{life}"))
            }
            Kind::Clock => (self.name(r.a_low()), clock_change(r.a_high(), r.b as i64)),
            Kind::Name => ("", format!("name {}", text())),
            Kind::Limit => (self.name(r.a_low()), format!("may open at most {} files and sockets", r.b)),
            Kind::Disk => (own, format!("disk {}", disk_operation(r, self.recording.explanation(index)))),
            Kind::Cpu => (
                own,
                match r.a_low() {
                    0 => format!("starts {:?} of CPU work", Duration::from_nanos(r.b)),
                    1 => "finishes its CPU work".into(),
                    2 => "abandons its CPU work".into(),
                    _ => format!("has {} % of its cores left", 100.0 - r.b as f64 / 10_000.0),
                },
            ),
            Kind::Memory => (
                own,
                match r.a_low() {
                    0 => format!("reserves {} bytes of memory", r.b),
                    1 => format!("frees {} bytes of memory", r.b),
                    4 => format!("fails to reserve {} bytes: out of memory", r.b),
                    _ => format!("has {} % of its machine's memory left", 100.0 - r.b as f64 / 10_000.0),
                },
            ),
            Kind::Fault => {
                let steps = ["planned", "injected", "healed", "skipped", "took effect"];
                let step = steps.get(r.b as usize).unwrap_or(&"changes");
                ("", format!("fault {} {step}  {}", r.a + 1, text()))
            }
            Kind::Point => (own, step_of(r).map_or_else(|| format!("reaches `{}`", text()), str::to_owned)),
            Kind::Draw => (own, format!("draws {}", payload(r.bytes))),
            Kind::Observe => {
                // Only the states of tumult's own liveness checks have no name.
                let update = self.recording.state(r.a_high()).map(|state| format!("updates `{state}`"));
                (self.name(r.a_low()), update.unwrap_or_else(|| "records its progress".to_owned()))
            }
            Kind::Violation => ("", format!("** {} **", text().lines().next().unwrap_or_default())),
            Kind::Phase => {
                let phase = Phase::ALL.get(r.a as usize).map_or("?", |p| p.as_str());
                ("", format!("phase {phase} begins"))
            }
            Kind::Overlay => ("", format!("network overlay {} {}", r.a, if r.b == 1 { "begins" } else { "ends" })),
            Kind::Panic => (own, format!("{} panics: {}", label(r.a_low()), text())),
            Kind::Segment => ("", format!("segment {}", segment(r.a, r.b))),
            Kind::Output => (
                own,
                format!("{} \"{}\"", if r.b == 1 { "prints" } else { "prints to stderr" }, without_colours(&text())),
            ),
            Kind::Note => (own, format!("notes \"{}\"", text())),
            Kind::Site => {
                let site = site_of_hash(r.b).map_or_else(|| text().into_owned(), ToString::to_string);
                (own, format!("hits {site} ({})", r.a_low()))
            }
        }
    }
}

/// Describes a disk operation: its name, and its data, its paths or its error. `file` is the path of the open file, if the
/// trace does not contain it.
fn disk_operation(r: &Record<'_>, file: Option<&str>) -> String {
    let what = DISK.get(r.a_low() as usize).unwrap_or(&"operation");
    let text = String::from_utf8_lossy(r.bytes);
    if r.b >> 63 == 1 {
        return format!("{what} of {text} fails: {}", io::Error::from_raw_os_error(r.b as i32));
    }
    let details = match *what {
        "read" | "write" | "allocate" => payload(r.bytes),
        "set length" => format!("to {} bytes", r.bytes.try_into().map_or(0, u64::from_le_bytes)),
        _ => text.replace('\0', " -> "),
    };
    [what, file.unwrap_or_default(), &details].into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join(" ")
}

/// Describes a change of a clock: its kind, and its amount in nanoseconds or in thousandths of a ppm.
fn clock_change(kind: u32, amount: i64) -> String {
    let ms = |ns: i64| format!("{} ms", ns as f64 / 1e6);
    match kind {
        0 => format!("wall clock jumps by {}", ms(amount)),
        1 => format!("clocks drift by {} ppm from now on", amount / 1_000),
        2 => format!("wall clock smears a leap second over {}", ms(amount)),
        _ => "leap smear ends".into(),
    }
}

/// Formats a `tracing` event without time and process.
pub(super) fn log_text(log: &Log<'_>) -> String {
    format!("{:>5} {}: {}", log.level, log.target, log.text)
}

/// Formats a `tracing` event with its source location, and for a span whether it begins or ends.
pub(super) fn log_text_with_site(log: &Log<'_>) -> String {
    let what = match log.mark {
        Mark::Event => "",
        Mark::Begins(_) => " begins",
        Mark::Ends(_) => " ends",
    };
    let site = if log.target.starts_with("tumult_scenario::experiments") { "" } else { log.site };
    format!("{}{what}   {site}", log_text(log).trim_start()).trim_end().to_owned()
}

/// Formats the ports, flags and length of a TCP segment.
fn segment(ports: u64, what: u64) -> String {
    let names = ["SYN", "ACK", "FIN", "RST", "PROBE"];
    let flags: Vec<_> = (0..).zip(names).filter(|(n, _)| what >> 32 >> n & 1 == 1).map(|(_, name)| name).collect();
    format!(":{} -> :{} {}, {} bytes", ports >> 16, ports & 0xffff, flags.join(" "), what as u32)
}

#[cfg(test)]
mod tests {
    use super::*;
    use tumult_base::Site;
    use tumult_kernel::trace::Trace;

    const A: u64 = 0;
    const B: u64 = 1;

    fn recording() -> Recording {
        let mut trace = Trace::new(true);
        let at = |ms: u64| Time::from_nanos(ms * 1_000_000);
        let pair = |high: u64, low: u64| high << 32 | low;
        trace.note(at(0), Kind::Process, pair(A, 0), 0, &[]);
        trace.note(at(0), Kind::Spawn, pair(A, 3), u64::MAX, &[]);
        trace.label(3, "main", Some(Site::caller()));
        trace.note(at(0), Kind::Poll, pair(A, 3), 0, &[]);
        trace.note(at(0), Kind::Send, pair(A, B), 7, b"ping");
        trace.note(at(1), Kind::Drop, pair(A, B), 1 << 56 | 7, &[]);
        trace.note(at(2), Kind::Timer, 40, 0, &[]);
        trace.note(at(2), Kind::Poll, pair(A, 3), 1, &[]);
        trace.note(at(2), Kind::Deliver, pair(A, B), 8, &[1, 2]);
        trace.note(at(3), Kind::Process, pair(B, 1), 2, &[]);
        trace.note(at(3), Kind::Draw, pair(B, 1), 2, &[9, 9]);
        trace.note(at(3), Kind::Panic, pair(A, 3), 0, b"lost");
        trace.take_recording().unwrap()
    }

    fn view<'a>(recording: &'a Recording, names: &'a [String]) -> RunView<'a> {
        RunView { recording, names }
    }

    #[test]
    fn events_are_rendered_as_lines() {
        let (recording, names) = (recording(), ["alpha".to_owned(), "b".to_owned()]);
        let lines = view(&recording, &names).last(100, Time::MAX).join("\n");
        let lines = lines.replace(&recording.task(1, 3).unwrap().1, "FILE:LINE");
        insta::assert_snapshot!(lines);
        assert_eq!(view(&recording, &names).last(2, Time::MAX).len(), 2);
        assert!(view(&recording, &names).last(100, Time::ZERO).iter().all(|l| l.trim_start().starts_with("0.000s")));
        let mut started = Trace::new(true);
        started.note(Time::ZERO, Kind::Process, A << 32, 0, &[]);
        started.note(Time::ZERO, Kind::Spawn, A << 32 | 3, u64::MAX, &[]);
        assert!(view(&started.take_recording().unwrap(), &names).last(100, Time::MAX).is_empty());
    }

    #[test]
    fn last_events_of_a_race_lack_only_the_starts_and_ends_of_threads() {
        let (mut trace, names) = (Trace::new(true), ["app".to_owned()]);
        for (task, site) in [(1, None), (2, Some(Site::caller()))] {
            trace.note(Time::ZERO, Kind::Spawn, u64::from(task), u64::MAX, &[]);
            trace.label(task, "thread", site);
            trace.note(Time::ZERO, Kind::End, u64::from(task), 0, &[]);
        }
        let recording = trace.take_recording().unwrap();
        let all = view(&recording, &names).last(100, Time::MAX);
        assert!(all[0].ends_with("starts a thread") && all[2].contains("spawns `thread`"), "{all:?}");
        assert_eq!(view(&recording, &names).last_of_race(100, Time::MAX), all[2..]);
    }

    #[test]
    fn machine_and_clock_events_are_rendered_as_lines() {
        let mut trace = Trace::new(true);
        for (kind, what, amount) in [
            (Kind::Cpu, 0, 1_500_000),
            (Kind::Cpu, 3, 950_000),
            (Kind::Memory, 0, 4096),
            (Kind::Memory, 4, 9),
            (Kind::Process, 0, 8),
            (Kind::Process, 0, 0xf << 32 | 0xb),
            (Kind::Process, 0, 3 << 32 | 9),
        ] {
            trace.note(Time::ZERO, kind, A << 32 | what, amount, &[]);
        }
        for (how, by) in [(0, -800_000_000_i64), (1, 200_000), (2, 86_400_000_000_000)] {
            trace.note(Time::ZERO, Kind::Clock, how << 32 | A, by as u64, &[]);
        }
        let (recording, names) = (trace.take_recording().unwrap(), ["a".to_owned()]);
        let lines = view(&recording, &names).last(100, Time::MAX);
        let logged: Vec<&str> = lines.iter().map(|l| l.trim_start().trim_start_matches("0.000s  a  ")).collect();
        assert_eq!(
            logged,
            [
                "starts 1.5ms of CPU work",
                "has 5 % of its cores left",
                "reserves 4096 bytes of memory",
                "fails to reserve 9 bytes: out of memory",
                "is killed: out of memory",
                "receives SIGTERM",
                "exits with 3",
                "wall clock jumps by -800 ms",
                "clocks drift by 200 ppm from now on",
                "wall clock smears a leap second over 86400000 ms",
            ]
        );
    }

    #[test]
    fn disk_operations_name_their_data_paths_and_errors() {
        let mut trace = Trace::new(true);
        for (operation, outcome, bytes) in [
            (2, 4, &b"data"[..]),
            (3, 8, &4096_u64.to_le_bytes()),
            (4, 0, b""),
            (9, 7, b"/new\0/old"),
            (0, 1 << 63 | 2, b"/missing"),
        ] {
            trace.note(Time::ZERO, Kind::Disk, A << 32 | operation, outcome, bytes);
        }
        trace.note(Time::ZERO, Kind::Disk, A << 32 | 2, 3, b"abc");
        trace.explain(5, "/log".into());
        let (recording, names) = (trace.take_recording().unwrap(), ["a".to_owned()]);
        let words: Vec<String> = (0..6).map(|n| view(&recording, &names).describe_with_process(n)).collect();
        assert_eq!(
            words[..4],
            [
                "a disk write 4 bytes \"data\"",
                "a disk set length to 4096 bytes",
                "a disk sync",
                "a disk rename /new -> /old",
            ]
        );
        assert!(words[4].starts_with("a disk open of /missing fails: "), "{}", words[4]);
        assert_eq!(words[5], "a disk write /log 3 bytes \"abc\"");
    }

    #[test]
    fn events_are_attributed_to_their_task() {
        let (recording, names) = (recording(), ["alpha".to_owned(), "b".to_owned()]);
        let view = view(&recording, &names);
        let task = |i| view.event_view(i).unwrap().task;
        let main = Some(format!("task `main` of alpha, spawned at {}", recording.task(1, 3).unwrap().1));
        assert_eq!(task(3), main, "a sent message belongs to the sending task");
        assert_eq!(task(5), main, "a timer belongs to the task that it wakes");
        assert_eq!(task(4), None, "no task runs at that instant");
        assert_eq!(view.event_view(100), None);
    }
}
