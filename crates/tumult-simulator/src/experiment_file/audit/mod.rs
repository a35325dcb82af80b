//! Records the flows of a file for the checks of `search = "auto"`, which compare them with those of fault-free runs.
//!
//! After POST, each client keeps sending until its flow works. In a `reference`, it follows a schedule instead. Once the
//! background work is done, the servers are read, and the clients repeat their `reads`. `steps` tells reads from writes,
//! `pace` lets clients rest, and `expiry` keeps the data that would be gone by then.

mod expiry;
mod pace;
mod reads;
mod reference;
mod steps;

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::time::Duration;

use tumult_base::VecMap;
use tumult_oracle::{Look, Question, Round, Schedule};
use tumult_scenario::audit::{self, Flow, Pass, Reading};
use tumult_scenario::sim::{PlannedFaultInternals as _, SimInternals as _};
use tumult_sim::{Observed, Sim, Time, time};

use super::definition::{Client, Definition, Request};
use super::http::{Browser, Role};
use super::placeholders::Capture;
use super::request::{Answer, Failed, Reason, send};
use super::results::Results;
use super::session::Session;
use expiry::{WatchedKeys, WatchedReads};
use pace::{Pace, Paced};
pub(super) use reads::answer_questions;
pub(super) use reference::follow;

/// The interval at which a wait looks at its condition.
const POLL: Duration = Duration::from_millis(100);
/// The least time between two logins.
const LOGIN_PAUSE: Duration = Duration::from_secs(20);

/// The state of a client that concerns the audit.
#[derive(Debug, Default)]
pub(super) struct Record {
    /// The passes that have ended, by their numbers.
    pub(super) passes: BTreeMap<u64, PassState>,
    /// In a reference, the passes that it must send.
    pub(super) script: RefCell<Option<Schedule>>,
    pace: Pace,
    /// The number of the passes that it has left out while it rested.
    pub(super) left_out: u64,
    /// Whether it answers questions after its last request.
    pub(super) is_questioned: bool,
    /// Whether the workload is over, and failures of the flow are the system's last word.
    is_recovering: bool,
    /// The time at which the setup was last repeated.
    logged_in_at: Option<Time>,
    due: Option<Due>,
    /// Whether it waits for the next round.
    is_idle: bool,
    replies: VecMap<Question, Reading>,
    watched: WatchedReads,
}

/// The round of questions that a client must ask now.
#[derive(Clone, Copy, Debug)]
struct Due {
    round: Round,
    /// The number of the client.
    process: u32,
    /// Whether it includes the reads that name no pass.
    reads_shared_data: bool,
}

/// A pass, with the values that its steps need.
#[derive(Clone, Debug)]
pub(super) struct PassState {
    pub(super) pass: Pass,
    /// The named groups of its replies, and then those of the setup.
    captures: Vec<Capture>,
    browser: Browser,
    /// The steps whose write a redirect has answered.
    redirected: BTreeSet<usize>,
    /// Whether a write has needed more than one attempt.
    has_repetitions: bool,
}

impl PassState {
    pub(super) fn new(number: u64, captures: &[Capture], browser: &Browser) -> Self {
        let (pass, captures, browser) = (Pass { number, ..Pass::default() }, captures.to_vec(), browser.clone());
        Self { pass, captures, browser, redirected: BTreeSet::new(), has_repetitions: false }
    }

    /// Sends the next step.
    pub(super) fn send(&mut self, step: &Request) -> Result<Answer, Failed> {
        let mut session = Session::new(&self.browser, Role::Step);
        let (begun, result) = (time::now(), send(&mut session, step, self.pass.number, &self.captures));
        self.redirected.extend(session.tab.was_written().then_some(self.pass.sent.len()));
        self.has_repetitions |= step.attempts() > 1 && !step.is_read() && time::now() - begun >= step.timeout.0;
        self.pass.sent.push(begun..time::now());
        self.pass.is_redirected = result.is_err() && session.tab.was_redirected();
        self.pass.failure = result.as_ref().err().map(reading_of);
        result.inspect(|answer| self.captures.clone_from(&answer.captures))
    }
}

fn reading_of(Failed { reason, text }: &Failed) -> Reading {
    let answer = match reason {
        Reason::Status(status) => audit::Answer::Status(*status),
        Reason::Login => audit::Answer::Status(302),
        Reason::Mismatch | Reason::Wrong | Reason::False => audit::Answer::Mismatch,
        Reason::Query | Reason::Unsendable | Reason::Other => audit::Answer::Error,
    };
    Reading { answer, text: text.clone() }
}

