//! The panic hook of the program. It is replaced while runs exist, because they need the messages of their panics.

use std::panic::{PanicHookInfo, set_hook, take_hook};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Weak};
use std::thread::panicking;

use parking_lot::Mutex;

use super::panics::on_panic;
use super::try_current;

/// A panic hook.
pub(super) type Hook = dyn Fn(&PanicHookInfo<'_>) + Send + Sync;

/// The state of the replacement.
struct Replaced {
    /// Number of runs that need it.
    runs: usize,
    /// The hook of the program.
    before: Option<Arc<Box<Hook>>>,
    /// The address of our hook, and its number, which shows that no other hook has taken its memory.
    address: usize,
    number: Weak<u64>,
}

static REPLACED: Mutex<Replaced> = Mutex::new(Replaced { runs: 0, before: None, address: 0, number: Weak::new() });
/// The number of the current replacement. An earlier one, which code of the user may have kept, only calls the hook
/// before it.
static CURRENT: AtomicU64 = AtomicU64::new(0);

/// Replaces the hook for one more run. Threads outside a run use the previous hook.
pub(super) fn install() {
    let mut replaced = REPLACED.lock();
    replaced.runs += 1;
    if replaced.runs == 1 && !panicking() {
        replaced.begin();
    }
}

/// Restores the hook after the last run, unless the program has set another one.
pub(super) fn remove() {
    let mut replaced = REPLACED.lock();
    replaced.runs -= 1;
    // A panicking thread cannot change the hook. The next run then finds ours.
    if replaced.runs == 0 && !panicking() {
        let hook = take_hook();
        if replaced.is_ours(&*hook) {
            drop(hook);
            replaced.end();
        } else {
            set_hook(hook);
        }
    }
}

/// Replaces the hook that an unmodified program has set for itself.
pub fn repair() {
    let mut replaced = REPLACED.lock();
    if panicking() || replaced.runs == 0 {
        return;
    }
    let hook = take_hook();
    if replaced.is_ours(&*hook) {
        set_hook(hook);
    } else {
        drop(hook);
        replaced.end();
        replaced.begin();
    }
}

impl Replaced {
    fn is_ours(&self, hook: &Hook) -> bool {
        std::ptr::from_ref(hook).addr() == self.address && self.number.strong_count() > 0
    }

    fn begin(&mut self) {
        let hook = take_hook();
        if self.is_ours(&*hook) {
            return set_hook(hook);
        }
        let before = Arc::new(hook);
        self.before = Some(Arc::clone(&before));
        let number = Arc::new(CURRENT.fetch_add(1, Ordering::Relaxed) + 1);
        self.number = Arc::downgrade(&number);
        let ours: Box<Hook> = Box::new(move |info| match try_current() {
            Some(run) if CURRENT.load(Ordering::Relaxed) == *number => on_panic(run, info, &**before),
            _ => before(info),
        });
        self.address = (&raw const *ours).addr();
        set_hook(ours);
    }

    /// Sets the hook of the program again.
    fn end(&mut self) {
        match self.before.take().map(Arc::try_unwrap) {
            Some(Ok(before)) => set_hook(before),
            Some(Err(shared)) => set_hook(Box::new(move |info| shared(info))),
            None => {}
        }
    }
}
