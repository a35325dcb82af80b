//! Selects the lines of an executable's output that a report shows.

use std::collections::VecDeque;

use tumult_base::{Time, shortened};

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
/// Maximum number of characters of a line.
const LINE_LEN_MAX: usize = 200;

/// A line of output with its time.
pub(super) type Line = (Time, String);

/// Returns whether a line begins the crash of a Go program.
pub(super) fn begins_go_crash((_, text): &Line) -> bool {
    GO_CRASHES.iter().any(|start| text.starts_with(start))
}

/// Returns the last lines, or the first ones of the crash of a Go program, which name its reason and its goroutine.
pub(super) fn last(output: &VecDeque<Line>) -> Vec<Line> {
    let Some(first) = output.iter().position(begins_go_crash) else {
        return output.iter().skip(output.len().saturating_sub(LAST_LINES)).cloned().collect();
    };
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
    let lines: Vec<&Line> = output.iter().filter(|(at, _)| *at >= since).collect();
    let (earlier, recent) = lines.split_at(lines.len().saturating_sub(RECENT_LINES));
    let warns = |(_, text): &&&Line| WARNINGS.iter().any(|word| text.to_lowercase().contains(word));
    let warnings: Vec<&&Line> = earlier.iter().rev().filter(warns).take(WARNINGS_MAX).collect();
    warnings.into_iter().rev().chain(recent).map(|line| (*line).clone()).collect()
}

/// Shortens a line, and replaces the characters that would control a terminal.
pub(super) fn cut(line: &str) -> String {
    shortened(line.trim_end(), LINE_LEN_MAX).replace(char::is_control, " ")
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
    fn relevant_output_is_the_last_lines_and_the_warnings_since_a_time() {
        let all = output(&["ERROR old", "a", "[WRN] bad block", "b", "c", "d", "e"]);
        assert_eq!(texts(relevant(&all, Time::from_nanos(1))), ["[WRN] bad block", "c", "d", "e"]);
        assert_eq!(relevant(&all, Time::from_nanos(7)), []);
    }
}
