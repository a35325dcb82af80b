//! Replicas of the store: copies of its state for readers that are far from the store.
//!
//! The store sends each operation with its number after the operation is durable. Datagrams can be lost, duplicated or
//! late, so a replica may receive operations in the wrong order, which would lead to a different state. Replicas
//! therefore apply operations in the order of their numbers, apply none twice, and fetch missing ones first.

use std::collections::BTreeMap;
use std::io;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use tumult_invariants::{ExecutionId, JobId, ReplicaHistory, Status};
use tumult_sim::net::rpc::Client;
use tumult_sim::net::{Mailbox, encode};
use tumult_sim::time::sleep;
use tumult_sim::{Observed, Process, select};

use super::messages::{Operation, PORT, StoreReply, StoreRequest};
use super::{Event, StorePolicy};

/// Timeout of a call to the store.
const DEADLINE: Duration = Duration::from_millis(100);
/// Interval at which a replica without new operations asks the store for missed ones.
const LOOK: Duration = Duration::from_secs(1);
/// Maximum number of operations in one answer of the store.
pub(super) const BATCH: usize = 32;

#[derive(Clone)]
pub(super) struct Replica {
    pub(super) name: String,
    pub(super) store: Process,
    pub(super) policy: StorePolicy,
    pub(super) seen: Observed<ReplicaHistory>,
}

impl Replica {
    /// Runs the replica: the process function.
    pub(super) async fn run(self) -> io::Result<()> {
        let mailbox = Mailbox::<Operation>::bind(PORT).await?;
        let store = Client::connect((self.store, PORT)).await?;
        self.seen.update(|seen| seen.starts(&self.name));
        let mut copy = Copy { replica: self, store, view: View::default(), next: 0 };
        loop {
            select! {
                told = mailbox.recv() => copy.told(told?.0).await,
                () = sleep(LOOK) => copy.fetch(u64::MAX).await,
            }
        }
    }
}

/// A running replica.
struct Copy {
    replica: Replica,
    store: Client<StoreRequest, StoreReply>,
    view: View,
    /// The number of the next operation.
    next: u64,
}

impl Copy {
    async fn told(&mut self, operation: Operation) {
        let Operation { number, event } = operation;
        if self.replica.policy.sequenced {
            self.fetch(number).await;
            let missing = self.replica.policy.reconciled && number > self.next;
            if number < self.next || missing {
                self.sees(number, None);
                return;
            }
        }
        self.sees(number, Some(&event));
    }

    /// Fetches the operations before number `until` that are missing, if the store can be reached.
    async fn fetch(&mut self, until: u64) {
        while self.replica.policy.reconciled && self.next < until {
            let request = StoreRequest::Operations { from: self.next };
            match self.store.call(&request, DEADLINE).await {
                Ok(StoreReply::Operations(events)) if !events.is_empty() => {
                    for event in events {
                        self.sees(self.next, Some(&event));
                    }
                }
                Ok(StoreReply::Gone) if self.copy().await => {}
                _ => return,
            }
        }
    }

    /// Fetches a copy of the state. Starts again if the store takes another snapshot in the meantime. Returns whether
    /// the copy is complete.
    async fn copy(&mut self) -> bool {
        let (mut view, mut has, mut of) = (View::default(), 0, None);
        loop {
            let asked = self.store.call(&StoreRequest::Copy { skip: has }, DEADLINE).await;
            let Ok(StoreReply::Copy { next, events }) = asked else { return false };
            if of.is_some_and(|of| of != next) {
                (view, has, of) = (View::default(), 0, None);
                continue;
            }
            of = Some(next);
            if events.is_empty() {
                let (name, digest) = (&self.replica.name, view.digest);
                self.replica.seen.update(|seen| seen.copies(name, next, digest));
                (self.view, self.next) = (view, next);
                return true;
            }
            has += events.len() as u64;
            for event in &events {
                view.apply(event);
            }
        }
    }

    /// Records an operation as seen, and applies `event` if there is one. An unapplied operation that will be fetched
    /// later is not recorded.
    fn sees(&mut self, number: u64, event: Option<&Event>) {
        if let Some(event) = event {
            self.view.apply(event);
            self.next = self.next.max(number + 1);
        } else if number >= self.next {
            return;
        }
        let (name, digest) = (&self.replica.name, self.view.digest);
        self.replica.seen.update(|seen| seen.sees(name, number, digest));
    }
}

/// The key of an entry in the copy.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
enum About {
    Job(JobId),
    Execution(ExecutionId),
    Outgoing(u64),
}

/// The copy: one entry for each job, execution and waiting effect. The last write of an entry wins, as in any key-value
/// table.
#[derive(Debug, Default)]
struct View {
    lines: BTreeMap<About, Vec<u8>>,
    /// The sum of the entries' checksums. It depends only on the entries, not on the order in which they were written.
    digest: u64,
}

impl View {
    fn apply(&mut self, event: &Event) {
        match event {
            Event::Accepted { job, key, .. } => self.put(About::Job(*job), Some(key)),
            Event::Leased { execution, .. } => self.put(About::Execution(*execution), Some(&Status::Leased)),
            Event::Moved { execution, to, .. } => self.put(About::Execution(*execution), Some(to)),
            Event::LeaseEnds { .. } | Event::Due { .. } => {}
            Event::Queued(outgoing) => self.put(About::Outgoing(outgoing.number), Some(&outgoing.key)),
            Event::Delivered { number, .. } => self.put::<()>(About::Outgoing(*number), None),
            Event::Forgotten { jobs, executions } => {
                let about = jobs.iter().copied().map(About::Job);
                for line in about.chain(executions.iter().copied().map(About::Execution)) {
                    self.put::<()>(line, None);
                }
            }
        }
    }

    fn put<T: Serialize>(&mut self, about: About, line: Option<&T>) {
        let line = line.and_then(|line| encode(&(about, line)).ok());
        if let Some(line) = &line {
            self.digest = self.digest.wrapping_add(checksum(line));
        }
        let before = match line {
            Some(line) => self.lines.insert(about, line),
            None => self.lines.remove(&about),
        };
        if let Some(before) = before {
            self.digest = self.digest.wrapping_sub(checksum(&before));
        }
    }
}

fn checksum(line: &[u8]) -> u64 {
    u64::from(crc32fast::hash(line))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::job_queue::Stamp;

    const E: ExecutionId = ExecutionId(1);

    fn moved(to: Status) -> Event {
        Event::Moved { execution: E, to, abort: None, at: Stamp(7) }
    }

    fn after(events: &[Event]) -> u64 {
        let mut view = View::default();
        for event in events {
            view.apply(event);
        }
        view.digest
    }

    #[test]
    fn replica_state_depends_on_the_operations_and_their_order() {
        let (begun, committed) = (moved(Status::InProgress), moved(Status::Committed));
        let in_order = after(&[begun.clone(), committed.clone()]);
        assert_eq!(in_order, after(std::slice::from_ref(&committed)), "only the last status counts");
        assert_ne!(in_order, after(&[committed, begun]));
        let queued =
            Event::Queued(super::super::Outgoing { number: 1, execution: E, key: "k".into(), payload: vec![] });
        let delivered = Event::Delivered { number: 1, at: Stamp(8) };
        assert_eq!(after(&[queued, delivered]), 0);
    }
}
