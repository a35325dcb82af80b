//! Experiment files: experiments with executables, declared in TOML or TOON instead of Rust.
//!
//! | module | job |
//! |---|---|
//! | `syntax` | turns the text into a `definition`, and finds the line of a `problem` |
//! | `definition`, `values`, `placeholders` | the keys of a file and their types, from which the published schema is derived |
//! | `check`, `real_files` | the rules between keys; the executables and files that the keys name |
//! | `compose`, `images`, `databases` | turn services into machines; complete machines from their images, and recognise their servers |
//! | `deploy` | builds a git revision as the old release |
//! | `launch`, `failure_mode` | start the search, or those of `repro` and `prevent` |
//! | `learn` | adds flows from the traffic of a test |
//! | `declare`, `system` | turn the definition into an `Experiment` with its machines, and run it |
//! | `test_servers`, `server_url` | give the same machines to `test` and `exec` |
//! | `servers`, `s3`, `settings`, `random_faults`, `invariants` | further tables, each with its rules and its declaration |
//! | `consistency`, `test`, `unphased` | ready workloads and an existing test, with which a file can run without phases |
//! | `client`, `flow`, `request`, `tcp`, `login`, `session`, `results` | the processes of workloads and probes, their requests, and the answers |
//! | `http` | sends a request with the cookies of its client, and follows and judges its redirects |
//! | `quoting`, `variables` | encode the values that one request captures for the next, and those of the environment |
//! | `verify`, `jobs`, `read_back` | look for the effects of these requests |
//! | `audit` | lets the library repeat and record the flows |
//! | `hypothesis`, `surprises`, `obligations` | judge the answers, the faults and the file itself |
//! | `missing` | names the real files and variables that a machine lacks |
//!
//! *Must never* ignore a key, or pass an experiment that has checked nothing.

mod audit;
mod check;
mod client;
mod compose;
mod consistency;
mod databases;
mod declare;
mod definition;
mod deploy;
mod failure_mode;
mod flow;
mod http;
mod hypothesis;
mod images;
mod invariants;
mod jobs;
mod launch;
pub(crate) mod learn;
pub(crate) mod login;
mod missing;
mod obligations;
mod placeholders;
mod problem;
mod quoting;
mod random_faults;
mod read_back;
mod real_files;
mod request;
mod restart;
mod results;
mod s3;
mod secrets;
mod server_url;
pub(crate) mod servers;
mod session;
mod settings;
mod surprises;
mod syntax;
mod system;
mod tcp;
mod test;
pub(crate) mod test_servers;
#[cfg(test)]
mod tests;
mod unphased;
mod values;
mod variables;
mod verify;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use definition::{Client, Definition};
pub(crate) use launch::run;
use problem::Problem;
use syntax::{Document, Syntax};
use tumult_journal::input::{self, Limit};

/// Maximum length of the name of an experiment, in characters. The name is also that of a folder.
const NAME_LEN_MAX: usize = 50;

/// Checks files that are about to run together.
///
/// # Errors
/// Returns the message for the first invalid file, or for two files whose results would replace each other.
pub(crate) fn check_all<'a>(paths: impl Iterator<Item = &'a Path>) -> Result<(), String> {
    let mut files = BTreeMap::new();
    for path in paths {
        let (shown, _, ref definition @ Definition { ref title, .. }) = load(path, |_| ())?;
        if let Some(first) = files.insert(names(definition), shown) {
            if definition.failure_mode.is_some() {
                return Err(format!(
                    "{shown}: the failure mode has the same ID as that of {first}; change one of them"
                ));
            }
            return Err(format!(
                "{shown}: the title `{title}` has the same words as that of {first}, and they identify an experiment; \
                 change one of the titles"
            ));
        }
    }
    Ok(())
}

