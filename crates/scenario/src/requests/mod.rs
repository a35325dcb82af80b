//! The requests that processes send to each other over TCP, as they happen.
//!
//! `log` collects the writes of the kernel's tap as the messages of a `decoder`. `pairing` gives each reply its request, and
//! `transactions` groups them. A `pattern` of their words is the condition of a fault, and `rejection` has the errors with
//! which a fault can answer. `http` reads the bytes that the log has kept. For a race, the log also has the
//! `accesses` to files.
//!
//! *Must never* change a run by reading it.

mod accesses;
mod decoder;
pub mod http;
mod log;
mod pairing;
mod pattern;
mod rejection;
mod transactions;

use std::ops::Range;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::fault::Outcome;
pub use accesses::describe_access;
pub use decoder::{DECODERS, Decoder, Messages};
pub(crate) use log::Log;
pub use log::{Exchange, Reply, Route};
pub use pairing::Pairing;
pub use pattern::Pattern;
pub use rejection::Rejection;
pub use transactions::{Call, Transaction, transactions, transactions_of};
use tumult_base::Time;
use tumult_kernel::net::tcp::StreamId;
use tumult_runtime::runtime::suspensions::Suspension;

/// The places of a run at which a search of requests can put a fault.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct Listing {
    /// All requests, in their order.
    pub exchanges: Vec<Exchange>,
    /// The process and the time of each sync.
    pub syncs: Vec<(u32, Time)>,
    /// The positions of the writes of the start-up.
    pub startup: Range<u64>,
    /// The servers whose start a search can interrupt, each with the time at which it was ready.
    pub starts: Vec<(u32, Time)>,
    /// The IDs of the declared faults that have waited in vain, because only the start-up has their request.
    pub early_faults: Vec<String>,
    /// The positions of the writes after the start-up, or of those in the phase DURING of an experiment.
    pub period: Range<u64>,
    /// The end of that phase.
    pub ends_at: Option<Time>,
    /// Whether the period begins with the triggers of the test.
    pub begins_with_triggers: bool,
    /// The clients whose timeout is known, each with that timeout.
    pub timeouts: Vec<(u32, Duration)>,
    /// The machines and the requests to which the test restricts a search.
    pub focus: Vec<String>,
    /// The suspensions of cancellable futures in the period.
    pub suspensions: Vec<Suspension>,
    /// The Unix time at which the run has begun, in seconds, by the clock of its first process.
    pub date: i64,
    /// The index of the request that a fault has hit.
    pub disturbed: Option<usize>,
    /// The outcome of that fault.
    pub fault: Option<Outcome>,
    /// The result of the run's [`Inspection`], in a format of its test.
    pub inspected: Option<String>,
    /// The data after an interrupted start, or after the one that the settings name.
    pub remains: Option<crate::sim::DataAfterStart>,
    /// The facts for a race search.
    pub races: crate::races::Record,
    /// The course of its deploys and failovers.
    pub operations: crate::operator::Record,
    /// The facts for `search = "auto"`.
    pub observations: crate::audit::Observations,
}

impl Listing {
    /// Returns the index of the latest request that a process has received, but not answered, at a time.
    pub fn handled_by(&self, process: u32, at: Time) -> Option<usize> {
        let earlier = &self.exchanges[..self.exchanges.partition_point(|it| it.sent <= at)];
        earlier
            .iter()
            .rposition(|it| it.receiver == process && it.reply.as_ref().is_some_and(|reply| at <= reply.ended))
    }
}

/// Asks a run for the data of a server that has received only the beginning of a connection. The run ends there.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Inspection {
    /// The last instant at which the run is unchanged.
    pub from: Time,
    /// The number of the server.
    pub server: u32,
    /// The connection.
    pub connection: StreamId,
    /// The number of its bytes that the server receives.
    pub len: u64,
    /// The time at which the data is read.
    pub read_at: Time,
}
