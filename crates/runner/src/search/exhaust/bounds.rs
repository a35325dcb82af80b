//! The bounds of an exhaustive search, and the methods of [`Search`] that set them.

use std::time::Duration;

use crate::search::builder::Search;
use crate::search::environment;
use crate::search::subject::TestDecl;
use tumult_base::{Error, Kind, Time};

/// The bounds as they were set.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(in crate::search) struct Bounds {
    pub(in crate::search) faults: Option<u32>,
    pub(in crate::search) crashes: Option<u32>,
    pub(in crate::search) losses_until: Option<Duration>,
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
    /// Returns the bounds that a test declares as its kind of search: `max_faults = 2, losses_until = 300ms`.
    ///
    /// # Errors
    /// Returns an error if a value is invalid.
    pub(in crate::search) fn of(decl: &TestDecl) -> Result<Self, Error> {
        let mut bounds = Self::default();
        for bound in decl.search.unwrap_or_default().split(", ") {
            let Some((key, value)) = bound.split_once(" = ") else { continue };
            let error = |fix: String| Error::new(Kind::Environment, format!("read `{bound}`: {fix}"));
            let number = || value.parse().map_err(|_| error("expected a small integer".to_owned()));
            match key {
                "max_faults" => bounds.faults = Some(number()?),
                "max_crashes" => bounds.crashes = Some(number()?),
                "losses_until" if matches!(value, "0s" | "0ms") => bounds.losses_until = Some(Duration::ZERO),
                "losses_until" => bounds.losses_until = Some(environment::duration(value).map_err(error)?),
                _ => return Err(error("expected `max_faults`, `max_crashes` or `losses_until`".to_owned())),
            }
        }
        Ok(bounds)
    }

    /// Returns the complete bounds, or `None` if the search is not exhaustive.
    ///
    /// # Panics
    /// Panics if there is a bound other than the number of faults, but not this number.
    #[track_caller]
    pub(in crate::search) fn checked(self) -> Option<CompleteBounds> {
        let Some(faults) = self.faults else {
            assert!(
                self == Self::default(),
                "failed to search: `max_crashes` and `losses_until` limit an exhaustive search; add `max_faults`"
            );
            return None;
        };
        let losses_until = self.losses_until.map_or(Time::MAX, |until| Time::ZERO + until);
        Some(CompleteBounds { faults, crashes: self.crashes.unwrap_or(faults), losses_until })
    }
}

impl Search {
    /// Runs every plan with at most `faults` faults instead of many seeds.
    ///
    /// A fault is a lost message or the crash of a server that does not start again. The test fails with a minimal
    /// counterexample, that is with a plan with the fewest faults, or no plan with at most `faults` faults makes it
    /// fail. All runs have one seed, and neither random latencies nor a random order of tasks, so use a scenario with
    /// few messages: each further fault multiplies the number of runs by the number of messages and steps.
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

    /// Limits the number of crashes in each plan of an exhaustive search. Default: the maximum number of faults.
    pub fn max_crashes(mut self, crashes: u32) -> Self {
        self.bounds.crashes = Some(crashes);
        self
    }

    /// Loses only messages that are sent before this virtual time, in an exhaustive search. By default, any message can
    /// be lost. With [`Duration::ZERO`], processes crash, but no message is lost.
    ///
    /// Protocols that retry need this limit: given enough time after the last loss, they must succeed.
    pub fn losses_until(mut self, until: Duration) -> Self {
        self.bounds.losses_until = Some(until);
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
        assert_eq!(bounds, Bounds { faults: Some(2), crashes: Some(0), losses_until: until(300) });
        let bounds = declared("max_faults = 1, losses_until = 0ms").unwrap();
        assert_eq!(bounds, Bounds { faults: Some(1), crashes: None, losses_until: until(0) });
        assert_eq!(declared("portfolio").unwrap(), Bounds::default());
    }

    #[test]
    fn invalid_bound_is_named() {
        let message = declared("max_faults = 1, losses_until = 300").unwrap_err().to_string();
        assert!(message.contains("`losses_until = 300`: expected a duration"), "{message}");
        assert!(declared("max_faults = many").is_err() && declared("max_loss = 1").is_err());
    }
}
