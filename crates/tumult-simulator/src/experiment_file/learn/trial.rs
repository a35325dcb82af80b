//! [`Trial`]: tries guesses at flows against the service. It runs within a simulation, with the client of experiment files.

use std::collections::BTreeSet;
use std::thread;
use std::time::Duration;

use super::chain::{Chain, Read, User, Varied};
use super::credentials::Credentials;
use super::flow::{Flow, Step};
use super::links::Recording;
use crate::experiment_file::audit::PassState;
use crate::experiment_file::definition::{Client, Definition, Request};
use crate::experiment_file::http::{Browser, Role};
use crate::experiment_file::placeholders::Capture;
use crate::experiment_file::request::{Answer, Failed, Reason, send};
use crate::experiment_file::session::Session;
use crate::experiment_file::{check, variables};

/// A flow is kept if this many passes succeed.
const PASSES: u64 = 3;
/// Maximum number of the recorded writes of a route that are tried, and of those among which they are chosen.
const WRITES_MAX: usize = 3;
const COMPARED_MAX: usize = 20;
/// Maximum number of the guesses for each of them.
const GUESSES_MAX: usize = 24;
/// The time after which a request is repeated if it has met a rate limit.
const LIMIT_WINDOW: Duration = Duration::from_secs(61);
/// The time between two passes, as long as a flow runs alone.
const EVERY: Duration = Duration::from_secs(1);
/// The time for work that follows a reply.
const SETTLING: Duration = Duration::from_millis(200);

/// The facts that all trials need.
#[derive(Debug)]
pub(super) struct Sources {
    pub(super) definition: &'static Definition,
    pub(super) recording: Recording,
    pub(super) credentials: Credentials,
}

pub(super) struct Trial<'a> {
    sources: &'a Sources,
    /// The shared steps that have been sent.
    sent: BTreeSet<Step>,
    /// The setups that have failed, as they are with the tag 0.
    broken: BTreeSet<Vec<Step>>,
    tag: usize,
    /// The user of the last flow that has worked.
    usual_user: User,
}

/// A client whose setup has succeeded.
pub(super) struct ReadyClient {
    client: &'static Client,
    steps: Vec<Step>,
    browser: Browser,
    captures: Vec<Capture>,
    passes: u64,
    last: Option<PassState>,
}

impl<'a> Trial<'a> {
    pub(super) const fn new(sources: &'a Sources) -> Self {
        Self { sources, sent: BTreeSet::new(), broken: BTreeSet::new(), tag: 0, usual_user: User::Common }
    }

    /// Returns the first guess for some `writes` of a route that works, or the reason for which the first one fails.
    pub(super) fn learn(&mut self, writes: &[usize], has_preamble: bool) -> Result<Chain, String> {
        let Sources { recording, credentials, .. } = self.sources;
        let (mut tried, mut reason) = (BTreeSet::new(), None);
        let mut guesses: Vec<Vec<Chain>> =
            writes.iter().take(COMPARED_MAX).map(|write| self.guesses(*write, has_preamble)).collect();
        guesses.sort_by_cached_key(|guesses| {
            (recording.calls[guesses[0].write].sends_password(), guesses[0].len(recording))
        });
        for guesses in guesses.into_iter().take(WRITES_MAX) {
            let flows = guesses.into_iter().map(|chain| (chain.flow(recording, credentials, 0), chain));
            let new = flows.filter(|(flow, _)| tried.insert(flow.clone()));
            for (Flow { setup, .. }, chain) in new.take(GUESSES_MAX) {
                if reason.is_some() && self.broken.contains(&setup) {
                    continue;
                }
                // The setup of a common user must work for a second client too.
                let first = if chain.user == User::Common { self.start(&chain).map(drop) } else { Ok(()) };
                let ready = first.and_then(|()| self.start(&chain)).inspect_err(|_| _ = self.broken.insert(setup));
                match ready.and_then(|mut ready| ready.repeat(SETTLING)) {
                    Ok(()) => {
                        self.usual_user = if chain.user == User::OfPass { self.usual_user } else { chain.user };
                        return Ok(self.with_read(&chain).unwrap_or(chain));
                    }
                    Err(why) => _ = reason.get_or_insert(why),
                }
            }
        }
        Err(reason.expect("a route has a write"))
    }

