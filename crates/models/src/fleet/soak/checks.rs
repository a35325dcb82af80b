//! The eleven checks of the soak, as functions of its records.

use std::fmt;
use std::time::Duration;

use super::Seen;
use super::figures::{Figures, shown};
use super::round::ROUNDS_A_DAY;

/// Number of days after which the checkpoint with two of the checks takes place.
const WEEK: usize = 7;
/// Number of days for which the thresholds are stated.
const MONTH: usize = 30;
const STARTS_WITHIN: Duration = Duration::from_secs(10);
pub(super) const FLEET: usize = 100;
pub(super) const P99_MS: f64 = 500.0;
pub(super) const RATE: f64 = 0.990;
pub(super) const UPTIME: f64 = 99.9;
/// The required number of plans in 30 days.
const CREATES: usize = 4000;

/// A check and its result.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Check {
    /// The ID, such as `VAL12-03`.
    pub id: &'static str,
    /// The name.
    pub name: &'static str,
    /// The result.
    pub verdict: Verdict,
    /// The measured values and their targets.
    pub detail: String,
}

/// The result of a check.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// The criterion is met.
    Pass,
    /// The criterion is not met.
    Fail,
    /// The soak was too short for this check.
    NotDue,
}

impl fmt::Display for Verdict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            Self::Pass => "PASS",
            Self::Fail => "FAIL",
            Self::NotDue => "NOT DUE",
        })
    }
}

/// Returns the number of plans that must be created in this number of days.
pub(super) fn creates_target(days: usize) -> usize {
    (CREATES * days).div_ceil(MONTH)
}

/// Returns the results of all checks. Targets that count plans over 30 days are scaled to the duration of the soak.
pub(super) fn checks(seen: &Seen) -> Vec<Check> {
    let rounds = &seen.rounds;
    let days = rounds.len() / ROUNDS_A_DAY;
    let all = Figures::of(rounds);
    let week = rounds.get(..WEEK * ROUNDS_A_DAY).map(Figures::of);
    let first = rounds.first();
    let tenth = rounds.get(9);
    let recoveries = |Figures { total_recovery_attempts, agg_rollback_rate, .. }: &Figures| {
        let shown = shown(*agg_rollback_rate);
        let detail = format!("attempts={total_recovery_attempts}, rate={shown}, target={RATE:.3}");
        (agg_rollback_rate.is_some_and(|rate| rate >= RATE), detail)
    };
    let latency = |name: &str, p99: f64| (p99 <= P99_MS, format!("{name}={p99}ms, target={P99_MS}ms"));
    let scan_failures = rounds.iter().filter(|round| round.scan != (200, true)).count();
    let (creates, creates_target, uptime) = (all.total_creates, creates_target(days), all.uptime_pct);
    let results = [
        (
            "VAL12-01",
            "framework_provisioned",
            Some((seen.started_in <= STARTS_WITHIN, format!("started in {:.1} s", seen.started_in.as_secs_f64()))),
        ),
        (
            "VAL12-02",
            "initial_round_success",
            first.map(|r| (r.create_errors() == 0, format!("create_errors={}", r.create_errors()))),
        ),
        (
            "VAL12-03",
            "fleet_target_reached",
            tenth.map(|r| (r.plan_count >= FLEET, format!("plan_count={}, target={FLEET}", r.plan_count))),
        ),
        ("VAL12-04", "latency_baseline", first.map(|r| latency("p99", r.p99_ms()))),
        ("VAL12-05", "stuck_detection_ops", Some((scan_failures == 0, format!("scan_failures={scan_failures}")))),
        ("VAL12-06", "rollback_rate_7d", week.as_ref().map(recoveries)),
        ("VAL12-07", "latency_maintained_7d", week.as_ref().map(|week| latency("p99_7d", week.p99_ms))),
        ("VAL12-08", "cp_availability", Some((uptime >= UPTIME, format!("uptime={uptime:.2}%, target={UPTIME}%")))),
        (
            "VAL12-09",
            "total_creates",
            Some((creates >= creates_target, format!("creates={creates}, target={creates_target}"))),
        ),
        ("VAL12-10", "agg_rollback_rate", Some(recoveries(&all))),
        (
            "VAL12-11",
            "plans_unaltered",
            Some((
                seen.different.is_empty() && seen.same > 0,
                format!("plans={}, different={}", seen.same + seen.different.len(), seen.different.len()),
            )),
        ),
    ];
    let check = |(id, name, result): (_, _, Option<(bool, String)>)| match result {
        Some((true, detail)) => Check { id, name, verdict: Verdict::Pass, detail },
        Some((false, detail)) => Check { id, name, verdict: Verdict::Fail, detail },
        None => Check { id, name, verdict: Verdict::NotDue, detail: "the soak was too short".to_owned() },
    };
    results.into_iter().map(check).collect()
}

/// Returns whether the criteria of Gate D are met: the size of the fleet, and the rate of successful recoveries.
pub(super) fn gate_d(checks: &[Check]) -> bool {
    let passes = |id: &str| checks.iter().any(|check| check.id == id && check.verdict == Verdict::Pass);
    passes("VAL12-03") && passes("VAL12-10")
}
