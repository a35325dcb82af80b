//! Runs one ordinary test, or one program, with many seeds, and judges it.
//!
//! `series` reads each `request`, which `cargo_config` and `tools` complete. `simulation` makes a run with its `variations`,
//! `nested` recognizes the tests that are simulations themselves, and `native` runs a test without the simulation.
//! `classification` turns these runs into a finding. `crash` searches the crash points of a program instead of its seeds, and
//! `changes` watches its check.
//!
//! *Must never* pass a test that fails or hangs in only some of its seeds, or in whose run the simulator has failed.

mod cargo_config;
mod changes;
mod classification;
mod crash;
mod native;
mod nested;
mod request;
mod series;
mod simulation;
mod tools;
mod variations;

use std::io::Write as _;
use std::panic::AssertUnwindSafe;
use std::path::Path;
use std::time::Duration;

use tumult_base::Variation;
use tumult_base::judge::{Ledger, Obligation};
use tumult_runner::command::{Ended, Request};
use tumult_runner::search::census::{Census, Ending, Finding, Observation, Settings, Verdict, Workers, headline};
use tumult_runner::search::why_not_started;
use tumult_runner::sections::{Label, Report};
use tumult_runner::text::visible;
use tumult_runtime::runtime::executables::DOCKER_PORT;
use tumult_sim::search::{Found, Summary};
use tumult_sim::{Cause, Sim};

use crate::experiment_file::test_servers::option_for;
use classification::{Decision, Observations, classify};
use native::Native;
use request::declaration;
pub(crate) use series::run;

/// The default limits of a native run: if it decides whether a test passes, and if it only says more about a failure.
const NATIVE_LIMIT: Duration = Duration::from_secs(300);
const COMPARISON_LIMIT: Duration = Duration::from_secs(30);

/// The way to give a test the servers for which it asks Docker.
const INSTEAD_OF_DOCKER: &str = "name your Compose file or your images in an experiment file, pass that to `--deployment`, \
    and let the test use a variable such as DATABASE_URL if it is set";

/// Maximum number of missing paths that a report names.
const PATHS_MAX: usize = 3;

/// A verdict with its report.
struct Judged {
    finding: Finding,
    reason: String,
    report: Option<Report>,
    /// The result of the search, with the token of the reported run.
    found: Option<Found>,
}

/// Runs the test of a request.
fn run_test(request: &Request, machine: &'static simulation::Machine, workers: &Workers) -> Result<Ended, String> {
    let test = |sim: &mut Sim| simulation::run(sim, request, machine);
    let json: Option<String> =
        request.shares_servers.then(|| serde_json::to_string(request).expect("the request was read from JSON"));
    let settings = Settings {
        vary: &|seed| variations::draw(seed, request),
        is_final: &|census| {
            census.failures().find_map(why_not_started).is_some() || request.may_instrument && computes_too_long(census)
        },
        shows_output: request.shows_output,
        excuses_timeouts: request.has_servers() && !request.denies_slow_threads,
        workers,
        selected_test: json.as_deref(),
    };
    // The library reports invalid pinned runs by a panic.
    let take = || Census::take(declaration(request), &test, settings);
    let mut census = std::panic::catch_unwind(AssertUnwindSafe(take)).map_err(|_| "the test could not start")?;
    if let Some(message) = census.failures().find_map(why_not_started) {
        return Err(message.to_owned());
    }
    if nested::is_simulation(&census, request) {
        // A native run ends all descendants of this process.
        workers.dismiss();
        return run_as_usual(census, request).map(Ended::from);
    }
    if request.may_instrument && !request.is_group() && computes_too_long(&census) {
        census.discard();
        return Ok(Ended::NeedsInstrumentation);
    }
    if let Some(variable) = census.other_search() {
        return Err(crate::other_search(variable, if request.is_test { "a plain test" } else { "`exec`" }));
    }
    if census.wants_requests() && !request.has_servers() && !request.is_test {
        return Err("this search disturbs the requests to a test's servers; add `--server` or `--deployment`".into());
    }
    if let Some(finding) = census.search_requests() {
        let examined = census.examine();
        let judged = with_report(&census, finding, examined);
        return finish(census, request, judged, request.ledger(), false).map(Ended::from);
    }
    let (has_seeds, has_used_server) = (!census.is_repetition(), census.has_used_server());
    let mut judged = classified(&mut census, request)?;
    // Each further run up to the time limit takes seconds.
    let hangs = census.failures().any(|it| matches!(it.cause, Cause::TimeLimit { .. }));
    let may_differ = judged.finding == Finding::Differs || judged.finding == Finding::Failing && !request.runs_natively;
    if matches!(judged.finding, Finding::Differs | Finding::Failing) && census.tally().overran == 0 {
        let seen = if hangs { Observation::default() } else { census.observe_failure() };
        let missing =
            if may_differ && request.is_test && !hangs { missing_parts(&census, &seen, machine) } else { vec![] };
        // The test may expect that its computation takes time.
        if missing.is_empty()
            && seen.unserved_ports.iter().all(|port| option_for(*port).is_none())
            && request.may_instrument
            && judged.finding == Finding::Differs
            && seen.may_depend_on_speed()
        {
            census.discard();
            return Ok(Ended::NeedsInstrumentation);
        }
        for line in missing_servers(&seen).into_iter().chain(missing) {
            judged.report.get_or_insert_default().add(Label::Missing, &line, "");
        }
    }
    if judged.finding != Finding::Passed && census.seeks_docker() {
        let line = format!("Docker, which the simulation lacks: {INSTEAD_OF_DOCKER}");
        judged.report.get_or_insert_default().add(Label::Missing, &line, "");
    }
    if judged.finding == Finding::Failing && !hangs && census.tally().overran == 0 {
        name_needed_tests(&census, request, &mut judged);
    }
    let mut ledger = request.ledger();
    // A test that has used its server has not skipped its work.
    if judged.finding == Finding::Passed && !request.is_group() && !has_used_server {
        record_withheld_variables(&mut ledger, &census, machine);
    }
    finish(census, request, judged, ledger, has_seeds).map(Ended::from)
}

