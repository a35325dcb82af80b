//! Runs real `PostgreSQL`, `MariaDB`, Redis, etcd and NATS servers in a [simulation](crate::Sim).
//!
//! ```no_run
//! use std::time::Duration;
//! use tumult_sim::servers::Postgres;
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
//! Searches compare the data of `PostgreSQL`, `MariaDB` and Redis. [`Database`] extends that to servers that are no presets.
//!
//! The servers must be installed, and the test must run on x86-64 Linux with glibc.

#[doc(inline)]
pub use tumult_presets::{Database, Etcd, MariaDb, Nats, Node, Postgres, ROWS_MAX, Redis, Replication, Servers};
