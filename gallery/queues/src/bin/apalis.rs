//! A producer or a worker of apalis with PostgreSQL.

use apalis::prelude::*;
use apalis_postgres::{Config, PgPool, PostgresStorage};
use queues::{INTERVAL, Result};
use std::time::UNIX_EPOCH;

async fn record(job: i32, pool: Data<PgPool>) -> Result {
    sqlx::query(queues::effect()).bind(job).execute(&*pool).await?;
    Ok(())
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result {
    let (mut name, url) = queues::start();
    let pool = PgPool::connect(&url).await?;
    let config = Config::default().heartbeat_interval(INTERVAL).missed_heartbeats(2);
    let storage = || PostgresStorage::<i32>::new(&pool).with_config(config.clone());
    if name == "producer" {
        PostgresStorage::setup(&pool).await?;
        return queues::produce(async |job| storage().push(job).await.is_ok()).await;
    }
    if queues::setting("unique-name") {
        name = format!("{name}-{}", UNIX_EPOCH.elapsed()?.as_millis());
    }
    let backend = storage().poll_with_interval(INTERVAL);
    println!("started");
    Ok(WorkerBuilder::new(name.as_str()).backend(backend).data(pool).build(record).run().await?)
}
