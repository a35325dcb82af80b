//! An application abandons a transaction at times, and expects other sessions to see the rows that it inserts later.

mod clients;

use std::time::Duration;

use tokio::time::{sleep, timeout};
use tumult_servers::Postgres;
use tumult_sim::fault::{FaultKind, Profile, cancellable};
use tumult_sim::{Sim, process};

use clients::{Client, Result};

const SECOND: Duration = Duration::from_secs(1);
const ROWS: u32 = 4;

/// The way in which the application abandons a transaction.
#[derive(Clone, Copy)]
enum Abandon {
    Anywhere,
    AtTimeout,
}

async fn store_rows<C: Client>(rows: &mut impl Iterator<Item = u32>, abandon: Abandon) -> Result<()> {
    let (mut writer, reader) = (C::connect().await?, C::connect().await?);
    for row in rows {
        sleep(SECOND).await;
        let transaction = writer.in_transaction("UPDATE visits SET count = count + 1");
        let result = match abandon {
            Abandon::Anywhere => cancellable("transaction", transaction).await,
            Abandon::AtTimeout => timeout(SECOND / 2, transaction).await.ok(),
        };
        result.transpose()?;
        writer.count("INSERT INTO orders VALUES ($1)", row.into()).await?;
        let visible = reader.count("SELECT id FROM orders WHERE id = $1", row.into()).await?;
        assert!(visible == 1, "a confirmed row is not visible to another session");
    }
    Ok(())
}

fn run<C: Client + 'static>(sim: &mut Sim, abandon: Abandon) {
    Postgres::new("db").sql("CREATE TABLE orders (id bigint); CREATE TABLE visits AS SELECT 0 AS count").declare(sim);
    let main = move || async move {
        let mut rows = 0..ROWS;
        for _attempt in 0..10 {
            if let Ok(Ok(())) = timeout(30 * SECOND, store_rows::<C>(&mut rows, abandon)).await {
                break;
            }
            sleep(SECOND).await;
        }
    };
    sim.client("app", process::tokio(main));
    sim.run();
}

macro_rules! tests {
    ($module:ident, $client:ty) => {
        mod $module {
            use super::*;

            #[tumult_sim::test(search = "requests")]
            fn confirmed_rows_are_visible(sim: &mut Sim) {
                run::<$client>(sim, Abandon::Anywhere);
            }

            #[tumult_sim::test(seeds = 100_000)]
            #[ignore = "only for the comparison of `scripts/gallery/request-bugs --random`"]
            fn with_random_faults(sim: &mut Sim) {
                // The defaults of `random_faults` in experiment files.
                let kinds = [FaultKind::Kill, FaultKind::PowerLoss, FaultKind::Pause, FaultKind::Partition];
                let profile = Profile::default().only(kinds).every(2 * SECOND).lasting(SECOND / 10, 3 * SECOND);
                sim.draw_faults(profile.spare("app"), (ROWS + 1) * SECOND);
                run::<$client>(sim, Abandon::AtTimeout);
            }
        }
    };
}

tests!(sqlx_8, ::sqlx_8::PgPool);
tests!(sqlx_9, ::sqlx_9::PgPool);
tests!(tokio_postgres, ::tokio_postgres::Client);
