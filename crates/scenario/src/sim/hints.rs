//! The hints of a failing run as text: what the simulation did that a user may not expect, and the crashes of executables.

use super::startup::last_words;
use super::{RunOutcome, Sim};
use crate::process::FileSource;
use tumult_base::{Choices, Drawn, EARLY_WAKE, FEW_EARLY_WAKES, Fired, SPLIT, Time, VariedChoices as _};
use tumult_kernel::trace::{Hint, RecordingInternals as _};
use tumult_runtime::runtime::executables::{ExecutablesOutcome, Limit};
use tumult_runtime::runtime::{Cause, Failure, FailureInternals as _};

/// The hints of a run, one line each.
#[derive(Debug)]
pub struct RunHints {
    /// Those that may name the cause of its failure.
    pub causes: Vec<String>,
    /// Those that have only occurred in a start-up which succeeded.
    pub start_up: Vec<String>,
}

impl RunOutcome {
    /// Describes the hints of a recorded run with these `choices`.
    ///
    /// A random decision gets a hint only if shrinking has kept it, because the run passes without it. A short read must
    /// also be among the events that led to the failure, which `has_split_message` says.
    pub fn hints(&self, choices: &Choices, has_split_message: bool) -> RunHints {
        let needed = |site: &str| choices.allowed_hits().into_iter().flatten().filter(|hit| hit.site == site).count();
        // Splits are drawn with the latencies.
        let needs_split = has_split_message && (matches!(choices.latency, Drawn::Within(..)) || needed(SPLIT) > 0);
        let of = |is_in_start_up: bool| -> Vec<String> {
            let is_relevant = |hint: &Hint, at: Time| {
                (needs_split || *hint != Hint::ShortRead) && (at < self.executables.ready_at) == is_in_start_up
            };
            self.recording.iter().flat_map(|recording| recording.hints(&self.process_names, &is_relevant)).collect()
        };
        let mut causes = of(false);
        causes.extend(spurious_wakeups(&self.fired).filter(|_| (1..=FEW_EARLY_WAKES).contains(&needed(EARLY_WAKE))));
        RunHints { causes, start_up: of(true) }
    }
}

impl Sim {
    /// Returns the crashes and the hints as further lines of a panic message, for a run that fails outside of a search.
    pub(super) fn hint_lines(&self, failure: &Failure) -> String {
        let ExecutablesOutcome { crashes, output, .. } = self.executables_outcome(Some(failure));
        let heading = (!output.is_empty()).then(|| "last output:".to_owned());
        let (names, world) = (self.process_names(), self.run.world.borrow());
        let hints = world.core.trace.hints().describe(&names, &[]).into_iter();
        let hints = hints.chain(spurious_wakeups(&world.sites.fired)).map(|hint| format!("hint: {hint}"));
        let lines = crashes.into_iter().chain(heading).chain(output).chain(hints);
        lines.flat_map(|line| ["\n".to_owned(), line]).collect()
    }

    /// Describes the crashes of executables, and quotes the logs of the servers among them.
    fn describe_crashes(&self, failure: &Failure) -> Vec<String> {
        let (mut lines, crashed) =
            (self.run.executables.borrow().describe_crashes(), self.run.executables.borrow().crashed());
        for process in self.processes() {
            let is_server = !self.run.world.borrow().processes.get(process).is_client;
            let is_quoted =
                matches!(failure.cause, Cause::NotReady { .. }) && failure.process == Some(self.name(process));
            if is_server && !is_quoted && crashed.iter().any(|(number, _)| *number == process.0) {
                lines.extend(last_words::logs(&self.run, process));
            }
        }
        lines
    }

    /// Returns the files of the executables, and describes their crashes and their output if a failure is `reported`.
    pub(super) fn executables_outcome(&self, reported: Option<&Failure>) -> ExecutablesOutcome {
        let crashes = reported.map_or_default(|failure| self.describe_crashes(failure));
        let all = self.run.executables.borrow();
        let hang = reported.filter(|failure| failure.is_hang());
        let is_tested = |process| !all.serves_test(process);
        let refusal =
            || Some(Limit::Refused(self.run.world.borrow().core.trace.hints().last_refusal(&is_tested)?.to_owned()));
        let copied = self.initial_files.iter().filter_map(|(_, (_, source))| match source {
            FileSource::Real(path) => Some(path),
            FileSource::Directory | FileSource::Bytes(_) => None,
        });
        ExecutablesOutcome {
            ready_at: self.ready_at(),
            first_event: self.snapshots.after_servers.unwrap_or(0),
            can_share_start: self.can_share_start(),
            snapshot: self.snapshots.taken.clone(),
            limit: all.limit.clone().or_else(refusal),
            steps: all.steps.resolve(),
            calls: all.counters.calls,
            unserved_ports: all.tested.unserved_ports.clone(),
            realism: self.run.world.borrow().realism(),
            cost: all.counters.cost,
            start_cost: self.snapshots.start_cost,
            fingerprint: all.file_use.fingerprint,
            output_lines: all.counters.output_lines,
            requests: all.requests.clone(),
            launched: all.processes.launched.iter().map(|process| process.0).collect(),
            test: all.test.outcome.clone(),
            harness: all.harness.clone(),
            files: all.files().to_vec(),
            inputs: all.file_use.inputs.iter().chain(copied).map(|path| path.display().to_string()).collect(),
            crashes,
            endless_loop: reported.map_or_default(|_| all.describe_loop()),
            crashed: reported.map_or_default(|_| all.crashed()),
            stuck: vec![],
            output: hang.map_or_default(|_| all.describe_output(&self.process_names())),
        }
    }
}

/// Describes the spurious wake-ups of a run, if it had any.
fn spurious_wakeups(fired: &[Fired]) -> Option<String> {
    let wakeups = || fired.iter().filter(|fired| fired.site == EARLY_WAKE);
    let process = &wakeups().next_back()?.process;
    let times = match wakeups().count() {
        1 => String::new(),
        count => format!(" (the last of {count} such events in the run)"),
    };
    Some(format!(
        "{process} woke from a condition variable or `thread::park` without being notified{times}\n  real systems have \
         such spurious wake-ups too; `sim.spurious_wakeups(0.0)` turns them off"
    ))
}
