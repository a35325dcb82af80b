//! Finds the executables and the files that an experiment file names on the real machine.

use std::collections::BTreeMap;
use std::path::{Component, Path, PathBuf};
use std::process::Command;

use tumult_journal::input::{self, Limit};
use tumult_servers::Postgres;

use super::check::require;
use super::definition::{Definition, keyed};
use super::http::authorities;
use super::problem::Problem;
use super::values::Words;
use crate::programs::code::Code;
use crate::programs::{self, Needs};

/// Replaces the names of programs and real files by absolute paths. Relative ones begin in `folder`, or for the servers
/// and the machines in that of their `release`.
pub(super) fn resolve(definition: &mut Definition, release: &Path, folder: &Path) -> Result<(), Problem> {
    of_servers(definition, release)?;
    of_machines(definition, release)?;
    of_clients(definition, folder)
}

fn of_servers(definition: &mut Definition, folder: &Path) -> Result<(), Problem> {
    for (key, server) in keyed("servers", &mut definition.servers) {
        server.executable.iter_mut().try_for_each(|name| program(&format!("{key}.executable"), name, folder))?;
        if let Some(path) = &mut server.migrations {
            let key = format!("{key}.migrations");
            file(&key, path, folder)?;
            Postgres::new(&server.name).migrations(&*path).check_migrations().map_err(|why| Problem::at(key, why))?;
        }
        server.migrate.iter_mut().try_for_each(|words| migration(&format!("{key}.migrate"), words, folder))?;
        server.project = folder.into();
    }
    Ok(())
}

fn of_machines(definition: &mut Definition, folder: &Path) -> Result<(), Problem> {
    for machine in &mut definition.machines {
        let key = &machine.key;
        let copies = Copies::new(machine.directory.as_deref(), machine.files.keys());
        let mut resolve = |key: &str, words: &mut Words| {
            // An image has its own programs.
            if machine.image.is_some() {
                return Ok(());
            }
            let code = arguments(key, words, folder, &copies)?;
            let needs = command(key, words, folder)?;
            // Several commands of a machine can have the same program.
            machine.needs.entry(words.0[0].clone()).or_insert(needs).readable.extend(code);
            Ok::<_, Problem>(())
        };
        machine.upgrade.iter_mut().try_for_each(|words| resolve(&format!("{key}.upgrade"), words))?;
        resolve(&format!("{key}.command"), &mut machine.command)?;
        for (key, step) in keyed(&format!("{key}.prepare"), &mut machine.prepare) {
            resolve(&key, step)?;
        }
        if let Some(words) = machine.ready.as_mut().and_then(|ready| ready.command.as_mut()) {
            resolve(&format!("{key}.ready.command"), words)?;
        }
        files(key, &mut machine.files, folder)?;
        for (key, real) in keyed(&format!("{key}.read_only"), &mut machine.read_only) {
            file(&key, real, folder)?;
        }
    }
    Ok(())
}

fn of_clients(definition: &mut Definition, folder: &Path) -> Result<(), Problem> {
    for (key, it) in keyed("consistency", &mut definition.consistency) {
        for (operation, line) in it.commands.iter_mut().flatten() {
            let len = line.find(' ').unwrap_or(line.len());
            let mut name = line[..len].to_owned();
            match program(&format!("{key}.commands.{operation}"), &mut name, folder) {
                Ok(()) => {
                    line.replace_range(..len, &tumult_runner::text::shell_words([&*name]));
                    it.executables.push(name);
                }
                Err(_) if belongs_to_shell(&name) => {}
                Err(problem) => return Err(problem),
            }
        }
    }
    if let Some(test) = &mut definition.test {
        (test.needs, test.directory) = (command("test.command", &mut test.command, folder)?, folder.into());
        test.needs.omit_below(folder);
        files("test", &mut test.files, folder)?;
    }
    for (key, client) in keyed("workload", &mut definition.workload).chain(keyed("probes", &mut definition.probes)) {
        files(&key, &mut client.files, folder)?;
    }
    let copies = Copies::new(None, definition.clients().flat_map(|(_, client)| client.files.keys()));
    for (key, request) in definition.requests_mut() {
        if let Some(words) = &mut request.command {
            let key = format!("{key}.command");
            request.needs = command(&key, words, folder)?;
            request.needs.readable.extend(arguments(&key, words, folder, &copies)?);
        }
        if let Some(path) = &mut request.ca {
            let key = format!("{key}.ca");
            file(&key, path, folder)?;
            request.ca_contents = input::read(Path::new(path), Limit::SETTINGS)
                .map_err(|error| Problem::at(&key, format!("cannot read `{path}`: {error}")))?;
            let reason = format!("`{path}` has no certificate; name a readable PEM file");
            require(!authorities(&request.ca_contents).is_empty(), key, reason)?;
        }
    }
    Ok(())
}

