//! Reads the state of a task that tokio has spawned. Its wakers do not tell whether it has ended.

use std::fs::File;
use std::os::unix::fs::FileExt as _;

use tumult_interpose::outside;

const RUNNING: usize = 0b1;
const COMPLETE: usize = 0b10;
const NOTIFIED: usize = 0b100;
/// The bits above these count the references to the task.
const FLAG_BITS: u32 = 6;
/// A larger count is an address that the allocator has written into freed memory.
const REFERENCES_MAX: usize = 1 << 20;
const WORDS: usize = 4;

/// The first words of a task: its state, the link of a queue, its functions and its runtime.
#[derive(Clone, Copy, Debug)]
pub(super) struct Header([usize; WORDS]);

impl Header {
    /// Reads the header of a task.
    ///
    /// # Safety
    /// `task` must be the data of an existing waker of a spawned task.
    pub(super) unsafe fn of_waker(task: usize) -> Self {
        // SAFETY: the waker keeps the task allocated, which is larger than this. Simulated threads take turns.
        Self(unsafe { (task as *const [usize; WORDS]).read_volatile() })
    }

    /// Reads this header again at `task`, whose memory may have been freed. Returns `None` if the task has ended.
    pub(super) fn again(self, task: usize, memory: &File) -> Option<Self> {
        let mut bytes = [[0; size_of::<usize>()]; WORDS];
        outside(|| memory.read_exact_at(bytes.as_flattened_mut(), task as u64).ok())?;
        Some(Self(bytes.map(usize::from_ne_bytes))).filter(|now| now.0[2..] == self.0[2..] && now.is_alive())
    }

    fn is_alive(self) -> bool {
        self.0[0] & COMPLETE == 0 && (1..REFERENCES_MAX).contains(&(self.0[0] >> FLAG_BITS))
    }

    pub(super) fn is_running(self) -> bool {
        self.is_alive() && self.0[0] & RUNNING != 0
    }

    /// Returns whether the task needs a wake in order to run again.
    pub(super) fn is_idle(self) -> bool {
        self.is_alive() && self.0[0] & (RUNNING | NOTIFIED) == 0
    }
}
