//! A search of crash points that continues after a failure, and lists the distinct causes.
//!
//! A failing state is shrunk to the fewest operations, and moved to the earliest point at which their loss fails. The search
//! then treats such operations as synced, so each further failure has another cause. `survey` knows the operations, `tried`
//! skips equal states, and `list` writes the result.
//!
//! *Must never* pass if a state has failed, or hide that states were left out.

mod list;
mod survey;
mod tried;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::{Duration, Instant};

use super::crash_points::{CrashStates, SHRINKING_RUNS, is_tried_late, with_fault};
use super::plain;
use crate::search::builder::Search;
use crate::search::found::Found;
use crate::search::main_loop::RunDigest;
use crate::search::padding::Padding;
use crate::search::runner::Runner;
use crate::search::shrink::ddmin;
pub use list::{search_causes, why_not_started};
use survey::{Loss, State, Subject, Survey};
use tried::Tried;
use tumult_base::judge::Obligation;
use tumult_base::{OrderBy, Probability, Time};
use tumult_runtime::runtime::{Cause, Failure, FailureInternals as _};
use tumult_scenario::fault::{Plan, What};
use tumult_scenario::sim::{SearchOptions, SimConfig, SourceLines};

/// Maximum number of states in a round. A failure changes the states after it.
const BATCH: usize = 128;
/// Maximum number of causes.
const CAUSES_MAX: usize = 10;
/// The real time for further causes after the first failure, unless the search has a time budget.
const FURTHER_TIME: Duration = Duration::from_secs(60);

/// The faults that a search adds to one power cycle at each point.
#[derive(Clone, Copy, Debug, Default)]
pub struct CauseOptions {
    /// A second power cycle at each point of the recovery.
    pub twice: bool,
    /// The failure of each write and sync, and a full disk.
    pub errors: bool,
}

/// The reason why a search has left out states.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Stop {
    Time,
    /// The time has ended during a run that may hang.
    LongRun,
    ManyCauses,
    /// The run without a fault has failed, or a run that cannot be repeated.
    Failure,
}

/// The state of the search.
struct CauseSearch<'a> {
    search: &'a Search,
    /// Its deadline may follow from the first failure.
    runner: Runner<'a>,
    /// Maximum number of states at a point.
    limit: u32,
    passed: Vec<(u64, RunDigest)>,
    /// One failing run for each cause.
    causes: Vec<RunDigest>,
    /// The points and their states, also those that have not run yet.
    extent: CrashStates,
    /// Number of states and of failed operations that have passed, or are equal to tried ones.
    finished: u64,
}

/// The causes that the points of the command, or those of all recoveries, have shown.
#[derive(Default)]
struct Known {
    /// The subjects that lack a sync.
    unsynced: BTreeSet<Subject>,
    /// The subjects of the operations after which a mere interruption fails.
    interrupted: BTreeSet<Option<Subject>>,
}

/// The cause of a failing state.
struct Shrunk {
    losses: Vec<Loss>,
    /// The point that fails even if nothing is lost, if that is the cause.
    interruption: Option<usize>,
    digest: RunDigest,
}

impl Search {
    /// Runs up to `limit` states at each crash point.
    pub(in crate::search) fn list_causes(
        &self,
        limit: u32,
        options: CauseOptions,
        runner: &Runner<'_>,
        begun: Instant,
    ) -> Found {
        let (seed, _) = self.only_case();
        let config = SimConfig { choices: plain(), plan: Some(Plan::new()), ..self.settings_of(runner, seed) };
        let runner = Runner { deadline: runner.deadline, ..runner.without_deadline() };
        let extent = CrashStates::default();
        let mut walk = CauseSearch { search: self, runner, limit, passed: vec![], causes: vec![], extent, finished: 0 };
        let stop = walk.run(config, options).err();
        walk.conclude(seed, stop, begun)
    }
}

