//! `cargo tumult test` and `cargo tumult exec`: run tests and programs that know nothing of tumult in the simulation.
//!
//! The `suite` builds `binaries` and `doctests`, finds their tests by `listing`, and adds the stored `settings`. `schedule` passes
//! the `request` of each test to the `launcher`, whose simulator runs its seeds and writes its result. `display` shows
//! the progress, and `results` formats the table. `crash` searches the crash points of a program.
//!
//! *Must never* report success if no test has run in the simulation.

mod args;
mod binaries;
mod crash;
mod display;
mod doctests;
mod kinds;
mod launcher;
mod libraries;
mod listing;
mod request;
mod results;
mod schedule;
mod servers;
mod settings;
mod suite;

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::process::{ExitCode, Stdio};
use std::time::Instant;

use clap::ColorChoice;
use tumult_runner::command::Request;
use tumult_runner::search::{self, census::Finding};

use crate::args::Origin;
use crate::error::Error;
use crate::human::{count, duration};
use crate::merge;
use crate::messages::{self, Format};
use crate::output::{line, print, say};
use crate::record::Record;
use crate::summaries::{self, Since};
use crate::text::{one_line, split_words};
use crate::unfinished::{self, Unfinished};
use crate::workspace::{self, Workspace};

use args::Shown;
pub(crate) use args::{Build, Exec, Machine, Test};
pub(crate) use binaries::describe;
pub(crate) use crash::{Crash, crash};
use display::Display;
use launcher::Launcher;
pub(crate) use request::PROGRAMS;
use request::RequestBuilder as _;
pub(crate) use results::{nothing_simulated, table};
use schedule::Schedule;
use suite::Suite;

/// Builds and runs the tests, and prints the table.
pub(crate) fn test(args: &Test) -> Result<ExitCode, Error> {
    if args.shown.color != ColorChoice::Auto {
        console::set_colors_enabled_stderr(args.shown.color == ColorChoice::Always);
    }
    let workspace = args.build.workspace();
    if args.list {
        let print = |request: &Request| line(format_args!("{} {}", request.package, request.name));
        return suite(args, &workspace?).select(args)?.0.iter().try_for_each(print).map(|()| ExitCode::SUCCESS);
    }
    let out = workspace.as_ref().map_or_else(|_| Ok(workspace::artifacts_of_files()), Workspace::out)?;
    let junit = args.junit.clone().unwrap_or_else(|| out.join("junit.xml"));
    unfinished::remove(&junit)?;
    let (workspace, mark) = (workspace?, Unfinished::begin(&out));
    args.search.jobs()?;
    let suite = suite(args, &workspace);
    let (tests, groups) = suite.select(args)?;
    let (has_groups, begun) = (!groups.is_empty() && args.partition.is_none(), Instant::now());
    let mut records = with_scans(&out, || run_suite(&suite, args, (&tests, groups), &out))?;
    if servers::must_be_used(args, &tests) {
        servers::warn_if_unused(&mut records, args.search.strict.is_on())?;
    }
    merge::write_junit(&junit, &records)?;
    mark.finish()?;
    let not_run = tests.len() - records.iter().filter(|record| !listing::is_group(&record.test)).count();
    let varied = results::varied(&tests, &records, has_groups, args.build.is_instrumented());
    conclude(&records, not_run, begun, &varied, &args.search)
}

/// Calls `run` while an empty folder for scans exists. Without it, runs are only slower.
fn with_scans<T>(out: &Path, run: impl FnOnce() -> T) -> T {
    let folder = out.join(tumult_runner::search::census::SCANS);
    _ = std::fs::remove_dir_all(&folder);
    _ = std::fs::create_dir_all(&folder);
    let result = run();
    _ = std::fs::remove_dir_all(&folder);
    result
}

fn suite<'a>(args: &'a Test, workspace: &'a Workspace) -> Suite<'a> {
    let options = args.build.options_or(workspace.default_selection());
    Suite { workspace, build: &args.build, machine: &args.machine, options, shown: args.shown }
}

/// Runs each test alone, then the groups, and then the tests that need an instrumented build.
fn run_suite(
    suite: &Suite<'_>,
    args: &Test,
    (tests, mut groups): (&[Request], Vec<Request>),
    out: &Path,
) -> Result<Vec<Record>, Error> {
    let shown = Shown { nocapture: args.shown.nocapture || args.search.seed.is_some(), ..args.shown };
    let mut schedule =
        Schedule { args, display: Display::new(shown, tests.len() + groups.len()), out, records: vec![] };
    let computing = schedule.run(tests)?;
    for group in &mut groups {
        suite::admit(group, tests, &schedule.records);
    }
    schedule.run(&groups)?;
    if !computing.is_empty() && !schedule.is_stopped() {
        let instrumented = schedule.display.suspend(|| {
            let tests = count(computing.len() as u64, "test");
            say(format_args!(
                "note: building with `--instrument`, so that CPU-bound code in {tests} consumes virtual time"
            ));
            suite.instrumented(&computing, args)
        })?;
        schedule.run(&instrumented)?;
    }
    Ok(schedule.records)
}

