//! The `cargo tumult` command: sets environment variables, runs `cargo test`, and evaluates the files in
//! `target/tumult`.
//!
//! `workspace` selects the packages, `lines` parses cargo's output and `progress` displays it. `summaries` reads the
//! results of the tests, which `table` prints, `report` turns into an HTML page, and `merge` joins for several machines.
//! `evidence` and `estimates` evaluate the journals of experiments, `bundle` creates failure modes, `confirm` brings their
//! bugs back, and `check` judges recorded histories.
//! `files` runs experiment files through a `companion`, `learn` writes their flows, and `ordinary` the tests and programs that
//! know nothing of tumult. `replay` repeats a run, and `debug` stops it for gdb. `handles` finds a run by its short
//! name, and `accept` records a harmless finding.
//! `instrument` builds tests with the hooks of the compiler, and `budget` divides a time among them. `keeper` ends all
//! processes of a command that is killed.
//!
//! The command must never report success if cargo's exit code reports a failure.
//!
//! This library only lets two executables share their code, and has no stable interface.

mod accept;
mod args;
mod budget;
mod bundle;
mod campaign;
mod cargo;
mod check;
mod companion;
mod confirm;
mod copied;
mod debug;
mod deleted_tests;
mod error;
mod estimates;
mod evidence;
mod files;
mod frameworks;
mod handles;
mod human;
mod instrument;
#[cfg(all(target_os = "linux", target_env = "gnu"))]
mod keeper;
mod learn;
mod lines;
mod merge;
mod messages;
mod ordinary;
mod output;
mod pictures;
mod pin;
mod progress;
mod realism;
mod record;
mod replay;
mod report;
mod role;
mod run;
mod secrets;
mod strict;
mod summaries;
mod table;
mod text;
mod under_faults;
mod unfinished;
mod workspace;

use std::ffi::OsString;
use std::process::ExitCode;

use args::{Cli, Command};

/// Runs the command as `tumult`. The commands in its output begin as the user's did, so they need neither cargo nor the PATH.
pub fn tumult() -> ExitCode {
    let name = std::env::args_os().next().unwrap_or_else(|| "tumult".into());
    tumult_runner::search::COMMAND_NAME.get_or_init(|| text::shell_words([&*name.to_string_lossy()]));
    cargo_tumult()
}

/// Runs the command as `cargo tumult`.
pub fn cargo_tumult() -> ExitCode {
    instrument::run_if_wrapper().unwrap_or_else(run_command).unwrap_or_else(|error| {
        output::say(format_args!("error: {error}"));
        ExitCode::FAILURE
    })
}

fn run_command() -> Result<ExitCode, error::Error> {
    let arguments: Vec<_> = std::env::args_os().skip(1).collect();
    match &arguments[..] {
        #[cfg(all(feature = "simulator", target_os = "linux", target_env = "gnu"))]
        [role, rest @ ..] if role == role::SIMULATOR => Ok(tumult_simulator::run(rest)),
        #[cfg(all(target_os = "linux", target_env = "gnu"))]
        [role, parent, rest @ ..] if role == keeper::KEEPER => keeper::keep(parent, rest),
        #[cfg(all(target_os = "linux", target_env = "gnu"))]
        [role, rest @ ..] if role == keeper::KEPT => run_subcommand(rest),
        #[cfg(all(target_os = "linux", target_env = "gnu"))]
        all if keeper::is_needed(&Cli::of(all).command) => keeper::start(all),
        all => run_subcommand(all),
    }
}

fn run_subcommand(arguments: &[OsString]) -> Result<ExitCode, error::Error> {
    let arguments: Vec<OsString> = arguments.iter().map(secrets::restored).collect::<Result<_, _>>()?;
    match Cli::of(&arguments).command {
        Command::Run(args) => run::run(&args),
        Command::Learn(args) => learn::learn(&args),
        Command::Test(args) => ordinary::test(&args),
        Command::Exec(args) => ordinary::exec(&args),
        Command::Crash(args) => Ok(ordinary::crash(&args)),
        Command::DescribeTest(args) => ordinary::describe(&args),
        Command::New(args) => bundle::new(&args),
        Command::Accept(args) => accept::accept(&args),
        Command::Confirm(args) => confirm::confirm(&args),
        Command::Replay(args) => replay::replay(&args),
        Command::Debug(args) => debug::debug(&args),
        Command::Report => report::report(),
        Command::Merge(args) => merge::merge(&args),
        Command::Check(args) => Ok(check::check(&args)),
        Command::Pin(args) => pin::pin(&args),
        Command::Query(args) => companion::start(companion::QUERY, &args),
        Command::Export(args) => companion::start(companion::EXPORT, &args),
        Command::Evidence(args) => evidence::evidence(&args),
        Command::Estimates => estimates::estimates(),
    }
}
