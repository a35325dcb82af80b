//! Runs the tests of a suite in parallel.

use std::path::Path;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};

use tumult_runner::command::Request;
use tumult_runner::search::Status;

use super::args::Test;
use super::display::Display;
use super::launcher::{Launcher, Running};
use crate::error::Error;
use crate::record::Record;
use crate::summaries::{self, Since};

/// The way in which tests run, and their results so far.
#[derive(Debug)]
pub(super) struct Schedule<'a> {
    pub(super) args: &'a Test,
    pub(super) display: Display,
    /// The folder of artifacts.
    pub(super) out: &'a Path,
    /// Sorted by their names.
    pub(super) records: Vec<Record>,
}

impl Schedule<'_> {
    /// Returns whether a failure keeps further tests from starting.
    pub(super) fn is_stopped(&self) -> bool {
        self.args.fail_fast && self.records.iter().any(Record::is_failed)
    }

    /// Runs tests, and returns those that need an instrumented build for a result.
    pub(super) fn run(&mut self, requests: &[Request]) -> Result<Vec<Request>, Error> {
        if requests.is_empty() || self.is_stopped() {
            return Ok(vec![]);
        }
        let jobs = self.args.search.jobs()?;
        // With few tests, the seeds of each run in parallel.
        let variables = self.args.search.variables(jobs.div_ceil(requests.len()), self.out.to_owned());
        let (launcher, since) = (Launcher::find(&variables)?, Since::now(self.out)?);
        let (next, is_stopped) = (AtomicUsize::new(0), AtomicBool::new(false));
        let worker = || {
            let (mut results, mut kept) = (vec![], None);
            while !is_stopped.load(Ordering::Relaxed)
                && let Some(request) = requests.get(next.fetch_add(1, Ordering::Relaxed))
            {
                let result = self.run_one(&launcher, &mut kept, request, since);
                let stops = result
                    .as_ref()
                    .map_or(true, |it| self.args.fail_fast && it.as_ref().is_some_and(Record::is_failed));
                is_stopped.fetch_or(stops, Ordering::Relaxed);
                results.push(result.map(|record| (request, record)));
            }
            results
        };
        let results: Result<Vec<_>, Error> = std::thread::scope(|scope| {
            let workers: Vec<_> = (0..jobs.min(requests.len())).map(|_| scope.spawn(worker)).collect();
            workers.into_iter().flat_map(|worker| worker.join().expect("a worker does not panic")).collect()
        });
        let mut left = vec![];
        for (request, record) in results? {
            left.extend(record.is_none().then(|| request.clone()));
            self.records.extend(record);
        }
        self.records.sort_by_key(Record::full_name);
        left.sort_by_key(|request| format!("{} {}", request.package, request.name));
        Ok(left)
    }

    /// Runs a test, and shows its result.
    fn run_one(
        &self,
        launcher: &Launcher<'_>,
        kept: &mut Option<Running>,
        request: &Request,
        since: Since,
    ) -> Result<Option<Record>, Error> {
        let run = || launcher.run_quietly(request, kept, &|line| self.display.progress(line));
        let Some((has_passed, output)) = self.display.during(&request.name, run)? else {
            return Ok(None);
        };
        // A test that is a simulation itself writes its result under its name in the harness.
        let read = |name: &&String| summaries::of_test(self.out, &request.package, name, since);
        let Some(mut record) = [&request.name, &request.name_in_harness].iter().find_map(read) else {
            return Err(Error::new(format!("read the result of {} in {}\n{output}", request.name, self.out.display())));
        };
        // Such tests share their folder if they have the same name in several targets.
        record.summary.status = if has_passed { Status::Passed } else { Status::Failed };
        record.summary.test.clone_from(&request.name);
        self.display.result(&record, &output);
        Ok(Some(record))
    }
}
