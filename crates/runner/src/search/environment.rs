//! Parses the `TUMULT_…` environment variables.
//!
//! All variables are read through a `lookup` function, so that tests do not change the environment of the process. An
//! invalid value is an error that names the variable, the value and the fix: a search with settings other than the
//! requested ones would pass for the wrong reason.

use std::ffi::OsString;
use std::num::{IntErrorKind, NonZeroUsize};
use std::path::PathBuf;
use std::time::Duration;

use super::debug;
use super::exhaust::SearchKind;
use super::isolation::{Isolation, PATIENCE, PATIENCE_MIN};
use super::logs::TraceOutput;
use super::portfolio::Strategy;
use super::seeds::Shard;
use super::shard::shard;
use super::token::Token;
use tumult_base::{Bytes, Error, Kind, Seed, parse_duration, parse_size};
use tumult_kernel::disk::DiskModel;
use tumult_kernel::trace::{LogFilter, LogFilterInternals as _};

/// The runs that are repeated to check that they are deterministic.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Check {
    /// No run is repeated.
    Off,
    /// Reruns one seed in the same process, and only if that costs at most an eighth of the search. This is the default
    /// outside CI, where people wait for tests.
    Light,
    /// Reruns a few seeds, in the same process and in a new one. This is the default in CI.
    Sample,
    /// Reruns every seed, in the same process and in a new one.
    All,
}

/// The settings that the environment variables request.
#[derive(Clone, Debug, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "each is a variable of its own")]
pub(crate) struct Environment {
    pub(crate) seed: Option<Seed>,
    pub(crate) seeds: Option<u64>,
    pub(crate) replay: Option<Token>,
    pub(crate) jobs: Option<NonZeroUsize>,
    pub(crate) shard: Shard,
    /// Whether the user asked for a share of the seeds, which may be all of them.
    pub(crate) is_shared: bool,
    /// Whether warnings fail a test.
    pub(crate) is_strict: bool,
    /// Whether `repro` fails with the report of its first reproducing run.
    pub(crate) shows_reproduction: bool,
    pub(crate) check: Option<Check>,
    pub(crate) is_in_ci: bool,
    pub(crate) time_budget: Option<Duration>,
    pub(crate) out: Option<PathBuf>,
    /// Number of runs of an experiment that stay in its history.
    pub(crate) keep: usize,
    /// The package whose test runs, and its folder on this machine, which may not be the one that built the test.
    pub(crate) package: Option<(String, PathBuf)>,
    /// Folder of the pinned runs, if it is not beside the tests.
    pub(crate) regressions: Option<OsString>,
    pub(crate) isolation: Option<Isolation>,
    /// Real time that an isolated run may take.
    pub(crate) patience: Option<Duration>,
    /// The memory for the snapshots of a search.
    pub(crate) snapshots: Option<Bytes>,
    /// The strategy of the search; `None` leaves it to the test's declaration.
    pub(crate) strategy: Option<Strategy>,
    /// The search that replaces the seeds.
    pub(crate) kind: Option<SearchKind>,
    /// Whether that search ends at its first failure.
    pub(crate) fails_fast: bool,
    /// The machines and the requests to which that search is restricted.
    pub(crate) focus: Option<String>,
    /// Number of states at each crash point, if a search of these replaces the declared one.
    pub(crate) crash_states: Option<u32>,
    /// The model that overrides those of all disks.
    pub(crate) disk: Option<DiskModel>,
    pub(crate) realism: Option<tumult_kernel::Realism>,
    /// Time limit for explaining a failing case; zero disables it.
    pub(crate) explain: Option<Duration>,
    /// Time until a search prints its progress; zero disables that.
    pub(crate) progress: Option<Duration>,
    /// Selects the `tracing` events that are printed.
    pub(crate) log: Option<LogFilter>,
    /// Whether and where every event of the run is printed.
    pub(crate) trace: Option<TraceOutput>,
    /// The file to which the packets of the run are written.
    pub(crate) capture: Option<PathBuf>,
    /// The folder with the request of `cargo tumult debug`.
    pub(crate) debug: Option<PathBuf>,
}

pub(super) type Lookup<'a> = &'a dyn Fn(&str) -> Option<OsString>;

impl Environment {
    /// Returns the real time after which an isolated run counts as hung. A time budget shortens the default.
    pub(crate) fn run_time_limit(&self) -> Duration {
        self.patience.or(self.time_budget.map(|budget| budget.clamp(PATIENCE_MIN, PATIENCE))).unwrap_or(PATIENCE)
    }

