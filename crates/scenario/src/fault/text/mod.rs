//! The text format of plans: one line for each fault. Printed plans parse back to equal plans.
//!
//! ```text
//! f1 at 410.900s partition {n1} | {n2,n3} for 2s
//! f2 on point worker.leased by A #1 pause A for 2s
//! f3 at 1.000s loss everyone 0.1
//! ```
//!
//! Empty lines and lines that begin with `#` are ignored. Names that contain characters other than letters, digits and
//! `_.:/+-` must be in double quotes.

mod duration;
pub(super) mod form;
mod lex;
mod parse;
mod print;

pub(super) use duration::{serde_ns, serde_time};
pub(super) use parse::parse_pattern;
pub(super) use parse::{ParseError, Tokens};
