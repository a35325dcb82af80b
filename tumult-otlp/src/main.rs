//! `cargo tumult export`: sends the journals of runs to an OpenTelemetry collector, as spans and metrics over OTLP.
//!
//! The command reads the journals that tests have written, so tests never wait for a collector. If the collector cannot
//! be reached, the runs stay unsent and the next export sends them. [`spans`] and [`metrics`] convert a journal,
//! [`split`], [`send`] and [`retry`] transmit it, and [`export`] records in [`sent`] what has arrived.

mod args;
mod attributes;
mod error;
mod export;
mod ids;
mod metrics;
mod resource;
mod retry;
mod send;
mod sent;
mod settings;
mod spans;
mod split;

use std::io::{self, Write as _};
use std::process::ExitCode;

use tumult_journal::history;

use args::Args;
use error::Error;
use export::{Count, Export};
use retry::{Failure, Reason};
use settings::Signal;

fn main() -> ExitCode {
    match Args::of_process().and_then(|args| run(&args)) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            say(&format!("error: {error}"));
            ExitCode::FAILURE
        }
    }
}

fn run(args: &Args) -> Result<(), Error> {
    let exports: Vec<Export<'_>> =
        args.signals.iter().map(|signal| Export::new(*signal, args)).collect::<Result<_, _>>()?;
    let history = history(&args.out);
    for skipped in &history.skipped {
        say(&format!("warning: skipped {skipped}"));
    }
    let mut problems = vec![];
    let mut has_reported = false;
    for (signal, export) in args.signals.iter().zip(exports) {
        let count = export.send(&history.runs);
        // The line of the traces stands for the metrics of the same runs.
        if !has_reported && (count.sent > 0 || (count.ended_by.is_none() && Some(signal) == args.signals.first())) {
            report(*signal, count.sent, args)?;
            has_reported = count.sent > 0;
        }
        let is_down = count.ended_by.as_ref().is_some_and(|failure| failure.reason != Reason::Unsupported);
        problems.extend(problem(*signal, count, args.strict));
        if is_down && args.traces.endpoint == args.metrics.endpoint {
            break;
        }
    }
    let error = problems.pop_if(|_| args.strict);
    for problem in problems {
        say(&format!("warning: {problem}"));
    }
    error.map_or(Ok(()), Err)
}

/// Prints how many runs were sent.
fn report(signal: Signal, sent: usize, args: &Args) -> Result<(), Error> {
    let to = args.of(signal);
    let text = format!("{} sent to {} by {}\n", runs(signal, sent), to.endpoint, to.protocol);
    match io::stdout().write_all(text.as_bytes()) {
        Err(e) if e.kind() != io::ErrorKind::BrokenPipe => Err(Error::new(format!("write to standard output: {e}"))),
        _ => Ok(()),
    }
}

fn runs(signal: Signal, number: usize) -> String {
    match signal {
        Signal::Traces => format!("{number} runs"),
        Signal::Metrics => format!("the metrics of {number} runs"),
    }
}

/// Returns why not all data has arrived. Single runs have had their warnings, so they count only if `is_strict`.
fn problem(signal: Signal, count: Count, is_strict: bool) -> Option<Error> {
    let Count { partly, rejected, left, ended_by, .. } = count;
    if let Some(Failure { reason, error }) = ended_by {
        let fix = match reason {
            Reason::Unsupported => {
                format!("check the endpoint, or set {}=none if it takes no {signal}", signal.switch())
            }
            _ => "the next export sends them".to_owned(),
        };
        return Some(error.and(&format!("{} remain unsent; {fix}", runs(signal, left))));
    }
    (is_strict && partly + rejected + left > 0).then(|| {
        Error::new(format!(
            "send all {signal}: the collector rejected parts of {partly} runs and all of {rejected} runs, and failed with \
             {left} runs"
        ))
    })
}

/// Prints a line to standard error. The text may come from a collector, so control characters are written as escapes.
/// Write errors are ignored, since there is no other place to report them.
fn say(text: &str) {
    let shown = |c: char| if c.is_control() { c.escape_default().to_string() } else { c.to_string() };
    let _ = writeln!(io::stderr().lock(), "{}", text.chars().map(shown).collect::<String>());
}
