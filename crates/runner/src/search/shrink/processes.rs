//! Removes processes that the failure does not need.
//!
//! A missing process must not take the role of a fault. Without its server, a client fails as if the server had been
//! killed; and jobs without a worker never end, whatever else goes wrong. So each removal is also checked against
//! control runs that lack one needed fault or event: these must still pass. If there is none, the processes that the
//! failing one has contacted stay.

use super::faults::{with, without};
use super::{Cutoff, Shrinker};
use tumult_base::{Choices, Drawn};
use tumult_kernel::trace::{Kind, Recording};
use tumult_runtime::runtime::{Failure, FailureInternals as _};
use tumult_scenario::fault::PlannedFault;
use tumult_scenario::sim::SimConfig;

impl Shrinker<'_> {
    /// Removes the processes that the failure does not need. Processes that a fault names stay.
    pub(super) fn drop_processes(&mut self) {
        if !self.has_time() {
            return;
        }
        let outcome = self.recorded();
        let cutoff = Cutoff::strict(&outcome);
        let Some(failure) = outcome.failure else { return };
        // Each control run passes; that is why shrinking kept the item that it lacks.
        let controls: Vec<SimConfig> =
            self.with_one_thing_less().into_iter().filter(|less| !self.fails(less)).collect();
        let plan = self.plan();
        let named: Vec<&String> = plan.iter().flat_map(|fault| fault.what.processes()).collect();
        let failing = outcome.process_names.iter().position(|name| failure.process.as_ref() == Some(name));
        let contacts = |to: usize| {
            let mut events = outcome.recording.iter().flat_map(Recording::iter);
            let pair = failing.map(|from| (from as u32, to as u32));
            events.any(|r| r.kind == Kind::Send && Some((r.a_high(), r.a_low())) == pair)
        };
        for (id, name) in outcome.process_names.iter().enumerate().filter(|(_, name)| !named.contains(name)) {
            if controls.is_empty() && contacts(id) {
                continue;
            }
            let mut config = self.best.clone();
            config.choices.absent.push(name.clone());
            let absent = |control: &SimConfig| {
                let mut control = control.clone();
                control.choices.absent.clone_from(&config.choices.absent);
                control
            };
            let fails = self.run(&config, cutoff).and_then(|run| run.failure);
            let alike = fails.is_some_and(|fails| is_alike(&fails, &failure, controls.is_empty()));
            if alike && !controls.iter().any(|control| self.fails(&absent(control))) {
                self.best = config;
            }
        }
    }

    /// Returns the run without each one of its remaining items: a fault, the random fate of a message, a `buggify!`
    /// site that fired, or random decisions.
    fn with_one_thing_less(&self) -> Vec<SimConfig> {
        let best = &self.best;
        let faults: Vec<PlannedFault> = self.plan().iter().cloned().collect();
        let mut all: Vec<SimConfig> = (0..faults.len()).map(|n| with(best, &without(&faults, &[n]))).collect();
        let mut less = |change: &dyn Fn(&mut Choices)| {
            let mut config = best.clone();
            change(&mut config.choices);
            all.push(config);
        };
        match &best.choices.messages {
            Some(messages) => (0..messages.len()).for_each(|n| less(&|c| c.messages = Some(without(messages, &[n])))),
            None => less(&|c| c.messages = Some(vec![])),
        }
        match &best.choices.buggify {
            Some(fired) => (0..fired.len()).for_each(|n| less(&|c| c.buggify = Some(without(fired, &[n])))),
            None => less(&|c| c.buggify = Some(vec![])),
        }
        if best.choices.latency != Drawn::Never {
            less(&|c| c.latency = Drawn::Never);
        }
        if best.choices.schedule != Drawn::Never {
            less(&|c| c.schedule = Drawn::Never);
        }
        all
    }
}

/// Returns whether a failure is the same as before a process was removed. The wording must be the same except for
/// numbers. If nothing had to go wrong, no control run can distinguish causes, so then text and time must be identical.
fn is_alike(fails: &Failure, before: &Failure, exactly: bool) -> bool {
    fails.wording() == before.wording()
        && (!exactly || (fails.at == before.at && fails.to_string() == before.to_string()))
}
