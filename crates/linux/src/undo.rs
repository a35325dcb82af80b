//! Prepares a worker so that most runs change nothing but memory. A forked process can then undo them, and make the next
//! run too ([`fork`](tumult_interpose::fork)).
//!
//! Such a run finds its threads and its heap in place, and [`traps`] audits it for other real system calls. All
//! isolated runs are prepared and audited, so a run is the same whether or not its process has made others before.

use super::thread::spares;
use super::{arch::traps, files};
use tumult_interpose::{self as interpose, ReusableThread};

pub use traps::{audit, can_be_undone};

/// Returns whether runs of this program can be undone. Other allocators than glibc's change their mappings at any time.
pub fn is_possible() -> bool {
    traps::CAN_AUDIT && ReusableThread::is_supported() && interpose::heap_is_from_glibc()
}

/// Prepares this process, after it has run a minimal program.
pub fn prepare() {
    // The watchdog would do this in a slow run only, and it may share its heap with threads of the run.
    interpose::real::libc_code();
    // The first use of a file would ask the kernel for this path.
    files::executable();
    spares::prepare();
    traps::prepare_audit();
}
