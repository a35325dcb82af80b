//! Pairs of connected sockets that libraries keep in statics, in processes that share the statics of the test.
//!
//! tokio creates one pair of Unix sockets per program, keeps it in a static, and every runtime with signal handling
//! duplicates one of its ends. Such a process finds the statics of others, and those of its previous incarnation. So
//! the descriptor numbers of pairs are never reused within a program. When an incarnation uses a pair's number that
//! another incarnation got, it gets a pair of its own with that number. In the same way, such an incarnation uses the
//! signal handler that another one has installed, because the static says that it is installed.

use std::ffi::c_int;
use std::rc::Rc;
use std::sync::Mutex;
use std::sync::atomic::{AtomicI32, Ordering};

use super::descriptors::Slot;
use super::errno::Errno;
use super::object::Object;
use super::process::Process;
use super::signals::{Action, LAST};
use super::sockets::unix::stream::UnixStream;
use tumult_base::VecMap;

/// The first number of a pair, above all other descriptors.
pub(super) const PAIRS: c_int = 1 << 30;
/// Maximum count of numbers for pairs.
const PAIRS_MAX: c_int = 1 << 26;

static NEXT: AtomicI32 = AtomicI32::new(PAIRS);
static HANDLERS: Mutex<[Option<Action>; LAST as usize]> = Mutex::new([None; LAST as usize]);

/// The pairs of one incarnation, by number; `None` for a closed descriptor.
#[derive(Default)]
pub(super) struct Pairs {
    pub(super) slots: VecMap<c_int, Option<Slot>>,
    /// Whether the incarnation has used a number that another one got.
    relies_on_statics: bool,
}

impl Process {
    /// Installs two connected sockets and returns their numbers.
    ///
    /// # Errors
    /// EMFILE when the process is at its descriptor limit.
    pub(super) fn install_pair(&self, ends: [Rc<dyn Object>; 2], flags: c_int) -> Result<[c_int; 2], Errno> {
        self.reserve()?;
        if let Err(error) = self.reserve() {
            self.give_back();
            return Err(error);
        }
        if !self.shares_statics() {
            return Ok(ends.map(|end| self.install_reserved(end, flags)));
        }
        let first = NEXT.fetch_add(2, Ordering::Relaxed);
        assert!(first < PAIRS + PAIRS_MAX, "fewer than 2^25 pairs of sockets");
        self.put_pair(first, ends, flags);
        Ok([first, first + 1])
    }

    fn put_pair(&self, first: c_int, [a, b]: [Rc<dyn Object>; 2], flags: c_int) {
        let slots = &mut self.descriptors.borrow_mut().pairs.slots;
        slots.insert(first, Some(Slot::new(a, flags)));
        slots.insert(first + 1, Some(Slot::new(b, flags)));
    }

    /// Creates a pair for a number that another incarnation got.
    pub(super) fn adopt_pair(&self, fd: c_int) -> Result<(), Errno> {
        let known = |n: c_int| self.descriptors.borrow().pairs.slots.contains_key(&n);
        if !(PAIRS..NEXT.load(Ordering::Relaxed)).contains(&fd) || known(fd) {
            return Err(Errno(libc::EBADF));
        }
        let ends = UnixStream::pair(self, false).map(|end| -> Rc<dyn Object> { Rc::new(end) });
        self.put_pair(fd & !1, ends, libc::O_RDWR | libc::O_NONBLOCK);
        self.descriptors.borrow_mut().pairs.relies_on_statics = true;
        Ok(())
    }

    /// Returns the action for a signal for which this incarnation has set none.
    pub(super) fn inherited_action(&self, signal: c_int) -> Option<Action> {
        let relies = self.descriptors.borrow().pairs.relies_on_statics;
        HANDLERS.lock().ok().filter(|_| relies).and_then(|all| all[signal as usize - 1])
    }

    /// Stores a handler that this incarnation has installed. Handlers of programs without such pairs are not stored:
    /// another program of the test binary must not find them in place of tokio's.
    pub(super) fn record_handler(&self, signal: c_int, action: Action) {
        if ![libc::SIG_DFL, libc::SIG_IGN].contains(&action.handler)
            && !self.descriptors.borrow().pairs.slots.is_empty()
            && let Ok(mut all) = HANDLERS.lock()
        {
            all[signal as usize - 1] = Some(action);
        }
    }
}
