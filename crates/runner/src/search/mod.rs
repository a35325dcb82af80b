//! Searches many seeds for a failing run, shrinks and explains the failure, and checks that runs are deterministic.
//!
//! `tumult_sim::search` lists the public items, and has the documentation for users.

#![expect(
    clippy::disallowed_methods,
    reason = "a search runs outside the simulation: it starts threads and processes, and reads the real clock"
)]

mod announce;
mod artifacts;
mod builder;
pub mod census;
mod claim;
mod confirm;
mod corpus;
mod course;
mod culprit;
pub mod debug;
mod determinism;
mod diagnose;
#[cfg(answers_libc)]
mod endless;
mod environment;
mod evidence;
mod exhaust;
mod explain;
mod explore;
pub mod findings;
pub mod former_names;
mod found;
mod handles;
mod isolation;
mod logs;
mod main_loop;
mod mode;
mod padding;
mod pins;
mod portfolio;
mod refusal;
mod replay;
mod result_files;
mod runner;
mod seeds;
mod session;
mod shard;
mod shrink;
mod skip;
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
#[cfg_attr(not(unix), allow(dead_code, reason = "only Unix has workers"))]
mod worker;

pub use announce::problem_line;
pub use builder::Search;
pub(crate) use claim::{Claim, Name};
pub use environment::{Check, check_environment};
pub use exhaust::CrashStates;
#[cfg(feature = "command")]
pub use exhaust::crash_causes::{CauseOptions, search_causes, why_not_started};
pub use found::Found;
pub(crate) use found::PassedRun;
pub use handles::Handle;
pub use isolation::Isolation;
pub use mode::{BugSource, State};
pub(crate) use mode::{Mode, SYMPTOM, Symptoms};
pub use pins::{Regressions, orphaned_pins};
pub use replay::Replay;
pub use result_files::{Declaration, INVOCATION, Progress};
pub(crate) use session::Session;
pub use snapshots::continue_from_drawn_moments;
pub(crate) use subject::Subject;
pub use subject::{COMMAND_NAME, INSTRUMENT, TestDecl, command_name};
pub use summary::{Status, Summary, TestKind};
pub use ticker::progress_prefix;
pub use tumult_base::Choices;