    /// Returns the guesses for a write, beginning with those that are most likely to work and best for a search.
    fn guesses(&self, write: usize, has_preamble: bool) -> Vec<Chain> {
        let other = if self.usual_user == User::Common { User::OfClient } else { User::Common };
        let mut users = [self.usual_user, other, User::OfPass];
        // A new password, or the removal of an account, must not lock the other clients out.
        let call = &self.sources.recording.calls[write];
        let names_nothing = || {
            self.sources
                .recording
                .values(write)
                .iter()
                .all(|(slot, _)| !tumult_base::is_value(&slot.text) || Credentials::is_secret(slot))
        };
        if call.sends_password() || call.method != "POST" && names_nothing() {
            users = [User::OfPass, User::OfClient, User::Common];
        }
        let fewer = (1..=3).map(|position| Varied::Names(Some(position)));
        let values = [Varied::Names(None), Varied::Texts].into_iter().chain(fewer).chain([Varied::Nothing]);
        let mut all = vec![];
        for (value_rank, varied) in values.enumerate() {
            for (user_rank, user) in users.into_iter().enumerate() {
                for (has_history, keeps_host) in [(false, false), (true, false), (false, true)] {
                    let doubt = value_rank.min(2) + user_rank + usize::from(has_history) + 2 * usize::from(keeps_host);
                    all.push((doubt, Chain { write, user, varied, has_history, keeps_host, has_preamble, read: None }));
                }
            }
        }
        all.sort_by_key(|(doubt, _)| *doubt);
        all.into_iter().map(|(_, chain)| chain).collect()
    }

    /// Returns the chain with the first read that shows the effect of its write.
    fn with_read(&mut self, chain: &Chain) -> Option<Chain> {
        chain.reads(&self.sources.recording).into_iter().find_map(|target| {
            let guess = Chain { read: Some(Read { target, ..Read::default() }), ..chain.clone() };
            let guess = Chain { read: Some(self.examine_read(&guess)?), ..guess };
            self.repeat(&guess).ok().map(|_| guess)
        })
    }

    /// Sends the read of a chain before and after its write. Returns it with its expectation, if it shows a difference.
    fn examine_read(&mut self, chain: &Chain) -> Option<Read> {
        let (ReadyClient { client, browser, captures, .. }, flow) = (self.start(chain).ok()?, self.flow(chain));
        let ([earlier @ .., write, read], [.., written, last]) = (&client.request.0[..], &flow.steps[..]) else {
            return None;
        };
        let mut pass = PassState::new(1, &captures, &browser);
        earlier.iter().try_for_each(|step| pass.send(step).map(drop)).ok()?;
        let mut ask = |step: &Request| pass.send(step).map(|answer| answer.text).map_err(|failed| failed.reason);
        let [before, result, after, again] = [read, write, read, read].map(&mut ask);
        let target = result.ok().and(chain.read.clone())?.target;
        match &after {
            Err(Reason::Status(status @ (404 | 410))) if before.is_ok() => {
                Some(Read { target, status: Some(*status), shown: None })
            }
            Ok(text) => {
                let is_new =
                    |value: String| text.contains(&value) && !before.as_ref().is_ok_and(|old| old.contains(&value));
                let shown = written.varied.iter().position(|value| is_new(value.replace("{n}", "1")));
                // A later item can be missing from the first page of a list.
                let read = Read { target, status: None, shown: shown.filter(|_| last.url.contains('{')) };
                (shown.is_some() || before != after && after == again).then_some(read)
            }
            Err(_) => None,
        }
    }

    fn flow(&self, chain: &Chain) -> Flow {
        let flow = chain.flow(&self.sources.recording, &self.sources.credentials, self.tag);
        Flow { name: super::LEARNER.into(), every: EVERY, ..flow }
    }

