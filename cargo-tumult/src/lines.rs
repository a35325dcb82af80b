//! Parser for the output of `cargo test`: build steps, finished tests, and lines to show.
//!
//! The output of cargo and of the test harness is not a stable format. It is therefore used only for the progress
//! display and for the number and the names of tests. Cargo's JSON messages say whether the build succeeded, and its exit
//! code whether a test failed. Unknown lines, such as a report, a compiler error or a crash, must always be shown.

use std::collections::BTreeSet;

use serde::Deserialize;

/// The meaning of a line.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Event {
    /// A build step of cargo, such as `Compiling serde v1.0.0`.
    Step(String),
    /// Cargo starts this test binary.
    Target(String),
    /// The test binary starts; the value is the number of its tests.
    Begin(u64),
    /// A test has finished.
    Done(String),
    /// The line must be shown unchanged.
    Show,
    /// The line can be hidden: the final table contains its information.
    Quiet,
    /// A JSON message of cargo, which is not meant for people.
    Message,
}

/// A JSON message of cargo.
#[derive(Debug, Deserialize)]
struct Message {
    reason: String,
    #[serde(default)]
    success: bool,
}

/// The part of the harness's output to which a line belongs.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Part {
    #[default]
    Outside,
    /// The list of finished tests.
    Tests,
    /// The output of the failed tests.
    Reports,
    /// The names of the failed tests.
    Names,
}

/// The parser's state.
#[derive(Debug, Default)]
pub(crate) struct Lines {
    part: Part,
    /// Whether the build succeeded; `None` until it has ended.
    built: Option<bool>,
    /// Cargo's messages about the build.
    pub(crate) build: Vec<cargo_metadata::Message>,
    /// Number of finished tests of the earlier test binaries.
    ran_before: u64,
    /// Number of finished tests.
    pub(crate) ran: u64,
    /// The number of these that are only the second name of a failure mode's test.
    pub(crate) aliases: u64,
    /// Names of the failed tests, without second names.
    pub(crate) failed: BTreeSet<String>,
}

impl Lines {
    /// Parses the next line, which must have no colour codes and no line ending.
    pub(crate) fn next(&mut self, line: &str) -> Event {
        if self.built.is_none()
            && let Ok(message) = serde_json::from_str::<Message>(line)
        {
            self.built = (message.reason == "build-finished").then_some(message.success);
            self.build.extend(serde_json::from_str(line).ok());
            return Event::Message;
        }
        match self.part {
            Part::Outside => self.outside(line),
            Part::Tests => self.tests(line),
            Part::Reports | Part::Names => self.failures(line),
        }
    }

    /// Returns whether the build succeeded.
    pub(crate) fn is_built(&self) -> bool {
        self.built == Some(true)
    }

    /// Reads the last line of a test binary, such as `ok. 2 passed; 1 failed; 0 ignored`. It also counts the tests that
    /// have no line of their own: in quiet mode, or if their output is not captured.
    fn result(&mut self, line: &str) -> Event {
        let words: Vec<&str> = line.split([' ', ';']).collect();
        let counts = words.windows(2).filter(|pair| matches!(pair[1], "passed" | "failed"));
        let ran = counts.filter_map(|pair| pair[0].parse().ok()).fold(self.ran_before, u64::saturating_add);
        (self.ran, self.part) = (self.ran.max(ran), Part::Outside);
        Event::Quiet
    }

    fn outside(&mut self, line: &str) -> Event {
        if let Some(n) = begins(line) {
            (self.part, self.ran_before) = (Part::Tests, self.ran);
            return Event::Begin(n);
        }
        match status(line) {
            Some(("Running", rest)) => Event::Target(rest.split(" (").next().unwrap_or(rest).to_owned()),
            Some((verb, rest)) => Event::Step(format!("{verb} {rest}")),
            None if line.is_empty() => Event::Quiet,
            None => Event::Show,
        }
    }

