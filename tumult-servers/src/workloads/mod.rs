//! Built-in workloads: clients that use a service, and a checker for their history.
//!
//! ```no_run
//! use tumult_servers::Postgres;
//! use tumult_servers::workloads::{SqlIsolation, Workload};
//! use tumult_sim::check::transactions::Level;
//!
//! let mut sim = tumult_sim::Sim::new(1);
//! let db = Postgres::new("db").declare(&mut sim);
//! Workload::append().isolation(SqlIsolation::RepeatableRead).claims(Level::Serializable).declare(&mut sim, &db);
//! sim.run(); // finds a write skew
//! ```
//!
//! A [`Workload`] has a [`Kind`], and claims a [`Guarantee`] of its [`Target`]. The target speaks a known [`Protocol`], has
//! a [request](Target::http) or a [command](Target::commands) for each operation, or has a client of your own:
//! a [`RegisterClient`], [`SetClient`], [`AppendClient`], [`BankClient`] or [`QueueClient`].
//!
//! A workload has three phases:
//!
//! 1. During startup, the process `NAME-setup` connects, and creates tables, streams or accounts.
//! 2. The clients `NAME-1`, `NAME-2` and so on perform random operations. If a server is unreachable or rejects an
//!    operation, its client tries the next address. Faults can also pause or restart the clients.
//! 3. The last client reads all data, and the checker judges the history.
//!
//! The run also fails if too few writes succeed, or if the final reads do not succeed.

mod client;
mod declare;
mod driver;
mod names;
mod scripts;
mod services;
mod settings;
mod target;

pub use client::{AppendClient, BankClient, QueueClient, RegisterClient, SetClient};
pub use declare::Clients;
pub use names::{Guarantee, InvalidWorkload, Kind, Protocol, SqlIsolation};
pub use settings::Workload;
pub use target::Target;
