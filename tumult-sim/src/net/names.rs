//! Name resolution: lookups, and changes of a name during a run.
//!
//! Every process is found by its own name, immediately and at any time. A name that the simulation declares with
//! [`Sim::alias`](crate::Sim::alias) behaves like a DNS name: a lookup takes time, its reply can change, and it can
//! fail.

pub use tumult_runtime::net::names::{TIMEOUT, get, lookup_host, set};
