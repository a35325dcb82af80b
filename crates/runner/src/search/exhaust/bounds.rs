//! The bounds of an exhaustive search, and the methods of [`Search`] that set them.

use std::time::Duration;

use crate::search::builder::Search;
use crate::search::environment::{self, Environment};
use crate::search::subject::TestDecl;
use tumult_base::{Error, Kind, Time, parse_duration};

/// The bounds as they were set.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(in crate::search) struct Bounds {
    pub(in crate::search) faults: Option<u32>,
    pub(in crate::search) crashes: Option<u32>,
    pub(in crate::search) losses_until: Option<Duration>,
    /// Number of states at each crash point, in a search of these.
    pub(in crate::search) crash_states: Option<u32>,
    pub(in crate::search) kind: Option<SearchKind>,
}

/// The searches that derive their cases from one undisturbed run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum SearchKind {
    /// Divides its time among all others.
    Auto,
    Requests,
    Races,
}

impl SearchKind {
    pub(in crate::search) fn named(name: &str) -> Option<Self> {
        [Self::Auto, Self::Requests, Self::Races].into_iter().find(|search| search.name() == name)
    }

    pub(in crate::search) const fn name(self) -> &'static str {
        match self {
            Self::Auto => "auto",
            Self::Requests => "requests",
            Self::Races => "races",
        }
    }
}

/// The bounds of a search that is exhaustive.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::search) struct CompleteBounds {
    pub(super) faults: u32,
    pub(super) crashes: u32,
    /// Messages that are sent at this time or later are not lost.
    pub(super) losses_until: Time,
}

impl Bounds {
    /// Returns the bounds that the environment asks for, or else those of the test.
    ///
    /// # Errors
    /// Returns an error if a declared value is invalid.
    pub(in crate::search) fn requested(decl: &TestDecl, env: &Environment) -> Result<Self, Error> {
        let bounds =
            env.crash_states.map_or_else(|| Self::of(decl), |states| Ok(Self::of_crash_points(Some(states))))?;
        if bounds.is_auto() && env.strategy.is_some() {
            return Ok(Self::default());
        }
        // `TUMULT_SEARCH` replaces only `auto` and a search of seeds. A test of any other one is written for its faults.
        let is_replaceable = bounds.is_auto() || !bounds.is_exhaustive();
        Ok(Self { kind: env.kind.filter(|_| is_replaceable).or(bounds.kind), ..bounds })
    }

    fn of_crash_points(crash_states: Option<u32>) -> Self {
        Self { crash_states, ..Self::default() }
    }

    /// Returns whether the search runs plans, crash points or requests instead of seeds.
    pub(in crate::search) const fn is_exhaustive(self) -> bool {
        self.faults.is_some() || self.crash_states.is_some() || self.kind.is_some()
    }

    pub(in crate::search) fn is_auto(self) -> bool {
        self.kind == Some(SearchKind::Auto)
    }

    /// Returns the bounds that a test declares as its kind of search: `max_faults = 2, losses_until = 300ms`.
    ///
    /// # Errors
    /// Returns an error if a value is invalid.
    fn of(decl: &TestDecl) -> Result<Self, Error> {
        let mut bounds = Self::default();
        for bound in decl.search.unwrap_or_default().split(", ") {
            bounds.kind = bounds.kind.or(SearchKind::named(bound));
            let Some((key, value)) = bound.split_once(" = ") else { continue };
            let error = |fix: String| Error::new(Kind::Environment, format!("read `{bound}`: {fix}"));
            let number = || value.parse().map_err(|_| error("expected a small integer".to_owned()));
            match key {
                "max_faults" => bounds.faults = Some(number()?),
                "max_crashes" => bounds.crashes = Some(number()?),
                "losses_until" if parse_duration(value) == Ok(Duration::ZERO) => {
                    bounds.losses_until = Some(Duration::ZERO);
                }
                "losses_until" => bounds.losses_until = Some(environment::duration(value).map_err(error)?),
                "crash_states" => bounds.crash_states = Some(environment::crash_states(value).map_err(error)?),
                _ => {
                    return Err(error("expected `max_faults`, `max_crashes`, `losses_until` or `crash_states`".into()));
                }
            }
        }
        Ok(bounds)
    }

