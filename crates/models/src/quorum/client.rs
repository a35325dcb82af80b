//! A client that follows the write contract: it honours `Retry-After` and uses another node if its node does not
//! answer.

use std::cell::Cell;
use std::io;
use std::time::Duration;

use tumult_invariants::{Conclusion, RecordId, WriteAnswer};
use tumult_sim::net::rpc;
use tumult_sim::time::{now, sleep};

use super::contract::{DEADLINE, RETRY_AFTER};
use super::messages::{API, ApiReply, ApiRequest};
use super::{Metrics, NewRecord, Observers, Record, WriteReply};

/// Timeout of a request, longer than the node's own deadline.
const PATIENCE: Duration = Duration::from_millis(2500);
/// Maximum number of requests for one write.
const TRIES: u32 = 10;
/// Difference between the ID of a record and the ID under which a client without the contract creates it again.
const AGAIN: u64 = 1 << 40;

/// The addresses and the behaviour of a client. Pass a clone to a process, and [`connect`](Self::connect) there.
#[derive(Clone, Debug)]
pub struct Connector {
    pub(super) names: Vec<String>,
    pub(super) same_id: bool,
    pub(super) retries: bool,
    pub(super) seen: Observers,
}

impl Connector {
    /// Returns a client that sends each write once, always to the first node.
    pub fn without_retries(mut self) -> Self {
        self.retries = false;
        self
    }

    /// Creates a client in the current process. It begins with node 0.
    ///
    /// # Errors
    /// Returns an error if the current process has ended.
    pub async fn connect(&self) -> io::Result<Client> {
        let mut nodes = vec![];
        for name in &self.names {
            nodes.push(rpc::Client::connect((name.as_str(), API)).await?);
        }
        Ok(Client { nodes, at: Cell::new(0), config: self.clone() })
    }
}

/// A client of the federation. Several tasks of a process can share it.
#[derive(Debug)]
pub struct Client {
    nodes: Vec<rpc::Client<ApiRequest, ApiReply>>,
    /// The node that the client currently uses.
    at: Cell<usize>,
    config: Connector,
}

/// The result of a write.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Written {
    /// The ID of the record.
    pub record: RecordId,
    /// Whether the record is written, as far as the client knows.
    pub conclusion: Conclusion,
    /// The last reply.
    pub answer: WriteAnswer,
    /// The number of requests.
    pub requests: u32,
}

impl Client {
    /// Uses node `n` from now on.
    pub fn use_node(&self, n: usize) {
        self.at.set(n % self.nodes.len());
    }

    /// Writes a record, with the retries of the contract.
    pub async fn write(&self, mut new: NewRecord) -> Written {
        self.config.seen.copies.update(|c| c.begins(new.id, now()));
        let mut requests = 0;
        loop {
            let node = self.at.get();
            let answer = self.send(node, &new).await;
            requests += 1;
            let conclusion = self.conclude(new.id, answer);
            let written = Written { record: new.id, conclusion, answer, requests };
            if answer == WriteAnswer::Created || !self.config.retries || requests == TRIES {
                return written;
            }
            if answer == WriteAnswer::QuorumNotMet {
                if conclusion == Conclusion::NotWritten {
                    // The titles of many applications contain the ID, so the record gets a new title as well.
                    new.id = RecordId(new.id.0 + AGAIN);
                    new.title += " again";
                    self.config.seen.copies.update(|c| c.begins(new.id, now()));
                }
                sleep(RETRY_AFTER).await;
            } else if self.at.get() == node {
                self.use_node(node + 1);
            }
        }
    }

    async fn send(&self, node: usize, new: &NewRecord) -> WriteAnswer {
        match self.nodes[node].call(&ApiRequest::Write(new.clone()), PATIENCE).await {
            Ok(ApiReply::Written(WriteReply::Created(_))) => WriteAnswer::Created,
            Ok(ApiReply::Written(WriteReply::QuorumNotMet(_))) => WriteAnswer::QuorumNotMet,
            Ok(ApiReply::Written(WriteReply::LocalWriteFailed(_))) => WriteAnswer::Refused,
            Ok(_) | Err(_) => WriteAnswer::Silence,
        }
    }

    fn conclude(&self, record: RecordId, answer: WriteAnswer) -> Conclusion {
        let conclusion = match answer {
            WriteAnswer::Created => Conclusion::Written,
            WriteAnswer::QuorumNotMet if !self.config.same_id => Conclusion::NotWritten,
            WriteAnswer::QuorumNotMet | WriteAnswer::Silence => Conclusion::Unknown,
            WriteAnswer::Refused => Conclusion::NotWritten,
        };
        self.config.seen.reports.update(|r| r.concludes(record, answer, conclusion));
        conclusion
    }

    /// Reads a title from node `n` alone. The record may be outdated. Returns `None` if the node does not answer.
    pub async fn read_local(&self, n: usize, namespace: &str, title: &str) -> Option<Option<Record>> {
        self.read(n, namespace, title, false).await
    }

    /// Reads a title from a read quorum, through node `n`. Returns `None` if the quorum does not answer.
    pub async fn read_quorum(&self, n: usize, namespace: &str, title: &str) -> Option<Option<Record>> {
        self.read(n, namespace, title, true).await
    }

    async fn read(&self, n: usize, namespace: &str, title: &str, quorum: bool) -> Option<Option<Record>> {
        let request = ApiRequest::Read { namespace: namespace.into(), title: title.into(), quorum };
        match self.nodes[n].call(&request, DEADLINE * 3).await {
            Ok(ApiReply::Read(record)) => Some(record),
            _ => None,
        }
    }

    /// Returns the records that node `n` shows in a namespace, or `None` if the node does not answer.
    pub async fn list(&self, n: usize, namespace: &str) -> Option<Vec<Record>> {
        let mut all = vec![];
        loop {
            let request = ApiRequest::List { namespace: namespace.into(), from: all.len() as u64 };
            let Ok(ApiReply::Listed(records, is_last)) = self.nodes[n].call(&request, PATIENCE).await else {
                return None;
            };
            all.extend(records);
            if is_last {
                return Some(all);
            }
        }
    }

    /// Returns the metrics of node `n`, or `None` if the node does not answer.
    pub async fn metrics(&self, n: usize) -> Option<Metrics> {
        match self.nodes[n].call(&ApiRequest::Metrics, PATIENCE).await {
            Ok(ApiReply::Metrics(metrics)) => Some(metrics),
            _ => None,
        }
    }
}
