//! The parts of `cargo tumult` that run in their own processes: `query`, `export`, and the simulator.
//!
//! The first two contain an SQL engine and a gRPC client, which take long to build, so they are separate commands. The
//! simulator is a part of this executable, unless the feature `simulator` is off.

use std::io::IsTerminal as _;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode, Stdio};

use cargo_metadata::Message;

use crate::args::Passed;
use crate::cargo;
use crate::error::Error;
use crate::role;
use crate::workspace::{self, Workspace};

/// A separate command and the package that contains it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Companion {
    /// The folder of the package in a checkout. Its last part is the name of the package.
    folder: &'static str,
    command: &'static str,
}

/// The command of `cargo tumult query`.
pub(crate) const QUERY: Companion = Companion { folder: "tumult-query", command: "cargo-tumult-query" };
/// The command of `cargo tumult export`.
pub(crate) const EXPORT: Companion = Companion { folder: "tumult-otlp", command: "cargo-tumult-export" };
/// The command that runs simulations itself, such as those of experiment files.
const SIMULATOR: Companion = Companion { folder: "crates/tumult-simulator", command: "cargo-tumult-simulator" };

/// Starts the command with the arguments `args`.
pub(crate) fn start(companion: Companion, args: &Passed) -> Result<ExitCode, Error> {
    // A folder of artifacts is optional: with one as an argument, the command works anywhere. Without one, it reports that.
    let out = workspace::artifacts().ok().map(|out| ("TUMULT_OUT", out));
    let status = Command::new(executable(companion)?).args(&args.args).envs(out).status();
    let status = status.map_err(|e| Error::new(format!("start `{}`: {e}", companion.command)))?;
    // The command has printed its own error message.
    Ok(if status.success() { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}

/// The executable that contains the simulator.
#[derive(Debug)]
pub(crate) enum Simulator {
    Included,
    Separate(PathBuf),
}

impl Simulator {
    pub(crate) fn find() -> Result<Self, Error> {
        if !cfg!(all(target_os = "linux", target_env = "gnu")) {
            return Err(Error::new(
                "simulate an executable: this needs x86-64 Linux with glibc; run the command there",
            ));
        }
        if cfg!(feature = "simulator") { Ok(Self::Included) } else { executable(SIMULATOR).map(Self::Separate) }
    }

    /// Returns the command to which the arguments of the simulator are added.
    pub(crate) fn command(&self) -> Result<Command, Error> {
        match self {
            Self::Included => role::command(role::SIMULATOR),
            Self::Separate(path) => Ok(Command::new(path)),
        }
    }

    pub(crate) fn not_started(error: &std::io::Error) -> Error {
        Error::new(format!("start the simulator: {error}; retry the command, or reinstall it"))
    }
}

/// Returns the path of the command. In a checkout of tumult, cargo builds it first.
fn executable(companion: Companion) -> Result<PathBuf, Error> {
    let Companion { folder, command: name } = companion;
    let here = Workspace::of_current_folder().map(|(workspace, _)| workspace).ok();
    let this = std::env::current_exe().ok();
    let path = std::env::var_os("PATH").unwrap_or_default();
    let folders =
        this.as_deref().and_then(Path::parent).map(Path::to_owned).into_iter().chain(std::env::split_paths(&path));
    match source(companion, here.as_ref(), folders) {
        Some(Source::Installed(path)) => Ok(path),
        Some(Source::Workspace) => build(companion),
        None => Err(Error::new(format!(
            "find the command `{name}` beside this one or on the PATH; install it from a checkout of tumult with \
             `cargo install --path {folder}`"
        ))),
    }
}

/// The place from which a command comes.
#[derive(Debug, PartialEq, Eq)]
enum Source {
    /// A package of the current workspace.
    Workspace,
    /// This executable.
    Installed(PathBuf),
}

/// Chooses the source of a command. `folders` may contain it.
fn source(
    companion: Companion,
    here: Option<&Workspace>,
    folders: impl IntoIterator<Item = PathBuf>,
) -> Option<Source> {
    if here.is_some_and(|workspace| workspace.package(companion.package()).is_some()) {
        return Some(Source::Workspace);
    }
    folders.into_iter().map(|folder| companion.file_in(&folder)).find(|path| path.is_file()).map(Source::Installed)
}

/// Runs `cargo build` for the command, and returns its path.
fn build(companion: Companion) -> Result<PathBuf, Error> {
    let mut cargo = cargo::command();
    cargo.args(["build", "--package", companion.package()]);
    // The first build takes a minute or more, so a terminal shows its progress.
    cargo.args((!std::io::stderr().is_terminal()).then_some("--quiet"));
    cargo.args(["--bin", companion.command, "--message-format=json-render-diagnostics"]);
    let output = cargo.stdin(Stdio::null()).stderr(Stdio::inherit()).output().map_err(|e| cargo::not_started(&e))?;
    let mut built = Message::parse_stream(&output.stdout[..]).flatten().filter_map(|message| match message {
        Message::CompilerArtifact(artifact) if artifact.target.name == companion.command => artifact.executable,
        _ => None,
    });
    let path = built.next().filter(|_| output.status.success());
    path.map(PathBuf::from)
        .ok_or_else(|| Error::new(format!("build `{}`: see cargo's message above", companion.command)))
}

impl Companion {
    fn package(self) -> &'static str {
        self.folder.rsplit_once('/').map_or(self.folder, |(_, name)| name)
    }

    fn file_in(self, folder: &Path) -> PathBuf {
        folder.join(format!("{}{}", self.command, std::env::consts::EXE_SUFFIX))
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;
    use crate::workspace::tests::{workspace, workspace_of};

    #[test]
    fn cargo_builds_the_command_if_its_package_is_in_the_workspace() {
        let ours = workspace_of(&[QUERY.package()]);
        assert_eq!(source(QUERY, Some(&ours), []), Some(Source::Workspace));
        assert_eq!(source(EXPORT, Some(&ours), []), None, "the workspace lacks its package");
    }

    #[test]
    fn installed_command_is_used_in_other_workspaces() {
        let folder = std::env::temp_dir().join(format!("tumult-beside-{}", std::process::id()));
        fs::create_dir_all(&folder).unwrap();
        fs::write(SIMULATOR.file_in(&folder), "").unwrap();
        let found = source(SIMULATOR, Some(&workspace("null")), ["/nowhere".into(), folder.clone()]);
        assert_eq!(found, Some(Source::Installed(SIMULATOR.file_in(&folder))));
        fs::remove_dir_all(folder).unwrap();
    }
}
