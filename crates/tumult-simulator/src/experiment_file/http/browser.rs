//! [`Browser`]: the cookies of a client, and the pages to which its steps usually lead.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};

use cookie_store::Cookie;
use url::Url;

use super::cookies::Jar;
use super::landing::Habit;
use crate::experiment_file::definition::{Client, Request};

/// The purpose for which a request is sent.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(in crate::experiment_file) enum Role {
    Setup,
    /// A step of a pass.
    Step,
    /// A step whose client gives up at its redirect.
    FirstRequest,
    /// The repetition of a step that reads, at the end of a run.
    Reread,
    /// `verify`, `effects` or the query of an invariant.
    #[default]
    Check,
}

/// A handle to the state that the threads of a client share. It outlasts a crash of the client, like its captures.
#[derive(Clone, Debug, Default)]
pub(in crate::experiment_file) struct Browser {
    /// `None` for the query of an invariant, whose cookies last for one sample.
    client: Option<&'static Client>,
    state: Arc<Mutex<State>>,
}

#[derive(Clone, Debug, Default)]
struct State {
    shared: Jar,
    /// The further cookies of each pass, by its number.
    own: BTreeMap<u64, Jar>,
    /// The steps of the setup that have set a cookie.
    logins: BTreeSet<StepId>,
    habits: BTreeMap<StepId, Habit>,
}

/// The address of a request in the definition. It differs between processes, so nothing may depend on its order.
type StepId = usize;

fn id_of(step: &Request) -> StepId {
    std::ptr::from_ref(step).addr()
}

impl Browser {
    pub(in crate::experiment_file) fn new(client: &'static Client) -> Self {
        Self { client: Some(client), state: Arc::default() }
    }

    /// Returns a browser with the same cookies, whose new ones this one never sees.
    pub(in crate::experiment_file) fn detached(&self) -> Self {
        Self { client: self.client, state: Arc::new(self.with_state(|state| state.clone()).into()) }
    }

    /// `action` must not read a clock or wait, because a fault could then end the client while it holds the lock.
    fn with_state<T>(&self, action: impl FnOnce(&mut State) -> T) -> T {
        action(&mut self.state.lock().expect("a panic fails the run"))
    }

    /// Returns whether each pass is a new visitor. Such a flow may log in, and passes that overlap would otherwise write
    /// and read in each other's sessions.
    fn separates_passes(&self) -> bool {
        self.client.is_some_and(|client| {
            let steps = &client.request.0;
            client.writes() || steps.len() > 1 && steps.iter().any(|step| step.http.is_some() && !step.is_read())
        })
    }

    /// Returns whether a check reads the writes of the client back.
    pub(super) fn is_verified(&self) -> bool {
        self.client.is_some_and(Client::writes)
    }

    /// Returns the address for which cookies are kept. The `machines` of a request are replicas of one site.
    pub(super) fn site(&self, url: &Url) -> Url {
        let is_host = |name: &String| url.host_str().is_some_and(|host| host.eq_ignore_ascii_case(name));
        let mut lists = self.client.into_iter().flat_map(Client::requests).map(|request| &request.machines.0);
        let mut site = url.clone();
        if let Some(replicas) = lists.find(|replicas| replicas.iter().any(is_host)) {
            // After an error, the site remains the machine itself.
            _ = site.set_host(Some(&replicas[0]));
        }
        site
    }

    /// Returns the cookies for the requests with this `number`.
    pub(super) fn cookies(&self, role: Role, number: u64) -> Jar {
        self.with_state(|state| state.shared.with(state.own.get(&number).filter(|_| role != Role::Setup)))
    }

    /// Stores the cookies of a response. All passes get the new value of a cookie from the setup.
    pub(super) fn keep(&self, role: Role, number: u64, step: &Request, cookies: Vec<Cookie<'static>>) {
        for cookie in cookies {
            let is_deletion = cookie.is_expired();
            self.with_state(|state| {
                let is_shared = role == Role::Setup || !self.separates_passes() || state.shared.has(&cookie);
                let jar = if is_shared { &mut state.shared } else { state.own.entry(number).or_default() };
                if !is_deletion || jar.has(&cookie) {
                    jar.put(cookie);
                }
                state.logins.extend((role == Role::Setup && !is_deletion).then(|| id_of(step)));
            });
        }
    }

    /// Returns whether all cookies of a pass come from its own steps.
    pub(in crate::experiment_file) fn has_own_session(&self, number: u64) -> bool {
        self.with_state(|state| state.shared.is_empty() && state.own.get(&number).is_some_and(|jar| !jar.is_empty()))
    }

    /// Returns the steps of the setup that have set a cookie or send a password for it, and the pages that it reads before
    /// them. Its other steps may create or reset data.
    pub(in crate::experiment_file) fn login_steps(&self) -> Vec<&'static Request> {
        let setup = self.client.map_or(&[][..], |client| &client.setup);
        // A server can keep the session's cookie when the user logs in.
        let logs_in = |step: &Request| {
            self.with_state(|state| {
                state.logins.contains(&id_of(step)) || !state.logins.is_empty() && step.sends_password()
            })
        };
        let len = setup.iter().rposition(logs_in).map_or(0, |last| last + 1);
        setup[..len].iter().filter(|step| logs_in(step) || step.http.is_some() && step.is_read()).collect()
    }

    pub(super) fn with_habit<T>(&self, step: &Request, action: impl FnOnce(&mut Habit) -> T) -> T {
        self.with_state(|state| action(state.habits.entry(id_of(step)).or_default()))
    }
}
