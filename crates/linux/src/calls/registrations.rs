//! Registrations with libc that last until the test program ends: keys of thread-locals, and handlers for its exit and
//! for forks.
//!
//! If they refer to the own statics of a process, or to a library from its disk, they end with it. Those of other shared
//! libraries stay: such a library is common to all processes, and registers only once.

use std::ffi::{c_int, c_void};

use libc::pthread_key_t;

use super::libc_calls;
use crate::errno::Errno;
use crate::loader::{Library, Loader};
use crate::strict;

type Handler = unsafe extern "C" fn(*mut c_void);

/// An address that stands for the test program itself.
static IN_PROGRAM: u8 = 0;

unsafe extern "C" {
    // The libc crate does not declare these. Called from here, they are libc's own functions.
    #[link_name = "__cxa_atexit"]
    fn at_exit(handler: Handler, argument: *mut c_void, library: *mut c_void) -> c_int;
    #[link_name = "__cxa_thread_atexit_impl"]
    fn at_thread_exit(handler: Handler, object: *mut c_void, library: *const u8) -> c_int;
    #[link_name = "__register_atfork"]
    fn at_fork(before: usize, parent: usize, child: usize, library: *mut c_void) -> c_int;
}

libc_calls! {
    /// Creates a key for thread-locals.
    fn pthread_key_create(into: *mut pthread_key_t, destructor: Option<Handler>) -> c_int = |me| {
        // SAFETY: libc's contract. Called from here, this is libc's own function.
        let error = unsafe { libc::pthread_key_create(into, destructor) };
        let destructor = destructor.map_or(0, |function| function as usize);
        if let Some(statics) = me.life.statics()
            && error == 0
            && (statics.contains(into as usize) || statics.contains(destructor))
        {
            // SAFETY: the key was just written.
            statics.add_key(unsafe { into.read() });
        }
        if error == 0 {
            // SAFETY: the key was just written.
            Loader::with_library_at(me, &[into as usize, destructor], |it| it.keys.push(unsafe { into.read() }));
        }
        Ok::<_, Errno>(error)
    };

    /// Deletes a key for thread-locals.
    fn pthread_key_delete(key: pthread_key_t) -> c_int = |me| {
        if let Some(statics) = me.life.statics() {
            statics.remove_key(key);
        }
        Loader::remove_key(me, key);
        // SAFETY: libc's contract. Called from here, this is libc's own function.
        Ok::<_, Errno>(unsafe { libc::pthread_key_delete(key) })
    };

    /// Registers a function for the exit of the program. `atexit` calls it. The exit of a simulated process does not run
    /// such functions.
    fn __cxa_atexit(handler: Handler, argument: *mut c_void, library: *mut c_void) -> c_int = |me| {
        let register = |it: &mut Library| it.at_exit.push((handler as usize, argument));
        if me.life.statics().is_some_and(|statics| statics.contains(handler as usize))
            || Loader::with_library_at(me, &[library as usize], register)
        {
            return Ok::<_, Errno>(0);
        }
        // SAFETY: libc's contract.
        Ok(unsafe { at_exit(handler, argument, library) })
    };

    /// Registers the destructor of a thread-local. That is the last libc call of std before the function of a new thread.
    fn __cxa_thread_atexit_impl(handler: Handler, object: *mut c_void, library: *const u8) -> c_int = |me| {
        strict::starts(me);
        // The real loader would keep a library until the destructor has run, which is never if the thread is killed.
        let is_kept = Loader::with_library_at(me, &[library as usize], Library::keep);
        let library = if is_kept { &raw const IN_PROGRAM } else { library };
        // SAFETY: libc's contract.
        Ok::<_, Errno>(unsafe { at_thread_exit(handler, object, library) })
    };

    /// Registers functions for forks. `pthread_atfork` calls it. Simulated processes cannot fork.
    fn __register_atfork(before: usize, parent: usize, child: usize, library: *mut c_void) -> c_int = |me| {
        if me.life.statics().is_some_and(|s| [before, parent, child].into_iter().any(|at| s.contains(at)))
            || Loader::with_library_at(me, &[library as usize], |_| ())
        {
            return Ok::<_, Errno>(0);
        }
        // SAFETY: libc's contract.
        Ok(unsafe { at_fork(before, parent, child, library) })
    };
}
