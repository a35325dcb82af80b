//! Polls the futures of a run's tasks, and catches their panics.

use std::backtrace::Backtrace;
use std::pin::Pin;
use std::task::{Context, Poll};

use super::{BoxFuture, Run, panics};
use crate::base::ProcessId;
use crate::host;
use crate::kernel::task::TaskId;
use crate::kernel::world::Actor;

impl Run {
    /// Polls a task. Returns `None` if it panics; [`panics::take`] then returns the message. A task that has ended itself
    /// has no future, and counts as waiting.
    #[inline(always)]
    pub(crate) fn poll(&self, id: TaskId) -> Option<Poll<()>> {
        let future: *mut (dyn Future<Output = ()> + 'static) = match &mut self.futures.borrow_mut()[id.index() as usize]
        {
            // SAFETY: the future is not moved.
            Some(future) => unsafe { future.as_mut().get_unchecked_mut() },
            None => return Some(Poll::Pending),
        };
        // SAFETY: the future is on the heap, so it stays where it is if the poll spawns a task and the vector grows.
        // Only the executor drops futures, and not during a poll: a process cannot call the executor, because that
        // needs exclusive access to the `Sim`.
        let future = unsafe { Pin::new_unchecked(&mut *future) };
        // The waker owns nothing, and dropping it would be an indirect call.
        let waker = std::mem::ManuallyDrop::new(self.waker(id));
        unless_panic(|| future.poll(&mut Context::from_waker(&waker)))
    }

    /// Starts to load the futures of tasks into the cache, so that the processor waits for many of them at once.
    #[cold]
    pub(crate) fn load_ahead(&self, tasks: &[TaskId]) {
        let mut futures = self.futures.borrow_mut();
        for id in tasks {
            if let Some(future) = &mut futures[id.index() as usize] {
                // SAFETY: the future is not moved.
                prefetch(std::ptr::from_mut(unsafe { future.as_mut().get_unchecked_mut() }).cast());
            }
        }
    }

    /// Notes the stack of the caller, who starts to wait, if a report needs it.
    #[inline]
    pub(super) fn note_await(&self) {
        if self.looks.get() {
            self.note_stack();
        }
    }

    #[cold]
    #[inline(never)]
    fn note_stack(&self) {
        self.looks.set(false);
        *self.seen.borrow_mut() = Some(host::outside(Backtrace::force_capture));
    }

    /// Returns the stack of a task that waits. The task is polled once more, without effects: a future may be polled at
    /// any time, and waits again. Used only after the run has failed.
    pub(crate) fn stack_of(&self, id: TaskId, process: ProcessId) -> Option<Backtrace> {
        let _inert = self.inert();
        let actor = Some(Actor { process, task: Some(id) });
        let before = self.world.borrow_mut().act(actor);
        self.looks.set(true);
        if self.poll(id).is_none() {
            panics::take();
        }
        self.looks.set(false);
        self.world.borrow_mut().act(before);
        self.seen.take()
    }

    /// Stores the future of a task in its slot.
    pub(crate) fn keep(&self, id: TaskId, future: BoxFuture) {
        let mut futures = self.futures.borrow_mut();
        let at = id.index() as usize;
        if futures.len() <= at {
            futures.resize_with(at + 1, || None);
        }
        futures[at] = Some(future);
    }
}

/// Starts to load three cache lines, which contain the state of most futures. Does nothing on other processors.
#[cfg_attr(not(target_arch = "x86_64"), expect(unused_variables, reason = "there is no stable function for it"))]
fn prefetch(at: *const i8) {
    #[cfg(target_arch = "x86_64")]
    for line in 0..3 {
        use std::arch::x86_64::{_MM_HINT_T0, _mm_prefetch};
        // SAFETY: a prefetch accesses no memory, so any address is valid.
        unsafe { _mm_prefetch::<_MM_HINT_T0>(at.wrapping_add(64 * line)) };
    }
}

/// Catches a panic of user code and returns its message.
#[inline]
pub(crate) fn catch<R>(f: impl FnOnce() -> R) -> Result<R, panics::Caught> {
    unless_panic(f).ok_or_else(panics::take)
}

/// Catches a panic of user code, whose message [`panics::take`] then returns.
#[inline(always)]
fn unless_panic<R>(f: impl FnOnce() -> R) -> Option<R> {
    let result = std::panic::catch_unwind(std::panic::AssertUnwindSafe(f)).ok();
    // A rejected libc call cannot unwind from where it was made, so its panic is raised here.
    let held = host::take_panic();
    result.filter(|_| held.is_none())
}
