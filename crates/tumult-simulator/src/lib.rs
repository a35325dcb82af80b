//! The part of `cargo tumult` that runs simulations itself: `experiment_file` runs an experiment that a file declares, and
//! `ordinary` one test of an existing suite, or one program. `programs` finds the real programs for both,
//! and `plain_test` and `retries` judge the tests in both.
//! `sqlite` reads the databases on the disks of machines.
//!
//! `cargo tumult` calls [`run`] in a new process, passes its options in the `TUMULT_…` variables, and reads the results from the
//! folder of artifacts, as it does with a test. [`Ended`] lists the exit statuses.
//!
//! This crate has no stable interface of its own.

mod experiment_file;
mod ordinary;
mod plain_test;
mod programs;
mod retries;
mod sqlite;

use std::ffi::OsString;
use std::io::Write as _;
use std::path::Path;
use std::process::ExitCode;

use tumult_runner::command::{Ended, REQUEST};
use tumult_runner::search::check_environment;
use tumult_runner::text::visible;

// The feature `protocols` of tumult-sim does the same, but would also apply to all tests that are built with the command.
#[linkme::distributed_slice(tumult_scenario::requests::DECODERS)]
static DECODER: fn() -> tumult_protocols::Decode = tumult_protocols::decoder;

/// Runs the simulations that `arguments` ask for. The main thread must call it, as workers repeat the command line.
pub fn run(arguments: &[OsString]) -> ExitCode {
    match check_environment().map_err(|error| error.to_string()).and_then(|()| dispatch(arguments)) {
        Ok(ended) => ended.into(),
        Err(message) => {
            // There is no other place to report a write error.
            let _ = writeln!(std::io::stderr(), "error: {}", visible(&message));
            Ended::NotStarted.into()
        }
    }
}

fn dispatch(arguments: &[OsString]) -> Result<Ended, String> {
    match arguments {
        [command, file] if command == "run" => experiment_file::run(Path::new(file), None).map(Ended::from),
        [command, file, test] if command == "run" && (test == "repro" || test == "prevent") => {
            experiment_file::run(Path::new(file), test.to_str()).map(Ended::from)
        }
        [command, files @ ..] if command == "check" => {
            experiment_file::check_all(files.iter().map(Path::new)).map(|()| Ended::Passed)
        }
        [command, file, words @ ..] if command == "learn" => {
            let words: Vec<String> = words.iter().map(|word| word.to_string_lossy().into()).collect();
            let (settings, test) = words.split_at(words.iter().position(|word| word == "--").unwrap_or(words.len()));
            experiment_file::learn::run(Path::new(file), settings, test.get(1..).unwrap_or_default())
                .map(|()| Ended::Passed)
        }
        [command] if command == "ordinary" => ordinary::run(&std::env::var(REQUEST).unwrap_or_default()),
        _ => Err("invalid arguments: expected `run FILE` or `ordinary`; `cargo tumult` starts this command".into()),
    }
}

/// Returns the error for a `variable` that asks for a search which only Rust tests can make.
fn other_search(variable: &str, subject: &str) -> String {
    format!(
        "{variable} asks for a search that {subject} does not support; unset it, or start the program with \
         `process::command` in a `#[tumult_sim::test]`"
    )
}
