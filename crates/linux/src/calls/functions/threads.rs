//! Threads: their start and end, their names and their attributes.

use std::ffi::{c_int, c_void};
use std::ptr;
use std::rc::Rc;
use std::sync::atomic::{AtomicBool, Ordering};

use libc::{clockid_t, pthread_attr_t, pthread_t, sched_param};
use tumult_interpose::{Real, StartRoutine, in_original, real};
use tumult_kernel::trace::Hint;
use tumult_runtime::runtime;

use super::machine::write_whole_affinity;
use crate::calls::entry::counted;
use crate::calls::process::NAME_LEN_MAX;
use crate::calls::{processors, refuse, scheduling, stdio, usage};
use crate::errno::Errno;
use crate::memory::{Ptr, zeroed};
use crate::thread::{Entry, GUARD, Thread, me, simulated};
use crate::{termination, wait};

// These functions access only one field of the attributes.
unsafe extern "C" {
    safe fn pthread_attr_getdetachstate(attributes: &pthread_attr_t, into: &mut c_int) -> c_int;
    safe fn pthread_attr_setdetachstate(attributes: &mut pthread_attr_t, state: c_int) -> c_int;
    safe fn pthread_attr_setguardsize(attributes: &mut pthread_attr_t, size: usize) -> c_int;
}

/// Answers `pthread_create`, which `tumult_interpose` exports.
///
/// # Safety
/// The contract of libc's function applies.
pub(in crate::calls) unsafe fn pthread_create(
    into: *mut pthread_t,
    attributes: *const pthread_attr_t,
    start: StartRoutine,
    argument: *mut c_void,
) -> c_int {
    let me = me().expect("only simulated threads have these hooks");
    me.record_call(c"pthread_create");
    if me.process.statics().is_some_and(|statics| statics.image.is_of_original(start as usize)) {
        runtime::with(|w| w.core.trace.hint(w.core.now, me.process.id, Hint::StaticsOfTest));
    }
    let create = || spawn(me, Ptr::from_raw(into), Ptr::from_raw(attributes), Box::new(move || start(argument)));
    counted(me, create).map_or_else(|error| error.0, |()| 0)
}

/// Creates a thread of the process, which is a task of the run. The detached state is stored here; the real pthread is
/// always joined.
pub(super) fn spawn(
    me: &Thread,
    into: Ptr<pthread_t>,
    attributes: Ptr<pthread_attr_t>,
    entry: Entry,
) -> Result<(), Errno> {
    into.non_null()?;
    // Attributes contain no pointers to themselves, so a copy is valid.
    let mut attributes = attributes.read_optional(me)?;
    let mut state = libc::PTHREAD_CREATE_JOINABLE;
    if let Some(attributes) = &mut attributes {
        pthread_attr_getdetachstate(attributes, &mut state);
        pthread_attr_setdetachstate(attributes, libc::PTHREAD_CREATE_JOINABLE);
    }
    let attributes = attributes.as_ref().map_or(ptr::null(), ptr::from_ref);
    let thread = Thread::spawn(&me.process, entry, attributes).map_err(Errno)?;
    thread.detached.set(state == libc::PTHREAD_CREATE_DETACHED);
    into.write(me, thread.handle())?;
    wait::interleave(me);
    Ok(())
}

fn find(me: &Thread, thread: pthread_t) -> Result<Rc<Thread>, Errno> {
    me.process.thread(thread).ok_or(Errno(libc::ESRCH))
}

pub(super) fn pthread_join(me: &Thread, thread: pthread_t, into: Ptr<usize>) -> Result<(), Errno> {
    into.write_optional(me, join(me, thread)?)
}

/// Waits until a thread has ended, and returns its result.
pub(super) fn join(me: &Thread, thread: pthread_t) -> Result<usize, Errno> {
    let other = find(me, thread)?;
    if other.number == me.number {
        return Err(Errno(libc::EDEADLK));
    }
    if other.detached.replace(true) {
        return Err(Errno(libc::EINVAL));
    }
    let result = wait::until(me, "the end of a thread (pthread_join)", None, |me| other.join_or_register(me.waiter()));
    me.process.forget(other.number);
    Ok(result.map_or(0, |result| result as usize))
}

pub(super) fn pthread_detach(me: &Thread, thread: pthread_t) -> Result<(), Errno> {
    let other = find(me, thread)?;
    if other.detached.replace(true) {
        return Err(Errno(libc::EINVAL));
    }
    if other.is_gone() {
        me.process.forget(other.number);
    }
    Ok(())
}

/// Fails the run: threads cannot be cancelled.
pub(super) fn pthread_cancel(me: &Thread) -> Result<(), Errno> {
    refuse(me, "`pthread_cancel`")
}

/// Names a thread, for reports and `pthread_getname_np`.
pub(super) fn pthread_setname_np(me: &Thread, thread: pthread_t, name: Ptr<u8>) -> Result<(), Errno> {
    let name = String::from_utf8_lossy(&name.string(me)?).into_owned();
    if name.len() > NAME_LEN_MAX {
        return Err(Errno(libc::ERANGE));
    }
    find(me, thread)?.name.replace(name);
    Ok(())
}

