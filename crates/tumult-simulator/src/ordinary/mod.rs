//! Runs one ordinary test, or one program, with many seeds, and judges it.
//!
//! `request` is the input, which `cargo_config` and `tools` complete. `simulation` makes a run with its `variations`,
//! `nested` recognizes the tests that are simulations themselves, and `native` runs a test without the simulation. `crash`
//! searches the crash points of a program instead of its seeds.
//!
//! *Must never* pass a test that fails or hangs in only some of its seeds, or in whose run the simulator has failed.

mod cargo_config;
mod crash;
mod native;
mod nested;
mod request;
mod simulation;
mod tools;
mod variations;

use std::io::Write as _;
use std::panic::AssertUnwindSafe;
use std::path::Path;
use std::time::Duration;

use tumult_runner::search::census::{Census, Ending, Finding, Settings, Verdict, headline};
use tumult_runner::search::why_not_started;
use tumult_runner::text::visible;
use tumult_sim::search::{Found, Summary};
use tumult_sim::{Cause, Failure, Sim};

use crate::Ended;
use native::Native;
use request::Request;
use tumult_runtime::runtime::FailureInternals as _;

/// The default limits of a native run: if it decides whether a test passes, and if it only says more about a failure.
const NATIVE_LIMIT: Duration = Duration::from_secs(300);
const COMPARISON_LIMIT: Duration = Duration::from_secs(30);

/// Maximum number of missing paths that a report names.
const PATHS_MAX: usize = 3;

/// A verdict with its report.
struct Judged {
    finding: Finding,
    reason: String,
    report: Option<String>,
    /// The result of the search, with the token of the reported run.
    found: Option<Found>,
}

/// Runs the test of a request. The report of a failure goes to standard error.
///
/// # Errors
/// Returns the message for an invalid request, and for a test that could not start.
pub(crate) fn run(request: &str) -> Result<Ended, String> {
    tumult_interpose::simulate_only_executables();
    let request = Request::parse(request)?;
    let machine = simulation::machine(&request)?;
    if let Some(search) = &request.crash {
        return crash::search(search, &request, &machine.ordinary).map(|it| it.map_or(Ended::Incomplete, Ended::from));
    }
    let test = |sim: &mut Sim| simulation::run(sim, &request, &machine);
    let settings = Settings {
        vary: &|seed| variations::draw(seed, &request),
        is_final: &|census| {
            census.failures().find_map(why_not_started).is_some() || request.may_instrument && computes_too_long(census)
        },
        shows_output: request.shows_output,
    };
    // The library reports invalid pinned runs by a panic.
    let take = || Census::take(request.declaration(), &test, settings);
    let mut census = std::panic::catch_unwind(AssertUnwindSafe(take)).map_err(|_| "the test could not start")?;
    if let Some(message) = census.failures().find_map(why_not_started) {
        return Err(message.to_owned());
    }
    if nested::is_simulation(&census, &request) {
        return run_as_usual(census, &request).map(Ended::from);
    }
    if request.may_instrument && !request.is_group() && computes_too_long(&census) {
        census.discard();
        return Ok(Ended::NeedsInstrumentation);
    }
    if let Some(variable) = census.other_search() {
        return Err(crate::other_search(variable, if request.is_test { "an ordinary test" } else { "`exec`" }));
    }
    let has_seeds = !census.is_repetition();
    let mut judged = match census.tally().finding() {
        _ if !has_seeds => examine(&mut census, Finding::Repeated),
        Some(finding @ (Finding::Broken | Finding::Slow)) => examine(&mut census, finding),
        _ if request.is_group() => judge_group(&mut census, &request)?,
        // Seeds that have passed can still turn out not to be deterministic.
        Some(_) => examine(&mut census, Finding::Flaky),
        None => judge_by_native_run(&mut census, &request)?,
    };
    // Each further run up to the time limit takes seconds.
    let hangs = census.failures().any(|it| matches!(it.cause, Cause::TimeLimit { .. }));
    let may_differ = judged.finding == Finding::Differs || judged.finding == Finding::Failing && !request.runs_natively;
    if may_differ && request.is_test && census.tally().overran == 0 {
        let missing = if hangs { String::new() } else { missing_parts(&census, &machine) };
        // The test may expect that its computation takes time.
        if missing.is_empty() && request.may_instrument && judged.finding == Finding::Differs {
            census.discard();
            return Ok(Ended::NeedsInstrumentation);
        }
        judged.report.get_or_insert_default().push_str(&missing);
    }
    if judged.finding == Finding::Failing && !hangs && census.tally().overran == 0 {
        name_needed_tests(&census, &request, &mut judged);
    }
    finish(census, &request, judged, has_seeds).map(Ended::from)
}

