//! The part of `cargo tumult` that runs simulations itself: `experiment_file` runs an experiment that a file declares.
//!
//! `cargo tumult` starts this command, passes its options in the `TUMULT_…` variables, and reads the results from the
//! folder of artifacts, as it does with a test. The exit status is 0 if the test passed, 1 if it failed, and 2 if it
//! could not start.

mod experiment_file;

use std::io::Write as _;
use std::path::Path;
use std::process::ExitCode;

fn main() -> ExitCode {
    let arguments: Vec<_> = std::env::args_os().skip(1).collect();
    let passed = match &arguments[..] {
        [command, file] if command == "run" => experiment_file::run(Path::new(file)),
        _ => Err("invalid arguments: expected `run FILE`; `cargo tumult run FILE` starts this command".to_owned()),
    };
    match passed {
        Ok(true) => ExitCode::SUCCESS,
        Ok(false) => ExitCode::FAILURE,
        Err(message) => {
            // There is no other place to report a write error.
            let _ = writeln!(std::io::stderr(), "error: {message}");
            ExitCode::from(2)
        }
    }
}
