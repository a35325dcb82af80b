//! [`Query`]: asks a real server for the state that an invariant judges.

use std::fmt::{self, Display};
use std::time::Duration;

/// A way to read the state of a system from outside, for [`Sim::sample`](crate::sim::Sim::sample).
///
/// By default it runs every second and once more at the end, and the invariant must hold for every reply.
#[must_use = "pass it to `Sim::sample`"]
pub struct Query<T> {
    pub(crate) ask: Box<dyn Fn() -> Result<T, String>>,
    pub(crate) every: Duration,
    /// The time after the end within which the invariant must hold once; `None` if it must always hold.
    pub(crate) within: Option<Duration>,
    #[cfg(feature = "executables")]
    pub(crate) executables: Vec<std::path::PathBuf>,
}

impl<T> Query<T> {
    /// Creates a query that calls `ask`, as an [unmodified program](crate::process::program()) on a machine of its own. An error
    /// means that there is no sample, as while a server is down.
    pub fn new<E: Display>(ask: impl Fn() -> Result<T, E> + 'static) -> Self {
        Self {
            ask: Box::new(move || ask().map_err(|error| error.to_string())),
            every: Duration::from_secs(1),
            within: None,
            #[cfg(feature = "executables")]
            executables: vec![],
        }
    }

    /// Sets the delay between samples.
    ///
    /// # Panics
    /// Panics if it is zero.
    #[track_caller]
    pub fn every(self, pause: Duration) -> Self {
        assert!(!pause.is_zero(), "invalid delay of 0 s between samples: expected a duration greater than zero");
        Self { every: pause, ..self }
    }

    /// Checks only the first reply after the clients, or the experiment's phases, have finished.
    pub fn at_end(self) -> Self {
        self.eventually(Duration::ZERO)
    }

    /// Extends the run past its normal end until the invariant holds. It is violated if it still fails after this time.
    pub fn eventually(self, within: Duration) -> Self {
        Self { within: Some(within), ..self }
    }

    /// Lets the query start this real executable.
    #[cfg(feature = "executables")]
    pub fn executable(mut self, path: impl Into<std::path::PathBuf>) -> Self {
        self.executables.push(path.into());
        self
    }
}

impl<T> fmt::Debug for Query<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Query").field("every", &self.every).field("within", &self.within).finish_non_exhaustive()
    }
}
