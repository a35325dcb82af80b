//! Programs to copy into the `tests/` folder of your own package. They are the integration tests of this one.
//!
//! | file in `tests/` | contents |
//! |---|---|
//! | `web_service.rs` | an axum service and an HTTP client, unmodified |
//! | `coupon.rs` | a race between two handlers of an axum service |
//! | `replicated_store.rs` | a replicated key-value store in native processes |
//! | `durable_log.rs` | a program with threads and files that survives a power loss |
//! | `double_charge/` | a failure mode with its fix |
//! | `transfers.rs` | invariants, checked under a random workload |
//! | `guide/` | the shorter examples of the pages in `docs/` |
//!
//! The folder `billing` is a package of its own: a service with axum and sqlx, tested with the real `PostgreSQL`.