/// Returns the path of a file as text, its folder, and its definition after a `change`.
fn load(path: &Path, change: impl Fn(&mut Definition)) -> Result<(&str, PathBuf, Definition), String> {
    let shown = path.to_str().ok_or_else(|| format!("the path `{}` is not UTF-8; rename the file", path.display()))?;
    let unreadable = |error| format!("failed to read `{shown}`: {error}; pass the path of an experiment file");
    let bytes = input::read(path, Limit::EXPERIMENT).map_err(|error| match error.kind() {
        std::io::ErrorKind::FileTooLarge => format!("failed to read `{shown}`: {error}"),
        _ => unreadable(error),
    })?;
    let absolute = std::path::absolute(path).map_err(unreadable)?;
    let folder = absolute.parent().unwrap_or(&absolute);
    let read = |resolve: &mut dyn FnMut(&mut Definition) -> Result<(), Problem>| {
        parse(shown, &bytes, |definition| {
            compose::add_services(definition, folder)?;
            change(definition);
            launch::default_to_auto(definition);
            variables::fill_all(definition, path)?;
            images::complete(definition, folder)?;
            check::check(definition)?;
            check::search(definition)?;
            resolve(definition)
        })
    };
    let mut definition = read(&mut |definition| real_files::resolve(definition, folder, folder))?;
    if definition.deploy.is_tested {
        let mut current = Some(definition);
        definition =
            read(&mut |definition| deploy::resolve(definition, current.take().expect("it is read once"), folder))?;
    }
    Ok((shown, folder.to_owned(), definition))
}

/// Parses the contents of a file in `folder`, for its names. Its keys are checked unless that needs an image.
fn read_in(folder: &Path, name: &str, bytes: &[u8]) -> Result<Definition, String> {
    parse(name, bytes, |definition| {
        if definition.compose.is_some() || definition.machines.iter().any(|machine| machine.image.is_some()) {
            return Ok(());
        }
        images::complete(definition, folder)?;
        check::check_keys(definition)
    })
}

/// Parses the contents of the file `name`, and then applies `complete` to the definition.
fn parse(
    name: &str,
    bytes: &[u8],
    complete: impl FnOnce(&mut Definition) -> Result<(), Problem>,
) -> Result<Definition, String> {
    let syntax = Syntax::of(name)?;
    let not_text = |line: usize| format!("{name}:{line}: the file is not valid UTF-8; save it as UTF-8");
    let text = input::decode(bytes.to_vec()).map_err(|error| not_text(error.line))?;
    if let Some(index) = text.lines().position(|line| line.contains('\0')) {
        return Err(not_text(index + 1));
    }
    let document = Document::new(syntax, &text);
    let explained =
        |problem| input::conflict_line(&text).map_or(problem, |line| Problem::in_line(line, input::CONFLICT));
    let definition = document.parse().map_err(explained).and_then(|mut definition| {
        definition.number_machines();
        definition.workload.iter_mut().chain(&mut definition.probes).for_each(Client::share_headers);
        complete(&mut definition).map(|()| definition)
    });
    definition.map_err(|problem| problem.message(name, &text, |key| document.line_of(key)))
}

/// Returns the names of the tests of a file.
fn names(definition: &Definition) -> Vec<String> {
    definition.failure_mode.as_ref().map_or_else(|| vec![name(&definition.title)], failure_mode::FailureMode::names)
}

/// Returns the name of the experiment with this title. The seeds follow from it, and so not from the place or the syntax
/// of the file.
fn name(title: &str) -> String {
    let words: Vec<&str> = title.split(|c: char| !c.is_alphanumeric()).filter(|word| !word.is_empty()).collect();
    let name = words.join("_").to_lowercase();
    if name.chars().count() <= NAME_LEN_MAX {
        return name;
    }
    // Titles that differ only at their ends must not share a folder.
    let sum = crc32fast::hash(name.as_bytes());
    format!("{}_{sum:08x}", name.chars().take(NAME_LEN_MAX).collect::<String>())
}
