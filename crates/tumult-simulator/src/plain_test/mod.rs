//! The parts of a plain test that `test`, `exec` and the table `test` of an experiment file share. `output` finds the reason
//! for a failure in the words of the usual test runners.

mod output;

use std::path::Path;

use tumult_base::judge::{Ledger, Obligation};
use tumult_runner::search::census::{PLAIN_TEST, PlainTestSettings};
use tumult_runtime::runtime::plain_checks::FAILED_TEST;
use tumult_scenario::sim::{PlannedFaultInternals as _, SimInternals as _};
use tumult_sim::{Cause, Failure, Process, Sim};

/// The lines with which std and the test harness continue after the message of a panic.
const AFTER_MESSAGE: [&str; 6] =
    ["thread '", "note: run with `RUST_BACKTRACE", "stack backtrace:", "test ", "failures:", "FAILED"];
const OTHER_RUNNERS: [&str; 5] = ["artillery", "hurl", "k6", "locust", "newman"];

/// Tells the searches of this process that they have a plain test.
pub(crate) fn announce(must_pass: bool, has_deployment: bool) {
    PLAIN_TEST.get_or_init(|| PlainTestSettings { check_retries: crate::retries::check, must_pass, has_deployment });
}

/// Recognizes a command line whose suite a search can end early. That hides the hangs of later tests, so the run or the
/// `options` of the command must allow all hangs.
pub(crate) fn note_runner(sim: &Sim, program: &Path, arguments: &[String], options: &Ledger) {
    let may_hang = sim.inner().allows(Obligation::Hang, "") || options.allows(Obligation::Hang, "");
    sim.inner().executables.borrow_mut().test.is_pytest = may_hang && is_pytest(program, arguments);
}

/// Returns whether a command line starts a known test runner or load generator, whose exit status is its result.
pub(crate) fn is_runner(program: &Path, arguments: &[String]) -> bool {
    is_pytest(program, arguments) || OTHER_RUNNERS.iter().any(|name| program.ends_with(name))
}

/// Returns whether such a program is running on a machine, where a script or an entry point may have started it.
pub(crate) fn has_running_runner(sim: &Sim, machine: Process) -> bool {
    let programs = sim.inner().programs.borrow();
    programs.iter().flat_map(|all| all.running(machine)).any(|program| is_runner(program.as_ref(), &[]))
}

fn is_pytest(program: &Path, arguments: &[String]) -> bool {
    program.ends_with("pytest") || arguments.windows(2).any(|pair| pair == ["-m", "pytest"])
}

/// Records why the test in `directory` has failed. If that has ended the run, returns a cause that says more than the
/// exit code, which is the same for all failures.
pub(crate) fn record_failure(sim: &Sim, directory: &Path) -> Option<Cause> {
    let executables = &sim.inner().executables;
    if !executables.borrow().test.has_failed() {
        return None;
    }
    let panic = fatal_panic(sim);
    let failure = match (&panic, &executables.borrow().test) {
        (Some(Cause::Panic { message, site }), _) => output::of_panic(message, site),
        (_, test) => {
            let lines: Vec<&str> = test.output.iter().map(String::as_str).collect();
            output::failure(&lines, test.exit.as_deref().unwrap_or("a failed test"), directory)
        }
    };
    executables.borrow_mut().test.outcome.failure = Some(failure.clone());
    // Without a search or a deployment, `exec` may run any program.
    let is_test = PLAIN_TEST.get()?.has_deployment || sim.fault_outcomes().iter().any(|it| it.fault.is_searched());
    let ((id, title), what, site) = (FAILED_TEST, failure.message, failure.location);
    let cause = panic.or(is_test.then_some(Cause::Violation { id, title, what, site }));
    cause.filter(|_| matches!(sim.inner().failure(), Some(Failure { cause: Cause::Ended { .. }, .. })))
}

fn fatal_panic(sim: &Sim) -> Option<Cause> {
    let mut executables = sim.inner().executables.borrow_mut();
    let (site, lines) = executables.fatal_panic()?;
    let message: Vec<&str> = lines
        .take_while(|line| !line.ends_with("--- FAILED") && !AFTER_MESSAGE.iter().any(|it| line.starts_with(it)))
        .collect();
    let cause = Cause::Panic { message: message.join("\n"), site: site.to_owned() };
    executables.trim_fatal_panic(|line| !is_of_harness(line));
    Some(cause)
}

fn is_of_harness(line: &str) -> bool {
    let count = line.strip_prefix("running ").and_then(|rest| rest.trim_end_matches('s').strip_suffix(" test"));
    count.is_some()
        || line == "failures:"
        || ["--- FAILED", " stdout ----"].iter().any(|end| line.ends_with(end))
        || line.chars().all(|c| ".F /".contains(c) || c.is_ascii_digit()) && line.starts_with('.')
}
