//! The result of one pass of a [flow](crate::Sim::flow).

pub use tumult_scenario::flows::Error;

/// The result of a function that a flow calls, or that is the flow itself.
pub type Result<T = ()> = std::result::Result<T, Error>;