/// Adds the earlier tests to the verdict, if the test passes only after some of them.
fn name_needed_tests(census: &Census<'_>, request: &Request, judged: &mut Judged) {
    let needed = census.passes_with(request.earlier.iter().map(|name| variations::of_test(name)).collect());
    let names = request.earlier.iter().filter(|name| needed.contains(&variations::of_test(name)));
    let names = names.map(|name| format!("`{name}`")).collect::<Vec<_>>().join(", ");
    if !names.is_empty() {
        judged.reason.insert_str(0, &format!("(passes after {names}) "));
        let line = format!("another test: it fails alone, and passes after {names} in one process");
        judged.report.get_or_insert_default().add(Label::Missing, &line, "");
    }
}

/// Returns whether a thread has reached the limit for a computation, and nothing else has gone wrong.
fn computes_too_long(census: &Census<'_>) -> bool {
    census.tally().failed + census.tally().broken == 0
        && census.failures().any(|it| matches!(it.cause, Cause::Watchdog { .. }))
}

/// Returns those of the variables with these `names` that `shrink` keeps.
fn decisive_variables<'a>(
    names: impl Iterator<Item = &'a String> + Clone,
    shrink: impl FnOnce(Vec<Variation>) -> Vec<Variation>,
) -> impl Iterator<Item = &'a String> {
    let kept = shrink(names.clone().map(|name| variations::of_variable(name)).collect());
    names.filter(move |name| kept.contains(&variations::of_variable(name)))
}

/// Describes the servers that a test expects on its machine. A port that the kernel chooses is none of theirs.
fn missing_servers(seen: &Observation) -> Vec<String> {
    const FIRST_EPHEMERAL: u16 = 32_768;
    let describe = |port: &u16| {
        let option = option_for(*port).unwrap_or_else(|| format!("--server KIND://localhost:{port}"));
        format!("a server at port {port} of localhost: `{option}` starts one in the simulation")
    };
    let ports = seen.unserved_ports.range(..FIRST_EPHEMERAL).filter(|port| **port != DOCKER_PORT);
    ports.take(PATHS_MAX).map(describe).collect()
}

/// Describes the variables and the paths that only the real machine has.
fn missing_parts(census: &Census<'_>, seen: &Observation, machine: &simulation::Machine) -> Vec<String> {
    let variables = decisive_variables(machine.withheld.iter().map(|(name, _)| name), |all| census.passes_with(all));
    let variables = variables.map(|name| format!("your shell's variable {name}: the test passes with `--env {name}`"));
    let paths = seen.missing_paths().into_iter().take(PATHS_MAX).map(|path| {
        let folder = Path::new(&path).ancestors().find(|it| it.is_dir()).unwrap_or(Path::new("/")).display();
        format!("{path}, which only the real machine has: `--folder {folder}` makes it readable")
    });
    variables.chain(paths).collect()
}

/// Records the variables of the shell that make a passing test fail. Without them, it probably skips its work.
fn record_withheld_variables(ledger: &mut Ledger, census: &Census<'_>, machine: &simulation::Machine) {
    let names = machine.withheld.iter().map(|(name, _)| name).filter(|name| !describes_real_machine(name));
    for name in decisive_variables(names, |all| census.fails_with(all)) {
        ledger.miss(Obligation::Variable, name, &|| {
            format!(
                "it passes only because the variable {name} of your shell is withheld; `--env {name}` shows the failure"
            )
        });
    }
}

/// Returns whether a variable names a place, a user or a proxy that the simulated machine lacks.
fn describes_real_machine(name: &str) -> bool {
    ["HOME", "LOGNAME", "PATH", "PWD", "SHELL", "TMPDIR", "USER"].contains(&name)
        || ["LD_", "SSL_CERT_", "XDG_"].iter().any(|prefix| name.starts_with(prefix))
        || name.to_ascii_uppercase().ends_with("_PROXY")
}

