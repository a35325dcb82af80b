//! The system's allocator, with the assertion that no signal handler of the simulator uses it.

use std::alloc::{GlobalAlloc, Layout, System};

use tumult_interpose::forbid_in_handler;

struct Checked;

#[global_allocator]
static ALLOCATOR: Checked = Checked;

// SAFETY: every block comes from the system allocator and returns to it.
unsafe impl GlobalAlloc for Checked {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        forbid_in_handler("allocates");
        // SAFETY: the caller passes a layout of non-zero size.
        unsafe { System.alloc(layout) }
    }

    unsafe fn alloc_zeroed(&self, layout: Layout) -> *mut u8 {
        forbid_in_handler("allocates");
        // SAFETY: this function has the same contract as that of `System`.
        unsafe { System.alloc_zeroed(layout) }
    }

    unsafe fn realloc(&self, block: *mut u8, layout: Layout, len: usize) -> *mut u8 {
        forbid_in_handler("allocates");
        // SAFETY: the block is from `System` with this layout, and the caller has chosen a valid size.
        unsafe { System.realloc(block, layout, len) }
    }

    unsafe fn dealloc(&self, block: *mut u8, layout: Layout) {
        forbid_in_handler("frees memory");
        // SAFETY: the block is from `System` with this layout.
        unsafe { System.dealloc(block, layout) };
    }
}
