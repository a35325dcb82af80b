//! The handle of an installed federation: its processes, conditions for faults, and clients.

use std::time::Duration;

use tumult_invariants::RecordId;
use tumult_sim::fault::Condition;
use tumult_sim::journal::Phase;
use tumult_sim::{Experiment, Process};

use super::{Connector, Membership, NewRecord, Observers, Written};

/// An installed federation.
#[derive(Clone, Debug)]
pub struct Handle {
    pub(super) members: Membership,
    pub(super) nodes: Vec<Process>,
    pub(super) connector: Connector,
    pub(super) seen: Observers,
}

impl Handle {
    /// Returns node `n`, counted from 0.
    ///
    /// # Panics
    /// Panics if there is no such node.
    #[track_caller]
    pub fn node(&self, n: usize) -> Process {
        assert!(n < self.nodes.len(), "unknown node {n}: the federation has nodes 0 to {}", self.nodes.len() - 1);
        self.nodes[n]
    }

    /// Returns all nodes.
    pub fn nodes(&self) -> &[Process] {
        &self.nodes
    }

    /// Returns the members and the write quorum.
    pub fn members(&self) -> &Membership {
        &self.members
    }

    /// Returns the observed states of the federation.
    pub fn observers(&self) -> &Observers {
        &self.seen
    }

    /// Returns a connector with which a process creates a client.
    pub fn connector(&self) -> Connector {
        self.connector.clone()
    }

    /// Returns the condition that a client's record is stored on node `n` and on no other node yet.
    pub fn mid_write(&self, n: usize) -> Condition {
        Condition::point("quorum.committed").by(self.node(n))
    }

    /// Adds a client that writes `count` records sequentially to node `node`, starting with phase DURING. The pause
    /// between two writes is `pause`.
    pub fn write_during(
        &self,
        x: &mut Experiment<'_>,
        name: &str,
        node: usize,
        count: u64,
        pause: Duration,
    ) -> Process {
        let (connector, phases, owner) = (self.connector(), x.phases(), name.to_owned());
        let base = (x.processes().len() as u64) << 20;
        x.process(name, move || {
            let (connector, phases, owner) = (connector.clone(), phases.clone(), owner.clone());
            async move {
                phases.reached(Phase::During).await;
                let client = connector.connect().await?;
                client.use_node(node);
                let mut results: Vec<Written> = vec![];
                for n in 0..count {
                    results.push(client.write(note(RecordId(base + n), &owner)).await);
                    tumult_sim::time::sleep(pause).await;
                }
                Ok::<_, std::io::Error>(results)
            }
        })
    }
}

/// Returns a record in the namespace `notes` whose title contains its ID.
pub fn note(id: RecordId, owner: &str) -> NewRecord {
    let content = format!("written by {owner}");
    NewRecord { id, namespace: "notes".into(), title: format!("note {}", id.0), content }
}
