//! Asks a test binary for its tests.

use std::process::{Command, Stdio};
use std::rc::Rc;

use super::binaries::Binary;
use crate::error::Error;

/// The name of the only test of a binary without a harness.
const WHOLE: &str = "main";
/// The name of the test that runs the others of its binary together, and the maximum number of those.
const TOGETHER: &str = "all-together";
const GROUP_LEN_MAX: usize = 250;
/// Maximum length of the name of a test in results, in bytes. It is a part of the names of files.
const NAME_LEN_MAX: usize = 180;

/// A test of a binary.
#[derive(Debug)]
pub(super) struct Listed {
    pub(super) binary: Rc<Binary>,
    /// The name in the harness; `None` if the binary has no harness.
    pub(super) in_harness: Option<String>,
    pub(super) is_ignored: bool,
    /// The arguments that run only this test.
    pub(super) arguments: Vec<String>,
    /// Whether it passes if its process fails.
    pub(super) must_fail: bool,
    /// The names of the tests that it runs together, if it is no test of the harness itself.
    pub(super) members: Vec<String>,
}

impl Listed {
    /// Returns the test that runs a whole binary.
    pub(super) fn whole(binary: &Rc<Binary>) -> Self {
        Self {
            binary: Rc::clone(binary),
            in_harness: None,
            is_ignored: false,
            arguments: vec![],
            must_fail: false,
            members: vec![],
        }
    }

    /// Returns the name to which filters apply.
    pub(super) fn name_in_harness(&self) -> &str {
        self.in_harness.as_deref().unwrap_or(WHOLE)
    }

    /// Returns the name in results and tokens, which is unique in the package.
    pub(super) fn name(&self) -> String {
        file_name(&format!("{}::{}", self.binary.label, self.name_in_harness()))
    }
}

/// Returns the tests of a binary. Without a harness, the binary runs once natively, because it ignores `--list`.
pub(super) fn list(binary: Binary) -> Result<Vec<Listed>, Error> {
    let binary = &Rc::new(binary);
    let whole = || vec![Listed::whole(binary)];
    let text = ask(binary, &[])?;
    let Some(all) = names(&text) else { return Ok(whole()) };
    // Only the standard harness ends its list with the numbers of tests and benchmarks.
    let is_standard = text.lines().last().is_some_and(|last| last.contains(" benchmark") && !last.contains(':'));
    let ignored = if all.is_empty() { vec![] } else { names(&ask(binary, &["--ignored"])?).unwrap_or_default() };
    let mut tests = vec![];
    for name in &all {
        let is_ignored = ignored.contains(name);
        // Captured output would be lost if the test hangs or aborts.
        let standard = vec![name, "--exact", "--include-ignored", "--nocapture", "--quiet", "--test-threads=1"];
        let Some(arguments) = (if is_standard { Some(standard) } else { selection(binary, name, is_ignored)? }) else {
            return Ok(whole());
        };
        let arguments = arguments.into_iter().map(str::to_owned).collect();
        tests.push(Listed { in_harness: Some(name.clone()), is_ignored, arguments, ..Listed::whole(binary) });
    }
    for (index, members) in all.chunks(GROUP_LEN_MAX).enumerate().filter(|_| is_standard) {
        let name = if index == 0 { TOGETHER.to_owned() } else { format!("{TOGETHER}-{}", index + 1) };
        // With captured output, the harness prints only the panics of the tests that fail. Without any name, all would run.
        let arguments = ["--exact", "--include-ignored", "--quiet", ""].map(str::to_owned).into();
        tests.push(Listed { in_harness: Some(name), arguments, members: members.to_vec(), ..Listed::whole(binary) });
    }
    Ok(tests)
}

/// Returns whether the test with this name in results runs others together.
pub(super) fn is_group(name: &str) -> bool {
    name.split_once("::").is_some_and(|(_, test)| test.starts_with(TOGETHER))
}

/// Returns the arguments with which another harness selects a test. They are those of nextest, which most support.
fn selection<'a>(binary: &Binary, name: &'a str, is_ignored: bool) -> Result<Option<Vec<&'a str>>, Error> {
    // Older versions of libtest-mimic list a test as `[kind] name`, but find it only by the name.
    let without_kind = name.strip_prefix('[').and_then(|rest| Some(rest.split_once("] ")?.1));
    for filter in [name].into_iter().chain(without_kind) {
        let arguments: Vec<&str> =
            [filter, "--exact", "--nocapture"].into_iter().chain(is_ignored.then_some("--ignored")).collect();
        if names(&ask(binary, &arguments)?).is_some_and(|listed| listed.iter().any(|it| it == name)) {
            return Ok(Some(arguments));
        }
    }
    Ok(None)
}

/// Returns the output of `--list` with these arguments; nothing if the binary fails.
fn ask(binary: &Binary, arguments: &[&str]) -> Result<String, Error> {
    let start = &binary.start;
    let mut command = Command::new(&start.program);
    command.arg("--list").args(arguments).stdin(Stdio::null());
    command.envs(start.variables.iter().cloned()).current_dir(&start.directory);
    let output = command.output().map_err(|e| Error::new(format!("start {}: {e}", start.program.display())))?;
    Ok(if output.status.success() { String::from_utf8_lossy(&output.stdout).into_owned() } else { String::new() })
}

/// Parses a list. Other test runners read it too, so its form is stable. `cargo test` runs a benchmark once, as a test.
pub(super) fn names(list: &str) -> Option<Vec<String>> {
    let name = |line: &str| {
        [": test", ": benchmark", ": bench"].iter().find_map(|end| line.strip_suffix(end)).map(str::to_owned)
    };
    let names: Vec<String> = list.lines().filter_map(name).collect();
    (!names.is_empty() || list.contains("0 tests, 0 benchmarks")).then_some(names)
}

/// Returns `name`, or a short and plain replacement if it cannot be the name of a file. Other harnesses allow any text.
pub(super) fn file_name(name: &str) -> String {
    let is_plain = |c: char| c.is_alphanumeric() || "_-.:#".contains(c);
    if name.len() <= NAME_LEN_MAX && name.chars().all(is_plain) {
        return name.to_owned();
    }
    let start = name.char_indices().take_while(|(at, _)| *at < NAME_LEN_MAX / 2);
    let start: String = start.map(|(_, c)| if is_plain(c) { c } else { '_' }).collect();
    format!("{start}_{:08x}", tumult_base::stable_hash(name.as_bytes()) as u32)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn list_is_distinguished_from_other_output() {
        let list = "a::b: test\nspeed: benchmark\n\n1 test, 1 benchmark\n";
        assert_eq!(names(list).unwrap(), ["a::b", "speed"]);
        assert_eq!(names("0 tests, 0 benchmarks\n"), Some(vec![]));
        assert_eq!((names(""), names("all is well\n")), (None, None));
    }

    #[test]
    fn names_that_no_file_can_have_are_replaced_and_stay_distinct() {
        assert_eq!(file_name("bin.kv::größe::r#loop"), "bin.kv::größe::r#loop");
        let long = "ä".repeat(200);
        let names = ["t::../a b", "t::../a/b", &format!("{long}1"), &format!("{long}2")].map(file_name);
        assert!(names.iter().all(|name| name.len() <= NAME_LEN_MAX && !name.contains(['/', ' '])), "{names:?}");
        assert!(names[0].starts_with("t::.._a_b_") && names[0] != names[1] && names[2] != names[3], "{names:?}");
    }
}
