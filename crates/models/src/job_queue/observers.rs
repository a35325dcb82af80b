//! The observed states of the queue, which the invariants check.

use std::time::Duration;

use tumult_invariants::{
    Answer, AttemptHistory, BacklogHistory, Bounds, ControlHistory, Counted, EffectLedger, EndHistory, GoodputHistory,
    INV_001, INV_002, INV_003, INV_004, INV_005, INV_006, INV_007, INV_008, INV_009, INV_010, LogHistory, Outcome,
    OutcomeHistory, ReplicaHistory, TransitionHistory, WorkHistory,
};
use tumult_sim::{Observed, Sim};

/// The observed states of a queue.
#[derive(Clone, Debug)]
pub struct Observers {
    /// All effects at the ledger.
    pub effects: Observed<EffectLedger>,
    /// The records that the store writes to its log and reads from it.
    pub log: Observed<LogHistory>,
    /// All status transitions of executions.
    pub transitions: Observed<TransitionHistory>,
    /// The acknowledgements that clients and workers received.
    pub work: Observed<WorkHistory>,
    /// The answers that clients and workers received, and how they counted them.
    pub outcomes: Observed<OutcomeHistory>,
    /// The operations that the store's replicas have applied.
    pub replicas: Observed<ReplicaHistory>,
    /// The accepted jobs, and which of them have ended.
    pub ends: Observed<EndHistory>,
    /// The number of attempts at each job and of calls to the ledger.
    pub attempts: Observed<AttemptHistory>,
    /// The latency of control traffic.
    pub control: Observed<ControlHistory>,
    /// The amount of queued work, by place.
    pub backlog: Observed<BacklogHistory>,
    /// The jobs that were done in time.
    pub goodput: Observed<GoodputHistory>,
}

impl Observers {
    pub(super) fn install(sim: &mut Sim, bounds: Bounds, patience: Duration) -> Self {
        let effects = sim.observe("ledger", EffectLedger::default());
        let log = sim.observe("log", LogHistory::default());
        let transitions = sim.observe("transitions", TransitionHistory::default());
        let work = sim.observe("work", WorkHistory::default());
        let outcomes = sim.observe("outcomes", OutcomeHistory::default());
        let replicas = sim.observe("replicas", ReplicaHistory::default());
        sim.always(INV_001, &effects);
        sim.always(INV_002, &log);
        sim.always(INV_003, &transitions);
        sim.always(INV_004, &work);
        sim.always(INV_005, &outcomes);
        sim.always(INV_008, &replicas);
        let ends = sim.observe("ends", EndHistory::new(bounds.liveness));
        let attempts = sim.observe("attempts", AttemptHistory::new(bounds));
        let control = sim.observe("control", ControlHistory::new(bounds.control));
        let backlog = sim.observe("backlog", BacklogHistory::new(bounds));
        let goodput = sim.observe("goodput", GoodputHistory::new(patience));
        sim.always(INV_006, &ends);
        sim.always(INV_007, &attempts);
        sim.always(INV_009, &control);
        sim.always(INV_010, &backlog);
        // Only some scenarios have replicas or control messages.
        tumult_sim::verdict::allow("idle-checks: INV_008");
        tumult_sim::verdict::allow("idle-checks: INV_009");
        Self { effects, log, transitions, work, outcomes, replicas, ends, attempts, control, backlog, goodput }
    }

    /// Records the answer to a request, and how the caller counted it.
    pub(super) fn ends(&self, what: impl Into<String>, answer: Answer, counted: Counted) {
        let outcome = Outcome { what: what.into(), answer, counted };
        self.outcomes.update(|o| o.ends(outcome));
    }
}
