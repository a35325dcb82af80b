//! Checks that a seed makes the same run again: in the same process, with other addresses, and in a new process.

use std::panic::resume_unwind;
use std::time::Duration;

use super::culprit::{Circumstance, Divergence, without_visible_difference};
use super::padding::Padding;
use super::runner::Runner;
use super::starts::seed_of_run;
use super::subject::Subject;
use super::worker::{RunRequest, Worker};
use crate::report::RunView;
use tumult_base::{Error, Kind};
use tumult_interpose::fork::SLOWDOWN_MAX;
use tumult_kernel::trace::TraceHash;
use tumult_runtime::runtime::{Cause, Failure};
use tumult_scenario::sim::{RunOutcome, SimConfig};

/// Number of attempts to reproduce a difference with both runs recorded.
const TRIES: u64 = 4;
/// Minimum number of runs that a job repeats, because each job starts a new process.
const PART_LEN_MIN: usize = 16;
/// Minimum time limit for a new process, even if the runs are short: a large binary starts slowly under load.
const NEW_PROCESS_PATIENCE: Duration = Duration::from_secs(60);

/// The signals of the simulator's own traps, and those that the system or another program sends: SIGTRAP, SIGKILL,
/// SIGTERM and SIGSYS.
const OUTSIDE_SIGNALS: [i32; 4] = [5, 9, 15, 31];

/// Repeats runs and compares them.
#[derive(Debug)]
pub(super) struct DeterminismCheck<'a> {
    pub(super) runner: &'a Runner<'a>,
    pub(super) subject: &'a Subject,
    /// Whether the test can run in a new process, which requires that the standard harness knows it.
    pub(super) new_process: bool,
    /// Time that the seeds took in this process.
    pub(super) took: Duration,
}

impl DeterminismCheck<'_> {
    /// Repeats the runs, in this process and in a new one. Returns the index of the first run that differs and the
    /// cause.
    ///
    /// # Errors
    /// Returns an error if the new process failed.
    pub(super) fn differs(&self, runs: &[(SimConfig, TraceHash)]) -> Result<Option<(usize, Cause)>, Error> {
        let len = runs.len().div_ceil(self.runner.jobs.max(1)).max(PART_LEN_MIN);
        // Runs in this process could disturb each other through the state that the check looks for.
        if runs.len() <= len || !self.runner.isolator.is_on() {
            return self.part_differs(runs);
        }
        std::thread::scope(|scope| {
            let jobs: Vec<_> = runs.chunks(len).map(|part| scope.spawn(|| self.part_differs(part))).collect();
            for (part, job) in jobs.into_iter().enumerate() {
                if let Some((n, cause)) = job.join().unwrap_or_else(|payload| resume_unwind(payload))? {
                    return Ok(Some((part * len + n, cause)));
                }
            }
            Ok(None)
        })
    }

    fn part_differs(&self, runs: &[(SimConfig, TraceHash)]) -> Result<Option<(usize, Cause)>, Error> {
        for (n, (config, before)) in runs.iter().enumerate() {
            let again = self.runner.run_one(config, false, Padding::number(n as u64 + 1));
            if let Some(Cause::Setup { message }) = again.failure.as_ref().map(|f| &f.cause) {
                return Err(Error::new(Kind::Io, message.clone()));
            }
            if again.trace != *before {
                let cause = interruption(again.failure.as_ref(), again.killed_by);
                return Ok(Some((
                    n,
                    cause.unwrap_or_else(|| self.divergence_in_process(config, *before, again.trace)),
                )));
            }
        }
        if self.new_process { self.differs_in_new_process(runs) } else { Ok(None) }
    }

    /// Repeats the runs in a new process.
    ///
    /// # Errors
    /// Returns an error if the new process failed.
    pub(super) fn differs_in_new_process(
        &self,
        runs: &[(SimConfig, TraceHash)],
    ) -> Result<Option<(usize, Cause)>, Error> {
        let there = self.run_in_new_process(runs.iter().map(|run| &run.0), false)?;
        for (n, ((config, before), there)) in runs.iter().zip(there).enumerate() {
            if there.trace != *before {
                let cause = interruption(there.failure.as_ref(), there.killed_by);
                return Ok(Some((
                    n,
                    cause.map_or_else(|| self.divergence_in_new_process(config, *before, there.trace), Ok)?,
                )));
            }
        }
        Ok(None)
    }

    /// Makes runs in a new process. Recorded runs also get another heap layout.
    fn run_in_new_process<'a>(
        &self,
        configs: impl Iterator<Item = &'a SimConfig>,
        record: bool,
    ) -> Result<Vec<RunOutcome>, Error> {
        let failed = |why: String| {
            let path = &self.subject.path;
            let message = format!("run {path} again in a new process: {why}; TUMULT_CHECK=off disables this check");
            Error::new(Kind::Io, message)
        };
        let isolator = &self.runner.isolator;
        let isolated = isolator.is_on().then_some(isolator.patience);
        // The new process runs one job beside other work, so it gets many times the time that all runs took here.
        let patience = (NEW_PROCESS_PATIENCE + self.took * 50)
            .saturating_add(isolated.unwrap_or_default().saturating_mul(SLOWDOWN_MAX));
        let padding = if record { Padding::number(1) } else { Padding::NONE };
        let mut worker = Worker::start(&isolator.position, isolated.is_some()).map_err(failed)?;
        let run = |config: &SimConfig| {
            let mut config = config.clone();
            // Each kind of replacement applies once.
            loop {
                let outcome =
                    worker.ask(&RunRequest::new(&config, record, padding, isolated), &|| patience).map_err(failed)?;
                let Some(other) = self.runner.replacement(&config, &outcome) else { return Ok(outcome) };
                config = other;
            }
        };
        configs.map(run).collect()
    }

    /// Explains why two runs in this process differ.
    pub(super) fn divergence_in_process(&self, config: &SimConfig, one: TraceHash, other: TraceHash) -> Cause {
        let mut how = Circumstance::Again;
        let found = (1..=TRIES).find_map(|n| {
            let a = self.runner.run_one(config, true, Padding::NONE);
            let b = self.runner.run_one(config, true, Padding::number(n));
            how = circumstance(&a, how);
            Divergence::of(view(&a)?, view(&b)?)
        });
        let why = found.map_or_else(|| without_visible_difference(how), |p| p.describe(how));
        let seed = seed_of_run(config);
        let what = format!("seed {seed} ran twice with different results: trace {one} and trace {other}\n{why}");
        Cause::Nondeterminism { what }
    }

    /// Explains why a run in this process differs from one in a new process.
    fn divergence_in_new_process(&self, config: &SimConfig, here: TraceHash, there: TraceHash) -> Result<Cause, Error> {
        let ours = self.runner.run_one(config, true, Padding::NONE);
        let how = circumstance(&ours, Circumstance::NewProcess);
        let theirs = self.run_in_new_process(std::iter::once(config), true)?.pop();
        let found = theirs.and_then(|theirs| Divergence::of(view(&ours)?, view(&theirs)?));
        let why = found.map_or_else(|| without_visible_difference(how), |p| p.describe(how));
        let seed = seed_of_run(config);
        let what = format!(
            "seed {seed} ran here and in a new process with different results: trace {here} and trace {there}\n{why}"
        );
        Ok(Cause::Nondeterminism { what })
    }
}

