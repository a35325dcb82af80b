//! [`Search`]: the public builder that configures and runs a search.

use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use super::artifacts;
use super::confirm::Replays;
use super::environment::{Check, Environment};
use super::exhaust::Bounds;
use super::findings::Known;
use super::found::Found;
use super::isolation::{Isolation, PATIENCE};
use super::logs::Logs;
use super::mode::Symptoms;
use super::pins::{self, Regressions};
use super::portfolio::Strategy;
use super::seeds::{Cases, Shard};
use super::subject::{Subject, TestDecl};
use super::ticker::{self, SearchState};
use super::token::{FileHashes, Token};
use super::{snapshots, worker};
use tumult_base::{Bytes, Error, Seed};
use tumult_kernel::task::Schedule;
use tumult_kernel::trace::{LogFilter, TraceHash};
use tumult_scenario::sim::{Sim, SimConfig};

/// Number of seeds that a test tries by default.
const SEEDS: u64 = 100;

/// Default time limit for shrinking and explaining the first failing case of a test.
const EXPLAIN: Duration = Duration::from_secs(20);

/// The longest limit of real time: 100 years. A longer one would overflow when it is added to the current time.
const LONGEST: Duration = Duration::from_hours(100 * 365 * 24);

/// A search over many seeds, as `#[tumult_sim::test]` runs it. Use it in tools, and in tests that expect a failure.
///
/// The search ignores the `TUMULT_…` environment variables; only the settings made here apply.
///
/// ```
/// use tumult_sim::{Sim, process, search::Search};
///
/// let found = Search::new("one in eight is zero").seeds(200).run(|sim: &mut Sim| {
///     let process = sim.client("dice", || async { process::random_below(8) });
///     assert_ne!(sim.run().output::<u64>(process), Some(&0));
/// });
/// let seed = found.seed().expect("no zero in 200 dice");
/// assert!(found.report().unwrap().contains(&seed.to_string()));
/// ```
#[derive(Clone, Debug)]
#[expect(clippy::struct_excessive_bools, reason = "independent settings")]
pub struct Search {
    pub(super) subject: Subject,
    pub(super) cases: Cases,
    pub(super) jobs: usize,
    pub(super) check: Check,
    pub(super) time_budget: Option<Duration>,
    pub(super) config: SimConfig,
    /// Whether the standard test harness knows the test, so that a new process can run it.
    pub(super) in_harness: bool,
    pub(super) is_in_ci: bool,
    /// Warnings about the token that is replayed.
    pub(super) warnings: Vec<String>,
    pub(super) replays: bool,
    /// Whether a report has explained the run of that token.
    pub(super) was_explained: bool,
    /// Trace hash of the run from which the token was made.
    pub(super) expected: Option<TraceHash>,
    /// The architecture of the token, if it is another one.
    pub(super) other_architecture: Option<super::token::OtherArchitecture>,
    /// The executables and libraries of that run.
    pub(super) expected_files: FileHashes,
    pub(super) isolation: Isolation,
    pub(super) patience: Duration,
    /// Whether a run that has begun gets all of this patience, even after the time budget.
    pub(super) finishes_runs: bool,
    /// The memory for snapshots.
    pub(super) snapshots: Bytes,
    /// The time for which a search of requests continues after a failure, unless it has a time budget. `None` ends it at once.
    pub(super) after_failure: Option<Duration>,
    /// The value of `TUMULT_FOCUS`, which replaces the focus of the test.
    pub(super) focus: Option<String>,
    /// Time limit for shrinking and explaining a failing case; `None` disables both.
    pub(super) explains: Option<Duration>,
    /// The same limit for the replay of a token, whose run was shrunk before.
    pub(super) explains_replays: Option<Duration>,
    /// The runs that confirm a failure.
    pub(super) confirms: Replays,
    pub(super) strategy: Strategy,
    /// The bounds of an exhaustive search.
    pub(super) bounds: Bounds,
    /// Set if a search of crash points lists all causes.
    #[cfg(feature = "command")]
    pub(super) causes: Option<super::CauseOptions>,
    /// Pinned runs, replayed before any seed; each with its file and line.
    pub(super) pinned: Vec<(String, Token)>,
    /// The failures with which a run passes.
    pub(super) symptoms: Option<Symptoms>,
    /// The symptoms of the failure mode to which the search belongs.
    pub(super) bug: Option<Symptoms>,
    /// The state of that failure mode.
    pub(super) bug_state: Option<super::State>,
    /// The findings for which the search `auto` does not fail.
    pub(super) known: Known,
    /// File and line of the token that is replayed, if it is a pinned one.
    pub(super) pinned_at: Option<String>,
    /// Folder for the report page of a failing case.
    pub(super) folder: Option<PathBuf>,
    pub(super) logs: Logs,
    /// Time until the search prints its `state`; `None` if it never does.
    pub(super) progress_interval: Option<Duration>,
    pub(super) state: Arc<SearchState>,
    /// The folder with the request of `cargo tumult debug`, which replaces the search.
    pub(super) debugs: Option<PathBuf>,
}

