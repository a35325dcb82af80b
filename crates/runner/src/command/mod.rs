//! The interface between `cargo tumult` and tumult-simulator, which runs in another process.
//!
//! The command can be built without the simulator, so neither of them can hold these definitions.

mod ended;
mod request;
pub mod secrets;
mod servers;

pub use ended::Ended;
pub use request::{CrashSearch, Member, Request, VariationKind};
pub use servers::Servers;

/// The variable with the [`Request`]. Workers inherit it, unlike standard input.
pub const REQUEST: &str = "TUMULT_REQUEST";
/// The simulator prints this and the exit code of a test, if it can run another one. It escapes all other control characters.
pub const AWAITS_REQUEST: &str = "\u{4}exit ";
/// The package of all experiment files, in tokens and in the folder of artifacts.
pub const PACKAGE_OF_FILES: &str = "experiment-files";
