//! The parts of `cargo tumult` that are separate commands: `query`, `export`, and the host of simulations.
//!
//! They contain an SQL engine, a gRPC client and the simulated Linux. Each takes long to build, so users who do not need
//! them should not have to build them.

use std::ffi::OsString;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode, ExitStatus};

use crate::args::Passed;
use crate::cargo;
use crate::error::Error;
use crate::output::say;
use crate::workspace::{self, Workspace};

/// A separate command and the package that contains it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Companion {
    package: &'static str,
    command: &'static str,
    /// Whether it is built on demand if it is not installed, from the sources from which this command was built.
    is_built_on_demand: bool,
}

/// The command of `cargo tumult query`.
pub(crate) const QUERY: Companion =
    Companion { package: "tumult-query", command: "cargo-tumult-query", is_built_on_demand: false };
/// The command of `cargo tumult export`.
pub(crate) const EXPORT: Companion =
    Companion { package: "tumult-otlp", command: "cargo-tumult-export", is_built_on_demand: false };
/// The command that runs simulations itself, such as those of experiment files.
pub(crate) const HOST: Companion =
    Companion { package: "tumult-host", command: "cargo-tumult-host", is_built_on_demand: true };

/// Starts the command with the arguments `args`.
pub(crate) fn start(companion: Companion, args: &Passed) -> Result<ExitCode, Error> {
    // A folder of artifacts is optional: with one as an argument, the command works anywhere. Without one, it reports that.
    let out = workspace::artifacts().ok().map(|out| ("TUMULT_OUT", out));
    // The command has printed its own error message.
    Ok(if run(companion, &args.args, out.as_slice())?.success() { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}

/// Runs the command with these arguments and environment variables.
pub(crate) fn run(companion: Companion, args: &[OsString], variables: &[(&str, PathBuf)]) -> Result<ExitStatus, Error> {
    let Companion { package, command: name, .. } = companion;
    let here = Workspace::of_current_folder().map(|(workspace, _)| workspace).ok();
    let status = |mut command: Command| command.args(args).envs(variables.iter().cloned()).status();
    let mut result = status(command(companion, here.as_ref(), std::env::current_exe().ok().as_deref()));
    if result.as_ref().is_err_and(|e| e.kind() == ErrorKind::NotFound)
        && let Some(manifest) = own_source(companion, Path::new(env!("CARGO_MANIFEST_DIR")))
    {
        say(format_args!("note: `{name}` is not installed, so cargo builds it from {}", manifest.display()));
        result = status(by_cargo(companion, Some(&manifest)));
    }
    result.map_err(|e| match e.kind() {
        ErrorKind::NotFound => Error::new(format!(
            "find the command `{name}` beside this one or on the PATH; install it from a checkout of tumult with \
             `cargo install --path {package}`"
        )),
        _ => Error::new(format!("start `{name}`: {e}")),
    })
}

/// Returns the command line. In a workspace that contains the command's package, `cargo run` builds it if necessary;
/// otherwise it is the executable beside this one or on the PATH.
fn command(companion: Companion, here: Option<&Workspace>, this: Option<&Path>) -> Command {
    if here.is_some_and(|workspace| workspace.package(companion.package).is_some()) {
        return by_cargo(companion, None);
    }
    let name = format!("{}{}", companion.command, std::env::consts::EXE_SUFFIX);
    let beside = this.map(|this| this.with_file_name(&name)).filter(|path| path.is_file());
    Command::new(beside.unwrap_or_else(|| PathBuf::from(name)))
}

/// Returns `cargo run` for the command, in the current workspace or in that of `manifest`.
fn by_cargo(companion: Companion, manifest: Option<&Path>) -> Command {
    let mut cargo = cargo::command();
    match manifest {
        // The user does not expect this build, so cargo shows its progress.
        Some(manifest) => cargo.args(["run", "--locked", "--manifest-path"]).arg(manifest),
        None => cargo.args(["run", "--quiet", "--package", companion.package]),
    };
    cargo.args(["--bin", companion.command, "--"]);
    cargo
}

/// Returns the manifest of a command that is built on demand, beside `built_from`, the folder of this package. An
/// installation from a checkout or a git URL has it.
fn own_source(companion: Companion, built_from: &Path) -> Option<PathBuf> {
    let manifest = built_from.with_file_name(companion.package).join("Cargo.toml");
    (companion.is_built_on_demand && manifest.is_file()).then_some(manifest)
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
    fn only_the_host_is_built_from_the_sources_beside_this_package() {
        let built_from = Path::new(env!("CARGO_MANIFEST_DIR"));
        let run = line(&by_cargo(HOST, own_source(HOST, built_from).as_deref()));
        assert!(run.contains(" run --locked --manifest-path /"), "{run}");
        assert!(run.ends_with("/tumult-host/Cargo.toml --bin cargo-tumult-host --"), "{run}");
        assert_eq!(own_source(QUERY, built_from), None);
        assert_eq!(own_source(HOST, &built_from.join("registry/cargo-tumult-0.1.0")), None);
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
