//! Worker processes that run seeds of a search: the test binary, executed again for a single test.
//!
//! A [`Worker`] executes the test function from its beginning up to the requested search ([`SearchPosition`]). There
//! it makes the runs that its parent requests ([`RunRequest`]) instead of searching. A run on a thread reveals differences
//! between processes. A run in a forked child sees all statics in their initial state and may crash. This works with every
//! runner of libtest's harness, such as `cargo test` and nextest.
//!
//! Worker and parent communicate through a socket, which is the worker's standard input.

#[cfg(answers_libc)]
mod continuation;
/// Stand-ins for builds without snapshots.
#[cfg(all(unix, not(answers_libc)))]
mod continuation {
    use tumult_scenario::sim::{Resume, RunOutcome};

    pub(super) const RESUME: Option<Resume> = None;

    pub(super) const fn answer_if_continued(outcome: RunOutcome) -> RunOutcome {
        outcome
    }
}
#[cfg(unix)]
mod event_ring;
mod link;
#[cfg(unix)]
mod parent;
mod position;
#[cfg(unix)]
mod serve;
#[cfg(not(unix))]
mod stub;
mod wire;

#[cfg(unix)]
pub(super) use parent::{START_LIMIT, Worker};
pub(super) use position::{Assignment, SearchPosition, WorkerAction};
#[cfg(unix)]
pub(super) use serve::{assignment, is_worker, serve};
#[cfg(not(unix))]
pub(super) use stub::{START_LIMIT, Worker, assignment, is_worker, serve};
pub(super) use wire::RunRequest;
