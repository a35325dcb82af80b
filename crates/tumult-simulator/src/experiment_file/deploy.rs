//! The table `deploy`, with which a git revision becomes the old release, and the working tree the new one.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use serde::Deserialize;
use tumult_runner::text::shell_words;
use tumult_scenario::sim::SimInternals as _;
use tumult_servers::Postgres;
use tumult_sim::{Sim, process};

use super::check::require;
use super::definition::{Definition, Machine, keyed};
use super::problem::Problem;
use super::real_files;
use super::servers::Server;
use super::values::Words;
use crate::programs::cargo;

/// The focus that asks for the two releases.
pub(super) const FOCUS: &str = "deploy";

/// The way in which a new release is deployed.
#[derive(Debug, Default, Deserialize, PartialEq)]
#[serde(deny_unknown_fields, expecting = "a table with `from`, `build` or `strategy`")]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(super) struct Deploy {
    /// The git revision of the old release, such as `origin/main`. Under `--focus deploy`, the working tree replaces it.
    pub(super) from: Option<String>,
    /// The command that builds that revision, in its copy of this file's directory.
    pub(super) build: Option<Words>,
    #[serde(default)]
    pub(super) strategy: Strategy,
    /// Whether this search has that revision.
    #[serde(skip)]
    pub(super) is_tested: bool,
}

/// The order in which machines are replaced. Default: `rolling`.
#[derive(Clone, Copy, Debug, Default, Deserialize, PartialEq, Eq)]
#[serde(rename_all = "kebab-case")]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(super) enum Strategy {
    /// One machine after the other, so that both releases run together.
    #[default]
    Rolling,
    /// All machines stop before any starts.
    Recreate,
}

/// The keys of a machine whose paths lead to its new release.
#[derive(Debug, Default, PartialEq)]
pub(crate) struct NewFiles {
    pub(super) files: BTreeMap<String, String>,
    pub(super) read_only: Vec<String>,
}

pub(super) fn check(definition: &Definition) -> Result<(), Problem> {
    let Deploy { from, build, .. } = &definition.deploy;
    require(from.is_some() || build.is_none(), "deploy.build", "it builds a revision; add `from`")?;
    let upgraded = definition.machines.iter().find(|machine| machine.new_command().is_some() && from.is_some());
    upgraded.map_or(Ok(()), |machine| {
        Err(Problem::at(
            format!("{}.{}", machine.key, if machine.upgrade.is_some() { "upgrade" } else { "upgrade_image" }),
            "`deploy.from` names the two releases; remove one of these keys",
        ))
    })
}

/// Lets the machines of a definition begin with its revision. The `current` one has the paths of the working tree in `folder`.
pub(super) fn resolve(definition: &mut Definition, current: Definition, folder: &Path) -> Result<(), Problem> {
    let at_from = |why| Problem::at("deploy.from", why);
    let revision =
        Revision::check_out(definition.deploy.from.as_deref().unwrap_or_default(), folder).map_err(at_from)?;
    let programs = definition.machines.iter_mut().filter_map(|machine| machine.command.0.first_mut());
    let mut binaries = vec![];
    for program in programs {
        if let Some(name) = program.strip_prefix(cargo::PREFIX) {
            binaries.push(format!("--bin={name}"));
            *program = format!("target/debug/{name}");
        }
    }
    let of_cargo =
        (!binaries.is_empty()).then(|| ["cargo", "build"].map(String::from).into_iter().chain(binaries).collect());
    for words in definition.deploy.build.iter().map(|words| &words.0).chain(&of_cargo) {
        revision.build(words).map_err(|why| Problem::at("deploy.build", why))?;
    }
    real_files::resolve(definition, &revision.folder, folder).map_err(|problem| {
        problem.with_advice("the revision has only committed files, so `deploy.build` must create any other")
    })?;

    for ((key, old), mut new) in keyed("servers", &mut definition.servers).zip(current.servers) {
        if let Some((applied, all)) = old.migrations.as_ref().zip(new.migrations.as_ref()) {
            new.pending = Postgres::pending_migrations(applied.as_ref(), all.as_ref())
                .map_err(|why| Problem::at(format!("{key}.migrations"), why))?;
        }
        old.new_release = (new.migrate.is_some() || !new.pending.is_empty()).then(|| Box::new(new));
    }
    for (old, new) in definition.machines.iter_mut().zip(current.machines) {
        let is_spared = old.name.0.iter().any(|name| definition.spare.0.contains(name));
        let Machine { command, files, read_only, needs, .. } = new;
        if !is_spared && (&command, &files, &read_only) != (&old.command, &old.files, &old.read_only) {
            (old.upgrade, old.new_files) = (Some(command), Some(NewFiles { files, read_only }));
            for (program, own) in needs {
                old.needs.entry(program).and_modify(|all| all.readable.extend(own.readable.clone())).or_insert(own);
            }
        }
    }
    let has_release = definition.machines.iter().any(|machine| machine.upgrade.is_some());
    require(has_release, "deploy.from", "no machine has a path in the repository; use one in its `command` or `files`")
}

