//! Faults that an [`Operator`](crate::operator::Operator) performs. Only that ends them.

use super::{Injector, caused_by};
use crate::operator::{Operation, Platform};
use tumult_base::Time;
use tumult_kernel::world::World;

impl Injector {
    /// Injects the fault `n`, unless its operation is impossible. Returns whether it has.
    pub(super) fn begin_operation(
        &mut self,
        world: &mut World,
        (n, reached): (usize, Option<u32>),
        operation: &Operation,
        platform: &Platform,
    ) -> bool {
        let result = match operation {
            _ if self.is_operating() => Err("another `deploy`, `failover` or `keep-busy` is under way"),
            Operation::Failover(primary, _) if !platform.standbys.contains_key(primary) => {
                Err("it needs a preset of PostgreSQL or MariaDB with a standby, or one of Redis with a replica")
            }
            Operation::Failover(primary, _) if !world.processes.get(*primary).is_alive() => Err("the primary is down"),
            _ => Ok(String::new()),
        };
        // Its end counts as planned.
        self.planned += usize::from(result.is_ok());
        caused_by(world, self.faults[n].event, |world| self.record_action(world, n, reached, result));
        self.outcomes[n].is_active()
    }

    /// Ends the fault `n`. A halted deploy has only waited `since` its last step, so the recovery counts from then.
    pub(crate) fn end_operation(&mut self, world: &mut World, n: usize, since: Time) {
        self.heal(world, n);
        self.planned -= 1;
        self.outcomes[n].healed_at = Some(since);
    }

    pub(crate) fn is_operating(&self) -> bool {
        self.faults
            .iter()
            .zip(&self.outcomes)
            .any(|(armed, outcome)| armed.compiled.is_operation() && outcome.is_active())
    }

    /// Behaves like [`quiet_since`](Self::quiet_since), but ignores an operation. That excuses no failed start.
    pub(crate) fn quiet_beside_operation(&self) -> Option<Time> {
        (self.active == usize::from(self.is_operating())).then_some(self.quiet_at)
    }
}
