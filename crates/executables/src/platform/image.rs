//! An address space with the program that runs in it. A process has one at a time, and a child of `vfork` shares it.

use std::cell::{Cell, RefCell};
use std::io;
use std::rc::Rc;

use tumult_runtime::runtime;

use crate::atomics::Breakpoints;
use crate::confinement;
use crate::instrumentation::Hooks;
use crate::space::{self, Space};
use crate::tracee::Tracee;
use crate::vdso::Clocks;

/// The way in which a program was started.
#[derive(Clone, Debug, Default)]
pub(crate) struct Launch {
    /// The absolute path of the executable, without links.
    pub(crate) path: String,
    /// The arguments and the variables, each followed by a zero.
    pub(crate) arguments: Vec<u8>,
    pub(crate) environment: Vec<u8>,
    /// The address of the arguments, once the program is loaded. The variables follow them.
    pub(crate) address: usize,
    /// The auxiliary vector, once the program is loaded.
    pub(crate) auxiliary: Vec<[u64; 2]>,
}

impl Launch {
    /// Returns an entry of the auxiliary vector, or 0.
    pub(crate) fn auxiliary_value(&self, key: u64) -> usize {
        self.auxiliary.iter().find(|[its_key, _]| *its_key == key).map_or(0, |[_, value]| *value as usize)
    }
}

pub(crate) struct Image {
    pub(crate) tracee: Tracee,
    pub(crate) space: RefCell<Space>,
    pub(crate) launch: RefCell<Launch>,
    /// `None` unless the program is instrumented.
    pub(crate) hooks: Cell<Option<Hooks>>,
    pub(crate) breakpoints: RefCell<Breakpoints>,
    pub(crate) has_fixed_cpuid: Cell<bool>,
    /// `None` after the end of the real process.
    clocks: RefCell<Option<Rc<Clocks>>>,
    /// Number of processes that use it. References do not tell that, as the stacks of a killed machine never unwind.
    users: Cell<u32>,
}

impl Image {
    /// Starts a real process with an empty address space. `path` is any real executable, which never runs.
    pub(crate) fn blank(path: &str) -> Result<Rc<Self>, String> {
        let (tracee, space) = (confinement::start(path)?, Space::new());
        let clocks = Clocks::share_with(&tracee).map_err(|error| format!("cannot share memory with it: {error}"))?;
        Ok(Self::new(tracee, space, Launch::default(), Rc::new(clocks)))
    }

    fn new(tracee: Tracee, space: Space, launch: Launch, clocks: Rc<Clocks>) -> Rc<Self> {
        let clocks = RefCell::new(Some(clocks));
        let image = Rc::new(Self {
            tracee,
            space: space.into(),
            launch: launch.into(),
            hooks: Cell::new(None),
            breakpoints: RefCell::default(),
            has_fixed_cpuid: Cell::new(false),
            clocks,
            users: Cell::new(1),
        });
        runtime::current().executables.borrow_mut().processes.images.push(Rc::<Self>::downgrade(&image));
        image
    }

    /// Returns a copy of the address space, in a new real process.
    pub(crate) fn fork(&self) -> io::Result<Rc<Self>> {
        let copy = Self::new(
            confinement::fork(&self.tracee)?,
            self.space.borrow().clone(),
            self.launch.borrow().clone(),
            self.clocks(),
        );
        copy.hooks.set(self.hooks.get());
        copy.breakpoints.replace(self.breakpoints.borrow().clone());
        copy.has_fixed_cpuid.set(self.has_fixed_cpuid.get());
        Ok(copy)
    }

    pub(crate) fn clocks(&self) -> Rc<Clocks> {
        self.clocks.borrow().clone().expect("only a user calls this")
    }

    /// Adds a user.
    pub(crate) fn share(self: &Rc<Self>) -> Rc<Self> {
        self.users.set(self.users.get() + 1);
        Rc::clone(self)
    }

    /// Removes a user. The real process ends with the last one.
    pub(crate) fn release(&self) {
        self.users.set(self.users.get() - 1);
        if self.users.get() == 0 {
            self.tracee.kill();
            self.clocks.take();
            if let Some(run) = runtime::try_current() {
                run.executables.borrow_mut().processes.images.retain(|image| !std::ptr::addr_eq(image.as_ptr(), self));
            }
        }
    }

    /// Returns an empty address space, which one user takes in place of this one.
    pub(crate) fn replace(self: &Rc<Self>) -> io::Result<Rc<Self>> {
        let own = if self.users.get() == 1 { self.share() } else { self.fork()? };
        own.space.borrow_mut().clear(&own.tracee)?;
        self.release();
        Ok(own)
    }

    /// Describes the address of an instruction for reports, by its file and its distance from the start of that file.
    pub(crate) fn locate(&self, address: usize) -> String {
        let mappings = space::real_mappings(&self.tracee).unwrap_or_default();
        let inside = mappings.iter().find(|m| m.addresses.contains(&address) && m.name.starts_with('/'));
        match inside.and_then(|inside| mappings.iter().find(|first| first.name == inside.name)) {
            Some(first) => {
                format!("{}+{:#x}", tumult_linux::remote::shown_path(&first.name), address - first.addresses.start)
            }
            None => format!("{address:#x}"),
        }
    }
}
