//! The facts about a run's executables that its report needs: their files, their crashes and their last output.
//!
//! None of them is a part of the trace.

mod outcome;
mod parts;

use std::collections::VecDeque;
use std::fmt::Debug;
use std::ops::Range;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::incidents::Incidents;
use super::output::{self, Line, cut};
use super::plain_test::PlainTest;
use super::requests::Requests;
use super::steps::{Caller, Steps};
use super::{CodeLine, Locator};
pub use outcome::ExecutablesOutcome;
pub use parts::{Counters, FileUse, RealProcesses, TestMachine, TestSetup};
use tumult_base::{ProcessId, Time, Variation, VecMap, is_outer_frame};
use tumult_kernel::task::TaskId;

/// Stands for the real processor among the files of a run.
pub const PROCESSOR: &str = "/proc/cpuinfo";
/// The time limits of waits that are no polling. A longer one stands for a wait without end.
pub const LONG_WAITS: Range<Duration> = Duration::from_secs(120)..Duration::from_hours(10 * 365 * 24);
/// The system calls from which a plain test is a stress test. They take about half a second.
pub const STRESS_CALLS: u64 = 20_000;

/// Maximum number of different crashes. A further one replaces the last.
const CRASHES_MAX: usize = 4;
/// Number of lines of output that are kept for each process.
const KEPT_LINES: usize = 1024;
/// Number of those for the frames of one stack.
const KEPT_FRAMES: usize = 32;
/// The message of a panic follows it in at most this many lines, within this time.
const MESSAGE_LINES: usize = 4;
const MESSAGE_TIME: Duration = Duration::from_millis(1);
/// Maximum number of frames of an endless loop in a report.
const LOOP_FRAMES_MAX: usize = 4;

/// The return addresses of a thread of an executable. Symbols are read only when a method needs them.
pub trait ForeignStack: Debug {
    /// Returns numbers that are equal for equal stacks.
    fn identity(&self) -> Box<[usize]>;
    /// Returns the innermost line of the program itself; empty if it is unknown.
    fn place(&self, locator: &Locator) -> String;
    /// Returns the names of a few functions outside the system, innermost first, or else one address.
    fn functions(&self) -> String;
    /// Returns the symbols of all frames, innermost first, without reading debug information.
    fn symbols(&self) -> Vec<String>;
    /// Returns the lines of the program and of its packages, innermost first.
    fn code_lines(&self, locator: &Locator) -> Vec<CodeLine>;
    /// Describes the frames that matter to a reader, innermost first.
    fn lines(&self, locator: &Locator) -> Vec<String>;
    /// Returns the place in the program from which the thread has come.
    fn caller(&self, _locator: &Locator) -> Caller {
        Caller::default()
    }
}

/// A crash, a panic or a failing exit of an executable, or the state in which it has failed the run.
#[derive(Debug)]
pub struct Crash {
    /// The process of the simulation.
    pub process: ProcessId,
    /// The ID of the executable's process within that machine.
    pub pid: i32,
    /// The virtual time.
    pub at: Time,
    /// The start of the machine's incarnation. Earlier output belongs to another one.
    pub since: Time,
    /// The command line of its last child, if that has failed with the same status.
    pub failed_child: Option<String>,
    /// The subject of the report's sentence: `db`, or `` `psql` on db``.
    pub who: String,
    /// Its predicate: `ended by SIGSEGV`.
    pub what: String,
    /// The stacks, with the names of their threads.
    pub stacks: Vec<(String, Box<dyn ForeignStack>)>,
}

impl Crash {
    /// Describes the crash in one sentence.
    pub fn sentence(&self) -> String {
        format!("{} {}", self.who, self.what)
    }
}

/// A limit of the simulation at which a run has failed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Limit {
    /// The program has used this, which ends a run.
    Unsupported(String),
    /// The program has got an error for this, and has failed later, perhaps for that reason.
    Refused(String),
    /// A thread has made no system call for this CPU time.
    Watchdog(Duration),
}

/// The state of an ordinary program during its start-up, in which it is loaded.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Loading {
    /// The program has done nothing that a seed could change.
    Begun,
    /// The main thread, which is this task, waits for the end of the start-up.
    Done(TaskId),
}

/// The way in which a program has used a path.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum PathUse {
    /// It has opened or examined the file.
    Lookup,
    /// It has tried to create, rename or remove the name.
    Edit,
    /// It has read the directory.
    Listing,
    /// It has opened the file for the first time.
    FirstOpen {
        /// Whether that has discarded the contents.
        truncates: bool,
    },
}

/// The last of equal crashes.
#[derive(Debug)]
struct Entry {
    crash: Crash,
    count: u64,
    output: Vec<Line>,
    /// The index in `output` at which the message of a panic begins.
    message: usize,
    /// The end of the process that a panic has caused.
    end: Option<String>,
}

