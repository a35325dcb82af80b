//! Starts the searches of a file: that of an experiment, or the tests of a failure mode.

use std::cell::LazyCell;
use std::collections::BTreeSet;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::path::Path;
use std::process::Command;

use tumult_journal::input::{self, Limit};
use tumult_runner::command::PACKAGE_OF_FILES;
use tumult_runner::failure_modes::run_standalone;
use tumult_runner::search::findings::MODES_OF_FILES;
use tumult_runner::search::{Replay, orphaned_pins};
use tumult_scenario::experiments::{ExperimentInternals as _, Role};
use tumult_scenario::sim::SimInternals as _;
use tumult_sim::search::{TestDecl, TestKind};
use tumult_sim::{Experiment, Sim};

use super::definition::{Definition, Search};
use super::failure_mode::{self, FailureMode, apply_guards};
use super::secrets::{Secrets, hide_in_invalid};
use super::syntax::Syntax;
use super::{declare, deploy, load, missing, name, names, obligations, read_in, unphased};
use crate::plain_test;

/// The first part of the names of their pins.
const MODULE: &str = "experiment";
/// The default number of seeds. Runs of executables are slow, so it is lower than that of tests.
const SEEDS: u64 = 10;

/// Runs a file, or only this `test` of its failure mode, and returns whether it passed. The report of a failure goes to standard
/// error.
///
/// # Errors
/// Returns the message for a file that is unreadable or invalid.
pub(crate) fn run(path: &Path, test: Option<&str>) -> Result<bool, String> {
    let (shown, folder, mut definition) = load(path, apply_search).inspect_err(|_| hide_in_invalid(path))?;
    if definition.has_phases() && std::env::var("TUMULT_CRASH_STATES").is_ok_and(|states| !states.trim().is_empty()) {
        return Err(format!("TUMULT_CRASH_STATES does not apply to {shown}; unset it, and write `crash_states` there"));
    }
    let secrets = Secrets::of(&mut definition);
    // The declaration of a test is static, and this process runs only one.
    let definition: &Definition = Box::leak(Box::new(definition));
    let declaration: &TestDecl = Box::leak(Box::new(declaration(shown, &folder, definition)));
    secrets.hide(declaration);
    MODES_OF_FILES.get_or_init(|| failure_mode::all_in);
    definition.test.iter().for_each(|test| plain_test::announce(test.must_pass, true));
    let (file, orphans) = (declaration.file, orphans_in(&folder));
    let conclude = |result: std::thread::Result<()>, sim: &Sim| {
        missing::add_hints(sim, definition, &folder);
        if let Some(cause) = plain_test::record_failure(sim, &folder) {
            sim.fail_at(sim.now(), cause);
        }
        result.unwrap_or_else(|failure| resume_unwind(failure));
        obligations::record(sim, definition, &orphans);
    };
    let experiment = |x: &mut Experiment<'_>, keys| conclude(caught(|| declare::run(x, keys, file)), x);
    let result = if let Some(mode) = &definition.failure_mode {
        let guarded: &Definition = Box::leak(Box::new(
            load(path, |definition| {
                apply_focus(definition);
                apply_guards(definition);
            })?
            .2,
        ));
        let Some(kind) = chosen_test(test) else { return run_each_test(mode) };
        caught(|| {
            mode.run(&definition.title, *declaration, kind, &|x| {
                experiment(x, if x.guarded() { guarded } else { definition });
            });
        })
    } else if definition.has_phases() {
        let test = |sim: &mut Sim| experiment(&mut Experiment::new(sim, &definition.title, Role::Plain), definition);
        caught(|| run_standalone(declaration, TestKind::Experiment, &test))
    } else {
        let test = |sim: &mut Sim| conclude(caught(|| unphased::run(sim, definition, file)), sim);
        caught(|| run_standalone(declaration, TestKind::Test, &test))
    };
    Ok(result.is_ok())
}

/// Calls a function that unwinds if its run or its test fails.
fn caught(run: impl FnOnce()) -> std::thread::Result<()> {
    catch_unwind(AssertUnwindSafe(run))
}

/// Returns the test that the command line or the token of a replay names.
fn chosen_test(name: Option<&str>) -> Option<TestKind> {
    match replay() {
        Some(token) if token.path.ends_with("::prevent") => Some(TestKind::Prevent),
        Some(_) => Some(TestKind::Repro),
        None => [TestKind::Repro, TestKind::Prevent].into_iter().find(|kind| Some(kind.as_str()) == name),
    }
}

/// Runs each test in a process of its own, because the workers of a search repeat the command line.
fn run_each_test(mode: &FailureMode) -> Result<bool, String> {
    let start = |kind: TestKind| {
        Command::new(std::env::current_exe()?).args(std::env::args_os().skip(1)).arg(kind.as_str()).status()
    };
    mode.tests().into_iter().try_fold(true, |has_passed, kind| {
        let status = start(kind).map_err(|error| format!("failed to start the test `{}`: {error}", kind.as_str()))?;
        Ok(has_passed && status.success())
    })
}