    /// Returns the complete bounds, or `None` if the search runs no plans.
    ///
    /// # Panics
    /// Panics if there is a bound other than the number of faults, but not this number, or if the search also has
    /// crash states.
    #[track_caller]
    pub(in crate::search) fn checked(self) -> Option<CompleteBounds> {
        if let Some(kind @ (SearchKind::Auto | SearchKind::Races)) = self.kind {
            assert!(
                matches!(self, Self { faults: None, crashes: None, losses_until: None, crash_states: None, .. }),
                "failed to search: the search `{}` has no limits such as `max_faults`; remove them",
                kind.name()
            );
        }
        if self.kind.is_some() {
            assert!(
                matches!(
                    self,
                    Self { faults: None | Some(1 | 2), crashes: None, losses_until: None, crash_states: None, .. }
                ),
                "failed to search: the only limit of a request search is `max_faults`, which must be 1 or 2; remove other limits"
            );
            return None;
        }
        let Some(faults) = self.faults else {
            assert!(
                self.crashes.is_none() && self.losses_until.is_none(),
                "failed to search: `max_crashes` and `losses_until` limit an exhaustive search; add `max_faults`"
            );
            return None;
        };
        assert!(
            self.crash_states.is_none(),
            "failed to search: `max_faults` and `crash_states` select different searches; remove one of them"
        );
        let losses_until = self.losses_until.map_or(Time::MAX, |until| Time::ZERO + until);
        Some(CompleteBounds { faults, crashes: self.crashes.unwrap_or(faults), losses_until })
    }
}

impl Search {
    /// Runs every plan with at most `faults` faults instead of many seeds.
    ///
    /// A fault is a lost message or a permanent server crash. If any such plan fails, the search reports a minimal
    /// counterexample: a failing plan with the fewest faults. All runs use the same seed, with fixed latencies and a
    /// fixed task order, so use a scenario with few messages: each additional fault multiplies the number of runs by
    /// the number of messages and steps.
    ///
    /// ```
    /// use std::time::Duration;
    /// use tumult_sim::{Sim, net::UdpSocket, search::Search, time::timeout};
    ///
    /// // The client sends its message twice, so it tolerates one lost message, but not two.
    /// let found = Search::new("two attempts").max_faults(2).max_crashes(0).run(|sim: &mut Sim| {
    ///     let server = sim.client("server", || async {
    ///         let socket = UdpSocket::bind("0.0.0.0:7").await.unwrap();
    ///         timeout(Duration::from_secs(1), socket.recv_datagram()).await.is_ok()
    ///     });
    ///     sim.process("client", || async {
    ///         let socket = UdpSocket::bind("0.0.0.0:0").await.unwrap();
    ///         for _ in 0..2 {
    ///             tumult_sim::time::sleep(Duration::from_millis(10)).await;
    ///             socket.send_to(b"hello", "server:7").await.unwrap();
    ///         }
    ///     });
    ///     assert_eq!(sim.run().output::<bool>(server), Some(&true));
    /// });
    /// assert_eq!(found.faults_tolerated(), Some(1));
    /// assert_eq!(found.plan().unwrap().len(), 2);
    /// ```
    pub fn max_faults(mut self, faults: u32) -> Self {
        self.bounds.faults = Some(faults);
        self
    }

    /// Injects faults at each distinct request of one run, instead of running many seeds.
    ///
    /// A request is data that a process sends over a TCP connection that it has opened. At each one, the search breaks
    /// the connection before and after its effect, delays the reply, replies with a retryable error, and kills or
    /// pauses each of the two processes that is a server. It also drops each `cancellable` future at each of its
    /// suspension points. It continues after a failure, and its report lists the distinct causes.
    ///
    /// With [`max_faults(2)`](Self::max_faults), a search that has passed adds a second fault during each recovery.
    pub fn requests(mut self) -> Self {
        self.bounds.kind = Some(SearchKind::Requests);
        self
    }

    /// Lets each distinct request of one run race with others, instead of running many seeds.
    ///
    /// The search holds a request at each call that its service makes, and meanwhile runs a copy of it, another request or
    /// background work that touches the same data. It also starts a second instance of each server that writes during its
    /// startup. It fails for an outcome that neither serial order gives, such as a lost update, so the test needs no checks.
    pub fn races(mut self) -> Self {
        self.bounds.kind = Some(SearchKind::Races);
        self
    }

    /// Divides the [time](Self::time) among all searches that apply, and reports the distinct failure modes.
    ///
    /// Besides the test's own checks, it compares each run with an undisturbed one: servers must start again, requests must
    /// succeed again, and an acknowledged request must have its usual effects. Without a time limit, it ends after ten minutes,
    /// or when it has tried each directed case and as many random ones as the test has [seeds](Self::seeds).
    pub fn auto(mut self) -> Self {
        self.bounds.kind = Some(SearchKind::Auto);
        self
    }