impl Results {
    /// Returns whether its setup has succeeded, and its first pass was due.
    pub(super) const fn is_set_up(&self) -> bool {
        self.begun > 0 || self.audit.left_out > 0
    }

    fn streak(&self) -> usize {
        Pass::streak(self.client.request.0.len(), self.audit.pace == Pace::Hurried)
    }

    /// Returns the passes that decide whether the flow works, the latest first.
    fn last_passes(&self) -> impl Iterator<Item = &Pass> {
        self.audit.passes.values().rev().take(self.streak()).map(|state| &state.pass)
    }

    /// Returns the latest failure, unless the flow works.
    fn failure(&self) -> Option<&Reading> {
        self.last_passes().find_map(|pass| pass.failure.as_ref())
    }
}

/// Lets the search instruct the clients. Unless the file has checks that need the phases, these end once all flows work again.
pub(super) fn declare(sim: &mut Sim, definition: &Definition, clients: Vec<Observed<Results>>) {
    sim.audit_state().may_skip_phases = !definition.has_checks() && !clients.is_empty();
    let with_process = |results: Observed<Results>| (process_of(sim, &results).0, results);
    let clients = Paced(clients.into_iter().map(with_process).collect());
    sim.audit_state().clients = Some(Rc::new(clients));
    // A client begins half an interval after its setup.
    let shortest = definition.clients().map(|(_, client)| client.every.0).min();
    sim.audit_state().time_before_passes =
        shortest.map_or_default(|every| (every * 2 / 5).min(definition.phases.baseline() / 2));
}

fn process_of(sim: &Sim, results: &Observed<Results>) -> tumult_sim::Process {
    results.read(|results| sim.process_named(&results.client.name))
}

/// Lets the workload continue after POST until all flows work, or until the audit gives up.
pub(super) fn await_recovery(sim: &mut Sim, clients: &[&Observed<Results>]) {
    let Some(audit) = sim.audit() else { return };
    let is_disturbed = sim.fault_outcomes().iter().any(|outcome| outcome.fault.is_searched());
    for results in clients {
        results.update(|Results { audit, .. }| (audit.is_recovering, audit.is_questioned) = (true, is_disturbed));
    }
    let start = sim.now();
    let is_recovering = |results: &Results, now: Time| {
        let is_pending = !results.is_set_up() || results.waiting.values().any(|begun| *begun <= start);
        (is_pending || results.failure().is_some()) && now < start + audit.recovery() + results.client.every.0
    };
    while clients.iter().any(|it| it.read(|results| is_recovering(results, sim.now())))
        && sim.advance_in_audit(sim.now() + POLL)
    {
        sim.audit_state().clients.iter().for_each(|all| all.wake_after_failure(start));
    }
}

/// Repeats the setup of a client that is denied after the faults, because many services keep their sessions in memory.
/// Returns whether it has done so.
pub(super) fn log_in_again(client: &Client, results: &Observed<Results>) -> bool {
    let is_due = results.read(|results @ Results { audit, .. }| {
        audit.is_recovering
            && results.failure().is_some_and(|failure| failure.answer.is_denial())
            && audit.logged_in_at.is_none_or(|at| time::now() > at + LOGIN_PAUSE)
    });
    if is_due {
        // A step that registers the user fails now.
        repeat_setup(results, &client.setup);
    }
    is_due
}

/// Repeats the part of the setup that has set cookies. Returns whether there is one.
pub(super) fn renew_session(results: &Observed<Results>) -> bool {
    let steps = results.read(|results| results.browser.login_steps());
    let has_login = !steps.is_empty();
    if has_login {
        repeat_setup(results, steps);
    }
    has_login
}

fn repeat_setup<'a>(results: &Observed<Results>, steps: impl IntoIterator<Item = &'a Request>) {
    let (known, browser) = results.read(|results| (results.captures.clone(), results.browser.clone()));
    let captures = steps.into_iter().fold(known, |known, step| {
        send(&mut Session::new(&browser, Role::Setup), step, 1, &known).map_or(known, |answer| answer.captures)
    });
    results.update(|results| (results.captures, results.audit.logged_in_at) = (captures, Some(time::now())));
}

