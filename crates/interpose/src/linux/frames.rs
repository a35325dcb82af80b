//! The calling thread's stack as a list of addresses, which identifies a place in the code without a symbol lookup.

use std::ffi::{c_int, c_void};

unsafe extern "C" {
    fn _Unwind_Backtrace(visit: extern "C" fn(*mut c_void, *mut c_void) -> c_int, argument: *mut c_void) -> c_int;
    fn _Unwind_GetIP(frame: *mut c_void) -> usize;
    fn _Unwind_GetCFA(frame: *mut c_void) -> usize;
}

/// The result with which a visitor continues with the next frame.
const URC_NO_REASON: c_int = 0;

/// Writes all return addresses of the calling thread's stack to `into`, innermost first.
pub(in super::super) fn frames(into: &mut Vec<usize>) {
    extern "C" fn visit(frame: *mut c_void, argument: *mut c_void) -> c_int {
        // SAFETY: `argument` is `into`, which nothing else uses meanwhile. The unwinder passes a frame of this stack.
        unsafe { (*argument.cast::<Vec<usize>>()).push(_Unwind_GetIP(frame)) };
        URC_NO_REASON
    }
    into.clear();
    // SAFETY: `visit` has the signature that the unwinder calls, and the vector outlives the call.
    unsafe { _Unwind_Backtrace(visit, std::ptr::from_mut(into).cast()) };
}

/// The return addresses on a stack, with their places. They show that the stack is still the same, in much less time than
/// unwinding takes.
#[derive(Debug)]
pub struct ReturnAddresses(Vec<(usize, usize)>);

impl ReturnAddresses {
    /// Notes the return addresses on the calling thread's stack beyond `from`, an address in the frame of a caller.
    pub fn beyond(from: usize) -> Self {
        extern "C" fn visit(frame: *mut c_void, argument: *mut c_void) -> c_int {
            // SAFETY: `argument` is the vector below. The unwinder passes a frame of this stack, and the address at which
            // it continues is the last word before the frame.
            unsafe {
                let at = _Unwind_GetCFA(frame) - size_of::<usize>();
                (*argument.cast::<Vec<(usize, usize)>>()).push((at, (at as *const usize).read()));
            }
            URC_NO_REASON
        }
        let mut all: Vec<(usize, usize)> = vec![];
        // SAFETY: `visit` has the signature that the unwinder calls, and the vector outlives the call.
        unsafe { _Unwind_Backtrace(visit, (&raw mut all).cast()) };
        all.retain(|(at, _)| *at > from);
        Self(all)
    }

    /// Returns whether they are in the same places again. The caller must be on the same stack, at the same depth. On
    /// other processors than x86-64, the place of a return address varies, and the result is false.
    pub fn are_unchanged(&self) -> bool {
        // SAFETY: the words are on the stack of the caller.
        let is_there = |(at, value): &(usize, usize)| unsafe { (*at as *const usize).read() } == *value;
        cfg!(target_arch = "x86_64") && self.0.iter().all(is_there)
    }
}
