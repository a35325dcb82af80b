//! Child processes for isolated runs.
//!
//! - `layout`: the same addresses in each process; `code`: code that is mapped before the fork
//! - `forks`, `process`, `patience`: the parent's side: fork, supervision, end; `child`: the other side
//! - `baseline`: undoes a run, so that the next one needs no fork
//! - `snapshot`: a copy of a run's process, from which further runs continue
//!
//! This module may kill the process that it has forked. It *must never* let such a process outlive its parent, nor
//! return from the fork in the child.

#[cfg(all(target_os = "linux", target_env = "gnu", not(miri)))]
mod baseline;
#[cfg(all(target_os = "linux", target_env = "gnu", not(miri)))]
mod child;
#[cfg(all(target_os = "linux", target_env = "gnu", not(miri)))]
mod code;
#[cfg(all(target_os = "linux", target_env = "gnu", not(miri)))]
mod forks;
#[cfg(all(target_os = "linux", target_env = "gnu", not(miri)))]
mod layout;
#[cfg(all(target_os = "linux", target_env = "gnu", not(miri)))]
mod patience;
#[cfg(all(target_os = "linux", target_env = "gnu", not(miri)))]
mod process;
#[cfg(all(target_os = "linux", target_env = "gnu", not(miri)))]
mod shared;
#[cfg(answers_libc)]
pub mod snapshot;
#[cfg(answers_libc)]
mod urgent;

#[cfg(not(all(target_os = "linux", target_env = "gnu", not(miri))))]
mod elsewhere;

#[cfg(all(target_os = "linux", target_env = "gnu", not(miri)))]
pub use code::{PremappedCode, page_size};
#[cfg(not(all(target_os = "linux", target_env = "gnu", not(miri))))]
pub use elsewhere::{
    Forks, PremappedCode, SharedMemory, addresses_are_fixed, fix_addresses, fix_heap, is_readable_within,
};
#[cfg(all(target_os = "linux", target_env = "gnu", not(miri)))]
pub use forks::{Forks, is_readable_within};
#[cfg(all(target_os = "linux", target_env = "gnu", not(miri)))]
pub use layout::{addresses_are_fixed, fix_addresses, fix_heap};
#[cfg(all(target_os = "linux", target_env = "gnu", not(miri)))]
pub use shared::SharedMemory;
#[cfg(answers_libc)]
pub use urgent::{exit_unfinished, is_overdue, print_now};

/// Prints a line that the user sees even if the test passes.
pub(crate) fn print_uncaptured(text: std::fmt::Arguments<'_>) {
    use std::io::Write as _;
    let _ = writeln!(std::io::stderr(), "{text}");
    #[cfg(answers_libc)]
    urgent::print_for_child(text);
}

/// Whether this system supports a process for each run.
pub const FORKS: bool = cfg!(all(target_os = "linux", target_env = "gnu", not(miri)));

/// On a busy machine, a run may take this many times its limit of real time.
pub const SLOWDOWN_MAX: u32 = 10;

/// Makes a run in a forked process, on the reusable thread if there is one. It reads the order and writes the answer.
/// Returns whether the run has changed nothing in the process but the contents of its memory.
pub(crate) type Run<'a> =
    &'a dyn Fn(Option<&super::ReusableThread>, &mut dyn std::io::Read, &mut dyn std::io::Write) -> bool;

/// Maximum number of snapshots of a worker.
pub const SLOTS: usize = 4;

/// The snapshots that a run uses, as numbers below [`SLOTS`]. None is usable after such a run has ended its process early.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Slots {
    /// The one from which the run continues.
    pub from: Option<u8>,
    /// The one that a new snapshot replaces. That of a run from zero replaces all.
    pub into: Option<u8>,
}

/// The order of a run.
#[derive(Clone, Copy)]
pub struct Order<'a> {
    /// Sends it to a child.
    pub send: &'a dyn Fn(&mut dyn std::io::Write) -> std::io::Result<()>,
    /// The time after which the child is killed.
    pub patience: std::time::Duration,
    /// The snapshots of the run.
    pub slots: Slots,
}

/// The way in which the run of a forked process ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Ending {
    /// The process exited with this code. It is also 0 if the process waits for the next run.
    Exited(i32),
    /// This signal killed the process.
    Killed(i32),
    /// The process was ended, because it had not finished or not continued within this number of seconds.
    Hung(u64),
    /// The fork failed with this error number.
    ForkFailed(i32),
    /// The process was killed, because the client that had requested it has ended.
    Abandoned,
}

/// The last bytes of printed output, in a buffer of fixed size.
#[derive(Debug)]
pub struct OutputTail {
    bytes: Vec<u8>,
}

impl OutputTail {
    /// Minimum number of bytes that are kept of longer output.
    const KEPT: usize = 32 << 10;

    /// Allocates the buffer, which never grows.
    #[expect(clippy::new_without_default, reason = "the time of the allocation matters")]
    pub fn new() -> Self {
        Self { bytes: Vec::with_capacity(2 * Self::KEPT) }
    }

    /// Discards the output.
    pub fn clear(&mut self) {
        self.bytes.clear();
    }

    /// Appends up to [`KEPT`](Self::KEPT) bytes.
    #[cfg(any(test, all(target_os = "linux", target_env = "gnu", not(miri))))]
    fn push(&mut self, new: &[u8]) {
        debug_assert!(new.len() <= Self::KEPT, "the buffer would have to grow");
        if self.bytes.len() + new.len() > self.bytes.capacity() {
            let old = self.bytes.len() - Self::KEPT;
            self.bytes.copy_within(old.., 0);
            self.bytes.truncate(Self::KEPT);
        }
        self.bytes.extend_from_slice(new);
    }

    /// Returns the output that was kept.
    pub fn bytes(&self) -> &[u8] {
        &self.bytes
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tail_keeps_the_last_bytes_without_growing() {
        let mut tail = OutputTail::new();
        let room = tail.bytes.capacity();
        let all: Vec<u8> = (0..100_000_u32).map(|n| (n % 251) as u8).collect();
        for piece in all.chunks(777) {
            tail.push(piece);
        }
        assert!(all.ends_with(tail.bytes()) && tail.bytes().len() >= OutputTail::KEPT);
        assert_eq!(tail.bytes.capacity(), room);
    }
}
