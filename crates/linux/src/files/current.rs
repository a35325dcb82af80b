//! The state of the file system that belongs to one process, above all its current directory.

use std::borrow::Cow;
use std::cell::{Cell, RefCell};
use std::ffi::c_int;

use tumult_base::ProcessId;
use tumult_kernel::disk::Fd;

use super::{clock_ns, with_disk_of};

/// A current directory.
#[derive(Clone, Debug)]
pub(crate) enum Directory {
    /// An open directory of the disk, which can be moved or removed.
    Open(Fd),
    /// The root, or a real directory.
    Fixed(Cow<'static, str>),
}

impl Directory {
    pub(crate) const ROOT: Self = Self::Fixed(Cow::Borrowed("/"));
}

/// File state that the threads of one process share.
#[derive(Debug)]
pub(crate) struct Files {
    process: ProcessId,
    current: RefCell<Directory>,
    pub(crate) umask: Cell<u32>,
    /// The time of the machine's monotonic clock at the start of the process.
    pub(super) begun_ns: u64,
    /// C's streams: the address and the descriptor of each.
    pub(crate) streams: RefCell<Vec<(usize, c_int)>>,
}

impl Files {
    pub(crate) fn new(process: ProcessId) -> Self {
        let (current, umask) = (RefCell::new(Directory::ROOT), Cell::new(0o022));
        Self { process, current, umask, begun_ns: clock_ns(process), streams: RefCell::default() }
    }

    /// Takes over the current directory and the mask of a parent.
    pub(crate) fn inherit(&self, parent: &Self) {
        self.umask.set(parent.umask.get());
        self.change_directory(match &*parent.current.borrow() {
            Directory::Open(fd) => {
                Directory::Open(with_disk_of(self.process, |disk| disk.keep(*fd)).expect("the directory is open"))
            }
            fixed @ Directory::Fixed(_) => fixed.clone(),
        });
    }

    /// Returns the path of the current directory, or `None` if it was removed.
    pub(crate) fn directory(&self) -> Option<String> {
        match &*self.current.borrow() {
            Directory::Open(fd) => with_disk_of(self.process, |disk| disk.name_of(*fd)),
            Directory::Fixed(path) => Some(path.to_string()),
        }
    }

    pub(crate) fn change_directory(&self, to: Directory) {
        if let Directory::Open(former) = self.current.replace(to) {
            // Ignore the error: if the machine has ended, the file was closed with it.
            _ = with_disk_of(self.process, |disk| disk.close(former));
        }
    }
}
