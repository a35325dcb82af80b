//! Replaces faults that are not due yet, in a run that continues from the snapshot of another.

use super::{INJECTOR_CUE, Injector, compile_to_arm, known};
use crate::fault::outcome::Step;
use crate::fault::{Outcome, OutcomeInternals as _, PlannedFault, What, When};
use tumult_base::{Error, Time};
use tumult_kernel::trace::Kind;
use tumult_kernel::world::World;

/// Returns the time before which one of these faults can take the place of the other. Both then have one entry in the
/// queue of events and equally many overlays, whose numbers are a part of the trace.
pub(crate) fn replaceable_before(one: &PlannedFault, other: &PlannedFault) -> Option<Time> {
    let is_alike = match (&one.what, &other.what) {
        (What::PowerCycle(..), What::PowerCycle(..)) => true,
        (one, other) if one.amount().is_some() => one.kind() == other.kind() && one.processes() == other.processes(),
        (one, other) => one == other,
    };
    match (&one.when, &other.when) {
        (When::At(a), When::At(b)) if is_alike && one.id == other.id => Some(*a.min(b)),
        _ => None,
    }
}

impl Injector {
    /// Returns whether a fault was cancelled before its time, so that the trace names it again.
    pub(crate) fn has_cancelled(&self, now: Time) -> bool {
        self.outcomes.iter().any(|it| it.skipped.is_some() && matches!(it.fault.when, When::At(at) if at > now))
    }

    /// Replaces the fault with the same ID, if that waits for a request.
    pub(crate) fn replace_watching(&mut self, world: &World, fault: &PlannedFault) -> Result<(), Error> {
        if let Some(watch) = self.watches.iter_mut().find(|it| self.outcomes[it.fault].fault.id == fault.id) {
            let compiled = compile_to_arm((watch.fault, fault), &known(world), &mut 0)?;
            watch.recount(&compiled, &self.log.exchanges);
            (self.faults[watch.fault].compiled, self.outcomes[watch.fault]) =
                (compiled, Outcome::planned(fault.clone()));
        }
        Ok(())
    }

    /// Leaves the run as if `plan` had been the first one that was armed. Its faults that differ must be
    /// [replaceable](replaceable_before).
    pub(crate) fn replan(&mut self, world: &mut World, plan: &[PlannedFault]) -> Result<(), Error> {
        let (now, mut next_overlay) = (world.now(), 0);
        for (n, fault) in plan.iter().enumerate() {
            let compiled = compile_to_arm((n, fault), &known(world), &mut next_overlay)?;
            if let When::At(at) = fault.when
                && at > now
                && *fault != self.outcomes[n].fault
            {
                world.move_cue(INJECTOR_CUE | n as u32, at);
                (self.faults[n].compiled, self.outcomes[n]) = (compiled, Outcome::planned(fault.clone()));
            }
        }
        world.core.trace.rewrite(|trace| {
            for (n, fault) in (0..).zip(plan).filter(|(_, it)| it.when.pattern().is_none()) {
                trace.note(now, Kind::Fault, n, Step::Planned as u64, fault.to_string().as_bytes());
            }
        });
        Ok(())
    }
}