    /// Reads the environment of this process.
    pub(crate) fn of_process() -> Result<Self, Error> {
        Self::from_lookup(&|name| std::env::var_os(name))
    }

    pub(crate) fn from_lookup(lookup: Lookup<'_>) -> Result<Self, Error> {
        check_variables_of_runs(lookup)?;
        // Ignoring this name would silently change the extent of a search.
        parse(lookup, "TUMULT_TIME_BUDGET", |_| {
            Err::<(), _>("it was removed; set `TUMULT_TIME` instead, or update `cargo tumult`".into())
        })?;
        let env = Self {
            seed: parse(lookup, "TUMULT_SEED", |v| {
                v.parse().map_err(|_| "expected a 64-bit number, for example `0x5eed1f3a`".into())
            })?,
            seeds: parse(lookup, "TUMULT_SEEDS", |v| at_least_one(v, "seed, for example `500`"))?,
            replay: match trimmed_value(lookup, "TUMULT_REPLAY")? {
                Some(token) => Some(token.parse()?),
                None => None,
            },
            jobs: parse(lookup, "TUMULT_JOBS", |v| {
                let n = at_least_one(v, "thread, for example `4`")?;
                NonZeroUsize::new(n as usize).ok_or_else(|| "expected a smaller number".into())
            })?,
            shard: shard(lookup)?.unwrap_or(Shard::WHOLE),
            is_shared: trimmed_value(lookup, "TUMULT_SHARD")?.is_some(),
            is_strict: parse(lookup, "TUMULT_STRICT", switch)?.unwrap_or(false),
            shows_reproduction: parse(lookup, "TUMULT_SHOW", switch)?.unwrap_or(false),
            check: parse(lookup, "TUMULT_CHECK", check)?,
            is_in_ci: in_ci(lookup),
            time_budget: parse(lookup, "TUMULT_TIME", duration)?,
            out: lookup("TUMULT_OUT").filter(|v| !v.is_empty()).map(PathBuf::from),
            keep: parse(lookup, "TUMULT_KEEP", |v| at_least_one(v, "run to keep, for example `100`"))?
                .map_or(KEPT, |n| usize::try_from(n).unwrap_or(usize::MAX)),
            // Cargo and nextest set these for the tests that they run.
            package: trimmed_value(lookup, "CARGO_PKG_NAME")?.zip(lookup("CARGO_MANIFEST_DIR").map(PathBuf::from)),
            regressions: lookup("TUMULT_REGRESSIONS").filter(|v| !v.is_empty()),
            isolation: parse(lookup, "TUMULT_ISOLATION", isolation)?,
            patience: parse(lookup, "TUMULT_PATIENCE", duration)?,
            snapshots: parse(lookup, "TUMULT_SNAPSHOTS", snapshots)?,
            strategy: parse(lookup, "TUMULT_SEARCH", |value| match Strategy::named(value) {
                None if SearchKind::named(value).is_none() => {
                    Err("expected `auto`, `rates`, `guided`, `portfolio`, `requests`, `races` or `seeds`".into())
                }
                strategy => Ok(strategy),
            })?
            .flatten(),
            kind: parse(lookup, "TUMULT_SEARCH", |value| Ok(SearchKind::named(value)))?.flatten(),
            fails_fast: parse(lookup, "TUMULT_FAIL_FAST", switch)?.unwrap_or(false),
            focus: trimmed_value(lookup, "TUMULT_FOCUS")?,
            crash_states: parse(lookup, "TUMULT_CRASH_STATES", crash_states)?,
            realism: parse(lookup, "TUMULT_REALISM", |v| {
                v.parse().map_err(|_| "expected `typical` or `adversarial`".into())
            })?,
            disk: parse(lookup, "TUMULT_DISK", |v| v.parse().map_err(|_| "expected `ext4` or `posix`".into()))?,
            explain: parse(lookup, "TUMULT_EXPLAIN", duration_or_off)?,
            progress: parse(lookup, "TUMULT_PROGRESS", duration_or_off)?,
            log: parse(lookup, "TUMULT_LOG", LogFilter::read)?
                // Other loggers accept more in this variable, so an error is none of the user's.
                .or_else(|| parse(lookup, "RUST_LOG", LogFilter::read).ok().flatten()),
            trace: parse(lookup, "TUMULT_TRACE", trace)?.flatten(),
            capture: lookup("TUMULT_PCAP").filter(|v| !v.is_empty()).map(PathBuf::from),
            debug: lookup(debug::FOLDER).filter(|v| !v.is_empty()).map(PathBuf::from),
        };
        if env.seed.is_some() && env.replay.is_some() {
            let message = "read the environment: TUMULT_SEED and TUMULT_REPLAY both select a run; set only one";
            return Err(Error::new(Kind::Environment, message));
        }
        Ok(env)
    }
}

