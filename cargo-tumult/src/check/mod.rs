//! `cargo tumult check`: judges recorded histories of client operations.
//!
//! The command must never report a history as consistent that it did not check completely.

mod args;
mod input;
mod watch;

use std::fmt::Display;
use std::path::Path;
use std::process::ExitCode;

use tumult_check::checker::{Checker, Verdict};
use tumult_check::printable;

pub(crate) use args::Check;
use watch::{Bounds, End};

use crate::output::{line, print, say};

/// Checks each file and prints the results.
pub(crate) fn check(args: &Check) -> ExitCode {
    let mut session = Session { checker: args.checker(), bounds: args.bounds(), is_blocked: false };
    if let Err(mistake) = session.checker.validate() {
        say(format_args!("error: {mistake}"));
        return ExitCode::from(2);
    }
    let mut verdicts = vec![];
    for path in &args.files {
        match input::histories(path) {
            Ok(files) => verdicts.extend(files.iter().map(|file| session.check(file))),
            Err(reason) => verdicts.push(refuse(path, reason)),
        }
    }
    // A violation is certain, whatever the other files contain.
    if verdicts.contains(&Verdict::Violated) {
        ExitCode::from(1)
    } else if verdicts.contains(&Verdict::Undecided) {
        ExitCode::from(2)
    } else {
        ExitCode::SUCCESS
    }
}

/// The checks of one command.
struct Session {
    checker: Checker,
    bounds: Bounds,
    /// Whether a check that is beyond its limits still runs.
    is_blocked: bool,
}

impl Session {
    /// Checks a file and prints the result.
    fn check(&mut self, file: &Path) -> Verdict {
        if self.is_blocked {
            return refuse(file, "an earlier check exceeded its limits: check this file on its own");
        }
        let text = match input::read(file, self.bounds.bytes / 4) {
            Ok(text) => text,
            Err(reason) => return refuse(file, reason),
        };
        let name = name(file);
        // The beginning of the result's first line, if it is printed already.
        let (mut announced, mut written) = (None, Ok(()));
        let end = watch::run(&self.checker, text, &name, self.bounds, |verdict| {
            written = print(format_args!("{name}: {verdict}"));
            announced = Some(verdict.to_owned());
        });
        self.is_blocked = matches!(end, End::Abandoned(_));
        let (verdict, text) = match (end, &announced) {
            (End::Refused(error), _) => return refuse(file, error),
            (End::Judged(judgement), _) => (judgement.verdict, judgement.text),
            (End::Stopped(reason) | End::Abandoned(reason), None) => {
                (Verdict::Undecided, format!("undecided: {reason}"))
            }
            (End::Stopped(reason) | End::Abandoned(reason), Some(_)) => {
                (Verdict::Violated, format!(", without an explanation: {reason}"))
            }
        };
        let text = match &announced {
            Some(beginning) => printable_lines(text.strip_prefix(beginning).unwrap_or(&text)),
            None => format!("{name}: {}", printable_lines(&text)),
        };
        let gap = if verdict == Verdict::Violated { "\n" } else { "" };
        // Without its explanation, a result counts as undecided.
        match written.and_then(|()| line(format_args!("{text}{gap}"))) {
            Ok(()) => verdict,
            Err(error) => {
                say(format_args!("error: {error}"));
                Verdict::Undecided
            }
        }
    }
}

/// Reports that a file cannot be checked.
fn refuse(file: &Path, reason: impl Display) -> Verdict {
    say(format_args!("error: failed to check {}: {}", name(file), printable_lines(&reason.to_string())));
    Verdict::Undecided
}

fn name(file: &Path) -> String {
    printable(&file.to_string_lossy())
}

/// Escapes all control characters but the line breaks.
fn printable_lines(text: &str) -> String {
    text.split('\n').map(printable).collect::<Vec<_>>().join("\n")
}
