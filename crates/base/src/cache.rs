//! Hints to the processor's cache. They have no effect on a run.

const LINE: usize = 64;
/// Maximum number of bytes that are loaded. Futures can be large, and mostly use their first bytes.
const BYTES_MAX: usize = 20 * LINE;

/// Starts to load a value into the cache, without waiting for it. Does nothing on other processors than x86-64.
#[inline]
pub fn prefetch<T: ?Sized>(value: &T) {
    let first = std::ptr::from_ref(value).cast::<i8>();
    let before = first.addr() % LINE;
    for offset in (0..before + size_of_val(value).min(BYTES_MAX)).step_by(LINE) {
        load(first.wrapping_add(offset));
    }
}

#[cfg(target_arch = "x86_64")]
#[inline]
fn load(at: *const i8) {
    use std::arch::x86_64::{_MM_HINT_T0, _mm_prefetch};
    // SAFETY: a prefetch accesses no memory, so any address is valid.
    unsafe { _mm_prefetch::<_MM_HINT_T0>(at) };
}

#[cfg(not(target_arch = "x86_64"))]
const fn load(_: *const i8) {}
