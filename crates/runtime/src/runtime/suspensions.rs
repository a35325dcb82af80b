//! The suspension points of cancellable futures, and the `.await` at which each of them lies.

use std::mem::ManuallyDrop;
use std::pin::Pin;
use std::task::{Context, Poll, RawWaker, RawWakerVTable, Waker};

use parking_lot::Mutex;
use serde::{Deserialize, Serialize};

use super::{Locator, try_current};
use tumult_base::{ProcessId, VecMap};
use tumult_interpose::outside;
use tumult_kernel::trace::Locate as _;

/// A moment at which a future can be dropped.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Suspension {
    /// The number of its process.
    pub process: u32,
    /// The name of its point.
    pub point: String,
    /// Number of times that the future has waited before.
    pub turn: u32,
    /// Identifies the stacks of its last poll; in a finished list, the one at which it waits.
    pub stack: Option<u32>,
    /// The awaiting lines of that stack, from that of the user inwards.
    pub lines: Vec<String>,
    /// Whether a fault has dropped the future there.
    pub is_cancelled: bool,
}

/// The suspensions of a run.
#[derive(Debug, Default)]
pub struct Suspensions {
    /// Set if they are listed.
    locator: Option<Locator>,
    listed: Vec<Suspension>,
    /// The distinct sequences of stacks at which one poll has used its waker.
    polls: Vec<Vec<u32>>,
    /// The futures that are at their point, each with the number of its visit.
    visits: Vec<(u64, Suspension)>,
    count: u64,
}

impl Suspensions {
    /// Lists all further suspensions, and forgets the earlier ones unless a fault has hit them.
    pub fn begin_list(&mut self) {
        self.locator.get_or_insert_with(Locator::new);
        self.listed.retain(|it| it.is_cancelled);
    }

    /// Returns the length of the list.
    pub fn listed(&self) -> usize {
        self.listed.len()
    }

    /// Returns the list, with its lines.
    pub fn take_list(&mut self) -> Vec<Suspension> {
        let Some(locator) = self.locator.take() else { return vec![] };
        let mut resolved: VecMap<u32, (Option<u32>, Vec<String>)> = VecMap::new();
        for suspension in &mut self.listed {
            let Some(poll) = suspension.stack else { continue };
            let wait =
                resolved.get(&poll).cloned().unwrap_or_else(|| locator.innermost_wait(&self.polls[poll as usize]));
            (suspension.stack, suspension.lines) = wait.clone();
            resolved.insert(poll, wait);
        }
        std::mem::take(&mut self.listed)
    }

    fn number_of(&mut self, stacks: Vec<u32>) -> u32 {
        let known = self.polls.iter().position(|it| *it == stacks);
        self.polls.extend(known.is_none().then_some(stacks));
        known.unwrap_or(self.polls.len() - 1) as u32
    }

    /// Notes that a future is at its point, and returns the number of this visit.
    pub fn arrive(&mut self, suspension: Suspension) -> u64 {
        self.count += 1;
        self.visits.push((self.count, suspension));
        self.count
    }

    /// Ends a visit, and returns whether the future was cancelled meanwhile.
    pub fn leave(&mut self, visit: u64) -> bool {
        let Some((_, suspension)) = self.visits.extract_if(.., |(it, _)| *it == visit).next() else { return false };
        let is_cancelled = suspension.is_cancelled;
        self.listed.extend(self.locator.is_some().then_some(suspension));
        is_cancelled
    }

    /// Cancels the future of a process that has arrived last. Returns `false` if none is at its point.
    pub fn cancel(&mut self, process: ProcessId) -> bool {
        let last = self.visits.iter_mut().rfind(|(_, it)| it.process as usize == process.index());
        last.is_some_and(|(_, it)| !std::mem::replace(&mut it.is_cancelled, true))
    }
}

/// Stands in for a waker during one poll. A future that begins to wait clones or calls its waker, and at that moment the
/// stack has each of its `.await`s.
struct Spy<'a> {
    waker: &'a Waker,
    stacks: Mutex<Vec<u32>>,
}

impl Spy<'_> {
    /// The spy is only lent, so nothing consumes or drops it. Its clones are those of the real waker.
    const FUNCTIONS: RawWakerVTable = RawWakerVTable::new(Self::clone_real, |_| (), Self::wake_real, |_| ());

    /// Notes the stack, and returns the real waker.
    ///
    /// # Safety
    /// `spy` must point to a spy that outlives the result.
    unsafe fn real<'a>(spy: *const ()) -> &'a Waker {
        // SAFETY: the caller guarantees it.
        let spy = unsafe { &*spy.cast::<Spy<'a>>() };
        let run = try_current();
        outside(|| {
            let (mut stacks, stack) = (spy.stacks.lock(), run?.suspensions.borrow_mut().locator.as_mut()?.here()?);
            stacks.retain(|it| *it != stack);
            stacks.push(stack);
            Some(())
        });
        spy.waker
    }

    unsafe fn clone_real(spy: *const ()) -> RawWaker {
        // SAFETY: only `poll_located` makes a waker with this function, and keeps the spy alive.
        let clone = ManuallyDrop::new(unsafe { Self::real(spy) }.clone());
        RawWaker::new(clone.data(), clone.vtable())
    }

    unsafe fn wake_real(spy: *const ()) {
        // SAFETY: the spy lives as long as its only waker, which the caller has borrowed.
        unsafe { Self::real(spy) }.wake_by_ref();
    }
}

/// Polls a future. Also identifies the stacks at which it waits, if the run lists its suspensions.
pub fn poll_located<F: Future>(future: Pin<&mut F>, waker: &Waker) -> (Poll<F::Output>, Option<u32>) {
    let spy = Spy { waker, stacks: Mutex::new(vec![]) };
    // SAFETY: the spy is `Sync`, and the future only borrows this waker, during the poll.
    let lent = ManuallyDrop::new(unsafe { Waker::new((&raw const spy).cast(), &Spy::FUNCTIONS) });
    let result = future.poll(&mut Context::from_waker(&lent));
    let stacks = spy.stacks.into_inner();
    let run = try_current().filter(|_| result.is_pending() && !stacks.is_empty());
    (result, outside(|| Some(run?.suspensions.borrow_mut().number_of(stacks))))
}
