//! [`spawn`], [`Builder`] and [`yield_now`].

use std::future::Future;
use std::pin::Pin;
use std::task::{Context, Poll};

use super::join::{JoinError, JoinHandle, Shared, SharedCell, complete};
use crate::runtime::{BoxFuture, Run, catch, current, panic_message};
use tumult_base::{ProcessId, Site};
use tumult_kernel::task::TaskId;

/// Runs `future` concurrently as a task of the current process. The task ends with its process.
///
/// # Panics
/// Panics outside a process.
#[track_caller]
pub fn spawn<F: Future + 'static>(future: F) -> JoinHandle<F::Output> {
    Builder::new().spawn(future)
}

/// Spawns tasks that have a name.
#[derive(Clone, Copy, Debug)]
pub struct Builder {
    name: &'static str,
}

impl Default for Builder {
    fn default() -> Self {
        Self::new()
    }
}

impl Builder {
    /// Creates a builder for a task without a name.
    pub const fn new() -> Self {
        Self { name: "task" }
    }

    /// Sets the name that reports show.
    pub const fn name(self, name: &'static str) -> Self {
        Self { name }
    }

    /// Runs `future` as a task of the current process.
    ///
    /// # Panics
    /// Panics outside a process.
    #[track_caller]
    pub fn spawn<F: Future + 'static>(self, future: F) -> JoinHandle<F::Output> {
        let site = Site::caller();
        let shared = Shared::cell();
        let Some((run, process)) = parent() else {
            return JoinHandle { id: None, shared };
        };
        let task = Task { future: Some(future), shared: SharedCell::clone(&shared) };
        let id = spawn_in(run, process, self.name, Some(site), Box::pin(task));
        JoinHandle { id: Some(id), shared }
    }
}

/// Returns the run and the process of the caller. `None` in a destructor of a process that has ended, which starts no
/// tasks.
#[track_caller]
fn parent() -> Option<(&'static Run, ProcessId)> {
    let run = current();
    let world = run.world.borrow();
    let Some(actor) = world.actor() else {
        panic!("failed to spawn a task outside any process: spawn it in a process function");
    };
    (!run.is_inert() && world.current_process_is_alive()).then_some((run, actor.process))
}

/// Runs `future` as a task of `process`.
pub fn spawn_in(run: &Run, process: ProcessId, name: &'static str, site: Option<Site>, future: BoxFuture) -> TaskId {
    let id = run.world.borrow_mut().spawn(process, name, site);
    run.keep(id, future);
    id
}

/// A spawned future, which passes its output to its handle. An `async` block would need twice the memory, because it
/// stores the future as a variable and again as the operand of `await`.
struct Task<F: Future> {
    /// `None` when the task has ended.
    future: Option<F>,
    shared: SharedCell<F::Output>,
}

impl<F: Future> Task<F> {
    /// Returns the parts of a task. If they are dropped, the task ends.
    fn parts(self: Pin<&mut Self>) -> Ending<'_, F> {
        // SAFETY: `future` is pinned with the task: no function moves it, including the destructor.
        let Self { future, shared } = unsafe { self.get_unchecked_mut() };
        // SAFETY: `future` is a field of the pinned task, and stays in place until it is dropped.
        Ending { future: unsafe { Pin::new_unchecked(future) }, shared }
    }
}

impl<F: Future> Future for Task<F> {
    type Output = ();

    fn poll(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<()> {
        let mut task = self.parts();
        let Some(Poll::Ready(output)) = task.future.as_mut().as_pin_mut().map(|future| future.poll(cx)) else {
            std::mem::forget(task);
            return Poll::Pending;
        };
        task.future.set(None);
        complete(task.shared, Ok(output));
        std::mem::forget(task);
        Poll::Ready(())
    }
}

impl<F: Future> Drop for Task<F> {
    fn drop(&mut self) {
        if self.future.is_some() {
            // SAFETY: a value that is being dropped is not moved any more.
            drop(unsafe { Pin::new_unchecked(self) }.parts());
        }
    }
}

/// Ends a task that panics or is dropped, so that no handle waits forever.
struct Ending<'a, F: Future> {
    future: Pin<&'a mut Option<F>>,
    shared: &'a SharedCell<F::Output>,
}

impl<F: Future> Drop for Ending<'_, F> {
    fn drop(&mut self) {
        // The handle is also completed if a destructor of the future panics.
        let _completes = Completes(self.shared);
        self.future.set(None);
    }
}

/// Passes an error to the handle when it is dropped, unless the handle has a result.
struct Completes<'a, T>(&'a SharedCell<T>);

impl<T> Drop for Completes<'_, T> {
    fn drop(&mut self) {
        let panicked = std::thread::panicking().then(panic_message);
        let error = panicked.map_or(JoinError::Aborted, JoinError::Panicked);
        // A waker of the user may panic; the panic must not reach the executor.
        let _ = catch(|| complete(self.0, Err(error)));
    }
}

/// Lets other tasks run. The current task is ready again at once; the schedule decides when it continues.
pub const fn yield_now() -> YieldNow {
    YieldNow { yielded: false }
}

/// The future returned by [`yield_now`].
#[derive(Debug)]
#[must_use = "a yield does nothing until it is awaited"]
pub struct YieldNow {
    yielded: bool,
}

impl Future for YieldNow {
    type Output = ();
    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<()> {
        if std::mem::replace(&mut self.yielded, true) {
            return Poll::Ready(());
        }
        cx.waker().wake_by_ref();
        Poll::Pending
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn task_stores_its_future_once() {
        assert!(size_of::<Task<std::future::Ready<[u8; 1000]>>>() < 1100);
    }
}
