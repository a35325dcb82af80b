//! A search of crash points: cuts the power at each change of a disk in one run, and tries the states of the disk there.
//!
//! The points before syncs and after the last change come first: the most is pending there, so they show most defects. Those of
//! the start-up come last, because their runs cannot continue from a snapshot.

use std::fmt;
use std::time::{Duration, Instant};

use serde::{Deserialize, Serialize};

use super::End;
use super::walk::{Depth, Trial, Walk};
use crate::search::builder::Search;
use crate::search::found::Found;
use crate::search::main_loop::RunDigest;
use crate::search::padding::Padding;
use crate::search::runner::Runner;
use crate::search::shrink::ddmin;
use tumult_base::judge::{Ledger, Obligation};
use tumult_base::{OrderBy, Time};
use tumult_kernel::disk::{CrashMoment, CrashPoint, Lost, merged};
use tumult_runtime::runtime::FailureInternals as _;
use tumult_scenario::fault::{Condition, ConditionInternals as _, Plan, PlannedFault, What, When};
use tumult_scenario::sim::{RunOutcome, START_UP_CYCLE, SearchOptions, SimConfig, since_start_up};

/// Maximum number of runs that shrink a loss.
pub(super) const SHRINKING_RUNS: u32 = 300;
/// Up to this many lost parts are shrunk one by one. More are only shrunk by whole operations.
const SINGLE_PARTS_MAX: usize = 1_024;

/// The extent of a crash-point search that found no failure. Its text form is the verdict.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct CrashStates {
    /// Number of crash points.
    pub points: u64,
    /// Number of crash points at which the search tried only a sample of the states.
    pub sampled_points: u64,
    /// Total number of states across all crash points.
    pub states: u64,
}

impl CrashStates {
    /// Counts a point, and returns its states.
    pub(super) fn add_point<'a>(
        &mut self,
        CrashPoint { pending, .. }: &'a CrashPoint,
        ledger: &mut Ledger,
    ) -> &'a [Lost] {
        if pending.has_dropped_history {
            ledger.miss(Obligation::PendingChanges, "", &|| {
                "so many changes were unsynced that no state loses the oldest; use a smaller input".into()
            });
        }
        self.points += 1;
        self.sampled_points += u64::from(!pending.has_all_states);
        self.states += pending.states.len() as u64;
        &pending.states
    }
}

impl fmt::Display for CrashStates {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { points, sampled_points, states } = self;
        write!(f, "no counterexample in {states} states at {points} crash points: ")?;
        match sampled_points {
            0 => f.write_str("all states at each"),
            _ => write!(f, "all states at {}, and a sample at {sampled_points}", points - sampled_points),
        }
    }
}

/// A crash point of the start-up, or a later one.
pub(super) struct Point {
    pub(super) at: CrashPoint,
    pub(super) is_of_start_up: bool,
}

impl Point {
    /// Takes the points of a run, those of its start-up last.
    ///
    /// # Errors
    /// Returns the name of a process whose disk changes in no time.
    pub(super) fn take_all(run: &mut RunOutcome) -> Result<Vec<Self>, String> {
        let found = run.crash_points.take().unwrap_or_default();
        if let Some(process) = found.instant_disk {
            return Err(run.process_names[process as usize].clone());
        }
        let of_start_up = run.start_up_points.drain(..).map(|at| Self { at, is_of_start_up: true });
        Ok(found.points.into_iter().map(|at| Self { at, is_of_start_up: false }).chain(of_start_up).collect())
    }

    /// Adds the loss of these parts to the settings of a run whose startup has ended at `ready_at`.
    pub(super) fn config_of(&self, (config, ready_at): (&SimConfig, Time), names: &[String], lost: Lost) -> SimConfig {
        let (process, moment) = (&names[self.at.process as usize], self.at.moment);
        let what = What::PowerCycle(process.clone(), lost);
        if !self.is_of_start_up {
            return with_fault(config, (process, moment), what, None);
        }
        let when = When::At(moment.time().expect("a start-up outlasts the ends of its processes"));
        let cycle = PlannedFault { id: START_UP_CYCLE.into(), when, what, lasts: None };
        let declared = config.plan.iter().flatten().map(|fault| since_start_up(fault, ready_at));
        let plan = Plan::try_from([cycle].into_iter().chain(declared).collect::<Vec<_>>());
        SimConfig { plan: Some(plan.expect("only this search uses IDs that begin with `e`")), ..config.clone() }
    }
}

/// Everything that the runs of a search of crash points have in common.
struct CrashSearch<'a> {
    search: &'a Search,
    runner: &'a Runner<'a>,
    /// The settings of the run without a power cycle.
    config: SimConfig,
    /// The end of its start-up.
    ready_at: Time,
    process_names: Vec<String>,
}

