//! Tells observers of the system since when no fault is active, for time limits that start when the faults end.

use tumult_base::Time;
use tumult_runtime::runtime::current;

/// Returns the time since which no fault is active; `None` while one is. A fault that is never healed, such as a kill
/// without a duration, is active until the end of the run, or until the faults are healed after DURING.
///
/// Only observers should call this function, for example to feed an invariant that must hold once the faults have
/// ended. A real system under test has no such knowledge.
///
/// ```
/// use std::time::Duration;
/// use tumult_sim::{Sim, Time, fault::{self, Fault}, time};
///
/// let mut sim = Sim::new(1);
/// let observer = sim.client("observer", || async {
///     let mut seen = vec![];
///     for _ in 0..3 {
///         seen.push(fault::quiet_since());
///         time::sleep(Duration::from_secs(2)).await;
///     }
///     seen
/// });
/// let other = sim.process("other", || time::sleep(Duration::from_secs(9)));
/// sim.fault(Fault::pause(other).lasting(Duration::from_secs(2)).at(Duration::from_secs(1)));
/// let expected = vec![Some(Time::ZERO), None, Some(Time::ZERO + Duration::from_secs(3))];
/// assert_eq!(sim.run().output(observer), Some(&expected));
/// ```
///
/// # Panics
/// Panics if called outside a simulation.
#[track_caller]
pub fn quiet_since() -> Option<Time> {
    let hooks = current().hooks.borrow().clone()?;
    hooks.quiet_since()
}