/// Returns the name of a thread, or that of the process if the thread has none.
pub(super) fn pthread_getname_np(me: &Thread, thread: pthread_t, into: Ptr<u8>, len: usize) -> Result<(), Errno> {
    let name = find(me, thread)?.display_name();
    if len <= name.len() { Err(Errno(libc::ERANGE)) } else { into.write_string(me, name.as_bytes()) }
}

/// Behaves like libc's function, and adds the size of the guard area, which libc does not know for stacks that the
/// simulation allocated.
pub(super) fn pthread_getattr_np(me: &Thread, thread: pthread_t, into: Ptr<pthread_attr_t>) -> Result<(), Errno> {
    into.non_null()?;
    let mut attributes = zeroed();
    // SAFETY: the program has passed the handle of a thread, which is also its real one. The result is a local variable.
    Errno::check(unsafe { libc::pthread_getattr_np(thread, &raw mut attributes) })?;
    if me.process.thread(thread).is_some_and(|thread| thread.has_own_guard()) {
        pthread_attr_setguardsize(&mut attributes, GUARD);
    }
    into.write(me, attributes)
}

pub(super) fn pthread_getaffinity_np(me: &Thread, thread: pthread_t, size: usize, into: Ptr<u8>) -> Result<(), Errno> {
    write_whole_affinity(me, find(me, thread)?.number, size, into)
}

pub(super) fn pthread_setaffinity_np(me: &Thread, thread: pthread_t, size: usize, from: Ptr<u8>) -> Result<(), Errno> {
    processors::set_affinity(me, find(me, thread)?.number, size, from)
}

/// Returns `SCHED_OTHER` and priority 0: no thread has a real-time policy.
pub(super) fn pthread_getschedparam(
    me: &Thread,
    thread: pthread_t,
    policy: Ptr<c_int>,
    into: Ptr<sched_param>,
) -> Result<(), Errno> {
    find(me, thread)?;
    policy.write(me, libc::SCHED_OTHER)?;
    into.write(me, zeroed())
}

pub(super) fn pthread_setschedparam(me: &Thread, thread: pthread_t, policy: c_int) -> Result<(), Errno> {
    find(me, thread)?;
    scheduling::check_policy(policy)
}

/// Returns the clock of a thread's CPU time.
pub(super) fn pthread_getcpuclockid(me: &Thread, thread: pthread_t, into: Ptr<clockid_t>) -> Result<(), Errno> {
    into.write(me, usage::MAIN_THREAD_CLOCK - find(me, thread)?.number.cast_signed())
}

/// Ends the calling thread with a result. As in glibc, its stack is unwound. If the main thread calls it, the process
/// continues until all other threads have ended, and then exits with status 0.
///
/// It has no row in the table, because simulated threads need the real function too.
///
/// # Safety
/// The frames of the calling thread can be unwound.
#[unsafe(no_mangle)]
pub(super) unsafe extern "C-unwind" fn pthread_exit(result: *mut c_void) -> ! {
    type Exit = unsafe extern "C-unwind" fn(*mut c_void) -> !;
    // SAFETY: POSIX declares the function with this type.
    static REAL: Real<Exit> = unsafe { Real::new(c"pthread_exit") };
    in_original!(pthread_exit(result): Exit);
    if let Some(me) = simulated() {
        if me.number == 0 {
            let _: Result<(), _> = counted(me, || exit_after_other_threads(me));
        }
        me.set_result(result);
        tumult_interpose::outside(prepare_unwinder);
    }
    match REAL.get() {
        // SAFETY: the caller allows the unwinding, and this frame has no destructor.
        Some(real) => unsafe { real(result) },
        None => std::process::abort(),
    }
}

fn exit_after_other_threads(me: &Thread) -> ! {
    let others_are_gone = |me: &Thread| {
        let threads = me.process.threads.borrow().clone();
        let mut others = threads.iter().filter(|t| t.number != me.number);
        // Registers a waiter with the first thread that is still running.
        others.all(|t| t.join_or_register(me.waiter()).is_some()).then_some(())
    };
    wait::until(me, "the end of all threads (pthread_exit)", None, others_are_gone);
    stdio::flush(me);
    termination::exit(me, "pthread_exit", 0)
}

/// Ends a real thread by `pthread_exit`, once. The first such unwinding in a program makes libc calls of its own. On a
/// simulated thread they would let other threads run, but in the first run only, so that a seed had two traces.
fn prepare_unwinder() {
    static PREPARED: AtomicBool = AtomicBool::new(false);
    extern "C-unwind" fn ends(_: *mut c_void) -> *mut c_void {
        // SAFETY: no frame above has a destructor.
        unsafe { pthread_exit(ptr::null_mut()) }
    }
    if PREPARED.swap(true, Ordering::Relaxed) {
        return;
    }
    let mut thread = 0;
    // SAFETY: the handle is a local variable, the other pointers are optional, and the thread is joined once.
    unsafe {
        if real::pthread_create(&raw mut thread, ptr::null(), ends, ptr::null_mut()) == 0 {
            real::pthread_join(thread, ptr::null_mut());
        }
    }
}
