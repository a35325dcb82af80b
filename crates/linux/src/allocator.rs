//! Allocations as preemption points for the threads of an unmodified program.
//!
//! Otherwise a hosted thread is only preempted at libc calls. With this allocator, a test also finds races between
//! steps that allocate but make no libc call, as most code does. Programs declare it, because a simulated `malloc` would
//! slow every test, conflict with other allocators, and switch threads while glibc holds locks.

use std::alloc::{GlobalAlloc, Layout, System};
use std::sync::atomic::{AtomicBool, Ordering};

use super::calls::counted;
use super::thread::{Thread, simulated};
use super::wait;
use tumult_interpose::{forbid_in_handler, in_original};
use tumult_runtime::runtime;

/// The system allocator with preemption points: it sometimes lets other threads of the same process run first, if
/// `Sim::preempt_at_allocations` enables this. Otherwise it costs one branch.
///
/// ```
/// # mod tumult_sim { pub mod process { pub use tumult_linux::Preempting; } }
/// #[global_allocator]
/// static ALLOCATOR: tumult_sim::process::Preempting = tumult_sim::process::Preempting;
/// ```
#[derive(Clone, Copy, Debug, Default)]
pub struct Preempting;

/// Whether this is the program's allocator; set at the first allocation.
static IN_USE: AtomicBool = AtomicBool::new(false);

/// Returns whether [`Preempting`] is the program's allocator.
pub fn is_in_use() -> bool {
    drop(std::hint::black_box(Box::new(0_u8)));
    IN_USE.load(Ordering::Relaxed)
}

// SAFETY: every block comes from the system allocator and returns to it.
unsafe impl GlobalAlloc for Preempting {
    #[inline]
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        preempt();
        // SAFETY: `GlobalAlloc` requires a layout of non-zero size from the caller too.
        unsafe { System.alloc(layout) }
    }

    #[inline]
    unsafe fn alloc_zeroed(&self, layout: Layout) -> *mut u8 {
        preempt();
        // SAFETY: `GlobalAlloc` requires a layout of non-zero size from the caller too.
        unsafe { System.alloc_zeroed(layout) }
    }

    #[inline]
    unsafe fn dealloc(&self, block: *mut u8, layout: Layout) {
        // SAFETY: the block is from this allocator with this layout, and so from `System`.
        unsafe { System.dealloc(block, layout) };
    }

    #[inline]
    unsafe fn realloc(&self, block: *mut u8, layout: Layout, len: usize) -> *mut u8 {
        preempt();
        // SAFETY: the block is from `System` with this layout, and the caller has chosen a valid size.
        unsafe { System.realloc(block, layout, len) }
    }
}

/// Preempts only code of the user. The simulator may have borrowed the world, and libc allocates internally.
#[inline]
fn preempt() {
    forbid_in_handler("allocates");
    match simulated() {
        Some(me) => may_yield(me),
        None if !IN_USE.load(Ordering::Relaxed) => IN_USE.store(true, Ordering::Relaxed),
        None => {}
    }
}

fn may_yield(me: &'static Thread) {
    in_original!(may_yield(me): fn(&'static Thread));
    if !me.machine().is_threaded() {
        return;
    }
    let run = runtime::current();
    let Some(probability) = run.preempts_at_allocations.get() else { return };
    // The program may be in a function of the simulation, which has borrowed the world.
    if run.unpreempted.get() > 0 || run.world.try_borrow_mut().is_err() {
        return;
    }
    if probability.hit(me.draw_of_allocation()) {
        let _ = counted(me, || {
            wait::yield_now(me);
            Ok(())
        });
    }
}
