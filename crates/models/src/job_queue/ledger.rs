//! The ledger, which represents the outside world in which jobs have their effects. It is not part of the system and
//! survives each of its crashes.
//!
//! The ledger applies an effect on each request, unless the caller sends an idempotency key: then it applies the effect
//! once for that key, as payment services do. Effects from the store's outbox have numbers; the ledger ignores an
//! effect whose number is not higher than the last one.

use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;
use std::io;
use std::rc::Rc;
use std::time::Duration;

use tumult_invariants::{Effect, EffectLedger, ExecutionId};
use tumult_sim::Observed;
use tumult_sim::cpu;
use tumult_sim::net::rpc;
use tumult_sim::time::now;

use super::messages::{LedgerReply, LedgerRequest, PORT};

/// The ledger. Its books are kept outside of the process that serves it.
#[derive(Clone)]
pub(super) struct Ledger {
    keys: Rc<RefCell<BTreeSet<String>>>,
    /// The number of the last effect from the store's outbox.
    delivered: Rc<Cell<u64>>,
    effects: Observed<EffectLedger>,
    /// CPU time for each request.
    cost: Duration,
}

impl Ledger {
    pub(super) fn new(effects: Observed<EffectLedger>, cost: Duration) -> Self {
        Self { keys: Rc::default(), delivered: Rc::default(), effects, cost }
    }

    /// Runs the ledger: the process function.
    pub(super) async fn run(self) -> io::Result<()> {
        let server = rpc::Server::bind(PORT).await?;
        loop {
            let (request, reply) = server.next().await?;
            if !self.cost.is_zero() {
                cpu::work(self.cost).await;
            }
            reply.send(&self.answer(request))?;
        }
    }

    fn answer(&self, request: LedgerRequest) -> LedgerReply {
        match request {
            LedgerRequest::Lookup { idempotency_key } => {
                if self.keys.borrow().contains(&idempotency_key) {
                    LedgerReply::AlreadyApplied
                } else {
                    LedgerReply::NotApplied
                }
            }
            LedgerRequest::Apply { key, execution, idempotency_key } => self.apply(&key, execution, idempotency_key),
            LedgerRequest::Deliver { outgoing, .. } if outgoing.number <= self.delivered.get() => {
                LedgerReply::AlreadyApplied
            }
            LedgerRequest::Deliver { outgoing, idempotency_key } => {
                self.delivered.set(outgoing.number);
                self.apply(&outgoing.key, outgoing.execution, idempotency_key)
            }
        }
    }

    fn apply(&self, key: &str, execution: ExecutionId, idempotency_key: Option<String>) -> LedgerReply {
        if let Some(idempotency_key) = idempotency_key
            && !self.keys.borrow_mut().insert(idempotency_key)
        {
            return LedgerReply::AlreadyApplied;
        }
        self.effects.update(|e| e.apply(key, Effect { execution, at: now() }));
        LedgerReply::Applied
    }
}
