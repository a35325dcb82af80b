//! `cargo tumult test` and `cargo tumult exec`: run tests and programs that know nothing of tumult in the simulation.
//!
//! `binaries` builds the tests, `libraries` shortens their start, and `listing` finds them. `schedule` starts one process of
//! the `host` for each test, which runs its seeds and writes its result. `results` formats the table.
//!
//! *Must never* report success if no test has run in the simulation.

mod args;
mod binaries;
mod host;
mod libraries;
mod listing;
mod results;
mod schedule;

use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Instant;

use tumult_runner::search::{self, census::Finding};

use crate::args::Origin;
use crate::error::Error;
use crate::human::duration;
use crate::merge;
use crate::output::{line, print};
use crate::record::Record;
use crate::summaries::{self, Since};
use crate::text::{one_line, split_words};
use crate::unfinished::{self, Unfinished};
use crate::workspace::{self, Workspace};

pub(crate) use args::{Build, Exec, Machine, Test};
pub(crate) use binaries::describe;
pub(crate) use host::PROGRAMS;
use host::{Host, Request};
pub(crate) use results::{nothing_simulated, table};
use schedule::Schedule;

/// Builds and runs the tests, and prints the table.
pub(crate) fn test(args: &Test) -> Result<ExitCode, Error> {
    let workspace = args.build.workspace();
    if args.list {
        let print = |request: &Request| line(format_args!("{} {}", request.package, request.name));
        return requests(args, &workspace?)?.iter().try_for_each(print).map(|()| ExitCode::SUCCESS);
    }
    let out = workspace.as_ref().map_or_else(|_| Ok(workspace::artifacts_of_files()), Workspace::out)?;
    let junit = args.junit.clone().unwrap_or_else(|| out.join("junit.xml"));
    unfinished::remove(&junit)?;
    let (workspace, mark) = (workspace?, Unfinished::begin(&out));
    let (jobs, requests) = (args.search.jobs()?, requests(args, &workspace)?);
    // With few tests, the seeds of each run in parallel.
    let variables = args.search.variables(jobs.div_ceil(requests.len()), out.clone());
    let host = Host::find(&variables)?;
    let begun = Instant::now();
    let (jobs, stops_at_failure, shows_output) = (jobs.min(requests.len()), args.fail_fast, args.search.seed.is_some());
    let records =
        Schedule { host: &host, requests: &requests, jobs, stops_at_failure, shows_output, out: &out }.run()?;
    merge::write_junit(&junit, &records)?;
    mark.finish()?;
    conclude(&records, requests.len() - records.len(), begun)
}

/// Builds the tests, and returns the requests of those that the options select.
fn requests(args: &Test, workspace: &Workspace) -> Result<Vec<Request>, Error> {
    let mut machine = Request::on(&args.machine)?;
    (machine.runs_natively, machine.denies_unsupported) = (!args.no_native, args.search.deny_unsupported);
    let options = args.build.options_or(workspace.default_selection());
    let binaries = binaries::build(workspace, &args.build, &options, &args.targets.options())?;
    let tests: Vec<_> =
        binaries.iter().map(listing::list).collect::<Result<Vec<_>, _>>()?.into_iter().flatten().collect();
    let folders = folders(workspace, &args.build);
    let selected = tests.iter().filter(|test| args.filter.selects(test.name_in_harness(), test.is_ignored));
    let requests: Vec<Request> = selected.map(|test| machine.for_test(test, &options, &folders)).collect();
    if requests.is_empty() {
        let why = if tests.is_empty() {
            "the targets have none, and doctests do not count"
        } else {
            "the filters select none"
        };
        return Err(Error::new(format!("find a test: {why}; `--list --include-ignored` prints all")));
    }
    Ok(requests)
}

/// Runs a program, and prints the table if it has run with several seeds.
pub(crate) fn exec(args: &Exec) -> Result<ExitCode, Error> {
    let mut request = Request::on(&args.machine)?.for_program(&args.command)?;
    request.denies_unsupported = args.search.deny_unsupported;
    let out = workspace::artifacts_of_files();
    let variables = args.search.variables(args.search.jobs()?, out.clone());
    let host = Host::find(&variables)?;
    let (since, begun) = (Since::now(&out)?, Instant::now());
    let has_passed = host.run(&request)?;
    if args.search.seed.is_some() {
        // Standard output contains only that of the program.
        return Ok(if has_passed { ExitCode::SUCCESS } else { ExitCode::FAILURE });
    }
    let record = summaries::of_test(&out, PROGRAMS, &request.name, since);
    conclude(&[record.ok_or_else(|| Error::new(format!("read the result in {}", out.display())))?], 0, begun)
}

/// Repeats the run of a token, and returns whether it passes. A program has no `workspace`.
pub(crate) fn replay(
    token: &search::Replay,
    workspace: Option<&Workspace>,
    origin: &Origin,
    variables: &[(&str, PathBuf)],
) -> Result<bool, Error> {
    let machine = Request::on(&origin.machine)?;
    let request = match workspace {
        Some(workspace) => find_test(token, workspace, &origin.build, &machine)?,
        None => machine.for_program(&split_words(origin.exec.as_deref().unwrap_or_default()))?,
    };
    if request.name != token.path {
        return Err(Error::new("replay: the token belongs to another command line; copy `--exec` from its report"));
    }
    Host::find(variables)?.run(&request)
}

/// Builds the test of a token, and returns its request.
fn find_test(
    token: &search::Replay,
    workspace: &Workspace,
    build: &Build,
    machine: &Request,
) -> Result<Request, Error> {
    let search::Replay { package, path, .. } = token;
    let gone = || {
        Error::new(format!(
            "replay: this workspace has no test `{path}` in the package `{package}`; use the options of the line REPLAY, \
             and the commit at which the token was created"
        ))
    };
    let label = path.split("::").next().unwrap_or(path);
    let target =
        workspace.package(package).and_then(|found| binaries::target_options(found, label)).ok_or_else(gone)?;
    let options = build.options_or(vec!["-p".to_owned(), package.clone()]);
    let binaries = binaries::build(workspace, build, &options, &target)?;
    let tests = listing::list(binaries.iter().find(|binary| binary.package == *package).ok_or_else(gone)?)?;
    let test = tests.iter().find(|test| test.name() == *path).ok_or_else(gone)?;
    Ok(machine.for_test(test, &options, &folders(workspace, build)))
}

/// Returns the real folders that each test can read.
fn folders(workspace: &Workspace, build: &Build) -> Vec<PathBuf> {
    workspace.folders().into_iter().chain(build.target_dir.iter().flat_map(std::path::absolute)).collect()
}

/// Prints the table, the commands that replay the failures, and the closing line.
fn conclude(records: &[Record], not_run: usize, begun: Instant) -> Result<ExitCode, Error> {
    print(table(records))?;
    for record in records.iter().filter(|record| record.is_failed() && record.finding() != Some(Finding::Failing)) {
        if let Some(command) = record.replay() {
            line(format_args!("\nFAILED  {}\nREPLAY  {command}", one_line(&record.test)))?;
        }
    }
    let not_run = if not_run > 0 { format!(", {not_run} not run") } else { String::new() };
    line(format_args!("\n{}{not_run} in {}", results::closing(records), duration(begun.elapsed())))?;
    nothing_simulated(records).map_or(Ok(()), Err)?;
    Ok(if records.iter().any(Record::is_failed) { ExitCode::FAILURE } else { ExitCode::SUCCESS })
}
