//! Tasks share the permits of a semaphore of async-lock.

use std::sync::Arc;
use std::time::Duration;

use async_lock::Semaphore;
use tokio::{task::JoinSet, time::sleep};
use tumult_sim::{Experiment, failure_mode, process};

async fn work(permits: Arc<Semaphore>) {
    sleep(Duration::from_millis(process::random_below(100))).await;
    let _permit = permits.acquire_arc().await;
    sleep(Duration::from_millis(10)).await;
}

async fn share() {
    let permits = Arc::new(Semaphore::new(2));
    (0..4).map(|_| work(Arc::clone(&permits))).collect::<JoinSet<_>>().join_all().await;
}

/// `acquire_arc` dropped each listener instead of polling it, so it spun and blocked the thread of the runtime.
/// <https://github.com/smol-rs/async-lock/pull/42>
#[failure_mode(
    id = "FM_042",
    fixed = "2.8.0",
    bug_version = "async-lock@2.7.0",
    symptom = "time limit: tasks has not finished at #.#s"
)]
fn each_task_gets_a_permit(sim: &mut Experiment<'_>) {
    sim.client("tasks", process::tokio(share));
    sim.run();
}
