//! Lets the library repeat and record the flows of a file, for the checks of `search = "auto"`.
//!
//! `steps` tells reads from writes, and `reads` repeats them at the end of a run.

mod reads;
pub(super) mod steps;

use std::thread;
use std::time::Duration;

use tumult_oracle::Extent;
use tumult_scenario::audit::{self, Pass, Reading};
use tumult_scenario::flows::{self, Record, Replies, Sight};
use tumult_scenario::sim::SimInternals as _;
use tumult_sim::{Observed, Sim, time};

use super::client;
use super::definition::{Client, Definition, Request};
use super::http::{Browser, Role};
use super::placeholders::Capture;
use super::request::{Answer, Failed, Reason, send};
use super::results::Results;
use super::session::Session;
use reads::Reader;

/// The least time between two logins.
const LOGIN_PAUSE: Duration = Duration::from_secs(20);

/// A pass, with the values that its steps need.
#[derive(Clone, Debug)]
pub(super) struct PassState {
    pub(super) pass: Pass,
    /// The named groups of its replies, and then those of the setup.
    captures: Vec<Capture>,
    browser: Browser,
    /// The steps whose write a redirect has answered.
    redirected: Vec<usize>,
    /// Whether a write has needed more than one attempt.
    has_repetitions: bool,
}

impl PassState {
    pub(super) fn new(number: u64, captures: &[Capture], browser: &Browser) -> Self {
        let (pass, captures, browser) = (Pass { number, ..Pass::default() }, captures.to_vec(), browser.clone());
        Self { pass, captures, browser, redirected: vec![], has_repetitions: false }
    }

    /// Returns whether a redirect has answered the write of its latest step.
    pub(super) fn was_redirected(&self) -> bool {
        self.redirected.last().is_some_and(|step| step + 1 == self.pass.sent.len())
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

impl AsRef<Pass> for PassState {
    fn as_ref(&self) -> &Pass {
        &self.pass
    }
}

impl AsMut<Pass> for PassState {
    fn as_mut(&mut self) -> &mut Pass {
        &mut self.pass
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

impl flows::Client for Results {
    type Pass = PassState;

    fn record(&self) -> &Record<PassState> {
        &self.flow
    }

    fn record_mut(&mut self) -> &mut Record<PassState> {
        &mut self.flow
    }

    fn failed_setup(&self) -> Option<Pass> {
        let last = self.ended.last().filter(|_| !self.flow.is_set_up())?;
        let failure = reading_of(&format!("no turn, because its setup fails: {}", last.value.as_ref().err()?).into());
        Some(Pass { sent: std::iter::once(last.begun..last.at).collect(), failure: Some(failure), ..Pass::default() })
    }
}

impl Results {
    /// Adds the facts about the flow that one of its passes has shown.
    pub(super) fn learn_from(&mut self, pass: &PassState) {
        self.flow.has_repetitions |= pass.has_repetitions;
        pass.redirected.iter().for_each(|step| self.flow.steps[*step].redirects = true);
    }
}

/// Sends the flow of a client.
pub(super) struct Sender<'a> {
    pub(super) client: &'static Client,
    pub(super) results: &'a Observed<Results>,
}

impl flows::Sender for Sender<'_> {
    type Client = Results;

    fn client(&self) -> &Observed<Results> {
        self.results
    }

    fn sleep(&self, duration: Duration) {
        thread::sleep(duration);
    }

    fn start_pass(&self) {
        client::start_pass(self.client, self.results);
    }

    fn replay(&self, pass: &tumult_oracle::Pass) -> PassState {
        let (results, steps) = (self.results, &self.client.request.0);
        if pass.follows_setup {
            repeat_setup(results, &self.client.setup);
        }
        let mut state = results.read(|results| PassState::new(pass.number, &results.captures, &results.browser));
        let has_succeeded = steps[..pass.acknowledged].iter().all(|step| state.send(step).is_ok());
        if has_succeeded && pass.next != Extent::Nothing {
            let role = if pass.next == Extent::Whole { Role::Step } else { Role::FirstRequest };
            let browser = if pass.is_redirected { state.browser.clone() } else { state.browser.detached() };
            let mut session = Session::new(&browser, role);
            // The client of the disturbed run has not seen this page either.
            _ = send(&mut session, &steps[pass.acknowledged], pass.number, &state.captures);
        }
        state
    }

    fn read(&self, passes: &mut [PassState], reads_shared_data: bool, steps: Option<&[usize]>) -> Replies {
        Reader::new(self.client, self.results).read(passes, reads_shared_data, steps)
    }

    fn retry(&self, state: &mut PassState) {
        _ = state.send(&self.client.request.0[state.pass.sent.len()]);
    }
}

/// Lets the search instruct the clients. Unless the file has checks that need the phases, these end once all flows work again.
pub(super) fn declare(sim: &mut Sim, definition: &Definition, clients: &[Observed<Results>]) {
    flows::declare(sim, clients);
    sim.audit_state().may_end_early = !definition.has_checks() && !clients.is_empty();
    // A client begins half an interval after its setup.
    let shortest = definition.clients().map(|(_, client)| client.every.0).min();
    sim.audit_state().time_before_passes =
        shortest.map_or_default(|every| (every * 2 / 5).min(definition.phases.baseline() / 2));
}

/// Questions the clients, and hands their flows to the search.
pub(super) fn collect(sim: &mut Sim, definition: &Definition, clients: &[&Observed<Results>]) {
    let is_alone = definition.consistency.is_empty() && definition.test.is_none();
    flows::collect(sim, clients, Sight { is_alone, may_retry: definition.invariants.is_empty() });
}

/// Repeats the setup of a client that is denied after the faults, because many services keep their sessions in memory.
/// Returns whether it has done so.
pub(super) fn log_in_again(client: &Client, results: &Observed<Results>) -> bool {
    let is_due = results.read(|results| {
        results.flow.failure_after_faults().is_some_and(|failure| failure.answer.is_denial())
            && results.logged_in_at.is_none_or(|at| time::now() > at + LOGIN_PAUSE)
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
    results.update(|results| (results.captures, results.logged_in_at) = (captures, Some(time::now())));
}
