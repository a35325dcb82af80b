//! Classifies the degradation of a probe: graceful or catastrophic.

use super::during::FaultWindow;
use tumult_base::Time;
use tumult_journal::{Bounds, Shape};

/// Part of the rise that a catastrophic degradation reaches within [`CLIFF_SAMPLES`].
const CLIFF_RISE: f64 = 0.8;
/// Number of samples in which a catastrophic degradation rises: the onset and two more.
const CLIFF_SAMPLES: usize = 3;
/// Part of the peak's deviation above which a catastrophic degradation stays.
const CLIFF_KEEPS: f64 = 0.8;

/// Returns the shape of the degradation after an onset. It is catastrophic if at
/// least 80 % of the rise from threshold to peak happens within two samples of the onset *and* the samples then stay
/// within 20 % of the peak for at least half the fault; otherwise it is graceful. Without a breach there is no shape.
///
/// The peak is the value farthest outside the thresholds. "Within 20 %" refers to the peak's distance from the mean, on
/// the same side of the mean, so that a sudden drop to 0 is catastrophic too. A failed sample counts as a sample at the
/// peak.
///
/// `from_onset` contains the readings since the onset; it is empty if there was no breach.
pub(super) fn shape(
    mean: Option<f64>,
    bounds: &Bounds,
    from_onset: &[(Time, Option<f64>)],
    fault: FaultWindow,
) -> Shape {
    if from_onset.is_empty() {
        return Shape::None;
    }
    let peak = peak(bounds, from_onset);
    let risen = |reading: Option<f64>| match (reading, peak) {
        (None, _) => true,
        (Some(x), Some(peak)) => bounds.excess(x) >= CLIFF_RISE * bounds.excess(peak),
        (Some(_), None) => false,
    };
    let stays = |reading: Option<f64>| match (reading, peak, mean) {
        (None, _, _) => true,
        (Some(x), Some(peak), Some(mean)) => {
            let (here, there) = (x - mean, peak - mean);
            here.is_sign_negative() == there.is_sign_negative() && here.abs() >= CLIFF_KEEPS * there.abs()
        }
        (Some(_), _, _) => false,
    };
    let Some(jump) = from_onset.iter().take(CLIFF_SAMPLES).position(|(_, reading)| risen(*reading)) else {
        return Shape::Graceful;
    };
    let left = from_onset[jump..].iter().find(|(at, reading)| *at >= fault.until || !stays(*reading));
    let stayed = left.map_or(fault.until, |(at, _)| (*at).min(fault.until)) - from_onset[jump].0;
    if stayed * 2 >= fault.until - fault.from { Shape::Catastrophic } else { Shape::Graceful }
}

/// Returns the reading farthest outside the thresholds, the first one if several are equal; `None` if every sample
/// outside them failed.
fn peak(bounds: &Bounds, readings: &[(Time, Option<f64>)]) -> Option<f64> {
    let mut peak = None;
    let mut excess = 0.0;
    for x in readings.iter().filter_map(|(_, reading)| *reading) {
        if bounds.excess(x) > excess {
            (peak, excess) = (Some(x), bounds.excess(x));
        }
    }
    peak
}

#[cfg(test)]
mod tests {
    use super::super::series::{each_second, seconds};
    use super::*;

    /// Returns the shape of one sample a second since an onset at 0 s, with a fault that lasts as long as the samples.
    fn shape_of(values: &[Option<f64>]) -> Shape {
        let readings: Vec<_> = each_second(values.iter().copied()).iter().collect();
        let fault = FaultWindow { from: Time::ZERO, until: seconds(values.len() as u64) };
        shape(Some(45.0), &Bounds { lower: Some(35.0), upper: Some(55.0) }, &readings, fault)
    }

    fn of(values: impl IntoIterator<Item = i32>) -> Shape {
        shape_of(&values.into_iter().map(|x| Some(f64::from(x))).collect::<Vec<_>>())
    }

    #[test]
    fn series_without_a_breach_has_no_shape() {
        assert_eq!(shape_of(&[]), Shape::None);
    }

    #[test]
    fn gradual_rise_is_graceful() {
        // From 60 to 200 in steps of 10, and again: after three samples, the rise is 25 of 145.
        assert_eq!(of((60..=200).step_by(10).chain((60..200).step_by(10))), Shape::Graceful);
    }

    #[test]
    fn lasting_jump_is_catastrophic() {
        assert_eq!(of([200; 20]), Shape::Catastrophic);
        assert_eq!(of([60, 120, 200].into_iter().chain([200; 17])), Shape::Catastrophic, "within two more samples");
        assert_eq!(of([60, 80, 120, 200].into_iter().chain([200; 16])), Shape::Graceful, "within three samples");
    }

    #[test]
    fn eighty_percent_of_the_rise_is_enough_and_less_is_not() {
        // Threshold 55, peak 155: 80 % of the rise is 135. 45 + 0.8·110 = 133 is within 20 % of the peak.
        let then = [155].into_iter().chain([150; 16]);
        assert_eq!(of([60, 60, 135].into_iter().chain(then.clone())), Shape::Catastrophic);
        assert_eq!(of([60, 60, 134].into_iter().chain(then)), Shape::Graceful);
        assert_eq!(of([155].into_iter().chain([133; 19])), Shape::Catastrophic);
        assert_eq!(of([155].into_iter().chain([132; 19])), Shape::Graceful);
    }

    #[test]
    fn jump_shorter_than_half_the_fault_is_graceful() {
        assert_eq!(of([[200; 10], [60; 10]].concat()), Shape::Catastrophic, "exactly half of the fault");
        assert_eq!(of([vec![200; 9], vec![60; 11]].concat()), Shape::Graceful);
        assert_eq!(of([[200, 60]; 10].concat()), Shape::Graceful, "the value must stay near the peak");
    }

    #[test]
    fn lasting_drop_is_catastrophic() {
        assert_eq!(of([0; 20]), Shape::Catastrophic);
        assert_eq!(of([[0; 10], [100; 10]].concat()), Shape::Graceful, "the other side of the mean does not count");
    }

    #[test]
    fn failed_samples_are_at_the_peak() {
        assert_eq!(shape_of(&[None; 20]), Shape::Catastrophic);
        assert_eq!(shape_of(&[vec![None; 3], vec![Some(45.0); 17]].concat()), Shape::Graceful);
        assert_eq!(shape_of(&[[None, Some(200.0)]; 10].concat()), Shape::Catastrophic);
    }

    #[test]
    fn readings_after_the_fault_are_ignored() {
        let readings: Vec<_> = each_second([vec![200.0; 6], vec![45.0; 30]].concat()).iter().collect();
        let bounds = Bounds { lower: None, upper: Some(55.0) };
        let fault = |until| FaultWindow { from: Time::ZERO, until: seconds(until) };
        assert_eq!(shape(Some(45.0), &bounds, &readings, fault(6)), Shape::Catastrophic);
        assert_eq!(shape(Some(45.0), &bounds, &readings, fault(30)), Shape::Graceful);
    }
}
