//! A replicated store with quorum writes.
//!
//! ```text
//! client --write--> node 0 (log on its disk) --copy--> node 1, node 2 ...
//!                      ^                                  |
//!                      +------ sync daemon: missing records
//! ```
//!
//! Each node is a process with its own disk. A write succeeds when the node that received it and W − 1 different peers
//! have stored the record durably within two seconds ([`Acknowledgements`]). Otherwise the reply is a 503, and the
//! outcome is unknown: the record stays and may still spread. Copies to the remaining peers continue in the background,
//! and a sync daemon on each node fetches the records that are still missing. Replicas merge records by title
//! ([`Merge`]).
//!
//! The contract, the merge and the state of a node ([`Replica`]) are plain state machines. The nodes of this module run
//! them on the native API, which is fast; an HTTP server can run the same ones. Each protection is a [`Policy`] that
//! can be removed.
//!
//! ```
//! use tumult_invariants::{Conclusion, RecordId};
//! use tumult_models::quorum::{Federation, note};
//! use tumult_sim::Sim;
//!
//! let mut sim = Sim::new(1);
//! let federation = Federation::new(3).install_in(&mut sim);
//! let connector = federation.connector();
//! let client = sim.client("client", move || {
//!     let connector = connector.clone();
//!     async move { Ok::<_, std::io::Error>(connector.connect().await?.write(note(RecordId(1), "me")).await) }
//! });
//! let report = sim.run();
//! let written = report.output::<std::io::Result<tumult_models::quorum::Written>>(client).unwrap();
//! assert_eq!(written.as_ref().unwrap().conclusion, Conclusion::Written);
//! ```

pub mod campaign;
mod catch_up;
mod client;
pub mod contract;
mod handle;
mod log;
mod membership;
mod messages;
mod metrics;
mod node;
mod observers;
mod peers;
mod policy;
mod record;
mod replica;
#[cfg(test)]
mod tests;

use std::time::Duration;

use tumult_invariants::Spread;
use tumult_sim::Sim;

pub use client::{Client, Connector, Written};
pub use contract::{Acknowledgements, Counted, QuorumNotMet, Reason, WriteReply};
pub use handle::{Handle, note};
pub use membership::{InvalidMembership, Membership, majority};
pub use metrics::Metrics;
pub use observers::Observers;
pub use policy::Policy;
pub use record::{Merge, NewRecord, Record};
pub use replica::Replica;

use node::Config;

/// Time that a node needs to start, and that a page of records needs to arrive.
const ROUND_TRIP: Duration = Duration::from_secs(1);

/// A federation before its installation in a simulation.
#[derive(Clone, Debug)]
pub struct Federation {
    nodes: usize,
    quorum: Option<usize>,
    sync_every: Duration,
    policy: Policy,
}

impl Federation {
    /// Returns a federation of `nodes` nodes with a majority as its write quorum, a sync interval of 10 s, and all
    /// policies.
    pub fn new(nodes: usize) -> Self {
        Self { nodes, quorum: None, sync_every: Duration::from_secs(10), policy: Policy::default() }
    }

    /// Sets the write quorum.
    pub fn quorum(mut self, quorum: usize) -> Self {
        self.quorum = Some(quorum);
        self
    }

    /// Sets the interval of the sync daemon.
    pub fn sync_every(mut self, interval: Duration) -> Self {
        self.sync_every = interval;
        self
    }

    /// Replaces the policies.
    pub fn policy(mut self, policy: Policy) -> Self {
        self.policy = policy;
        self
    }

    /// Returns the time after which all replicas have every record, counted from the end of the last fault.
    pub fn convergence_time(&self) -> Duration {
        self.sync_every + ROUND_TRIP
    }

    /// Adds the nodes `node-0`, `node-1` and so on, the invariants, and the process `observer` to a simulation.
    ///
    /// # Panics
    /// Panics if the number of nodes or the quorum is invalid, or if the simulation has a process with one of these
    /// names.
    #[track_caller]
    pub fn install_in(self, sim: &mut Sim) -> Handle {
        let quorum = self.quorum.or_else(|| (!self.policy.majority).then(|| self.nodes.div_ceil(2)));
        let members =
            Membership::numbered(self.nodes, quorum).unwrap_or_else(|e| panic!("failed to install a federation: {e}"));
        // The invariants require the majority also if the policy is removed.
        let required = self.quorum.unwrap_or(majority(self.nodes));
        let spread = Spread { undisturbed: contract::DEADLINE + ROUND_TRIP, after_faults: self.convergence_time() };
        let seen = Observers::install(sim, self.nodes, required, spread);
        let config =
            Config { members: members.clone(), policy: self.policy, sync_every: self.sync_every, seen: seen.clone() };
        let start = |(index, name): (usize, &String)| {
            let config = config.clone();
            sim.process(name, move || node::run(config.clone(), index))
        };
        let nodes = members.names().iter().enumerate().map(start).collect();
        let observer = seen.clone();
        sim.process("observer", move || observer.clone().watch());
        let same_id = self.policy.same_id;
        let connector = Connector { names: members.names().to_vec(), same_id, retries: true, seen: seen.clone() };
        Handle { members, nodes, connector, seen }
    }
}
