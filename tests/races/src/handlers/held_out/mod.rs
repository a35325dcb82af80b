//! Lists the held-out half of the benchmark.

use super::{Case, Client, Handler, Replies, Version, handler, sync, tokio, words};

mod autosave_clears_edit;
mod ban_login_deadlock;
mod cleanup_after_upload;
mod invisible_during_archive;
mod late_watch_subscription;
mod orphaned_room;
mod overfilled_quota;
mod stranded_batch;
mod subscription_gap;
mod torn_key_rotation;
mod write_after_drain;
mod wrong_log_offset;

/// Lists one case of each kind.
pub const CASES: &[Case] = &[
    orphaned_room::CASE,
    invisible_during_archive::CASE,
    overfilled_quota::CASE,
    wrong_log_offset::CASE,
    torn_key_rotation::CASE,
    stranded_batch::CASE,
    subscription_gap::CASE,
    late_watch_subscription::CASE,
    cleanup_after_upload::CASE,
    ban_login_deadlock::CASE,
    autosave_clears_edit::CASE,
    write_after_drain::CASE,
];
