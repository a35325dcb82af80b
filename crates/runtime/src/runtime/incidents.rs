//! [`Incidents`]: the misbehaviour of executables that a run survives. The verdict needs all of it, whereas a report shows only
//! the last few crashes.

use std::collections::{BTreeMap, BTreeSet};

use super::executables::ForeignStack;
use super::tracebacks::PYTHON_START;
use tumult_base::{ProcessId, Time};

/// The exit status of a Rust program whose main thread has panicked.
pub const PANICKED: i32 = 101;

/// Maximum number of different lines of each kind.
const LINES_MAX: usize = 8;
/// Maximum number of routes whose refusals are kept.
const REFUSALS_MAX: usize = 256;

/// The way in which a process has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Manner {
    /// It has chosen to exit.
    Exit,
    /// A panic or a signal has ended it.
    Abort,
    /// The processor has refused an instruction, as with `SIGSEGV`.
    Trap,
}

impl Manner {
    /// Returns the manner of an exit with this status.
    pub const fn of_exit(code: i32) -> Self {
        if code == PANICKED { Self::Abort } else { Self::Exit }
    }
}

/// The unplanned end of a machine's first process, or the crash of a child.
#[derive(Clone, Debug)]
pub struct Death {
    /// The machine.
    pub process: ProcessId,
    /// Whether the machine's first process continues.
    pub is_of_child: bool,
    /// The virtual time.
    pub at: Time,
    /// The start of the machine's incarnation.
    pub since: Time,
    /// The end in words: `db ended by SIGSEGV`.
    pub what: String,
    /// Decides which faults can explain it.
    pub manner: Manner,
}

/// The first time for which a machine has found no listener at a port of another one.
#[derive(Clone, Copy, Debug)]
pub struct Refusal {
    /// The first attempt to connect.
    pub from: Time,
    /// The first later attempt that has found a listener.
    pub until: Option<Time>,
}

/// The incidents of a run.
#[derive(Debug, Default)]
pub struct Incidents {
    /// In the order of their times.
    pub deaths: Vec<Death>,
    /// The refused connections, by their source, their destination and its port.
    pub refusals: BTreeMap<(ProcessId, ProcessId, u16), Refusal>,
    /// The machine whose exit status the test reads itself, so that only its children can crash.
    pub supervised: Option<ProcessId>,
    /// The machines whose children are requests. The crash of such a child only fails its request.
    pub requesters: Vec<ProcessId>,
    /// The description of each panic that has not ended its process, with the stack of its first occurrence.
    pub panics: BTreeMap<String, Option<Box<dyn ForeignStack>>>,
    /// The lines in which a shell or an interpreter has said that it could not run a command.
    pub script_errors: BTreeSet<String>,
    /// The lines with which Python, Java or Ruby has reported an uncaught exception of a thread or a task.
    pub exceptions: BTreeSet<(ProcessId, String)>,
    /// The times at which machines have printed a traceback of Python.
    pub tracebacks: Vec<(ProcessId, Time)>,
    /// Number of open requests that are meant to fail. Tracebacks do not count meanwhile.
    pub deliberate_errors: u32,
    /// The line with which the test runner of another language has said that it found no test.
    pub empty_suite: Option<String>,
    /// Whether a test has passed by the Test Anything Protocol.
    has_tap_test: bool,
    /// Whether a test harness has printed its result. An `exit` within the test prevents that.
    pub has_test_result: bool,
}

impl Incidents {
    /// Returns whether no process has crashed, panicked or reported an error.
    pub fn is_uneventful(&self) -> bool {
        self.deaths.is_empty()
            && self.panics.is_empty()
            && self.script_errors.is_empty()
            && self.exceptions.is_empty()
            && self.tracebacks.is_empty()
    }

    /// Notes that a machine begins to connect to a port of another one.
    pub fn add_connection(&mut self, route: (ProcessId, ProcessId, u16), is_listening: bool, now: Time) {
        if let Some(refusal) = self.refusals.get_mut(&route) {
            refusal.until = refusal.until.or(is_listening.then_some(now));
        } else if !is_listening && self.refusals.len() < REFUSALS_MAX {
            self.refusals.insert(route, Refusal { from: now, until: None });
        }
    }

    /// Examines a line of output.
    pub(super) fn add_line(&mut self, process: ProcessId, at: Time, line: &str) {
        if line == PYTHON_START && self.deliberate_errors == 0 {
            self.tracebacks.push((process, at));
        }
        if is_uncaught_exception(line) && self.exceptions.len() < LINES_MAX {
            self.exceptions.insert((process, line.trim_end_matches(':').to_owned()));
        }
        self.has_tap_test |= line == "ok 1" || line.starts_with("ok 1 ");
        if is_empty_suite(line) {
            self.empty_suite = Some(line.to_owned());
        }
        // Each file of such a suite has its own plan, and some may skip themselves.
        self.empty_suite.take_if(|plan| self.has_tap_test && plan.starts_with("1..0"));
        self.has_test_result |= line.starts_with("test result: ");
        if (is_script_error(line) || is_missing_script(line) || is_failed_tap_test(line))
            && self.script_errors.len() < LINES_MAX
        {
            self.script_errors.insert(line.to_owned());
        }
    }
}

