//! Finds the binaries of a Cargo workspace, which an experiment file names as `cargo:NAME`.

use std::io::IsTerminal as _;
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use cargo_metadata::Message;

/// The beginning of such a name.
pub(crate) const PREFIX: &str = "cargo:";

/// Returns the binary that `cargo test` has built. Outside a test, builds it and restarts this process with cargo's variable.
///
/// Each worker reads the file again. With the variable, it cannot rebuild the binary in the middle of a search.
pub(crate) fn binary(name: &str, directory: &Path) -> Result<PathBuf, String> {
    let variable = format!("CARGO_BIN_EXE_{name}");
    if let Some(path) = std::env::var_os(&variable) {
        return Ok(path.into());
    }
    let (path, mut arguments) = (build(name, directory)?, std::env::args_os());
    let error = Command::new("/proc/self/exe")
        .arg0(arguments.next().unwrap_or_default())
        .args(arguments)
        .env(variable, path)
        .exec();
    Err(format!("cannot restart the simulator: {error}; mount /proc"))
}

fn build(name: &str, directory: &Path) -> Result<PathBuf, String> {
    let mut cargo = Command::new(std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into()));
    // With the tests, the dependencies have the same features as under `cargo test`, so a replay gets the same binary.
    cargo.args(["build", "--tests", &format!("--bin={name}"), "--message-format=json-render-diagnostics"]);
    cargo.args((!std::io::stderr().is_terminal()).then_some("--quiet"));
    let output = cargo.current_dir(directory).stdin(Stdio::null()).stderr(Stdio::inherit()).output();
    let output = output.map_err(|error| format!("cannot start cargo: {error}; install Rust, or write a path"))?;
    let mut built = Message::parse_stream(&output.stdout[..]).flatten().filter_map(|message| match message {
        Message::CompilerArtifact(artifact) if artifact.target.name == name && !artifact.profile.test => {
            artifact.executable
        }
        _ => None,
    });
    let path = built.next().filter(|_| output.status.success());
    path.map(PathBuf::from).ok_or_else(|| format!("cannot build the binary `{name}`; see cargo's message above"))
}
