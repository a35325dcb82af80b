//! [`Step`]: a fault of an exhaustive search, and the plans that follow from a run.

use std::time::Duration;

use super::bounds::CompleteBounds;
use tumult_base::{OrderBy, Time, VecMap};
use tumult_kernel::trace::{Kind, RecordInternals as _, Recording};
use tumult_scenario::fault::{Plan, PlannedFault, What, When};
use tumult_scenario::sim::Roles;

/// A fault at a certain time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Step {
    pub(super) at: Time,
    pub(super) what: Act,
}

/// The effect of a fault. Processes are given by their ID.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Act {
    /// Crashes of a time come before its losses, since a crashed process sends no message that could be lost.
    Crash(u32),
    Lose {
        from: u32,
        to: u32,
        number: u64,
    },
}

impl Step {
    /// Returns the step with other processes.
    pub(super) fn map(self, f: impl Fn(u32) -> u32) -> Self {
        let what = match self.what {
            Act::Crash(process) => Act::Crash(f(process)),
            Act::Lose { from, to, number } => Act::Lose { from: f(from), to: f(to), number },
        };
        Self { what, ..self }
    }

    /// Returns the processes that the fault names.
    pub(super) fn processes(self) -> impl Iterator<Item = u32> {
        let (first, second) = match self.what {
            Act::Crash(process) => (process, None),
            Act::Lose { from, to, .. } => (from, Some(to)),
        };
        std::iter::once(first).chain(second)
    }
}

/// Returns the faults that can have an effect in a run, in their order.
///
/// A process that crashes between two of its steps does the same as one that crashes just before the second step. So it
/// crashes only at the times of its steps, and after the last one.
pub(super) fn steps(recording: &Recording, roles: &Roles, bounds: &CompleteBounds) -> Vec<Step> {
    let mut found = vec![];
    let mut sent = VecMap::new();
    let mut last = VecMap::new();
    for record in recording.iter() {
        let (from, to, number) = (record.a_high(), record.a_low(), record.packet().1);
        match record.kind {
            Kind::Poll if bounds.crashes > 0 && roles.servers.contains(&from) => {
                last.insert(from, record.at);
                found.push(Step { at: record.at, what: Act::Crash(from) });
            }
            Kind::Send if from != to && record.at < bounds.losses_until => {
                sent.insert((from, to, number), record.at);
            }
            Kind::Deliver => {
                let at = sent.get(&(from, to, number));
                found.extend(at.map(|at| Step { at: *at, what: Act::Lose { from, to, number } }));
            }
            _ => {}
        }
    }
    let running = last.into_iter().filter(|(process, _)| roles.running.contains(process));
    found.extend(running.map(|(p, at)| Step { at: at + Duration::from_nanos(1), what: Act::Crash(p) }));
    found.order();
    found.dedup();
    found
}

/// Returns the plans that extend `plan` by one of `steps`, the faults that can have an effect in its run.
pub(super) fn extensions(plan: &[Step], steps: Vec<Step>, bounds: &CompleteBounds) -> impl Iterator<Item = Vec<Step>> {
    let is_crash = |step: &Step| matches!(step.what, Act::Crash(_));
    let may_crash = plan.iter().filter(|step| is_crash(step)).count() < bounds.crashes as usize;
    let later = steps.into_iter().filter(move |step| plan.last().is_none_or(|last| step > last));
    later.filter(move |step| may_crash || !is_crash(step)).map(move |step| [plan, &[step]].concat())
}

/// Returns the plan with the declared faults and these steps.
pub(super) fn plan(declared: &Plan, steps: &[Step], names: &[String]) -> Plan {
    let mut plan = declared.clone();
    let name = |process: u32| names[process as usize].clone();
    for (n, step) in (1..).zip(steps) {
        let what = match step.what {
            Act::Crash(process) => What::Kill(name(process)),
            Act::Lose { from, to, number } => What::LoseMessage(name(from), name(to), number),
        };
        let fault = PlannedFault { id: format!("e{n}"), when: When::At(step.at), what, lasts: None };
        plan.push(fault).expect("only this search uses IDs that begin with `e`");
    }
    plan
}
