//! The reports of the soak: daily summaries, checkpoints, the final report as text and as JSON, and the charts.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;

use serde::Serialize;

use super::Seen;
use super::alerts::{alerts, longest};
use super::calendar::Moment;
use super::checks::{Check, FLEET, P99_MS, RATE, UPTIME, Verdict, creates_target, gate_d};
use super::figures::{Figures, shown};
use super::operator::{PLANS, metric};
use super::round::{ROUNDS_A_DAY, Round};

/// Returns a value as indented JSON.
pub(super) fn json(value: &impl Serialize) -> String {
    serde_json::to_string_pretty(value).expect("the reports have only text keys") + "\n"
}

/// The figures of some days: a daily summary or a checkpoint.
#[derive(Debug, Serialize)]
pub(super) struct Summary {
    start: String,
    days: usize,
    #[serde(flatten)]
    figures: Figures,
}

impl Summary {
    /// Summarizes these rounds, the first of which begins the day `day`, counted from 0.
    pub(super) fn new(day: usize, rounds: &[Round]) -> Self {
        Self { start: Moment::day(day).date(), days: rounds.len() / ROUNDS_A_DAY, figures: Figures::of(rounds) }
    }
}

/// The final report in the form of JSON.
#[derive(Debug, Serialize)]
pub(super) struct Final {
    #[serde(flatten)]
    summary: Summary,
    gate_d: bool,
    checks: BTreeMap<&'static str, String>,
}

impl Final {
    pub(super) fn new(seen: &Seen, checks: &[Check]) -> Self {
        let verdicts = checks.iter().map(|check| (check.id, check.verdict.to_string())).collect();
        Self { summary: Summary::new(0, &seen.rounds), gate_d: gate_d(checks), checks: verdicts }
    }
}

/// Returns the results of the checks, one on a line, and the sum.
pub(super) fn table(checks: &[Check]) -> String {
    let mut text = String::new();
    for Check { id, name, verdict, detail } in checks {
        let name = format!("{name}:");
        writeln!(text, "{id} {name:<24}{verdict:<8}({detail})").expect("a string has room");
    }
    let due = checks.iter().filter(|check| check.verdict != Verdict::NotDue).count();
    let passed = checks.iter().filter(|check| check.verdict == Verdict::Pass).count();
    let overall = if passed == due { "PASS" } else { "FAIL" };
    writeln!(text, "Overall: {overall} ({passed}/{due} checks)").expect("a string has room");
    text
}

/// Returns the final report as text. `artifact` has the name of the archive and its hash, if that is known.
pub(super) fn text(seen: &Seen, checks: &[Check], artifact: &str) -> String {
    let rounds = &seen.rounds;
    let days = rounds.len() / ROUNDS_A_DAY;
    let all = Figures::of(rounds);
    let week = Figures::of(&rounds[..rounds.len().min(7 * ROUNDS_A_DAY)]);
    let of_day = |day: usize| rounds.chunks(ROUNDS_A_DAY).nth(day - 1).map_or(0.0, |day| Figures::of(day).p99_ms);
    let mut p99s: Vec<f64> = rounds.iter().map(Round::p99_ms).collect();
    p99s.sort_by(f64::total_cmp);
    let starts = rounds.iter().rev().find_map(|round| metric(&round.metrics, "cp_starts_total"));
    let stuck: BTreeSet<u64> = rounds.iter().flat_map(|round| &round.stuck).map(|stuck| stuck.plan.0).collect();
    let alerts = alerts(rounds);
    format!(
        include_str!("final-report.txt"),
        days = days,
        start = Moment(0),
        end = Moment::day(days),
        total_rounds = all.total_rounds,
        scheduled_rounds = days * ROUNDS_A_DAY,
        healthy_rounds = all.healthy_rounds,
        failed_rounds = all.total_rounds - all.healthy_rounds,
        restarts = starts.unwrap_or(1) - 1,
        total_creates = all.total_creates,
        creates_target = creates_target(days),
        creates_expected = rounds.len() * PLANS as usize,
        max_device_rollouts = all.max_device_rollouts,
        fleet_target = FLEET,
        plan_count = all.plan_count,
        attempts = all.total_recovery_attempts,
        sampled = all.total_recovery_attempts > 0,
        successes = all.total_recovery_attempts - all.recovery_fail,
        recovery_fail = all.recovery_fail,
        rate_7d = shown(week.agg_rollback_rate),
        rate = shown(all.agg_rollback_rate),
        rate_target = RATE,
        first_p99 = rounds.first().map_or(0.0, Round::p99_ms),
        day_7_p99 = of_day(7),
        last_day_p99 = of_day(days.max(1)),
        max_p99 = all.max_p99_ms,
        p99_target = P99_MS,
        p95_of_p99 = (p99s.len() * 95).div_ceil(100).checked_sub(1).map_or(0.0, |at| p99s[at]),
        uptime = all.uptime_pct,
        uptime_target = UPTIME,
        helped = rounds.iter().filter(|round| round.restarted).count(),
        downtime = longest(rounds, |round| !round.healthy),
        stuck_plans = stuck.len(),
        stuck_rounds = all.stuck_rounds,
        alerts = if alerts.is_empty() { "none" } else { alerts.trim_end() },
        checks = table(checks),
        gate_d = assessment(checks),
        artifact = artifact,
    )
}

/// Returns the assessment of Gate D.
fn assessment(checks: &[Check]) -> &'static str {
    if gate_d(checks) {
        "PASS: All Gate D criteria met: at least 100 plans, and at least 99 % successful recoveries over the whole soak."
    } else {
        "FAIL: Gate D criteria not met, see the check results above. Required: VAL12-03 and VAL12-10."
    }
}

/// Returns the data of the charts, which `cargo tumult report` draws: the latency, the rate of success, and the number
/// of stuck plans, by round.
pub(super) fn charts(seen: &Seen) -> String {
    let success = |round: &Round| {
        let recoveries = &round.recoveries;
        let failed = round.create_errors() + recoveries.iter().filter(|recovered| recovered.error.is_some()).count();
        let all = round.creates.len() + recoveries.len();
        (all - failed) as f64 * 100.0 / all.max(1) as f64
    };
    let chart = |title: &str, unit: &str, value: &dyn Fn(&Round) -> f64| {
        let points: Vec<_> = seen.rounds.iter().map(|round| (round.at().days(), value(round))).collect();
        serde_json::json!({ "title": title, "unit": unit, "points": points })
    };
    let charts = [
        chart("latency of creations, p99 of each round", "ms", &Round::p99_ms),
        chart("successful creations and recoveries", "%", &success),
        chart("stuck plans", "plans", &|round| round.stuck.len() as f64),
    ];
    let name = format!("soak_fleet, {} days", seen.rounds.len() / ROUNDS_A_DAY);
    json(&serde_json::json!({ "name": name, "x": "days", "charts": charts }))
}
