//! Builds the test binaries, and finds out how cargo would start them.
//!
//! Cargo starts this command as the runner of each binary, which prints its folder and its variables instead of running
//! it. So a test gets exactly the variables of `cargo test`, also those of build scripts and of cargo's configuration.

use std::path::PathBuf;
use std::process::{Command, ExitCode, Stdio};

use cargo_metadata::{Message, Target};
use serde::{Deserialize, Serialize};

use super::args::{Build, Shown};
use super::{doctests, libraries};
use crate::args::Passed;
use crate::cargo;
use crate::error::Error;
use crate::instrument;
use crate::output;
use crate::workspace::{Package, Workspace};

/// The targets whose binaries the simulation can run.
const TRIPLES: [&str; 2] = ["x86_64-unknown-linux-gnu", "x86_64-unknown-linux-musl"];
/// The beginnings of the variables that cargo sets also for a command that it starts, such as this one.
const OF_CARGO: [&str; 4] = ["CARGO_PKG_", "CARGO_MANIFEST_", "OUT_DIR", libraries::PATH];
/// The same for rustup. `cargo tumult` already has them and `tumult` does not, but both must make the same runs.
const OF_RUSTUP: [&str; 3] = ["RUSTUP_", "CARGO_HOME", "RUST_RECURSION_COUNT"];

/// A test binary.
#[derive(Debug)]
pub(super) struct Binary {
    pub(super) package: String,
    /// The name of its target, as [`label`] returns it.
    pub(super) label: String,
    pub(super) start: Start,
}

/// The way in which cargo starts a binary.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Start {
    pub(super) program: PathBuf,
    pub(super) directory: PathBuf,
    pub(super) variables: Vec<(String, String)>,
}

/// Prints how this process was started, as the runner of a test binary.
pub(crate) fn describe(args: &Passed) -> Result<ExitCode, Error> {
    let failed = |why: &dyn std::fmt::Display| Error::new(format!("describe a test binary: {why}"));
    let program = args.args.first().ok_or_else(|| failed(&"its path is missing"))?;
    let directory = std::env::current_dir().map_err(|e| failed(&e))?;
    let text =
        |(name, value): (std::ffi::OsString, std::ffi::OsString)| name.into_string().ok().zip(value.into_string().ok());
    let start = Start {
        program: directory.join(program),
        directory,
        variables: std::env::vars_os().filter_map(text).collect(),
    };
    match std::env::var_os(doctests::FOLDER) {
        Some(folder) => doctests::keep(start, folder.as_ref()).map_err(|e| failed(&e))?,
        None => output::line(serde_json::to_string(&start).map_err(|e| failed(&e))?)?,
    }
    Ok(ExitCode::SUCCESS)
}

/// Builds the tests. `options` are those of `build` with a selection of packages, and `targets` select among their targets.
pub(super) fn build(
    workspace: &Workspace,
    build: &Build,
    options: &[String],
    targets: &[String],
    shown: Shown,
) -> Result<Vec<Binary>, Error> {
    if let Some(target) = build.target.as_deref().filter(|target| !TRIPLES.contains(target)) {
        return Err(Error::new(format!("simulate tests for `{target}`: choose {}", TRIPLES.join(" or "))));
    }
    let test = || test_command(&[options, targets].concat());
    if !test()?.arg("--no-run").args(shown.options()).status().map_err(|e| cargo::not_started(&e))?.success() {
        return Err(Error::new("build the tests: see cargo's message above"));
    }
    // Doctests have no binaries. If another runner has precedence, a harness only lists its tests.
    let arguments = ["--tests", "--message-format=json", "--quiet", "--", "--list"];
    let output =
        test()?.args(&arguments[usize::from(!targets.is_empty())..]).output().map_err(|e| cargo::not_started(&e))?;
    let (mut built, mut starts) = (vec![], vec![]);
    for message in Message::parse_stream(&output.stdout[..]).flatten() {
        match message {
            Message::CompilerArtifact(artifact) if artifact.profile.test => built.push(artifact),
            Message::TextLine(line) => starts.extend(serde_json::from_str::<Start>(&line)),
            _ => {}
        }
    }
    if !output.status.success() || starts.len() < built.len() {
        let said = String::from_utf8_lossy(&output.stderr);
        return Err(Error::new(format!("ask cargo how it starts the tests; build them for {}\n{said}", TRIPLES[0])));
    }
    let binary = |mut start: Start| {
        let artifact = built.iter().find(|it| it.executable.as_ref().is_some_and(|path| *path == start.program))?;
        let package = start.keep_variables_of_cargo()?;
        libraries::shorten_path(&mut start);
        Some(Binary { label: label(workspace.package(&package), &artifact.target), package, start })
    };
    let unknown = || Error::new("find the target of a test binary in cargo's output; please report this");
    starts.into_iter().map(|start| binary(start).ok_or_else(unknown)).collect()
}