/// Classifies the test, makes a native run if it needs one, and writes the report.
fn classified(census: &mut Census<'_>, request: &Request) -> Result<Judged, String> {
    let (gap, is_group) = (gap(census.endings(), request), request.is_group());
    let seeds = (!census.is_repetition()).then(|| census.tally());
    // Outside the simulation, such a test would start real containers.
    let native = if request.runs_natively && !census.seeks_docker() {
        classification::Native::Available
    } else {
        classification::Native::Off
    };
    let (mut seen, mut comparison) = (Observations { seeds, is_group, has_gap: gap.is_some(), native }, None);
    let mut examined = None;
    loop {
        match classify(seen) {
            Decision::NeedsNativeRun => {
                // The native run can change real files that a replay reads.
                examined = (!seen.has_gap).then(|| census.examine());
                let usual = if seen.has_gap { NATIVE_LIMIT } else { COMPARISON_LIMIT };
                // The time budget ends only a test that has hung in the simulation too.
                let budget = census.budget_of_run().filter(|_| census.tally().overran > 0);
                let limit = request.timeout.unwrap_or(usual.min(budget.unwrap_or(usual)));
                let run = native::run(request, Some(limit))?;
                seen.native =
                    if run.has_passed { classification::Native::Passed } else { classification::Native::Failed };
                comparison = Some(run.section());
            }
            Decision::ByGap(finding) => {
                let mut reason = gap.unwrap_or_default();
                if seen.native == classification::Native::Failed && !is_group {
                    reason.insert_str(0, "the native run fails; the simulation does not support ");
                }
                let report = comparison.map(|section| Report { sections: vec![section], ..Report::default() });
                return Ok(Judged { finding, reason, report, found: None });
            }
            Decision::BySeeds(finding) => {
                let examined = examined.unwrap_or_else(|| census.examine());
                let mut judged = with_report(census, finding, examined);
                if let Some(section) = comparison {
                    judged.report.get_or_insert_default().sections.push(section);
                } else if finding == Finding::Failing && request.is_test && !request.has_servers() {
                    judged.reason.insert_str(0, "(not run outside the simulation) ");
                }
                return Ok(judged);
            }
        }
    }
}

/// Reports the failure of a census with this `finding`. Without a failure, the test has passed.
fn with_report(census: &Census<'_>, finding: Finding, (found, report): (Found, Option<Report>)) -> Judged {
    let finding = finding.examined(found.failure().is_some(), census.needs_one_test());
    let reason = found.failure().map_or_default(headline);
    let overrun = census.endings().iter().find_map(|ending| match ending {
        Ending::Overran(limit) if census.tally().failed == 0 && finding != Finding::Broken => Some(limit.clone()),
        _ => None,
    });
    Judged { finding, reason: overrun.unwrap_or(reason), report, found: Some(found) }
}

/// Returns the first thing that the simulation lacks, if such things can explain each seed that has not passed.
fn gap(endings: &[Ending], request: &Request) -> Option<String> {
    let gaps = endings.iter().filter(|ending| **ending != Ending::Passed).map(|ending| match ending {
        Ending::Unsupported(what) | Ending::Overran(what) | Ending::Long(what) => Some(what),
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
        let _ = write!(std::io::stderr(), "{}", visible(&output));
        // Its own result cannot have the warnings of the command.
        if !has_passed || request.warnings.is_empty() {
            census.discard();
            return Ok(has_passed);
        }
    }
    let (finding, reason) =
        if has_passed { (Finding::Passed, "") } else { (Finding::Failing, "it is a simulation itself, and fails") };
    let mut report = Report::default();
    report.add(Label::Output, &output, "");
    let judged = Judged { finding, reason: reason.to_owned(), report: (!has_passed).then_some(report), found: None };
    finish(census, request, judged, request.ledger(), false)
}

/// Prints the report, writes the result, and returns whether the test counts as passed.
fn finish(
    census: Census<'_>,
    request: &Request,
    judged: Judged,
    ledger: Ledger,
    has_seeds: bool,
) -> Result<bool, String> {
    let Judged { finding, reason, report, found } = judged;
    // The result file has the report too.
    let _ = write!(std::io::stderr(), "{}", Census::text_of(found.as_ref(), report.as_ref()).unwrap_or_default());
    let denied = [(Finding::Unsupported, request.denies_unsupported), (Finding::Slow, request.denies_slow_threads)];
    let denied: Vec<Finding> = denied.into_iter().filter_map(|(it, is_denied)| is_denied.then_some(it)).collect();
    let verdict = Verdict { finding, reason, seeds: has_seeds.then(|| census.tally()) };
    let written = census.finish(found.as_ref(), &verdict, report.as_ref(), ledger, &denied);
    written
        .map(|judgement| judgement.passes)
        .map_err(|error| format!("{error}; set TUMULT_OUT to a writable directory"))
}
