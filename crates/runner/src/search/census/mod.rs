//! The searches of `cargo tumult test` and `exec`, and their results, which the command also reads without a
//! simulator. The searches drive the runner's private parts, so they are here, behind the feature `command`.

#[cfg(feature = "command")]
mod ending;
#[cfg(feature = "command")]
mod runs;
#[cfg(feature = "command")]
mod usage;
#[cfg(feature = "command")]
mod verdict;

pub use super::exhaust::{
    CausedFailure, CheckRetries, Control, DisturbedRun, PLAIN_TEST, PlainTestSettings, REST_OF_SUITE, Retry,
};
#[cfg(feature = "command")]
pub use ending::Ending;
#[cfg(feature = "command")]
pub use runs::{Census, Observation, Settings, Workers};
pub use tumult_runtime::runtime::plain_test::FailureKind;
use tumult_runtime::runtime::{Cause, Failure};
pub use tumult_scenario::sim::nested::{NESTED_EXIT_CODE, SIMULATED};
#[cfg(feature = "command")]
pub(super) use usage::Usage;
#[cfg(feature = "command")]
pub use verdict::{Finding, Tally, Verdict};

/// Stands for the crate in the names and tokens of these tests. No crate can have this name.
pub const CRATE: &str = "ordinary-test";
/// The folder among the artifacts in which the runs of one command share the results of searches in code.
pub const SCANS: &str = ".scans";

/// Describes a failure in one line. Many assertions have the same first line, so the place of a panic comes before it.
pub fn headline(failure: &Failure) -> String {
    let text = match &failure.cause {
        Cause::Panic { message, site } => format!("{site}: {message}"),
        _ => failure.to_string(),
    };
    text.lines().next().unwrap_or_default().to_owned()
}
