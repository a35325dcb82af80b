//! The process of a probe or of a client of the workload.

use std::fmt::Display;
use std::thread;
use std::time::Duration;

use tumult_base::judge::Obligation;
use tumult_runtime::runtime;
use tumult_scenario::flows;
use tumult_sim::experiments::Phases;
use tumult_sim::{Observed, Time, time, trace, verdict};

use super::audit::{PassState, Sender};
use super::definition::Client;
use super::http::Role;
use super::placeholders::Capture;
use super::read_back::{Finding, WRONG_REPLY};
use super::request::{Answer, Failed, Reason, send};
use super::results::{Ended, Results};
use super::session::Session;
use super::{audit, jobs, verify};

/// Sends requests until the end of POST. `post` is the duration of POST.
pub(super) fn run(client: &'static Client, results: &Observed<Results>, phases: &Phases, post: Duration) {
    results.update(|results| {
        for (number, begun) in std::mem::take(&mut results.flow.waiting) {
            let (at, value) = (time::now(), Err("a fault has ended its client".to_owned()));
            results.ended.push(Ended { number: Some(number), begun, at, took: at - begun, value, captures: vec![] });
        }
    });
    let for_requests = results.clone();
    let requests = thread::spawn(move || send_periodically(client, &for_requests));
    if let Some(request) = &client.verify {
        verify::run(request, results, phases, post);
    }
    requests.join().expect("a panic of the thread fails the run");
    if let Some(effects) = &client.effects {
        jobs::run(effects, results);
    }
    flows::answer_questions(&Sender { client, results });
}

/// Makes the setup, and repeats the flow.
fn send_periodically(client: &'static Client, results: &Observed<Results>) {
    let every = client.every.0;
    if !results.read(|results| results.flow.is_set_up()) {
        let browser = results.read(|results| results.browser.clone());
        for request in &client.setup {
            let send = |given: &[_]| send(&mut Session::new(&browser, Role::Setup), request, 1, given);
            let attempt = || timed(results, None, time::now(), send);
            let mut ended = attempt();
            while ended.value.is_err() {
                record(results, ended, None);
                thread::sleep(every);
                ended = attempt();
            }
            if !ended.captures.is_empty() {
                results.update(|results| results.captures = ended.captures);
            }
        }
    }
    flows::repeat(&Sender { client, results });
}

/// Sends the next pass on a thread of its own. A client that waited for each answer would send few requests during an outage,
/// and so overrate the availability.
pub(super) fn start_pass(client: &'static Client, results: &Observed<Results>) {
    let follows_setup = audit::log_in_again(client, results);
    results.update(|results| results.flow.begin_pass());
    let (number, begun, results) = (results.read(|results| results.flow.begun), time::now(), results.clone());
    thread::spawn(move || {
        let mut pass = results.read(|results| PassState::new(number, &results.captures, &results.browser));
        pass.pass.follows_setup = follows_setup;
        let flow = |_: &[_]| client.request.send(&mut pass).inspect_err(|failed| judge(&results, number, failed));
        let ended = timed(&results, Some(number), begun, flow);
        record(&results, ended, Some(pass));
    });
}

/// Keeps the first wrong reply, and counts those that only may be wrong.
fn judge(results: &Observed<Results>, number: u64, Failed { reason, text }: &Failed) {
    let (run, now) = (runtime::current(), time::now());
    let (name, is_first) = results.read(|results| (&results.client.name, results.read_back.wrong.is_none()));
    if *reason == Reason::Mismatch {
        run.with_ledger(|ledger| ledger.miss(Obligation::UnexpectedReplies, name, &|| text.clone()));
    } else if *reason == Reason::Wrong && is_first {
        // The run goes on for the journal. This event makes the report explain this moment, and not the end.
        run.world.borrow_mut().core.trace.note(now, trace::Kind::Violation, 0, 0, b"a wrong reply");
        let text = format!("request {number} of `{name}`, at {now:.3}: {text}");
        results.update(|results| results.read_back.wrong = Some(Finding::new(WRONG_REPLY, text, &[(number, vec![])])));
    }
}

fn timed(
    results: &Observed<Results>,
    number: Option<u64>,
    begun: Time,
    send: impl FnOnce(&[Capture]) -> Result<Answer, Failed>,
) -> Ended {
    let given = results.read(|results| results.captures.clone());
    let (answer, at) = (send(&given), time::now());
    let took = (at - begun).saturating_sub(answer.as_ref().map_or(Duration::ZERO, |answer| answer.silence));
    let captures = answer.as_ref().map_or(given, |answer| answer.captures.clone());
    Ended { number, begun, at, took, captures, value: answer.map(|answer| answer.text).map_err(|failed| failed.text) }
}

fn record(results: &Observed<Results>, ended: Ended, pass: Option<PassState>) {
    let client = results.read(|results| results.client);
    let count = if client.writes() && ended.number.is_some() { verdict::record_write } else { verdict::record_read };
    count(&client.name, ended.value.as_ref().map(drop).map_err(|error| -> &dyn Display { error }));
    results.update(|results| {
        if let Some(number) = ended.number {
            results.flow.waiting.remove(&number);
            if let Some(pass) = pass {
                results.learn_from(&pass);
                results.flow.passes.insert(number, pass);
            }
        }
        // The time is read again, because the list must be sorted by it.
        results.ended.push(Ended { at: time::now(), ..ended });
    });
}
