//! Single runs outside of tests: [`once`] of the scenario of a failure mode, [`journal`] of an experiment.

use tumult_base::{OrderBy, Seed};
use tumult_journal::Journal;
use tumult_scenario::experiments::{self, Experiment, ExperimentInternals as _, Role};
use tumult_scenario::sim::{Sim, SimInternals as _};

/// Selects which of a failure mode's tests a run corresponds to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Part {
    /// The repro test, without the guard.
    Repro,
    /// The prevent test, with the guard.
    Prevent,
    /// The recover test: without the guard, with the trigger of the recovery, and with or without its action.
    Recover {
        /// Whether the recovery action runs.
        act: bool,
    },
}

/// The result of a single run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Once {
    /// Whether every trigger took effect.
    pub met: bool,
    /// The IDs of the violated invariants, sorted. For a recover run, only the new violations since the recovery.
    pub violated: Vec<&'static str>,
}

/// Runs a scenario once, as in the given test of a failure mode.
///
/// # Panics
/// Panics like [`Sim::run`] if the run fails for a reason other than a violated invariant.
#[track_caller]
pub fn once(seed: u64, part: Part, scenario: impl FnOnce(&mut Experiment<'_>)) -> Once {
    let role = match part {
        Part::Repro => Role::Repro,
        Part::Prevent => Role::Prevent,
        Part::Recover { act } => Role::Recover { act },
    };
    let mut sim = Sim::new(seed);
    let mut x = Experiment::new(&mut sim, "once", role);
    scenario(&mut x);
    experiments::run(&mut x);
    let counts = |v: &&tumult_scenario::invariant::Violation| !matches!(part, Part::Recover { .. }) || x.is_new(v);
    let found = x.violations();
    let mut violated: Vec<&'static str> = found.iter().filter(counts).map(|v| v.invariant.id).collect();
    violated.order();
    violated.dedup();
    Once { met: x.all_triggers_met(), violated }
}

/// Runs an experiment once, for a program that runs a campaign of experiments. Returns its journal, and the value of the
/// function that `declare` returns. That function runs after the experiment, and can read observed state.
///
/// ```
/// use std::time::Duration;
/// use tumult_sim::{Fault, failure_modes, time::sleep};
///
/// let (journal, ticks) = failure_modes::journal(1, "a worker is paused", |x| {
///     let ticks = x.observe("ticks", 0);
///     let seen = ticks.clone();
///     let worker = x.process("worker", move || {
///         let ticks = seen.clone();
///         async move {
///             loop {
///                 sleep(Duration::from_secs(1)).await;
///                 ticks.update(|ticks| *ticks += 1);
///             }
///         }
///     });
///     x.trigger(Fault::pause(worker).lasting(Duration::from_secs(10)));
///     move || ticks.get()
/// });
/// assert_eq!((journal.duration_s, ticks), (50.0, 41));
/// ```
///
/// # Panics
/// Panics like [`Sim::run`] if the run fails for a reason other than a violated invariant.
#[track_caller]
pub fn journal<T, End: FnOnce() -> T>(
    seed: impl Into<Seed>,
    title: &str,
    declare: impl FnOnce(&mut Experiment<'_>) -> End,
) -> (Journal, T) {
    let mut sim = Sim::new(seed);
    let mut x = Experiment::new(&mut sim, title, Role::Plain);
    let end = declare(&mut x);
    experiments::run(&mut x);
    let value = end();
    (sim.take_journal().expect("each experiment has a journal"), value)
}