    fn tests(&mut self, line: &str) -> Event {
        if let Some((name, outcome)) = line.strip_prefix("test ").and_then(|rest| rest.rsplit_once(" ... ")) {
            let name = name.split(" - ").next().unwrap_or(name);
            if outcome == "FAILED" {
                self.failed.insert(first_name(name));
            }
            if outcome == "ok" || outcome == "FAILED" {
                self.ran += 1;
                self.aliases += u64::from(first_name(name) != name);
            }
            return Event::Done(name.to_owned());
        }
        match line {
            "" => Event::Quiet,
            "failures:" => {
                self.part = Part::Reports;
                Event::Quiet
            }
            _ if line.starts_with("test result: ") => self.result(line),
            // The test binary crashed, and cargo continues with the next one.
            _ if status(line).is_some() => {
                self.part = Part::Outside;
                self.outside(line)
            }
            _ => Event::Show,
        }
    }

    fn failures(&mut self, line: &str) -> Event {
        if line.starts_with("test result: ") {
            return self.result(line);
        }
        if line == "failures:" {
            self.part = Part::Names;
            return Event::Quiet;
        }
        let Some(name) = line.strip_prefix("    ").filter(|_| self.part == Part::Names) else { return Event::Show };
        self.failed.insert(first_name(name));
        Event::Quiet
    }
}

/// Returns the number of tests from a line such as `running 3 tests`.
fn begins(line: &str) -> Option<u64> {
    let (n, word) = line.strip_prefix("running ")?.split_once(' ')?;
    if word == "test" || word == "tests" { n.parse().ok() } else { None }
}

/// Splits a status line of cargo, such as `   Compiling kv v0.1.0`, whose verb ends in column 12.
fn status(line: &str) -> Option<(&str, &str)> {
    let (verb, rest) = (line.get(..12)?.trim_start(), line.get(12..)?.strip_prefix(' ')?);
    let is_verb = verb.starts_with(|c: char| c.is_ascii_uppercase())
        && verb.bytes().all(|b| b.is_ascii_alphabetic() || b == b'-')
        && (line.starts_with(' ') || verb.len() == 12);
    is_verb.then_some((verb, rest))
}