/// Returns whether the first word of a line is syntax, or a command that the shell has without the user's `PATH`.
fn belongs_to_shell(word: &str) -> bool {
    let is_name = !word.is_empty() && word.chars().all(|c| c.is_alphanumeric() || "_-./".contains(c));
    let mut lookup = Command::new("/bin/sh");
    !is_name || lookup.args(["-c", r#"command -v "$0""#, word]).env_clear().output().is_ok_and(|it| it.status.success())
}

/// Resolves the program of a command, and returns its needs.
fn command(key: &str, words: &mut Words, folder: &Path) -> Result<Needs, Problem> {
    program(key, &mut words.0[0], folder)?;
    Ok(Needs::of(Path::new(&words.0[0]), folder))
}

/// The paths to which `files` copies, and the working directory on that disk.
struct Copies {
    directory: PathBuf,
    paths: Vec<PathBuf>,
}

impl Copies {
    fn new<'a>(directory: Option<&str>, paths: impl Iterator<Item = &'a String>) -> Self {
        Self { directory: directory.unwrap_or("/").into(), paths: paths.map(PathBuf::from).collect() }
    }

    /// Returns whether a relative path leads to a copy, or into one.
    fn include(&self, relative: &Path) -> bool {
        let mut path = self.directory.clone();
        for part in relative.components() {
            if part == Component::ParentDir {
                path.pop();
            } else {
                path.push(part);
            }
        }
        self.paths.iter().any(|copy| path.starts_with(copy))
    }
}

/// Makes the arguments absolute that name real code without a copy, and returns the folders that this code needs.
fn arguments(key: &str, words: &mut Words, folder: &Path, copies: &Copies) -> Result<Vec<PathBuf>, Problem> {
    let mut readable = vec![];
    for word in &mut words.0[1..] {
        let start = word.find('=').filter(|_| word.starts_with('-')).map_or(0, |sign| sign + 1);
        let relative = Path::new(&word[start..]);
        if let Some(code) = Code::at(relative, folder).filter(|_| !copies.include(relative)) {
            word.replace_range(start.., &as_text(key, &code.path)?);
            readable.extend(code.readable);
        }
    }
    Ok(readable)
}

/// Resolves a migration command. A preset provides the installation of its first word, so that becomes the interpreter.
fn migration(key: &str, words: &mut Words, folder: &Path) -> Result<(), Problem> {
    program(key, &mut words.0[0], folder)?;
    if let Some(interpreter) = programs::users_interpreter(Path::new(&words.0[0]), folder) {
        words.0.insert(0, as_text(key, &interpreter)?);
    }
    Ok(())
}

fn program(key: &str, name: &mut String, folder: &Path) -> Result<(), Problem> {
    let found = match name.strip_prefix(programs::cargo::PREFIX) {
        Some(binary) => programs::cargo::binary(binary, folder),
        None => programs::find(Path::new(name), folder),
    };
    *name = as_text(key, &found.map_err(|reason| Problem::at(key, reason))?)?;
    Ok(())
}

fn files(key: &str, files: &mut BTreeMap<String, String>, folder: &Path) -> Result<(), Problem> {
    files.iter_mut().try_for_each(|(simulated, real)| {
        let key = format!("{key}.files.{simulated}");
        file(&key, real, folder)?;
        can_be_copied(&key, Path::new(real))
    })
}

/// Refuses a device or a file beyond the limit. The contents of a directory are checked while they are copied.
fn can_be_copied(key: &str, path: &Path) -> Result<(), Problem> {
    let metadata = path.metadata().map_err(|error| unusable(key, path, &error))?;
    if !metadata.is_dir() && !metadata.is_file() {
        return Err(unusable(key, path, &"it is not a regular file"));
    }
    Limit::COPY
        .check(metadata.len())
        .map_err(|error| Problem::at(key, format!("cannot copy `{}`: {error}", path.display())))
}

fn file(key: &str, path: &mut String, folder: &Path) -> Result<(), Problem> {
    let joined = folder.join(&*path);
    *path = as_text(key, &programs::absolute(&joined).map_err(|error| unusable(key, &joined, &error))?)?;
    Ok(())
}

fn as_text(key: &str, path: &Path) -> Result<String, Problem> {
    path.to_str().map(str::to_owned).ok_or_else(|| unusable(key, path, &"it is not UTF-8"))
}

fn unusable(key: &str, path: &Path, reason: &dyn std::fmt::Display) -> Problem {
    Problem::at(key, format!("cannot use `{}`: {reason}; correct the path", path.display()))
}