impl Search {
    /// Runs up to `limit` states at each crash point until one fails.
    #[track_caller]
    pub(in crate::search) fn exhaust_crash_points(&self, limit: u32, runner: &Runner<'_>, begun: Instant) -> Found {
        let config = self.plain_settings(runner);
        let search = SearchOptions { crash_states: Some(limit), ..config.search.clone() };
        let mut first = runner.run_one(&SimConfig { search, ..config.clone() }, false, Padding::NONE);
        let points = if first.failure.is_none() { ordered_points(&mut first) } else { vec![] };
        let (ready_at, process_names) = (first.executables.ready_at, first.process_names.clone());
        let mut walk = Walk::new((self, runner), (&config, first), "crash points");
        let crashes = CrashSearch { search: self, runner, config, ready_at, process_names };
        let mut extent = CrashStates::default();
        let states: Vec<&[Lost]> = points.iter().map(|it| extent.add_point(&it.at, &mut self.state.ledger())).collect();
        let counts: Vec<usize> = states.iter().map(|it| it.len()).collect();
        let config_of = |(point, state): Trial| crashes.config_of(&points[point], states[point][state].clone());
        let (end, _) = walk.run(Depth { faults: 1, can_resume: true }, &counts, &config_of, &|_| ());
        let failed = walk.failures().next().map(|(trial, _)| trial);
        let note = match failed.zip(walk.digests.last_mut()) {
            Some(((point, state), run)) => crashes.shrink(&points[point], &states[point][state], run),
            None if end == End::Failed => "the run fails without a power cycle".into(),
            None => extent.to_string(),
        };
        let found = walk.conclude(end, &note, begun);
        Found { crash_states: (end == End::Passed && found.failure().is_none()).then_some(extent), ..found }
    }
}

/// Returns the settings with a further fault, at a crash point of a process.
pub(super) fn with_fault(
    config: &SimConfig,
    (process, moment): (&str, CrashMoment),
    what: What,
    lasts: Option<Duration>,
) -> SimConfig {
    let when = match moment {
        CrashMoment::BeforeWrite(at) | CrashMoment::BeforeSync(at) | CrashMoment::AfterLastChange(at) => When::At(at),
        CrashMoment::Finished(nth) => When::On(Condition::finish_of(process.to_owned(), nth)),
    };
    let mut config = config.clone();
    let plan = config.plan.get_or_insert_default();
    let id = format!("e{}", 1 + plan.iter().filter(|fault| fault.id.starts_with('e')).count());
    plan.push(PlannedFault { id, when, what, lasts }).expect("only these searches use IDs that begin with `e`");
    config
}

/// Returns whether a point is tried after the others, because less is pending there.
pub(super) const fn is_tried_late(point: &CrashPoint) -> bool {
    matches!(point.moment, CrashMoment::BeforeWrite(_))
}

/// Returns the crash points of a run, in the order in which they are tried.
#[track_caller]
fn ordered_points(run: &mut RunOutcome) -> Vec<Point> {
    let mut points = match Point::take_all(run) {
        Ok(points) => points,
        Err(name) => panic!(
            "failed to search crash points: changes of the disk of `{name}` take no time, so no power loss can separate \
             them; give its writes and syncs a duration"
        ),
    };
    assert!(
        !points.is_empty(),
        "failed to search crash points: no process changes its disk while a fault can occur; use a workload that writes files"
    );
    points.order_by(|point| (point.is_of_start_up, is_tried_late(&point.at)));
    points
}

impl CrashSearch<'_> {
    /// Returns the settings of the run that loses these parts at a point.
    fn config_of(&self, point: &Point, lost: Lost) -> SimConfig {
        point.config_of((&self.config, self.ready_at), &self.process_names, lost)
    }

    /// Replaces a run that has failed by the one with the smallest loss that fails in the same way, and describes that loss.
    fn shrink(&self, point: &Point, lost: &Lost, (state, run): &mut (u64, RunDigest)) -> String {
        let failure = run.failure.clone().expect("the run has failed");
        let mut runs_left = if failure.is_reproducible() { SHRINKING_RUNS } else { 0 };
        let mut fails = |parts: &[u32]| {
            let Some(left) = runs_left.checked_sub(1) else { return false };
            runs_left = left;
            let config = self.config_of(point, merged(parts.iter().map(|part| *part..part + 1)));
            let outcome = self.runner.run_one(&config, false, Padding::NONE);
            let is_same = outcome.failure.as_ref().is_some_and(|other| other.signature() == failure.signature());
            if is_same {
                *run = self.search.digest(0, &config, outcome);
            }
            is_same
        };
        let mut parts = ddmin(point.at.pending.by_operation(lost), &mut |some| fails(&some.concat())).concat();
        let has_few = parts.len() <= SINGLE_PARTS_MAX;
        if has_few {
            parts = ddmin(parts, &mut fails);
        }
        let all: u32 = point.at.pending.operations.iter().map(|of| of.sectors + of.lengths + of.names).sum();
        let extent = match parts.len() {
            0 => "",
            _ if has_few && runs_left > 0 => ", and needs each of these losses",
            _ => "; fewer losses may suffice",
        };
        let mut note = format!("crash state {state} fails: it loses {} of {all} unsynced parts{extent}", parts.len());
        if point.is_of_start_up {
            note += "; it occurs during startup, which `crash_first_start` can exclude, and no later point fails";
        }
        note
    }
}
