//! The results of `verify`, `effects` and `never_wrong`, as invariants. The run waits for them, however long that takes.

use std::collections::{BTreeMap, BTreeSet};
use std::thread;
use std::time::Duration;

use tumult_base::judge::Obligation;
use tumult_runner::search::findings::checks;
use tumult_runtime::runtime;
use tumult_runtime::runtime::plain_checks::UNCOUNTED;
use tumult_runtime::runtime::requests::{Request, Requests};
use tumult_scenario::sim::SimInternals as _;
use tumult_sim::invariant::InvariantInfo;
use tumult_sim::{Invariant, Observed, Sim, Verdict, violated};

use super::definition::{self, Client};
use super::http::Role;
use super::placeholders::{Capture, Placeholders};
use super::request::{Answer, Failed, Reason, send};
use super::results::{Ended, Recent, Results};
use super::session::Session;
use super::{audit, jobs, verify};

/// The number of times in the duration of POST at which a wait looks at its condition, or a failed request is repeated.
pub(super) const STEPS: u32 = 20;
/// A number that no request has.
const NEVER_SENT: u64 = 987_654_321;
const READ_BACK: &str = "acknowledged requests can be read back";

/// The number of a request, and the named groups of its answer.
pub(super) type Sent = (u64, Vec<Capture>);

/// A violation that a client has found.
#[derive(Debug)]
pub(super) struct Finding {
    /// The title of the invariant. Several have the same ID.
    pub(super) title: &'static str,
    pub(super) text: String,
    /// The requests that have the defect, beginning with the one that the text names.
    pub(super) requests: Vec<u64>,
    /// The requests that have been read back, with any result.
    pub(super) checked: Vec<u64>,
}

impl Finding {
    /// Creates a finding about the last of the `checked` requests.
    pub(super) fn new(invariant: Invariant<Results>, text: String, checked: &[Sent]) -> Self {
        let checked: Vec<u64> = checked.iter().map(|(number, _)| *number).collect();
        Self { title: invariant.info.title, text, requests: Vec::from_iter(checked.last().copied()), checked }
    }
}

/// The progress of a client that reads its requests back.
#[derive(Debug, Default)]
pub(super) struct ReadBack {
    /// The number of answers so far.
    pub(super) done: usize,
    /// `None` until it has finished.
    pub(super) findings: Option<Vec<Finding>>,
    /// The first wrong reply.
    pub(super) wrong: Option<Finding>,
}

impl ReadBack {
    fn all(&self) -> impl Iterator<Item = &Finding> {
        self.wrong.iter().chain(self.findings.iter().flatten())
    }
}

/// Defines an invariant for each kind of finding. The tag `data` means a loss in the journal.
macro_rules! invariants {
    ($($name:ident = $check:expr, $tags:tt;)*) => {
        $(pub(super) const $name: Invariant<Results> = Invariant {
            info: &InvariantInfo { id: $check.0, title: $check.1, tags: &$tags, name: "verify", module: "", file: "", line: 0 },
            check: |results| verdict(results, $check.1),
        };)*
    };
}

invariants! {
    WRONG_REPLY = (checks::WRONG_EFFECT, "a request may fail, but its reply is never wrong"), [];
    DATA = (checks::LOST_EFFECT, READ_BACK), ["data"];
    LOST = (checks::LOST_EFFECT, "each accepted job takes effect"), ["data"];
    DUPLICATED = (checks::DUPLICATED, "no job takes effect twice"), [];
    UNREACHABLE = UNCOUNTED, [];
    LATE = (checks::NO_RECOVERY, "acknowledged requests take effect in time"), [];
}

/// Returns the invariants of a client, the gravest first.
pub(super) fn invariants(client: &Client) -> impl Iterator<Item = Invariant<Results>> + use<> {
    let of_reads: &[_] = match client {
        Client { verify: Some(_), .. } => &[DATA, LATE],
        Client { effects: Some(_), .. } => &[LOST, DUPLICATED, UNREACHABLE, LATE],
        _ => &[],
    };
    client.judges_replies().then_some(WRONG_REPLY).into_iter().chain(of_reads.iter().copied())
}