/// Returns the cause to report for a failure that another run of the same seed did not have, unless the program is to
/// blame for the difference. `killed_by` is the signal that ended the failing run.
pub(super) fn interruption(failure: Option<&Failure>, killed_by: Option<i32>) -> Option<Cause> {
    let (failure, is_killed_from_outside) =
        (failure?, killed_by.is_some_and(|signal| OUTSIDE_SIGNALS.contains(&signal)));
    match &failure.cause {
        Cause::Hung { .. } | Cause::Watchdog { .. } => Some(failure.cause.clone()),
        Cause::Crashed { how, .. } if is_killed_from_outside => Some(Cause::Simulator {
            what: format!(
                "the run's process {how}, but not in another run of the same seed; unless the machine has run out of \
                 memory or another program has sent the signal, please report this"
            ),
        }),
        _ => None,
    }
}

const fn circumstance(run: &RunOutcome, otherwise: Circumstance) -> Circumstance {
    if run.executables.files.is_empty() { otherwise } else { Circumstance::Executables }
}

fn view(outcome: &RunOutcome) -> Option<RunView<'_>> {
    let recording = outcome.recording.as_ref()?;
    Some(RunView { recording, names: &outcome.process_names })
}

#[cfg(test)]
mod tests {
    use tumult_base::Time;

    use super::*;

    #[test]
    fn error_that_mentions_the_watchdog_is_no_interruption() {
        let interrupts =
            |cause| interruption(Some(&Failure { cause, at: tumult_base::Time::ZERO, process: None }), None).is_some();
        assert!(interrupts(Cause::Watchdog { message: String::new() }));
        assert!(!interrupts(Cause::Error { message: "TUMULT_WATCHDOG".into() }));
    }

    #[test]
    fn only_a_signal_from_outside_counts_as_an_interruption() {
        let cause = Cause::Crashed { how: "was killed".into(), said: String::new() };
        let failure = Failure { cause, at: Time::ZERO, process: None };
        assert!(matches!(interruption(Some(&failure), Some(9)), Some(Cause::Simulator { .. })));
        assert_eq!(interruption(Some(&failure), Some(11)), None);
        assert_eq!(interruption(Some(&failure), None), None);
    }
}