/// The port of Docker's API. Among the unserved ports, it also stands for Docker's socket.
pub const DOCKER_PORT: u16 = 2375;

/// The facts, during the run.
#[derive(Debug, Default)]
pub struct Executables {
    /// The machine of an ordinary test, and its attempts to reach others.
    pub tested: TestMachine,
    /// The way in which this run starts an ordinary test.
    pub setup: TestSetup,
    /// The amount of work that the programs have done.
    pub counters: Counters,
    /// The real processes behind the executables.
    pub processes: RealProcesses,
    /// The files that the programs have read and written.
    pub file_use: FileUse,
    /// The limit that has ended the run.
    pub limit: Option<Limit>,
    /// The course of an ordinary test.
    pub test: PlainTest,
    /// The tests that run in the process.
    pub harness: super::harness::Harness,
    /// The name of a thread that computes without end, and the frames in which it spends most of its time.
    pub endless_loop: Option<(String, Box<dyn ForeignStack>)>,
    /// The steps of the threads.
    pub steps: Steps,
    /// The crashes and panics for the verdict.
    pub incidents: Incidents,
    /// The requests of the client that the failure names.
    pub requests: Option<Requests>,
    files: Vec<String>,
    /// For each process with executables, the last lines that belong to no crash.
    output: VecMap<ProcessId, VecDeque<Line>>,
    crashes: Vec<Entry>,
    /// The index of the last crash if it is a panic, and the number of lines that its message may still have.
    panic: Option<(usize, usize)>,
}

impl Executables {
    /// Returns whether a process is a server of an ordinary test.
    pub fn serves_test(&self, process: ProcessId) -> bool {
        self.tested.process.is_some_and(|tested| tested != process)
    }

    /// Notes that a process begins to connect to another one.
    pub fn note_contact(&mut self, from: ProcessId, to: ProcessId, now: Time) {
        if self.tested.process == Some(from) && to != from {
            self.tested.contacts.get_or_insert(to, (now, now)).1 = now;
        }
    }

    /// Notes that nothing listens at a port of the loopback to which a process connects.
    pub fn note_unserved(&mut self, process: ProcessId, port: u16) {
        self.tested.unserved_ports.extend((self.tested.process == Some(process)).then_some(port));
    }

    /// Returns whether the run has a variation of this kind.
    pub fn varies(&self, kind: fn(u64) -> Variation) -> bool {
        self.setup.variations.iter().any(|it| std::mem::discriminant(it) == std::mem::discriminant(&kind(0)))
    }

    /// Returns whether the run is one of tests, and these have made [`STRESS_CALLS`] on average.
    pub const fn is_stress_test(&self) -> bool {
        !self.harness.tests.is_empty() && self.counters.calls >= STRESS_CALLS * self.harness.tests.len() as u64
    }

    /// Returns the time within which one step of a panic follows another: the `usual` one, unless threads stall.
    pub fn panic_window(&self, usual: Duration) -> Duration {
        if self.varies(Variation::SlowThreads) { Duration::from_secs(60) } else { usual }
    }

    /// Notes that `process` executes the code of a real file.
    pub fn add_file(&mut self, process: ProcessId, path: &str) {
        self.output.get_or_insert(process, VecDeque::new());
        if !self.files.iter().any(|known| known == path) {
            self.files.push(path.to_owned());
        }
    }

    /// Counts a line of output, and keeps it if `process` has executables.
    pub fn add_line(&mut self, process: ProcessId, at: Time, line: &[u8]) {
        self.counters.output_lines += 1;
        let window = self.panic_window(MESSAGE_TIME);
        let Some(output) = self.output.get_mut(&process).filter(|_| !line.trim_ascii().is_empty()) else { return };
        let line = (at, String::from_utf8_lossy(line).into_owned());
        self.incidents.add_line(process, at, &line.1);
        if self.tested.process == Some(process) {
            self.test.add_line(&line.1);
        }
        if let Some((index, left @ 1..)) = &mut self.panic
            && let entry = &mut self.crashes[*index]
            && entry.crash.process == process
            && at.saturating_since(entry.crash.at) <= window
        {
            *left -= 1;
            return entry.output.push(line);
        }
        if is_outer_frame(&line.1, output.iter().map(|(_, text)| text.as_str()), KEPT_FRAMES) {
            return;
        }
        if output.len() == KEPT_LINES {
            output.pop_front();
        }
        output.push_back(line);
    }

    /// Adds a panic of a Rust program, whose message follows.
    pub fn add_panic(&mut self, panic: Crash) {
        self.panic = Some((self.insert(panic), MESSAGE_LINES));
    }

