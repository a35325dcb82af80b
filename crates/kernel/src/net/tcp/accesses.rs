//! The part of the tap that notes when programs use their files, and lets a race hold a thread before it does.

use serde::{Deserialize, Serialize};

use super::tap::{Tap, Tapped};
use crate::core::Core;
use crate::task::Waiter;
use tumult_base::{ProcessId, VecSet};

/// The use of a file that a thread is about to make.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Access {
    /// Its position among those of the run.
    pub number: u64,
    /// The ID of its process within the machine.
    pub pid: i32,
    /// Its kind.
    pub kind: AccessKind,
    /// The absolute path. A journal or a log has that of its database.
    pub path: String,
    /// Whether the file is a database of `SQLite`.
    pub is_of_database: bool,
}

/// The uses of a file whose order can matter.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum AccessKind {
    /// The thread opens a file for reading, or begins to read a database.
    Read,
    /// It opens a file for writing.
    Open,
    /// It takes an exclusive lock, such as the write lock of a database.
    Lock,
    /// It writes for the first time after a truncation, or within a transaction.
    Write,
    /// It moves another file to this name.
    Replace,
    /// It creates a folder.
    Create,
    /// It removes a file or a folder.
    Remove,
}

/// The state of that part.
#[derive(Debug, Default)]
pub struct Accesses {
    /// The machines whose accesses are noted.
    pub watched: VecSet<ProcessId>,
    /// Number of the locks that they were refused, or have had to wait for.
    pub conflicts: u64,
    /// Their child processes that have failed: the machine, the ID, and the exit code unless a signal has ended it.
    pub failures: Vec<(ProcessId, i32, Option<i32>)>,
    count: u64,
    /// The number of the access that must wait, and its thread once that does.
    held: Option<(u64, Option<Waiter>)>,
}

impl Accesses {
    /// Lets the access with this number wait, and releases the previous one.
    pub fn hold(&mut self, core: &mut Core, number: Option<u64>) {
        if let Some((_, Some(waiter))) = std::mem::replace(&mut self.held, number.map(|number| (number, None))) {
            core.wake(waiter);
        }
    }

    /// Returns whether an access can go on. Otherwise, its `thread` is woken at its release.
    pub fn admits(&mut self, number: u64, thread: Waiter) -> bool {
        self.held.as_mut().filter(|(held, _)| *held == number).map(|(_, waiter)| *waiter = Some(thread)).is_none()
    }
}

impl Tap {
    /// Notes an access of a `machine`, and returns the number that it gives it.
    pub fn note_access(&mut self, core: &mut Core, machine: ProcessId, access: Access) -> u64 {
        self.accesses.count += 1;
        self.add(core, Tapped::Access(machine, core.now, Access { number: self.accesses.count, ..access }));
        self.accesses.count
    }
}
