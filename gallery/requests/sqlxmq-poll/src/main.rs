//! Enqueues the shipment of the order that its argument names. Without an argument, it runs the jobs.

use std::error::Error;

use sqlx::PgPool;
use sqlxmq::{CurrentJob, JobRegistry, job};

#[job]
async fn ship(mut job: CurrentJob) -> Result<(), Box<dyn Error + Send + Sync>> {
    let order: Option<String> = job.json()?;
    let mut transaction = job.pool().begin().await?;
    sqlx::query("INSERT INTO shipments VALUES ($1)").bind(order).execute(&mut transaction).await?;
    Ok(job.complete_with_transaction(transaction).await?)
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Box<dyn Error>> {
    let pool = PgPool::connect("postgres://postgres@db/postgres").await?;
    if let Some(order) = std::env::args().nth(1) {
        // Without retries, a job must run at most once, even if its runner is slow.
        ship.builder().set_retries(0).set_json(&order)?.spawn(&pool).await?;
        return Ok(());
    }
    let _runner = JobRegistry::new(&[ship]).runner(&pool).run().await?;
    println!("waiting for jobs");
    std::future::pending().await
}
