//! RPC: requests and replies over datagrams, with deadlines.
//!
//! A [`Client`] sends a request once and waits for its reply until the deadline. It never retries by itself; retries
//! are up to the caller. A reply is matched to its call by a [`CallId`] that is unique in the run, so a late reply is
//! never mistaken for another call's reply. A [`Server`] serves every request that arrives: it serves a request twice
//! when the network duplicates it or the caller retries it, so the handler must be idempotent if that matters.
//!
//! ```
//! use std::time::Duration;
//! use tumult_sim::{Sim, net::rpc};
//!
//! let mut sim = Sim::new(1);
//! sim.process("doubler", || async {
//!     let server = rpc::Server::<u64, u64>::bind(9).await?;
//!     server.serve(|n, _from| async move { 2 * n }).await
//! });
//! let client = sim.client("client", || async {
//!     let doubler = rpc::Client::<u64, u64>::connect("doubler:9").await.unwrap();
//!     loop {
//!         match doubler.call(&21, Duration::from_millis(100)).await {
//!             Err(error) if error.is_timeout() => {}      // the request or the reply was lost: try again
//!             result => return result.unwrap(),
//!         }
//!     }
//! });
//! sim.links().loss(0.3);
//! assert_eq!(sim.run().output::<u64>(client), Some(&42));
//! ```

pub use tumult_runtime::net::rpc::{CallId, Client, Frame, Reply, RpcError, Server};