    /// Stops [`auto`](Self::auto), or a search of [requests](Self::requests) or [races](Self::races), at its first failure.
    pub fn fail_fast(mut self) -> Self {
        self.after_failure = None;
        self
    }

    /// Limits the number of crashes in each plan of an exhaustive search. Default: the maximum number of faults.
    pub fn max_crashes(mut self, crashes: u32) -> Self {
        self.bounds.crashes = Some(crashes);
        self
    }

    /// Restricts an exhaustive search to losing messages sent before this virtual time. By default, any message can be
    /// lost. With [`Duration::ZERO`], processes crash, but no message is lost.
    ///
    /// Protocols that retry need this limit: given enough time after the last loss, they must succeed.
    pub fn losses_until(mut self, until: Duration) -> Self {
        self.bounds.losses_until = Some(until);
        self
    }

    /// Cuts the power at every crash point of one run instead of running many seeds, and tries up to `states` disk
    /// states at each.
    ///
    /// There is a crash point before each write, sync, rename and other change of a disk, and one after its last
    /// change. The process restarts immediately, and the run continues with its own checks. If a point allows more than
    /// `states` states, the search tries a sample. It fails with the smallest loss, or returns [`Found::crash_states`].
    /// Startup has crash points only with [`Sim::crash_first_start`](tumult_scenario::sim::Sim::crash_first_start).
    ///
    /// ```
    /// use tumult_sim::{Sim, disk, search::Search};
    ///
    /// let found = Search::new("no sync").crash_states(16).run(|sim: &mut Sim| {
    ///     let saved = sim.observe("saved", false);
    ///     sim.client("app", async move || {
    ///         assert!(!saved.get() || disk::read("/file").await.is_ok_and(|bytes| bytes == b"text"));
    ///         disk::write("/file", "text").await.unwrap();
    ///         saved.update(|saved| *saved = true);
    ///     });
    ///     sim.run();
    /// });
    /// assert!(found.plan().unwrap().to_string().contains("power-cycle app losing"));
    /// ```
    ///
    /// # Panics
    /// Panics if `states` is 0. The search panics if no disk changes, or if its changes take no time.
    ///
    /// [`Found::crash_states`]: crate::search::Found::crash_states
    #[track_caller]
    pub fn crash_states(mut self, states: u32) -> Self {
        assert!(states > 0, "the number of crash states must not be 0");
        self.bounds.crash_states = Some(states);
        self
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn declared(search: &'static str) -> Result<Bounds, Error> {
        Bounds::of(&TestDecl { search: Some(search), ..crate::search::trials::DECL })
    }

    #[test]
    fn declared_bounds_are_read() {
        let until = |ms| Some(Duration::from_millis(ms));
        let bounds = declared("max_faults = 2, max_crashes = 0, losses_until = 300ms").unwrap();
        assert_eq!(bounds, Bounds { faults: Some(2), crashes: Some(0), losses_until: until(300), ..Bounds::default() });
        let bounds = declared("max_faults = 1, losses_until = 0ms").unwrap();
        assert_eq!(bounds, Bounds { faults: Some(1), crashes: None, losses_until: until(0), ..Bounds::default() });
        assert_eq!(declared("crash_states = 16").unwrap(), Bounds::of_crash_points(Some(16)));
        assert_eq!(declared("portfolio").unwrap(), Bounds::default());
    }

    #[test]
    fn variable_replaces_only_auto_and_a_search_of_seeds() {
        for (search, asked, expected) in [
            ("rates", "requests", Some(SearchKind::Requests)),
            ("rates", "seeds", None),
            ("auto", "races", Some(SearchKind::Races)),
            ("auto", "seeds", None),
            ("requests", "seeds", Some(SearchKind::Requests)),
            ("max_faults = 1", "requests", None),
        ] {
            let env = Environment::from_lookup(&|name| (name == "TUMULT_SEARCH").then(|| asked.into())).unwrap();
            let bounds = Bounds::requested(&TestDecl { search: Some(search), ..crate::search::trials::DECL }, &env);
            assert_eq!(bounds.unwrap().kind, expected, "{search}, {asked}");
        }
    }

    #[test]
    fn invalid_bound_is_named() {
        let message = declared("max_faults = 1, losses_until = 300").unwrap_err().to_string();
        assert!(message.contains("`losses_until = 300`: expected a duration"), "{message}");
        assert!(declared("max_faults = many").is_err() && declared("max_loss = 1").is_err());
    }
}
