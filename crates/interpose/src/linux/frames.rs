//! The calling thread's stack as a list of addresses, which identifies a place in the code without a symbol lookup.

use std::ffi::{c_int, c_void};

unsafe extern "C" {
    fn _Unwind_Backtrace(visit: extern "C" fn(*mut c_void, *mut c_void) -> c_int, argument: *mut c_void) -> c_int;
    fn _Unwind_GetIP(frame: *mut c_void) -> usize;
    fn _Unwind_GetCFA(frame: *mut c_void) -> usize;
    fn _Unwind_GetRegionStart(frame: *mut c_void) -> usize;
}

/// The result with which a visitor continues with the next frame.
const URC_NO_REASON: c_int = 0;
/// The result with which it ends the unwinding.
const URC_NORMAL_STOP: c_int = 4;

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

/// Calls `is_last` for each frame of the calling thread's stack, innermost first, with the start of its function and its stack
/// pointer. Returns whether that has ended the visit.
pub(super) fn visit_frames(is_last: &mut dyn FnMut(usize, usize) -> bool) -> bool {
    type State<'a> = (&'a mut dyn FnMut(usize, usize) -> bool, bool);
    extern "C" fn visit(frame: *mut c_void, argument: *mut c_void) -> c_int {
        // SAFETY: `argument` is the state below. The unwinder passes a frame of this stack.
        let ((is_last, has_ended), start, pointer) =
            unsafe { (&mut *argument.cast::<State<'_>>(), _Unwind_GetRegionStart(frame), _Unwind_GetCFA(frame)) };
        *has_ended = is_last(start, pointer);
        if *has_ended { URC_NORMAL_STOP } else { URC_NO_REASON }
    }
    let mut state: State<'_> = (is_last, false);
    // SAFETY: `visit` has the signature that the unwinder calls, and the state outlives the call.
    unsafe { _Unwind_Backtrace(visit, (&raw mut state).cast()) };
    state.1
}

/// The return addresses on a stack, with their places. They show that the stack is still the same, in much less time than
/// unwinding takes.
#[derive(Debug)]
pub struct ReturnAddresses(Vec<(usize, usize)>);

impl ReturnAddresses {
    /// Notes the return addresses on the calling thread's stack beyond `from`, an address in the frame of a caller.
    pub fn beyond(from: usize) -> Self {
        let mut all: Vec<(usize, usize)> = vec![];
        visit_frames(&mut |_, pointer| {
            let at = pointer - size_of::<usize>();
            // SAFETY: the address at which a frame continues is the last word before it.
            all.extend((at > from).then(|| (at, unsafe { (at as *const usize).read() })));
            false
        });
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
