//! Counts the open descriptors of a process: files, streams, listeners and pipe ends.

use std::io;

use crate::runtime::{try_current, with};
use tumult_base::{Incarnation, ProcessId};
use tumult_kernel::process::Processes;

/// The error number of Linux when a process has too many open files and sockets.
pub const EMFILE: i32 = 24;

/// An open descriptor. It counts towards the limit of its process until it is dropped or the process ends.
#[derive(Debug)]
pub struct Descriptor {
    pub(crate) process: ProcessId,
    life: Incarnation,
}

impl Descriptor {
    /// Opens a descriptor of `process`; returns `None` at the limit. Do not drop it while the world is borrowed.
    pub(crate) fn open(processes: &mut Processes, process: ProcessId) -> Option<Self> {
        let cell = processes.get_mut(process);
        // Constructed only if it counts, because its destructor borrows the world.
        if cell.descriptors.open() { Some(Self { process, life: cell.incarnation }) } else { None }
    }

    /// Opens a descriptor for a socket or a pipe. Fails with EMFILE at the limit.
    pub(crate) fn for_socket(process: ProcessId) -> io::Result<Self> {
        with(|w| Self::open(&mut w.processes, process)).ok_or_else(|| io::Error::from_raw_os_error(EMFILE))
    }
}

impl Drop for Descriptor {
    fn drop(&mut self) {
        if let Some(run) = try_current() {
            let world = &mut *run.world.borrow_mut();
            let cell = world.processes.get_mut(self.process);
            if cell.incarnation == self.life {
                cell.descriptors.close();
            }
        }
    }
}
