//! The threads of runs. Each run gets a new one, named after its seed, so that no run sees the thread-locals of
//! another.

use std::panic::resume_unwind;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Condvar, Mutex, OnceLock, PoisonError};
use std::thread;
use std::time::Duration;

#[cfg(answers_libc)]
use super::endless::WatchedRun;
use tumult_base::Seed;
use tumult_interpose::ReusableThread;

/// Calls `step` on a new thread for the seed `first`, and again for each seed that it returns. With a reusable thread,
/// these threads share its kernel thread.
pub(super) fn in_series(
    reusable: Option<&ReusableThread>,
    first: Seed,
    step: &mut (dyn FnMut() -> Option<Seed> + Send),
) {
    let name = |seed: Seed| format!("seed {seed}");
    let (watched, mut seed) = (WatchedRun::default(), first);
    let mut step = || {
        watched.record_start(seed);
        seed = step()?;
        Some(name(seed))
    };
    let watch = |has_ended: &dyn Fn(Duration) -> bool| watched.until_end(has_ended);
    if let Some(reusable) = reusable {
        return reusable.run(name(first), &mut step, &watch);
    }
    let mut next = Some(name(first));
    while let Some(name) = next {
        let end = End::default();
        let run = || {
            let _running = Running(&end);
            step()
        };
        next = thread::scope(|scope| match thread::Builder::new().name(name.clone()).spawn_scoped(scope, run) {
            // A run catches the panics of its test, so a panic that arrives here is a defect of this library.
            Ok(handle) => {
                watch(&|time| end.wait(time));
                handle.join().unwrap_or_else(|payload| resume_unwind(payload))
            }
            Err(error) => panic!("failed to start a thread for {name}: {error}; lower TUMULT_JOBS"),
        });
    }
}

/// Calls `work` on `jobs` threads at once, and waits for them. A single job runs on the calling thread.
pub(super) fn in_parallel(jobs: usize, work: &(dyn Fn() + Sync)) {
    if jobs <= 1 {
        return work();
    }
    thread::scope(|scope| {
        let threads: Vec<_> = (0..jobs).map(|_| scope.spawn(work)).collect();
        for thread in threads {
            thread.join().unwrap_or_else(|payload| resume_unwind(payload));
        }
    });
}

/// Calls both functions, at the same time if there are several `jobs`.
pub(super) fn join<A: Send, B>(jobs: usize, one: impl FnOnce() -> A + Send, other: impl FnOnce() -> B) -> (A, B) {
    if jobs <= 1 {
        return (one(), other());
    }
    thread::scope(|scope| {
        let (thread, second) = (scope.spawn(one), other());
        (thread.join().unwrap_or_else(|payload| resume_unwind(payload)), second)
    })
}

/// Returns the result of `work` for each item, which at most `jobs` threads share.
pub(super) fn map_in_parallel<T: Sync, R: Send + Sync>(
    jobs: usize,
    items: &[T],
    work: impl Fn(&T) -> R + Sync,
) -> Vec<R> {
    let (next, results) = (AtomicUsize::new(0), items.iter().map(|_| OnceLock::new()).collect::<Vec<_>>());
    in_parallel(jobs.min(items.len()), &|| {
        let claims = std::iter::repeat_with(|| next.fetch_add(1, Ordering::Relaxed));
        for index in claims.take_while(|index| *index < items.len()) {
            results[index].get_or_init(|| work(&items[index]));
        }
    });
    results.into_iter().filter_map(OnceLock::into_inner).collect()
}

/// The end of a run, for which another thread waits.
#[derive(Default)]
struct End {
    is_reached: Mutex<bool>,
    changed: Condvar,
}

impl End {
    /// Waits for at most `time`, and returns whether the run has ended.
    fn wait(&self, time: Duration) -> bool {
        let is_reached = self.is_reached.lock().unwrap_or_else(PoisonError::into_inner);
        let waited = self.changed.wait_timeout_while(is_reached, time, |is_reached| !*is_reached);
        *waited.unwrap_or_else(PoisonError::into_inner).0
    }
}

/// Marks the end of a run when it is dropped, also during a panic.
struct Running<'a>(&'a End);

impl Drop for Running<'_> {
    fn drop(&mut self) {
        *self.0.is_reached.lock().unwrap_or_else(PoisonError::into_inner) = true;
        self.0.changed.notify_one();
    }
}

/// Does nothing, as no thread can be interrupted.
#[cfg(not(answers_libc))]
#[derive(Default)]
struct WatchedRun {}

#[cfg(not(answers_libc))]
#[expect(clippy::unused_self, reason = "a stand-in")]
impl WatchedRun {
    fn record_start(&self, _: Seed) {}
    fn until_end(&self, _: &dyn Fn(Duration) -> bool) {}
}