/// Default number of runs of an experiment that are kept. A journal has about ten thousand bytes.
const KEPT: usize = 100;

/// Set for worker processes, which run seeds for this process; the value names their parent.
#[cfg(unix)]
pub(super) const CHILD: &str = "TUMULT_CHILD";

fn in_ci(lookup: Lookup<'_>) -> bool {
    lookup("CI").is_some_and(|v| !v.is_empty() && v != "false" && v != "0")
}

/// Returns the trimmed value if the variable is set and not empty.
pub(super) fn trimmed_value(lookup: Lookup<'_>, name: &str) -> Result<Option<String>, Error> {
    match lookup(name).map(OsString::into_string) {
        Some(Ok(value)) if !value.trim().is_empty() => Ok(Some(value.trim().to_owned())),
        Some(Err(value)) => Err(invalid_value(name, &value.to_string_lossy(), "expected UTF-8 text")),
        _ => Ok(None),
    }
}

pub(super) fn parse<T>(
    lookup: Lookup<'_>,
    name: &str,
    parse: impl Fn(&str) -> Result<T, String>,
) -> Result<Option<T>, Error> {
    let Some(value) = trimmed_value(lookup, name)? else { return Ok(None) };
    parse(&value).map(Some).map_err(|fix| invalid_value(name, &value, &fix))
}

pub(super) fn invalid_value(name: &str, value: &str, fix: &str) -> Error {
    Error::new(Kind::Environment, format!("read the variable {name}=`{value}`: {fix}"))
}

pub(super) fn at_least_one(value: &str, fix: &str) -> Result<u64, String> {
    match value.replace('_', "").parse::<u64>() {
        Ok(n) if n > 0 => Ok(n),
        Err(e) if *e.kind() == IntErrorKind::PosOverflow => Err(format!("expected at most {}", u64::MAX)),
        _ => Err(format!("expected at least 1 {fix}")),
    }
}

pub(super) fn crash_states(value: &str) -> Result<u32, String> {
    let states = at_least_one(value, "state, for example `16`")?;
    u32::try_from(states).map_err(|_| "expected a smaller number".into())
}

fn check(value: &str) -> Result<Check, String> {
    match value {
        "off" => Ok(Check::Off),
        "sample" => Ok(Check::Sample),
        "all" => Ok(Check::All),
        _ => Err("expected `all`, `sample` or `off`".into()),
    }
}

fn switch(value: &str) -> Result<bool, String> {
    match value {
        "1" | "0" => Ok(value == "1"),
        _ => Err("expected `1` or `0`".into()),
    }
}

fn isolation(value: &str) -> Result<Isolation, String> {
    match value {
        "process" => Ok(Isolation::Process),
        "none" => Ok(Isolation::None),
        _ => Err("expected `process` or `none`".into()),
    }
}

/// Parses the memory for snapshots; `off` is none.
fn snapshots(value: &str) -> Result<Bytes, String> {
    match value {
        "off" => Ok(Bytes(0)),
        _ => parse_size(value).map_err(|_| "expected a size with a unit, for example `8GiB`, or `off`".into()),
    }
}

/// Parses the destination of a trace; `0` is none.
fn trace(value: &str) -> Result<Option<TraceOutput>, String> {
    match value {
        "1" => Ok(Some(TraceOutput::ToStandardError)),
        "0" => Ok(None),
        "hash" => Ok(Some(TraceOutput::Hashes)),
        _ if value.contains(std::path::is_separator) => Ok(Some(TraceOutput::ToFile(value.into()))),
        _ => Err("expected `1`, `0` or the path of a file, such as `./trace.txt`; or `hash`".into()),
    }
}

/// Parses a duration; `off` is zero.
fn duration_or_off(value: &str) -> Result<Duration, String> {
    match value {
        "off" => Ok(Duration::ZERO),
        _ => duration(value).map_err(|_| "expected a duration with a unit, for example `60s`, or `off`".into()),
    }
}

pub(super) fn duration(value: &str) -> Result<Duration, String> {
    let duration = parse_duration(value).ok().filter(|duration| !duration.is_zero());
    duration.ok_or_else(|| "expected a duration with a unit: `500ms`, `60s`, `5m` or `1h`".to_owned())
}

