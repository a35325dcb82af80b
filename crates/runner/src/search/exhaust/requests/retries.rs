//! The interface of the check for repeated writes. It needs clients of the servers, so the command implements it.

use tumult_scenario::requests::{Exchange, Inspection, Listing};

/// Returns the result for each write that a run has repeated because of its disturbed request.
pub type CheckRetries = fn(&DisturbedRun<'_>) -> Vec<Retry>;

/// A run in which a fault has hit the reply to a request.
#[expect(missing_debug_implementations, reason = "it has closures")]
pub struct DisturbedRun<'a> {
    /// Its requests and its fault.
    pub listing: &'a Listing,
    /// The index of that request.
    pub disturbed: usize,
    /// The requests of the run without the fault.
    pub usual: &'a [Exchange],
    /// Whether the test has failed, and so may have ended early.
    pub has_failed: bool,
    /// Makes the run in which the request is lost instead of its reply, if the test then gets the same error.
    pub without_request: &'a dyn Fn() -> Option<Control>,
    /// Repeats the run up to an inspection.
    pub inspect: &'a dyn Fn(Inspection) -> Listing,
    /// Returns the requests of an undisturbed run with another seed and another date.
    pub varied: &'a dyn Fn() -> Vec<Exchange>,
    /// Repeats that run up to an inspection.
    pub inspect_varied: &'a dyn Fn(Inspection) -> Listing,
}

/// The run in which the server has never got the disturbed request.
#[derive(Debug)]
pub struct Control {
    /// Its requests.
    pub exchanges: Vec<Exchange>,
    /// Whether the test has passed.
    pub passes: bool,
}

/// The result for a retried write.
#[derive(Debug, PartialEq, Eq)]
pub enum Retry {
    /// The data is as after one attempt.
    Harmless,
    /// The request with this index has repeated the effect, as described.
    Duplicate(usize, String),
    /// It could not be checked, for this reason.
    Unchecked(String),
}