    /// Adds a crash. If a panic `may_be_the_cause`, and the same process has just panicked, that stack says more. Returns the
    /// one that the report shows.
    pub fn add_crash(&mut self, crash: Crash, may_be_the_cause: bool) -> &Crash {
        let window = self.panic_window(Duration::from_secs(1));
        let panic = self.panic.take().map(|(index, _)| &mut self.crashes[index]).filter(|_| may_be_the_cause);
        match panic.filter(|panic| (panic.crash.process, panic.crash.pid) == (crash.process, crash.pid)) {
            Some(panic) if panic.crash.at + window > crash.at => panic.end = Some(crash.what),
            _ => drop(self.insert(crash)),
        }
        &self.crashes.last().expect("it is the panic or the crash").crash
    }

    /// Gives a crash the last output of its process, and returns its index.
    fn insert(&mut self, crash: Crash) -> usize {
        let mut output = self.output.get_mut(&crash.process).map_or_default(std::mem::take);
        output.retain(|(at, _)| *at >= crash.since);
        let equal =
            self.crashes.iter().position(|other| (&other.crash.who, &other.crash.what) == (&crash.who, &crash.what));
        let count = equal.map_or(0, |index| self.crashes.remove(index).count) + 1;
        self.crashes.truncate(CRASHES_MAX - 1);
        let output = output::last(&output);
        self.crashes.push(Entry { crash, count, message: output.len(), output, end: None });
        self.crashes.len() - 1
    }

    /// Returns the place of the panic that has ended a Rust program, if that is the last crash, and the lines that follow.
    pub fn fatal_panic(&self) -> Option<(&str, impl Iterator<Item = &str>)> {
        let entry = self.crashes.last().filter(|entry| entry.end.is_some())?;
        let lines = entry.output[entry.message..].iter().map(|(_, text)| text.as_str());
        Some((entry.crash.what.strip_prefix("panicked at ")?, lines))
    }

    /// Of the output of the last crash, keeps only the lines before its panic that `is_relevant` accepts.
    pub fn trim_fatal_panic(&mut self, is_relevant: impl Fn(&str) -> bool) {
        let is_captured = self.varies(Variation::Test);
        if let Some(entry) = self.crashes.last_mut() {
            // The harness prints the panics of several tests at its end, so the stack is its own.
            entry.crash.stacks.retain(|_| !is_captured);
            entry.output.truncate(entry.message.saturating_sub(1));
            entry.output.retain(|(_, text)| is_relevant(text));
            entry.message = entry.output.len();
        }
    }

    /// Returns the real paths of the executables and libraries.
    pub fn files(&self) -> &[String] {
        &self.files
    }

    /// Returns the last line that a process has printed.
    pub fn last_line(&self, process: ProcessId) -> Option<&str> {
        Some(&self.output.get(&process)?.back()?.1)
    }

    /// Returns the lines of a process that a report could show.
    pub fn kept_lines(&self, process: ProcessId) -> impl Iterator<Item = &str> {
        let of_crashes = self.crashes.iter().filter(move |it| it.crash.process == process).flat_map(|it| &it.output);
        of_crashes.chain(self.output.get(&process).into_iter().flatten()).map(|(_, text)| text.as_str())
    }

    /// Returns the number of the process and the time of each crash.
    pub fn crashed(&self) -> Vec<(u32, Time)> {
        self.crashes.iter().map(|entry| (entry.crash.process.0, entry.crash.at)).collect()
    }

    /// Describes the crashes. This reads the symbols of their executables.
    pub fn describe_crashes(&self) -> Vec<String> {
        let describe = |entry: &Entry| tumult_interpose::outside(|| entry.describe(&Locator::new()));
        self.crashes.iter().flat_map(describe).collect()
    }

    /// Describes the endless loop, if there is one.
    pub fn describe_loop(&self) -> Vec<String> {
        let describe =
            |(thread, frames): &(String, Box<dyn ForeignStack>)| describe_loop(&format!("a loop: {thread}"), &**frames);
        tumult_interpose::outside(|| self.endless_loop.iter().flat_map(describe).collect())
    }

    /// Describes the last output of each process. `names` are those of all processes.
    pub fn describe_output(&self, names: &[String]) -> Vec<String> {
        let all = self.output.entries().iter();
        all.flat_map(|(process, lines)| describe_lines(&names[process.index()], &output::last(lines))).collect()
    }

    /// Describes the last lines and warnings that the process with this `name` has printed from `since` on.
    pub fn describe_relevant_output(&self, process: ProcessId, name: &str, since: Time) -> Vec<String> {
        self.output.get(&process).map_or_else(Vec::new, |lines| describe_lines(name, &output::relevant(lines, since)))
    }
}

