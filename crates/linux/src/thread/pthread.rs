//! The pthread of a hosted thread: its creation, its start function and its end.

use std::ffi::c_void;
use std::rc::Rc;

use super::spares::Spare;
use super::stacks::Stack;
use super::{ME, State, Thread, handover, me};
use crate::arch::traps;
use crate::{ordinary, races, signals};
use tumult_interpose::{self as interpose, RobustList, ThreadEnd, fork::snapshot, hosting, real};
use tumult_runtime::runtime::{self, take_panic};

/// The origin of a pthread and its stack.
#[derive(Clone, Copy)]
pub(super) enum Origin {
    /// The pthread is new. The program or libc provides the stack.
    Libc,
    /// The pthread is new, and has this stack.
    Stack(Stack),
    Spare(&'static Spare),
}

impl Thread {
    /// Takes a spare pthread, or creates one that parks immediately.
    pub(super) fn begin(self: &Rc<Self>, attributes: *const libc::pthread_attr_t) -> Result<(), i32> {
        if let Some(spare) = Spare::take(attributes, self) {
            self.real.set(spare.handle.get());
            self.real_tid.set(spare.tid.get());
            self.origin.set(Origin::Spare(spare));
            self.alternate_stack.set(Some(spare.stack.for_handlers()));
            return Ok(());
        }
        let mut real = 0;
        let argument = Rc::as_ptr(self).cast_mut().cast();
        let taken = Stack::take(attributes);
        let attributes = taken.as_ref().map_or(attributes, |(_, with_stack)| with_stack.as_ptr());
        // SAFETY: the attributes are the caller's or null. The incarnation and the task keep the thread until it has
        // ended.
        let error = unsafe { real::pthread_create(&raw mut real, attributes, trampoline, argument) };
        self.real.set(real);
        let stack = taken.map(|(stack, _)| stack);
        if error != 0 {
            stack.into_iter().for_each(Stack::give_back);
            return Err(error);
        }
        self.origin.set(stack.map_or(Origin::Libc, Origin::Stack));
        self.alternate_stack.set(stack.map(Stack::for_handlers));
        Ok(())
    }

    /// Returns whether its stack has a guard page that libc does not know.
    pub(crate) fn has_own_guard(&self) -> bool {
        !matches!(self.origin.get(), Origin::Libc)
    }

    /// Returns whether its kernel thread was left behind when the process was copied for a snapshot.
    fn has_lost_kernel_thread(&self) -> bool {
        self.generation != snapshot::generation()
    }

    /// Waits until its kernel thread has left the stack.
    pub(crate) fn wait_until_parked(&self) {
        handover::wait_until_parked(&self.context);
    }

    /// Runs the function of the thread on its pthread, when it is first resumed.
    pub(super) fn run(&self) -> *mut c_void {
        if let Some(statics) = self.process.statics() {
            statics.adopt_thread();
        }
        self.state.set(State::Running);
        ME.set(self);
        // SAFETY: the destructor that is registered first is called last.
        unsafe { real::at_thread_exit(last_destructor, std::ptr::from_ref(self).cast_mut().cast()) };
        self.process.enter();
        interpose::outside(|| runtime::current().listen_here(self.process.statics().is_some()));
        if self.number > 0 {
            interpose::outside(|| ordinary::may_be_late(self));
        }
        let entry = self.entry.take().expect("a thread begins once");
        races::call_function(self, entry)
    }

    /// Keeps the argument of `pthread_exit`.
    pub(crate) fn set_result(&self, result: *mut c_void) {
        self.result.set(result);
    }

    /// Gives up a thread that will never run again. Its stack and its thread-locals stay, because statics may refer to
    /// them.
    pub(super) fn abandon(&self) {
        if self.is_gone() || matches!(self.origin.get(), Origin::Spare(_)) {
            return;
        }
        handover::abandon(&self.context);
        if let Origin::Stack(stack) = self.origin.replace(Origin::Libc) {
            stack.leave(&self.context);
        }
    }

