//! [`Script`]: the instructions for one run of a race.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::requests::Route;
use tumult_base::Time;

/// Describes a race by the exchanges of the undisturbed run, which are the same until it begins.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Script {
    /// The index of the first exchange of the held side.
    pub start: usize,
    /// The time of that exchange.
    pub from: Time,
    /// The earliest such time of any race after the startup. Until then, all of them are the same run.
    pub earliest: Time,
    /// Whether its own time lies within the startup.
    pub is_in_startup: bool,
    /// The two sides, indexed by [`Side`].
    pub parties: [Party; 2],
    /// Their order.
    pub order: Order,
    /// Whether the run ends with an observation, instead of continuing with its workload.
    pub is_observed: bool,
    /// The time that background work gets before that observation.
    pub settle: Duration,
    /// The reading requests whose replies it has.
    pub probes: Vec<Party>,
}

/// One of the two sides.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Side {
    /// The work that the run does anyway.
    Held,
    /// The work that the race adds, or waits for.
    Rival,
}

/// A piece of work, as the undisturbed run has shown it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Party {
    /// Its kind.
    pub work: Work,
    /// Its description.
    pub words: String,
    /// The time within which it ends, unless it waits for the other side.
    pub patience: Duration,
    /// Whether it is a request that at most fills a cache.
    pub only_reads: bool,
}

/// The kinds of work.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Work {
    /// A service handles a request.
    Request(RawRequest),
    /// The process with this number makes calls by itself.
    Background(u32),
    /// A process starts.
    Start {
        /// Its number.
        process: u32,
        /// Whether it exits afterwards.
        exits: bool,
    },
}

/// A request that can be sent again.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RawRequest {
    /// Its sender and its destination.
    pub route: Route,
    /// Its bytes.
    pub bytes: Vec<u8>,
}

/// The orders of the two sides.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Order {
    /// The rival runs while the exchange with this index is held. If that is the held request itself, both arrive at once.
    Overlap(usize, Hold),
    /// That exchange is held for this duration without a rival, and the client gets its reply at this time.
    Delay(usize, Hold, Duration, Time),
    /// Only these sides run, one after the other.
    Serial(Vec<Side>),
    /// The same, with other clocks and other random numbers.
    Varied(Vec<Side>),
}

/// The part of an exchange that is held.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Hold {
    /// The server does not get the request, or the thread does not use the file.
    Request,
    /// The server executes it, but cannot sync its disk. Other sessions do not see a transaction until then.
    Commit,
    /// The client does not get the reply.
    Reply,
}

impl Script {
    /// Returns one side.
    pub const fn party(&self, side: Side) -> &Party {
        &self.parties[side as usize]
    }

    /// Returns whether the held side is a start.
    pub const fn is_of_start(&self) -> bool {
        matches!(self.party(Side::Held).work, Work::Start { .. })
    }

    /// Returns whether the rival is a copy of the held side.
    pub fn is_symmetric(&self) -> bool {
        match self.parties.each_ref().map(|party| &party.work) {
            [Work::Request(held), Work::Request(rival)] => held.bytes == rival.bytes,
            [held, rival] => held == rival,
        }
    }

    /// Returns whether two requests arrive at the same instant.
    pub fn is_simultaneous(&self) -> bool {
        self.order == Order::Overlap(self.start, Hold::Request)
            && self.parties.iter().all(|party| matches!(party.work, Work::Request(_)))
    }

    /// Names both sides.
    pub fn describe_pair(&self) -> String {
        format!("{} and {}", self.party(Side::Held).words, self.describe_rival())
    }

    /// Names the rival.
    pub fn describe_rival(&self) -> &str {
        match self.party(Side::Rival) {
            rival if matches!(rival.work, Work::Start { .. }) => "a second instance",
            _ if self.is_symmetric() => "its copy",
            rival => &rival.words,
        }
    }

    /// Returns the index of the exchange at which the run departs from the undisturbed one, and its held part.
    pub const fn hold(&self) -> (usize, Hold) {
        match self.order {
            Order::Overlap(call, hold) | Order::Delay(call, hold, ..) => (call, hold),
            Order::Serial(_) | Order::Varied(_) => (self.start, Hold::Request),
        }
    }
}
