//! Threads that a worker creates before it forks, so that an isolated run needs no kernel threads for its own.
//!
//! A hosted thread uses only the stack and the thread-locals of its pthread, and both survive a fork. Only its end would
//! need the kernel thread, so [`ThreadEnd`] does that work. A spare whose thread has returned serves another one.

use std::cell::Cell;
use std::ffi::c_void;
use std::mem::MaybeUninit;
use std::ptr;
use std::sync::{Mutex, OnceLock, PoisonError};

use libc::{pthread_attr_t, pthread_t};

use super::Context;
use super::stacks::{self, Stack};
use super::{State, Thread, handover};
use tumult_interpose::{FloatEnvironment, RobustList, ThreadEnd, real};

/// Number of spares for each size of stacks. A run that needs more creates real threads. Each spare makes a fork slower.
const COUNT: usize = 32;
/// The same if each run needs a fork anyway.
const COUNT_FOR_EXECUTABLES: usize = 8;

/// A parked pthread without a hosted thread.
pub(super) struct Spare {
    context: Context,
    pub(super) stack: Stack,
    pub(super) handle: Cell<pthread_t>,
    /// The ID of its kernel thread, which is a thread of the worker.
    pub(super) tid: Cell<i32>,
    robust: Cell<RobustList>,
    /// The modes that the hosted thread inherits from its creator.
    floats: Cell<FloatEnvironment>,
    end: &'static ThreadEnd,
    /// The hosted thread, until its function returns.
    thread: Cell<*const Thread>,
}

// SAFETY: only the run that has taken a spare uses it, on one kernel thread.
unsafe impl Sync for Spare {}

static FREE: Mutex<Vec<&'static Spare>> = Mutex::new(vec![]);
/// The number of libraries when the spares were created. glibc does not initialise their thread-locals of later ones.
static LOADED: OnceLock<u64> = OnceLock::new();

/// Returns the number of objects that the dynamic linker has loaded so far.
fn loaded() -> u64 {
    real::executable_object().dlpi_adds
}

/// Creates spares for the sizes of stacks that were used so far. Only processes that are forked later may use them.
pub(crate) fn prepare() {
    let Some(end) = ThreadEnd::get().filter(|_| !handover::is_by_futex()) else { return };
    LOADED.get_or_init(loaded);
    let count = if tumult_interpose::has_only_executables() { COUNT_FOR_EXECUTABLES } else { COUNT };
    let sizes = stacks::sizes().into_iter().flat_map(|size| std::iter::repeat_n(size, count));
    let spares: Vec<_> = sizes.filter_map(|size| Spare::start(size, end)).collect();
    for spare in &spares {
        handover::wait_until_parked(&spare.context);
    }
    *FREE.lock().unwrap_or_else(PoisonError::into_inner) = spares;
}

impl Spare {
    fn start(size: usize, end: &'static ThreadEnd) -> Option<&'static Self> {
        let stack = Stack::of(size)?;
        let (context, handle, tid, robust, floats) = Default::default();
        let spare = &*Box::leak(Box::new(Self {
            context,
            stack,
            handle,
            tid,
            robust,
            floats,
            end,
            thread: Cell::new(ptr::null()),
        }));
        let mut attributes = MaybeUninit::uninit();
        // SAFETY: the attributes are initialised first, and the spare is never freed.
        let is_created = unsafe {
            libc::pthread_attr_init(attributes.as_mut_ptr());
            let argument = ptr::from_ref(spare).cast_mut().cast();
            stack.add_to(&mut attributes)
                && real::pthread_create(spare.handle.as_ptr(), attributes.as_ptr(), serve, argument) == 0
        };
        is_created.then_some(spare)
    }

    /// Takes a spare with the stack that the attributes ask for. It runs `thread` when that is first resumed.
    pub(super) fn take(attributes: *const pthread_attr_t, thread: &Thread) -> Option<&'static Self> {
        let mut free = FREE.lock().unwrap_or_else(PoisonError::into_inner);
        let (size, _) =
            stacks::requested(attributes).filter(|_| !free.is_empty() && LOADED.get() == Some(&loaded()))?;
        let at = free.iter().rposition(|spare| spare.stack.size() == size)?;
        let spare = free.remove(at);
        spare.stack.guard();
        spare.floats.set(FloatEnvironment::here());
        spare.thread.set(thread);
        thread.context.take_over(&spare.context);
        Some(spare)
    }

    /// Makes the spare of an ended thread available again, unless the thread has left its function by `pthread_exit`.
    pub(super) fn give_back(&'static self) {
        if self.has_returned() {
            FREE.lock().unwrap_or_else(PoisonError::into_inner).push(self);
        }
    }

    fn has_returned(&self) -> bool {
        self.thread.get().is_null()
    }

    /// Ends the thread, if it has called `pthread_exit`; glibc would next end the kernel thread, which is not its own.
    pub(super) fn intercept_exit(&self, me: &Thread) {
        if !self.has_returned() {
            // SAFETY: the stack of the thread is unwound.
            unsafe { self.end.destroy(self.robust.get()) };
            self.leave(me);
            unreachable!("this spare is not used again");
        }
    }

    /// Switches away from an ended thread. Returns when the spare has another one.
    fn leave(&self, me: &Thread) {
        me.state.set(State::Leaving);
        // SAFETY: the resuming context is suspended in `resume`, and the spare is never freed.
        unsafe { handover::give(&raw const self.context, me.carrier.get()) };
    }
}

/// The start function of a spare.
extern "C-unwind" fn serve(argument: *mut c_void) -> *mut c_void {
    // SAFETY: `start` has passed a spare, which is never freed.
    let spare = unsafe { &*argument.cast_const().cast::<Spare>() };
    spare.tid.set(real::tid());
    spare.robust.set(RobustList::here());
    // SAFETY: the context is a field of the spare, which is never freed.
    unsafe { handover::park(&raw const spare.context) };
    loop {
        // SAFETY: `take` has set the thread, which its incarnation keeps until it has ended.
        let me = unsafe { &*spare.thread.get() };
        spare.floats.get().restore();
        me.result.set(me.run());
        spare.thread.set(ptr::null());
        // SAFETY: the function of the thread has returned.
        unsafe { spare.end.renew(spare.robust.get()) };
        spare.leave(me);
    }
}
