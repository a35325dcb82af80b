//! `cargo tumult merge`: joins the results of several machines, and compares the failures with those of the last night.
//!
//! `machines` reads the results, `shares` finds missing and repeated ones, `joined` combines those of each test,
//! `findings` those of `auto`, `failures` groups the failures by their signature, and `night` compares them
//! with the last night. The result is a
//! table, an HTML page, JUnit XML for the CI system, and `merged.json`, with which the next night is compared.
//!
//! *Must never* report success if a test failed or did not finish on any machine, or if a machine left no results.

mod failures;
mod findings;
mod joined;
mod junit;
mod machines;
mod night;
mod shares;

use std::borrow::Borrow;
use std::collections::BTreeSet;
use std::fs;
use std::io;
use std::path::Path;
use std::process::ExitCode;

use askama::Template;

use crate::args::Merge;
use crate::error::Error;
use crate::human::{count, duration};
use crate::output::{line, print, say};
use crate::record::{Record, total};
use crate::text::{one_line, visible};
use crate::{ordinary, table, unfinished, workspace};

use failures::Failure;
use junit::JUnit;
use machines::Machine;
use night::Night;

/// The results of a merge, and the template of their HTML page.
#[derive(Debug, Template)]
#[template(path = "merged.html")]
struct Merged<'a> {
    tests: &'a [Record],
    failures: &'a [Failure],
    machines: usize,
    /// Number of failures that occurred in this night.
    present: usize,
    seeds: u64,
    /// Messages about missing results.
    missing: &'a [String],
}

/// Joins the results, writes the files and prints the table.
pub(crate) fn merge(args: &Merge) -> Result<ExitCode, Error> {
    let out = match &args.output {
        Some(out) => out.clone(),
        None => workspace::artifacts()?.with_file_name("tumult-merged"),
    };
    unfinished::remove(&out.join("junit.xml"))?;
    let (mut machines, mut missing) = machines::read(&args.folders)?;
    for note in shares::count_once(&mut machines) {
        say(format_args!("note: {}", one_line(&note)));
    }
    missing.extend(shares::missing(&machines));
    missing.extend(machines.iter().flat_map(|machine| machine.damaged.clone()));
    joined::find_flaky_tests(&mut machines);
    joined::judge_shards(&mut machines, args.strict.is_on());
    let tests = joined::join(&machines);
    missing.extend(ordinary::nothing_simulated(&tests).map(|error| error.to_string()));
    let last = Night::read(&args.last.clone().unwrap_or_else(|| out.join("merged.json")), args.last.is_some())?;
    let mut night = Night::of(&machines, last);
    fs::create_dir_all(&out).map_err(|e| failed("create", &out, &e))?;
    for failure in &mut night.failures {
        if let Err(e) = failure.copy_page(&out) {
            say(format_args!("warning: {}", failed("copy an HTML report to", &out, &e)));
        }
    }
    tests.iter().try_for_each(|test| findings::write_page(test, &machines, &out))?;
    let merged = Merged {
        tests: &tests,
        failures: &night.failures,
        machines: machines.len(),
        present: night.failures.iter().filter(|failure| failure.is_present()).count(),
        seeds: total(tests.iter().map(|test| test.seeds)),
        missing: &missing,
    };
    replace(&out.join("report.html"), &rendered(merged.render())?)?;
    replace(&out.join("junit.xml"), &rendered(JUnit::of(&tests, &night.failures, &missing).render())?)?;
    replace(&out.join("merged.json"), &night.to_json())?;
    merged.print()?;
    line(out.join("report.html").display())?;
    let failed = !missing.is_empty() || tests.iter().any(Record::is_failed);
    Ok(if failed { ExitCode::FAILURE } else { ExitCode::SUCCESS })
}

/// Writes the results of this machine alone as JUnit XML.
pub(crate) fn write_junit(file: &Path, records: &[Record]) -> Result<(), Error> {
    let machine = Machine { records: records.to_vec(), ..Machine::default() };
    let failures: Vec<Failure> = failures::group(&[machine]).into_values().collect();
    let folder = file.parent().unwrap_or(file);
    fs::create_dir_all(folder).map_err(|e| failed("create", folder, &e))?;
    let missing = ordinary::nothing_simulated(records).map(|error| error.to_string());
    replace(file, &rendered(JUnit::of(records, &failures, missing.as_slice()).render())?)
}

/// Returns the text of a template. XML forbids most control characters even as entities.
fn rendered(text: askama::Result<String>) -> Result<String, Error> {
    text.map(|text| visible(&text)).map_err(|e| Error::new(format!("create the HTML report: {e}")))
}

/// Writes a file as a whole, so that a job that is killed leaves the earlier version.
fn replace(path: &Path, text: &str) -> Result<(), Error> {
    let temporary = path.with_extension(format!("{}.tmp", std::process::id()));
    fs::write(&temporary, text).and_then(|()| fs::rename(&temporary, path)).map_err(|e| {
        let _ = fs::remove_file(&temporary);
        failed("write", path, &e)
    })
}

fn failed(what: &str, path: &Path, error: &io::Error) -> Error {
    Error::new(format!("{what} {}: {error}", path.display()))
}

impl Merged<'_> {
    /// Prints the table of tests, and an entry for each failure and each missing share.
    fn print(&self) -> Result<(), Error> {
        print(table::findings(self.tests, |it| !it.coverage.is_empty()))?;
        // The entries of the failures have the commands.
        let (ordinary, others): (Vec<Record>, _) = self.tests.iter().cloned().partition(|test| test.verdict.is_some());
        line(table::render(&others, &BTreeSet::new(), |_| None) + &ordinary::table(&ordinary))?;
        for failure in self.failures {
            line(failure)?;
        }
        for what in self.missing {
            line(format_args!("MISSING {}\n", one_line(what)))?;
        }
        let unfinished = self.tests.iter().filter(|test| test.is_unfinished).count();
        let failed = self.tests.iter().filter(|test| test.is_failed()).count() - unfinished;
        let mut problems = table::problems(failed, unfinished);
        problems.extend((!self.missing.is_empty()).then(|| "results are missing".to_owned()));
        let skipped = self.tests.iter().filter(|test| test.is_skipped()).count();
        problems.extend((skipped > 0).then(|| format!("{skipped} skipped, not supported or without requests")));
        let verdict = if problems.is_empty() { "all passed".to_owned() } else { problems.join(", ") };
        let (tests, machines) = (count(self.tests.len() as u64, "test"), count(self.machines as u64, "machine"));
        line(format_args!("{tests} with {} on {machines}: {verdict}", count(self.seeds, "seed")))
    }
}

/// Formats nanoseconds of virtual time. The template passes a reference.
fn virtual_time(nanoseconds: impl Borrow<u64>) -> String {
    duration(std::time::Duration::from_nanos(*nanoseconds.borrow()))
}
