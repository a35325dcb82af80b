//! Asks the questions at the end of a run, in the process of a client: its reads, its failed writes, and its reads again.

use std::thread::sleep;

use tumult_base::VecMap;
use tumult_base::judge::Obligation;
use tumult_oracle::{Look, Operation, Question, Round};
use tumult_runtime::runtime;
use tumult_scenario::audit::{Answer, Pass, Reading};
use tumult_sim::Observed;

use super::{Due, POLL, PassState, expiry, reading_of, renew_session, steps};
use crate::experiment_file::definition::{Client, Request};
use crate::experiment_file::http::{Browser, Role};
use crate::experiment_file::placeholders::Capture;
use crate::experiment_file::request::fetch;
use crate::experiment_file::results::Results;
use crate::experiment_file::session::Session;

/// Maximum number of failed writes that are repeated.
const RETRIES_MAX: usize = 6;
/// Number of errors in a row from which data counts as unreadable.
const ATTEMPTS: usize = 3;

/// Answers each round of questions after the last request of a client, if the search has any.
pub(in crate::experiment_file) fn answer_questions(client: &'static Client, results: &Observed<Results>) {
    if !results.read(|results| results.audit.is_questioned) {
        return;
    }
    while !results.read(|results| results.waiting.is_empty()) {
        sleep(POLL);
    }
    results.update(|Results { audit, .. }| {
        if audit.script.get_mut().is_none() {
            choose_looks(client, audit.passes.values_mut().map(|state| &mut state.pass).collect());
        }
    });
    let mut passes: Vec<PassState> = results.read(|results| results.audit.passes.values().cloned().collect());
    let reader = Reader::new(client, results);
    for round in [Round::Read, Round::Retry, Round::Reread] {
        results.update(|results| results.audit.is_idle = true);
        let Due { process, reads_shared_data, .. } = loop {
            match results.read(|results| results.audit.due) {
                Some(due) if due.round == round => break due,
                _ if round == Round::Read => expiry::look(client, results),
                _ => {}
            }
            sleep(POLL);
        };
        let mut replies = if round == Round::Retry {
            reader.retry(&mut passes)
        } else {
            reader.read(&mut passes, reads_shared_data, None)
        };
        results.read(|Results { audit, .. }| match round {
            Round::Read => audit.watched.restore(&mut replies),
            _ => audit.watched.omit(&mut replies),
        });
        let question = |(step, pass)| Question { operation: Operation { client: process, step }, pass, round };
        results.update(|results| {
            results.audit.replies.extend(replies.into_iter().map(|(key, reply)| (question(key), reply)));
        });
        passes.retain(|state| state.pass.look == Look::Retry);
    }
    results.update(|results| results.audit.is_idle = true);
}

/// Sends the reads about some `passes` outside the rounds: those of some `steps`, or else all.
pub(super) fn read_now(
    client: &'static Client,
    results: &Observed<Results>,
    passes: &mut [PassState],
    steps: Option<&[usize]>,
) -> Replies {
    Reader::new(client, results).read(passes, true, steps)
}

/// Reads each pass that can have data. Within an outage, only the first and the last one can have reached a server.
fn choose_looks(client: &Client, mut passes: Vec<&mut Pass>) {
    let (steps, mut retries) = (&client.request.0, 0..RETRIES_MAX);
    let has_begun: Vec<bool> = passes.iter().map(|pass| pass.acknowledged() > 0).collect();
    for (index, pass) in passes.iter_mut().enumerate() {
        if has_begun[index.saturating_sub(1)..has_begun.len().min(index + 2)].contains(&true) {
            let has_failed_write = steps.get(pass.acknowledged()).is_some_and(|step| !step.is_read());
            let retries = has_failed_write && steps.iter().any(Request::is_read) && retries.next().is_some();
            pass.look = if retries { Look::Retry } else { Look::Read };
        }
    }
}

/// Replies, by the index of their step and by the pass whose data they show.
pub(super) type Replies = VecMap<(usize, Option<u64>), Reading>;

struct Reader<'a> {
    client: &'static Client,
    /// The named groups of a complete pass.
    names: Vec<Capture>,
    /// The named groups of the setup, if that was repeated.
    login: Option<Vec<Capture>>,
    results: &'a Observed<Results>,
    browser: Browser,
}

impl<'a> Reader<'a> {
    fn new(client: &'static Client, results: &'a Observed<Results>) -> Self {
        let (browser, login) = results
            .read(|results| (results.browser.clone(), results.audit.logged_in_at.map(|_| results.captures.clone())));
        Self { client, names: steps::own_captures(client), login, results, browser }
    }

    /// Sends each read for which a pass has the values. One that is the same for all passes is sent once.
    fn read(&self, passes: &mut [PassState], reads_shared_data: bool, only: Option<&[usize]>) -> Replies {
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
        let reading = match (1..ATTEMPTS).fold(first, |result, _| result.or_else(&mut again)) {
            Ok((text, is_expected)) => {
                Reading { answer: if is_expected { Answer::Expected } else { Answer::Mismatch }, text }
            }
            Err(failed) => reading_of(&failed),
        };
        let is_turned_away =
            reading.answer.is_denial() || reading.answer != Answer::Expected && session.tab.was_redirected();
        (reading, is_turned_away)
    }

    /// Repeats the step at which each pass has failed.
    fn retry(&self, passes: &mut [PassState]) -> Replies {
        let retry = |state: &mut PassState| {
            let step = state.pass.acknowledged();
            state.pass.sent.truncate(step);
            _ = state.send(&self.client.request.0[step]);
            let success = Reading { answer: Answer::Expected, text: String::new() };
            ((step, Some(state.pass.number)), state.pass.failure.clone().unwrap_or(success))
        };
        passes.iter_mut().map(retry).collect()
    }
}
