//! Separates the frames of a function from those of its callers, so that the callers' pages of the stack can be
//! overwritten while the function runs.

use std::hint::black_box;
use std::mem::MaybeUninit;

/// The size of a page on the systems that restore memory.
pub(super) const PAGE: usize = 4 << 10;

/// Calls `f` with the beginning of a page. The frames of `f` are below this address, and those of the caller above.
#[inline(never)]
pub(super) fn call_below(f: &dyn Fn(usize)) {
    let mut gap = MaybeUninit::<[u8; PAGE]>::uninit();
    let boundary = black_box(&mut gap).as_ptr().addr().next_multiple_of(PAGE);
    // The compiler must neither inline the function nor free the gap before the call.
    black_box(f)(boundary);
    black_box(&mut gap);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn boundary_lies_between_the_two_frames() {
        let outer = 0_u8;
        call_below(&|boundary| {
            let inner = 0_u8;
            let [inner, outer] = [&inner, &outer].map(|local| std::ptr::from_ref(black_box(local)).addr());
            assert!(inner < boundary && boundary <= outer && boundary.is_multiple_of(PAGE));
        });
    }
}