/// Applies `--search`, or the search that has made the token of a replay. Except for `auto`, it also replaces the seeds and the
/// random faults of a file. The library applies the other strategies.
pub(super) fn apply_search(definition: &mut Definition) {
    apply_focus(definition);
    let asked = std::env::var("TUMULT_SEARCH").ok().and_then(|kind| serde_json::from_value(kind.trim().into()).ok());
    let asked = replay().filter(|token| token.is_of_auto).map(|_| Search::Auto).or(asked);
    let is_replaceable = definition.failure_mode.is_none() && definition.crash_states.is_none();
    let Some(search) = asked.filter(|search| is_replaceable && search.is_directed()) else { return };
    definition.search = Some(search);
    definition.max_faults.take_if(|_| search != Search::Requests);
    if search != Search::Auto {
        definition.seeds = None;
        definition.spare.0.extend(definition.random_faults.take().into_iter().flat_map(|random| random.spare.0));
    }
}

/// Gives the search `auto` to a file that declares no check, unless the user asks for another search.
pub(super) fn default_to_auto(definition: &mut Definition) {
    let is_chosen = std::env::var("TUMULT_SEARCH").is_ok_and(|search| !search.trim().is_empty());
    let has_own_runs = definition.failure_mode.is_some() || definition.crash_states.is_some();
    if !is_chosen && !has_own_runs && !definition.has_checks() && !definition.has_built_in_checks() {
        definition.search.get_or_insert(Search::Auto);
    }
}

/// Lets a search that is only about the deploy be `auto`, and begin with the revision of the file.
fn apply_focus(definition: &mut Definition) {
    let focus = std::env::var("TUMULT_FOCUS").ok().filter(|focus| !focus.trim().is_empty());
    let is_focused = focus.map_or(definition.focus.0 == [deploy::FOCUS], |focus| focus.trim() == deploy::FOCUS);
    let is_deploy = replay().map_or(is_focused, |token| token.has_deploy || definition.focus.0 == [deploy::FOCUS]);
    if is_deploy && definition.machine_names().all(|name| name != deploy::FOCUS) {
        definition.deploy.is_tested = definition.deploy.from.is_some();
        definition.search.get_or_insert(Search::Auto);
    }
}

fn replay() -> Option<Replay> {
    std::env::var("TUMULT_REPLAY").ok()?.parse().ok()
}

fn declaration(shown: &str, folder: &Path, definition: &Definition) -> TestDecl {
    let file = tumult_runner::text::shell_words([shown]);
    TestDecl {
        package: format!("{PACKAGE_OF_FILES} --file {file}").leak(),
        module: MODULE,
        name: name(&definition.title).leak(),
        file: shown.to_owned().leak(),
        line: 1,
        manifest_dir: folder.display().to_string().leak(),
        seeds: Some(definition.seeds.map_or(SEEDS, u64::from)),
        schedule: None,
        search: definition.crash_states.map(|states| &*format!("crash_states = {states}").leak()).or(definition
            .search
            .map(|search| match search {
                Search::Requests => &*format!("requests, max_faults = {}", definition.max_faults.unwrap_or(1)).leak(),
                Search::Races => "races",
                Search::Auto => "auto",
                Search::Seeds => "seeds",
                Search::Rates => "rates",
                Search::Guided => "guided",
                Search::Portfolio => "portfolio",
            })),
        isolated: false,
        checked: false,
    }
}

/// Describes the files of pins that belong to no experiment in a folder.
fn orphans_in(folder: &Path) -> Vec<String> {
    let files = LazyCell::new(|| {
        let entries = std::fs::read_dir(folder).into_iter().flatten().flatten();
        entries.filter_map(|entry| names_in(&entry.path())).collect::<BTreeSet<_>>()
    });
    let orphans = orphaned_pins(folder, MODULE, &|| files.iter().flatten().flatten().cloned().collect());
    let qualify = |orphan: String| match files.iter().find_map(|it| it.as_ref().err()) {
        Some(invalid) => format!("{orphan}, unless it belongs to {invalid}, which is invalid"),
        None => orphan,
    };
    orphans.into_iter().map(qualify).collect()
}

/// Returns the names of the tests of an experiment file, or its own name if it is invalid. Other files have no title.
fn names_in(path: &Path) -> Option<Result<Vec<String>, String>> {
    let name = path.file_name()?.to_str().filter(|name| Syntax::of(name).is_ok())?;
    let bytes = input::read(path, Limit::EXPERIMENT).ok()?;
    match read_in(path.parent()?, name, &bytes) {
        Ok(definition) => Some(Ok(names(&definition))),
        Err(_) => memchr::memmem::find(&bytes, b"title").map(|_| Err(name.to_owned())),
    }
}