/// Checks the variables that a run reads itself, where a mistake would look like a failure of the test.
fn check_variables_of_runs(lookup: Lookup<'_>) -> Result<(), Error> {
    parse(lookup, "TUMULT_HANDOVER", |value| {
        ["switch", "futex"].contains(&value).then_some(()).ok_or_else(|| "expected `switch` or `futex`".into())
    })?;
    parse(lookup, "TUMULT_TRAPS", |value| {
        ["on", "off"].contains(&value).then_some(()).ok_or_else(|| "expected `on` or `off`".into())
    })?;
    // Other builds have no watchdog.
    #[cfg(answers_libc)]
    parse(lookup, "TUMULT_WATCHDOG", tumult_runtime::runtime::busy_thread::parse_limits)?;
    Ok(())
}

/// Checks all variables of this process.
///
/// # Errors
/// Names the first invalid variable and the fix.
pub fn check_environment() -> Result<(), Error> {
    Environment::of_process().map(drop)
}

#[cfg(test)]
mod tests {
    use super::*;
    use tumult_kernel::task::Schedule;

    fn read(vars: &[(&str, &str)]) -> Result<Environment, Error> {
        Environment::from_lookup(&|name| vars.iter().find(|v| v.0 == name).map(|v| v.1.into()))
    }

    fn message(vars: &[(&str, &str)]) -> String {
        read(vars).unwrap_err().to_string()
    }

    #[test]
    fn unset_variables_have_defaults() {
        let env = read(&[]).unwrap();
        assert_eq!((env.seed, env.seeds, env.shard, env.check), (None, None, Shard::WHOLE, None));
        assert_eq!(read(&[("TUMULT_SEEDS", ""), ("TUMULT_SHARD", " ")]).unwrap(), env);
        assert!(read(&[("CI", "true")]).unwrap().is_in_ci);
        assert!(!read(&[("CI", "false")]).unwrap().is_in_ci);
    }

    #[test]
    fn every_variable_is_parsed() {
        let token = Token::new("a::b", Seed(1), Schedule::Fifo);
        let env = read(&[
            ("TUMULT_SEEDS", "10_000"),
            ("TUMULT_REPLAY", &token.to_string()),
            ("TUMULT_JOBS", "3"),
            ("TUMULT_SHARD", "2/4"),
            ("TUMULT_CHECK", "all"),
            ("TUMULT_TIME", "5m"),
            ("TUMULT_OUT", "/tmp/out"),
            ("TUMULT_KEEP", "7"),
            ("TUMULT_REGRESSIONS", "/tmp/pinned"),
            ("TUMULT_ISOLATION", "process"),
            ("TUMULT_PATIENCE", "9s"),
            ("TUMULT_EXPLAIN", "off"),
            ("TUMULT_SEARCH", "portfolio"),
            ("TUMULT_LOG", "info,raft=debug"),
            ("TUMULT_TRACE", "1"),
            ("TUMULT_WATCHDOG", "500ms, 2min"),
            ("CI", "1"),
        ])
        .unwrap();
        assert_eq!((env.seeds, env.jobs.map(NonZeroUsize::get)), (Some(10_000), Some(3)));
        assert_eq!((env.shard, env.check), (Shard { index: 2, count: 4 }, Some(Check::All)));
        assert_eq!((env.time_budget, env.out), (Some(Duration::from_secs(300)), Some("/tmp/out".into())));
        assert_eq!((env.keep, read(&[]).unwrap().keep), (7, 100));
        assert_eq!(
            (env.replay, env.explain, env.strategy),
            (Some(token), Some(Duration::ZERO), Some(Strategy::Portfolio))
        );
        assert_eq!(read(&[("TUMULT_EXPLAIN", "2m")]).unwrap().explain, Some(Duration::from_secs(120)));
        assert_eq!(env.log, Some("info,raft=debug".parse().unwrap()));
        assert_eq!(env.trace, Some(TraceOutput::ToStandardError));
        let to_file = read(&[("TUMULT_TRACE", "./trace.txt")]).unwrap();
        assert_eq!(to_file.trace, Some(TraceOutput::ToFile("./trace.txt".into())));
        assert_eq!(env.regressions, Some("/tmp/pinned".into()));
        assert_eq!((env.isolation, env.patience), (Some(Isolation::Process), Some(Duration::from_secs(9))));
        assert_eq!(read(&[("TUMULT_SEED", "0x5eed")]).unwrap().seed, Some(Seed(0x5eed)));
        for (text, ms) in [("500ms", 500), ("1.5min", 90_000), ("1h", 3_600_000)] {
            let env = read(&[("TUMULT_TIME", text)]).unwrap();
            assert_eq!(env.time_budget, Some(Duration::from_millis(ms)));
        }
    }

