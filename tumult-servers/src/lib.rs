//! Runs real `PostgreSQL`, `MariaDB`, Redis, etcd and NATS servers in a [simulation](tumult_sim::Sim).
//!
//! ```no_run
//! use std::time::Duration;
//! use tumult_servers::Postgres;
//! use tumult_sim::{Fault, Sim, process};
//!
//! let mut sim = Sim::new(1);
//! let db = Postgres::new("db").migrations("migrations").declare(&mut sim);
//! sim.client("report", process::command("target/debug/report").env("DATABASE_URL", db.url()));
//! sim.fault(Fault::power_loss(db.process()).at(Duration::from_secs(2)).lasting(Duration::from_secs(1)));
//! sim.run();
//! ```
//!
//! [`Postgres`], [`MariaDb`], [`Redis`], [`Etcd`] and [`Nats`] are server presets. Their `declare` method adds its
//! machines to a simulation, and returns them as [`Servers`]. Processes that are declared later start when the servers
//! are ready, and so do the faults. Each server keeps its data in `/data` on its simulated disk, and by default needs
//! no password.
//!
//! With the `workloads` feature, the `workloads` module adds clients that check a server's guarantees, and
//! `clients` provides the connections that they use. The feature also lets searches compare the data of `PostgreSQL`,
//! `MariaDB` and Redis, and `Database` extends that to servers that are no presets.
//!
//! The servers must be installed, and the test must run on x86-64 Linux with glibc.

#[cfg(feature = "workloads")]
pub mod clients;
#[cfg(feature = "workloads")]
mod database;
#[cfg(feature = "workloads")]
mod dump;
mod etcd;
mod installation;
mod mariadb;
mod nats;
mod options;
mod postgres;
mod preparation;
mod redis;
mod servers;
#[cfg(feature = "workloads")]
pub mod workloads;

#[cfg(feature = "workloads")]
pub use database::Database;
#[cfg(feature = "workloads")]
pub use dump::ROWS_MAX;
pub use etcd::Etcd;
pub use mariadb::MariaDb;
pub use nats::Nats;
pub use postgres::{Postgres, Replication};
pub use redis::Redis;
pub use servers::{Node, Servers};
