//! Records which events woke each task. This serves the trace only and does not affect the run.

use crate::trace::NO_EVENT;

/// Maximum number of further wakes that are kept for one task until it runs: a paused task can be woken without limit.
const KEPT_MAX: usize = 16;
/// Number of entries for which memory is reserved.
const RESERVED: usize = 1 << 14;

/// The cause of current wakes, and the recorded wakes of tasks that were ready already.
#[derive(Debug)]
pub(super) struct Wakes {
    /// The event that causes the wakes that happen now.
    pub(super) by: u32,
    /// Whether further wakes are recorded; this is the case in recorded runs.
    kept: bool,
    /// Further wakes of ready tasks, as pairs of slot and event. The list stays short, because the entries of a task
    /// are removed when it runs. It is one vector so that it does not allocate during a run.
    further: Vec<(u32, u32)>,
}

impl Wakes {
    pub(super) fn new() -> Self {
        Self { by: NO_EVENT, kept: false, further: vec![] }
    }

    pub(super) fn keep(&mut self) {
        self.kept = true;
    }

    /// Records a wake of a task that is ready already.
    #[inline]
    pub(super) fn record_further_wake(&mut self, slot: u32) {
        if self.kept {
            self.add(slot);
        }
    }

    #[cold]
    fn add(&mut self, slot: u32) {
        let before = self.further.iter().filter(|(other, _)| *other == slot).count();
        if !self.further.contains(&(slot, self.by)) && before < KEPT_MAX {
            self.further.push((slot, self.by));
        }
    }

    /// Removes and returns the oldest further wake of a task that runs or ends, or `None` if there are no more.
    pub(super) fn take(&mut self, slot: u32) -> Option<u32> {
        let at = self.further.iter().position(|(other, _)| *other == slot)?;
        Some(self.further.remove(at).1)
    }

    /// Reserves memory, so that recording does not allocate during a run.
    pub(super) fn reserve(&mut self) {
        self.further.reserve_exact(RESERVED);
    }
}
