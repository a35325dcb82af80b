//! Experiment files: experiments with executables, declared in TOML or TOON instead of Rust.
//!
//! | module | job |
//! |---|---|
//! | `encoding`, `syntax` | turn the bytes into a `definition`, and find the line of a `problem` |
//! | `definition`, `values`, `placeholders` | the keys of a file and their types, from which the published schema is derived |
//! | `check`, `real_files` | the rules between keys; the executables and files that the keys name |
//! | `declare`, `system` | turn the definition into an `Experiment` with its machines, and run it |
//! | `test_servers` | gives the same machines to `test` and `exec` |
//! | `servers`, `settings`, `random_faults`, `invariants` | further tables, each with its rules and its declaration |
//! | `consistency` | ready workloads, with which a file can run as a test instead |
//! | `client`, `request`, `tcp`, `login`, `results` | the processes of workloads and probes, their requests, and the answers |
//! | `verify`, `jobs`, `read_back` | look for the effects of these requests |
//! | `hypothesis`, `surprises`, `obligations` | judge the answers, the faults and the file itself |
//! | `missing` | names the real files and variables that a machine lacks |
//!
//! *Must never* ignore a key, or pass an experiment that has checked nothing.

mod check;
mod client;
mod consistency;
mod declare;
mod definition;
mod encoding;
mod hypothesis;
mod invariants;
mod jobs;
mod login;
mod missing;
mod obligations;
mod placeholders;
mod problem;
mod random_faults;
mod read_back;
mod real_files;
mod request;
mod results;
mod servers;
mod settings;
mod surprises;
mod syntax;
mod system;
mod tcp;
pub(crate) mod test_servers;
#[cfg(test)]
mod tests;
mod values;
mod verify;

use std::collections::BTreeMap;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::path::{Path, PathBuf};

use tumult_runner::failure_modes::run_standalone;
use tumult_sim::Sim;
use tumult_sim::search::{TestDecl, TestKind};

use definition::Definition;
use problem::Problem;
use syntax::{Document, Syntax};

/// The package of all experiment files, in tokens and in the folder of artifacts. cargo-tumult has the same constant.
const PACKAGE: &str = "experiment-files";
/// The first part of the names of their pins.
const MODULE: &str = "experiment";
/// The default number of seeds. Runs of executables are slow, so it is lower than that of tests.
const SEEDS: u64 = 10;
/// Maximum length of the name of an experiment, in characters. The name is also that of a folder.
const NAME_LEN_MAX: usize = 50;

/// Runs the experiment of a file, and returns whether it passed. The report of a failure goes to standard error.
///
/// # Errors
/// Returns the message for a file that is unreadable or invalid.
pub(crate) fn run(path: &Path) -> Result<bool, String> {
    let (shown, folder, definition) = load(path)?;
    let has_phases = definition.has_phases();
    if has_phases && std::env::var("TUMULT_CRASH_STATES").is_ok_and(|states| !states.trim().is_empty()) {
        return Err(format!("TUMULT_CRASH_STATES does not apply to {shown}; unset it, and write `crash_states` there"));
    }
    // The declaration of a test is static, and this process runs only one.
    let definition: &Definition = Box::leak(Box::new(definition));
    let file = tumult_runner::text::shell_words([shown]);
    let declaration: &TestDecl = Box::leak(Box::new(TestDecl {
        package: format!("{PACKAGE} --file {file}").leak(),
        module: MODULE,
        name: name(&definition.title).leak(),
        file: shown.to_owned().leak(),
        line: 1,
        manifest_dir: folder.display().to_string().leak(),
        seeds: Some(definition.seeds.map_or(SEEDS, u64::from)),
        schedule: None,
        search: definition.crash_states.map(|states| &*format!("crash_states = {states}").leak()),
        isolated: false,
        checked: false,
    }));
    let (kind, run): (_, fn(&mut Sim, _, _)) =
        if has_phases { (TestKind::Experiment, declare::run) } else { (TestKind::Test, consistency::run) };
    let orphans = tumult_runner::search::orphaned_pins(&folder, MODULE, &|| names_in(&folder));
    let test = |sim: &mut Sim| {
        let result = catch_unwind(AssertUnwindSafe(|| run(sim, definition, declaration.file)));
        missing::add_hints(sim, definition, &folder);
        result.unwrap_or_else(|failure| resume_unwind(failure));
        obligations::record(sim, definition, &orphans);
    };
    Ok(catch_unwind(|| run_standalone(declaration, kind, &test)).is_ok())
}

/// Returns the names of the experiments in a folder.
fn names_in(folder: &Path) -> Vec<String> {
    let name_in = |path: PathBuf| {
        let shown = path.to_str().filter(|shown| Syntax::of(shown).is_ok())?;
        Some(name(&read(shown, &std::fs::read(&path).ok()?, |_| Ok(())).ok()?.title))
    };
    std::fs::read_dir(folder).into_iter().flatten().flatten().filter_map(|entry| name_in(entry.path())).collect()
}

/// Checks files that are about to run together.
///
/// # Errors
/// Returns the message for the first invalid file, or for two files whose results would replace each other.
pub(crate) fn check_all<'a>(paths: impl Iterator<Item = &'a Path>) -> Result<(), String> {
    let mut files = BTreeMap::new();
    for path in paths {
        let (shown, _, Definition { title, .. }) = load(path)?;
        if let Some(first) = files.insert(name(&title), shown) {
            return Err(format!(
                "{shown}: the title `{title}` has the same words as that of {first}, and they identify an experiment; \
                 change one of the titles"
            ));
        }
    }
    Ok(())
}

/// Returns the path of a file as text, its folder and its definition.
fn load(path: &Path) -> Result<(&str, PathBuf, Definition), String> {
    let shown = path.to_str().ok_or_else(|| format!("the path `{}` is not UTF-8; rename the file", path.display()))?;
    let unreadable = |error| format!("failed to read `{shown}`: {error}; pass the path of an experiment file");
    let bytes = std::fs::read(path).map_err(unreadable)?;
    let absolute = std::path::absolute(path).map_err(unreadable)?;
    let folder = absolute.parent().unwrap_or(&absolute);
    let definition = read(shown, &bytes, |definition| real_files::resolve(definition, folder))?;
    Ok((shown, folder.to_owned(), definition))
}

/// Parses and checks the contents of the file `name`, and then applies `complete` to the definition.
fn read(
    name: &str,
    bytes: &[u8],
    complete: impl FnOnce(&mut Definition) -> Result<(), Problem>,
) -> Result<Definition, String> {
    let syntax = Syntax::of(name)?;
    let text = encoding::decode(bytes).map_err(|(line, reason)| format!("{name}:{line}: {reason}"))?;
    let document = Document::new(syntax, &text);
    let definition = document.parse().and_then(|mut definition| {
        check::check(&definition)?;
        complete(&mut definition)?;
        Ok(definition)
    });
    definition.map_err(|problem| problem.message(name, &text, |key| document.line_of(key)))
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
