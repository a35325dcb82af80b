//! `cargo tumult learn`, whose work the simulator does.

use std::path::PathBuf;
use std::process::ExitCode;

use clap::Args;

use crate::companion::Simulator;
use crate::error::Error;

/// Options of `cargo tumult learn`.
#[derive(Debug, Args, PartialEq, Eq)]
pub(crate) struct Learn {
    /// The experiment file that gets the flows.
    #[arg(default_value = "tumult.toml")]
    file: PathBuf,
    /// Set an environment variable of the command, or pass through its real value; can be repeated.
    #[arg(long = "env", value_name = "NAME[=VALUE]")]
    variables: Vec<String>,
    /// The command, which runs in the directory of the file [default: the `test` of the file].
    #[arg(last = true)]
    command: Vec<String>,
}

pub(crate) fn learn(Learn { file, variables, command }: &Learn) -> Result<ExitCode, Error> {
    let status = Simulator::find()?.command()?.arg("learn").arg(file).args(variables).arg("--").args(command).status();
    // The simulator has printed its own error message.
    Ok(if status.map_err(|error| Simulator::not_started(&error))?.success() {
        ExitCode::SUCCESS
    } else {
        ExitCode::FAILURE
    })
}
