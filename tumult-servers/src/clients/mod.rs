//! Small blocking clients for the server presets, for [`program`](tumult_sim::process::program)s.
//!
//! The [workloads](crate::workloads) use them, and a test can use them for requests of its own. Each client is one
//! connection without TLS and without a password. It never retries a request, so its [`Error`] states whether the
//! request may have had an effect.
//!
//! ```no_run
//! use std::time::Duration;
//! use tumult_servers::clients::{Error, PostgresClient};
//!
//! let mut db = PostgresClient::connect("db:5432", Duration::from_secs(2))?;
//! assert_eq!(db.query("SELECT 1 + 1")?, [["2"]]);
//! # Ok::<(), Error>(())
//! ```

mod etcd;
mod http;
mod nats;

pub use etcd::EtcdClient;
pub(crate) use http::HttpClient;
pub use nats::{NatsClient, NatsMessage};
use tumult_presets::clients::stream;
#[doc(inline)]
pub use tumult_presets::clients::{Error, MysqlClient, PostgresClient, RedisClient};
pub(crate) use tumult_presets::clients::{before_commit, number};
