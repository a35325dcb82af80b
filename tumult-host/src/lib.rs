//! The part of `cargo tumult` that runs simulations itself: `experiment_file` runs an experiment that a file declares, and
//! `ordinary` one test of an existing suite, or one program.
//!
//! `cargo tumult` calls [`run`] in a new process, passes its options in the `TUMULT_…` variables, and reads the results from the
//! folder of artifacts, as it does with a test. The exit status is 0 if the test passed, 1 if it failed, and 2 if it
//! could not start.
//!
//! This crate has no stable interface of its own.

mod experiment_file;
mod ordinary;

use std::ffi::OsString;
use std::io::Write as _;
use std::path::Path;
use std::process::ExitCode;

use tumult_runner::search::check_environment;
use tumult_runner::text::visible;

/// The variable with the request of `ordinary`. Workers inherit it, unlike standard input.
const REQUEST: &str = "TUMULT_REQUEST";

// The feature `protocols` of tumult-sim does the same, but would also apply to all tests that are built with the command.
#[linkme::distributed_slice(tumult_runner::protocols::DECODERS)]
static DECODER: tumult_runner::protocols::Decoder = tumult_protocols::describe;

/// Runs the simulations that `arguments` ask for. The main thread must call it, as workers repeat the command line.
pub fn run(arguments: &[OsString]) -> ExitCode {
    let passed = check_environment().map_err(|error| error.to_string()).and_then(|()| dispatch(arguments));
    match passed {
        Ok(true) => ExitCode::SUCCESS,
        Ok(false) => ExitCode::FAILURE,
        Err(message) => {
            // There is no other place to report a write error.
            let _ = writeln!(std::io::stderr(), "error: {}", visible(&message));
            ExitCode::from(2)
        }
    }
}

fn dispatch(arguments: &[OsString]) -> Result<bool, String> {
    match arguments {
        [command, file] if command == "run" => experiment_file::run(Path::new(file)),
        [command, files @ ..] if command == "check" => {
            experiment_file::check_all(files.iter().map(Path::new)).map(|()| true)
        }
        [command] if command == "ordinary" => ordinary::run(&std::env::var(REQUEST).unwrap_or_default()),
        // Earlier releases of cargo-tumult pass the request as an argument.
        [command, request] if command == "ordinary" => ordinary::run(&request.to_string_lossy()),
        _ => {
            Err("invalid arguments: expected `run FILE` or `ordinary REQUEST`; `cargo tumult` starts this command"
                .into())
        }
    }
}

/// Returns the error for a `variable` that asks for a search which only Rust tests can make.
fn other_search(variable: &str, subject: &str) -> String {
    format!(
        "{variable} asks for a search that {subject} cannot have; unset it, or start the program with \
         `process::command` in a `#[tumult_sim::test]`"
    )
}
