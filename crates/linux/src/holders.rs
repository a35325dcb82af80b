//! The threads that hold locks, and the lines at which they took them.
//!
//! A lock of std has no field for its holder, and is taken without a call. So the run that finds the lines for the report of
//! a hang looks at each atomic operation, and notes those that take a free word. This *must never* change the run.

use std::backtrace::Backtrace;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::sync::{Mutex, OnceLock, RwLock};

use tumult_interpose::{Assumption, has_symbols, outside};
use tumult_runtime::runtime::StackFrame;

use crate::known_stacks::KnownStacks;
use crate::memory::Ptr;
use crate::programs::name_in_reports;
use crate::thread::Thread;

/// The bits of the state of std's `Mutex` and `RwLock` that are zero while it is free. A writer sets all of them.
const TAKEN: u32 = (1 << 30) - 1;

/// A function of std that waits for a lock.
struct Wait {
    method: &'static str,
    /// The distance of its futex from the state.
    distance: usize,
    /// Whether the lock can have several holders.
    is_shared: bool,
}

const WAITS: [Wait; 3] = [
    Wait { method: "Mutex::lock_contended", distance: 0, is_shared: false },
    Wait { method: "RwLock::read_contended", distance: 0, is_shared: true },
    Wait { method: "RwLock::write_contended", distance: 4, is_shared: true },
];

/// The last thread that has taken each lock of a machine.
#[derive(Debug, Default)]
pub(crate) struct Holders {
    by_address: BTreeMap<usize, Holder>,
    stacks: KnownStacks,
}

#[derive(Debug)]
pub(crate) struct Holder {
    /// The name of the thread, which may have ended.
    pub(crate) thread: String,
    /// Its stack when it took the lock.
    pub(crate) stack: Rc<Backtrace>,
}

impl Holders {
    /// Notes that the calling thread has taken the lock at `address`.
    pub(crate) fn note_taken(&mut self, me: &Thread, address: usize) {
        self.by_address.insert(address, Holder { thread: name_in_reports(me), stack: self.stacks.capture() });
    }

    /// Notes that the calling thread is about to exchange the word at `address`, which may be the state of a lock.
    pub(crate) fn note_exchange(&mut self, me: &Thread, address: usize) {
        if state(me, address) == Some(0) {
            self.note_taken(me, address);
        }
    }

    /// Forgets the holder of the lock at `address`.
    pub(crate) fn forget_at(&mut self, address: usize) {
        self.by_address.remove(&address);
    }

    /// Forgets all holders, because a thread may now take locks unseen.
    pub(crate) fn forget(&mut self) {
        self.by_address.clear();
    }

    /// Returns the last thread that has taken the lock at `address`.
    pub(crate) fn of(&self, address: usize) -> Option<&Holder> {
        self.by_address.get(&address)
    }

    /// Returns the only holder of the lock of std for which a thread with this `stack` waits.
    pub(crate) fn of_futex(&self, waiter: &Thread, stack: &[StackFrame]) -> Option<&Holder> {
        let is_called = |name: &str| stack.iter().any(|frame| frame.is_of_std(name));
        // Only the run for a report has a stack, and may spend time on the examination.
        if stack.is_empty() || !are_locks_known() {
            return None;
        }
        let Wait { distance, is_shared, .. } = WAITS.into_iter().find(|wait| is_called(wait.method))?;
        let address = waiter.waits_at.get().checked_sub(distance)?;
        let has_one_holder =
            state(waiter, address).is_some_and(|state| if is_shared { state == TAKEN } else { state != 0 });
        self.of(address).filter(|_| has_one_holder)
    }
}

/// Returns the bits [`TAKEN`] of a word.
fn state(me: &Thread, address: usize) -> Option<u32> {
    address.is_multiple_of(4).then(|| Ptr::<u32>::new(address).load(me).ok()).flatten().map(|word| word & TAKEN)
}

/// Returns whether std's locks have the expected states and functions.
fn are_locks_known() -> bool {
    fn state<T>(lock: &T) -> u32 {
        const { assert!(size_of::<T>() >= 4) };
        // SAFETY: the word is within the lock, which no other thread knows.
        unsafe { std::ptr::from_ref(lock).cast::<u32>().read_unaligned() & TAKEN }
    }
    static ARE_KNOWN: OnceLock<bool> = OnceLock::new();
    let examine = || {
        let (mutex, rwlock) = (Mutex::new([0_u8; 3]), RwLock::new([0_u8; 3]));
        let were_free = state(&mutex) == 0 && state(&rwlock) == 0;
        let _guards = (mutex.lock(), rwlock.write());
        let symbols = [c"5Mutex14lock_contended", c"6RwLock14read_contended", c"6RwLock15write_contended"];
        were_free && state(&mutex) != 0 && state(&rwlock) == TAKEN && has_symbols(&symbols)
    };
    outside(|| *ARE_KNOWN.get_or_init(|| Assumption::StdLocks.verify(examine())))
}
