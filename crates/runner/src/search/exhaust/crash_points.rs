//! A search of crash points: cuts the power at each change of a disk in one run, and tries the states of the disk there.
//!
//! The points before syncs and after the last change come first: the most is pending there, so they show most defects. Those of
//! the start-up come last, because their runs cannot continue from a snapshot.

use std::fmt;
use std::io::Write as _;
use std::time::{Duration, Instant};

use serde::{Deserialize, Serialize};

use super::progress::Progress;
use super::{End, declared_faults, plain};
use crate::search::builder::Search;
use crate::search::found::Found;
use crate::search::main_loop::RunDigest;
use crate::search::padding::Padding;
use crate::search::runner::Runner;
use crate::search::seeds::Cases;
use crate::search::shrink::ddmin;
use tumult_base::Time;
use tumult_base::judge::{Ledger, Obligation};
use tumult_kernel::disk::{CrashMoment, CrashPoint, Lost, merged};
use tumult_runtime::runtime::{Failure, FailureInternals as _};
use tumult_scenario::fault::{Condition, ConditionInternals as _, Plan, PlannedFault, What, When};
use tumult_scenario::sim::{RunOutcome, START_UP_CYCLE, SearchOptions, SimConfig, since_start_up};

/// A batch of runs has whole crash points, and at least this many states.
pub(super) const BATCH: usize = 128;
/// Maximum number of runs that shrink a loss.
pub(super) const SHRINKING_RUNS: u32 = 300;
/// Up to this many lost parts are shrunk one by one. More are only shrunk by whole operations.
const SINGLE_PARTS_MAX: usize = 1_024;

/// The extent of a search of crash points that has found no failure. Its text form is the verdict.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct CrashStates {
    /// Number of crash points.
    pub points: u64,
    /// Number of those that allow more states than the search has tried.
    pub sampled_points: u64,
    /// Number of states at all points.
    pub states: u64,
}

