//! Phase 3: measures the recovery of the system.

use super::{Probe, Series};
use tumult_base::Time;
use tumult_journal::{Epoch, PostRecord, ProbeBaseline, ProbeDuring, ProbePost};

/// Criteria for recovery.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct PostRules {
    /// Number of consecutive samples within the thresholds after which a probe has recovered.
    pub(crate) recovered_samples: usize,
}

impl Default for PostRules {
    fn default() -> Self {
        Self { recovered_samples: 10 }
    }
}

/// Results of the invariants with the tag `data`, over the whole run.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct DataChecks {
    /// Number of invariants that were checked.
    pub(crate) checked: usize,
    /// Number of invariants that were violated.
    pub(crate) violated: usize,
}

impl PostRules {
    /// Returns the recovery of one probe. The probe recovers at the first sample of
    /// the first 10 consecutive samples within the thresholds (10 is the default of `recovered_samples`). The duration
    /// is the time from the start of the rollback to that sample.
    ///
    /// A probe that never left its thresholds, neither during the fault nor after it, recovers in 0 s.
    pub(crate) fn probe(
        self,
        probe: &Probe,
        baseline: &ProbeBaseline,
        during: &ProbeDuring,
        sampled: &Series,
        rollback: Time,
        epoch: Epoch,
    ) -> ProbePost {
        let within: Vec<bool> = sampled.iter().map(|(_, sample)| probe.within(&baseline.bounds, sample)).collect();
        let breached = during.threshold_breaches > 0 || within.contains(&false);
        let back = if breached { first_run(&within, self.recovered_samples) } else { None };
        let back = back.and_then(|first| sampled.iter().nth(first)).map(|(at, _)| at);
        ProbePost {
            probe: probe.name.clone(),
            breached,
            recovery_epoch_ns: back.map(|at| epoch.at(at)),
            recovery_duration_s: if breached { back.map(|at| (at - rollback).as_secs_f64()) } else { Some(0.0) },
            recovered: !breached || back.is_some(),
            recovery_samples: within.len() as u64,
            samples_within_threshold: within.iter().filter(|w| **w).count() as u64,
            _non_exhaustive: (),
        }
    }

    /// Returns the record of the phase, which lasted from `rollback` to `end`.
    ///
    /// The mean time to recovery covers the probes that breached their thresholds. It is absent if one of them has not
    /// recovered, because a mean of the others alone would be too favourable.
    pub(crate) fn all(probes: Vec<ProbePost>, data: DataChecks, rollback: Time, end: Time, epoch: Epoch) -> PostRecord {
        let fully_recovered = probes.iter().all(|p| p.recovered);
        let breached: Vec<&ProbePost> = probes.iter().filter(|p| p.breached).collect();
        let times: Vec<f64> = breached.iter().filter_map(|p| p.recovery_duration_s).collect();
        let longest = times.iter().copied().reduce(f64::max).filter(|_| fully_recovered);
        let samples: u64 = probes.iter().map(|p| p.recovery_samples).sum();
        let within: u64 = probes.iter().map(|p| p.samples_within_threshold).sum();
        PostRecord {
            rollback_epoch_ns: epoch.at(rollback),
            observed_s: (end - rollback).as_secs_f64(),
            recovery_epoch_ns: breached.iter().filter_map(|p| p.recovery_epoch_ns).max().filter(|_| fully_recovered),
            recovery_duration_s: if breached.is_empty() { Some(0.0) } else { longest },
            mttr_s: super::statistics::mean(&times).filter(|_| fully_recovered),
            mttr_max_s: longest,
            data_integrity_verified: (data.checked > 0).then_some(data.violated == 0),
            data_loss_detected: (data.checked > 0).then_some(data.violated > 0),
            fully_recovered,
            recovery_samples: samples,
            samples_within_threshold: within,
            compliance_ratio: (samples > 0).then(|| within as f64 / samples as f64),
            probes,
            _non_exhaustive: (),
        }
    }
}

