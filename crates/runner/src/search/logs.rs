//! The `tracing` events of the code under test, and all events of the simulation: recorded for the report, and printed
//! on request.
//!
//! `tracing` events are recorded in a separate run, which is used only if its trace is the same. The macros of
//! `tracing` execute other code if a subscriber is active, and only programs with their own statics always have one.

use std::fs::File;
use std::io::{BufWriter, Write};
use std::path::PathBuf;

use super::padding::Padding;
use super::runner::Runner;
use crate::report::RunView;
use crate::secrets::masked;
use tumult_kernel::sites::FIRED_MAX;
use tumult_kernel::trace::{LogFilter, LogFilterInternals as _, RecordingInternals as _};
use tumult_scenario::sim::{RunOutcome, SimConfig};

/// Selects the events that are recorded for the report, and those that are printed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Logs {
    /// Selects the `tracing` events that a report shows.
    pub(crate) filter: LogFilter,
    /// Whether these are also printed.
    pub(crate) prints: bool,
    /// Where all events of the simulation are printed, if they are.
    pub(crate) traces: Option<TraceOutput>,
    /// The file to which the packets are written, if they are.
    pub(crate) capture: Option<PathBuf>,
}

/// The destination of printed events.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum TraceOutput {
    ToStandardError,
    /// To this file, which is replaced.
    ToFile(PathBuf),
    /// No events, but the hash of each passing run to standard error.
    Hashes,
}

impl Default for Logs {
    fn default() -> Self {
        Self { filter: LogFilter::up_to(tracing::Level::INFO), prints: false, traces: None, capture: None }
    }
}

/// The note for a run that changes when its `tracing` events are recorded.
const CHANGED_RUN: &str = "`tracing` events are not shown: recording them changes the run; if an expression in \
                     a `tracing` macro generates random values, waits or sends, move it out of the macro (the levels \
                     `debug` and `trace` in a program with threads, `shares_statics`, and a program that depends on \
                     memory addresses or writes uninitialised memory, can have the same effect)";

impl Logs {
    /// Returns the filter, unless it selects nothing.
    pub(super) fn active_filter(&self) -> Option<LogFilter> {
        (self.filter.most() != tracing::level_filters::LevelFilter::OFF).then(|| self.filter.clone())
    }

    /// Adds the `tracing` events of a run to its recording. Returns a note if that is not possible.
    pub(super) fn add_to_recording(
        &self,
        runner: &Runner<'_>,
        config: &SimConfig,
        recorded: &mut RunOutcome,
    ) -> Option<String> {
        let filter = self.active_filter().filter(|_| recorded.recording.is_some())?;
        let mut config = SimConfig { log: Some(filter), ..config.clone() };
        // Recording an event takes atomic operations, at which no further thread must be suspended.
        if config.choices.branch.is_none() && recorded.fired.len() < FIRED_MAX {
            config.choices.buggify.get_or_insert_with(|| recorded.fired.clone());
        }
        let listened = runner.run_one(&config, true, Padding::NONE);
        let (Some(heard), Some(recording)) = (listened.recording, &mut recorded.recording) else { return None };
        if listened.trace != recorded.trace {
            return Some(CHANGED_RUN.to_owned());
        }
        recording.copy_logs_from(&heard);
        None
    }

    /// Prints the requested events of a recorded run, directly to standard error: the harness would show its captured
    /// output only for failing tests.
    pub(super) fn print(&self, recorded: &RunOutcome) {
        let Some(recording) = &recorded.recording else { return };
        let view = RunView { recording, names: &recorded.process_names };
        let mut to: Box<dyn Write> = Box::new(std::io::stderr().lock());
        if let Some(path) = &self.capture
            && let Err(e) = std::fs::write(path, view.capture())
        {
            let _ = writeln!(to, "note: failed to write the capture to {}: {e}", path.display());
        }
        let mut lines: Box<dyn Iterator<Item = String>> = match &self.traces {
            None | Some(TraceOutput::Hashes) if self.prints => Box::new(view.logs(recorded.seed)),
            None | Some(TraceOutput::Hashes) => return,
            Some(TraceOutput::ToStandardError) => Box::new(view.all()),
            Some(TraceOutput::ToFile(path)) => match File::create(path) {
                Ok(file) => {
                    to = Box::new(file);
                    Box::new(view.all())
                }
                Err(e) => {
                    let _ = writeln!(to, "note: failed to write the trace to {}: {e}", path.display());
                    return;
                }
            },
        };
        let mut to = BufWriter::new(to);
        // Output is best effort: write errors are ignored.
        let _ = lines.try_for_each(|line| writeln!(to, "{}", masked(&line)));
    }

    /// Returns whether the user asked for the output of runs, passing ones included.
    pub(super) fn is_asked_for(&self) -> bool {
        self.prints || self.traces.as_ref().is_some_and(|it| *it != TraceOutput::Hashes) || self.capture.is_some()
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use tracing::{debug, info, warn};

    use crate::search::Search;
    use tumult_runtime::time::sleep;
    use tumult_scenario::process;
    use tumult_scenario::sim::Sim;

    fn report(test: fn(&mut Sim), search: Search) -> String {
        search.seeds(3).run(test).report().unwrap().to_owned()
    }

    fn loses(sim: &mut Sim) {
        sim.client("a", || async {
            debug!("not told");
            sleep(Duration::from_millis(1)).await;
            info!(term = 8, "became leader");
            warn!("loses");
            panic!("lost");
        });
        sim.run();
    }

    #[test]
    fn tracing_events_appear_in_the_report_in_order() {
        let text = report(loses, Search::new("loses"));
        let target = module_path!();
        let place = |what: &str| text.find(what).unwrap_or_else(|| panic!("{what} is not in\n{text}"));
        let first = place(&format!("a  INFO {target}: became leader term=8"));
        let second = place(&format!("a  WARN {target}: loses"));
        assert!(first < second && second < text.rfind("lost").unwrap(), "{text}");
        assert!(!text.contains("not told") && !text.contains("are not shown"), "{text}");
        let all = report(loses, Search::new("loses").log("debug".parse().unwrap()));
        assert!(all.contains("DEBUG") && all.contains("not told"), "{all}");
        let none = report(loses, Search::new("loses").log("off".parse().unwrap()));
        assert!(!none.contains("INFO") && none.contains("replayed 3 times"), "{none}");
    }

    #[test]
    fn tracing_events_are_omitted_if_recording_changes_the_run() {
        let draws = |sim: &mut Sim| {
            sim.client("a", || async {
                info!(dice = process::random_u64(), "draws");
                sleep(Duration::from_nanos(process::random_below(1 << 40))).await;
                panic!("lost");
            });
            sim.run();
        };
        let text = report(draws, Search::new("draws"));
        assert!(text.contains("NOTE    `tracing` events are not shown"), "{text}");
        assert!(!text.contains("INFO") && text.contains("replayed 3 times"), "{text}");
    }
}
