//! [`Fault`]: the faults as tests declare them. The constructors stand in the entries of `kinds/`.

use std::fmt;
use std::time::Duration;

use super::{Condition, PlannedFault, What, When};
use tumult_base::{Error, Kind, OrPanic as _, ProcessId, Time};

/// A fault: its effect, its start and its duration.
///
/// Without [`at`](Self::at) or [`on`](Self::on), the fault occurs immediately. Without [`lasting`](Self::lasting), it
/// stays active until all faults are healed: at the end of an experiment's DURING phase, otherwise never.
#[derive(Clone, Debug, PartialEq)]
#[must_use = "a fault does nothing until it is given to a run"]
pub struct Fault {
    /// `None` until [`at`](Fault::at) or [`on`](Fault::on) sets it.
    pub(super) when: Option<When<ProcessId>>,
    pub(super) what: What<ProcessId>,
    pub(super) lasts: Option<Duration>,
}

impl Fault {
    #[track_caller]
    pub(crate) fn new(what: What<ProcessId>) -> Self {
        Self { when: None, what, lasts: None }.checked()
    }

    #[track_caller]
    pub(super) fn checked(self) -> Self {
        let flaw = self.what.flaw(self.lasts).map_or(Ok(()), |flaw| {
            Err(Error::new(Kind::Config, format!("create the fault `{}`: {flaw}", self.what.kind())))
        });
        flaw.or_panic();
        self
    }

    /// Sets the duration after which the fault is healed.
    ///
    /// # Panics
    /// Panics for a restart or a reset, which are instantaneous, and for a shutdown that would be healed before its grace
    /// period is over.
    #[track_caller]
    pub fn lasting(self, lasts: Duration) -> Self {
        Self { lasts: Some(lasts), ..self }.checked()
    }

    /// Sets the time of the fault, from the start of the run. By default, a fault occurs at the start; one that is
    /// declared while the run is paused occurs at once. Replaces a condition that was set before.
    ///
    /// If the run has a [startup](crate::sim::Sim::ready_on_port), the time of a fault that is declared before the run
    /// counts from its end.
    pub fn at(self, after_start: Duration) -> Self {
        Self { when: Some(When::At(Time::ZERO + after_start)), ..self }
    }

    /// Injects the fault when `condition` becomes true. Replaces a time that was set before.
    pub fn on(self, condition: Condition) -> Self {
        Self { when: Some(When::On(condition)), ..self }
    }

    /// Parses a fault from one line of a plan, without its ID. `process` returns the process with the given name.
    ///
    /// ```
    /// use tumult_sim::{Fault, Sim};
    ///
    /// let mut sim = Sim::new(1);
    /// let server = sim.process("server", || async {});
    /// let fault = Fault::from_planned(&"f1 at 2s kill server".parse().unwrap(), |name| sim.process_named(name));
    /// assert_eq!(fault, Fault::kill(server).at(std::time::Duration::from_secs(2)));
    /// ```
    pub fn from_planned(planned: &PlannedFault, mut process: impl FnMut(&str) -> ProcessId) -> Self {
        let mut process = |name: &String| process(name);
        Self { when: Some(planned.when.map(&mut process)), what: planned.what.map(&mut process), lasts: planned.lasts }
    }

    /// Returns whether the fault has a time or a condition.
    pub(crate) fn is_timed(&self) -> bool {
        self.when.is_some()
    }

    pub(crate) fn waits_for_request(&self) -> bool {
        self.when.as_ref().and_then(When::pattern).is_some()
    }

    /// Returns the fault as data, with process names instead of IDs.
    pub(crate) fn planned(&self, id: impl Into<String>, mut name: impl FnMut(ProcessId) -> String) -> PlannedFault {
        let mut name = |p: &ProcessId| name(*p);
        let when = self.when.as_ref().unwrap_or(&When::At(Time::ZERO));
        let (when, what) = (when.map(&mut name), self.what.map(&mut name));
        PlannedFault { id: id.into(), when, what, lasts: self.lasts }
    }
}

/// Converts the argument of a constructor, and panics if it is out of range.
#[track_caller]
pub(super) fn checked<T>(value: impl TryInto<T, Error: fmt::Display>) -> T {
    value.try_into().or_panic()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fault::behind;
    use tumult_base::Bandwidth;

    const A: ProcessId = ProcessId(0);
    const B: ProcessId = ProcessId(1);

    #[test]
    fn fault_converts_to_a_planned_fault_with_process_names() {
        let fault = Fault::cut(A, B).on(Condition::point("leased").by(B).nth(2)).lasting(Duration::from_secs(1));
        let planned = fault.planned("f1", |p| format!("n{}", p.index()));
        assert_eq!(planned.to_string(), "f1 on point leased by n1 #2 cut n0 -> n1 for 1s");
        let step = Fault::clock_step(A, behind(Duration::from_millis(800))).at(Duration::from_secs(3));
        assert_eq!(step.planned("f2", |_| "n".into()).to_string(), "f2 at 3.000s clock n -800ms");
    }

    fn refusal(make: fn() -> Fault) -> String {
        let payload = std::panic::catch_unwind(make).unwrap_err();
        payload.downcast_ref::<String>().expect("the panic has a text message").clone()
    }

    #[test]
    fn invalid_fault_panics_in_its_constructor() {
        type Make = fn() -> Fault;
        let refused: [(Make, &str); 12] = [
            (|| Fault::bridge(A, &[&[A], &[B]]), "named twice"),
            (|| Fault::swizzle(&[A, B], &[A, A], Duration::from_secs(1)), "must come back"),
            (|| Fault::flap(A, B, Duration::ZERO, Duration::from_secs(1)), "more than 0 s"),
            (|| Fault::throttle(A, B, Bandwidth::kbit(0)), "above 0B/s"),
            (|| Fault::burst_loss(A, B, 0.1, 0.0), "never end"),
            (|| Fault::loss(A, B, 1.2), "1.2 as a probability: it is not within 0..=1"),
            (|| Fault::cut(A, A), "`cut`: a process is named twice"),
            (|| Fault::partition(&[&[A, B]]), "two or more groups"),
            (|| Fault::partition(&[&[A], &[A, B]]), "named twice"),
            (|| Fault::clock_drift(A, -1_000_000), "less than 1000000"),
            (|| Fault::restart(A).lasting(Duration::from_secs(1)), "kill the process for that long"),
            (
                || Fault::shutdown(A, Duration::from_secs(5)).lasting(Duration::from_secs(1)),
                "healed before the grace period is over",
            ),
        ];
        for (make, says) in refused {
            let message = refusal(make);
            assert!(message.contains(says), "{message}");
        }
    }
}
