//! Built-in workloads that check the guarantees of real servers in a [simulation](tumult_sim::Sim).
//!
//! With the `workloads` feature, the `workloads` module has clients and checkers for the server presets, and `clients`
//! provides the connections that they use. The presets are those of `tumult_sim::servers`.

#[cfg(feature = "workloads")]
pub mod clients;
#[cfg(feature = "workloads")]
pub mod workloads;

#[doc(inline)]
pub use tumult_presets::{Database, Etcd, MariaDb, Nats, Node, Postgres, ROWS_MAX, Redis, Replication, Servers};