impl Search {
    /// Creates a search with 100 seeds, derived from `name`, that uses all cores.
    pub fn new(name: &str) -> Self {
        Self::of(Subject::free(name))
    }

    fn of(subject: Subject) -> Self {
        Self {
            cases: Cases::Numbered { test: subject.seed_name().to_owned(), total: SEEDS, shard: Shard::WHOLE },
            subject,
            jobs: std::thread::available_parallelism().map_or(1, NonZeroUsize::get),
            check: Check::Light,
            time_budget: None,
            config: SimConfig::default(),
            in_harness: false,
            is_in_ci: false,
            warnings: vec![],
            replays: false,
            was_explained: false,
            expected: None,
            other_architecture: None,
            expected_files: FileHashes::default(),
            isolation: Isolation::Auto,
            patience: PATIENCE,
            finishes_runs: false,
            snapshots: snapshots::BUDGET,
            focus: None,
            after_failure: Some(Duration::from_secs(60)),
            explains: None,
            confirms: Replays::Three,
            strategy: Strategy::Seeds,
            bounds: Bounds::default(),
            #[cfg(feature = "command")]
            causes: None,
            pinned: vec![],
            symptoms: None,
            bug: None,
            bug_state: None,
            known: Known::default(),
            pinned_at: None,
            explains_replays: None,
            folder: None,
            logs: Logs::default(),
            progress_interval: None,
            state: Arc::default(),
            debugs: None,
        }
    }

    /// Creates the search for a test of the harness, configured by its declaration and the environment.
    pub(crate) fn for_test(subject: Subject, decl: &TestDecl, env: &Environment) -> Result<Self, Error> {
        let mut search = Self::of(subject);
        (search.in_harness, search.is_in_ci) = (true, env.is_in_ci);
        search.folder = Some(artifacts::folder(&search.subject, env.out.as_deref()));
        search.jobs = env.jobs.map_or(search.jobs, NonZeroUsize::get);
        let usual_check = if env.is_in_ci { Check::Sample } else { Check::Light };
        search.check = env.check.unwrap_or(if decl.checked { Check::All } else { usual_check });
        search.time_budget = env.time_budget;
        (search.config.search.disk, search.config.search.realism) = (env.disk, env.realism);
        search.isolation = env.isolation.unwrap_or(if decl.isolated { Isolation::Process } else { Isolation::Auto });
        (search.patience, search.finishes_runs) = (env.run_time_limit(), env.patience.is_some());
        search.snapshots = env.snapshots.unwrap_or(snapshots::BUDGET);
        search.focus.clone_from(&env.focus);
        if env.fails_fast {
            search = search.fail_fast();
        }
        let bounds = Bounds::requested(decl, env)?;
        // A search of requests knows the cause of each of its failures.
        search = search.explain(env.explain.unwrap_or(if bounds.kind.is_some() { Duration::ZERO } else { EXPLAIN }));
        if search.explains.is_none() && search.check != Check::All {
            search.confirms = Replays::One;
        }
        search.strategy = match env.strategy.or(decl.search.and_then(Strategy::named)) {
            Some(Strategy::Portfolio) if env.seed.is_some() => Strategy::Seeds,
            Some(Strategy::Guided) if env.seed.is_some() => Strategy::Rates,
            chosen => chosen.unwrap_or(Strategy::Seeds),
        };
        // In a shared process, the edges that initialise a static would belong to the run that happens to come first.
        if search.subject.is_instrumented() && search.strategy.learns() && search.isolation == Isolation::Auto {
            search.isolation = Isolation::Process;
        }
        search.progress_interval = Some(env.progress.unwrap_or(ticker::INTERVAL)).filter(|it| !it.is_zero());
        search.logs.traces.clone_from(&env.trace);
        search.logs.capture.clone_from(&env.capture);
        search.debugs = env.debug.clone().filter(|_| env.replay.is_some());
        if let Some(filter) = &env.log {
            search = search.log(filter.clone());
        } else if search.subject.is_standalone {
            // Executables have no `tracing` events, and listening for them can change the run, which then takes five more.
            search.logs.filter = "off".parse()?;
        }
        search.explains_replays = env.explain.filter(|budget| !budget.is_zero());
        // A test of requests has no faults of its own, so its single run would pass without having tried anything.
        if env.seed.is_none() || bounds.kind.is_some() {
            search.bounds = bounds;
        }
        if let Some(schedule) = decl.schedule {
            search.config.schedule = schedule.parse()?;
        }
        let total = env.seeds.or(decl.seeds).unwrap_or(SEEDS);
        search.cases = Cases::Numbered { test: search.subject.seed_name().to_owned(), total, shard: env.shard };
        if let Some(seed) = env.seed {
            search = search.seed(seed);
        }
        if bounds.is_auto() && !worker::is_worker() {
            search.known = Known::in_force(&pins::folder(&search.subject, env), &search.subject)?;
        }
        match &env.replay {
            Some(token) => search.replayed(token.clone()),
            None if env.seed.is_some() || worker::is_worker() => Ok(search),
            None => {
                let folder = pins::folder(&search.subject, env);
                for test in search.subject.repeats.iter().chain([&search.subject.id]) {
                    search.pinned.extend(Regressions::read(&folder, test)?.with_locations());
                }
                Ok(search)
            }
        }
    }

