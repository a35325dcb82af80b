//! Isolation: whether this operating system process serves isolated runs.
//!
//! Unmodified programs keep state in statics and may abort. A search therefore runs each of them in a separate process,
//! forked from one in which no run of the test has taken place. Where that is not possible, such runs take turns.

use std::sync::atomic::{AtomicBool, Ordering};

use parking_lot::{ReentrantMutex, ReentrantMutexGuard};

use tumult_interpose::original_static;

static ISOLATED: AtomicBool = AtomicBool::new(false);
static ALONE: ReentrantMutex<()> = ReentrantMutex::new(());

/// Returns whether the run is isolated: it sees no other run of the test, and its process ends or is restored after it.
pub fn isolated() -> bool {
    original_static(&ISOLATED).load(Ordering::Relaxed)
}

/// Marks the processes that this one will fork as serving isolated runs.
pub fn mark_isolated() {
    ISOLATED.store(true, Ordering::Relaxed);
}

/// Held by a run that may not share its process with another such run at the same time.
pub type Alone = ReentrantMutexGuard<'static, ()>;

/// Waits until no other run holds the lock. The same thread may take the lock again, because it could not wait for
/// itself.
pub fn alone() -> Alone {
    ALONE.lock()
}
