//! The panic hook of the program. It is replaced while runs exist, because they need the messages of their panics.

use std::mem;
use std::panic::{PanicHookInfo, set_hook, take_hook};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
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
    /// The address of our hook's functions, by which it is recognized.
    functions: usize,
}

static REPLACED: Mutex<Replaced> = Mutex::new(Replaced { runs: 0, before: None, functions: 0 });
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
        if functions_of(&*hook) == replaced.functions {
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
    if functions_of(&*hook) == replaced.functions {
        set_hook(hook);
    } else {
        drop(hook);
        replaced.end();
        replaced.begin();
    }
}

impl Replaced {
    fn begin(&mut self) {
        let hook = take_hook();
        if functions_of(&*hook) == self.functions {
            return set_hook(hook);
        }
        let before = Arc::new(hook);
        self.before = Some(Arc::clone(&before));
        let number = CURRENT.fetch_add(1, Ordering::Relaxed) + 1;
        let ours: Box<Hook> = Box::new(move |info| match try_current() {
            Some(run) if CURRENT.load(Ordering::Relaxed) == number => on_panic(run, info, &**before),
            _ => before(info),
        });
        self.functions = functions_of(&*ours);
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

/// Returns the address of the hook's functions, which are the same for all hooks of one type.
fn functions_of(hook: &Hook) -> usize {
    // SAFETY: a pointer to a trait object consists of two addresses, of the value and of its functions.
    let [_, functions] = unsafe { mem::transmute::<*const Hook, [usize; 2]>(&raw const *hook) };
    functions
}
