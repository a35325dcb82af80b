//! The outbox: effects that were committed with their transaction and wait for their delivery to the ledger.
//!
//! Each effect has a number that is stored in the log, so that the number survives crashes. The store delivers the
//! effects in order and repeats each until the ledger confirms it. The ledger ignores numbers that it has seen before.
//! Delivery is therefore at least once, and each effect is applied once.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::io;
use std::rc::Rc;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use tumult_invariants::{AttemptHistory, ExecutionId};
use tumult_sim::Process;
use tumult_sim::fault::point;
use tumult_sim::net::rpc::Client;
use tumult_sim::task::spawn;
use tumult_sim::time::sleep;

use super::Observers;
use super::messages::{LedgerReply, LedgerRequest, PORT};
use crate::bell::Bell;

/// Timeout of a call to the ledger.
const DEADLINE: Duration = Duration::from_millis(100);
/// Pause after a failed call.
const REST: Duration = Duration::from_millis(10);

/// An effect that waits for delivery.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Outgoing {
    /// The effect's number, from 1, in the order of the transactions.
    pub number: u64,
    /// The execution that committed the effect.
    pub execution: ExecutionId,
    /// The job's key.
    pub key: String,
    /// The job's payload.
    pub payload: Vec<u8>,
}

/// Effects without a confirmation, and the number of the last effect that was added.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Outbox {
    waiting: BTreeMap<u64, Outgoing>,
    last: u64,
}

impl Outbox {
    pub(super) fn next_number(&self) -> u64 {
        self.last + 1
    }

    pub(super) fn add(&mut self, outgoing: &Outgoing) {
        self.last = self.last.max(outgoing.number);
        self.waiting.insert(outgoing.number, outgoing.clone());
    }

    pub(super) fn delivered(&mut self, number: u64) {
        self.waiting.remove(&number);
    }

    /// Returns the number of waiting effects and their size in memory, in bytes.
    pub(super) fn size(&self) -> (usize, usize) {
        let bytes = self.waiting.values().map(|o| size_of_val(o) + o.key.len() + o.payload.len()).sum();
        (self.waiting.len(), bytes)
    }

    /// Returns the effects without a confirmation, in order.
    pub(super) fn waiting(&self) -> impl Iterator<Item = &Outgoing> {
        self.waiting.values()
    }

    fn first(&self) -> Option<&Outgoing> {
        self.waiting().next()
    }
}

/// The delivery task beside the store: it takes the first waiting effect and reports its confirmation by the ledger.
#[derive(Default)]
pub(super) struct Relay {
    first: RefCell<Option<Outgoing>>,
    confirmed: RefCell<Option<u64>>,
    work: Bell,
    done: Bell,
}

impl Relay {
    /// Starts the delivery, which lasts as long as the process. With `keyed`, the ledger also gets the job's key.
    pub(super) async fn start(ledger: Process, keyed: bool, seen: Observers) -> io::Result<Rc<Self>> {
        let ledger = Client::connect((ledger, PORT)).await?;
        let relay = Rc::new(Self::default());
        spawn(Rc::clone(&relay).run(ledger, keyed, seen));
        Ok(relay)
    }

    async fn run(self: Rc<Self>, ledger: Client<LedgerRequest, LedgerReply>, keyed: bool, seen: Observers) {
        loop {
            let first = self.first.borrow().clone();
            let Some(outgoing) = first else {
                self.work.heard().await;
                continue;
            };
            let number = outgoing.number;
            let idempotency_key = keyed.then(|| outgoing.key.clone());
            let request = LedgerRequest::Deliver { outgoing, idempotency_key };
            seen.attempts.update(AttemptHistory::calls);
            if ledger.call(&request, DEADLINE).await.is_err() {
                sleep(REST).await;
                continue;
            }
            point("store.applied").await;
            self.first.replace(None);
            self.confirmed.replace(Some(number));
            self.done.ring();
        }
    }

    /// Schedules the first effect of `outbox`, unless another delivery is in progress.
    pub(super) fn offer(&self, outbox: &Outbox) {
        let mut first = self.first.borrow_mut();
        if first.is_none() && self.confirmed.borrow().is_none() {
            *first = outbox.first().cloned();
            drop(first);
            self.work.ring();
        }
    }

    /// Waits until an effect is delivered and returns its number. Cancel-safe.
    pub(super) async fn delivered(&self) -> u64 {
        loop {
            let number = self.confirmed.borrow_mut().take();
            match number {
                Some(number) => return number,
                None => self.done.heard().await,
            }
        }
    }
}
