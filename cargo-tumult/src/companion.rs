//! `cargo tumult query` and `cargo tumult export`, which are separate commands.
//!
//! The first contains an SQL engine and the second a gRPC client. Each takes longer to build than the rest of the
//! workspace together, so users who do not need them should not have to build them.

use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode};

use crate::args::Passed;
use crate::cargo;
use crate::error::Error;
use crate::workspace::Workspace;

/// A separate command and the package that contains it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Companion {
    package: &'static str,
    command: &'static str,
}

/// The command of `cargo tumult query`.
pub(crate) const QUERY: Companion = Companion { package: "tumult-query", command: "cargo-tumult-query" };
/// The command of `cargo tumult export`.
pub(crate) const EXPORT: Companion = Companion { package: "tumult-otlp", command: "cargo-tumult-export" };

/// Starts the command with the arguments `args`.
pub(crate) fn start(companion: Companion, args: &Passed) -> Result<ExitCode, Error> {
    let Companion { package, command: name } = companion;
    // A workspace is optional: with the artifacts' folder as an argument, the command works anywhere. Without one, it
    // reports that.
    let here = Workspace::of_current_folder().map(|(workspace, _)| workspace).ok();
    let mut command = command(companion, here.as_ref(), std::env::current_exe().ok().as_deref());
    if let Some(workspace) = here {
        command.env("TUMULT_OUT", workspace.out()?);
    }
    let status = command.args(&args.args).status().map_err(|e| match e.kind() {
        ErrorKind::NotFound => Error::new(format!(
            "find the command `{name}` beside this one or on the PATH; install it from a checkout of tumult with \
             `cargo install --path {package}`"
        )),
        _ => Error::new(format!("start `{name}`: {e}")),
    })?;
    // The command has printed its own error message.
    Ok(if status.success() { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}

/// Returns the command line. In a workspace that contains the command's package, `cargo run` builds it if necessary;
/// otherwise it is the executable beside this one or on the PATH.
fn command(companion: Companion, here: Option<&Workspace>, this: Option<&Path>) -> Command {
    let Companion { package, command } = companion;
    if here.is_some_and(|workspace| workspace.package(package).is_some()) {
        let mut cargo = cargo::command();
        cargo.args(["run", "--quiet", "--package", package, "--bin", command, "--"]);
        return cargo;
    }
    let name = format!("{command}{}", std::env::consts::EXE_SUFFIX);
    let beside = this.map(|this| this.with_file_name(&name)).filter(|path| path.is_file());
    Command::new(beside.unwrap_or_else(|| PathBuf::from(name)))
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;
    use crate::workspace::tests::{workspace, workspace_of};

    fn line(command: &Command) -> String {
        let words = [command.get_program()].into_iter().chain(command.get_args());
        words.map(|word| word.to_string_lossy().into_owned()).collect::<Vec<_>>().join(" ")
    }

    #[test]
    fn cargo_runs_the_command_if_its_package_is_in_the_workspace() {
        let ours = workspace_of(&[QUERY.package]);
        let run = line(&command(QUERY, Some(&ours), None));
        assert!(run.ends_with("run --quiet --package tumult-query --bin cargo-tumult-query --"), "{run}");
        assert_eq!(line(&command(EXPORT, Some(&ours), None)), EXPORT.command, "the workspace lacks its package");
    }

    #[test]
    fn installed_command_is_found_beside_this_one_or_on_the_path() {
        let folder = std::env::temp_dir().join(format!("tumult-beside-{}", std::process::id()));
        fs::create_dir_all(&folder).unwrap();
        let this = folder.join("cargo-tumult");
        let theirs = workspace("null");
        for here in [None, Some(&theirs)] {
            assert_eq!(line(&command(QUERY, here, Some(&this))), QUERY.command);
        }
        let beside = folder.join(QUERY.command);
        fs::write(&beside, "").unwrap();
        assert_eq!(line(&command(QUERY, Some(&theirs), Some(&this))), beside.to_str().unwrap());
        fs::remove_dir_all(folder).unwrap();
    }
}
