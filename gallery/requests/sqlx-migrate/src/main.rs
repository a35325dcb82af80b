//! Applies the migrations of the directory `migrations`.

use std::path::Path;

use sqlx::migrate::Migrator;
use sqlx::{Connection, PgConnection};

#[tokio::main(flavor = "current_thread")]
async fn main() -> sqlx::Result<()> {
    let mut connection = PgConnection::connect("postgres://postgres@db/postgres").await?;
    Migrator::new(Path::new("migrations")).await?.run(&mut connection).await?;
    connection.close().await
}
