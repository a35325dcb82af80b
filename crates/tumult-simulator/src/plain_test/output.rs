//! Finds the location and the message of a failure in the output of a test.
//!
//! The exit code alone decides whether a test has failed. These words only group and order the failures.

use std::path::Path;

use tumult_base::shortened;
use tumult_runtime::runtime::plain_test::{FailureKind, TestFailure};
use tumult_runtime::runtime::tracebacks;

/// Maximum number of characters of a message.
const MESSAGE_LEN_MAX: usize = 200;
/// Maximum number of lines between the name of an error and its stack.
const MESSAGE_LINES_MAX: usize = 16;

/// Parts of the usual errors of clients, in lower case.
const TIMEOUTS: [&str; 6] = ["timeout", "timed out", "timedout", "elapsed", "deadline", "wouldblock"];
const OUTAGES: &[&str] = &[
    "connection",
    "connect to",
    "econn",
    "epipe",
    "broken pipe",
    "closed",
    "disconnected",
    "socket",
    "unexpectedeof",
    "unexpected eof",
    "end of file",
    "fetch failed",
    "could not serialize",
    "deadlock",
    "unavailable",
];
const SERVER_ERRORS: [&str; 4] = ["500", "502", "503", "504"];

/// Returns the most interesting failure of a test in `directory`, or else its `exit`.
pub(super) fn failure(lines: &[&str], exit: &str, directory: &Path) -> TestFailure {
    let readers = [of_pytest, of_tap, of_go, of_k6, of_last_stack];
    let found = readers.iter().find_map(|read| read(lines).into_iter().min_by_key(|it| it.kind));
    let found = found.unwrap_or_else(|| described("", &[lines.last().unwrap_or(&exit)]));
    let location = found.location.replace("file://", "").replace(&format!("{}/", directory.display()), "");
    TestFailure { location, ..found }
}

pub(super) fn of_panic(message: &str, site: &str) -> TestFailure {
    described(site, &message.lines().collect::<Vec<_>>())
}

fn described(location: &str, lines: &[&str]) -> TestFailure {
    let text = lines.iter().flat_map(|line| line.split_whitespace()).collect::<Vec<_>>().join(" ");
    let lower = text.to_lowercase();
    let has = |parts: &[&str]| parts.iter().any(|part| lower.contains(part));
    let has_status = || text.split(|c: char| !c.is_alphanumeric()).any(|word| SERVER_ERRORS.contains(&word));
    let kind = match () {
        () if has(&TIMEOUTS) => FailureKind::Timeout,
        () if has(OUTAGES) || has_status() => FailureKind::Outage,
        () => FailureKind::Other,
    };
    TestFailure { location: location.to_owned(), message: shortened(&text, MESSAGE_LEN_MAX), kind }
}

/// Splits a line such as `a.py:7: text` after its number, if the file has this `ending`.
fn split_location<'a>(line: &'a str, ending: &str) -> Option<(&'a str, &'a str)> {
    let (location, rest) = line.split_once(": ")?;
    let (file, number) = location.rsplit_once(':')?;
    (file.ends_with(ending) && !file.starts_with(' ') && number.parse::<u32>().is_ok()).then_some((location, rest))
}

/// pytest has a section for each failed test, in which the lines of its errors begin with `E`.
fn of_pytest(lines: &[&str]) -> Vec<TestFailure> {
    let of_section = |section: &[&str]| {
        let error = section.rsplit(|line| !line.starts_with("E ")).find(|block| !block.is_empty())?;
        // Further lines show the operands of an assertion, down to the objects of the client.
        let error: Vec<&str> = error.iter().take(2).map(|line| &line[1..]).collect();
        let mut locations = section.iter().filter_map(|line| Some(split_location(line, ".py")?.0));
        Some(described(locations.rfind(|it| !it.contains("lib/python")).unwrap_or_default(), &error))
    };
    lines.split(|line| line.starts_with("__") && line.ends_with("__")).skip(1).filter_map(of_section).collect()
}

