//! Polls the futures of a run's tasks, and catches their panics.

use std::backtrace::Backtrace;
use std::mem::ManuallyDrop;
use std::pin::Pin;
use std::task::{Context, Poll, Waker};

use super::{BoxFuture, Run, panics};
use tumult_base::{ProcessId, prefetch};
use tumult_interpose as interpose;
use tumult_kernel::task::TaskId;
use tumult_kernel::world::Actor;

impl Run {
    /// Polls a task. Returns `None` if it panics; [`panics::take`] then returns the message. A task that has ended itself
    /// has no future, and counts as waiting.
    #[cfg_attr(not(debug_assertions), inline(always))]
    pub(crate) fn poll(&self, id: TaskId) -> Option<Poll<()>> {
        self.poll_with(id, self.wakers.make(id))
    }

    #[cfg_attr(not(debug_assertions), inline(always))]
    fn poll_with(&self, id: TaskId, waker: Waker) -> Option<Poll<()>> {
        // The waker owns nothing, and dropping it would be an indirect call.
        let waker = ManuallyDrop::new(waker);
        debug_assert!(self.futures.try_borrow_mut().is_ok());
        // SAFETY: the vector is borrowed only for single steps that neither run user code nor switch threads.
        let Some(Some(future)) = unsafe { &mut *self.futures.as_ptr() }.get_mut(id.index() as usize) else {
            return Some(Poll::Pending);
        };
        // SAFETY: the future is on the heap, so it stays where it is if the poll spawns a task and the vector grows.
        // Only the executor drops futures, and not during a poll: a process cannot call the executor, because that
        // needs exclusive access to the `Sim`.
        let future = unsafe { Pin::new_unchecked(&mut *std::ptr::from_mut(future.as_mut().get_unchecked_mut())) };
        unless_panic(|| future.poll(&mut Context::from_waker(&waker)))
    }

    /// Starts to load the futures of tasks into the cache, so that the processor waits for many of them at once.
    #[inline(never)]
    pub(crate) fn prefetch_futures(&self, tasks: &[TaskId]) {
        let futures = self.futures.borrow();
        let slots = tasks.iter().filter_map(|id| futures.get(id.index() as usize));
        slots.clone().for_each(prefetch);
        slots.flatten().for_each(|future| prefetch(&**future));
    }

    /// Notes the stack of the caller, who starts to wait, unless an earlier wait has done that.
    #[inline(never)]
    pub(super) fn note_stack(&self) {
        self.wait_stack.borrow_mut().get_or_insert_with(|| interpose::outside(Backtrace::force_capture));
    }

    /// Returns the stack of a task that waits. The task is polled once more, without effects: a future may be polled at
    /// any time, and waits again. Used only after the run has failed.
    pub(crate) fn stack_of(&self, id: TaskId, process: ProcessId) -> Option<Backtrace> {
        let _inert = self.inert();
        let actor = Some(Actor { process, task: Some(id) });
        let before = self.world.borrow_mut().act(actor);
        if self.poll_with(id, self.wakers.noting(id)).is_none() {
            panics::take();
        }
        self.world.borrow_mut().act(before);
        self.wait_stack.take()
    }

    /// Stores the future of a task in its slot.
    pub(crate) fn keep(&self, id: TaskId, future: BoxFuture) {
        let _unpreempted = self.unpreempted();
        let mut futures = self.futures.borrow_mut();
        let at = id.index() as usize;
        if futures.len() <= at {
            futures.resize_with(at + 1, || None);
        }
        futures[at] = Some(future);
    }
}

/// Catches a panic of user code and returns its message.
#[inline]
pub(crate) fn catch<R>(f: impl FnOnce() -> R) -> Result<R, panics::Caught> {
    unless_panic(f).ok_or_else(panics::take)
}

/// Catches a panic of user code, whose message [`panics::take`] then returns.
#[cfg_attr(not(debug_assertions), inline(always))]
fn unless_panic<R>(f: impl FnOnce() -> R) -> Option<R> {
    let result = std::panic::catch_unwind(std::panic::AssertUnwindSafe(f)).ok();
    // A rejected libc call cannot unwind from where it was made, so its panic is raised here.
    let held = interpose::take_panic();
    result.filter(|_| held.is_none())
}
