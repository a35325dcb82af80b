//! Ends all processes that the command has started when the command is killed, also by `SIGKILL`.
//!
//! A killed process cannot clean up, so a subcommand that starts others takes three processes:
//!
//! 1. The process that the user has started only waits.
//! 2. Its child, the keeper, adopts all orphans. It ends them if one of the other two is killed.
//! 3. The child of the keeper runs the subcommand. It stays in the user's process group, so the terminal works as usual.
//!
//! After a normal end, daemons such as that of sccache stay, as they do with cargo.

use std::ffi::{OsStr, OsString};
use std::os::unix::process::{ExitStatusExt as _, parent_id};
use std::process::{ExitCode, ExitStatus};

use tumult_interpose::descendants::{self, Descendants};

use crate::args::Command;
use crate::error::Error;
use crate::output::say;
use crate::role;

/// The role of the keeper, with the ID of its parent and the user's arguments. `debug/commands.py` uses it too.
pub(crate) const KEEPER: &str = "--as-keeper";
/// The role of its child, with the user's arguments.
pub(crate) const KEPT: &str = "--as-kept";
/// `SIGHUP`, `SIGINT`, `SIGQUIT` and `SIGTERM`, which a user sends on purpose, and which need no message.
const REQUESTS_TO_END: [i32; 4] = [1, 2, 3, 15];

/// Returns whether a subcommand needs a keeper, and can have one.
pub(crate) fn is_needed(command: &Command) -> bool {
    let starts_processes = match command {
        Command::New(args) => args.from.is_some(),
        // These at most ask cargo for the workspace.
        Command::DescribeTest(_)
        | Command::Accept(_)
        | Command::Report
        | Command::Merge(_)
        | Command::Check(_)
        | Command::Evidence(_)
        | Command::Estimates => false,
        // gdb replaces this process, and starts a keeper for each replay.
        Command::Debug(args) => !args.starts_gdb(),
        _ => true,
    };
    starts_processes && std::env::current_exe().is_ok()
}

/// Runs the subcommand below a keeper.
pub(crate) fn start(arguments: &[OsString]) -> Result<ExitCode, Error> {
    let descendants = Descendants::adopt();
    let status = role::command(KEEPER)?.arg(std::process::id().to_string()).args(arguments).status();
    Ok(conclude(descendants, Some(status.map_err(|e| failed(&e))?)))
}

/// Runs the subcommand in a child, as long as `parent` lives.
pub(crate) fn keep(parent: &OsStr, arguments: &[OsString]) -> Result<ExitCode, Error> {
    let descendants = Descendants::adopt();
    let mut child = role::command(KEPT)?.args(arguments).spawn().map_err(|e| failed(&e))?;
    descendants::detach(c"keeper");
    let is_wanted = || *parent == *parent_id().to_string();
    let status = descendants.wait(&mut child, is_wanted).map_err(|e| failed(&e))?;
    Ok(conclude(descendants, status.filter(|_| is_wanted())))
}

/// Returns the exit code of a child as a shell does, and ends the descendants unless the child has exited by itself.
fn conclude(descendants: Descendants, status: Option<ExitStatus>) -> ExitCode {
    if let Some(code) = status.and_then(|status| status.code()) {
        return ExitCode::from(code as u8);
    }
    descendants.end();
    let Some(signal) = status.and_then(|status| status.signal()) else { return ExitCode::FAILURE };
    if !REQUESTS_TO_END.contains(&signal) {
        say(format_args!("error: a process of this command was killed by signal {signal}"));
    }
    ExitCode::from(128 + signal as u8)
}

fn failed(error: &std::io::Error) -> Error {
    Error::new(format!("run this command in a new process: {error}; check the process and memory limits"))
}
