//! Selects the lines of an executable's output that a report shows.

use std::collections::VecDeque;

use super::tracebacks::{self, Printed};
use tumult_base::{Time, shortened, without_colours};

/// Number of lines that a crash or a hang shows.
const LAST_LINES: usize = 8;
/// Number of lines that other failures show of each server, and of the earlier warnings before them.
const RECENT_LINES: usize = 3;
const WARNINGS_MAX: usize = 3;
/// Parts of the lines with which servers report trouble, in lower case.
const WARNINGS: [&str; 9] = ["warn", "[wrn]", " w | ", "error", "[err]", " e | ", "fatal", "fail", "corrupt"];
/// The lines with which a Go program begins to print its own stacks, and the number of lines that are shown from there.
const GO_CRASHES: [&str; 2] = ["panic: ", "fatal error: "];
const GO_LINES: usize = 14;
/// The lines with which the test runners of Node, Perl and Go begin a failure, long before their last lines.
const FAILED_TESTS: [&str; 3] = ["not ok ", "✖ ", "--- FAIL: "];
const FAILED_TEST_LINES: usize = 14;
/// Number of stacks before the last lines: an error, and the place that has passed it on.
const STACKS_MAX: usize = 2;
/// Maximum number of characters of a line.
const LINE_LEN_MAX: usize = 200;

/// A line of output with its time.
pub(super) type Line = (Time, String);

/// Returns whether a line begins the crash of a Go program.
pub(super) fn begins_go_crash((_, text): &Line) -> bool {
    GO_CRASHES.iter().any(|start| text.starts_with(start))
}

/// Returns the lines that say why a program has ended: its crash, or its first failed test and its last stacks and lines.
pub(super) fn last(output: &VecDeque<Line>) -> Vec<Line> {
    if let Some(first) = output.iter().position(begins_go_crash) {
        return go_crash(output, first);
    }
    let all = tracebacks::fold(output.iter().map(|(_, text)| text.as_str()));
    let fails_test = |line: &Printed<'_>| {
        FAILED_TESTS.iter().any(|start| line.text.trim_start().starts_with(start)) && !line.text.contains(" # ")
    };
    let test = all.iter().position(fails_test).map_or(0..0, |first| first..first + FAILED_TEST_LINES);
    // Node lists the fields of an error below its stack, on hundreds of indented lines, and SQLAlchemy its statement.
    let is_at_end =
        |at: &usize| all[*at..].iter().filter(|line| !line.text.starts_with([' ', '\t'])).count() <= LAST_LINES;
    let stacks: Vec<usize> = (0..all.len()).filter(|at| all[*at].has_frames() && is_at_end(at)).collect();
    let recent = all.len().saturating_sub(if stacks.is_empty() { LAST_LINES } else { RECENT_LINES });
    let stacks = &stacks[stacks.len().saturating_sub(STACKS_MAX)..];
    let chosen = (0..all.len()).filter(|at| test.contains(at) || stacks.contains(at) || *at >= recent);
    with_frames(output, chosen.map(|at| &all[at]))
}

/// Returns the `chosen` lines of an output, each followed by its frames.
fn with_frames<'a>(output: &VecDeque<Line>, chosen: impl Iterator<Item = &'a Printed<'a>>) -> Vec<Line> {
    let mut lines = vec![];
    for printed in chosen {
        let line = &output[printed.index];
        lines.push(line.clone());
        lines.extend(printed.frames().iter().map(|frame| (line.0, format!("  at {frame}"))));
    }
    lines
}

/// Returns the lines of a crash from the `first` on, which name its reason and its goroutine.
fn go_crash(output: &VecDeque<Line>, first: usize) -> Vec<Line> {
    let mut lines: Vec<Line> = vec![];
    for line in output.iter().skip(first).take(GO_LINES) {
        // Go prints a frame as `path/package.function(arguments)`, and its place on an indented line.
        match (lines.last_mut(), line.1.strip_prefix('\t').filter(|place| place.contains(".go:"))) {
            (Some((_, call)), Some(place)) => {
                let function = call.trim_end().strip_suffix(')').and_then(|it| it.rsplit_once('('));
                let function = function.map_or(&**call, |(name, _)| name).rsplit('/').next().unwrap_or_default();
                *call = format!("  {function}   {}", place.split(" +0x").next().unwrap_or_default());
            }
            _ => lines.push(line.clone()),
        }
    }
    lines
}

