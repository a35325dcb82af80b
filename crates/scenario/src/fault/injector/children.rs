//! Faults that hit one child process of a machine. The children belong to the unmodified programs, and not to the world.

use super::{Injector, caused_by};
use crate::fault::compile::Action;
use tumult_runtime::runtime::Run;

impl Injector {
    /// Injects the fault of a child that the last cue has made due, if any. The world must not be borrowed.
    pub(crate) fn inject_at_child(&mut self, run: &Run) {
        let Some((n, reached)) = self.due_at_child.take() else { return };
        let Some(Action::SignalChild { machine, name, signal }) = self.faults[n].compiled.action.clone() else {
            return;
        };
        let programs = run.programs.borrow().clone();
        let mut children = programs.as_ref().map_or_else(Vec::new, |programs| programs.children(machine));
        let others: Vec<String> =
            children.extract_if(.., |(_, own)| !own.contains(&name)).map(|(_, own)| format!("`{own}`")).collect();

        let mut world = run.world.borrow_mut();
        // The choice depends on no other fault, so it stays when a plan is shrunk.
        let mut stream = world.key.child("child").child(&self.outcomes[n].fault.id).stream();
        let (Some((pid, own)), Some(programs)) = (stream.choose(&children), programs) else {
            let machine = &world.processes.get(machine).name;
            let why = if others.is_empty() {
                format!("{machine} has no child")
            } else {
                format!("no child of {machine} has this name, only {}", others.join(", "))
            };
            return self.skip(&mut world, n, why);
        };
        let detail = format!(" (child {pid}, `{own}`)");
        caused_by(&mut world, self.faults[n].event, |world| self.record_injection(world, n, reached, &detail));
        let cause = world.core.trace.current_cause();
        world.core.set_cause(self.faults[n].event);
        drop(world);
        programs.signal_child(machine, *pid, signal);
        run.world.borrow_mut().core.set_cause(cause);
    }
}
