//! Lists the development half of the benchmark.

use super::{Case, Client, Handler, Replies, Version, handler, sync, tokio, words};

mod duplicate_signup;
mod early_permit_release;
mod expired_paid_booking;
mod job_behind_shutdown;
mod lost_route_update;
mod lost_usage_record;
mod negative_gauge;
mod oversold_stock;
mod reordered_replication;
mod single_flight_wakeup;
mod stale_cache_fill;
mod transfer_deadlock;

/// Lists one case of each kind.
pub const CASES: &[Case] = &[
    duplicate_signup::CASE,
    stale_cache_fill::CASE,
    early_permit_release::CASE,
    lost_usage_record::CASE,
    lost_route_update::CASE,
    negative_gauge::CASE,
    oversold_stock::CASE,
    single_flight_wakeup::CASE,
    reordered_replication::CASE,
    transfer_deadlock::CASE,
    expired_paid_booking::CASE,
    job_behind_shutdown::CASE,
];
