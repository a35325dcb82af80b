//! Faults that hit one child process, one future or one race. These do not belong to the world.

use super::{Injector, caused_by};
use crate::fault::compile::Action;
use crate::operator::{Operation, Platform};
use crate::races::Stage;
use tumult_base::ProcessId;
use tumult_runtime::runtime::Run;

impl Injector {
    /// Injects the fault that the last cue has made due, if any. The world must not be borrowed.
    /// Returns the index and the operation of a fault that needs an operator.
    pub(crate) fn inject_in_program(
        &mut self,
        run: &Run,
        stage: Option<&Stage>,
        platform: &Platform,
    ) -> Option<(usize, Operation)> {
        let (n, reached) = self.due_in_program.take()?;
        match self.faults[n].compiled.action.clone() {
            Some(Action::SignalChild { machine, name, signal }) => {
                self.signal_child(run, (n, reached), machine, &name, signal);
            }
            Some(Action::Cancel(process)) => {
                let why =
                    "no `cancellable` future to drop; trigger the fault at the point `NAME waits` or `NAME wakes`";
                let result = run.suspensions.borrow_mut().cancel(process).then(String::new).ok_or(why);
                let world = &mut run.world.borrow_mut();
                caused_by(world, self.faults[n].event, |world| self.record_action(world, n, reached, result));
            }
            Some(Action::Race) => {
                let why = "a race is compared with further runs; use a test attribute or a `Search`";
                let result = stage.map_or_else(|| Err(why.to_owned()), |it| it.admit_fault(self.faults[n].request));
                let result = result.as_ref().map(|()| String::new()).map_err(String::as_str);
                let world = &mut run.world.borrow_mut();
                caused_by(world, self.faults[n].event, |world| self.record_action(world, n, reached, result));
            }
            Some(Action::ShutDownChildren(machine)) if self.outcomes[n].is_active() => {
                let signal = run.world.borrow().processes.get(machine).stop_signal.cast_signed();
                let programs = run.programs.borrow().clone()?;
                for (child, _) in programs.children(machine) {
                    programs.signal_child(machine, child, signal);
                }
            }
            Some(Action::Operate(operation)) => {
                let has_begun = self.begin_operation(&mut run.world.borrow_mut(), (n, reached), &operation, platform);
                return has_begun.then_some((n, operation));
            }
            _ => {}
        }
        None
    }

    fn signal_child(
        &mut self,
        run: &Run,
        (n, reached): (usize, Option<u32>),
        machine: ProcessId,
        name: &str,
        signal: i32,
    ) {
        let programs = run.programs.borrow().clone();
        let mut children = programs.as_ref().map_or_else(Vec::new, |programs| programs.children(machine));
        let others: Vec<String> =
            children.extract_if(.., |(_, own)| !own.contains(name)).map(|(_, own)| format!("`{own}`")).collect();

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