/// Runs a program, and prints the table if it has run with several seeds.
pub(crate) fn exec(args: &Exec) -> Result<ExitCode, Error> {
    let mut request = Request::on(&args.machine)?.for_program(&args.command, None)?.named_as_stored(None);
    request.apply(&args.search);
    let out = workspace::artifacts_of_files();
    let variables = args.search.variables(args.search.jobs()?, out.clone());
    let launcher = Launcher::find(&variables)?;
    let (since, begun) = (Since::now(&out)?, Instant::now());
    let format = args.search.message_format;
    let has_passed =
        launcher.run(&request, if format == Format::Json { std::io::stderr().into() } else { Stdio::inherit() })?;
    if args.search.seed.is_some() && format == Format::Human {
        // Standard output contains only that of the program.
        return Ok(if has_passed { ExitCode::SUCCESS } else { ExitCode::FAILURE });
    }
    let record = summaries::of_test(&out, PROGRAMS, &request.name, since);
    let record = record.ok_or_else(|| Error::new(format!("read the result in {}", out.display())))?;
    conclude(&[record], 0, begun, &results::varied(&[request], &[], false, false), &args.search)
}

/// Repeats the run of a token, and returns whether it passes. A program has no `workspace`.
pub(crate) fn replay(
    token: &search::Replay,
    workspace: Option<&Workspace>,
    origin: &Origin,
    variables: &[(&str, PathBuf)],
) -> Result<bool, Error> {
    let machine = Request::on(&origin.machine)?;
    let crashes = origin.check.as_ref().map(|check| crash::with_scripts(origin.setup.as_ref(), check));
    let request = match workspace {
        Some(workspace) => find_test(token, workspace, origin)?,
        None => machine.for_program(&split_words(origin.exec.as_deref().unwrap_or_default()), crashes)?,
    };
    let request = request.named_as_stored(Some(token));
    if request.name != token.path {
        return Err(Error::new(
            "replay: the token belongs to a different command line; copy the options from its report",
        ));
    }
    Launcher::find(variables)?.run(&request, Stdio::inherit())
}

/// Builds the test of a token, and returns its request.
fn find_test(
    token: &search::Replay,
    workspace: &Workspace,
    Origin { build, machine, .. }: &Origin,
) -> Result<Request, Error> {
    let search::Replay { package, path, .. } = token;
    let gone = || {
        Error::new(format!(
            "replay: this workspace has no test `{path}` in the package `{package}`; use the options from the REPLAY \
             line, and the commit at which the token was created"
        ))
    };
    let options = build.options_or(vec!["-p".to_owned(), workspace.spec(workspace.package(package).ok_or_else(gone)?)]);
    let suite = Suite { workspace, build, machine, options, shown: Shown::default() };
    suite.request(suite.tests_beside(package, path)?.iter().find(|test| test.name() == *path).ok_or_else(gone)?)
}

/// Prints the results, and returns the exit status.
fn conclude(
    records: &[Record],
    not_run: usize,
    begun: Instant,
    varied: &str,
    search: &args::Search,
) -> Result<ExitCode, Error> {
    let checked = search.kind.as_deref().map(|kind| results::checks_of(kind, records));
    let (varied, unit) = checked.as_deref().map_or((varied, "seed"), |checked| (checked, "run"));
    let (has_failed, error) = (records.iter().any(Record::is_failed), nothing_simulated(records));
    match search.message_format {
        Format::Json => messages::print(records, &Record::replay, &BTreeSet::new(), !has_failed && error.is_none())?,
        Format::Human => {
            print_results(records, unit, not_run, begun, (!has_failed && error.is_none()).then_some(varied))?;
        }
    }
    error.map_or(Ok(if has_failed { ExitCode::FAILURE } else { ExitCode::SUCCESS }), Err)
}

/// Prints the table, the commands that replay the failures, what a pass has `varied`, and the closing line.
fn print_results(
    records: &[Record],
    unit: &str,
    not_run: usize,
    begun: Instant,
    varied: Option<&str>,
) -> Result<(), Error> {
    // Most tests of a suite send no request.
    print(crate::table::findings(records, |it| !it.has_new() && !it.coverage.is_empty()))?;
    print(table(records))?;
    for record in records.iter().filter(|record| record.is_failed() && record.finding() != Some(Finding::Failing)) {
        if let Some(command) = record.short_replay().or_else(|| record.replay()) {
            line(format_args!("\nFAILED  {}\nREPLAY  {command}", one_line(&record.test)))?;
        }
    }
    let not_run = if not_run > 0 { format!(", {not_run} not run") } else { String::new() };
    varied.iter().try_for_each(|varied| print(format_args!("\n{varied}")))?;
    line(format_args!("\n{}{not_run} in {}", results::closing(records, unit), duration(begun.elapsed())))
}
