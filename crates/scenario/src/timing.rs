//! [`Timing`]: the times at which the effects of a workload appear and vanish, and so those at which an audit must look.

use std::ops::Range;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::audit::{Answer, Reading};
use crate::data::Dumps;
use tumult_base::{Time, VecMap};

/// The number of a client, and the index of a step in its flow.
pub type Read = (u32, usize);

/// The facts that fault-free runs have shown about the effects of one pass.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Timing {
    /// The time by which its delayed jobs have run. An audit waits that much longer.
    pub delay: Duration,
    /// The reads whose data expires.
    pub reads: VecMap<Read, Expiry>,
    /// The servers with keys that expire, each with a time that all of these outlast.
    pub keys: VecMap<u32, Duration>,
}

/// The expiry of the data that a read shows.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Expiry {
    /// A time that the data outlasts.
    pub lifetime: Duration,
    /// The time between two reads that cannot both miss it.
    pub interval: Duration,
    /// The reply after its end.
    pub gone: Reading,
}

impl Expiry {
    /// Returns whether a reading says that there is no data. The description of a failure can name its pass.
    pub fn is_gone(&self, reading: &Reading) -> bool {
        reading.answer == self.gone.answer && (reading.answer != Answer::Expected || reading.text == self.gone.text)
    }
}

/// The state of a system at one of the times for which a search has asked.
#[derive(Debug, Serialize, Deserialize)]
pub struct Sample {
    /// The time that it took.
    pub period: Range<Time>,
    /// The data of the servers.
    pub dumps: Dumps,
    /// The replies to the reads, each with whether it names the data of its pass.
    pub replies: VecMap<Read, (Reading, bool)>,
}