/// Returns the last lines from `since` on, and the last warnings before these.
pub(super) fn relevant(output: &VecDeque<Line>, since: Time) -> Vec<Line> {
    let mut lines = tracebacks::fold(output.iter().map(|(_, text)| text.as_str()));
    lines.retain(|line| output[line.index].0 >= since);
    let (earlier, recent) = lines.split_at(lines.len().saturating_sub(RECENT_LINES));
    let warns = |line: &&Printed<'_>| WARNINGS.iter().any(|word| line.text.to_lowercase().contains(word));
    let warnings: Vec<&Printed<'_>> = earlier.iter().rev().filter(warns).take(WARNINGS_MAX).collect();
    let with_place = |printed: &Printed<'_>| {
        let place = printed.place().map_or_default(|place| format!("   at {place}"));
        (output[printed.index].0, format!("{}{place}", printed.text))
    };
    warnings.into_iter().rev().chain(recent).map(with_place).collect()
}

/// Shortens a line without its colours, and replaces the characters that would control a terminal.
pub(super) fn cut(line: &str) -> String {
    shortened(without_colours(line).trim_end(), LINE_LEN_MAX).replace(char::is_control, " ")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn output(lines: &[&str]) -> VecDeque<Line> {
        (0..).zip(lines).map(|(at, text)| (Time::from_nanos(at), (*text).to_owned())).collect()
    }

    fn texts(lines: Vec<Line>) -> Vec<String> {
        lines.into_iter().map(|(_, text)| text).collect()
    }

    #[test]
    fn frame_of_a_go_crash_takes_one_line() {
        let crash =
            ["panic: lost", "goroutine 1 [running]:", "a.org/kv.(*log).read(0xc0, {0x1})", "\t/kv/log.go:7 +0xdf"];
        let expected = ["panic: lost", "goroutine 1 [running]:", "  kv.(*log).read   /kv/log.go:7"];
        assert_eq!(texts(last(&output(&crash))), expected);
        assert_eq!(texts(last(&output(&crash[2..]))), crash[2..], "other output stays as it is");
    }

    #[test]
    fn stack_or_failed_test_is_not_displaced_by_later_lines() {
        let before_more = |lines: &[&str]| texts(last(&output(&[&["start"], lines, &["  more"; 20]].concat())));
        assert_eq!(before_more(&["Error: gone", "    at a.js:1"])[..3], ["Error: gone", "  at a.js:1", "  more"]);
        let statement = [&["  File \"a.py\", line 1, in f", "Error: exists"][..], &["\tid INTEGER,"; 20]].concat();
        assert_eq!(before_more(&statement)[0], "Error: exists");
        assert_eq!(before_more(&["  not ok 2 - adds"])[0], "  not ok 2 - adds");
        assert_eq!(before_more(&["not ok 2 # SKIP"]), ["  more"; LAST_LINES]);
    }

    #[test]
    fn line_loses_its_colours_and_cannot_control_a_terminal() {
        assert_eq!(cut("\u{1b}[1;32mINFO\u{1b}[0m ready\u{1b}[2Jmore\u{1b}[m"), "INFO ready [2Jmore");
    }

    #[test]
    fn relevant_output_is_the_last_lines_and_the_warnings_since_a_time() {
        let all = output(&["ERROR old", "a", "[WRN] bad block", "b", "c", "d", "e"]);
        assert_eq!(texts(relevant(&all, Time::from_nanos(1))), ["[WRN] bad block", "c", "d", "e"]);
        assert_eq!(relevant(&all, Time::from_nanos(7)), []);
    }
}
