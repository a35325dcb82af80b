//! Shows the progress of a suite and the reports of its tests, on standard error.

use std::collections::BTreeMap;
use std::io::IsTerminal as _;
use std::sync::mpsc::{RecvTimeoutError, channel};
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use indicatif::ProgressBar;
use tumult_runner::search::census::Finding;
use tumult_runner::sections::Label;

use super::args::Shown;
use crate::human::duration;
use crate::output::pass_on;
use crate::progress;
use crate::record::Record;
use crate::text::visible;

/// A test is announced each time that it has run for this time.
const SLOW: Duration = Duration::from_secs(30);

/// The state of the output.
#[derive(Debug)]
pub(super) struct Display {
    shown: Shown,
    /// Hidden unless standard error is a terminal. It replaces the lines of passing tests.
    bar: ProgressBar,
    tests: usize,
    /// The first test that has failed, by the cause.
    reported: Mutex<BTreeMap<String, String>>,
}

impl Display {
    pub(super) fn new(shown: Shown, tests: usize) -> Self {
        let bar =
            if std::io::stderr().is_terminal() { progress::of_tests(tests as u64) } else { ProgressBar::hidden() };
        Self { shown, bar, tests, reported: Mutex::default() }
    }

    /// Hides the progress while `write` prints.
    pub(super) fn suspend<R>(&self, write: impl FnOnce() -> R) -> R {
        self.bar.suspend(write)
    }

    /// Calls `run`, and announces the test with this name if that takes long.
    pub(super) fn during<R>(&self, name: &str, run: impl FnOnce() -> R) -> R {
        self.bar.set_message(name.to_owned());
        std::thread::scope(|scope| {
            let (_running, ended) = channel::<()>();
            scope.spawn(move || {
                for periods in (1..u32::MAX).take_while(|_| ended.recv_timeout(SLOW) == Err(RecvTimeoutError::Timeout))
                {
                    self.suspend(|| pass_on(&format!("SLOW {name}: running for {}", duration(SLOW * periods))));
                }
            });
            run()
        })
    }

    /// Shows a line of progress of a test.
    pub(super) fn progress(&self, line: &str) {
        if !self.shown.quiet {
            self.suspend(|| pass_on(line));
        }
    }

    /// Shows that a test has ended.
    pub(super) fn result(&self, record: &Record, output: &str) {
        let Shown { nocapture, quiet, verbose, .. } = self.shown;
        let mut reported = self.reported.lock().unwrap_or_else(PoisonError::into_inner);
        self.bar.inc(1);
        let report = record.report.as_deref().unwrap_or(output);
        let is_slow = record.finding() == Some(Finding::Slow);
        let first = cause(record).map(|cause| &*reported.entry(cause).or_insert_with(|| record.test.clone()));
        let details = match first.filter(|first| **first != record.test) {
            _ if nocapture => output.to_owned(),
            _ if verbose => report.to_owned(),
            Some(first) => format!(" SAME    as {first}; `--verbose` prints every report\n"),
            None if record.is_failed() => report.to_owned(),
            None if is_slow && !quiet => {
                record.failure.iter().map(|it| it.text_of(&[Label::What, Label::Why, Label::Replay])).collect()
            }
            None => String::new(),
        };
        if details.is_empty() && !verbose && !record.is_failed() && (quiet || !self.bar.is_hidden()) {
            return;
        }
        let outcome = console::style(record.outcome()).for_stderr();
        let outcome = match () {
            () if record.is_failed() => outcome.red().bold(),
            () if is_slow || record.is_skipped() => outcome.yellow(),
            () => outcome.green(),
        };
        let (name, time) = (visible(&record.full_name()), duration(Duration::from_millis(record.wall_ms)));
        let line = format!("[{}/{}] {name}: {outcome} in {time}", self.bar.position(), self.tests);
        self.suspend(|| pass_on(&if details.is_empty() { line } else { format!("{line}\n{}", visible(&details)) }));
    }
}

impl Drop for Display {
    fn drop(&mut self) {
        self.bar.finish_and_clear();
    }
}

/// Returns a text that is equal for tests which panic at one line, with one message, for one kind of reason.
fn cause(record: &Record) -> Option<String> {
    let report =
        record.failure.as_ref().filter(|report| record.is_failed() && report.is_panic && record.findings.is_none())?;
    let [why, missing] = [Label::Why, Label::Missing].map(|label| report.text_of(&[label]));
    let kind = why.split([':', '(', '\n']).next()?;
    Some(format!("{} {} {} {kind} {missing}", record.package, record.outcome(), record.verdict.as_ref()?.reason))
}
