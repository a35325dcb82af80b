//! Describes the steps of the threads of an ordinary test: as lines of a report, and as lanes of its page.

use serde::Serialize;

use tumult_base::OrderBy;
use tumult_runtime::runtime::executables::ExecutablesOutcome;
use tumult_runtime::runtime::steps::{Act, Step, ThreadId};

/// Maximum number of lines of HOW, and of rows on a page.
const LINES_MAX: usize = 12;
const ROWS_MAX: usize = 200;

/// The steps of a run, up to its last panic if it has failed.
#[derive(Clone, Debug, Default)]
pub(crate) struct Threads {
    pub(crate) steps: Vec<Step>,
    /// The tests that have run in the process.
    pub(crate) harness: tumult_runtime::runtime::harness::Harness,
}

/// A run on a page, with a lane for each thread.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct Lanes {
    label: &'static str,
    threads: Vec<String>,
    rows: Vec<Row>,
}

#[derive(Clone, Debug, Serialize)]
struct Row {
    lane: usize,
    what: String,
    line: String,
    /// Whether WHY names the step.
    decides: bool,
}

impl Threads {
    pub(crate) fn new(ExecutablesOutcome { mut steps, harness, .. }: ExecutablesOutcome, has_failed: bool) -> Self {
        if let Some(panic) = steps.iter().rposition(|step| step.caller.panics).filter(|_| has_failed) {
            steps.truncate(panic + 1);
        }
        Self { steps, harness }
    }

    /// Returns the name of a thread, or its number and the line that has started it.
    pub(crate) fn name(&self, thread: ThreadId) -> String {
        let name = self.steps.iter().rfind(|step| step.thread == thread).map_or("a thread", |step| &step.name);
        if let Some(test) = self.test_of(thread, name) {
            return format!("thread {} `{test}`", thread.1);
        }
        match self.steps.iter().find(|step| step.act == Act::Starts(thread)).and_then(|it| it.caller.lines.first()) {
            Some(line) if !name.contains('`') => format!("{name} (started at {line})"),
            _ => name.to_owned(),
        }
    }

    /// Returns the test of a thread, without its module if that is clear.
    fn test_of(&self, thread: ThreadId, name: &str) -> Option<&str> {
        let mut starts = self.steps.iter().filter(|step| step.thread == (0, 0) && matches!(step.act, Act::Starts(_)));
        let test =
            self.harness.test_of(starts.position(|step| step.act == Act::Starts(thread))?, name.split('`').nth(1)?)?;
        let short = test
            .rsplit("::")
            .next()
            .filter(|it| self.harness.tests.iter().filter(|test| test.ends_with(it)).count() == 1);
        Some(short.unwrap_or(test))
    }

    /// Returns the thread of a step with `words`, and its lines.
    pub(crate) fn cells(&self, step: &Step, words: &str) -> Vec<String> {
        vec![format!("{} {words}", self.name(step.thread)), place(step)]
    }

    /// Returns the steps that have a line, without repetitions. Those of packages count only if the program has none.
    fn visible(&self) -> Vec<&Step> {
        let has_own = self.steps.iter().any(|step| step.caller.is_own);
        let has_line = |step: &Step| !step.caller.lines.is_empty() && step.caller.is_own == has_own;
        let mut all: Vec<&Step> =
            self.steps.iter().filter(|it| has_line(it) || matches!(it.act, Act::Stalls(_))).collect();
        all.dedup_by(|later, earlier| {
            let is_routine = matches!(later.act, Act::Call(_) | Act::Reads(_) | Act::Writes(_) | Act::Uses { .. })
                && !later.caller.panics;
            let adds_nothing =
                later.caller.called == earlier.caller.called || later.caller.called.contains("drop_in_place");
            (later.thread, &later.caller.lines) == (earlier.thread, &earlier.caller.lines)
                && (is_routine && adds_nothing || words(later) == words(earlier))
        });
        all
    }

    /// Returns the lines of HOW: the last steps.
    pub(crate) fn how(&self) -> Vec<String> {
        let all = self.visible();
        let row = |step: &&Step| [vec![step.at.to_string()], self.cells(step, &words(step))].concat();
        aligned(&all[all.len().saturating_sub(LINES_MAX)..].iter().map(row).collect::<Vec<_>>())
    }

