//! [`Load`]: counts requests, attempts and answers, and compares their rates before, during and after the faults.
//!
//! A system is metastable if it stays overloaded after the trigger of the overload has ended, because its own work, such
//! as retries, keeps it overloaded (Bronson et al., "Metastable Failures in Distributed Systems", `HotOS` 2021).

use std::fmt;

use super::Observed;
use super::recovery::Window;
use tumult_base::Time;
use tumult_runtime::runtime::{Stuck, with};

/// The goodput has recovered if it reaches at least this part of the goodput before the faults.
const GOODPUT_SHARE_MIN: f64 = 0.8;
/// The load has recovered if each request takes less than this multiple of the attempts before the faults.
const AMPLIFICATION_MAX: f64 = 2.0;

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

/// The times of all events, each list in order.
#[derive(Debug, Default)]
pub(crate) struct History {
    requests: Vec<Time>,
    attempts: Vec<Time>,
    answers: Vec<Time>,
    measured: Option<Goodput>,
}

impl Load {
    pub(crate) const fn new(history: Observed<History>) -> Self {
        Self { history }
    }

    /// Records that a client makes a request. Call this once for each request, whatever its number of attempts.
    pub fn request(&self) -> Request {
        let now = with(|world| world.now());
        self.history.update(|history| history.requests.push(now));
        Request { history: self.history.clone() }
    }

    /// Returns the load before, during and after the faults. `None` until the system has been judged, and if there was
    /// no fault.
    pub fn goodput(&self) -> Option<Goodput> {
        self.history.read(|history| history.measured)
    }

    /// Whether the load has recovered. Measures it at the end of the window.
    pub(crate) fn has_recovered(&self, window: &Window, now: Time) -> bool {
        let Some(trigger) = window.trigger else { return true };
        if now < window.until {
            return false;
        }
        self.history.update(|history| history.measured = Some(history.around(trigger, window)));
        self.goodput().is_some_and(|goodput| goodput.has_recovered())
    }

    pub(crate) fn degradation(&self, window: &Window) -> (Option<Stuck>, String) {
        let Some(goodput) = self.goodput() else { return (None, "the load was not measured".into()) };
        if goodput.after.requests == 0.0 {
            let (half, until) = (window.half(), window.until);
            return (None, format!("the goodput is unknown, because no request was made from {half} to {until}"));
        }
        (Some(Stuck::Metastable), format!("the load has not recovered: {goodput}"))
    }
}

impl Request {
    /// Records that the request is sent: the first time, or again.
    pub fn attempt(&self) {
        let now = with(|world| world.now());
        self.history.update(|history| history.attempts.push(now));
    }

    /// Records that the request got a reply while it was still useful to the client.
    pub fn done(self) {
        let now = with(|world| world.now());
        self.history.update(|history| history.answers.push(now));
    }
}

impl History {
    fn rate(&self, from: Time, until: Time) -> LoadRate {
        let count = |times: &[Time]| {
            times.partition_point(|at| *at < until).saturating_sub(times.partition_point(|at| *at < from)) as f64
        };
        let seconds = until.saturating_since(from).as_secs_f64();
        if seconds == 0.0 {
            return LoadRate::default();
        }
        let requests = count(&self.requests);
        LoadRate {
            requests: requests / seconds,
            goodput: count(&self.answers) / seconds,
            amplification: count(&self.attempts) / requests.max(1.0),
        }
    }

    fn around(&self, trigger: Time, window: &Window) -> Goodput {
        let first = self.requests.first().copied().unwrap_or_default().min(trigger);
        Goodput {
            before: self.rate(first, trigger),
            during: self.rate(trigger, window.since),
            after: self.rate(window.half(), window.until),
        }
    }
}

impl Goodput {
    /// Whether the goodput after the faults is at least 80 % of that before them, with fewer than twice as many
    /// attempts per request. Without a request before the faults there is nothing to compare, and the result is `true`.
    pub fn has_recovered(&self) -> bool {
        let Self { before, after, .. } = self;
        let amplified = before.amplification > 0.0 && after.amplification >= AMPLIFICATION_MAX * before.amplification;
        before.requests == 0.0
            || (after.requests > 0.0 && after.goodput >= GOODPUT_SHARE_MIN * before.goodput && !amplified)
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

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    fn at(ms: u64) -> Time {
        Time::ZERO + Duration::from_millis(ms)
    }

    /// Ten requests a second for 30 s, with a trigger from 10 s to 15 s. `attempts` returns the number of attempts of a
    /// request, and 0 if it fails.
    fn run(attempts: impl Fn(u64) -> usize) -> Goodput {
        let mut history = History::default();
        for ms in (0..30_000).step_by(100) {
            history.requests.push(at(ms));
            let attempts = attempts(ms);
            history.attempts.extend(vec![at(ms); attempts.max(1)]);
            history.answers.extend((attempts > 0).then(|| at(ms)));
        }
        history.around(at(10_000), &Window { trigger: None, since: at(15_000), until: at(25_000), core: None })
    }

    #[test]
    fn load_that_is_back_after_the_trigger_has_recovered() {
        let goodput = run(|ms| usize::from(!(10_000..18_000).contains(&ms)));
        assert!(goodput.has_recovered(), "{goodput}");
        assert_eq!(
            goodput.to_string(),
            "goodput 10.0/s before the faults, 0.0/s during, 10.0/s after; attempts for each request 1.0, 1.0, 1.0"
        );
    }

    #[test]
    fn low_goodput_or_amplified_load_after_the_trigger_has_not_recovered() {
        assert!(!run(|ms| usize::from(ms < 10_000)).has_recovered());
        assert!(!run(|ms| if ms < 10_000 { 1 } else { 4 }).has_recovered());
    }
}