impl CauseSearch<'_> {
    fn run(&mut self, config: SimConfig, options: CauseOptions) -> Result<(), Stop> {
        let survey = self.survey(config, Time::ZERO)?;
        let mut known = Known::default();
        let interrupted = self.cycle_power(&survey, &mut known)?;
        let others = || (0..survey.points.len()).filter(|point| !interrupted.contains(point));
        if options.errors {
            self.fail_operations(&survey, others())?;
        }
        let mut of_recovery = Known::default();
        for point in others().filter(|_| options.twice) {
            let Some(at) = survey.points[point].moment.time() else { continue };
            let all = survey.points[point].pending.numbered().last().map(|(_, parts)| 1..=parts.end - 1);
            let mut extremes = vec![vec![], survey.repaired(point, all.into_iter().collect(), &known.unsynced)];
            extremes.dedup();
            for lost in extremes {
                self.may_continue()?;
                let recovery = self.survey(survey.config_of(point, lost), at)?;
                self.search.state.ledger().record(
                    Obligation::FaultGroup,
                    "twice",
                    !recovery.points.is_empty(),
                    &|| "`--twice` had nothing to interrupt: the check never changed a file".into(),
                );
                self.cycle_power(&recovery, &mut of_recovery)?;
            }
        }
        Ok(())
    }

    /// Collects the crash points of a run after `start`.
    fn survey(&mut self, config: SimConfig, start: Time) -> Result<Survey, Stop> {
        let search =
            SearchOptions { crash_states: Some(self.limit), lines: SourceLines::OfEvents, ..config.search.clone() };
        let mut run = self.runner.run_one(&SimConfig { search, ..config.clone() }, true, Padding::NONE);
        let survey = Survey::new(config, &mut run, start);
        if survey.points.is_empty() && start == Time::ZERO {
            let message = "the command changes no file, so it has no crash points; use one that writes files".into();
            run.failure.get_or_insert(Failure { cause: Cause::Setup { message }, at: run.ended_at, process: None });
        }
        if let Some(hang) = run.failure.as_mut().filter(|failure| failure.is_hang() && start == Time::ZERO) {
            let message =
                format!("without any power loss, the scripts and the program do not end; correct them: {hang}");
            hang.cause = Cause::Setup { message };
        }
        let digest = self.search.digest(self.passed.len() as u64, &survey.config, run);
        if digest.failure.is_some() {
            return Err(self.give_up(digest));
        }
        self.passed.push((self.passed.len() as u64, digest));
        Ok(survey)
    }

    /// Runs the states of all points. Returns the points that fail even if nothing is lost.
    fn cycle_power(&mut self, survey: &Survey, known: &mut Known) -> Result<BTreeSet<usize>, Stop> {
        let mut interrupted = BTreeMap::new();
        let end = self.run_states(survey, &mut known.unsynced, &mut interrupted);
        // Failing points in a row have one cause, which the first of them shows.
        let points: BTreeSet<usize> = interrupted.keys().copied().collect();
        for (point, digest) in interrupted {
            let follows_another = point > 0 && points.contains(&(point - 1));
            if !follows_another && known.interrupted.insert(survey.last_operation(point).cloned()) {
                self.causes.push(digest);
            }
        }
        end.map(|()| points)
    }

    fn run_states(
        &mut self,
        survey: &Survey,
        unsynced: &mut BTreeSet<Subject>,
        interrupted: &mut BTreeMap<usize, RunDigest>,
    ) -> Result<(), Stop> {
        let (mut queue, mut tried) = (self.states(survey), Tried::default());
        while !queue.is_empty() {
            let some = queue.drain(..queue.len().min(BATCH)).filter(|(point, _)| !interrupted.contains_key(point));
            let batch: Vec<State> = some.map(|(point, lost)| (point, survey.repaired(point, lost, unsynced))).collect();
            self.may_continue()?;
            let new = tried.untried(&self.runner, survey, &batch).ok_or(Stop::Time)?;
            let configs: Vec<_> = new.iter().map(|n| survey.config_of(batch[*n].0, batch[*n].1.clone())).collect();
            let failure = self.first_failure(&configs)?.map(|(failing, digest)| (new[failing], digest));
            let passed = failure.as_ref().map_or(batch.len(), |(failing, _)| *failing);
            batch[..passed].iter().for_each(|state| tried.insert(state, true));
            self.finished += passed as u64;
            let Some((failing, digest)) = failure else { continue };
            tried.insert(&batch[failing], false);
            // After a repair, the failing state may show another cause.
            batch[failing..].iter().rev().for_each(|state| queue.push_front(state.clone()));
            let (point, lost) = &batch[failing];
            // A search that has failed must show a cause, so the first one ignores the deadline.
            let deadline = self.runner.deadline.filter(|_| !self.causes.is_empty() || !interrupted.is_empty());
            let Shrunk { losses, interruption, digest } =
                self.shrink(survey, (*point, survey.losses(*point, lost)), digest, deadline).ok_or(Stop::Time)?;
            unsynced.extend(losses.iter().filter_map(|loss| survey.subject_of(loss)).cloned());
            match interruption {
                Some(point) => drop(interrupted.insert(point, digest)),
                None => self.causes.push(digest),
            }
        }
        Ok(())
    }

    /// Returns the states of all points, in the order in which they are tried.
    fn states(&mut self, survey: &Survey) -> VecDeque<State> {
        let mut all = vec![];
        for (n, point) in survey.points.iter().enumerate() {
            let states = self.extent.add_point(point, &mut self.search.state.ledger());
            all.extend(states.iter().map(|lost| (n, lost.clone())));
        }
        all.order_by(|(point, _)| is_tried_late(&survey.points[*point]));
        all.into()
    }

    /// Lets the operation after each of these points fail. A failed sync drops its data, as on Linux. Then lets the disk
    /// be full from each write on, until the program ends.
    fn fail_operations(&mut self, survey: &Survey, points: impl Iterator<Item = usize> + Clone) -> Result<(), Stop> {
        let case = |point: usize| {
            let (operation @ (_, is_sync), at) = (survey.next_operation(point)?, &survey.points[point]);
            let process = &survey.process_names[at.process as usize];
            let what = if is_sync { What::DiskSyncDrops } else { What::DiskWriteErrors };
            let (what, lasts) = (what(process.clone(), Probability::ALWAYS), Some(Duration::from_nanos(1)));
            Some((operation, with_fault(&survey.config, (process, at.moment), what, lasts)))
        };
        let full = |point: usize| {
            let (operation, at) =
                (survey.next_operation(point).filter(|(_, is_sync)| !is_sync)?, &survey.points[point]);
            let process = &survey.process_names[at.process as usize];
            let what = What::DiskFull(process.clone(), at.tight_capacity?);
            Some((operation, with_fault(&survey.config, (process, at.moment), what, None)))
        };
        let cases = points.clone().filter_map(case).chain(points.filter_map(full));
        let (mut operations, mut configs): (Vec<_>, Vec<_>) = cases.unzip();
        self.extent.states += configs.len() as u64;
        loop {
            let before = self.passed.len();
            let failure = self.first_failure(&configs);
            self.finished += (self.passed.len() - before) as u64;
            let Some((failing, digest)) = failure? else { return Ok(()) };
            self.causes.push(digest);
            let failed = operations[failing];
            (operations, configs) =
                operations.into_iter().zip(configs).skip(failing).filter(|it| it.0 != failed).unzip();
        }
    }

    /// Ends the search at a failing run. One that has only outlasted the time budget is no finding.
    fn give_up(&mut self, run: RunDigest) -> Stop {
        let is_limit = |budget: Duration| budget <= self.search.patience;
        if matches!(run.failure.as_deref(), Some(Failure { cause: Cause::Hung { .. }, .. }))
            && self.search.time_budget.is_some_and(is_limit)
        {
            return Stop::LongRun;
        }
        self.causes.push(run);
        Stop::Failure
    }

    fn may_continue(&self) -> Result<(), Stop> {
        match self.runner.deadline {
            _ if self.causes.len() >= CAUSES_MAX => Err(Stop::ManyCauses),
            Some(deadline) if Instant::now() >= deadline => Err(Stop::Time),
            _ => Ok(()),
        }
    }

    /// Makes runs until one fails, and returns its index.
    fn first_failure(&mut self, configs: &[SimConfig]) -> Result<Option<(usize, RunDigest)>, Stop> {
        if configs.is_empty() {
            return Ok(None);
        }
        self.may_continue()?;
        let before = self.passed.len() as u64;
        let keep = |config: &SimConfig, outcome| self.search.digest(before, config, outcome);
        let case = |n: u64| (n, configs[(n - before) as usize].clone());
        let mut made = self.runner.run_each(before..before + configs.len() as u64, &case, &keep);
        let is_complete = made.len() == configs.len();
        let failing = made.pop_if(|(_, digest)| digest.failure.is_some());
        self.passed.extend(made);
        let Some((number, digest)) = failing else { return if is_complete { Ok(None) } else { Err(Stop::Time) } };
        if !digest.failure.as_deref().is_some_and(Failure::is_reproducible) {
            return Err(self.give_up(digest));
        }
        if self.runner.deadline.is_none() {
            self.runner.deadline = Some(Instant::now() + FURTHER_TIME);
            let note = format!(
                "note: a crash state failed; the search finds its cause, looks for other causes for up to \
                 {FURTHER_TIME:?}, and replays each"
            );
            self.search.progress_interval.inspect(|_| eprintln!("{note}"));
        }
        Ok(Some(((number - before) as usize, digest)))
    }

    /// Returns the fewest losses that fail as `found` does, and their run at the earliest such point. Returns `None` at the
    /// `deadline`, because a state that is half shrunk could blame the wrong file.
    fn shrink(
        &self,
        survey: &Survey,
        (point, losses): (usize, Vec<Loss>),
        found: RunDigest,
        deadline: Option<Instant>,
    ) -> Option<Shrunk> {
        let signature = found.failure.as_deref().map(Failure::signature);
        let (mut runs_left, mut is_late) = (SHRINKING_RUNS, false);
        let failing = |point: usize, losses: &[Loss]| {
            is_late = deadline.is_some_and(|deadline| Instant::now() >= deadline);
            runs_left = runs_left.checked_sub(1).filter(|_| !is_late)?;
            let config = survey.config_of(point, survey.state(point, losses)?);
            let run = self.runner.run_one(&config, false, Padding::NONE);
            (run.failure.as_ref().map(Failure::signature) == signature).then(|| self.search.digest(0, &config, run))
        };
        let shrunk = Shrunk::of(survey, (point, losses), found, failing);
        (!is_late).then_some(shrunk)
    }
}

