//! A producer or a worker of graphile_worker.

use graphile_worker::{
    IntoTaskHandlerResult, JobSpec, TaskHandler, WorkerContext, WorkerOptions, WorkerRecoveryConfig,
};
use queues::{INTERVAL, Result};
use serde::{Deserialize, Serialize};
use std::time::Duration;

#[derive(Deserialize, Serialize)]
struct Record {
    job: i32,
}

impl TaskHandler for Record {
    const IDENTIFIER: &'static str = "record";

    async fn run(self, context: WorkerContext) -> impl IntoTaskHandlerResult {
        sqlx::query(queues::effect()).bind(self.job).execute(context.pg_pool()).await.map(drop)
    }
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result {
    let (name, url) = queues::start();
    let recovery = WorkerRecoveryConfig::default()
        .heartbeat_interval(INTERVAL)
        .sweep_interval(2 * INTERVAL)
        .sweep_threshold(2 * INTERVAL)
        .recovery_delay(Duration::ZERO)
        .enabled(!queues::setting("no-recovery"));
    let options = WorkerOptions::default().database_url(&url).concurrency(1).poll_interval(INTERVAL);
    let worker = options.worker_recovery(recovery).define_job::<Record>().init().await?;
    if name == "producer" {
        let queue = worker.create_utils();
        return queues::produce(async |job| queue.add_job(Record { job }, JobSpec::default()).await.is_ok()).await;
    }
    println!("started");
    Ok(worker.run().await?)
}