    /// Sets the number of seeds to try.
    ///
    /// # Panics
    /// Panics if `seeds` is 0.
    #[track_caller]
    pub fn seeds(mut self, seeds: u64) -> Self {
        assert!(seeds > 0, "the number of seeds must not be 0");
        self.cases = Cases::Numbered { test: self.subject.seed_name().to_owned(), total: seeds, shard: Shard::WHOLE };
        self
    }

    /// Runs only this seed.
    pub fn seed(mut self, seed: impl Into<Seed>) -> Self {
        self.cases = Cases::Given(vec![seed.into()]);
        self
    }

    /// Sets the number of runs that execute in parallel.
    ///
    /// # Panics
    /// Panics if `jobs` is 0.
    #[track_caller]
    pub fn jobs(mut self, jobs: usize) -> Self {
        assert!(jobs > 0, "the number of jobs must not be 0");
        self.jobs = jobs;
        self
    }

    /// Sets the order in which ready tasks run.
    pub fn schedule(mut self, schedule: Schedule) -> Self {
        self.config.schedule = schedule;
        self
    }

    /// Sets how many runs are repeated to check determinism. Only tests declared with tumult's attributes are repeated
    /// in a new process.
    pub fn check(mut self, check: Check) -> Self {
        self.check = check;
        self
    }

    /// Sets whether each run has its own process. By default, only runs with unmodified programs do.
    ///
    /// Each of these processes starts the program again and executes it up to this search. So call `run` in the test
    /// function or in `main`, on its thread, and make sure that the code before it does the same each time.
    pub fn isolation(mut self, isolation: Isolation) -> Self {
        self.isolation = isolation;
        self
    }

    /// Sets the real time that a run in its own process may take before it counts as hung. Default: two minutes.
    ///
    /// # Panics
    /// Panics if `patience` is 0.
    #[track_caller]
    pub fn patience(mut self, patience: Duration) -> Self {
        assert!(!patience.is_zero(), "`patience`, the real-time limit of a run, must not be 0");
        self.patience = patience.clamp(Duration::from_millis(1), LONGEST);
        self
    }

    /// Sets the memory for the snapshots from which runs with executables resume. Default: 4 GiB. With 0, each run
    /// starts from scratch. The runs are the same either way.
    pub fn snapshots(mut self, budget: Bytes) -> Self {
        self.snapshots = budget;
        self
    }

    /// Sets whether the search varies how each case is run (a portfolio) instead of running each seed as it is.
    ///
    /// In a portfolio, most cases inject faults more often than their profile says, some choose latencies from the ends
    /// of their range, some schedule tasks by PCT, and some [continue](Self::guided) an earlier case. All random values
    /// stay within the profiles. A failing case of a portfolio needs its token to replay; its seed alone produces a
    /// different run.
    pub fn portfolio(mut self, on: bool) -> Self {
        self.strategy = if on { Strategy::Portfolio } else { Strategy::Seeds };
        self
    }

