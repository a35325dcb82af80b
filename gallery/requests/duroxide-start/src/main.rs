//! Creates the provider, as each worker of duroxide does when it starts. The provider applies its own migrations.

use std::error::Error;

use duroxide_pg::PostgresProvider;

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Box<dyn Error>> {
    PostgresProvider::new("postgres://postgres@db/postgres").await?;
    Ok(())
}