fn describe_lines(name: &str, lines: &[Line]) -> Vec<String> {
    lines.iter().map(|(at, text)| format!("{:>12}  {name}  {}", at.to_string(), cut(text))).collect()
}

impl Entry {
    fn describe(&self, locator: &Locator) -> Vec<String> {
        let Crash { at, who, what, stacks, failed_child, .. } = &self.crash;
        let end = self.end.as_ref().map_or_else(String::new, |end| format!(" and {end}"));
        let times = if self.count > 1 { format!("{} times, the last ", self.count) } else { String::new() };
        let mut lines = vec![format!("{who} {what}{end} ({times}at {at})")];
        lines.extend(
            failed_child.iter().map(|command| format!("  after its last command had failed: {}", cut(command))),
        );
        // A Go program has printed the stack of its crash, and only exits here.
        let has_own_stack = self.output.first().is_some_and(output::begins_go_crash)
            && self.output.iter().any(|(_, text)| text.starts_with("goroutine "));
        for (thread, stack) in stacks.iter().filter(|_| !has_own_stack) {
            lines.push(format!("  {thread}:"));
            lines.extend(stack.lines(locator).into_iter().map(|frame| format!("    {frame}")));
        }
        lines.extend((!self.output.is_empty()).then(|| "  last output:".to_owned()));
        lines.extend(self.output.iter().map(|(at, text)| format!("    {:>12}  {}", at.to_string(), cut(text))));
        lines
    }
}

/// Describes a thread that spends its time in these frames. This reads the symbols of its executable.
pub fn describe_loop(thread: &str, frames: &dyn ForeignStack) -> Vec<String> {
    let locator = Locator::new();
    let located: Vec<_> =
        frames.code_lines(&locator).iter().map(|it| format!("{}   {}", it.function, it.location)).collect();
    let lines = if located.is_empty() { frames.lines(&locator) } else { located };
    let headline = lines.first().map(|_| format!("{thread} keeps computing within these functions"));
    headline.into_iter().chain(lines.iter().take(LOOP_FRAMES_MAX).map(|line| format!("  {line}"))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    const DB: ProcessId = ProcessId(0);

    fn crash(what: &str) -> Crash {
        let (who, what, at) = ("db".into(), what.into(), Time::ZERO);
        Crash { process: DB, pid: 7, at, since: at, failed_child: None, who, what, stacks: vec![] }
    }

    fn after(lines: impl Iterator<Item = String>) -> Executables {
        let mut all = Executables::default();
        all.add_file(DB, "/db");
        lines.for_each(|line| all.add_line(DB, Time::ZERO, line.as_bytes()));
        all
    }

    #[test]
    fn deep_stack_does_not_displace_its_message() {
        let stack = |message: &str| [message.to_owned()].into_iter().chain((0..300).map(|n| format!("\tat f{n}")));
        let mut all = after(stack("cannot start").chain(stack("Caused by: empty file")));
        all.add_crash(crash("ended"), false);
        let shown: Vec<&str> = all.crashes[0].output.iter().map(|(_, text)| text.trim()).collect();
        assert_eq!(
            shown,
            ["cannot start", "at f0", "at f1", "at f2", "Caused by: empty file", "at f0", "at f1", "at f2"]
        );
    }

    #[test]
    fn equal_crashes_are_counted_and_the_last_crash_is_always_kept() {
        let mut all = after(std::iter::empty());
        for what in ["a", "a", "b", "c", "d", "e"] {
            all.add_crash(crash(what), false);
        }
        let lines = all.describe_crashes();
        assert_eq!(lines.len(), CRASHES_MAX);
        assert!(lines[0].starts_with("db a (2 times, the last at ") && lines[3].starts_with("db e (at "), "{lines:?}");
    }

    #[test]
    fn crash_omits_the_output_of_an_earlier_incarnation() {
        let (mut all, since) = (after(std::iter::once("first start".to_owned())), Time::from_nanos(5));
        all.add_line(DB, since, b"second start");
        all.add_crash(Crash { since, ..crash("ended") }, false);
        let text = all.describe_crashes().join("\n");
        assert!(text.contains("second start") && !text.contains("first start"), "{text}");
    }

    #[test]
    fn crash_shows_the_last_lines_or_the_start_of_the_stacks_of_go() {
        let shown = |first: &str| {
            let mut all = after(std::iter::once(first.to_owned()).chain((0..100).map(|n| format!("line {n}."))));
            all.add_crash(crash("ended"), false);
            all.describe_crashes().join("\n")
        };
        let (plain, go) = (shown("starting"), shown("panic: lost"));
        assert!(plain.ends_with("line 99.") && !plain.contains("starting"), "{plain}");
        assert!(go.contains("panic: lost") && !go.contains("line 99."), "{go}");
    }
}