    /// Lets each seed select how frequent random faults are: up to 16 times as frequent as their profile says, within
    /// its budget. This part of the [portfolio](Self::portfolio) is the default of `#[tumult_sim::test]`.
    ///
    /// If executables become [ready](Sim::ready_on_port) before the clients start, every 64 seeds share 4 startups.
    pub fn varied_rates(mut self) -> Self {
        self.strategy = Strategy::Rates;
        self
    }

    /// Lets every second case continue an earlier one; the others have [varied rates](Self::varied_rates). This finds
    /// bugs that need several rare steps in order.
    ///
    /// A continuation replays a run up to a feature that few runs have reached: a mark such as `sometimes!`, a value of
    /// a state that [`Sim::show`] can print, a sequence of events, or an edge of instrumented code. From there it
    /// chooses new faults and makes new random decisions. It needs its token to replay; its seed alone produces a
    /// different run.
    pub fn guided(mut self) -> Self {
        self.strategy = Strategy::Guided;
        self
    }

    /// Shrinks and explains the first failing case, for at most `budget` of real time.
    ///
    /// The report then states which faults, processes and operations the failure needs, at which event it became
    /// inevitable, and what else fails. Tests declared with tumult's attributes do this for 20 s unless
    /// `TUMULT_EXPLAIN` says otherwise; a search in code does it only if this method is called.
    ///
    /// A run starts only if it can be expected to end in time. Up to seven additional runs record and confirm the
    /// failure.
    pub fn explain(mut self, budget: Duration) -> Self {
        self.explains = (!budget.is_zero()).then_some(budget.min(LONGEST));
        self
    }

    /// Writes the HTML report of a failing case below `folder`; see [`Found::page`]. Tests declared with tumult's
    /// attributes always write it.
    pub fn out(mut self, folder: impl AsRef<Path>) -> Self {
        self.folder = Some(artifacts::folder(&self.subject, Some(folder.as_ref())));
        self
    }

    /// Prints the `tracing` events of the code under test that match `filter` to standard error, after the run has
    /// ended.
    ///
    /// A search over one seed or token prints that run; a search over many seeds prints the failing run that it
    /// reports. Each line has the virtual time, the seed and the process. Reports always contain these events: those
    /// that match this filter or, without one, those from level `info` up.
    pub fn log(mut self, filter: LogFilter) -> Self {
        self.logs = Logs { filter, prints: true, ..self.logs };
        self
    }

    /// Lets runs pass that end with these symptoms.
    pub(crate) fn expecting(self, symptoms: Option<Symptoms>) -> Self {
        Self { symptoms, ..self }
    }

    /// Makes only the run of this seed, for a comparison. It writes and prints nothing.
    pub(crate) fn only_comparing(self, seed: Seed) -> Self {
        let silent =
            Self { folder: None, logs: Logs::default(), bounds: Bounds::default(), progress_interval: None, ..self };
        Self { pinned: vec![], ..silent }.seed(seed).check(Check::Off).explain(Duration::ZERO)
    }

    /// Stops starting new seeds once `time` has elapsed in real time.
    pub fn time(mut self, time: Duration) -> Self {
        self.time_budget = Some(time.min(LONGEST));
        self
    }

    /// Runs only the run that `token` identifies.
    ///
    /// # Errors
    /// Returns an error if the token is damaged, has a different format, or belongs to a test other than this search's
    /// name.
    pub fn replay(self, token: &str) -> Result<Self, Error> {
        self.replayed(token.parse()?)
    }

    pub(super) fn replayed(mut self, token: Token) -> Result<Self, Error> {
        let token = token.for_test(&self.subject.id)?;
        self.warnings = token.warnings();
        self.config = token.settings(&self.config)?;
        self.expected = token.trace;
        self.other_architecture = token.other_architecture();
        self.expected_files = token.files;
        self.bounds = Bounds::default();
        self.strategy = Strategy::Seeds;
        self.replays = true;
        self.was_explained = !token.is_unexplained;
        Ok(self.seed(token.seed))
    }

    /// Runs the search with `test` as the function under test.
    ///
    /// # Panics
    /// Panics if no thread can be started for a run.
    #[track_caller]
    pub fn run(&self, test: impl Fn(&mut Sim) + Sync) -> Found {
        // Copies of a search can run at the same time.
        Self { state: std::sync::Arc::default(), ..self.clone() }.search_for_failure(&test)
    }
}
