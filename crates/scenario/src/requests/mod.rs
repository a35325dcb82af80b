//! The requests that processes send to each other over TCP, as they happen.
//!
//! `log` pairs the writes of the kernel's tap, as a `decoder` describes them. A `pattern` of their `words` is the condition
//! of a fault, and `rejection` has the errors with which a fault can answer.
//!
//! *Must never* change a run by reading it.

mod decoder;
mod log;
mod pattern;
mod rejection;
mod words;

use std::ops::Range;

use serde::{Deserialize, Serialize};

use crate::fault::Outcome;
pub use decoder::{DECODERS, Decoder, Messages};
pub(crate) use log::Log;
pub use log::{Exchange, Reply};
pub use pattern::{Pattern, is_preparation};
pub use rejection::Rejection;
use tumult_runtime::runtime::suspensions::Suspension;
pub use words::{fixed_words, is_value, words};

/// The places of a run at which a search of requests can put a fault.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct Listing {
    /// All requests, in their order.
    pub exchanges: Vec<Exchange>,
    /// The positions of the writes after the start-up, or of those in the phase DURING of an experiment.
    pub period: Range<u64>,
    /// The end of that phase.
    pub ends_at: Option<tumult_base::Time>,
    /// Whether the period begins with the triggers of the test.
    pub begins_with_triggers: bool,
    /// The suspensions of cancellable futures in the period.
    pub suspensions: Vec<Suspension>,
    /// The index of the request that a fault has hit.
    pub disturbed: Option<usize>,
    /// The outcome of that fault.
    pub fault: Option<Outcome>,
}
