//! [`spawn`], [`Builder`] and [`yield_now`].

use std::future::Future;
use std::pin::Pin;
use std::task::{Context, Poll};

use super::join::{JoinError, JoinHandle, Shared, SharedCell, complete};
use crate::base::{ProcessId, Site};
use crate::context::{BoxFuture, Run, catch, current, panic_message};
use crate::kernel::task::TaskId;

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
        let guard = Completes { shared: SharedCell::clone(&shared) };
        let task = async move {
            let output = future.await;
            complete(&guard.shared, Ok(output));
        };
        let id = spawn_in(run, process, self.name, site, Box::pin(task));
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
    (!run.is_inert() && world.acts()).then_some((run, actor.process))
}

/// Runs `future` as a task of `process`.
pub(crate) fn spawn_in(run: &Run, process: ProcessId, name: &'static str, site: Site, future: BoxFuture) -> TaskId {
    let id = run.world.borrow_mut().spawn(process, name, site);
    run.keep(id, future);
    id
}

/// Completes the handle when the task's future is dropped for any reason, so that no handle waits forever.
struct Completes<T> {
    shared: SharedCell<T>,
}

impl<T> Drop for Completes<T> {
    fn drop(&mut self) {
        if self.shared.borrow().result.is_none() {
            // When a task panics, unwinding drops the locals of its future, including this value.
            let panicked = std::thread::panicking().then(panic_message);
            let result = panicked.map_or(JoinError::Aborted, JoinError::Panicked);
            // A waker of the user may panic; the panic must not reach the executor.
            let _ = catch(|| complete(&self.shared, Err(result)));
        }
    }
}

/// Lets other tasks run. The current task is ready again at once; the schedule decides when it continues.
pub const fn yield_now() -> YieldNow {
    YieldNow { yielded: false }
}

/// The future of [`yield_now`].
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
