//! [`Reader`]: repeats the reads of a flow at the end of a run, and logs in again where that is needed.

use tumult_base::judge::Obligation;
use tumult_oracle::Look;
use tumult_runtime::runtime;
use tumult_scenario::audit::{Answer, Pass, Reading};
use tumult_scenario::flows::Replies;
use tumult_sim::Observed;

use super::{PassState, reading_of, renew_session, steps};
use crate::experiment_file::definition::{Client, Request};
use crate::experiment_file::http::{Browser, Role};
use crate::experiment_file::placeholders::Capture;
use crate::experiment_file::request::fetch;
use crate::experiment_file::results::Results;
use crate::experiment_file::session::Session;

pub(super) struct Reader<'a> {
    client: &'static Client,
    /// The named groups of a complete pass.
    names: Vec<Capture>,
    /// The named groups of the setup, if that was repeated.
    login: Option<Vec<Capture>>,
    results: &'a Observed<Results>,
    browser: Browser,
}

impl<'a> Reader<'a> {
    pub(super) fn new(client: &'static Client, results: &'a Observed<Results>) -> Self {
        let (browser, login) =
            results.read(|results| (results.browser.clone(), results.logged_in_at.map(|_| results.captures.clone())));
        Self { client, names: steps::own_captures(client), login, results, browser }
    }

    /// Sends each read for which a pass has the values. One that is the same for all passes is sent once.
    pub(super) fn read(&self, passes: &mut [PassState], reads_shared_data: bool, only: Option<&[usize]>) -> Replies {
        let (requests, mut replies) = (&self.client.request.0, Replies::new());
        let reads = requests.iter().zip(steps::of(self.client)).enumerate();
        let reads = reads.filter(|(index, (_, step))| step.is_read && only.is_none_or(|steps| steps.contains(index)));
        let (own, mut shared): (Vec<_>, Vec<_>) =
            reads.partition(|(_, (request, step))| step.is_specific || request.uses(&self.names));
        shared.retain(|_| reads_shared_data);
        let mut has_visitors = false;
        for PassState { pass, captures, .. } in passes.iter_mut().filter(|state| state.pass.look > Look::None) {
            let mut missing = self.names.clone();
            missing.retain(|wanted| captures.iter().all(|capture| capture.name != wanted.name));
            // A visitor with a session can have data of their own behind any address.
            let has_session = self.browser.has_own_session(pass.number);
            has_visitors |= has_session;
            for (index, (request, _)) in own.iter().chain(shared.iter().filter(|_| has_session)) {
                let reply = (!request.uses(&missing)).then(|| self.reading(request, pass, captures)).flatten();
                replies.extend(reply.map(|reply| ((*index, Some(pass.number)), reply)));
            }
        }
        let mut captures = self.results.read(|results| results.captures.clone());
        for (index, (request, _)) in shared.iter().filter(|_| !has_visitors) {
            let reply = self.reading(request, &Pass { number: 1, ..Pass::default() }, &mut captures);
            replies.extend(reply.map(|reply| ((*index, None), reply)));
        }
        replies
    }

    /// Sends one read of a pass, and logs in again if it is turned away. Returns `None` if the reply is no evidence.
    fn reading(&self, step: &Request, pass: &Pass, captures: &mut Vec<Capture>) -> Option<Reading> {
        let (mut reading, mut is_turned_away) = self.ask(step, pass.number, captures);
        // The session may have expired since the last pass.
        if matches!(reading.answer, Answer::Status(302 | 401)) && renew_session(self.results) {
            (reading, is_turned_away) = self.ask(step, pass.number, captures);
        }
        let login_len = self.client.request.login().len();
        // Some servers hide the data of a write from a visitor, with 404 or with another page.
        let lacks_data =
            pass.acknowledged() > login_len && matches!(reading.answer, Answer::Mismatch | Answer::Status(404));
        if (is_turned_away || lacks_data) && (1..=pass.acknowledged()).contains(&login_len) {
            if let Some(renewed) = self.client.request.log_in_again(&self.browser, pass.number, captures) {
                *captures = renewed;
                (reading, _) = self.ask(step, pass.number, captures);
                return (reading.answer != Answer::Status(429)).then_some(reading);
            }
            if is_turned_away {
                return Self::note_lock_out(step, pass);
            }
        }
        let has_own_login = step.uses(&self.names) || self.browser.has_own_session(pass.number);
        match &self.login {
            _ if reading.answer == Answer::Status(429) => None,
            // The second setup may also have named other data, so only a success is evidence.
            Some(login) if reading.answer.is_denial() => {
                let (again, _) = self.ask(step, pass.number, &[&login[..], captures].concat());
                (again.answer == Answer::Expected).then_some(again)
            }
            // The pass may have logged in itself, in a way that cannot be repeated.
            None if reading.answer.is_denial() && has_own_login => Self::note_lock_out(step, pass),
            _ => Some(reading),
        }
    }

    /// Records that the data of a complete pass could not be read after a fault. Returns `None`.
    fn note_lock_out(step: &Request, pass: &Pass) -> Option<Reading> {
        if pass.failure.is_none() {
            let address = step.http.as_deref().unwrap_or_default();
            let why = || {
                format!(
                    "`{address}` is denied after a fault, so its data or only its session is lost; log in with `setup`"
                )
            };
            runtime::current().with_ledger(|ledger| ledger.miss(Obligation::Comparison, address, &why));
        }
        None
    }

    /// Sends a read, and again after an error, which a stale connection of a pool can cause. Also returns whether it was
    /// denied, or has failed after a redirect.
    fn ask(&self, step: &Request, number: u64, captures: &[Capture]) -> (Reading, bool) {
        let mut session = Session::default();
        let mut fetch = || {
            session = Session::new(&self.browser, Role::Reread);
            fetch(&mut session, step, number, captures)
        };
        let first = fetch();
        let mut again = |failed| if reading_of(&failed).answer.is_error() { fetch() } else { Err(failed) };
        let reading = match (1..Reading::ATTEMPTS).fold(first, |result, _| result.or_else(&mut again)) {
            Ok((text, is_expected)) => {
                Reading { answer: if is_expected { Answer::Expected } else { Answer::Mismatch }, text }
            }
            Err(failed) => reading_of(&failed),
        };
        let is_turned_away =
            reading.answer.is_denial() || reading.answer != Answer::Expected && session.tab.was_redirected();
        (reading, is_turned_away)
    }
}