/// Returns `cargo test` with this command as the runner. All calls must have the same variables, or build scripts could run again.
pub(super) fn test_command(options: &[String]) -> Result<Command, Error> {
    let mut command = cargo::test_command(options)?;
    // The path has no space, unlike the real one.
    let runner = format!("/proc/{}/exe describe-test", std::process::id());
    command.envs(TRIPLES.map(|triple| (runner_variable(triple), &runner))).stdin(Stdio::null());
    Ok(command)
}

impl Start {
    /// Removes the variables of the shell, and returns the name of the package.
    pub(super) fn keep_variables_of_cargo(&mut self) -> Option<String> {
        self.variables.retain(|(name, value)| is_set_by_cargo(name, value));
        self.variables.sort();
        self.variable("CARGO_PKG_NAME").map(str::to_owned)
    }

    pub(super) fn variable(&self, name: &str) -> Option<&str> {
        self.variables.iter().find(|(other, _)| other == name).map(|(_, value)| &**value)
    }
}

fn runner_variable(triple: &str) -> String {
    format!("CARGO_TARGET_{}_RUNNER", triple.to_uppercase().replace('-', "_"))
}

/// Returns whether a variable of a test comes from cargo. The others differ between shells, and so would a replay.
fn is_set_by_cargo(name: &str, value: &str) -> bool {
    let is_new = std::env::var_os(name).is_none_or(|own| own != value);
    let is_incidental = OF_RUSTUP.iter().any(|prefix| name.starts_with(prefix))
        || name == doctests::FOLDER
        || instrument::VARIABLES.contains(&name)
        || TRIPLES.iter().any(|triple| name == runner_variable(triple));
    name == "CARGO" || OF_CARGO.iter().any(|prefix| name.starts_with(prefix)) || is_new && !is_incidental
}

/// Returns the option with which cargo selects the kind of a target, without its dashes.
fn kind(target: &Target) -> &'static str {
    let kinds = [
        (target.is_test(), "test"),
        (target.is_bin(), "bin"),
        (target.is_example(), "example"),
        (target.is_bench(), "bench"),
    ];
    kinds.into_iter().find(|(is_it, _)| *is_it).map_or("lib", |(_, kind)| kind)
}

/// Returns a name of a target that is unique in its package: that of a library or an integration test, or else `KIND.NAME`.
fn label(package: Option<&Package>, target: &Target) -> String {
    let is_library = |other: &Target| other.name == target.name && kind(other) == "lib" && !other.is_custom_build();
    match kind(target) {
        "lib" => target.name.clone(),
        "test" if !package.is_some_and(|package| package.targets().iter().any(is_library)) => target.name.clone(),
        kind => format!("{kind}.{}", target.name),
    }
}

/// Returns the options with which cargo selects the target with this label.
pub(super) fn target_options(package: &Package, wanted: &str) -> Option<Vec<String>> {
    let target = package.targets().iter().find(|it| !it.is_custom_build() && label(Some(package), it) == wanted)?;
    let name = (kind(target) != "lib").then(|| target.name.clone());
    Some([format!("--{}", kind(target))].into_iter().chain(name).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn test_gets_new_variables_unless_rustup_has_set_them() {
        assert!(is_set_by_cargo("FROM_CONFIG", "new"));
        assert!(!is_set_by_cargo("RUSTUP_TOOLCHAIN", "new") && !is_set_by_cargo("CARGO_HOME", "new"));
    }

    #[test]
    fn each_target_has_a_label_of_its_own_that_selects_it() {
        let workspace = crate::workspace::tests::workspace("null");
        let kv = workspace.package("kv").unwrap();
        let labels: Vec<String> = kv.targets().iter().map(|target| label(Some(kv), target)).collect();
        assert_eq!(labels, ["kv", "crash-deep", "bin.tool", "tool"]);
        let options: Vec<String> = labels.iter().map(|label| target_options(kv, label).unwrap().join(" ")).collect();
        assert_eq!(options, ["--lib", "--test crash-deep", "--bin tool", "--test tool"]);
        assert_eq!(target_options(kv, "gone"), None);
        let like_the_library = serde_json::from_str(r#"{ "name": "kv", "kind": ["test"], "src_path": "" }"#).unwrap();
        assert_eq!(label(Some(kv), &like_the_library), "test.kv");
    }
}