    #[test]
    fn invalid_value_error_names_the_variable_and_the_fix() {
        for (name, value, fix) in [
            ("TUMULT_SEED", "five", "expected a 64-bit number, for example `0x5eed1f3a`"),
            ("TUMULT_SEEDS", "many", "expected at least 1 seed, for example `500`"),
            ("TUMULT_SEEDS", "0", "at least 1"),
            ("TUMULT_SEEDS", "-3", "at least 1"),
            ("TUMULT_SEEDS", "99999999999999999999", "expected at most 18446744073709551615"),
            ("TUMULT_JOBS", "all", "expected at least 1 thread, for example `4`"),
            ("TUMULT_JOBS", "0", "at least 1"),
            ("TUMULT_CHECK", "some", "expected `all`, `sample` or `off`"),
            ("TUMULT_ISOLATION", "some", "expected `process` or `none`"),
            ("TUMULT_CRASH_STATES", "0", "expected at least 1 state"),
            ("TUMULT_REALISM", "high", "expected `typical` or `adversarial`"),
            ("TUMULT_DISK", "xfs", "expected `ext4` or `posix`"),
            ("TUMULT_PATIENCE", "9", "expected a duration with a unit"),
            (
                "TUMULT_SEARCH",
                "random",
                "expected `auto`, `rates`, `guided`, `portfolio`, `requests`, `races` or `seeds`",
            ),
            (
                "TUMULT_LOG",
                "info,a=loud",
                "invalid directive `a=loud`: expected the level off, error, warn, info, debug or",
            ),
            ("TUMULT_TRACE", "all", "expected `1`, `0` or the path of a file"),
            ("TUMULT_EXPLAIN", "on", "expected a duration with a unit, for example `60s`, or `off`"),
            ("TUMULT_TIME", "60", "expected a duration with a unit: `500ms`, `60s`, `5m` or `1h`"),
            ("TUMULT_TIME", "0s", "with a unit: `500ms`"),
            ("TUMULT_TIME", "1x", "with a unit: `500ms`"),
            #[cfg(answers_libc)]
            ("TUMULT_WATCHDOG", "5s,soon", "expected two durations"),
            ("TUMULT_STRICT", "off", "expected `1` or `0`"),
            ("TUMULT_STRICT", "on", "expected `1` or `0`"),
            ("TUMULT_TIME_BUDGET", "1s", "set `TUMULT_TIME` instead"),
            ("TUMULT_TRAPS", "no", "expected `on` or `off`"),
            ("TUMULT_HANDOVER", "pipe", "expected `switch` or `futex`"),
            ("TUMULT_TIME", "s", "with a unit: `500ms`"),
            ("TUMULT_TIME", "99999999999999999999h", "with a unit: `500ms`"),
        ] {
            let error = read(&[(name, value)]).unwrap_err();
            assert!(error.is_environment());
            let message = error.to_string();
            assert!(message.starts_with(&format!("failed to read the variable {name}=`{value}`: ")), "{message}");
            assert!(message.contains(fix), "{message}");
        }
        assert!(message(&[("TUMULT_REPLAY", "tm2:AA")]).contains("format 2"));
        let token = Token::new("a::b", Seed(1), Schedule::Fifo).to_string();
        assert!(message(&[("TUMULT_REPLAY", &token), ("TUMULT_SEED", "1")]).contains("set only one"));
    }

    #[cfg(unix)]
    #[test]
    fn non_utf8_value_is_rejected() {
        use std::os::unix::ffi::OsStringExt as _;
        let lookup = |name: &str| (name == "TUMULT_SEEDS").then(|| OsString::from_vec(vec![b'1', 0xff]));
        let message = Environment::from_lookup(&lookup).unwrap_err().to_string();
        assert!(message.contains("TUMULT_SEEDS") && message.contains("UTF-8"), "{message}");
    }

    #[test]
    fn time_budget_shortens_only_the_default_limit_of_a_run() {
        let limit = |time: &'static str| read(&[("TUMULT_TIME", time)]).unwrap().run_time_limit();
        assert_eq!(["1ms", "50s", "1h"].map(limit), [PATIENCE_MIN, Duration::from_secs(50), PATIENCE]);
        let chosen = read(&[("TUMULT_TIME", "1s"), ("TUMULT_PATIENCE", "5m")]).unwrap();
        assert_eq!(chosen.run_time_limit(), Duration::from_secs(300));
    }
}
