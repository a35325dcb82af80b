//! The order of the faults, with which a search that is cut short has tried the most promising ones.
//!
//! The search makes a few passes through the run. Each goes forward in time, so that a run continues from the snapshot of
//! the one before it.

use super::disturbances::Place;
use crate::search::exhaust::walk::Trial;
use tumult_base::OrderBy;
use tumult_scenario::fault::{ConditionInternals as _, PlannedFault, What, When};
use tumult_scenario::sim::PlannedFaultInternals as _;

/// Returns the faults of the `places` from the `first` on, in the order in which they are tried.
pub(super) fn trials(places: &[Place], first: usize) -> Vec<Trial> {
    let mut all = vec![];
    for (index, place) in places.iter().enumerate().skip(first) {
        let mut faults: Vec<_> = place.disturbances.iter().map(|it| &it.fault).enumerate().collect();
        if place.is_urgent {
            faults.order_by(|(_, fault)| rank_at_write(fault));
        }
        for (turn, (number, fault)) in faults.into_iter().enumerate() {
            // Runs share a snapshot only if they have the same startup.
            let key = (pass(place, turn), fault.is_of_startup(), place.request_at);
            all.push((key, (index, number)));
        }
    }
    all.order_by(|(key, _)| *key);
    all.into_iter().map(|(_, trial)| trial).collect()
}

/// Returns the pass for the fault that has this `turn` at its place.
const fn pass(place: &Place, turn: usize) -> u8 {
    match (place.is_urgent, turn) {
        (true, 0) => 0,
        (true, 1 | 2) => 1,
        (false, 0) => 2,
        (true, _) => 3,
        (false, _) => 4,
    }
}

/// Puts first the faults after which the sender cannot know whether its write has taken effect.
fn rank_at_write(fault: &PlannedFault) -> u8 {
    let When::On(condition) = &fault.when else { return u8::MAX };
    match &fault.what {
        What::Disconnect(_) if condition.pattern().is_some_and(|it| it.reply.is_some()) => 0,
        What::Kill(process) if Some(process) == condition.process() => 1,
        _ => 2,
    }
}
