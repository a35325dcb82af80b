//! Clients and scenarios for real servers, which the tests and the benchmark share.
#![expect(clippy::missing_errors_doc, reason = "each error is that of a connection, or the answer of a server")]

pub mod clients;
pub mod scenarios;
pub mod set;
