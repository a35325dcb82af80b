//! Wakes from outside a run. They are stored in a registry, which marks the affected run and never touches its kernel.
//!
//! A run that is woken from outside cannot be replayed, so it fails with a message that names the source.

use std::sync::Mutex;
use std::sync::atomic::{AtomicU32, AtomicU64, Ordering};

use tumult_kernel::task::TaskId;

/// One bit per run ID: set if the run was woken from outside.
static MARKS: [AtomicU64; 1 << 10] = [const { AtomicU64::new(0) }; 1 << 10];
static NEXT: AtomicU32 = AtomicU32::new(1);
static DETAILS: Mutex<Vec<Detail>> = Mutex::new(Vec::new());

/// Describes how a run was affected from outside.
#[derive(Clone, Debug)]
pub(super) struct Detail {
    run: u16,
    /// The affected task. The run itself knows its name.
    pub(super) task: Option<TaskId>,
    pub(super) what: String,
}

/// Returns a new run ID. IDs repeat after 65,535 runs; a waker that is so old differs only by its generation.
pub(super) fn new_run() -> u16 {
    loop {
        let id = NEXT.fetch_add(1, Ordering::Relaxed) as u16;
        // Other jobs read the same word at every instant, so it is written only if necessary.
        let mark = Mark::of(id);
        if mark.is_set() {
            mark.word.fetch_and(!mark.bit, Ordering::Relaxed);
            DETAILS.lock().unwrap_or_else(std::sync::PoisonError::into_inner).retain(|d| d.run != id);
        }
        if id != 0 {
            return id;
        }
    }
}

/// Marks a run as affected from outside.
#[cold]
pub(super) fn mark(run: u16, task: Option<TaskId>, what: String) {
    let mut details = DETAILS.lock().unwrap_or_else(std::sync::PoisonError::into_inner);
    // The list is bounded, because a faulty thread may wake a task millions of times.
    if details.len() < 1024 {
        details.push(Detail { run, task, what });
    }
    MARKS[usize::from(run / 64)].fetch_or(1 << (run % 64), Ordering::Release);
}

/// The location of a run's bit. It is looked up once and read at every instant.
#[derive(Debug)]
pub(super) struct Mark {
    word: &'static AtomicU64,
    bit: u64,
}

impl Mark {
    pub(super) fn of(run: u16) -> Self {
        Self { word: &MARKS[usize::from(run / 64)], bit: 1 << (run % 64) }
    }

    /// Returns whether the run is marked.
    #[inline]
    pub(super) fn is_set(&self) -> bool {
        self.word.load(Ordering::Acquire) & self.bit != 0
    }
}

/// Returns the description from the first time that the run was marked.
pub(super) fn detail(run: u16) -> Option<Detail> {
    let details = DETAILS.lock().unwrap_or_else(std::sync::PoisonError::into_inner);
    details.iter().find(|d| d.run == run).cloned()
}
