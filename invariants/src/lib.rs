//! Numbered invariants of distributed systems. Each invariant is a function over a state that observers of the whole
//! system keep.
//!
//! ```
//! use tumult_invariants::{Effect, EffectLedger, ExecutionId, INV_001};
//! use tumult_sim::Time;
//!
//! let mut ledger = EffectLedger::default();
//! ledger.apply("invoice-1", Effect { execution: ExecutionId(1), at: Time::ZERO });
//! assert!((INV_001.check)(&ledger).holds());
//! ledger.apply("invoice-1", Effect { execution: ExecutionId(2), at: Time::ZERO });
//! assert!(!(INV_001.check)(&ledger).holds());
//! ```
//!
//! | invariant | checks | reported by |
//! |---|---|---|
//! | [`INV_001`] | [`EffectLedger`] | the external system that applies effects |
//! | [`INV_002`] | [`LogHistory`] | the store: written records, and records found after a crash |
//! | [`INV_003`] | [`TransitionHistory`] | the store: status transitions |
//! | [`INV_004`] | [`WorkHistory`] | clients and workers: confirmations; the store: known jobs |
//! | [`INV_005`] | [`OutcomeHistory`] | workers and clients: answers, and how they counted them |
//! | [`INV_006`] | [`EndHistory`] | clients: accepted jobs; the store: ended jobs; an observer: overdue jobs |
//! | [`INV_007`] | [`AttemptHistory`] | the store: leases; workers: calls to external systems |
//! | [`INV_008`] | [`ReplicaHistory`] | replicas: operations they have seen, and their state |
//! | [`INV_009`] | [`ControlHistory`] | the queue: heartbeats and lease requests that arrive and are handled |
//! | [`INV_010`] | [`BacklogHistory`] | all processes that queue work: its amount |
//! | [`INV_101`], [`INV_102`], [`INV_103`] | [`CopyHistory`] | nodes: stored and acknowledged records |
//! | [`INV_104`], [`INV_106`] | [`MergeHistory`] | replicas: merged records and the results |
//! | [`INV_105`] | [`ReportHistory`] | clients: the replies to writes, and their conclusions |
//! | [`INV_201`] | [`PlanHistory`] | the control plane: stored plans; clients: confirmations |
//! | [`INV_202`] | [`PlanPhaseHistory`] | the control plane: phase changes of plans |
//! | [`INV_203`] | [`AuditHistory`] | the control plane: entries of the audit log |
//! | [`INV_204`] | [`DeviceHistory`] | devices: installed versions; the control plane: completed rollbacks |
//! | [`INV_205`] | [`PagingHistory`] | clients: pages; the control plane: created plans |
//! | [`INV_206`] | [`PlanRecoveryHistory`] | the control plane: recoveries of stuck plans |
//! | [`INV_211`] | [`KernelHistory`] | the machines of kernels: starts and failures |
//! | [`INV_212`] | [`SnapshotHistory`] | the supervisor: snapshots that it takes and serves |
//! | [`INV_213`] | [`SafeguardHistory`] | safeguards: when they fire; the incident record: its entries |
//! | [`INV_214`] | [`DeliveryHistory`] | the message bus: deliveries |
//!
//! `INV_006`, `INV_007`, `INV_009` and `INV_010` check against [`Bounds`]. [`GoodputHistory`] is not an invariant: it
//! tells whether a failure is metastable.
//!
//! The states are independent of the model that reports to them. [`Status`] and its [declared](Status::may_become)
//! transitions are declared here, not in the model, so a model with wrong transitions is detected.

mod attempts;
mod audit;
mod backlog;
mod bounds;
mod by_plan;
mod control;
mod copies;
mod deliveries;
mod device_versions;
mod effects;
mod ends;
mod goodput;
mod ids;
mod inv_001;
mod inv_002;
mod inv_003;
mod inv_004;
mod inv_005;
mod inv_006;
mod inv_007;
mod inv_008;
mod inv_009;
mod inv_010;
mod inv_101;
mod inv_102;
mod inv_103;
mod inv_104;
mod inv_105;
mod inv_106;
mod inv_201;
mod inv_202;
mod inv_203;
mod inv_204;
mod inv_205;
mod inv_206;
mod inv_211;
mod inv_212;
mod inv_213;
mod inv_214;
mod kernels;
mod log;
mod merges;
mod numbers;
mod outcomes;
mod paging;
mod plan_phase;
mod plan_phases;
mod plan_recoveries;
mod plans;
mod replicas;
mod reports;
mod safeguards;
mod snapshots;
mod status;
mod transitions;
mod work;

pub use attempts::AttemptHistory;
pub use audit::{AuditHistory, Hash, chained};
pub use backlog::BacklogHistory;
pub use bounds::Bounds;
pub use control::ControlHistory;
pub use copies::{CopyHistory, Shortfall, Spread};
pub use deliveries::DeliveryHistory;
pub use device_versions::DeviceHistory;
pub use effects::{Duplicate, Effect, EffectLedger};
pub use ends::{EndHistory, Overdue};
pub use goodput::{Goodput, GoodputHistory};
pub use ids::{ExecutionId, JobId, PlanId, RecordId};
pub use inv_001::{INV_001, at_most_once};
pub use inv_002::{INV_002, no_partial_damage};
pub use inv_003::{INV_003, declared_transitions};
pub use inv_004::{INV_004, recovery_restores};
pub use inv_005::{INV_005, failures_are_detectable};
pub use inv_006::{INV_006, every_job_ends};
pub use inv_007::{INV_007, attempts_are_bounded};
pub use inv_008::{INV_008, replicas_agree};
pub use inv_009::{INV_009, control_is_served};
pub use inv_010::{INV_010, queues_are_bounded};
pub use inv_101::{INV_101, acknowledged_writes_survive};
pub use inv_102::{INV_102, acknowledgements_are_durable};
pub use inv_103::{INV_103, replicas_converge};
pub use inv_104::{INV_104, merges_are_independent_of_order};
pub use inv_105::{INV_105, unknown_writes_are_reported_as_unknown};
pub use inv_106::{INV_106, records_have_one_id};
pub use inv_201::{INV_201, plans_are_kept};
pub use inv_202::{INV_202, phases_are_declared};
pub use inv_203::{INV_203, audit_log_verifies};
pub use inv_204::{INV_204, rollbacks_last};
pub use inv_205::{INV_205, pages_are_complete};
pub use inv_206::{INV_206, recoveries_are_bounded};
pub use inv_211::{INV_211, critical_kernels_run_again};
pub use inv_212::{INV_212, served_snapshots_are_intact};
pub use inv_213::{INV_213, safeguards_are_recorded};
pub use inv_214::{INV_214, deliveries_are_permitted};
pub use kernels::KernelHistory;
pub use log::{LogHistory, Snapshot};
pub use merges::{MergeHistory, Shown};
pub use outcomes::{Answer, Counted, Outcome, OutcomeHistory};
pub use paging::PagingHistory;
pub use plan_phase::PlanPhase;
pub use plan_phases::PlanPhaseHistory;
pub use plan_recoveries::PlanRecoveryHistory;
pub use plans::PlanHistory;
pub use replicas::ReplicaHistory;
pub use reports::{Conclusion, ReportHistory, WriteAnswer};
pub use safeguards::SafeguardHistory;
pub use snapshots::SnapshotHistory;
pub use status::Status;
pub use transitions::{Transition, TransitionHistory};
pub use work::WorkHistory;