/// Adds the earlier tests to the verdict, if the test passes only after some of them.
fn name_needed_tests(census: &Census<'_>, request: &Request, judged: &mut Judged) {
    let needed = census.passes_with(request.earlier.iter().map(|name| variations::of_test(name)).collect());
    let names = request.earlier.iter().filter(|name| needed.contains(&variations::of_test(name)));
    let names = names.map(|name| format!("`{name}`")).collect::<Vec<_>>().join(", ");
    if !names.is_empty() {
        judged.reason.insert_str(0, &format!("(passes after {names}) "));
        let line = format!(" MISSING another test: it fails alone, and passes after {names} in one process\n");
        judged.report.get_or_insert_default().push_str(&line);
    }
}

/// Returns whether a thread has reached the limit for a computation, and nothing else has gone wrong.
fn computes_too_long(census: &Census<'_>) -> bool {
    census.tally().failed + census.tally().broken == 0 && census.failures().any(Failure::is_at_watchdog)
}

/// Returns the part MISSING of a report: the variables and the paths that only the real machine has.
fn missing_parts(census: &Census<'_>, machine: &simulation::Machine) -> String {
    let names = || machine.withheld.iter().map(|(name, _)| name);
    let needed = census.passes_with(names().map(|name| variations::of_variable(name)).collect());
    let variables = names().filter(|name| needed.contains(&variations::of_variable(name)));
    let variables = variables
        .map(|name| format!(" MISSING the variable {name} of your shell: the test passes with `--env {name}`\n"));
    let paths = census.missing_paths().into_iter().take(PATHS_MAX).map(|path| {
        let folder = Path::new(&path).ancestors().find(|it| it.is_dir()).unwrap_or(Path::new("/")).display();
        format!(" MISSING {path}, which only the real machine has: `--folder {folder}` makes it readable\n")
    });
    variables.chain(paths).collect()
}

/// Judges tests that have run together. Their sum can exceed a limit that each of them keeps, and one can leave a thread that
/// computes, so a native run decides whether they hang.
fn judge_group(census: &mut Census<'_>, request: &Request) -> Result<Judged, String> {
    let Some(reason) = gap(census.endings(), request).filter(|_| census.tally().failed == 0) else {
        let judged = examine(census, Finding::Together);
        // A flaky test can have passed its own seeds by luck.
        let is_alone = judged.finding == Finding::Together && census.needs_one_test();
        return Ok(Judged { finding: if is_alone { Finding::Flaky } else { judged.finding }, ..judged });
    };
    let native =
        request.runs_natively.then(|| native::run(request, request.timeout.or(Some(NATIVE_LIMIT)))).transpose()?;
    let finding = if native.as_ref().is_none_or(|it| it.has_passed) { Finding::Unsupported } else { Finding::Together };
    Ok(Judged { finding, reason, report: native.as_ref().map(Native::report), found: None })
}

/// Reports the failure of a census with this `finding`. Without a failure, the test has passed.
fn examine(census: &mut Census<'_>, finding: Finding) -> Judged {
    let found = census.examine();
    let (finding, reason) = found.failure().map_or((Finding::Passed, String::new()), |it| (finding, headline(it)));
    let overrun = census.endings().iter().find_map(|ending| match ending {
        Ending::Overran(limit) if census.tally().failed == 0 && finding != Finding::Broken => Some(limit.clone()),
        _ => None,
    });
    Judged { finding, reason: overrun.unwrap_or(reason), report: found.report().map(str::to_owned), found: Some(found) }
}

