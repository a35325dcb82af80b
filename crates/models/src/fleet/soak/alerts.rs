//! `alerts.log`: the thresholds that were exceeded, by day.

use super::calendar::Moment;
use super::checks::{RATE, UPTIME};
use super::figures::Figures;
use super::round::{ROUNDS_A_DAY, Round};

/// The p99 latency above which a day gets a warning: twice the target.
const P99_WARN_MS: f64 = 1000.0;
/// Number of consecutive rounds with a failed health check, or with stuck plans, from which an alert is issued.
const CONSECUTIVE: usize = 3;

/// Returns the alerts of all days, one on a line.
pub(super) fn alerts(rounds: &[Round]) -> String {
    rounds.chunks(ROUNDS_A_DAY).zip(1..).flat_map(|(rounds, day)| of_day(day, rounds)).collect()
}

/// Returns the alerts of a day, which are written one hour after its end.
fn of_day(day: usize, rounds: &[Round]) -> Vec<String> {
    let at = Moment(Moment::day(day).0 + 3600);
    let Figures { create_errors, agg_rollback_rate, max_p99_ms, uptime_pct, .. } = Figures::of(rounds);
    let mut found = vec![];
    let mut alert = |level: &str, what: String| found.push(format!("{at} {level} {what} day={day}\n"));
    if create_errors > 0 {
        alert("WARN", format!("daily_create_errors={create_errors} threshold=0"));
    }
    if let Some(rate) = agg_rollback_rate.filter(|rate| *rate < RATE) {
        alert("ALERT", format!("daily_rollback_rate={rate:.3} threshold={RATE:.3}"));
    }
    if max_p99_ms > P99_WARN_MS {
        alert("WARN", format!("daily_p99_ms={max_p99_ms:.0}ms threshold={P99_WARN_MS:.0}ms"));
    }
    if uptime_pct < UPTIME {
        alert("ALERT", format!("daily_uptime_pct={uptime_pct:.2} threshold={UPTIME}"));
    }
    let failures = longest(rounds, |round| !round.healthy);
    if failures >= CONSECUTIVE {
        alert("ALERT", format!("cp_health_failed consecutive_failures={failures}"));
    }
    let stuck = longest(rounds, |round| !round.stuck.is_empty());
    if stuck > CONSECUTIVE {
        alert("ALERT", format!("stuck_plans consecutive_rounds={stuck} threshold={CONSECUTIVE}"));
    }
    found
}

/// Returns the length of the longest sequence of rounds that `is` selects.
pub(super) fn longest(rounds: &[Round], is: impl Fn(&Round) -> bool) -> usize {
    rounds.split(|round| !is(round)).map(<[Round]>::len).max().unwrap_or(0)
}

#[test]
fn alerts_have_the_format_of_the_log() {
    let failed = |healthy| Round { healthy, ..Round::default() };
    assert_eq!(of_day(3, &[failed(true)]), [""; 0]);
    assert_eq!(
        of_day(3, &[failed(false), failed(false), failed(false), failed(true)]),
        [
            "2026-01-04T01:00:00Z ALERT daily_uptime_pct=25.00 threshold=99.9 day=3\n",
            "2026-01-04T01:00:00Z ALERT cp_health_failed consecutive_failures=3 day=3\n",
        ]
    );
}