/// In the Test Anything Protocol, Node describes a failure below its `not ok`.
fn of_tap(lines: &[&str]) -> Vec<TestFailure> {
    let lines: Vec<&str> = lines.iter().map(|line| line.trim()).collect();
    let of_test = |start: usize| {
        let block = lines[start..].split(|line| *line == "...").next()?;
        let at = block.iter().position(|line| line.starts_with("error: "))?;
        let error = block[at..].iter().take_while(|line| !line.starts_with("code: "));
        let error: Vec<&str> =
            error.map(|line| line.trim_start_matches("error: ").trim_matches(['\'', '|', '-'])).collect();
        let location = block.iter().find_map(|line| line.strip_prefix("location: ")).unwrap_or_default();
        (!block.contains(&"failureType: 'subtestsFailed'")).then(|| described(location.trim_matches('\''), &error))
    };
    (0..lines.len()).filter(|at| lines[*at].starts_with("not ok ")).filter_map(of_test).collect()
}

/// Go prints the messages of a failed test with their lines. The last one has usually ended it.
fn of_go(lines: &[&str]) -> Vec<TestFailure> {
    let last = lines.iter().rev().find_map(|line| split_location(line.trim(), "_test.go"));
    Vec::from_iter(last.map(|(location, message)| described(location, &[message])))
}

/// The summary of k6 marks each failed threshold and check.
fn of_k6(lines: &[&str]) -> Vec<TestFailure> {
    let failed: Vec<&str> = lines.iter().copied().filter(|line| line.trim().starts_with("✗ ")).collect();
    Vec::from_iter((!failed.is_empty()).then(|| described("", &failed)))
}

/// An uncaught error of Python, JavaScript or Java ends with a stack.
fn of_last_stack(lines: &[&str]) -> Vec<TestFailure> {
    let all = tracebacks::fold(lines.iter().copied());
    let Some(end) = all.iter().rposition(tracebacks::Printed::has_frames) else { return vec![] };
    let names_error = |at: &usize| {
        let name = all[*at].text.trim().split([' ', ':']).next().unwrap_or_default().to_lowercase();
        name.ends_with("error") || name.ends_with("exception")
    };
    let is_adjacent = |at: &usize| all[end].index - all[*at].index == end - at;
    let start = (0..=end).rev().take(MESSAGE_LINES_MAX).take_while(is_adjacent).find(names_error).unwrap_or(end);
    let message: Vec<&str> = all[start..=end].iter().map(|line| line.text).collect();
    let place = all[end].place().unwrap_or_default();
    vec![described(
        place.rsplit('(').next().unwrap_or_default().trim_end_matches(')').trim_start_matches("async "),
        &message,
    )]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn failure_is_found_in_the_output_of_each_runner() {
        let pytest = "___ test_a ___\nt.py:3: \n.venv/lib/python3/a.py:9: in get\nE   ConnectionError: reset";
        let both = format!("{pytest}\n___ test_b ___\nE   assert 2 == 1\nt.py:8: AssertionError\n1 failed");
        for (output, expected) in [
            (pytest, "t.py:3 ConnectionError: reset Outage"),
            (&both, "t.py:8 assert 2 == 1 Other"),
            ("___ a ___\nE   assert 503 == 201\nt.py:4: AssertionError", "t.py:4 assert 503 == 201 Outage"),
            (
                "not ok 1 - a\n  location: '/app/t.js:3:1'\n  error: |-\n    lost\n  code: 'X'\n  ...",
                "t.js:3:1 lost Other",
            ),
            ("--- FAIL: TestA\n    a_test.go:9: i/o timeout\nFAIL", "a_test.go:9 i/o timeout Timeout"),
            ("  ✓ status\n  ✗ own data\nrunning", " ✗ own data Other"),
            ("  File \"/app/t.py\", line 2, in f\n    f()\nKeyError: 1", "t.py:2 KeyError: 1 Other"),
            (
                "AssertionError: differ\n2 !== 1\n    at file:///app/t.js:5:8\nNode.js",
                "t.js:5:8 AssertionError: differ 2 !== 1 Other",
            ),
            ("starting\nwrong sum", " wrong sum Other"),
            ("", " exit(1) Other"),
        ] {
            let found = failure(&output.lines().collect::<Vec<_>>(), "exit(1)", Path::new("/app"));
            assert_eq!(format!("{} {} {:?}", found.location, found.message, found.kind), expected);
        }
    }
}