    /// Makes the setup and the passes of a chain.
    pub(super) fn repeat(&mut self, chain: &Chain) -> Result<ReadyClient, String> {
        let mut ready = self.start(chain)?;
        ready.repeat(SETTLING).map(|()| ready)
    }

    /// Makes the setup of a chain, with values that no earlier one has had.
    fn start(&mut self, chain: &Chain) -> Result<ReadyClient, String> {
        self.tag += 1;
        self.set_up(&self.flow(chain).without(&self.sent))
    }

    /// Reads a flow from its text, as a file would have it, and makes its setup.
    pub(super) fn set_up(&mut self, flow: &Flow) -> Result<ReadyClient, String> {
        let text = flow.to_string();
        let mut client: Client = toml::from_str(&text).map_err(|error| error.message().to_owned())?;
        client.share_headers();
        let secrets = self.sources.credentials.used_in(&text);
        let mut requests = client.setup.iter_mut().chain(&mut client.request.0);
        requests.try_for_each(|request| variables::fill(request, &secrets)).map_err(|failed| failed.text)?;
        check::client("flow", &client, self.sources.definition).map_err(|problem| problem.to_string())?;
        let client: &Client = Box::leak(Box::new(client));
        let (browser, mut captures) = (Browser::new(client), vec![]);
        for (request, step) in client.setup.iter().zip(&flow.setup) {
            let mut session = Session::new(&browser, Role::Setup);
            let answer = patiently(|| send(&mut session, request, 1, &captures));
            captures = as_recorded(answer, (request, step), session.tab.was_written())?.captures;
            self.sent.extend(step.is_shared.then(|| step.clone()));
        }
        Ok(ReadyClient { client, steps: flow.steps.clone(), browser, captures, passes: 0, last: None })
    }
}

impl ReadyClient {
    /// Sends the passes of a trial, with a `pause` after each.
    pub(super) fn repeat(&mut self, pause: Duration) -> Result<(), String> {
        (0..PASSES).try_for_each(|_| self.pass().inspect(|()| thread::sleep(pause)))
    }

    fn pass(&mut self) -> Result<(), String> {
        self.passes += 1;
        let pass = self.last.insert(PassState::new(self.passes, &self.captures, &self.browser));
        let prefix = if self.passes > 1 { format!("in pass {}, ", self.passes) } else { String::new() };
        for (request, step) in self.client.request.0.iter().zip(&self.steps) {
            let answer = pass.send(request);
            as_recorded(answer, (request, step), pass.was_redirected()).map_err(|why| prefix.clone() + &why)?;
        }
        Ok(())
    }

    /// Checks that the data of its last pass remains, and that a further pass works.
    pub(super) fn check(&mut self) -> Result<(), String> {
        if let (Some(pass), Some(read)) = (&mut self.last, self.client.request.0.last().filter(|step| step.is_read())) {
            patiently(|| pass.send(read)).map_err(|failed| describe(read, &failed))?;
        }
        thread::sleep(EVERY);
        self.pass()
    }
}

/// Repeats a request once if it meets a rate limit. The clients of a file retry their setup too.
fn patiently(mut send: impl FnMut() -> Result<Answer, Failed>) -> Result<Answer, Failed> {
    send().or_else(|failed| {
        if failed.reason != Reason::Status(429) {
            return Err(failed);
        }
        thread::sleep(LIMIT_WINDOW);
        send()
    })
}

/// Returns the answer to a step, unless it lacks the redirect that the test has got.
fn as_recorded(
    answer: Result<Answer, Failed>,
    (request, step): (&Request, &Step),
    is_redirected: bool,
) -> Result<Answer, String> {
    let answer = answer.map_err(|failed| describe(request, &failed))?;
    if step.is_redirected && step.status.is_none() && !is_redirected {
        return Err(describe(request, &"the test has got a redirect, but the flow gets a page".into()));
    }
    Ok(answer)
}

fn describe(request: &Request, failed: &Failed) -> String {
    let url = request.http.as_deref().unwrap_or_default();
    format!("`{} /{}` fails: {}", request.method(), url.splitn(4, '/').nth(3).unwrap_or_default(), failed.text)
}