    /// Returns the lanes of the last steps. Those at the places of the `deciding` ones are marked.
    pub(crate) fn lanes(&self, label: &'static str, deciding: &[Step]) -> Lanes {
        let all = self.visible();
        let shown = &all[all.len().saturating_sub(ROWS_MAX)..];
        let mut threads: Vec<ThreadId> = shown.iter().map(|step| step.thread).collect();
        threads.order();
        threads.dedup();
        let row = |step: &&Step| Row {
            lane: threads.partition_point(|thread| *thread < step.thread),
            what: words(step),
            line: step.caller.lines.first().cloned().unwrap_or_default(),
            decides: deciding.iter().any(|it| (it.thread, &it.caller) == (step.thread, &step.caller)),
        };
        Lanes {
            label,
            rows: shown.iter().map(row).collect(),
            threads: threads.iter().map(|it| self.name(*it)).collect(),
        }
    }
}

/// Describes what the thread of a step does.
pub(crate) fn words(step: &Step) -> String {
    match &step.act {
        _ if step.caller.panics => "panics".to_owned(),
        Act::Starts((0, number)) => format!("starts thread {number}"),
        Act::Starts((_, 0)) => "starts a process".to_owned(),
        Act::Starts(_) => "starts a thread".to_owned(),
        Act::Random(_) if step.caller.seeds_map => "generates the seed of its hash maps".to_owned(),
        Act::Random(_) => "reads random bytes".to_owned(),
        Act::Clock => "reads the calendar time".to_owned(),
        Act::Lists(path) => format!("lists {path}"),
        Act::Misses(path) => format!("does not find {path}"),
        Act::Stalls(span) => format!("stalls for {span:.1?}"),
        Act::Suspended(_) => format!("is interrupted at {}", operation(step)),
        Act::Call(_) | Act::Reads(_) | Act::Writes(_) if step.caller.called.contains("drop_in_place") => {
            "drops a value".to_owned()
        }
        Act::Reads(_) if is_plain(step) => "reads memory".to_owned(),
        Act::Writes(_) if is_plain(step) => "writes memory".to_owned(),
        Act::Call(_) | Act::Reads(_) | Act::Writes(_) | Act::Uses { .. } => format!("calls {}", operation(step)),
    }
}

/// Returns whether the line of a step makes the access itself, in an instrumented build or by an inlined function.
fn is_plain(step: &Step) -> bool {
    step.caller.called.is_empty() || step.caller.called.contains("__sanitizer") || step.caller.called.contains("+0x")
}

/// Returns the function that the line of a step calls, without its path.
pub(crate) fn operation(step: &Step) -> String {
    let mut depth = 0;
    let outside_brackets = step
        .caller
        .called
        .replace("->", "")
        .chars()
        .filter(|c| {
            depth += i32::from(*c == '<') - i32::from(*c == '>');
            depth == 0 && *c != '>'
        })
        .collect::<String>();
    let name = outside_brackets.rsplit("::").find(|name| name.starts_with(|c: char| c.is_alphabetic() || c == '_'));
    match (name.filter(|_| !is_plain(step)), &step.act) {
        (Some(name), _) => format!("`{name}`"),
        (None, Act::Call(name)) => format!("`{name}`"),
        (None, _) => "a memory access".to_owned(),
    }
}

/// Returns the innermost line of a step, and the outermost one if that differs.
fn place(step: &Step) -> String {
    match &step.caller.lines[..] {
        [inner, .., outer] if inner != outer => format!("{inner}, from {outer}"),
        lines => lines.first().cloned().unwrap_or_default(),
    }
}

/// Joins the cells of each row, so that they form columns.
pub(crate) fn aligned(rows: &[Vec<String>]) -> Vec<String> {
    let width = |column: usize| rows.iter().filter_map(|row| Some(row.get(column)?.chars().count())).max().unwrap_or(0);
    let line = |row: &Vec<String>| {
        let cells: Vec<String> = row.iter().enumerate().map(|(n, cell)| format!("{cell:<0$}", width(n))).collect();
        cells.join("   ").trim_end().to_owned()
    };
    rows.iter().map(line).collect()
}
