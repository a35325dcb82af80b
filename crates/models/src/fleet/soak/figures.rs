//! The figures of some rounds: those of a day, of a checkpoint, or of the whole soak.

use std::time::Duration;

use serde::Serialize;

use super::round::Round;

/// The figures of some rounds, as the reports contain them.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub(super) struct Figures {
    pub(super) total_rounds: usize,
    pub(super) healthy_rounds: usize,
    /// The share of healthy rounds, in percent.
    pub(super) uptime_pct: f64,
    /// The number of created plans.
    pub(super) total_creates: usize,
    pub(super) create_errors: usize,
    /// The 99th percentile of the latency of all creations.
    pub(super) p99_ms: f64,
    /// The highest 99th percentile of a single round.
    pub(super) max_p99_ms: f64,
    pub(super) total_recovery_attempts: usize,
    pub(super) recovery_fail: usize,
    /// The share of the recoveries that succeeded; `None` if there were no recoveries.
    pub(super) agg_rollback_rate: Option<f64>,
    /// The number of rounds with stuck plans.
    pub(super) stuck_rounds: usize,
    /// The number of plans at the end.
    pub(super) plan_count: usize,
    /// The largest number of device rollouts in progress at one time.
    pub(super) max_device_rollouts: usize,
}

impl Figures {
    pub(super) fn of(rounds: &[Round]) -> Self {
        let recoveries = rounds.iter().flat_map(|round| &round.recoveries);
        let total_recovery_attempts = recoveries.clone().count();
        let recovery_fail = recoveries.filter(|recovered| recovered.error.is_some()).count();
        let count = |is: fn(&Round) -> bool| rounds.iter().filter(|round| is(round)).count();
        let share = |part: usize, all: usize| part as f64 / all as f64;
        let healthy_rounds = count(|round| round.healthy);
        let create_errors = rounds.iter().map(Round::create_errors).sum();
        Self {
            total_rounds: rounds.len(),
            healthy_rounds,
            uptime_pct: share(healthy_rounds, rounds.len().max(1)) * 100.0,
            total_creates: rounds.iter().map(|round| round.creates.len()).sum::<usize>() - create_errors,
            create_errors,
            p99_ms: p99_ms(rounds),
            max_p99_ms: rounds.iter().map(Round::p99_ms).fold(0.0, f64::max),
            total_recovery_attempts,
            recovery_fail,
            agg_rollback_rate: (total_recovery_attempts > 0)
                .then(|| share(total_recovery_attempts - recovery_fail, total_recovery_attempts)),
            stuck_rounds: count(|round| !round.stuck.is_empty()),
            plan_count: rounds.last().map_or(0, |round| round.plan_count),
            max_device_rollouts: rounds.iter().map(|round| round.device_rollouts).max().unwrap_or(0),
        }
    }
}

/// Returns the 99th percentile of the latency of all creations, by nearest rank, in milliseconds.
pub(super) fn p99_ms(rounds: &[Round]) -> f64 {
    let mut all: Vec<Duration> = rounds.iter().flat_map(|round| &round.creates).map(|create| create.took).collect();
    all.sort_unstable();
    let rank = (all.len() * 99).div_ceil(100);
    let found = rank.checked_sub(1).map_or(Duration::ZERO, |at| all[at]);
    (found.as_secs_f64() * 1e4).round() / 10.0
}

/// Formats a rate, or `none` if there were no attempts.
pub(super) fn shown(rate: Option<f64>) -> String {
    rate.map_or_else(|| "none".to_owned(), |rate| format!("{rate:.3}"))
}

#[test]
fn p99_is_the_nearest_rank() {
    use super::round::Create;
    let round = |count: u64| {
        let create = |n| Create { status: 201, took: Duration::from_millis(n) };
        Round { creates: (1..=count).rev().map(create).collect(), ..Round::default() }
    };
    for (count, expected) in [(0, 0.0), (1, 1.0), (10, 10.0), (100, 99.0), (200, 198.0)] {
        assert!((round(count).p99_ms() - expected).abs() < 1e-9, "{count} creations");
    }
}
