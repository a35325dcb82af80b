//! Threads: `pthread_create`, `pthread_join`, `pthread_exit`, `sched_yield`, names and attributes.

use std::ffi::{CStr, c_char, c_int, c_void};
use std::mem::MaybeUninit;
use std::ptr;
use std::sync::atomic::{AtomicBool, Ordering};

use libc::{pthread_attr_t, pthread_t, size_t};

use super::{identity, libc_calls};
use crate::ends;
use crate::errno::Errno;
use crate::thread::{GUARD, Thread, simulated};
use crate::wait;
use tumult_base::Site;
use tumult_interpose::{Real, Start, in_original, real};

/// Maximum length of a thread's name in bytes.
const NAME_MAX: usize = 15;

/// Answers `pthread_create`: creates a thread of the process, which is a task of the run. The detached state is stored
/// here; the real pthread is always joined.
///
/// # Safety
/// The contract of libc's function applies.
pub(super) unsafe fn create(
    into: *mut pthread_t,
    attributes: *const pthread_attr_t,
    start: Start,
    argument: *mut c_void,
) -> c_int {
    super::answer(|me| {
        me.calls(c"pthread_create");
        let detached = is_detached(attributes);
        let copy = joinable(attributes);
        let entry = Box::new(move || start(argument));
        let copy = copy.as_ref().map_or(std::ptr::null(), MaybeUninit::as_ptr);
        match Thread::spawn(&me.life, entry, copy, Site::caller()) {
            Ok(thread) => {
                thread.detached.set(detached);
                // SAFETY: libc's contract: it can be written to.
                unsafe { into.write(thread.handle()) };
                wait::interleave(me);
                Ok(0)
            }
            Err(number) => Ok(number),
        }
    })
}

libc_calls! {
    /// Waits until a thread has ended.
    fn pthread_join(thread: pthread_t, into: *mut *mut c_void) -> c_int = |me| {
        let Some(other) = me.life.thread(thread) else { return Ok(libc::ESRCH) };
        if other.number == me.number {
            return Ok(libc::EDEADLK);
        }
        if other.detached.replace(true) {
            return Ok(libc::EINVAL);
        }
        let joined = |me: &Thread| other.joined(me.waiter());
        let result = wait::until(me, "the end of a thread (pthread_join)", None, joined);
        if !into.is_null() {
            // SAFETY: libc's contract: if not null, it can be written to.
            unsafe { into.write(result.unwrap_or(std::ptr::null_mut())) };
        }
        me.life.forget(other.number);
        Ok(0)
    };

    /// Detaches a thread.
    fn pthread_detach(thread: pthread_t) -> c_int = |me| {
        let Some(other) = me.life.thread(thread) else { return Ok(libc::ESRCH) };
        if other.detached.replace(true) {
            return Ok(libc::EINVAL);
        }
        if other.is_gone() {
            me.life.forget(other.number);
        }
        Ok(0)
    };

    /// Names a thread, for reports and `pthread_getname_np`.
    fn pthread_setname_np(thread: pthread_t, name: *const c_char) -> c_int = |me| {
        // SAFETY: libc's contract.
        let name = unsafe { CStr::from_ptr(name) }.to_string_lossy();
        if name.len() > NAME_MAX {
            return Ok(libc::ERANGE);
        }
        let Some(thread) = me.life.thread(thread) else { return Ok(libc::ESRCH) };
        *thread.name.borrow_mut() = name.into_owned();
        Ok(0)
    };

    /// Returns the name of a thread, or that of the process if the thread has none.
    fn pthread_getname_np(thread: pthread_t, into: *mut c_char, len: size_t) -> c_int = |me| {
        let Some(thread) = me.life.thread(thread) else { return Ok(libc::ESRCH) };
        let name = thread.shown_name();
        if len <= name.len() {
            return Ok(libc::ERANGE);
        }
        // SAFETY: libc's contract.
        identity::put(unsafe { std::slice::from_raw_parts_mut(into, name.len() + 1) }, &name);
        Ok(0)
    };

    /// Behaves like libc's function, and adds the size of the guard area, which libc does not know for stacks that the
    /// simulation allocated.
    fn pthread_getattr_np(thread: pthread_t, into: *mut pthread_attr_t) -> c_int = |me| {
        // SAFETY: libc's contract. Called from here, this is libc's own function.
        let error = unsafe { libc::pthread_getattr_np(thread, into) };
        if error == 0 && me.life.thread(thread).is_some_and(|t| t.guards_its_stack()) {
            // SAFETY: `into` was just written.
            unsafe { libc::pthread_attr_setguardsize(into, GUARD) };
        }
        Ok::<_, Errno>(error)
    };

    /// Fails the run: threads cannot be cancelled.
    fn pthread_cancel(_thread: pthread_t) -> c_int = |me| super::refuse(me, "`pthread_cancel`");

    /// Lets other threads run first.
    fn sched_yield() -> c_int = |me| {
        crate::busy::yield_to_others(me);
        Ok::<_, Errno>(0)
    };
}