/// Declares the machine that migrates a server in a deploy, if the working tree may have new migrations.
pub(super) fn declare_migration(sim: &mut Sim, server: &Server) {
    let Some(new) = &server.new_release else { return };
    let Some(command) = new.remote_migration() else { return };
    let machine = sim.process(&format!("{}-migration", server.name), process::command("/bin/sh").args(["-c", ":"]));
    sim.new_release(machine, command);
    sim.ready_on_finish(machine);
    sim.start_after(machine, [sim.process_named(&server.name)]);
    // Only the project's own tool keeps a history, and so can be interrupted.
    if !new.pending.is_empty() {
        sim.audit_state().dependencies.extend([machine]);
    }
}

/// A copy of a commit among the artifacts. It stays, so that each commit is built once.
struct Revision {
    /// The directory with the files and the records of their builds.
    home: PathBuf,
    /// The copy of the directory of the experiment file.
    folder: PathBuf,
    /// Makes the workers of a search wait for the build.
    _lock: File,
}

impl Revision {
    fn check_out(name: &str, folder: &Path) -> Result<Self, String> {
        let root = output(git(folder).args(["rev-parse", "--show-toplevel"]))
            .map_err(|why| format!("cannot find the repository of this file: {why}"))?;
        let commit =
            output(git(folder).args(["rev-parse", "--verify", "--end-of-options", &format!("{name}^{{commit}}")]))
                .map_err(|_| {
                    format!("git knows no revision `{name}`; correct it, or fetch it if this clone is shallow")
                })?;
        let out = std::env::var_os("TUMULT_OUT").map_or_else(|| folder.join("target/tumult"), PathBuf::from);
        let failed = |error| format!("cannot copy the revision to `{}`: {error}", out.display());
        let home = std::path::absolute(out.join("releases").join(&commit)).map_err(failed)?;
        let lock = fs::create_dir_all(&home).and_then(|()| File::create(home.join("lock"))).map_err(failed)?;
        lock.lock().map_err(failed)?;

        let (source, complete) = (home.join("source"), home.join("complete"));
        if !complete.exists() {
            // With an index of its own, git leaves the user's repository alone.
            let run = |arguments: &[&str]| {
                output(git(root.as_ref()).env("GIT_INDEX_FILE", home.join("index")).args(arguments))
            };
            run(&["read-tree", &commit])?;
            run(&["checkout-index", "--all", "--force", &format!("--prefix={}/", source.display())])?;
            fs::write(complete, "").map_err(failed)?;
        }
        let folder = source.join(output(git(folder).args(["rev-parse", "--show-prefix"]))?);
        fs::create_dir_all(&folder).map_err(failed)?;
        Ok(Self { home, folder, _lock: lock })
    }

    /// Runs a command, unless it has succeeded before.
    fn build(&self, words: &[String]) -> Result<(), String> {
        let line = shell_words(words.iter().map(String::as_str));
        let identity = format!("{} {line}", self.folder.display());
        let record = self.home.join(format!("built-{:08x}", crc32fast::hash(identity.as_bytes())));
        if record.exists() {
            return Ok(());
        }
        let mut command = Command::new(&words[0]);
        // A shared directory would replace the binaries of the working tree.
        command.args(&words[1..]).current_dir(&self.folder).env("CARGO_TARGET_DIR", self.folder.join("target"));
        let status = command.stdin(Stdio::null()).stdout(std::io::stderr()).status();
        let status = status.map_err(|error| format!("cannot start `{line}`: {error}"))?;
        if !status.success() {
            return Err(format!("`{line}` has failed in `{}` ({status}); see its output above", self.folder.display()));
        }
        fs::write(&record, line).map_err(|error| format!("cannot write `{}`: {error}", record.display()))
    }
}

fn git(directory: &Path) -> Command {
    let mut git = Command::new("git");
    git.current_dir(directory).stdin(Stdio::null());
    git
}

/// Returns the line that a command of git prints, or its complaint.
fn output(git: &mut Command) -> Result<String, String> {
    let output = git.output().map_err(|error| format!("cannot start git: {error}; install it"))?;
    let line = |bytes| String::from_utf8_lossy(bytes).lines().next().unwrap_or_default().to_owned();
    if output.status.success() { Ok(line(&output.stdout)) } else { Err(line(&output.stderr)) }
}
