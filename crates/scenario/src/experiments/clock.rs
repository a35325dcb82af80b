//! The current phase of an experiment, as a handle on which processes can wait.

use std::cell::{Cell, RefCell};
use std::future::poll_fn;
use std::pin::pin;
use std::rc::Rc;
use std::sync::Arc;
use std::task::{Context, Poll, Wake, Waker};
use std::thread::{self, Thread};

use tumult_base::Time;
use tumult_journal::Phase;
use tumult_runtime::runtime::stored;

/// The current phase of the experiment. Clones share their state, so that a process function can own one.
#[derive(Clone, Debug, Default)]
pub struct Phases {
    shared: Rc<Shared>,
}

#[derive(Debug, Default)]
struct Shared {
    now: Cell<Option<Phase>>,
    starts: RefCell<Vec<(Phase, Time)>>,
    waiting: RefCell<Vec<Waker>>,
}

impl Phases {
    /// Returns the current phase; `None` before BASELINE.
    pub fn current(&self) -> Option<Phase> {
        self.shared.now.get()
    }

    /// Waits until `phase` has begun. Returns immediately if `phase` has begun or is over.
    pub async fn reached(&self, phase: Phase) {
        poll_fn(|cx| {
            if self.shared.now.get() >= Some(phase) {
                return Poll::Ready(());
            }
            let waker = stored(cx.waker());
            let mut waiting = self.shared.waiting.borrow_mut();
            if !waiting.iter().any(|w| w.will_wake(&waker)) {
                waiting.push(waker);
            }
            Poll::Pending
        })
        .await;
    }

    /// Blocks the thread of an unmodified program until `phase` has begun, like [`reached`](Self::reached).
    ///
    /// # Panics
    /// Panics outside an unmodified program.
    #[track_caller]
    pub fn blocking_reached(&self, phase: Phase) {
        assert!(
            tumult_interpose::is_hosting(),
            "failed to block until a phase: only the threads of `process::program` can; use `reached(…).await`"
        );
        let waker = Waker::from(Arc::new(Unpark(thread::current())));
        while pin!(self.reached(phase)).poll(&mut Context::from_waker(&waker)).is_pending() {
            #[expect(clippy::disallowed_methods, reason = "the thread is simulated")]
            thread::park();
        }
    }

    /// Starts `phase` and wakes the waiting tasks.
    pub(super) fn begin(&self, phase: Phase, at: Time) {
        self.shared.starts.borrow_mut().push((phase, at));
        self.shared.now.set(Some(phase));
        let waiting = self.shared.waiting.take();
        waiting.into_iter().for_each(Waker::wake);
    }
}

/// Wakes a parked thread.
struct Unpark(Thread);

impl Wake for Unpark {
    fn wake(self: Arc<Self>) {
        self.0.unpark();
    }
}

/// The parts of [`Phases`] that only tumult's own crates use.
#[doc(hidden)]
pub trait PhasesInternals {
    /// Returns the time at which `phase` has begun.
    fn start_of(&self, phase: Phase) -> Option<Time>;
}

impl PhasesInternals for Phases {
    fn start_of(&self, phase: Phase) -> Option<Time> {
        self.shared.starts.borrow().iter().find_map(|(begun, at)| (*begun == phase).then_some(*at))
    }
}