/// Questions the clients, and hands their flows to the search.
pub(super) fn collect(sim: &mut Sim, definition: &Definition, clients: &[&Observed<Results>]) {
    let Some(audit) = sim.audit() else { return };
    if clients.iter().any(|results| results.read(|results| results.audit.is_questioned)) {
        let delay = sim.search_options().timing.as_ref().map_or(Duration::ZERO, |timing| timing.delay);
        // Data that expires or that a timer writes must differ between a reference and its variation.
        let is_varied = sim.reference_schedule().is_some_and(|schedule| schedule.is_varied);
        question(sim, definition, clients, delay + audit.settling() * (1 + u32::from(is_varied)));
    }
    for results in clients {
        let process = process_of(sim, results);
        // The search must see that a client ends by itself, unlike a server.
        let is_ending = |results: &Results| results.is_set_up() && !results.audit.is_questioned;
        while results.read(is_ending) && sim.is_running(process) && sim.advance_in_audit(sim.now() + POLL) {}
        sim.audit_state().flows.push(results.read(|results @ Results { client, audit, .. }| {
            let mut steps = steps::of(client);
            for index in audit.passes.values().flat_map(|state| &state.redirected) {
                steps[*index].redirects = true;
            }
            Flow {
                client: process.0,
                steps,
                passes: audit.passes.values().map(|state| state.pass.clone()).chain(failed_setup(results)).collect(),
                interval: client.every.0,
                is_hurried: audit.pace == Pace::Hurried,
                replies: audit.replies.clone(),
                has_repetitions: audit.passes.values().any(|state| state.has_repetitions),
            }
        }));
    }
}

/// Reads the servers once the system has had time for `settling`, and lets the clients ask their rounds of questions.
fn question(sim: &mut Sim, definition: &Definition, clients: &[&Observed<Results>], settling: Duration) {
    // No reference repeats the writes of other clients.
    let is_alone = definition.consistency.is_empty() && definition.test.is_none();
    let wait = |sim: &mut Sim, meanwhile: &mut dyn FnMut(&mut Sim)| {
        let is_busy = |sim: &Sim, results: &Observed<Results>| {
            let works = results.read(|results| !results.audit.is_idle && failed_setup(results).is_none());
            works && sim.is_running(process_of(sim, results))
        };
        while clients.iter().any(|results| is_busy(sim, results)) && sim.advance_in_audit(sim.now() + POLL) {
            meanwhile(sim);
        }
    };
    let ask = |sim: &mut Sim, round: Round| {
        for results in clients {
            // A probe asks for the health or the metrics of a service, which a fault changes for good.
            let is_probe = results.read(|own| definition.probes.iter().any(|probe| probe.name == own.client.name));
            let reads_shared_data = is_alone && !is_probe && !results.read(Results::rests);
            let due = Due { round, process: process_of(sim, results).0, reads_shared_data };
            results.update(|Results { audit, .. }| (audit.due, audit.is_idle) = (Some(due), false));
        }
        wait(sim, &mut |_| ());
    };
    let settle = |sim: &mut Sim, meanwhile: &mut dyn FnMut(&mut Sim)| {
        let end = sim.now() + settling;
        while sim.now() < end && sim.advance_in_audit(end.min(sim.now() + Duration::from_secs(1))) {
            meanwhile(sim);
        }
    };
    let (mut keys, samples) = (WatchedKeys::new(sim), sim.search_options().samples.clone());
    let is_reference = sim.reference_schedule().is_some();
    for results in clients {
        expiry::begin(results, process_of(sim, results).0, sim.search_options().timing.as_deref());
    }
    // Until then, a disturbed run must not depend on its timing, which depends on the time of its first look.
    wait(sim, &mut |sim| {
        if is_reference {
            keys.look(sim, clients, false);
        }
    });
    if !samples.is_empty() {
        return expiry::take_samples(sim, clients, &samples);
    }
    sim.audit_state().settled_from = Some(sim.now());
    keys.look(sim, clients, true);
    settle(sim, &mut |sim| keys.look(sim, clients, false));
    if is_alone {
        sim.keep_state_for_audit();
        keys.restore(sim);
    }
    ask(sim, Round::Read);
    let has_retry = |Results { audit, .. }: &Results| audit.passes.values().any(|state| state.pass.look == Look::Retry);
    // The invariants of a file do not expect retries.
    if definition.invariants.is_empty() && clients.iter().any(|results| results.read(has_retry)) {
        ask(sim, Round::Retry);
        settle(sim, &mut |_| ());
        ask(sim, Round::Reread);
    }
}

/// Returns a pass that stands for a setup which has never succeeded.
fn failed_setup(results: &Results) -> Option<Pass> {
    let last = results.ended.last().filter(|_| !results.is_set_up())?;
    let failure = reading_of(&format!("no turn, because its setup fails: {}", last.value.as_ref().err()?).into());
    Some(Pass { sent: std::iter::once(last.begun..last.at).collect(), failure: Some(failure), ..Pass::default() })
}
