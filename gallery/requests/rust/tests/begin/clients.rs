//! Gives the PostgreSQL clients one interface.

const URL: &str = "postgres://postgres@db/postgres?sslmode=disable";

pub type Result<T> = std::result::Result<T, Box<dyn std::error::Error>>;

pub trait Client: Sized {
    async fn connect() -> Result<Self>;

    /// Runs `statement` in a transaction, and commits it.
    async fn in_transaction(&mut self, statement: &'static str) -> Result<()>;

    /// Runs `statement` without a transaction. Returns the number of rows that it has changed or selected.
    async fn count(&self, statement: &'static str, parameter: i64) -> Result<u64>;
}

impl Client for tokio_postgres::Client {
    async fn connect() -> Result<Self> {
        let (client, connection) = tokio_postgres::connect(URL, tokio_postgres::NoTls).await?;
        tokio::spawn(connection);
        Ok(client)
    }

    async fn in_transaction(&mut self, statement: &'static str) -> Result<()> {
        let transaction = self.build_transaction().start().await?;
        transaction.execute(statement, &[]).await?;
        Ok(transaction.commit().await?)
    }

    async fn count(&self, statement: &'static str, parameter: i64) -> Result<u64> {
        Ok(self.execute(statement, &[&parameter]).await?)
    }
}

macro_rules! sqlx_client {
    ($sqlx:ident) => {
        impl Client for $sqlx::PgPool {
            async fn connect() -> Result<Self> {
                Ok($sqlx::postgres::PgPoolOptions::new().max_connections(1).connect(URL).await?)
            }

            async fn in_transaction(&mut self, statement: &'static str) -> Result<()> {
                let mut transaction = self.begin().await?;
                $sqlx::query(statement).execute(&mut *transaction).await?;
                Ok(transaction.commit().await?)
            }

            async fn count(&self, statement: &'static str, parameter: i64) -> Result<u64> {
                Ok($sqlx::query(statement).bind(parameter).execute(self).await?.rows_affected())
            }
        }
    };
}

sqlx_client!(sqlx_8);
sqlx_client!(sqlx_9);
