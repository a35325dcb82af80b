//! Stages one race within a run: two pieces of work in a given order, or one within the other.
//!
//! The search derives a `script` from an undisturbed run. The `stage` lets the requests of clients take turns, so that each
//! call belongs to one of them, and starts the `director`, a process that follows the script.
//!
//! *Must never* change a run before the start of its script, apart from those turns.

mod director;
mod script;
mod stage;

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::data::Dumps;
use crate::requests::Route;
pub use script::{Hold, Order, Party, RawRequest, Script, Side, Work};
pub(crate) use stage::Stage;
use tumult_base::{Time, VecSet};

/// The name of the process that follows the script, and sends the request of a rival.
pub const DIRECTOR: &str = "tumult-rival";

/// The settings of a run that belongs to a race.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Staging {
    /// The routes from clients to services. Their requests take turns, and can be copied.
    pub entrances: VecSet<Route>,
    /// The race, or the reason for which the run skips a fault that asks for one.
    pub script: Result<Script, String>,
}

impl Staging {
    /// Returns the settings of an undisturbed run.
    pub fn without_race(entrances: VecSet<Route>) -> Box<Self> {
        Box::new(Self { entrances, script: Err(String::new()) })
    }
}

/// The facts about a run that a race search needs.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct Record {
    /// The turn of each request of a client, by its index.
    pub turns: BTreeMap<usize, Turn>,
    /// The servers whose data can be read.
    pub readable: VecSet<u32>,
    /// The clients that only send the requests of flows.
    pub workloads: VecSet<u32>,
    /// The ready-made servers, whose own races are not under test.
    pub dependencies: VecSet<u32>,
    /// The properties of the test.
    pub test: TestProperties,
    /// The index of the call for which the fault of a race has waited.
    pub call: Option<usize>,
    /// The process of a second instance.
    pub twin: Option<u32>,
    /// The course of the race, once both sides have ended.
    pub course: Option<Course>,
    /// The state after the race, if the script ends the run with that.
    pub observation: Option<Observation>,
    /// The script that the run has followed. The search adds it for the report.
    pub script: Option<Script>,
}

/// The properties of a test that only the command sets.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub struct TestProperties {
    /// Whether it checks nothing itself, so that a run can end with its race.
    pub has_no_checks: bool,
    /// A client that can race with a second instance of itself.
    pub command: Option<u32>,
}

/// The moment at which a request is let through.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct Turn {
    /// Its time.
    pub at: Time,
    /// The number of all exchanges until then.
    pub exchanges: usize,
}

/// The course of a race. Its arrays are indexed by [`Side`].
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Course {
    /// The end of each side.
    pub endings: [Ending; 2],
    /// The indexes of the exchanges that began while a call was held.
    pub overlap: Range<usize>,
    /// The duration of that hold.
    pub held_for: Duration,
    /// Whether the rival could not end before the held call was released.
    pub has_waited: bool,
    /// The time at which both had ended.
    pub ended_at: Time,
}

/// The end of one side.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Ending {
    /// It has not run, or it has no result, like background work and a server.
    #[default]
    Nothing,
    /// A request has got this reply.
    Reply(Vec<u8>),
    /// A process has exited with this status, or without one.
    Exit(Option<i32>),
    /// The reply or the exit has not come.
    Stuck,
}

/// The state after a race.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct Observation {
    /// The number of all exchanges before it was read.
    pub exchanges: usize,
    /// The data of the servers.
    pub dumps: Dumps,
    /// The replies to the script's probes.
    pub probes: Vec<Ending>,
}
