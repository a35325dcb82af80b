//! Threads that wait for another thread in a loop without calls. Hosted threads share one kernel thread, so the other
//! one could never run.
//!
//! The watchdog sends a request to a thread that has run for some milliseconds without yielding. The thread then executes
//! single steps, and is suspended if they prove that its loop cannot end by itself ([`round`]). Real time decides only when
//! the proof is made: a computation that ends is never suspended, and a wait always at the same instruction. The number of
//! rounds before that does depend on real time, which a program notices only if it counts them.
//!
//! A loop whose branches depend on such a count has no proof. If it contains the instruction `pause`
//! (`std::hint::spin_loop`), it is taken for a wait after a second of CPU time.

mod instruction;
mod round;

use std::cell::Cell;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};

use libc::ucontext_t;

use self::instruction::{Instruction, Program};
use self::round::{Inputs, Proof};
use super::steps::{register, while_suspended};
use crate::thread::{Thread, me};
use crate::{busy, races};
use tumult_interpose::{self as interpose, Interruption};

pub(crate) use round::prepare;

/// Steps of a search for each interval of the watchdog that the turn has lasted, which slows a computation down by a
/// quarter at most; and the least and the greatest number.
const STEPS_PER_INTERVAL: u32 = 128;
const STEPS: (u32, u32) = (512, 2 * round::CAPACITY as u32);
/// The least steps for a search that meets `pause`. That loop is probably a wait, and a back-off has long rounds.
const STEPS_AFTER_PAUSE: u32 = 8 << 10;
/// Steps that a thread may need to get from one loop into the next.
const EXIT_STEPS: u32 = 256;

/// The steps for the next request, and whether `pause` suffices then.
static NEXT_STEPS: AtomicU32 = AtomicU32::new(STEPS.0);
static NEXT_TRUSTS_PAUSE: AtomicBool = AtomicBool::new(false);

/// The state of a search, on the thread that may be spinning.
#[derive(Clone, Copy)]
struct Search {
    /// Steps before the search continues or, with a proof, before the thread is suspended.
    skip: u32,
    /// Further steps until the search ends without a result.
    left: u32,
    /// The steps that the first `pause` adds.
    reserve: u32,
    proof: Option<Proof>,
    trusts_pause: bool,
    /// The virtual time that the thread has spent in this wait.
    waited_us: u64,
}

thread_local! {
    // Constant and without a destructor, because signal handlers use it.
    static SEARCH: Cell<Option<Search>> = const { Cell::new(None) };
}

/// Sets the effort for the next request, to a thread whose turn has lasted for `intervals` of the watchdog.
pub(super) fn announce(intervals: u64, trusts_pause: bool) {
    let steps = u32::try_from(intervals).unwrap_or(u32::MAX).saturating_mul(STEPS_PER_INTERVAL);
    NEXT_STEPS.store(steps.clamp(STEPS.0, STEPS.1), Ordering::Relaxed);
    NEXT_TRUSTS_PAUSE.store(trusts_pause, Ordering::Relaxed);
}

/// Returns whether the calling thread executes steps for a search.
pub(super) fn is_stepping() -> bool {
    SEARCH.get().is_some()
}

/// Begins a search at a request. Returns whether steps follow.
pub(super) fn begin(context: &ucontext_t, interruption: &mut Interruption) -> bool {
    let (left, trusts_pause) = (NEXT_STEPS.load(Ordering::Relaxed), NEXT_TRUSTS_PAUSE.load(Ordering::Relaxed));
    interpose::take_has_called();
    round::clear();
    let reserve = if trusts_pause { 0 } else { STEPS_AFTER_PAUSE.saturating_sub(left) };
    SEARCH.set(Some(Search { skip: 0, left, reserve, proof: None, trusts_pause, waited_us: 0 }));
    on_step(context, interruption)
}

/// Handles the moment before an instruction. Returns whether another step follows.
pub(super) fn on_step(context: &ucontext_t, interruption: &mut Interruption) -> bool {
    let me = me().filter(|_| interruption.is_in_program() && !interpose::take_has_called());
    let next = SEARCH.take().zip(me).and_then(|(search, me)| search.step(me, context, interruption));
    SEARCH.set(next);
    next.is_some()
}

impl Search {
    /// Returns the state for the next step; `None` ends the search.
    fn step(mut self, me: &Thread, context: &ucontext_t, interruption: &mut Interruption) -> Option<Self> {
        // SAFETY: the thread is about to execute this instruction.
        let instruction = unsafe { Instruction::decode(context, Program(me.process.statics())) }?;
        if self.skip == 0 && self.proof.is_none() {
            if instruction.is_pause {
                self.left += std::mem::take(&mut self.reserve);
            }
            self.left = self.left.checked_sub(1)?;
            // SAFETY: each step since the last `clear` was added, after those that were skipped.
            self.proof = unsafe { round::add(&instruction, context) };
            // Backtraces show the line of the previous instruction, which must be in the loop too.
            self.skip = self.proof.map_or(0, |proof| proof.steps_to_start + 1);
        }
        if self.skip > 0 {
            return Some(Self { skip: self.skip - 1, ..self });
        }
        let is_trusted = self.trusts_pause && instruction.is_pause && self.left < EXIT_STEPS;
        // A backtrace cannot begin in the stub of an atomic operation.
        let is_in_stub = interpose::is_in_stub(register(context, libc::REG_RIP));
        if (self.proof.is_some() || is_trusted) && !is_in_stub && busy::can_be_suspended() {
            // SAFETY: the thread has executed nothing but the loop since the proof.
            self = while_suspended(interruption, || unsafe { self.suspend(me) });
        }
        Some(self)
    }

    /// Suspends the thread, and returns the search that finds out whether it still waits afterwards.
    ///
    /// # Safety
    /// The thread is in the loop of the proof, if there is one.
    unsafe fn suspend(self, me: &Thread) -> Self {
        // SAFETY: the loop reads these inputs in each round.
        let inputs = self.proof.map(|_| unsafe { Inputs::read() });
        // SAFETY: the thread remains in that loop meanwhile.
        let has_changed = |inputs: &Inputs| unsafe { inputs.have_changed() };
        let waited_us = busy::spin(me, self.waited_us, || inputs.as_ref().is_none_or(has_changed));
        // The loop may go on, and the calls of a watcher would prevent the next proof.
        races::watch::end_watch();
        let round = self.proof.map_or(0, |proof| proof.steps);
        let (left, trusts_pause) = (2 * (round + EXIT_STEPS), self.proof.is_none());
        let search = Self { skip: 0, left, reserve: 0, proof: None, trusts_pause, waited_us };
        let may_leave = inputs.as_ref().is_some_and(has_changed);
        round::clear();
        if may_leave { Self { skip: round + EXIT_STEPS, waited_us: 0, ..search } } else { search }
    }
}
