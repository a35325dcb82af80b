//! The future of a hosted thread: polling it runs the thread until it waits.

use std::ffi::CString;
use std::future::Future;
use std::panic::resume_unwind;
use std::pin::Pin;
use std::rc::Rc;
use std::task::{Context, Poll, ready};

use super::pthread::run_main;
use super::{State, Thread};
use crate::busy;
use crate::process::Process;
use crate::remote::Remote;
use tumult_base::{Error, Kind};
use tumult_kernel::task::Waiter;
use tumult_runtime::runtime::{self, waiter};
use tumult_runtime::time::{Sleep, SleepInternals as _};

/// The future of a hosted thread. If it is dropped before the thread has ended, the thread never runs again.
pub(super) struct Turn {
    thread: Rc<Thread>,
    /// Set while the thread waits for a late wake-up of its machine.
    delay: Option<Sleep>,
}

impl Turn {
    pub(super) fn new(thread: Rc<Thread>) -> Self {
        Self { thread, delay: None }
    }

    /// Waits until the thread's machine has woken up.
    #[inline]
    fn poll_wake_up(&mut self, cx: &mut Context<'_>) -> Poll<()> {
        let thread = &self.thread;
        let late =
            runtime::with(|w| w.net.overlap.as_mut()?.late_wake_up(thread.process.id, thread.task(), w.core.now));
        self.delay = late.map(Sleep::at);
        self.delay.as_mut().map_or(Poll::Ready(()), |delay| Pin::new(delay).poll(cx))
    }
}

impl Drop for Turn {
    /// Ends the machine together with its first thread.
    fn drop(&mut self) {
        if self.thread.is_first() {
            self.thread.machine().on_end();
        }
        if let Some(task) = self.thread.task.get() {
            self.thread.process.futexes.borrow_mut().forget(task);
        }
        self.thread.abandon();
    }
}

impl Future for Turn {
    type Output = ();

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<()> {
        let thread = &self.thread;
        if thread.task.get().is_none() {
            let Waiter::Task(task) = waiter(cx.waker()) else { unreachable!("the executor polls with its own wakers") };
            thread.task.set(Some(task));
        }
        if thread.process.defer_if_excluded(thread.number, || waiter(cx.waker())) {
            return Poll::Pending;
        }
        ready!(self.poll_wake_up(cx));
        let thread = &self.thread;
        busy::begin_turn(thread);
        match thread.resume() {
            State::Leaving => {
                thread.finish();
                Poll::Ready(())
            }
            State::Returned => {
                thread.machine().files.write_back_mappings();
                let panic = thread.panic.borrow_mut().take();
                if let Some((payload, caught)) = panic {
                    // The panic is raised again where the executor sees it, with the message that was kept.
                    runtime::repeat_panic(caught);
                    resume_unwind(payload);
                }
                Poll::Ready(())
            }
            _ => Poll::Pending,
        }
    }
}

impl Thread {
    /// Calls `run`, which runs other threads while this one is suspended in its own code.
    pub(crate) fn while_others_run(&self, run: impl FnOnce()) {
        let turns = self.watched.get();
        turns.inspect(|turns| turns.end());
        run();
        turns.inspect(|turns| turns.begin(self));
    }
}

/// Starts the main thread of a new incarnation of the current process, and returns it as the future of the main task.
/// Only a process with its own statics gets the `arguments`.
///
/// # Errors
/// The system allows no more threads, or the process cannot have its own statics.
pub fn start_main(
    body: Box<dyn FnOnce()>,
    arguments: &[CString],
    environment: &[(String, String)],
    shares_statics: bool,
) -> Result<impl Future<Output = ()> + use<>, Error> {
    start_process(body, arguments, environment, shares_statics, None)
}

/// Behaves like [`start_main`], also for a `remote` process.
pub(crate) fn start_process(
    body: Box<dyn FnOnce()>,
    arguments: &[CString],
    environment: &[(String, String)],
    shares_statics: bool,
    remote: Option<Rc<dyn Remote>>,
) -> Result<impl Future<Output = ()> + use<>, Error> {
    let actor = runtime::with(|w| w.actor()).expect("a process function is started for its process");
    crate::footprint::occupy();
    let process = Process::begin(actor.process, environment, shares_statics, remote)?;
    if let Some(statics) = process.statics() {
        statics.arguments.replace(arguments.to_vec());
    }
    let thread = Thread::new(&process, Box::new(move || run_main(body)));
    thread.begin(std::ptr::null()).map_err(|number| {
        let error = std::io::Error::from_raw_os_error(number);
        let message = format!("start the main thread of an unmodified program: {error}; lower TUMULT_JOBS");
        Error::new(Kind::Io, message)
    })?;
    process.add(&thread);
    Ok(Turn::new(thread))
}
