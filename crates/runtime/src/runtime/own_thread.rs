//! The thread on which a run executes its processes.
//!
//! The first run of a thread executes there. Each later one gets a new thread. Otherwise its native processes would find
//! the thread-locals of earlier runs, and a seed could give another run than in a search.

use std::cell::{Cell, OnceCell};
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::mpsc::{Receiver, Sender, channel};
use std::thread::{self, JoinHandle, ThreadId};

use tracing::Span;
use tracing::dispatcher::{self, Dispatch};
use tracing::subscriber::NoSubscriber;

use super::answers::NATIVE;
use super::{Run, adopt, panics};
use tumult_interpose as interpose;

thread_local! {
    /// Whether a run has executed on this thread.
    static IS_USED: Cell<bool> = const { Cell::new(false) };
}

/// The place at which a run executes.
#[derive(Default)]
pub(super) struct ExecutingThread {
    /// Set once the run has begun: `None` is the thread that has created it.
    chosen: OnceCell<Option<OwnThread>>,
    requires_own: Cell<bool>,
}

impl ExecutingThread {
    /// Leaves the creating thread, with the keys of its hash maps, to an earlier run that may not have begun yet.
    pub(super) fn require_own(&self) {
        self.requires_own.set(true);
    }
}

/// A thread that serves one run. It ends when this value is dropped.
pub(super) struct OwnThread {
    id: ThreadId,
    /// `None` when the thread is about to end.
    jobs: Option<Sender<Job>>,
    done: Receiver<()>,
    thread: Option<JoinHandle<()>>,
}

/// A function to call on the other thread.
struct Job(*mut dyn FnMut());

// SAFETY: the thread that sends a job waits until it has ended, so only one thread at a time uses its variables.
unsafe impl Send for Job {}

impl Run {
    /// Calls `f` on the thread on which the run executes its processes.
    pub(crate) fn on_its_thread<R>(&self, f: impl FnOnce() -> R) -> R {
        self.thread.chosen.get_or_init(|| {
            (self.thread.requires_own.get() || IS_USED.replace(true)).then(|| {
                let own = OwnThread::start();
                own.call(self, || self.draw_map_keys());
                own
            })
        });
        self.on_its_thread_if_started(f)
    }

    /// Returns whether the run executes its processes on the calling thread.
    #[cfg(answers_libc)]
    pub(super) fn is_here(&self) -> bool {
        matches!(self.thread.chosen.get(), Some(own) if own.as_ref().is_none_or(|own| own.id == thread::current().id()))
    }

    /// Calls `f` on the thread on which the run has executed its processes, or on this one if it has not begun.
    pub(super) fn on_its_thread_if_started<R>(&self, f: impl FnOnce() -> R) -> R {
        match self.thread.chosen.get() {
            Some(Some(own)) if own.id != thread::current().id() => own.call(self, f),
            _ => f(),
        }
    }
}

impl OwnThread {
    fn start() -> Self {
        let (jobs, to_do) = channel();
        let (tell, done) = channel();
        interpose::outside(|| {
            // Panic messages contain the name of the thread, which is that of the test.
            let name = thread::current().name().unwrap_or("simulation").to_owned();
            #[expect(clippy::disallowed_methods, reason = "the two threads never run at the same time")]
            let started = thread::Builder::new().name(name).spawn(move || serve(&to_do, &tell));
            let thread = started.unwrap_or_else(|error| panic!("failed to start a thread for a simulation: {error}"));
            Self { id: thread.thread().id(), jobs: Some(jobs), done, thread: Some(thread) }
        })
    }

    /// Calls `f` on this thread as a part of `run`, with the `tracing` subscriber and the span of the calling thread.
    fn call<R>(&self, run: &Run, f: impl FnOnce() -> R) -> R {
        let (subscriber, span) = (dispatcher::get_default(Dispatch::clone), Span::current());
        let (mut f, mut result) = (Some(f), None);
        let mut job = || {
            let _subscriber = (!subscriber.is::<NoSubscriber>()).then(|| dispatcher::set_default(&subscriber));
            // SAFETY: the run exists until this function returns, and the thread has left it by then.
            unsafe { adopt(run) };
            let called = catch_unwind(AssertUnwindSafe(|| {
                let _answers = interpose::enter(&NATIVE);
                f.take().map(|f| span.in_scope(f))
            }));
            result = Some(called.map_err(|payload| (payload, panics::take())));
            // SAFETY: a null pointer takes the thread out of the run, and refers to nothing that could be dropped.
            unsafe { adopt(std::ptr::null()) };
        };
        let job: *mut (dyn FnMut() + '_) = &raw mut job;
        #[expect(clippy::transmute_ptr_to_ptr, reason = "a cast cannot extend the lifetime of a trait object")]
        // SAFETY: only the lifetime changes. The other thread does not call the function after this one has returned.
        let job = Job(unsafe { std::mem::transmute::<*mut (dyn FnMut() + '_), *mut (dyn FnMut() + 'static)>(job) });
        let is_done = interpose::outside(|| {
            let sent = self.jobs.as_ref().is_some_and(|jobs| jobs.send(job).is_ok());
            sent && self.done.recv().is_ok()
        });
        match result {
            Some(Ok(Some(value))) if is_done => value,
            Some(Err((payload, caught))) => {
                panics::repeat(caught);
                resume_unwind(payload)
            }
            _ => unreachable!("the thread calls each function once"),
        }
    }
}

/// Calls functions for another thread until that ends the connection.
fn serve(jobs: &Receiver<Job>, done: &Sender<()>) {
    IS_USED.set(true);
    for Job(call) in jobs {
        // SAFETY: the sender keeps the function until it gets the answer.
        unsafe { (*call)() };
        if done.send(()).is_err() {
            return;
        }
    }
}

impl Drop for OwnThread {
    fn drop(&mut self) {
        self.jobs = None;
        // Panics of destructors at the end of a run are ignored.
        let _ = interpose::outside(|| self.thread.take().map(JoinHandle::join));
    }
}