/// Returns `fm_001::repro` for `fm_001::lost_job::repro`, and any other name unchanged.
fn first_name(name: &str) -> String {
    let is_id = |module: &str| module.strip_prefix("fm_").is_some_and(|number| number.parse::<u64>().is_ok());
    let mut parts: Vec<&str> = name.split("::").collect();
    // The file of a failure mode may be named like its ID too.
    if matches!(parts[..], [.., module, function, "repro" | "prevent" | "recover"] if is_id(module) && !is_id(function))
    {
        parts.remove(parts.len() - 2);
    }
    parts.join("::")
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the lines that are shown, and the parser's state.
    fn read(text: &str) -> (Vec<&str>, Lines) {
        let mut lines = Lines::default();
        let shown = text.lines().filter(|line| lines.next(line) == Event::Show).collect();
        (shown, lines)
    }

    #[test]
    fn passing_tests_are_counted_and_hidden() {
        let text = "   Compiling kv v0.1.0 (/kv)
    Finished `test` profile [optimized] target(s) in 2.17s
{\"reason\":\"compiler-artifact\"}
{\"reason\":\"build-finished\",\"success\":true}
     Running unittests src/lib.rs (target/debug/build/kv/0123/out/kv-0123)

running 3 tests
test fm_001::prevent ... ok
test fm_001::repro ... ok
test slow ... ignored, takes a day

test result: ok. 2 passed; 0 failed; 1 ignored; 0 measured; 0 filtered out; finished in 0.40s

";
        let (shown, lines) = read(text);
        assert_eq!(shown, [""; 0]);
        assert!(lines.is_built() && lines.failed.is_empty());
        assert_eq!(lines.ran, 2);
    }

    #[test]
    fn build_steps_targets_and_tests_are_recognized() {
        let mut lines = Lines::default();
        assert_eq!(lines.next("   Compiling kv v0.1.0 (/kv)"), Event::Step("Compiling kv v0.1.0 (/kv)".into()));
        assert_eq!(
            lines.next("    Blocking waiting for file lock"),
            Event::Step("Blocking waiting for file lock".into())
        );
        assert_eq!(lines.next("     Running tests/a.rs (target/debug/a-1)"), Event::Target("tests/a.rs".into()));
        assert_eq!(lines.next("running 1 test"), Event::Begin(1));
        assert_eq!(lines.next("test a::b - should panic ... ok"), Event::Done("a::b".into()));
    }

    #[test]
    fn failure_reports_are_shown_and_failed_tests_recorded() {
        let text = "     Running unittests src/lib.rs (target/debug/build/kv/0123/out/kv-0123)

running 2 tests
test fm_001::prevent ... FAILED
test fm_001::repro ... ok

failures:

---- fm_001::prevent stdout ----
 FOUND  INV_001
    indented like a name, but part of the report

failures:
    fm_001::prevent

test result: FAILED. 1 passed; 1 failed; 0 ignored

error: test failed, to rerun pass `-p kv --lib`
";
        let (shown, lines) = read(text);
        assert_eq!(shown[1..4], ["---- fm_001::prevent stdout ----", " FOUND  INV_001", text.lines().nth(10).unwrap()]);
        assert_eq!(shown.last(), Some(&"error: test failed, to rerun pass `-p kv --lib`"));
        assert_eq!(lines.failed.iter().collect::<Vec<_>>(), ["fm_001::prevent"]);
        assert_eq!(lines.ran, 2);
    }

    #[test]
    fn failed_test_is_found_although_its_line_was_interrupted() {
        let text = "running 1 test\ntest torn ... note: from another thread\nFAILED\n\nfailures:\n\n---- torn stdout ----\n\n\
                    failures:\n    torn\n\ntest result: FAILED.\n";
        assert!(read(text).1.failed.contains("torn"));
    }

    #[test]
    fn tests_without_lines_of_their_own_are_counted() {
        let result = "\ntest result: ok. 2 passed; 0 failed; 1 ignored\n";
        let (_, lines) =
            read(&format!("running 3 tests\n..i{result}running 2 tests\ntest a ... note\nok\ntest b ... ok{result}"));
        assert_eq!(lines.ran, 4);
    }

    #[test]
    fn only_the_message_of_cargo_ends_the_build() {
        let finished = |success| format!("{{\"reason\":\"build-finished\",\"success\":{success}}}\n");
        assert!(!read(&finished(false)).1.is_built());
        let text = finished(true) + &finished(false);
        let (shown, lines) = read(&text);
        assert!(lines.is_built() && shown.len() == 1, "the second line is the output of a test");
    }

    #[test]
    fn compiler_errors_and_crashes_are_shown() {
        let (shown, lines) = read("   Compiling kv v0.1.0\nerror[E0425]: cannot find value `x`\n --> src/lib.rs:1:1\n");
        assert_eq!(shown, ["error[E0425]: cannot find value `x`", " --> src/lib.rs:1:1"]);
        assert!(!lines.is_built());
        let crash = "     Running tests/a.rs (a-1)\nrunning 2 tests\nthread 'a' has overflowed its stack\nerror: test failed\n     \
                     Running tests/b.rs (b-1)\nrunning 1 test\ntest b ... ok\n";
        let (shown, lines) = read(crash);
        assert_eq!(shown, ["thread 'a' has overflowed its stack", "error: test failed"]);
        assert_eq!(lines.ran, 1);
    }

    #[test]
    fn test_that_fails_under_both_names_counts_once() {
        let (_, lines) =
            read("running 2 tests\ntest fm_6::fm_6::job::repro ... FAILED\ntest fm_6::fm_6::repro ... FAILED\n");
        assert_eq!((Vec::from_iter(lines.failed), lines.aliases), (vec!["fm_6::fm_6::repro".to_owned()], 1));
    }
}
