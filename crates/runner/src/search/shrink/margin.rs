//! Gives random faults a margin, so that the failure survives other random decisions and small changes of the code.
//!
//! The shortest fault that fails one run passes many others, which makes it a poor trigger for a failure mode.
//!
//! *Must never* exceed the limits of a profile, because the system need not tolerate such a fault.

use std::time::Duration;

use super::Shrinker;
use super::faults::{with, without};
use crate::search::explain::other_runs;
use tumult_base::Time;
use tumult_scenario::fault::{Plan, PlannedFault, When};
use tumult_scenario::sim::{DRAWN, SimConfig};

/// Faults are robust if at least `FAILING_MIN` of `RERUNS` runs with other random decisions fail.
pub(super) const RERUNS: u32 = 8;
const FAILING_MIN: u32 = 6;
/// With more faults, the time is better spent on dropping some.
const FAULTS_MAX: usize = 4;

impl Shrinker<'_> {
    /// Returns whether the best run has a fault that can get a margin.
    pub(super) fn can_add_margin(&self) -> bool {
        self.best.plan.as_ref().is_some_and(|plan| plan.len() <= FAULTS_MAX && plan.iter().any(is_adjustable))
    }

    /// Keeps the first robust form of the tightened faults: twice as long, as they were when still `loose`, or as long
    /// as their profile allows. If none is robust, they stay tight.
    pub(super) fn add_margin(&mut self, loose: &Plan) {
        let Some((horizon, longest)) = self.first.limits.drawn.filter(|_| self.can_add_margin()) else { return };
        let (tight, bounds) = (self.plan(), (self.first.executables.ready_at, horizon));
        let form = |change: &dyn Fn(&PlannedFault) -> Option<PlannedFault>| -> Vec<PlannedFault> {
            tight.iter().map(|it| change(it).filter(|_| is_adjustable(it)).unwrap_or_else(|| it.clone())).collect()
        };
        let forms = [
            form(&|fault| lengthened(fault, fault.lasts?.saturating_mul(2).min(longest), bounds)),
            form(&|fault| loose.iter().find(|it| it.id == fault.id && it.what == fault.what).cloned()),
            form(&|fault| lengthened(fault, longest, bounds)),
        ];
        let Some(mut faults) = forms.into_iter().find(|faults| self.is_robust(faults)) else { return };
        // A longer fault may do the work of another one, or of a random decision.
        for n in (0..faults.len()).rev() {
            if faults.len() > 1 && self.is_robust(&without(&faults, &[n])) {
                faults.remove(n);
            }
        }
        self.best = with(&self.best, &faults);
        if !self.is_plain() {
            self.make_plain();
        }
    }

    /// Returns whether these faults fail the best run and most of its reruns. If the time ends, the reruns so far decide.
    fn is_robust(&mut self, faults: &[PlannedFault]) -> bool {
        let Ok(plan) = Plan::try_from(faults.to_vec()) else { return false };
        let mut config = SimConfig { plan: Some(plan), ..self.best.clone() };
        // Longer faults may overlap, and so exceed the fault budget; such a run does not count.
        config.search.budgeted = true;
        if !self.fails(&config) {
            return false;
        }
        let (mut failing, mut passing) = (0, 0);
        for rerun in other_runs(&config, self.first, RERUNS as usize) {
            if passing > RERUNS - FAILING_MIN || failing == FAILING_MIN || !self.has_time() {
                break;
            }
            if self.fails(&rerun) { failing += 1 } else { passing += 1 }
        }
        failing * RERUNS >= (failing + passing) * FAILING_MIN
    }
}

/// Returns whether a fault is random and has a duration. A test may rely on the times of its declared faults.
fn is_adjustable(fault: &PlannedFault) -> bool {
    fault.id.starts_with(DRAWN) && fault.lasts.is_some()
}

/// Returns the fault with a duration of up to `wanted`, or `None` if that is not longer. It ends later, and also begins
/// earlier if it would pass the `horizon`.
pub(in crate::search) fn lengthened(
    fault: &PlannedFault,
    wanted: Duration,
    (ready_at, horizon): (Time, Time),
) -> Option<PlannedFault> {
    let When::At(at) = fault.when else { return None };
    let lasts = wanted.min(horizon.saturating_since(ready_at));
    let when = When::At(at.min(Time::ZERO + horizon.since_start().saturating_sub(lasts)));
    (lasts > fault.lasts?).then(|| PlannedFault { when, lasts: Some(lasts), ..fault.clone() })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lengthened_fault_stays_between_the_start_up_and_the_horizon() {
        let fault = |text: &str| text.parse::<Plan>().unwrap().iter().next().cloned();
        let (short, seconds) = (fault("g1 at 7s pause a for 1s").unwrap(), Duration::from_secs);
        let to = |wanted| lengthened(&short, seconds(wanted), (Time::ZERO + seconds(2), Time::ZERO + seconds(10)));
        assert_eq!(to(1), None);
        assert_eq!(to(2), fault("g1 at 7s pause a for 2s"));
        assert_eq!(to(5), fault("g1 at 5s pause a for 5s"));
        assert_eq!(to(60), fault("g1 at 2s pause a for 8s"));
    }
}