/// Returns the position of the first `n` consecutive true values.
fn first_run(values: &[bool], n: usize) -> Option<usize> {
    let mut begin = 0;
    for (i, value) in values.iter().enumerate() {
        if !value {
            begin = i + 1;
        } else if i + 1 - begin >= n {
            return Some(begin);
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use proptest::prelude::*;

    use super::super::during::{FaultWindow, observe};
    use super::super::series::{each_second, seconds};
    use super::super::{BaselineRules, Probe};
    use super::*;
    use tumult_journal::Unit;

    const EPOCH: Epoch = Epoch::from_nanos(0);

    /// Returns the recovery of a probe with the mean 45.2 and normal values from 37.6 to 52.8. It read `under_fault`
    /// during the fault and then `after`, one sample a second from the start of the rollback at 100 s.
    fn post(under_fault: &[f64], after: impl IntoIterator<Item = f64>) -> ProbePost {
        let probe = Probe::new("latency", Unit::Milliseconds, Duration::from_secs(1));
        let normal = (0..120).map(|i| if i % 2 == 0 { 41.4 } else { 49.0 });
        let baseline = BaselineRules::default().probe(&probe, &each_second(normal), 0);
        let fault = FaultWindow { from: Time::ZERO, until: seconds(100) };
        let during = observe(&probe, &baseline, &each_second(under_fault.iter().copied()), Some(fault), EPOCH);
        let after: Series = after.into_iter().enumerate().map(|(i, x)| (seconds(100 + i as u64), Some(x))).collect();
        PostRules::default().probe(&probe, &baseline, &during, &after, seconds(100), EPOCH)
    }

    fn all(probes: Vec<ProbePost>) -> PostRecord {
        PostRules::all(probes, DataChecks::default(), seconds(100), seconds(220), EPOCH)
    }

    /// Returns 120 samples: `bad` outside the thresholds, then the rest within.
    fn back_after(bad: usize) -> impl Iterator<Item = f64> {
        std::iter::repeat_n(99.0, bad).chain(std::iter::repeat_n(45.0, 120 - bad))
    }

    #[test]
    fn compliance_matches_the_worked_example() {
        let record = all(vec![post(&[198.4], back_after(2))]);
        assert_eq!((record.samples_within_threshold, record.recovery_samples), (118, 120));
        assert_eq!(format!("{:.3}", record.compliance_ratio.unwrap()), "0.983");
        assert_eq!((record.recovery_duration_s, record.mttr_s, record.fully_recovered), (Some(2.0), Some(2.0), true));
        assert_eq!((record.recovery_epoch_ns, record.observed_s), (Some(102_000_000_000), 120.0));
    }

    #[test]
    fn ten_samples_in_a_row_make_a_recovery() {
        // Nine within, one outside, ten within: the recovery is the eleventh sample.
        let nine_then_ten = [vec![45.0; 9], vec![99.0], vec![45.0; 10]].concat();
        let p = post(&[198.4], nine_then_ten);
        assert_eq!((p.recovery_duration_s, p.recovery_epoch_ns), (Some(10.0), Some(110_000_000_000)));
        let p = post(&[198.4], [45.0; 9]);
        assert_eq!((p.recovered, p.recovery_duration_s, p.recovery_epoch_ns), (false, None, None));
        let p = post(&[198.4], [45.0; 10]);
        assert_eq!((p.recovered, p.recovery_duration_s), (true, Some(0.0)));
        // Both bounds are inclusive.
        assert!(post(&[198.4], [37.6, 52.8].repeat(5)).recovered);
    }

    #[test]
    fn a_probe_that_never_breached_recovers_in_0_and_does_not_enter_the_mean() {
        let calm = post(&[45.0], [45.0; 120]);
        assert_eq!((calm.breached, calm.recovered, calm.recovery_duration_s), (false, true, Some(0.0)));
        assert_eq!(calm.recovery_epoch_ns, None);
        let record = all(vec![calm.clone(), post(&[99.0], back_after(30)), post(&[99.0], back_after(10))]);
        assert_eq!(
            (record.mttr_s, record.mttr_max_s, record.recovery_duration_s),
            (Some(20.0), Some(30.0), Some(30.0))
        );
        assert_eq!(record.recovery_epoch_ns, Some(130_000_000_000));
        let record = all(vec![calm]);
        assert_eq!((record.mttr_s, record.mttr_max_s, record.recovery_duration_s), (None, None, Some(0.0)));
        assert!(record.fully_recovered);
    }

    #[test]
    fn breach_after_the_fault_counts() {
        let late = post(&[45.0], [vec![99.0; 5], vec![45.0; 15]].concat());
        assert_eq!((late.breached, late.recovery_duration_s), (true, Some(5.0)));
    }

    #[test]
    fn mean_recovery_time_is_absent_if_a_probe_never_recovers() {
        let record = all(vec![post(&[99.0], back_after(10)), post(&[99.0], [99.0; 120])]);
        assert!(!record.fully_recovered);
        assert_eq!((record.mttr_s, record.mttr_max_s, record.recovery_duration_s), (None, None, None));
        assert_eq!((record.recovery_epoch_ns, record.compliance_ratio), (None, Some(110.0 / 240.0)));
    }

    #[test]
    fn without_samples_a_breached_probe_has_not_recovered() {
        let record = all(vec![post(&[99.0], [])]);
        assert_eq!((record.fully_recovered, record.compliance_ratio), (false, None));
        assert_eq!(all(Vec::new()).recovery_duration_s, Some(0.0));
    }

    #[test]
    fn data_integrity_is_unknown_without_data_invariants() {
        let with = |checked, violated| {
            let record = PostRules::all(Vec::new(), DataChecks { checked, violated }, Time::ZERO, Time::ZERO, EPOCH);
            (record.data_integrity_verified, record.data_loss_detected)
        };
        assert_eq!(with(0, 0), (None, None));
        assert_eq!(with(3, 0), (Some(true), Some(false)));
        assert_eq!(with(3, 1), (Some(false), Some(true)));
    }

    proptest! {
        /// Compares the result with a search through every window.
        #[test]
        fn first_run_matches_brute_force(values: Vec<bool>, n in 1..15_usize) {
            let by_window = values.windows(n).position(|w| w.iter().all(|v| *v));
            prop_assert_eq!(first_run(&values, n), by_window);
        }

        /// Constructs a series with a known recovery time.
        #[test]
        fn recovery_time_of_a_constructed_series_is_correct(bad in 0..60_usize, short in 0..10_usize) {
            let relapse = [vec![99.0; bad], vec![45.0; short], vec![99.0], vec![45.0; 10]].concat();
            let p = post(&[99.0], relapse);
            prop_assert_eq!(p.recovery_duration_s, Some((bad + short + 1) as f64));
        }
    }
}
