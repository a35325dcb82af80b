//! Finds the executables and the files that an experiment file names on the real machine.

use std::path::{Path, PathBuf};
use std::process::Command;

use super::check::require;
use super::definition::{Definition, keyed};
use super::problem::Problem;
use super::request::authorities;

/// Replaces the names of programs and real files by absolute paths. Relative paths begin in `folder`.
pub(super) fn resolve(definition: &mut Definition, folder: &Path) -> Result<(), Problem> {
    for (key, server) in keyed("servers", &mut definition.servers) {
        server.executable.iter_mut().try_for_each(|name| program(&format!("{key}.executable"), name, folder))?;
        server.migrations.iter_mut().try_for_each(|path| file(&format!("{key}.migrations"), path, folder))?;
    }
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
    for (key, machine) in keyed("machines", &mut definition.machines) {
        machine.upgrade.iter_mut().try_for_each(|words| program(&format!("{key}.upgrade"), &mut words.0[0], folder))?;
        program(&format!("{key}.command"), &mut machine.command.0[0], folder)?;
        for (key, step) in keyed(&format!("{key}.prepare"), &mut machine.prepare) {
            program(&key, &mut step.0[0], folder)?;
        }
        if let Some(command) = machine.ready.as_mut().and_then(|ready| ready.command.as_mut()) {
            program(&format!("{key}.ready.command"), &mut command.0[0], folder)?;
        }
        for (simulated, real) in &mut machine.files {
            file(&format!("{key}.files.{simulated}"), real, folder)?;
        }
        for (key, real) in keyed(&format!("{key}.read_only"), &mut machine.read_only) {
            file(&key, real, folder)?;
        }
    }
    for (key, request) in definition.requests_mut() {
        if let Some(command) = &mut request.command {
            program(&format!("{key}.command"), &mut command.0[0], folder)?;
        }
        if let Some(path) = &mut request.ca {
            let key = format!("{key}.ca");
            file(&key, path, folder)?;
            request.ca_contents = std::fs::read(&path).unwrap_or_default();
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

fn program(key: &str, name: &mut String, folder: &Path) -> Result<(), Problem> {
    if name.contains('/') {
        return file(key, name, folder);
    }
    let folders = std::env::var_os("PATH").unwrap_or_default();
    let found = std::env::split_paths(&folders).map(|folder| folder.join(&*name)).find(|path| path.is_file());
    let missing = || format!("cannot find the program `{name}` in PATH; install it, or write its path");
    let found = found.ok_or_else(|| Problem::at(key, missing()))?;
    *name = absolute(key, &behind_shim(&found, folder).unwrap_or(found))?;
    Ok(())
}

/// Asks a version manager such as pyenv, asdf or mise for the program that one of its wrappers starts in this folder.
fn behind_shim(wrapper: &Path, folder: &Path) -> Option<PathBuf> {
    let root = wrapper.parent().filter(|it| it.ends_with("shims"))?.parent()?;
    let name = root.file_name()?.to_str()?.trim_start_matches('.');
    let manager = Some(root.join("bin").join(name)).filter(|it| it.is_file()).unwrap_or_else(|| name.into());
    let answer = Command::new(manager).arg("which").arg(wrapper.file_name()?).current_dir(folder).output().ok()?;
    Some(PathBuf::from(String::from_utf8(answer.stdout).ok()?.trim_end())).filter(|it| it.is_file())
}

fn file(key: &str, path: &mut String, folder: &Path) -> Result<(), Problem> {
    *path = absolute(key, &folder.join(&*path))?;
    Ok(())
}

/// Returns the absolute form of an existing path. A link at its end stays, because some programs act by their name.
fn absolute(key: &str, path: &Path) -> Result<String, Problem> {
    let problem = |reason: &dyn std::fmt::Display| {
        Problem::at(key, format!("cannot use `{}`: {reason}; correct the path", path.display()))
    };
    let found = path.metadata().and_then(|_| match path.parent().zip(path.file_name()) {
        Some((folder, name)) => Ok(Path::new(".").join(folder).canonicalize()?.join(name)),
        None => path.canonicalize(),
    });
    let found = found.map_err(|error| problem(&error))?;
    found.into_os_string().into_string().map_err(|_| problem(&"it is not UTF-8"))
}