impl CrashStates {
    /// Counts a point, and returns its states.
    pub(super) fn add_point(&mut self, CrashPoint { pending, .. }: &CrashPoint, ledger: &mut Ledger) -> Vec<Lost> {
        if pending.has_dropped_history {
            ledger.miss(Obligation::PendingChanges, "", &|| {
                "so many changes were unsynced that no state loses the oldest; use a smaller input".into()
            });
        }
        self.points += 1;
        self.sampled_points += u64::from(!pending.has_all_states);
        self.states += pending.states.len() as u64;
        pending.states.clone()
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
struct Point {
    at: CrashPoint,
    is_of_start_up: bool,
}

/// The state of a search of crash points.
struct CrashSearch<'a> {
    search: &'a Search,
    runner: &'a Runner<'a>,
    /// The settings of the run without a power cycle.
    config: SimConfig,
    /// The end of its start-up.
    ready_at: Time,
    process_names: Vec<String>,
    digests: Vec<(u64, RunDigest)>,
    passed: CrashStates,
    /// The note about a failure.
    note: String,
}

impl Search {
    /// Runs up to `limit` states at each crash point until one fails.
    #[track_caller]
    pub(in crate::search) fn exhaust_crash_points(&self, limit: u32, runner: &Runner<'_>, begun: Instant) -> Found {
        let (seed, _) = self.only_case();
        let mut config = SimConfig { choices: plain(), ..self.settings_of(runner, seed) };
        config.plan = Some(declared_faults(&runner.run_one(&config, false, Padding::NONE)));
        let search = SearchOptions { crash_states: Some(limit), ..config.search.clone() };
        let mut first = runner.run_one(&SimConfig { search, ..config.clone() }, false, Padding::NONE);
        let points = if first.failure.is_none() { Some(ordered_points(&mut first)) } else { None };
        let (schedule, models) = (&config.schedule, (config.search.disk, config.search.realism));
        let identity = format!("{} {seed} {schedule} {models:?} crash_states = {limit}", self.subject.id);
        let progress = Progress::new(self.folder.as_deref(), &identity, &first, "crash points", begun);
        let mut walk = CrashSearch {
            search: self,
            runner,
            ready_at: first.executables.ready_at,
            process_names: first.process_names.clone(),
            digests: vec![(0, self.digest(0, &config, first))],
            config,
            passed: CrashStates::default(),
            note: "the run fails without a power cycle".into(),
        };
        let end = points.as_ref().map_or(End::Failed, |points| walk.run_points(points, progress));
        walk.conclude(end, points.map_or(0, |points| points.len()), begun)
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
    plan.push(PlannedFault { id, when, what, lasts }).expect("only this search uses IDs that begin with `e`");
    config
}

/// Returns whether a point is tried after the others, because less is pending there.
pub(super) const fn is_tried_late(point: &CrashPoint) -> bool {
    matches!(point.moment, CrashMoment::BeforeWrite(_))
}

/// Returns the crash points of a run, in the order in which they are tried.
#[track_caller]
fn ordered_points(run: &mut RunOutcome) -> Vec<Point> {
    let found = run.crash_points.take().unwrap_or_default();
    if let Some(process) = found.instant_disk {
        panic!(
            "failed to search crash points: changes of the disk of `{}` take no time, so no power loss can separate them; \
             give its writes and syncs a duration",
            run.process_names[process as usize]
        );
    }
    let of_start_up = run.start_up_points.drain(..).map(|at| Point { at, is_of_start_up: true });
    let later = found.points.into_iter().map(|at| Point { at, is_of_start_up: false });
    let mut points: Vec<Point> = later.chain(of_start_up).collect();
    assert!(
        !points.is_empty(),
        "failed to search crash points: no process changes its disk while a fault can occur; use a workload that writes files"
    );
    points.sort_by_key(|point| (point.is_of_start_up, is_tried_late(&point.at)));
    points
}

impl CrashSearch<'_> {
    /// Runs the states of all points, up to the first one that fails.
    fn run_points(&mut self, points: &[Point], mut progress: Progress) -> End {
        let resumed = progress.resume(1, points.len());
        // For each point of the batch: the number of runs, and the extent of the search, at its end.
        let (mut batch, mut ends, mut next) = (vec![], vec![], self.passed);
        let (limited, unlimited) = (self.runner, self.runner.without_deadline());
        for (n, point) in points.iter().enumerate() {
            let states = next.add_point(&point.at, &mut self.search.state.ledger());
            if n < resumed {
                self.passed = next;
                continue;
            }
            batch.extend(states.into_iter().map(|lost| (point, lost)));
            ends.push((self.digests.len() + batch.len(), next));
            // The first point ignores the time budget, so that each search checks something, and the next one goes on.
            let is_first = n == resumed;
            if !is_first && batch.len() < BATCH && n + 1 < points.len() {
                continue;
            }
            let end = self.run_batch(if is_first { &unlimited } else { limited }, &std::mem::take(&mut batch));
            if end == End::Failed {
                progress.clear();
                return end;
            }
            let complete = ends.drain(..).rfind(|(runs, _)| *runs <= self.complete_runs());
            self.passed = complete.map_or(self.passed, |(_, extent)| extent);
            progress.update(1, self.passed.points as usize, points.len(), true, end == End::Interrupted);
            if end == End::Interrupted {
                return end;
            }
        }
        progress.clear();
        End::Passed
    }

    /// Returns the number of runs before the first one that the time budget has left out. A later one may have begun.
    fn complete_runs(&self) -> usize {
        (0..).zip(&self.digests).take_while(|(n, (number, _))| n == number).count()
    }

    fn run_batch(&mut self, runner: &Runner<'_>, batch: &[(&Point, Lost)]) -> End {
        let before = self.digests.len() as u64;
        let case = |n: u64| {
            let (point, lost) = &batch[(n - before) as usize];
            (n, self.config_of(point, lost.clone()))
        };
        let keep = |config: &SimConfig, outcome| self.search.digest(before, config, outcome);
        let made = runner.run_each(before..before + batch.len() as u64, &case, &keep);
        let is_complete = made.len() == batch.len();
        self.digests.extend(made);
        let (number, last) = self.digests.last().expect("the first run has a digest");
        let Some(failure) = last.failure.clone() else {
            return if is_complete { End::Passed } else { End::Interrupted };
        };
        let (point, lost) = &batch[(number - before) as usize];
        self.shrink(point, lost, &failure);
        End::Failed
    }

