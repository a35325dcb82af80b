//! Searches many seeds for a failing run, shrinks and explains the failure, and checks that runs are deterministic.
//!
//! A search runs the test function once for each seed, each time on a fresh thread. The first failing case, in the
//! order of the cases, is recorded, replayed, and reported with a token that replays it on any machine.
//! When no case fails, the search repeats a sample of the runs and compares their traces ([`Check`]).
//!
//! *Must never* pass for the wrong reason. An unreadable variable, a token of another test, a crashed child process and
//! a nondeterministic run all fail the test.

#![expect(
    clippy::disallowed_methods,
    reason = "a search runs outside the simulation: it starts threads and processes, and reads the real clock"
)]

mod artifacts;

mod builder;
#[doc(hidden)]
pub mod census;
mod confirm;
mod corpus;
mod culprit;
#[doc(hidden)]
pub mod debug;
mod determinism;
mod diagnose;
#[cfg(answers_libc)]
mod endless;
mod environment;
mod exhaust;
mod explain;
mod found;
mod isolation;
mod logs;
mod main_loop;
mod padding;
mod pinned;
mod portfolio;
mod regressions;
mod replay;
mod result_files;
mod runner;
mod seeds;
mod session;
mod shard;
mod shrink;
mod snapshots;
mod starts;
mod subject;
mod summary;
mod threads;
mod ticker;
mod time_limit;
mod token;
#[cfg(test)]
mod trials;
mod worker;

pub use builder::Search;
pub use environment::{Check, check_environment};
pub use exhaust::CrashStates;
#[doc(hidden)]
#[cfg(feature = "executables")]
pub use exhaust::crash_causes::{CauseOptions, search_causes, why_not_started};
pub use found::Found;
pub(crate) use found::PassedRun;
pub use isolation::Isolation;
pub use regressions::Regressions;
pub use replay::Replay;
pub use result_files::Progress;
pub(crate) use session::Session;
#[doc(hidden)]
pub use snapshots::continue_from_drawn_moments;
pub(crate) use subject::Subject;
pub use subject::{COMMAND_NAME, INSTRUMENT, TestDecl, command_name};
pub use summary::{Status, Summary, TestKind};
pub use ticker::progress_prefix;
pub use tumult_base::Choices;
