//! Phase 2: measures the effect of the faults on each probe.

use super::shape::shape;
use super::{Probe, Series};
use tumult_base::Time;
use tumult_journal::{Epoch, ProbeBaseline, ProbeDuring};

/// The time in which faults were active: from the first injection to the last healing, or to the end of the phase.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct FaultWindow {
    pub(crate) from: Time,
    pub(crate) until: Time,
}

/// Returns the record of one probe. The onset is the first sample outside the
/// thresholds after the first fault became active. The peak is the greatest |x − mean|; its percentage is 100 times the
/// peak divided by the mean.
///
/// Breaches and the peak are also taken from the samples since the start of the first fault, because earlier samples
/// are not its effect. If no fault became active, they are taken from the whole phase, and there is no onset and no
/// shape. A failed sample counts as a breach and never as the peak, because it has no value.
pub(crate) fn observe(
    probe: &Probe,
    baseline: &ProbeBaseline,
    sampled: &Series,
    fault: Option<FaultWindow>,
    epoch: Epoch,
) -> ProbeDuring {
    let from = fault.map_or(Time::ZERO, |f| f.from);
    let outside = |sample| !probe.within(&baseline.bounds, sample);
    let seen: Vec<_> = sampled.iter().filter(|(at, _)| *at >= from).collect();
    let readings: Vec<_> = seen.iter().map(|(at, sample)| (*at, probe.method.reading(*sample))).collect();
    let peak = baseline.mean.and_then(|mean| peak(mean, &readings));
    let onset = seen.iter().position(|(_, sample)| outside(*sample)).zip(fault);
    ProbeDuring {
        probe: probe.name.clone(),
        samples: sampled.len() as u64,
        failed_samples: sampled.failed() as u64,
        threshold_breaches: seen.iter().filter(|(_, sample)| outside(*sample)).count() as u64,
        onset_epoch_ns: onset.map(|(first, _)| epoch.at(readings[first].0)),
        peak_epoch_ns: peak.map(|p| epoch.at(p.at)),
        peak_value: peak.map(|p| p.value),
        peak_deviation: peak.map(|p| p.deviation),
        peak_deviation_pct: peak.and_then(|p| percent_of(baseline.mean?, p.deviation)),
        shape: match onset {
            Some((first, fault)) => shape(baseline.mean, &baseline.bounds, &readings[first..], fault),
            None => tumult_journal::Shape::None,
        },
        _non_exhaustive: (),
    }
}

#[derive(Clone, Copy)]
struct Peak {
    at: Time,
    value: f64,
    deviation: f64,
}

/// Returns the reading with the greatest deviation from `mean`, the earliest one if several are equal.
fn peak(mean: f64, readings: &[(Time, Option<f64>)]) -> Option<Peak> {
    let mut peak: Option<Peak> = None;
    for (at, value) in readings.iter().filter_map(|(at, reading)| Some((*at, (*reading)?))) {
        let deviation = (value - mean).abs();
        if peak.is_none_or(|p| deviation > p.deviation) {
            peak = Some(Peak { at, value, deviation });
        }
    }
    peak
}