    /// Returns the settings of the run that loses these parts at a point.
    fn config_of(&self, point: &Point, lost: Lost) -> SimConfig {
        let (process, moment) = (&self.process_names[point.at.process as usize], point.at.moment);
        let what = What::PowerCycle(process.clone(), lost);
        if !point.is_of_start_up {
            return with_fault(&self.config, (process, moment), what, None);
        }
        let when = When::At(moment.time().expect("a start-up outlasts the ends of its processes"));
        let cycle = PlannedFault { id: START_UP_CYCLE.into(), when, what, lasts: None };
        let declared = self.config.plan.iter().flatten().map(|fault| since_start_up(fault, self.ready_at));
        let plan = Plan::try_from([cycle].into_iter().chain(declared).collect::<Vec<_>>());
        SimConfig { plan: Some(plan.expect("only this search uses IDs that begin with `e`")), ..self.config.clone() }
    }

    /// Replaces the last run, which has failed, by the one with the smallest loss that fails in the same way.
    fn shrink(&mut self, point: &Point, lost: &Lost, failure: &Failure) {
        let mut runs_left = if failure.is_reproducible() { SHRINKING_RUNS } else { 0 };
        let mut smallest = None;
        let mut fails = |parts: &[u32]| {
            let Some(left) = runs_left.checked_sub(1) else { return false };
            runs_left = left;
            let config = self.config_of(point, merged(parts.iter().map(|part| *part..part + 1)));
            let outcome = self.runner.run_one(&config, false, Padding::NONE);
            let is_same = outcome.failure.as_ref().is_some_and(|other| other.signature() == failure.signature());
            if is_same {
                smallest = Some(self.search.digest(0, &config, outcome));
            }
            is_same
        };
        let mut parts = ddmin(point.at.pending.by_operation(lost), &mut |some| fails(&some.concat())).concat();
        let has_few = parts.len() <= SINGLE_PARTS_MAX;
        if has_few {
            parts = ddmin(parts, &mut fails);
        }
        if let Some((smallest, (_, last))) = smallest.zip(self.digests.last_mut()) {
            *last = smallest;
        }
        let all: u32 = point.at.pending.operations.iter().map(|of| of.sectors + of.lengths + of.names).sum();
        let extent = match parts.len() {
            0 => "",
            _ if has_few && runs_left > 0 => ", and needs each of these losses",
            _ => "; fewer losses may suffice",
        };
        let state = self.digests.len() - 1;
        self.note = format!("crash state {state} fails: it loses {} of {all} unsynced parts{extent}", parts.len());
        if point.is_of_start_up {
            self.note += "; it lies in the start-up, which `crash_first_start` can exclude, and no later point fails";
        }
    }

    fn conclude(self, end: End, points: usize, begun: Instant) -> Found {
        let Self { search, runner, config, digests, passed, note, .. } = self;
        let mut one = Search { cases: Cases::Given(vec![config.seed]), ..search.clone() };
        if end == End::Failed {
            one.warnings.push(note);
        }
        let mut found = one.conclude(runner, &digests, None, begun.elapsed());
        // A run that passed may turn out to be nondeterministic. Then nothing is known.
        if found.failure().is_some() {
            return found;
        }
        found.ledger.record(Obligation::Search, "", end == End::Passed, &|| {
            let done = passed.points;
            format!(
                "the time budget ended the search after {done} of {points} crash points; run the test again to continue"
            )
        });
        if search.in_harness && end == End::Passed {
            // The harness would hide captured output of passing tests.
            _ = std::io::stderr().write_all(format!("note: {}: {passed}\n", search.subject.path).as_bytes());
        }
        Found { crash_states: (end == End::Passed).then_some(passed), ..found }
    }
}
