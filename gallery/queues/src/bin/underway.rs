//! A producer or a worker of underway. A job writes its effect in the worker's transaction.

use jiff::{Span, ToSpan as _};
use queues::{INTERVAL, Result};
use sqlx_08::{PgPool, Postgres, Transaction};
use underway::{Queue, Task, Worker, task};

struct Record(PgPool);

impl Task for Record {
    type Input = i32;
    type Output = ();

    async fn execute(&self, mut savepoint: Transaction<'_, Postgres>, job: i32) -> task::Result<()> {
        let effect = sqlx_08::query(queues::effect()).bind(job);
        if queues::setting("no-transaction") {
            effect.execute(&self.0).await?;
        } else {
            effect.execute(&mut *savepoint).await?;
        }
        Ok(savepoint.commit().await?)
    }

    fn heartbeat(&self) -> Span {
        10.seconds()
    }
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result {
    let (name, url) = queues::start();
    let pool = PgPool::connect(&url).await?;
    if name == "producer" {
        underway::run_migrations(&pool).await?;
    }
    let queue = Queue::builder().name("jobs").pool(pool.clone()).build().await?;
    let task = Record(pool.clone());
    if name == "producer" {
        return queues::produce(async |job| queue.enqueue(&pool, &task, &job).await.is_ok()).await;
    }
    let mut worker = Worker::new(queue.into(), task);
    worker.set_concurrency_limit(1);
    println!("started");
    Ok(worker.run_every(INTERVAL.try_into()?).await?)
}
