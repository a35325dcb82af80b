//! RPC: requests and replies over datagrams, with deadlines.
//!
//! `tumult_sim::net::rpc` lists the public items, and has the documentation for users.

mod client;
mod error;
mod frame;
mod server;

pub use client::Client;
pub use error::RpcError;
pub use frame::{CallId, Frame};
pub use server::{Reply, Server};