/// Returns whether a line reports that a thread, a task or a worker has failed, or has never run.
fn is_uncaught_exception(line: &str) -> bool {
    const STARTS: [&str; 3] = ["Exception in thread ", "Exception in callback ", "Process Process-"];
    const ENDS: [&str; 3] =
        ["Task exception was never retrieved", "' was never awaited", "(report_on_exception is true):"];
    STARTS.iter().any(|start| line.starts_with(start)) && !line.contains("\"main\"")
        || ENDS.iter().any(|end| line.ends_with(end))
}

/// Returns whether a line is the summary of no tests, from the usual runners of Python, Go, Node, Perl or Ruby.
fn is_empty_suite(line: &str) -> bool {
    [
        "Ran 0 tests in ",
        "testing: warning: no tests to run",
        "# tests 0",
        "ℹ tests 0",
        "1..0",
        "0 examples, ",
        "0 runs, 0 assertions",
    ]
    .iter()
    .any(|start| line.starts_with(start))
}

/// Returns whether a line of the Test Anything Protocol reports a failure, without a directive that excuses it.
fn is_failed_tap_test(line: &str) -> bool {
    line.strip_prefix("not ok ")
        .is_some_and(|rest| rest.starts_with(|c: char| c.is_ascii_digit()) && !rest.contains(" # "))
}

/// Returns whether Python or Perl says that its script does not exist.
fn is_missing_script(line: &str) -> bool {
    line.ends_with("No such file or directory")
        && (line.contains(": can't open file '") || line.starts_with("Can't open perl script "))
}

/// Returns whether bash or dash says that it could not run a command, as in `check: line 1: fsckk: command not found`.
fn is_script_error(line: &str) -> bool {
    const ENDS: [&str; 5] = [
        ": not found",
        ": command not found",
        "operator expected",
        "unexpected operator",
        "integer expression expected",
    ];
    // Any other missing file may be one that a power loss has taken.
    let is_missing = line.ends_with("No such file or directory") && line.contains(": ./");
    (is_missing || line.contains(": Illegal number: ") || ENDS.iter().any(|end| line.ends_with(end)))
        && matches!(
            line.split(": ").collect::<Vec<_>>()[..],
            [_, place, _, _, ..] if place.trim_start_matches("line ").parse::<u32>().is_ok()
        )
}

/// Returns whether a panic ends a task of tokio or a spawned thread, whose result may never be read. Otherwise the program
/// catches the panic itself. `symbols` are those of its stack, innermost first; if they are unknown, the answer is yes.
pub fn may_be_detached(symbols: &[String]) -> bool {
    let is_main = symbols.iter().any(|symbol| symbol.contains("lang_start"));
    let answer = |symbol: &String| match () {
        () if symbol.contains("tokio::runtime::task") => Some(true),
        () if ["catch_unwind", "__rust_try", "test::__rust_begin"].iter().any(|it| symbol.contains(it)) => Some(false),
        () => symbol.contains("__rust_begin_short_backtrace").then_some(!is_main),
    };
    symbols.iter().find_map(answer).unwrap_or(true)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn innermost_handler_decides_whether_a_panic_may_be_detached() {
        let (start, catch) = ("std::sys::backtrace::__rust_begin_short_backtrace", "std::panic::catch_unwind");
        for (stack, expected) in [
            (&["work", start, catch][..], true),
            (&["work", "tokio::runtime::task::raw::poll", catch, start, "std::rt::lang_start"], true),
            (&[], true),
            (&["work", catch, "tokio::runtime::task::raw::poll"], false),
            (&["work", start, "std::rt::lang_start"], false),
            (&["work", "test::__rust_begin_short_backtrace", start], false),
        ] {
            assert_eq!(
                may_be_detached(&stack.iter().copied().map(str::to_owned).collect::<Vec<_>>()),
                expected,
                "{stack:?}"
            );
        }
    }

    #[test]
    fn only_exceptions_that_a_program_survives_are_uncaught_ones() {
        let survived = ["Exception in thread Thread-1 (flush):", "ERROR:asyncio:Task exception was never retrieved"];
        let others = ["Exception in thread \"main\" java.io.IOException", "Traceback (most recent call last):"];
        assert_eq!((survived.map(is_uncaught_exception), others.map(is_uncaught_exception)), ([true; 2], [false; 2]));
    }

    #[test]
    fn skipped_file_leaves_a_suite_empty_only_without_other_tests() {
        let is_empty = |output: &str| {
            let mut incidents = Incidents::default();
            output.lines().for_each(|line| incidents.add_line(ProcessId(0), Time::ZERO, line));
            incidents.empty_suite.is_some()
        };
        assert_eq!(["1..0 # SKIP", "1..0 # SKIP\nok 1", "ok 1 - a\n1..0"].map(is_empty), [true, false, false]);
    }

    #[test]
    fn errors_of_a_shell_are_told_from_other_output() {
        let errors = ["sh: 1: fsckk: not found", "check: line 1: ./fsckk: No such file or directory"];
        let others = ["GET: 404: not found", "cat: ./f: No such file or directory", "db: 12: get: key not found"];
        assert_eq!((errors.map(is_script_error), others.map(is_script_error)), ([true; 2], [false; 3]));
    }
}
