//! [`Load`]: counts requests, attempts and answers, and requires that the system serves its load after the faults.
//!
//! A system is metastable if it stays overloaded after the trigger of the overload has ended, because its own work, such
//! as retries, keeps it overloaded (Bronson et al., "Metastable Failures in Distributed Systems", `HotOS` 2021).

mod history;
mod judgement;

use std::fmt;
use std::sync::Arc;

use super::Observed;
use super::recovery::Window;
use judgement::{AMPLIFICATION_MAX, GOODPUT_SHARE_MIN, Judgement, REQUESTS_MIN};
use tumult_base::Time;
use tumult_base::judge::{Ledger, Obligation};
use tumult_runtime::runtime::{Stuck, with};

pub(crate) use history::History;

/// The requests of the clients. Returned by [`Sim::goodput_recovers`](crate::sim::Sim::goodput_recovers); clones refer to
/// the same requests.
#[derive(Clone, Debug)]
pub struct Load {
    history: Observed<History>,
}

/// A request of a client. If it is dropped without [`done`](Self::done), it has failed.
#[derive(Debug)]
#[must_use = "call `attempt` each time the request is sent, and `done` for its reply"]
pub struct Request {
    history: Observed<History>,
    /// Its index in the history; `None` in the destructors of a process that has ended.
    index: Option<Arc<usize>>,
}

/// The rates of the requests in a period.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct LoadRate {
    /// Requests per second.
    pub requests: f64,
    /// Requests per second that got a reply in time.
    pub goodput: f64,
    /// Attempts per request: 1 without retries.
    pub amplification: f64,
}

/// The load before, during and after the faults.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Goodput {
    /// From the first request to the first fault.
    pub before: LoadRate,
    /// From the first fault to the end of the faults.
    pub during: LoadRate,
    /// The second half of the time that the system has to recover.
    pub after: LoadRate,
}

impl Load {
    pub(crate) const fn new(history: Observed<History>) -> Self {
        Self { history }
    }

    /// Records that a client makes a request. Call this once for each request, whatever its number of attempts.
    pub fn request(&self) -> Request {
        let now = with(|world| world.now());
        Request { index: self.history.try_update(|history| history.add_request(now)), history: self.history.clone() }
    }

    /// Returns the load before, during and after the faults. `None` until the system has been judged, and if there was
    /// no fault.
    pub fn goodput(&self) -> Option<Goodput> {
        self.result().map(|(goodput, _)| goodput)
    }

    fn result(&self) -> Option<(Goodput, Judgement)> {
        self.history.read(|history| history.result)
    }

    /// Returns whether the run may pass. Judges the load at the end of the window.
    pub(crate) fn is_acceptable(&self, window: &Window, now: Time) -> bool {
        if window.trigger.is_none() {
            return true;
        }
        if now < window.until {
            return false;
        }
        self.history.update(|history| history.result = Some((history.goodput(window), Judgement::of(history, window))));
        self.result().is_some_and(|(_, judgement)| !judgement.is_failure())
    }

    /// Describes a load that is not acceptable.
    pub(crate) fn degradation(&self, window: &Window) -> (Option<Stuck>, String) {
        let Some((Goodput { after, .. }, judgement)) = self.result() else {
            return (None, "the load was not measured".into());
        };
        let (half, until) = (window.half(), window.until);
        match judgement {
            Judgement::Stalled => {
                (None, format!("the goodput is unknown, because no request was made from {half} to {until}"))
            }
            Judgement::NeverServed => (None, "the load still has no request that is `done`".into()),
            _ => (Some(Stuck::Metastable), format!("the load has not recovered: {},", after.summary())),
        }
    }

    /// Returns a table of the load over time, with a line break before each row.
    pub(crate) fn timeline(&self, window: &Window) -> String {
        self.history.read(|history| history.timeline(window))
    }

    /// Records whether a passing run has shown that the load recovers.
    pub(crate) fn record(&self, ledger: &mut Ledger) {
        const NAME: &str = "goodput_recovers";
        const FIX: &str = "make more requests, start the faults later, or allow more time";
        let why = match self.result() {
            Some((_, Judgement::Recovered)) => return ledger.meet(Obligation::Check, NAME, 1),
            // Other seeds that recover must not hide this one.
            Some((goodput, Judgement::Doubtful)) => {
                return ledger.miss(Obligation::RecoveryTime, NAME, &|| {
                    format!("the load may not have recovered ({goodput}), but too few requests were made or `done` to prove it; {FIX}")
                });
            }
            Some(_) => {
                format!("it needs {REQUESTS_MIN} `done` requests before the faults, and as many after them; {FIX}")
            }
            None => "no fault occurred".to_owned(),
        };
        ledger.miss(Obligation::Check, NAME, &|| format!("`{NAME}` compared nothing: {why}"));
    }
}

impl Request {
    /// Records that the request is sent: the first time, or again.
    pub fn attempt(&self) {
        let now = with(|world| world.now());
        if let Some(&index) = self.index.as_deref() {
            self.history.update(|history| history.add_attempt(index, now));
        }
    }

    /// Records that the request got a reply while it was still useful to the client.
    pub fn done(self) {
        let now = with(|world| world.now());
        if let Some(&index) = self.index.as_deref() {
            self.history.update(|history| history.add_answer(index, now));
        }
    }
}

impl LoadRate {
    fn summary(&self) -> String {
        let Self { requests, goodput, amplification } = self;
        format!("goodput {goodput:.1}/s of {requests:.1}/s offered, with {amplification:.1} attempts per request")
    }
}

impl Goodput {
    /// Whether the goodput after the faults is at least 80 % of that before them, as a rate or as a share of the requests,
    /// with fewer than twice as many attempts per request. Without a request before the faults, the result is `true`.
    ///
    /// This compares only the rates. [`Sim::goodput_recovers`](crate::sim::Sim::goodput_recovers) also considers the
    /// number of requests behind them.
    pub fn has_recovered(&self) -> bool {
        let Self { before, after, .. } = self;
        let amplified = before.amplification > 0.0 && after.amplification >= AMPLIFICATION_MAX * before.amplification;
        let expected = before.goodput * (after.requests / before.requests).min(1.0);
        before.requests == 0.0 || (after.requests > 0.0 && after.goodput >= GOODPUT_SHARE_MIN * expected && !amplified)
    }
}

impl fmt::Display for Goodput {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { before, during, after } = self;
        write!(
            f,
            "goodput {:.1}/s before the faults, {:.1}/s during, {:.1}/s after; attempts for each request {:.1}, {:.1}, \
             {:.1}",
            before.goodput,
            during.goodput,
            after.goodput,
            before.amplification,
            during.amplification,
            after.amplification
        )
    }
}