/// Judges a test whose seeds all fail, or that has met a gap of the simulation and has failed in no seed.
fn judge_by_native_run(census: &mut Census<'_>, request: &Request) -> Result<Judged, String> {
    let (tally, gap) = (census.tally(), gap(census.endings(), request));
    let limit = request.timeout.unwrap_or(if gap.is_some() { NATIVE_LIMIT } else { COMPARISON_LIMIT });
    let native = request.runs_natively.then(|| native::run(request, Some(limit))).transpose()?;
    let (passes, native_report) = (native.as_ref().map(|it| it.has_passed), native.as_ref().map(Native::report));
    let without_run = |finding, reason| Judged { finding, reason, report: native_report.clone(), found: None };
    Ok(match (gap, passes, tally.has_bad_seed()) {
        (Some(what), Some(true), _) | (Some(what), None, false) => without_run(Finding::Unsupported, what),
        (Some(what), Some(false), false) => without_run(
            if tally.passed > 0 { Finding::Flaky } else { Finding::Failing },
            format!("the native run fails; the simulation does not support {what}"),
        ),
        _ => {
            let mut judged = examine(census, if passes == Some(true) { Finding::Differs } else { Finding::Failing });
            judged.reason.insert_str(0, if passes.is_none() && request.is_test { "(not run natively) " } else { "" });
            judged.report.get_or_insert_default().extend(native_report);
            judged
        }
    })
}

/// Returns the first thing that the simulation lacks, if such things can explain each seed that has not passed.
fn gap(endings: &[Ending], request: &Request) -> Option<String> {
    let gaps = endings.iter().filter(|ending| **ending != Ending::Passed).map(|ending| match ending {
        Ending::Unsupported(what) | Ending::Overran(what) => Some(what),
        // The native run has no faults, so its success would not show that the simulation is to blame.
        Ending::Failed { refused: Some(what) } if request.faults.is_empty() => Some(what),
        _ => None,
    });
    gaps.collect::<Option<Vec<_>>>()?.first().copied().cloned()
}

/// Runs a test that is a simulation itself. Most of these write their own result.
fn run_as_usual(census: Census<'_>, request: &Request) -> Result<bool, String> {
    let out = std::env::var_os("TUMULT_OUT").unwrap_or_default();
    let own = Summary::path(Path::new(&out), &request.package, &request.name_in_harness);
    let written = || own.metadata().and_then(|file| file.modified()).ok();
    let before = written();
    let Native { has_passed, output, .. } = native::run(request, None)?;
    if written() != before {
        census.discard();
        let _ = write!(std::io::stderr(), "{}", visible(&output));
        return Ok(has_passed);
    }
    let (finding, reason) =
        if has_passed { (Finding::Passed, "") } else { (Finding::Failing, "it is a simulation itself, and fails") };
    let judged = Judged { finding, reason: reason.to_owned(), report: (!has_passed).then_some(output), found: None };
    finish(census, request, judged, false)
}

/// Prints the report, writes the result, and returns whether the test counts as passed.
fn finish(census: Census<'_>, request: &Request, judged: Judged, has_seeds: bool) -> Result<bool, String> {
    let Judged { finding, reason, report, found } = judged;
    // The result file has the report too.
    let _ = write!(std::io::stderr(), "{}", visible(report.as_deref().unwrap_or_default()));
    let has_passed = match finding {
        Finding::Unsupported => !request.denies_unsupported,
        Finding::Slow => !request.denies_slow_threads,
        _ => finding == Finding::Passed,
    };
    let verdict = Verdict { finding, reason, seeds: has_seeds.then(|| census.tally()) };
    let written = census.finish(found.as_ref(), &verdict, report, has_passed);
    written.map(|()| has_passed).map_err(|error| format!("{error}; set TUMULT_OUT to a writable folder"))
}
