//! Repeats a failing run, to confirm that its token gives the same trace and the same failure.

use super::determinism::interruption;
use super::diagnose::{Case, Diagnosis, with_source_lines};
use super::padding::Padding;
use tumult_runtime::runtime::{Cause, Failure};
use tumult_scenario::sim::{RunOutcome, SimConfig};

/// The number of runs that confirm a failure.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Replays {
    /// One, and another one if the check of determinism asks for a new process.
    One,
    Three,
}

impl Diagnosis<'_> {
    /// Makes one run that confirms a failure and collects everything for a report without an explanation: the events,
    /// their lines, the `tracing` events and the steps of threads.
    ///
    /// Returns `None` if the run differs. Collecting can change a run, so only separate runs show the reason.
    pub(super) fn detailed_replay(&self, case: &Case, failure: &Failure) -> Option<RunOutcome> {
        let mut config =
            SimConfig { log: self.logs.active_filter(), ..with_source_lines(&case.config, failure, case.output_lines) };
        config.search.inquiry.observes = self.shows_steps(failure);
        let run = self.determinism.runner.run_one(&config, true, Padding::number(1));
        let fails_alike = run.failure.as_ref().is_some_and(|again| again.signature() == failure.signature());
        (run.trace == case.trace && fails_alike).then_some(run)
    }

    /// Checks that the recorded run, and another run with other heap addresses, both reproduce the case.
    pub(super) fn check_reproduction(
        &self,
        case: &Case,
        failure: &Failure,
        recorded: &RunOutcome,
        padding: Padding,
    ) -> Result<(), Cause> {
        if matches!(failure.cause, Cause::Tainted { .. } | Cause::Hung { .. }) {
            return Ok(());
        }
        let padded = self.determinism.runner.run_one(&case.config, false, padding);
        for replay in [recorded, &padded] {
            if let Some(cause @ Cause::Setup { .. }) = replay.failure.as_ref().map(|f| &f.cause) {
                return Err(cause.clone());
            }
            if replay.trace != case.trace {
                let of_replay = interruption(replay.failure.as_ref(), replay.killed_by);
                if let Some(cause) = of_replay.or_else(|| interruption(Some(failure), case.killed_by)) {
                    return Err(cause);
                }
                let cause = self.determinism.divergence_in_process(&case.config, case.trace, replay.trace);
                return Err(with_first_failure(cause, failure));
            }
            if replay.failure.as_ref().map(Failure::signature) != Some(failure.signature()) {
                return Err(different_results(failure, replay.failure.as_ref()));
            }
        }
        Ok(())
    }

    /// Makes the replays after the first one. Describes them all, or returns why the failure does not replay.
    pub(super) fn confirm(&self, case: &Case, failure: &Failure, recorded: &RunOutcome) -> Result<String, Cause> {
        if matches!(failure.cause, Cause::Tainted { .. }) {
            return Ok("no: input from outside the simulation arrives at a different time in each run".into());
        }
        if matches!(failure.cause, Cause::Hung { .. }) {
            return Ok("not replayed: a run that hangs stops at a different event each time".into());
        }
        let in_this_process = match self.replays {
            Replays::One => 1,
            Replays::Three if self.determinism.new_process => 2,
            Replays::Three => 3,
        };
        for number in 2..=in_this_process {
            self.check_reproduction(case, failure, recorded, Padding::number(number))?;
        }
        let mut times = if in_this_process == 1 { "once".to_owned() } else { format!("{in_this_process} times") };
        if self.determinism.new_process {
            times = match self.determinism.differs_in_new_process(&[(case.config.clone(), case.trace)]) {
                Ok(None) => format!("{} times, one of them in a new process", in_this_process + 1),
                Ok(Some((_, cause))) => return Err(with_first_failure(cause, failure)),
                // A failure to start a new process must not hide the failure of the run, so it is only noted.
                Err(error) => format!("{times} ({error})"),
            };
        }
        Ok(format!("replayed {times}, trace {} each time", case.trace))
    }
}

/// Returns whether two recorded runs differ at most in their data, as they do if a program writes uninitialised memory.
pub(super) fn has_same_events(one: &RunOutcome, other: &RunOutcome) -> bool {
    let events =
        |run: &RunOutcome| Some(run.recording.as_ref()?.iter().map(|it| (it.at, it.kind, it.a)).collect::<Vec<_>>());
    one.trace == other.trace || events(one).is_some_and(|ours| Some(ours) == events(other))
}

fn with_first_failure(cause: Cause, first: &Failure) -> Cause {
    match cause {
        Cause::Nondeterminism { what } => {
            Cause::Nondeterminism { what: format!("{what}\nfound while replaying this failure: {first}") }
        }
        other => other,
    }
}

/// Describes two runs with the same trace and different results: the test function itself reads other state.
fn different_results(first: &Failure, then: Option<&Failure>) -> Cause {
    let then = then.map_or_else(|| "passed".to_owned(), |f| format!("failed: {f}"));
    let what = format!(
        "two runs with the same events had different results: the first failed: {first}\nthe second {then}\nlikely \
         culprit: the test function or an invariant reads a value that outlives a run, such as a static"
    );
    Cause::Nondeterminism { what }
}
