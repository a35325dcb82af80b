//! Small blocking clients for the servers that have data. `tumult-servers` publishes them, and adds those for the others.

mod error;
mod mysql;
mod postgres;
mod redis;
pub mod stream;

pub use error::{Error, before_commit, number};
pub use mysql::MysqlClient;
pub use postgres::PostgresClient;
pub use redis::RedisClient;