fn verdict(Results { client, read_back, flow, .. }: &Results, title: &str) -> Verdict {
    if read_back.findings.is_none() && flow.is_over && [READ_BACK, UNCOUNTED.1].contains(&title) {
        return violated!("`{}` has stopped after it had verified {} requests", client.name, read_back.done);
    }
    let found = read_back.all().find(|finding| finding.title == title);
    found.map_or(Verdict::Holds, |it| violated!("{}", it.text))
}

/// Returns the requests of a client for the report, if one of them has violated the invariant with this title.
pub(super) fn requests(sim: &Sim, Results { client, ended, read_back, .. }: &Results, title: &str) -> Option<Requests> {
    let findings: Vec<&Finding> = read_back.all().collect();
    let failed = *findings.iter().find(|finding| finding.title == title)?.requests.first()?;
    let suspects: BTreeSet<&u64> = findings.iter().flat_map(|it| &it.requests).collect();
    let checked: BTreeSet<&u64> = findings.iter().flat_map(|it| &it.checked).collect();
    let request = |ended: &Ended| {
        let number = ended.number?;
        let is_good = checked.contains(&number) && !suspects.contains(&number);
        Some(Request { number, begun: ended.begun, ended: ended.at, is_good })
    };
    let all: Vec<Request> = ended.iter().filter_map(request).collect();
    Some(Requests {
        client: sim.process_named(&client.name).0,
        noun: if client.effects.is_some() { "job" } else { "request" }.into(),
        failed: all.iter().position(|it| it.number == failed)?,
        all,
    })
}

/// Waits for the requests that have begun, and returns those that have succeeded.
///
/// # Errors
/// Says why there is none.
pub(super) fn acknowledged(results: &Observed<Results>, pause: Duration) -> Result<Vec<Sent>, String> {
    let last = results.read(|results| results.flow.begun);
    while results.read(|results| results.flow.waiting.range(..=last).next().is_some()) {
        thread::sleep(pause);
    }
    results.read(|Results { client, ended, .. }| {
        let succeeded = ended.iter().filter(|it| it.value.is_ok());
        let all: Vec<Sent> = succeeded.filter_map(|it| Some((it.number?, it.captures.clone()))).collect();
        if all.is_empty() {
            let why = ended.iter().collect::<Recent<'_>>().failure();
            return Err(format!("no request of `{}` has succeeded, so nothing was verified\n{why}", client.name));
        }
        record_equal_answers(client, &all);
        Ok(all)
    })
}

/// Sends `verify` or `effects` for the requests of a client.
pub(super) struct Reader<'a> {
    request: &'a definition::Request,
    results: &'a Observed<Results>,
    session: Session,
}

impl<'a> Reader<'a> {
    pub(super) fn new(request: &'a definition::Request, results: &'a Observed<Results>) -> Self {
        Self { request, results, session: results.read(|results| Session::new(&results.browser, Role::Check)) }
    }

