//! [`ExtraProcesses`]: adds the processes that a search needs in the middle of a run.

use std::cell::RefCell;
use std::rc::Rc;

use super::Process;
use super::outputs::Outputs;
use crate::data::Readers;
use tumult_base::Site;
use tumult_runtime::runtime::{Factory, current, with};

/// Repeats a step of the set-up of a machine for another process.
pub(crate) type SetUp = Rc<dyn Fn(Process)>;

/// The declarations from which such processes are made.
#[derive(Clone, Default)]
pub(crate) struct ExtraProcesses {
    pub(super) outputs: Rc<RefCell<Outputs>>,
    pub(crate) readers: Readers,
    pub(super) set_ups: Vec<(Process, SetUp)>,
}

impl ExtraProcesses {
    /// Starts a further process.
    pub(crate) fn start(&self, name: &str, factory: Factory) -> Process {
        let mut names = std::iter::once(name.to_owned()).chain((2..u32::MAX).map(|n| format!("{name}-{n}")));
        let process = names.find_map(|name| with(|world| world.declare(&name, false, Site::caller()).ok()));
        let process = process.expect("some name is free");
        self.outputs.borrow_mut().push(("", None));
        current().factories.borrow_mut().push(Some(factory));
        with(|world| world.start(process));
        process
    }

    /// Starts a second instance of a process, on a machine that is like its own at the beginning of the run.
    pub(crate) fn start_twin(&self, original: Process) -> Process {
        let factory = current().factories.borrow()[original.index()].clone().expect("the process has started");
        let twin = self.start(&with(|world| world.processes.get(original).name.to_string()), factory);
        with(|world| {
            world.processes.get_mut(twin).clock = world.processes.get(original).clock.clone();
            world.processes.get_mut(twin).output.get_or_insert_default().may_fail = true;
        });
        self.set_ups.iter().filter(|(process, _)| *process == original).for_each(|(_, set_up)| set_up(twin));
        twin
    }
}