    /// Ends a thread that has finished, on its own kernel thread if it has one.
    pub(super) fn finish(&self) {
        match self.origin.get() {
            Origin::Spare(_) => {}
            // glibc still lists the pthread, so its stack cannot serve another.
            _ if self.has_lost_kernel_thread() => self.abandon(),
            _ => {
                handover::return_to_own_thread(&self.context);
                // SAFETY: the pthread was created joinable, and only this function joins it.
                unsafe { real::pthread_join(self.real.get(), self.result.as_ptr()) };
            }
        }
        self.state.set(State::Gone);
        let joiners = std::mem::take(&mut *self.joiners.borrow_mut());
        runtime::with(|w| joiners.into_iter().for_each(|waiter| w.core.wake(waiter)));
        self.process.on_thread_end(self.number);
    }
}

impl Drop for Thread {
    /// Frees the stack. A pthread is identified by the address of its stack, so the stack is reused only when nothing
    /// can refer to this thread any more.
    fn drop(&mut self) {
        match self.origin.get() {
            Origin::Stack(stack) if self.is_gone() => stack.give_back(),
            Origin::Spare(spare) if self.is_gone() => spare.give_back(),
            _ => {}
        }
    }
}

/// The start function of a new pthread.
extern "C-unwind" fn trampoline(argument: *mut c_void) -> *mut c_void {
    let thread: *const Thread = argument.cast();
    // SAFETY: `begin` passed the pointer, and the incarnation keeps the thread. Until it is resumed, this code uses
    // only the context and its own stack, as other threads run at the same time.
    unsafe {
        (*thread).real_tid.set(real::tid());
        (*thread).robust.set(RobustList::here());
        handover::park(&raw const (*thread).context);
    }
    if handover::is_by_futex() {
        traps::join();
    }
    // SAFETY: the incarnation still keeps the thread, and no other one of the run is running now.
    let me = unsafe { &*thread };
    me.set_result(me.run());
    me.result.get()
}

/// The last destructor of the thread. Afterwards the thread continues on its own kernel thread, if it has one.
unsafe extern "C" fn last_destructor(argument: *mut c_void) {
    hosting::leave();
    // SAFETY: the argument that `run` registered.
    let me = unsafe { &*argument.cast_const().cast::<Thread>() };
    if let Origin::Spare(spare) = me.origin.get() {
        return spare.intercept_exit(me);
    }
    if me.has_lost_kernel_thread()
        && let Some(end) = ThreadEnd::get()
    {
        // SAFETY: the stack of the thread is unwound, and the list is its own.
        unsafe { end.destroy(me.robust.get()) };
    }
    me.state.set(State::Leaving);
    // `finish` resumes it, on the kernel thread that waits in `park`.
    // SAFETY: the context that has resumed this thread is suspended in `resume`, and both exist meanwhile.
    unsafe { handover::give(&raw const me.context, me.carrier.get()) };
    traps::leave();
}

/// Runs the process function on the main thread and keeps its panic. It never returns: the process ends with this
/// thread, and the contents of the stack stay.
pub(super) fn run_main(body: impl FnOnce()) -> *mut c_void {
    let me = me().expect("this is a hosted thread");
    interpose::outside(|| signals::watch(me));
    if let Some(statics) = me.process.statics() {
        statics.begin();
    }
    if let Err(payload) = std::panic::catch_unwind(std::panic::AssertUnwindSafe(body)) {
        let caught = interpose::outside(take_panic);
        me.panic.replace(Some((payload, caught)));
    }
    crate::calls::stdio::flush(me);
    hosting::leave();
    me.process.flush_streams();
    me.state.set(State::Returned);
    // SAFETY: the context that has resumed this thread is suspended in `resume`, and both exist meanwhile.
    unsafe { handover::give(&raw const me.context, me.carrier.get()) };
    unreachable!("a thread that has returned is not resumed")
}
