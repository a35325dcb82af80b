//! A kernel thread that executes one std thread after another. It exists only for speed: without it, the runs of the
//! benchmark `seeds` take five times as long.
//!
//! Each seed needs a new thread, for fresh thread-locals, but a new kernel thread takes longer than a short run. So std
//! creates the thread as usual, with its name, its ID and the captured output of the test, and [`pthread_create`]
//! passes it to a [`ReusableThread`] instead of the kernel. Between two std threads, this module does what the end of a
//! thread would do ([`ThreadEnd`]).

mod settings;

use std::cell::Cell;
use std::ffi::{c_int, c_void};
use std::os::unix::thread::JoinHandleExt as _;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::ptr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, AtomicUsize, Ordering};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use libc::{pthread_attr_t, pthread_t};

pub use self::settings::FloatEnvironment;
use self::settings::Settings;
use super::super::{boundary, hook};
use super::pthread::StartRoutine;
use super::thread_end::{RobustList, ThreadEnd};
use super::{audit, errno, reals as real};
use crate::in_original;

/// States of a reusable thread.
const IDLE: u32 = 0;
const BUSY: u32 = 1;
const CLOSED: u32 = 2;

/// The work of a series of threads. It is called once on each, and returns the name of the next one.
pub(crate) type Step<'a> = dyn FnMut() -> Option<String> + Send + 'a;

/// Watches a series. Its argument waits at most some time for the end, and returns whether that came.
type Watch<'a> = dyn Fn(&dyn Fn(Duration) -> bool) + 'a;

/// A kernel thread that waits for std threads. It ends when this value is dropped.
#[derive(Debug)]
pub struct ReusableThread {
    shared: Arc<Shared>,
    thread: Option<JoinHandle<()>>,
}

/// The state that a reusable thread shares with its owner. It is the same whenever the thread is idle.
#[derive(Debug, Default)]
struct Shared {
    state: AtomicU32,
    /// The start function of the next thread, or 0, and its argument. The state orders the accesses to all fields.
    start: AtomicUsize,
    argument: AtomicUsize,
    /// The `pthread_t` of the kernel thread.
    handle: AtomicUsize,
    /// See [`ReusableThread::boundary`].
    boundary: AtomicUsize,
}

thread_local! {
    /// The reusable thread that takes the thread which this one is creating.
    static CREATING_FOR: Cell<*const Shared> = const { Cell::new(ptr::null()) };
}

/// A series of threads in progress.
struct Series<'a> {
    step: &'a mut Step<'a>,
    result: thread::Result<()>,
}

impl ReusableThread {
    /// Returns whether this program can have reusable threads.
    pub fn is_supported() -> bool {
        Self::thread_end().is_some()
    }

    fn thread_end() -> Option<&'static ThreadEnd> {
        super::check().ok().and_then(|()| ThreadEnd::get())
    }

    /// Starts a kernel thread. Returns `None` if that fails, or reusable threads are not supported.
    pub fn start() -> Option<Self> {
        let end = Self::thread_end().filter(|_| hook::current().is_none())?;
        let shared = Arc::new(Shared { state: AtomicU32::new(BUSY), ..Shared::default() });
        let theirs = Arc::clone(&shared);
        #[expect(clippy::disallowed_methods, reason = "simulations run on this thread, and it is no part of one")]
        let thread = thread::Builder::new().spawn(move || boundary::call_below(&|at| serve(&theirs, end, at))).ok()?;
        shared.wait_while(BUSY, None);
        Some(Self { shared, thread: Some(thread) })
    }

    /// Returns the address below which the reusable thread uses its stack. While it is idle, it uses no other memory
    /// that changes.
    pub(crate) fn boundary(&self) -> usize {
        self.shared.boundary.load(Ordering::Relaxed)
    }

    /// Calls `step` on a new thread with this name, and again for each name that it returns. Returns when the last
    /// thread has ended, and repeats its panic. Meanwhile the calling thread runs `watch`.
    pub fn run(&self, name: String, step: &mut Step<'_>, watch: &Watch<'_>) {
        let shared = &*self.shared;
        let mut series = Series { step, result: Ok(()) };
        // SAFETY: this function does not use the series or return before the reusable thread is idle again.
        unsafe { queue(shared, name, &raw mut series) };
        shared.set(BUSY);
        let watched = catch_unwind(AssertUnwindSafe(|| watch(&|time| shared.wait_while(BUSY, Some(time)) != BUSY)));
        shared.wait_while(BUSY, None);
        series.result.and(watched).unwrap_or_else(|payload| resume_unwind(payload));
    }
}

