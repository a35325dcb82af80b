//! The values that process functions return.

use std::any::Any;
use std::cell::RefCell;
use std::process::ExitCode;

use super::Process;
use tumult_base::judge::Obligation;
use tumult_runtime::runtime::{Cause, current};

/// The outputs of the process functions, by process, each with the name of its type.
pub(super) type Outputs = Vec<(&'static str, Option<Box<dyn Any>>)>;

/// Keeps the output of a process function, or fails the run with its error.
pub(super) fn finish(outputs: &RefCell<Outputs>, process: Process, output: Box<dyn Any>, error: Option<String>) {
    let run = current();
    // The second instance of a race runs the function of the first.
    let process = run.world.borrow().actor().map_or(process, |actor| actor.process);
    if let Some(message) = error {
        drop(output);
        if !run.world.borrow_mut().processes.get_mut(process).output.as_mut().is_some_and(|it| it.absorbs(&message)) {
            run.fail(Cause::Error { message }, Some(process));
        }
        return;
    }
    // The test may expect this code, so it does not fail the run.
    if output.downcast_ref::<ExitCode>().is_some_and(|code| *code != ExitCode::SUCCESS) {
        let why = format!("{} returned the `ExitCode` of a failure", run.world.borrow().processes.get(process).name);
        run.with_ledger(|ledger| ledger.miss(Obligation::Server, &why, &|| why.clone()));
    }
    outputs.borrow_mut()[process.index()].1 = Some(output);
}
