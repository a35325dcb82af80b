//! Runs a test once without the simulation.

use std::fs::{self, File};
use std::io::{self, Read as _, Seek as _};
use std::process::{Command, ExitStatus, Stdio};
use std::time::Duration;

use tumult_runner::command::Request;
use tumult_runner::sections::{Label, Section};

/// Maximum number of lines of output in a report.
const LINES_MAX: usize = 20;

/// The result of a native run.
#[derive(Debug)]
pub(super) struct Native {
    pub(super) has_passed: bool,
    /// Both of its streams.
    pub(super) output: String,
    /// The result in words.
    ending: String,
}

/// Runs the test, and kills it after the `limit`.
pub(super) fn run(request: &Request, limit: Option<Duration>) -> Result<Native, String> {
    let (status, output) =
        execute(request, limit).map_err(|error| format!("failed to run `{}`: {error}", request.program.display()))?;
    let has_passed = status.is_some_and(|status| status.success() != request.must_fail);
    let ending = match status {
        Some(_) if has_passed => "passes".to_owned(),
        Some(status) => format!("fails too, with {status}"),
        None => format!("does not end within {:?} (`--timeout`)", limit.unwrap_or_default()),
    };
    Ok(Native { has_passed, output: String::from_utf8_lossy(&output).into_owned(), ending })
}

/// Returns the status, unless the test was killed, and the output.
fn execute(request: &Request, limit: Option<Duration>) -> io::Result<(Option<ExitStatus>, Vec<u8>)> {
    // A pipe would stay open as long as any child of the test lives.
    let path = std::env::temp_dir().join(format!("tumult-native-{}", std::process::id()));
    let mut file = File::options().read(true).append(true).create_new(true).open(&path)?;
    fs::remove_file(path)?;
    let mut command = Command::new(&request.program);
    command.env_remove(crate::REQUEST);
    command.args(&request.arguments).envs(request.variables.iter().cloned()).current_dir(&request.directory);
    command.args(request.group.iter().filter(|member| member.has_passed).map(|member| &member.name));
    let status =
        run_and_clean_up(command.stdin(Stdio::null()).stdout(file.try_clone()?).stderr(file.try_clone()?), limit)?;
    let mut output = vec![];
    file.rewind()?;
    file.read_to_end(&mut output)?;
    Ok((status, output))
}

/// Runs a command until its end or the `limit`, and ends all processes that it leaves.
#[cfg(all(target_os = "linux", target_env = "gnu"))]
fn run_and_clean_up(command: &mut Command, limit: Option<Duration>) -> io::Result<Option<ExitStatus>> {
    let (descendants, begun) = (tumult_interpose::descendants::Descendants::adopt(), std::time::Instant::now());
    let status = descendants.wait(&mut command.spawn()?, || limit.is_none_or(|limit| begun.elapsed() < limit));
    descendants.end();
    status
}

/// A native run follows simulated ones, which these systems lack.
#[cfg(not(all(target_os = "linux", target_env = "gnu")))]
fn run_and_clean_up(_: &mut Command, _: Option<Duration>) -> io::Result<Option<ExitStatus>> {
    Err(io::ErrorKind::Unsupported.into())
}

impl Native {
    /// Returns the part NATIVE of a report.
    pub(super) fn section(&self) -> Section {
        let first = format!("one run outside the simulation {}", self.ending);
        let lines: Vec<&str> = self.output.lines().filter(|line| !self.has_passed && !line.trim().is_empty()).collect();
        let last = lines[lines.len().saturating_sub(LINES_MAX)..].iter().map(|line| format!("  {line}"));
        Section { label: Label::Native, lines: [first].into_iter().chain(last).collect() }
    }
}
