//! Ten defects of a worker that must do each job once. Each needs a fault at one request, or at one `.await`.

mod store;
mod worker;

use std::time::Duration;

use tumult_sim::Sim;
use tumult_sim::time::sleep;

use store::Data;
use worker::Worker;

const JOBS: u64 = 20;
/// The time between two jobs.
const PAUSE: Duration = Duration::from_millis(500);
/// The time that all jobs take without a fault.
pub const WORKLOAD: Duration = PAUSE.saturating_mul(JOBS as u32);
/// The time after which they must be done.
const DEADLINE: Duration = Duration::from_secs(200);

/// A planted defect.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Bug {
    /// The job is acknowledged before its effect.
    EarlyAcknowledgement,
    /// A retry repeats an effect that is not idempotent.
    RepeatedIncrement,
    /// The error of the effect is ignored.
    IgnoredError,
    /// The key that prevents duplicates is stored before the effect, outside its transaction.
    KeyBeforeEffect,
    /// A commit without a reply is taken to have failed, and compensated.
    UndoneCommit,
    /// A transaction continues on a new connection.
    ResumedTransaction,
    /// The worker does not recognize its own lock.
    AbandonedLock,
    /// A dropped request leaves its reply to the next one.
    StaleReply,
    /// A dropped future leaves its transaction open.
    OpenTransaction,
    /// A dropped future keeps the permit of its pool.
    LeakedPermit,
}

impl Bug {
    /// All of them.
    pub const ALL: [Self; 10] = [
        Self::EarlyAcknowledgement,
        Self::RepeatedIncrement,
        Self::IgnoredError,
        Self::KeyBeforeEffect,
        Self::UndoneCommit,
        Self::ResumedTransaction,
        Self::AbandonedLock,
        Self::StaleReply,
        Self::OpenTransaction,
        Self::LeakedPermit,
    ];

    /// Declares the processes `store`, `worker` and `judge`. The last one fails unless each job is done once.
    pub fn install(self, sim: &mut Sim, is_fixed: bool) {
        let data = sim.observe("data", Data::from([("amount".into(), 1)]));
        let of_store = data.clone();
        sim.process("store", move || store::serve(of_store.clone()));
        sim.process("worker", move || Worker { is_fixed, ..Worker::default() }.run(self));
        sim.client("judge", move || {
            let data = data.clone();
            async move {
                sleep(DEADLINE).await;
                let data = data.get();
                assert!((0..JOBS).all(|job| data.get(&format!("done:{job}")) == Some(&1)), "each job is done once");
            }
        });
    }
}
