//! `verify`: reads back the requests of a client that have succeeded. The run waits for that, however long it takes.

use std::thread;
use std::time::{Duration, Instant};

use tumult_base::judge::Obligation;
use tumult_runtime::runtime;
use tumult_sim::experiments::{Phase, Phases};
use tumult_sim::invariant::InvariantInfo;
use tumult_sim::{Invariant, Observed, Sim, Verdict, violated};

use super::definition::Request;
use super::request::send;
use super::results::{Recent, Results};
use tumult_scenario::sim::SimInternals as _;

/// The number of times in the duration of POST at which a wait looks at its condition, or a failed request is repeated.
const STEPS: u32 = 20;

/// A number that no request has, and for which `verify` must therefore fail.
const NEVER_SENT: u64 = 987_654_321;

/// The progress of `verify`.
#[derive(Debug, Default)]
pub(super) struct ReadBack {
    /// The number of requests for which it has succeeded.
    done: usize,
    /// Its result, with the description of a failure.
    result: Option<Result<(), String>>,
}

/// The invariant of a client with `verify`. Its tag makes it the journal's check for data loss.
pub(super) const READ_BACK: Invariant<Results> = Invariant {
    info: &InvariantInfo {
        id: "DATA",
        title: "acknowledged requests can be read back",
        tags: &["data"],
        name: "verify",
        module: "",
        file: "",
        line: 0,
    },
    check: |Results { client, read_back, is_over, .. }| match &read_back.result {
        Some(Err(why)) => violated!("{why}"),
        None if *is_over => {
            violated!("`{}` has stopped after it had verified {} requests", client.name, read_back.done)
        }
        _ => Verdict::Holds,
    },
};

/// Waits for the middle of POST, which lasts for `post`, and verifies the requests that have begun until then.
pub(super) fn run(verify: &Request, results: &Observed<Results>, phases: &Phases, post: Duration) {
    let wait_until = |holds: &dyn Fn() -> bool| {
        while !holds() {
            thread::sleep(post / STEPS);
        }
    };
    wait_until(&|| phases.current() == Some(Phase::Post));
    // The system gets time to recover: a server that has been cut off may still have data that the others lack.
    thread::sleep(post / 2);
    let last = results.read(|results| results.begun);
    wait_until(&|| results.read(|results| results.waiting.range(..=last).next().is_none()));
    let result = read_back(verify, results, post);
    results.update(|results| results.read_back.result = Some(result));
}

/// Sends `verify` for each request that has succeeded, and repeats it for half of `post`.
fn read_back(verify: &Request, results: &Observed<Results>, post: Duration) -> Result<(), String> {
    let (name, due): (_, Vec<u64>) = results.read(|results| {
        let succeeded = results.ended.iter().filter(|ended| ended.value.is_ok());
        (&results.client.name, succeeded.filter_map(|ended| ended.number).collect())
    });
    if due.is_empty() {
        let why = results.read(|results| results.ended.iter().collect::<Recent<'_>>().failure());
        return Err(format!("no request of `{name}` has succeeded, so nothing was verified\n{why}"));
    }
    for number in due {
        let begun = Instant::now();
        while let Err(error) = send(verify, number) {
            if begun.elapsed() >= post / 2 {
                return Err(format!("request {number} of `{name}` has succeeded, but `verify` fails for it\n{error}"));
            }
            thread::sleep(post / STEPS);
        }
        results.update(|results| results.read_back.done += 1);
    }
    verify_unsent_request(verify, name);
    Ok(())
}

/// Records whether `verify` can fail at all, unless the file allows that it cannot.
fn verify_unsent_request(verify: &Request, name: &str) {
    let why = format!("`verify` of `{name}` may not notice a loss: it succeeds for the unsent request {NEVER_SENT}");
    let run = runtime::current();
    if !run.allows(Obligation::Check, &why) {
        let can_fail = send(verify, NEVER_SENT).is_err();
        run.with_ledger(|ledger| ledger.record(Obligation::Check, &why, can_fail, &|| why.clone()));
    }
}

/// Continues the simulation after POST, for as long as the verification of a client advances.
pub(super) fn wait(sim: &mut Sim, results: &Observed<Results>, post: Duration) {
    let Some(verify) = results.read(|results| results.client.verify.as_ref()) else { return };
    let patience = verify.longest().saturating_add(2 * post);
    let (mut done, mut since) = (0, sim.now());
    while results.read(|results| results.read_back.result.is_none())
        && sim.now() < since + patience
        && sim.advance_to(sim.now() + post / STEPS)
    {
        let now_done = results.read(|results| results.read_back.done);
        if now_done > done {
            (done, since) = (now_done, sim.now());
        }
    }
}
