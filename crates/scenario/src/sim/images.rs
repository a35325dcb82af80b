//! Methods of [`Sim`] for processes that run container images.

mod first_start;

use std::rc::Rc;
use std::sync::Arc;

use super::{Process, Sim};
use crate::linux::set_root;
use crate::process::{Command, ProcessFunction as _, or_refuse};
use tumult_images::Image;
use tumult_interpose::outside;
use tumult_runtime::runtime::current;

impl Sim {
    /// Gives a new process the file system and the stop signal of its image, if its `command` has one.
    #[track_caller]
    pub(super) fn install_image(&mut self, process: Process, command: Option<&Command>) {
        let Some(command @ Command { container: Some(container), invocation, .. }) = command else { return };
        assert!(
            command.preparation().is_empty(),
            "failed to declare `{}`: an image has no prepared disk; remove `prepare`, and let its entry point do that work",
            self.name(process)
        );
        let root = Rc::new(or_refuse(outside(|| container.root(invocation))));
        let has_init = container.has_init;
        set_root(&self.run, process, Rc::clone(&root) as _, has_init);
        self.remember_set_up(process, move |twin| set_root(current(), twin, Rc::clone(&root) as _, has_init));
        if let Some(signal) = or_refuse(container.stop_signal()) {
            self.run.world.borrow_mut().processes.get_mut(process).stop_signal = signal;
        }
        self.startup.images.insert(process, Arc::clone(&container.image));
    }

    /// Checks that the `command` of a new release has the image of the old one.
    #[track_caller]
    pub(super) fn assert_same_image(&self, process: Process, command: Option<&Command>) {
        let new: Option<&Arc<Image>> = command.and_then(|command| Some(&command.container.as_ref()?.image));
        assert!(
            self.startup.images.get(&process).map(Arc::as_ptr) == new.map(Arc::as_ptr),
            "failed to declare a new release of `{}`: an upgrade keeps the disk, and so the image; put both releases \
             into one image",
            self.name(process)
        );
    }
}
