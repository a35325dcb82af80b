//! Methods of [`Sim`] for processes that run container images.

mod first_start;

use std::rc::Rc;
use std::sync::Arc;

use super::{Process, Sim};
use crate::linux::set_root;
use crate::process::{Command, FileSource, ProcessFunction as _, or_refuse};
use tumult_base::Signal;
use tumult_images::Root;
use tumult_interpose::outside;
use tumult_runtime::runtime::{current, with};

/// The parts of a container that belong to its machine, and not to its command.
#[derive(Clone)]
pub(super) struct Installation {
    root: Rc<Root>,
    has_init: bool,
    stop_signal: u32,
}

impl Installation {
    /// Returns that of a command with an image, which may replace a `former` one.
    #[track_caller]
    fn of(command: Option<&Command>, former: Option<&Self>) -> Option<Self> {
        let Command { container, invocation, .. } = command?;
        let container = container.as_ref()?;
        let root = or_refuse(outside(|| container.root(invocation)));
        Some(Self {
            root: Rc::new(former.iter().fold(root, |root, former| root.replacing(&former.root))),
            has_init: container.has_init,
            stop_signal: or_refuse(container.stop_signal()).unwrap_or(Signal::Terminate.number()),
        })
    }

    fn set_root(&self, process: Process) {
        set_root(current(), process, Rc::clone(&self.root) as _, self.has_init);
    }
}

/// The containers of two releases with different images.
pub(super) struct Containers {
    /// The old one and the new one.
    both: [Installation; 2],
    /// The paths that a replacement keeps.
    kept: Vec<String>,
}

impl Containers {
    /// Replaces the container of a stopped process by that of the release with this index.
    pub(super) fn replace(&self, process: Process, release: usize) {
        let (next, other) = (&self.both[release], &self.both[1 - release]);
        with(|world| {
            world.disks.get_mut(process).discard_all_but(&self.kept);
            // Otherwise the test may have chosen one for both.
            if next.stop_signal != other.stop_signal {
                world.processes.get_mut(process).stop_signal = next.stop_signal;
            }
        });
        next.set_root(process);
    }
}

impl Sim {
    /// Gives a new process the file system and the stop signal of its image, if its `command` has one.
    #[track_caller]
    pub(super) fn install_image(&mut self, process: Process, command: Option<&Command>) {
        let Some(installation) = Installation::of(command, None) else { return };
        assert!(
            command.is_none_or(|command| command.preparation().is_empty()),
            "failed to declare `{}`: an image has no prepared disk; remove `prepare`, and let its entry point do that work",
            self.name(process)
        );
        set_root(&self.run, process, Rc::clone(&installation.root) as _, installation.has_init);
        self.run.world.borrow_mut().processes.get_mut(process).stop_signal = installation.stop_signal;
        self.startup.images.insert(process, installation.clone());
        self.remember_set_up(process, move |twin| installation.set_root(twin));
    }

    /// Returns the containers of a process, if the `command` of its new release has another image.
    #[track_caller]
    pub(super) fn containers_of(&self, process: Process, command: Option<&Command>) -> Option<Containers> {
        let old = self.startup.images.get(&process);
        let new = Installation::of(command, old);
        assert!(
            old.is_some() == new.is_some(),
            "failed to declare a new release of `{}`: only one of its releases has an image; give one to both",
            self.name(process)
        );
        let (old, new) = old.zip(new).filter(|(old, new)| !Arc::ptr_eq(old.root.image(), new.root.image()))?;
        // Copied files stand for bind mounts.
        let copied =
            self.initial_files.iter().filter(|(of, (_, from))| *of == process && *from != FileSource::Directory);
        let copied = copied.map(|(_, (path, _))| old.root.image().resolve(path));
        let kept = new.root.inherited_mounts().map(str::to_owned).chain(copied).collect();
        Some(Containers { both: [old.clone(), new], kept })
    }
}