/// Ends the calling thread with a result. As in glibc, its stack is unwound. If the main thread calls it, the process
/// continues until all other threads have ended, and then exits with status 0.
///
/// # Safety
/// The contract of libc's function applies.
#[unsafe(no_mangle)]
pub(crate) unsafe extern "C-unwind" fn pthread_exit(result: *mut c_void) -> ! {
    type Exit = unsafe extern "C-unwind" fn(*mut c_void) -> !;
    // SAFETY: the type matches the function's signature.
    static REAL: Real<Exit> = unsafe { Real::new(c"pthread_exit") };
    in_original!(pthread_exit(result): Exit);
    if simulated().is_some_and(|me| me.number == 0) {
        super::answer::<()>(|me| {
            let others_are_gone = |me: &Thread| {
                let threads = me.life.threads.borrow().clone();
                let mut others = threads.iter().filter(|t| t.number != me.number);
                // Registers a waiter with the first thread that is still running.
                others.all(|t| t.joined(me.waiter()).is_some()).then_some(())
            };
            wait::until(me, "the end of all threads (pthread_exit)", None, others_are_gone);
            super::stdio::flush(me);
            ends::exit(me, "pthread_exit", 0)
        });
    }
    if let Some(me) = simulated() {
        me.exits_with(result);
        prepare_unwinder();
    }
    match REAL.get() {
        // SAFETY: the caller keeps libc's contract.
        Some(real) => unsafe { real(result) },
        None => std::process::abort(),
    }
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
    tumult_interpose::outside(|| {
        let mut thread = 0;
        // SAFETY: the pointers are valid, and the thread is joined once.
        unsafe {
            if real::pthread_create(&raw mut thread, ptr::null(), ends, ptr::null_mut()) == 0 {
                real::pthread_join(thread, ptr::null_mut());
            }
        }
    });
}

/// Returns all functions of this file, including those that the macro does not define.
pub(super) fn all() -> Vec<(&'static CStr, *const c_void)> {
    let mut all = defined();
    all.push((c"pthread_exit", pthread_exit as *const c_void));
    all
}

unsafe extern "C" {
    // The libc crate declares only the setter.
    fn pthread_attr_getdetachstate(attributes: *const pthread_attr_t, into: *mut c_int) -> c_int;
}

fn is_detached(attributes: *const pthread_attr_t) -> bool {
    let mut state = libc::PTHREAD_CREATE_JOINABLE;
    // SAFETY: libc's contract: null, or attributes.
    !attributes.is_null()
        && unsafe { pthread_attr_getdetachstate(attributes, &raw mut state) } == 0
        && state == libc::PTHREAD_CREATE_DETACHED
}

/// Returns a copy of the attributes in the joinable state. They contain no pointers to themselves, so a bitwise copy is
/// valid.
fn joinable(attributes: *const pthread_attr_t) -> Option<MaybeUninit<pthread_attr_t>> {
    if attributes.is_null() {
        return None;
    }
    // SAFETY: libc's contract: the attributes are readable.
    let mut copy = MaybeUninit::new(unsafe { attributes.read() });
    // SAFETY: it was just initialised.
    unsafe { libc::pthread_attr_setdetachstate(copy.as_mut_ptr(), libc::PTHREAD_CREATE_JOINABLE) };
    Some(copy)
}