    /// Reads one request back. A lost session is no lost data, so the client logs in again if it is turned away.
    pub(super) fn ask(&mut self, (number, captures): &Sent) -> Result<Answer, Failed> {
        let (client, browser) = self.results.read(|results| (results.client, results.browser.clone()));
        let mut result = send(&mut self.session, self.request, *number, captures);
        // Servers turn a visitor away in many ways, also with 404 or with another page. An outage is none of them.
        let may_need_login = |result: &Result<Answer, Failed>| {
            let is_refusal = |failed: &Failed| !matches!(failed.reason, Reason::Other | Reason::Status(500..));
            *number != NEVER_SENT && self.request.http.is_some() && result.as_ref().is_err_and(is_refusal)
        };
        if may_need_login(&result) && audit::renew_session(self.results) {
            result = send(&mut self.session, self.request, *number, captures);
        }
        if !may_need_login(&result) {
            return result;
        }
        if let Some(renewed) = client.request.log_in_again(&browser, *number, captures) {
            return send(&mut self.session, self.request, *number, &renewed);
        }
        // Without its login, a denial shows neither the data nor its loss.
        let has_login = !client.request.login().is_empty();
        result.map_err(|failed| {
            let is_denied = matches!(failed.reason, Reason::Status(401 | 403));
            let is_locked_out = has_login && (is_denied || self.session.tab.was_redirected())
                || is_denied && browser.has_own_session(*number);
            if is_locked_out { Failed { reason: Reason::Login, ..failed } } else { failed }
        })
    }
}

/// Returns the longest time that [`Reader::ask`] can take with this `request`.
pub(super) fn longest_ask(client: &Client, request: &definition::Request) -> Duration {
    let setup: Vec<_> = client.setup.iter().filter(|step| step.http.is_some()).collect();
    let logins = [setup, client.request.login().iter().collect()].into_iter().filter(|steps| !steps.is_empty());
    let steps = logins.flat_map(|steps| steps.into_iter().chain([request]));
    steps.map(definition::Request::longest).fold(request.longest(), Duration::saturating_add)
}

/// Records two requests that are read back by the same captured value, so that one effect would count for both.
fn record_equal_answers(client: &Client, sent: &[Sent]) {
    let Some(reader) = client.verify.iter().chain(&client.effects).find(|it| it.uses(&sent[0].1)) else { return };
    let mut seen = BTreeMap::new();
    for (number, captures) in sent {
        let values = Placeholders { machine: None, number: Some(*number), captures };
        if let Some(first) = seen.insert(reader.texts().map(|(_, text)| values.fill(text)).collect::<Vec<_>>(), number)
        {
            let why = || {
                format!(
                    "requests {first} and {number} of `{}` got the same ID, so one effect counts for both",
                    client.name
                )
            };
            runtime::current().with_ledger(|ledger| ledger.miss(Obligation::Check, "equal IDs", &why));
        }
    }
}

/// Records whether the check with this `key` can fail at all, unless the file allows that it cannot.
pub(super) fn try_unsent_request(
    results: &Observed<Results>,
    key: &str,
    sent: &Sent,
    finds: impl FnOnce(&Sent) -> bool,
) {
    let (name, mut captures) = results.read(|results| (&results.client.name, results.captures.clone()));
    captures.extend(sent.1.iter().map(|it| Capture::new(&it.name, &NEVER_SENT.to_string())));
    let why = format!("`{key}` of `{name}` may not notice a loss: it succeeds for the unsent request {NEVER_SENT}");
    let run = runtime::current();
    if !run.allows(Obligation::Check, &why) {
        run.executables.borrow_mut().incidents.deliberate_errors += 1;
        let can_fail = !finds(&(NEVER_SENT, captures));
        run.executables.borrow_mut().incidents.deliberate_errors -= 1;
        run.with_ledger(|ledger| ledger.record(Obligation::Check, &why, can_fail, &|| why.clone()));
    }
}

/// Continues the simulation after POST, which has lasted for `post`, for as long as a client gets further answers.
pub(super) fn wait(sim: &mut Sim, results: &Observed<Results>, post: Duration) {
    let client = results.read(|results| results.client);
    let Some(silence) = verify::longest_silence(client).or_else(|| jobs::longest_silence(client)) else { return };
    let (mut done, mut since) = (0, sim.now());
    while results.read(|results| results.read_back.findings.is_none())
        && sim.now() < since + silence + 2 * post
        && sim.advance_to(sim.now() + post / STEPS)
    {
        let now_done = results.read(|results| results.read_back.done);
        if now_done > done {
            (done, since) = (now_done, sim.now());
        }
    }
}
