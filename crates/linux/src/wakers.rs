//! Wakers of an unmodified program that the simulation stores, such as those of a tokio runtime.
//!
//! Such a waker runs code of the program: tokio's writes to a descriptor. So it must be called and dropped on a thread
//! of its process. The simulation stores a [`Handle`] in its place, which passes each wake to the *waking thread* of
//! the process. This thread starts at the first wake, and the program does not know it.
//!
//! When the process has ended, its wakers are never called, and their memory stays, like all memory of the program.

use std::cell::{OnceCell, RefCell};
use std::collections::BTreeMap;
use std::ffi::c_void;
use std::mem::{self, ManuallyDrop};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::rc::{Rc, Weak};
use std::task::{RawWaker, RawWakerVTable, Waker};

use super::process::Process;
use super::signals;
use super::thread::{Thread, me, simulated};
use super::wait;
use tumult_interpose as interpose;
use tumult_runtime::runtime::{self, Cause, take_panic};

/// The name of the waking thread in reports.
const NAME: &str = "waking thread";
/// Number of unused wakers for which the waking thread runs, if there is no wake before.
const UNUSED_MAX: usize = 64;

/// Identifies a waker: wakers with the same data and functions are equal.
type Address = (usize, usize);

/// The stored wakers of one incarnation.
#[derive(Default)]
pub(super) struct Wakers {
    /// The handles that exist. A waker has one handle, so that the simulation recognizes equal wakers. The map is never
    /// iterated, as addresses differ between runs.
    handles: RefCell<BTreeMap<Address, Weak<Handle>>>,
    /// Handles whose wakers must be called, in this order.
    due: RefCell<Vec<Rc<Handle>>>,
    /// Wakers that must be dropped.
    unused: RefCell<Vec<ManuallyDrop<Waker>>>,
    thread: OnceCell<Rc<Thread>>,
}

/// A stored waker, with its process.
struct Handle {
    waker: ManuallyDrop<Waker>,
    process: Weak<Process>,
}

// The data of these wakers is a pointer from `Rc::into_raw`. Only the simulation has them. It uses them on the threads
// of one run, which take turns, so the reference count needs no atomic operations. The functions are written out
// because wakers made by `std::task::Wake` are not always equal to their clones.
static VTABLE: RawWakerVTable = RawWakerVTable::new(
    // SAFETY: the caller's waker owns one count.
    |data| unsafe {
        Rc::increment_strong_count(data.cast::<Handle>());
        RawWaker::new(data, &VTABLE)
    },
    // SAFETY: the caller gives up its count.
    |data| unsafe { Rc::from_raw(data.cast::<Handle>()) }.wake(),
    // SAFETY: the waker continues to own its count, so this call needs another one.
    |data| unsafe {
        Rc::increment_strong_count(data.cast::<Handle>());
        Rc::from_raw(data.cast::<Handle>()).wake();
    },
    // SAFETY: the caller gives up its count.
    |data| drop(unsafe { Rc::from_raw(data.cast::<Handle>()) }),
);

/// Returns the handle of `waker`, which belongs to the incarnation `process`. The world may be borrowed.
pub(super) fn stored(process: &Rc<Process>, waker: &Waker) -> Waker {
    let address = address_of(waker);
    let known = interpose::outside(|| process.wakers.handles.borrow().get(&address).and_then(Weak::upgrade));
    if let Some(handle) = known {
        return handle.into_waker();
    }
    // This is code of the program, unlike the rest.
    let waker = ManuallyDrop::new(waker.clone());
    interpose::outside(|| {
        let handle = Rc::new(Handle { waker, process: Rc::downgrade(process) });
        process.wakers.handles.borrow_mut().insert(address, Rc::downgrade(&handle));
        handle.into_waker()
    })
}

fn address_of(waker: &Waker) -> Address {
    (waker.data() as usize, std::ptr::from_ref(waker.vtable()) as usize)
}

/// Returns whether the calling thread runs code of this incarnation.
fn is_here(process: &Process) -> bool {
    simulated().is_some_and(|me| std::ptr::eq(&raw const *me.process, process))
}

impl Handle {
    fn into_waker(self: Rc<Self>) -> Waker {
        // SAFETY: the functions match the data.
        unsafe { Waker::from_raw(RawWaker::new(Rc::into_raw(self).cast(), &VTABLE)) }
    }

    fn wake(self: Rc<Self>) {
        let Some(process) = self.process.upgrade().filter(|process| process.is_alive()) else { return };
        if is_here(&process) {
            return self.waker.wake_by_ref();
        }
        interpose::outside(|| {
            process.wakers.due.borrow_mut().push(self);
            run_waking_thread(&process);
        });
    }
}

impl Drop for Handle {
    fn drop(&mut self) {
        // SAFETY: the field is not used afterwards.
        let waker = ManuallyDrop::new(unsafe { ManuallyDrop::take(&mut self.waker) });
        let Some(process) = self.process.upgrade().filter(|process| process.is_alive()) else { return };
        let is_full = interpose::outside(|| {
            let wakers = &process.wakers;
            let mut handles = wakers.handles.borrow_mut();
            let address = address_of(&waker);
            if handles.get(&address).is_some_and(|handle| handle.strong_count() == 0) {
                handles.remove(&address);
            }
            wakers.unused.borrow().len() >= UNUSED_MAX
        });
        if is_here(&process) {
            return drop(ManuallyDrop::into_inner(waker));
        }
        interpose::outside(|| {
            process.wakers.unused.borrow_mut().push(waker);
            if is_full {
                run_waking_thread(&process);
            }
        });
    }
}

/// Resumes the waking thread; the first call starts it.
fn run_waking_thread(process: &Rc<Process>) {
    if let Some(thread) = process.wakers.thread.get() {
        return thread.wake();
    }
    match Thread::spawn_hidden(process, Box::new(serve), NAME) {
        Ok(thread) => drop(process.wakers.thread.set(thread)),
        Err(number) => {
            let error = std::io::Error::from_raw_os_error(number);
            let message = format!("failed to start a thread that wakes the tasks of the process: {error}");
            runtime::current().fail(Cause::Error { message }, Some(process.id));
        }
    }
}

/// The waking thread: calls and drops wakers as code of the program.
fn serve() -> *mut c_void {
    let me = me().expect("this is a hosted thread");
    // Signals are for the threads that the program knows.
    interpose::outside(|| signals::set_mask(me, u64::MAX));
    loop {
        let (due, unused) =
            interpose::outside(|| wait::until(me, "wakes from the simulation", None, |me| me.process.wakers.take()))
                .expect("there is no time limit");
        let called = catch_unwind(AssertUnwindSafe(|| {
            for handle in due {
                handle.waker.wake_by_ref();
            }
            for waker in unused {
                drop(ManuallyDrop::into_inner(waker));
            }
        }));
        if called.is_err() {
            interpose::outside(|| {
                let caught = take_panic();
                let cause = Cause::Panic { message: caught.message, site: caught.site };
                runtime::current().fail(cause, Some(me.process.id));
                me.stop()
            });
        }
    }
}

impl Wakers {
    /// Returns the wakers to call and those to drop, if there are any.
    #[expect(clippy::type_complexity, reason = "the two lists of this type")]
    fn take(&self) -> Option<(Vec<Rc<Handle>>, Vec<ManuallyDrop<Waker>>)> {
        let (due, unused) = (mem::take(&mut *self.due.borrow_mut()), mem::take(&mut *self.unused.borrow_mut()));
        (!due.is_empty() || !unused.is_empty()).then_some((due, unused))
    }
}
