//! The presets of real servers, and the clients with which searches read their data.
//!
//! This crate is a part of [tumult-sim](https://docs.rs/tumult-sim), and has no stable interface of its own.

pub mod clients;
mod database;
mod dump;
mod etcd;
mod failover;
mod installation;
mod mariadb;
mod nats;
mod options;
mod postgres;
mod preparation;
mod redis;
mod servers;

pub use database::Database;
pub use dump::ROWS_MAX;
pub use etcd::Etcd;
pub use mariadb::MariaDb;
pub use nats::Nats;
pub use postgres::{Postgres, Replication};
pub use redis::Redis;
pub use servers::{Node, Product, Servers, is_host_name};
