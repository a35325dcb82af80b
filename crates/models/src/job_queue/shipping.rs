//! Replication: the store sends each operation to its replicas after the operation is durable.

use std::io;

use tumult_sim::net::Mailbox;

use super::messages::{Operation, PORT, StoreReply};
use super::replica::BATCH;
use super::{Event, Jobs};

/// The replicas and the operations that are kept for them. A store without replicas does not have this.
pub(super) struct Shipping {
    mailbox: Mailbox<Operation>,
    replicas: Vec<String>,
    /// The number of the first operation that is kept.
    first: u64,
    operations: Vec<Event>,
    /// Events that lead to the state of the last snapshot, for replicas that miss older operations, and the number of
    /// the first operation after them.
    copy: Vec<Event>,
    next: u64,
}

impl Shipping {
    /// Prepares the replication to the replicas with these names.
    pub(super) async fn start(replicas: &[String]) -> io::Result<Self> {
        let replicas = replicas.iter().map(|name| format!("{name}:{PORT}")).collect();
        let mailbox = Mailbox::bind(0).await?;
        Ok(Self { mailbox, replicas, first: 0, operations: vec![], copy: vec![], next: 0 })
    }

    /// Sets the start of an opened log: its first operation has the number `number`, and `jobs` is the state before it.
    pub(super) fn begins_with(&mut self, number: u64, jobs: &Jobs) -> &mut Self {
        (self.first, self.next) = (number, number);
        self.operations.clear();
        self.copy = jobs.history();
        self
    }

    /// Sets the operations that the opened log contains.
    pub(super) fn goes_on(&mut self, operations: Vec<Event>) -> &mut Self {
        self.operations = operations;
        self
    }

    /// Records a snapshot of the state `jobs`, taken before operation `number`. The operations since the previous
    /// snapshot are kept, because a replica rarely misses older ones.
    pub(super) fn snapshot(&mut self, number: u64, jobs: &Jobs) {
        self.operations.drain(..(self.next - self.first) as usize);
        (self.first, self.next) = (self.next, number);
        self.copy = jobs.history();
    }

    /// Sends a durable operation to all replicas.
    pub(super) fn ships(&mut self, event: &Event) -> io::Result<()> {
        let operation = Operation { number: self.first + self.operations.len() as u64, event: event.clone() };
        for replica in &self.replicas {
            self.mailbox.send(replica.as_str(), &operation)?;
        }
        self.operations.push(operation.event);
        Ok(())
    }

    /// Returns a batch of operations from `number` on, or [`StoreReply::Gone`] if they were deleted.
    pub(super) fn from(&self, number: u64) -> StoreReply {
        match number.checked_sub(self.first) {
            None => StoreReply::Gone,
            Some(skip) => StoreReply::Operations(batch(&self.operations, skip)),
        }
    }

    /// Returns a batch of the copy's events after the first `skip` ones.
    pub(super) fn copy(&self, skip: u64) -> StoreReply {
        StoreReply::Copy { next: self.next, events: batch(&self.copy, skip) }
    }
}

fn batch(events: &[Event], skip: u64) -> Vec<Event> {
    events.iter().skip(usize::try_from(skip).unwrap_or(usize::MAX)).take(BATCH).cloned().collect()
}
