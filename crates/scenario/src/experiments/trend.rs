//! The trend of recovery times over several runs, as a slope that single outliers do not change.

use tumult_journal::Trend;

/// Change of the recovery time from run to run, in seconds, beyond which it counts as a trend.
const MOVES_S: f64 = 5.0;
/// Number of runs that the trend covers, the latest ones. It bounds the number of pairs.
const RUNS: usize = 200;

/// Returns the trend of the recovery times of completed runs of one target, oldest first: degrading if they grow by more
/// than 5 s from run to run, improving if they shrink by more than 5 s, and otherwise stable. Returns `None` for fewer
/// than two runs.
///
/// The change from run to run is the median slope of all pairs of runs (Theil 1950, Sen 1968). Up to 29 % of the runs can
/// be outliers without an effect on it.
pub fn trend(recovery_s: &[f64]) -> Option<Trend> {
    let latest = &recovery_s[recovery_s.len().saturating_sub(RUNS)..];
    let pairs = (0..latest.len()).flat_map(|to| (0..to).map(move |from| (from, to)));
    let mut slopes: Vec<f64> = pairs.map(|(from, to)| (latest[to] - latest[from]) / (to - from) as f64).collect();
    slopes.sort_unstable_by(f64::total_cmp);
    let middle = slopes.len() / 2;
    let step = match slopes.len() % 2 {
        0 => f64::midpoint(*slopes.get(middle.checked_sub(1)?)?, slopes[middle]),
        _ => slopes[middle],
    };
    Some(if step > MOVES_S {
        Trend::Degrading
    } else if step < -MOVES_S {
        Trend::Improving
    } else {
        Trend::Stable
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn trend_matches_hand_calculation() {
        assert_eq!(trend(&[]), None);
        assert_eq!(trend(&[30.0]), None);
        assert_eq!(trend(&[30.0, 35.0]), Some(Trend::Stable), "+5 is not more than 5");
        assert_eq!(trend(&[30.0, 35.1]), Some(Trend::Degrading));
        assert_eq!(trend(&[30.0, 10.0, 18.0]), Some(Trend::Improving), "the slopes are −20, −6 and +8");
        assert_eq!(trend(&[30.0, 90.0, 30.0]), Some(Trend::Stable));
        assert_eq!(trend(&[30.0, 40.0, 50.0, 64.0]), Some(Trend::Degrading), "the median of six slopes is about 10.7");
    }

    #[test]
    fn single_outlier_does_not_change_the_trend() {
        let mut runs = [30.0; 20];
        runs[19] = 600.0;
        assert_eq!(trend(&runs), Some(Trend::Stable), "the latest run is an outlier");
        runs[19] = 30.0;
        runs[0] = 600.0;
        assert_eq!(trend(&runs), Some(Trend::Stable), "the first run is an outlier");
        let mut growing: Vec<f64> = (0..20).map(|run| 30.0 + 6.0 * f64::from(run)).collect();
        growing[19] = 0.0;
        assert_eq!(trend(&growing), Some(Trend::Degrading));
    }
}
