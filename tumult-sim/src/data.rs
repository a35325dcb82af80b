//! The contents of a server, which searches compare between runs. See [`Sim::data_of`](crate::Sim::data_of).

#[doc(inline)]
pub use tumult_scenario::data::{Data, Row, Scope};