impl Drop for ReusableThread {
    fn drop(&mut self) {
        self.shared.set(CLOSED);
        // The kernel thread itself runs nothing that could panic.
        let _ = self.thread.take().map(JoinHandle::join);
    }
}

impl Shared {
    fn set(&self, state: u32) {
        self.state.store(state, Ordering::Release);
        real::futex_wake(&self.state);
    }

    /// Waits until the state has changed or the time has passed, and returns the state.
    fn wait_while(&self, state: u32, time: Option<Duration>) -> u32 {
        loop {
            let now = self.state.load(Ordering::Acquire);
            if now != state {
                return now;
            }
            if real::futex_wait(&self.state, state, time) < 0 && errno::get() == libc::ETIMEDOUT {
                return state;
            }
        }
    }
}

/// Creates the next thread of a series, which starts when the reusable thread is free.
///
/// # Safety
/// The series exists until the reusable thread is idle, and only its threads use it. It is idle now, or the caller runs
/// on it.
unsafe fn queue(shared: &Shared, name: String, series: *mut Series<'_>) {
    let address = series.expose_provenance();
    let body = move || {
        let series = ptr::with_exposed_provenance_mut::<Series<'_>>(address);
        // SAFETY: the series outlives this thread, and the threads of a series run one after the other.
        unsafe {
            let step = || ((*series).step)().into_iter().for_each(|name| queue(shared, name, series));
            (*series).result = catch_unwind(AssertUnwindSafe(step));
        }
    };
    CREATING_FOR.set(shared);
    // SAFETY: the thread borrows only `shared` and the series, which both exist until the reusable thread is idle.
    let created = unsafe { thread::Builder::new().name(name).spawn_unchecked(body) };
    CREATING_FOR.set(ptr::null());
    // Dropping the handle would detach the kernel thread.
    created.expect("`pthread_create` passes every thread on").into_pthread_t();
}

/// Executes threads until the reusable thread is closed.
fn serve(shared: &Shared, end: &ThreadEnd, boundary: usize) {
    let (robust, initial) = (RobustList::here(), Settings::here());
    // SAFETY: `pthread_self` only reads the thread pointer.
    shared.handle.store(unsafe { libc::pthread_self() } as usize, Ordering::Relaxed);
    shared.boundary.store(boundary, Ordering::Relaxed);
    loop {
        // SAFETY: the former thread has returned. The first time it is this one, whose callers use no thread-local.
        unsafe { end.renew(robust) };
        audit::pause();
        if shared.start.load(Ordering::Relaxed) == 0 {
            shared.set(IDLE);
            if shared.wait_while(IDLE, None) == CLOSED {
                return;
            }
        }
        initial.restore();
        let [start, argument] = [&shared.start, &shared.argument].map(|word| word.swap(0, Ordering::Relaxed));
        // SAFETY: `pthread_create` has stored a function of this type.
        let start: StartRoutine = unsafe { std::mem::transmute(start) };
        start(argument as *mut c_void);
    }
}

/// Creates a thread: a simulated one for an unmodified program, one on a reusable thread for `queue`, and otherwise a
/// real one.
///
/// # Safety
/// Same as for libc's function.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn pthread_create(
    into: *mut pthread_t,
    attributes: *const pthread_attr_t,
    start: StartRoutine,
    argument: *mut c_void,
) -> c_int {
    in_original!(
        pthread_create(into, attributes, start, argument):
            unsafe extern "C" fn(*mut pthread_t, *const pthread_attr_t, StartRoutine, *mut c_void) -> c_int
    );
    // SAFETY: `into` has room for a handle, and both other implementations have the contract of this function.
    // `queue` keeps the reusable thread while `CREATING_FOR` points to it.
    unsafe {
        if let Some(hosting) = hook::current().and_then(|hooks| hooks.hosting) {
            return (hosting.pthread_create)(into, attributes, start, argument);
        }
        let Some(reusable) = CREATING_FOR.get().as_ref() else {
            return real::pthread_create(into, attributes, start, argument);
        };
        reusable.start.store(start as usize, Ordering::Relaxed);
        reusable.argument.store(argument as usize, Ordering::Relaxed);
        into.write(reusable.handle.load(Ordering::Relaxed) as pthread_t);
    }
    0
}

#[cfg(test)]
mod tests;
