//! Runs cargo: queries about the workspace, and `cargo test`.

use std::io::{BufRead as _, BufReader};
use std::path::PathBuf;
use std::process::{Command, Stdio};

use crate::error::Error;
use crate::instrument;
use crate::lines::Lines;
use crate::progress::Progress;

/// The result of `cargo test`.
#[derive(Debug)]
pub(crate) struct Tested {
    /// Whether cargo's exit code was 0.
    pub(crate) success: bool,
    /// The results that its output contained.
    pub(crate) lines: Lines,
}

/// Returns a command for the cargo that started this process, or for the one on the PATH.
pub(crate) fn command() -> Command {
    let mut command = Command::new(std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into()));
    // `cargo run` and `cargo test` describe their package in these variables. Some build scripts, such as ring's, watch
    // them, so a cargo that inherited them would rebuild those crates.
    let prefixes = ["CARGO_PKG_", "CARGO_MANIFEST_", "OUT_DIR"];
    for (name, _) in std::env::vars_os() {
        if prefixes.iter().any(|prefix| name.as_encoded_bytes().starts_with(prefix.as_bytes())) {
            command.env_remove(name);
        }
    }
    command
}

/// Returns whether this machine has no cargo.
pub(crate) fn is_missing() -> bool {
    command().arg("--version").output().is_err_and(|e| e.kind() == std::io::ErrorKind::NotFound)
}

/// Runs a cargo command in the current folder and returns its output.
pub(crate) fn output_of(args: &[&str]) -> Result<String, Error> {
    output(command().args(args), args.first().copied().unwrap_or_default())
}

/// Returns the command `cargo test` with these options, among which may be `--instrument`.
pub(crate) fn test_command(options: &[String]) -> Result<Command, Error> {
    let mut command = command();
    instrument::configure(command.arg("test"), options)?;
    Ok(command)
}

/// Runs the command `cargo WHAT` and returns its output.
fn output(command: &mut Command, what: &str) -> Result<String, Error> {
    let output = command.stdin(Stdio::null()).output().map_err(|e| not_started(&e))?;
    if output.status.success() {
        return Ok(String::from_utf8_lossy(&output.stdout).trim().to_owned());
    }
    let said = String::from_utf8_lossy(&output.stderr);
    let said = said.trim();
    Err(Error::new(format!("run `cargo {what}` in this directory: {}", said.strip_prefix("error: ").unwrap_or(said))))
}

/// Runs `cargo test` with these arguments and environment variables, and shows its progress.
pub(crate) fn test(args: &[String], variables: &[(&str, PathBuf)]) -> Result<Tested, Error> {
    test_showing(args, variables, |_| true)
}

/// Does the same for a test that should fail, without the verdicts of cargo and the harness about that.
pub(crate) fn failing_test(args: &[String], variables: &[(&str, PathBuf)]) -> Result<Tested, Error> {
    test_showing(args, variables, |line| {
        !["error: test failed", "test result: FAILED"].iter().any(|start| line.starts_with(start))
            && !line.ends_with("FAILED")
    })
}

fn test_showing(args: &[String], variables: &[(&str, PathBuf)], shows: fn(&str) -> bool) -> Result<Tested, Error> {
    let mut progress = Progress::start();
    let failed = |e: std::io::Error| Error::new(format!("read the output of `cargo test`: {e}"));
    // Standard output and standard error share one pipe, so that cargo's `Running …` precedes the lines of the tests
    // that it announces.
    let (reader, writer) = std::io::pipe().map_err(failed)?;
    let mut options = vec!["--message-format=json-render-diagnostics".to_owned()];
    options.extend(progress.has_colours().then(|| "--color=always".to_owned()));
    let mut command = test_command(&[&options, args].concat())?;
    command.envs(variables.iter().map(|(name, value)| (name, value)));
    command.stdin(Stdio::null()).stdout(writer.try_clone().map_err(failed)?).stderr(writer);
    let mut child = command.spawn().map_err(|e| not_started(&e))?;
    // `command` holds the writing end of the pipe; while that is open, reading would not end.
    drop(command);
    let mut lines = Lines::default();
    for line in BufReader::new(reader).split(b'\n') {
        let line = line.map_err(failed)?;
        let line = String::from_utf8_lossy(&line);
        let line = line.strip_suffix('\r').unwrap_or(&line);
        let plain = console::strip_ansi_codes(line);
        let event = lines.next(&plain);
        if shows(&plain) {
            progress.show(event, line);
        }
    }
    let success = child.wait().map_err(failed)?.success();
    Ok(Tested { success, lines })
}

/// Returns whether `cargo test` with these arguments selects a test. The arguments must contain `--`.
pub(crate) fn selects_a_test(args: &[String]) -> Result<bool, Error> {
    // Other test runners read this list too, so its form is stable: `NAME: test` for each test.
    let list = output(test_command(args)?.arg("--list"), "test")?;
    Ok(list.lines().any(|line| line.ends_with(": test")))
}

pub(crate) fn not_started(error: &std::io::Error) -> Error {
    Error::new(format!("start cargo: {error}; install Rust, add cargo to the PATH, or set CARGO to its path"))
}