/// Returns 100 · deviation / |mean|; `None` if the mean is 0 or so small that the quotient is not finite.
fn percent_of(mean: f64, deviation: f64) -> Option<f64> {
    Some(100.0 * deviation / mean.abs()).filter(|pct| pct.is_finite())
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::super::series::{each_second, seconds};
    use super::super::{BaselineRules, Probe};
    use super::*;
    use tumult_journal::{Shape, Unit};

    const EPOCH: Epoch = Epoch::from_nanos(1_000);

    fn probe() -> Probe {
        Probe::new("latency", Unit::Milliseconds, Duration::from_secs(1))
    }

    /// Mean 45.2 and deviation 3.8: the normal range is 37.6 to 52.8.
    fn baseline() -> ProbeBaseline {
        let samples = (0..120).map(|i| if i % 2 == 0 { 41.4 } else { 49.0 });
        BaselineRules::default().probe(&probe(), &each_second(samples), 0)
    }

    fn fault(from: u64, until: u64) -> FaultWindow {
        FaultWindow { from: seconds(from), until: seconds(until) }
    }

    #[test]
    fn peak_matches_the_worked_example() {
        let curve = [45.0, 50.0, 60.0, 100.0, 150.0, 198.4, 150.0, 198.4, 100.0, 50.0];
        let d = observe(&probe(), &baseline(), &each_second(curve), Some(fault(1, 10)), EPOCH);
        assert_eq!(d.peak_value, Some(198.4));
        assert_eq!(format!("{:.1}", d.peak_deviation.unwrap()), "153.2");
        assert_eq!(format!("{:.1}", d.peak_deviation_pct.unwrap()), "338.9");
        assert_eq!(d.peak_epoch_ns, Some(5_000_001_000), "the first of two equal peaks");
        assert_eq!(d.onset_epoch_ns, Some(2_000_001_000));
        assert_eq!((d.samples, d.failed_samples, d.threshold_breaches), (10, 0, 7));
        assert_eq!(d.shape, Shape::Graceful);
    }

    #[test]
    fn samples_before_the_fault_are_ignored() {
        let samples = each_second([500.0, 45.0, 45.0, 60.0, 60.0]);
        let d = observe(&probe(), &baseline(), &samples, Some(fault(1, 5)), EPOCH);
        assert_eq!((d.onset_epoch_ns, d.peak_value, d.threshold_breaches), (Some(3_000_001_000), Some(60.0), 2));
        let d = observe(&probe(), &baseline(), &samples, Some(fault(3, 5)), EPOCH);
        assert_eq!(d.onset_epoch_ns, Some(3_000_001_000), "a sample at the start of the fault counts");
        let none = observe(&probe(), &baseline(), &samples, None, EPOCH);
        assert_eq!((none.onset_epoch_ns, none.shape), (None, Shape::None));
        assert_eq!((none.peak_value, none.threshold_breaches), (Some(500.0), 3));
    }

    #[test]
    fn probe_within_its_thresholds_has_a_peak_and_no_onset() {
        let d = observe(&probe(), &baseline(), &each_second([45.0, 49.0, 37.6, 52.8]), Some(fault(0, 4)), EPOCH);
        assert_eq!((d.onset_epoch_ns, d.threshold_breaches, d.shape), (None, 0, Shape::None));
        assert!((d.peak_deviation.unwrap() - 7.6).abs() < 1e-9);
    }

    #[test]
    fn failed_samples_are_breaches_without_a_value() {
        let d = observe(&probe(), &baseline(), &each_second([None; 4]), Some(fault(0, 4)), EPOCH);
        assert_eq!((d.threshold_breaches, d.failed_samples, d.peak_value), (4, 4, None));
        assert_eq!((d.onset_epoch_ns, d.shape), (Some(1_000), Shape::Catastrophic));
        let empty = observe(&probe(), &baseline(), &Series::default(), Some(fault(0, 4)), EPOCH);
        assert_eq!((empty.samples, empty.onset_epoch_ns, empty.peak_deviation), (0, None, None));
    }

    #[test]
    fn deviation_percentage_is_absent_for_mean_0_and_positive_for_a_negative_mean() {
        let zero = BaselineRules::default().probe(&probe(), &each_second([0.0; 20]), 0);
        let d = observe(&probe(), &zero, &each_second([7.0]), Some(fault(0, 1)), EPOCH);
        assert_eq!((d.peak_deviation, d.peak_deviation_pct), (Some(7.0), None));
        let d = observe(&probe(), &zero, &each_second([0.0]), Some(fault(0, 1)), EPOCH);
        assert_eq!((d.peak_deviation, d.peak_deviation_pct), (Some(0.0), None));
        let below = BaselineRules::default().probe(&probe(), &each_second([-50.0; 20]), 0);
        let d = observe(&probe(), &below, &each_second([-75.0]), Some(fault(0, 1)), EPOCH);
        assert_eq!((d.peak_deviation, d.peak_deviation_pct), (Some(25.0), Some(50.0)));
    }

    #[test]
    fn failed_sample_of_a_rate_probe_counts_as_its_worst_value() {
        let mut up = Probe::new("up", Unit::Ratio, Duration::from_secs(1));
        up.availability();
        let baseline = BaselineRules::default().probe(&up, &each_second([1.0; 20]), 0);
        let d = observe(&up, &baseline, &each_second([Some(1.0), Some(0.99), None]), Some(fault(0, 3)), EPOCH);
        assert_eq!((d.threshold_breaches, d.peak_value, d.peak_deviation_pct), (1, Some(0.0), Some(100.0)));
    }
}