impl Shrunk {
    /// Shrinks the losses of the run `found`. `failing` returns the run of a state, if it fails in the same way.
    fn of(
        survey: &Survey,
        (point, losses): (usize, Vec<Loss>),
        found: RunDigest,
        mut failing: impl FnMut(usize, &[Loss]) -> Option<RunDigest>,
    ) -> Self {
        let (mut digest, mut losses) = (found, survey.with_later_names(point, losses));
        let mut fails = |some: &[Loss]| failing(point, some).map(|smaller| digest = smaller).is_some();
        // An earlier loss may only take the decisive one with it.
        let counts: Vec<usize> = (0..losses.len()).collect();
        losses.truncate(counts.partition_point(|count| !fails(&losses[..*count])));
        let losses = ddmin(losses, &mut fails);
        if losses.is_empty() {
            return Self { losses, interruption: Some(point), digest };
        }
        // The operation before the earliest point is the one that relies on the lost ones.
        let before = (0..point).rfind(|other| survey.state(*other, &losses).is_none());
        let (mut low, mut high, mut earliest) = (before.map_or(0, |before| before + 1), point, None);
        while low < high {
            let middle = low.midpoint(high);
            match failing(middle, &losses) {
                Some(earlier) => (high, earliest) = (middle, Some(earlier)),
                None => low = middle + 1,
            }
        }
        // No sync is missing if the loss only leads back to a point that fails.
        if let Some(digest) = before.filter(|before| before + 1 == high).and_then(|before| failing(before, &[])) {
            return Self { losses, interruption: before, digest };
        }
        // A point that fails anyway would not show this cause.
        let digest = earliest.filter(|_| failing(high, &[]).is_none()).unwrap_or(digest);
        Self { losses, interruption: None, digest }
    }
}
