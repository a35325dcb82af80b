//! The functions of the fuzz targets.

pub mod decoders;
#[cfg(feature = "parsers")]
mod parsers;

#[cfg(feature = "parsers")]
pub use parsers::{history, journal, keep, plan, token};
