//! The calling thread's stack as a list of addresses, which identifies a place in the code without a symbol lookup.

use std::ffi::{c_int, c_void};

use super::arch;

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

/// A function that is running on the calling thread's stack.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Frame {
    /// The start of the function, and the address at which it continues.
    pub(super) function: usize,
    pub(super) continuation: usize,
    /// Its stack pointer, and that of the nearest callee that uses the stack.
    pub(super) stack: usize,
    pub(super) callee_stack: usize,
}

impl Frame {
    /// Returns the address and the contents of the word on the stack from which the callee learns where to return.
    pub(super) fn return_address(&self) -> Option<(usize, usize)> {
        // SAFETY: frames are only lent to a visitor, which runs on their stack.
        unsafe { arch::place_of_return_address(self).map(|at| (at, word_at(at))) }
    }
}

/// Calls `is_last` for each frame of the calling thread's stack, innermost first. Returns whether that has ended the visit.
pub(super) fn visit_frames(is_last: &mut dyn FnMut(&Frame) -> bool) -> bool {
    type State<'a> = (&'a mut dyn FnMut(&Frame) -> bool, Option<Frame>, bool);
    extern "C" fn visit(context: *mut c_void, argument: *mut c_void) -> c_int {
        // SAFETY: `argument` is the state below.
        let (is_last, last, has_ended) = unsafe { &mut *argument.cast::<State<'_>>() };
        // SAFETY: the unwinder passes a frame of this stack.
        let (function, continuation, stack) =
            unsafe { (_Unwind_GetRegionStart(context), _Unwind_GetIP(context), _Unwind_GetCFA(context)) };
        let callee_stack = last.map_or(stack, |it| if it.stack == stack { it.callee_stack } else { it.stack });
        *has_ended = is_last(last.insert(Frame { function, continuation, stack, callee_stack }));
        if *has_ended { URC_NORMAL_STOP } else { URC_NO_REASON }
    }
    let mut state: State<'_> = (is_last, None, false);
    // SAFETY: `visit` has the signature that the unwinder calls, and the state outlives the call.
    unsafe { _Unwind_Backtrace(visit, (&raw mut state).cast()) };
    state.2
}

/// # Safety
/// The address is aligned, and on the calling thread's stack.
pub(super) unsafe fn word_at(address: usize) -> usize {
    // SAFETY: the word is mapped. It may be uninitialised, so it is read like memory of a device.
    unsafe { (address as *const usize).read_volatile() }
}

/// The return addresses on a stack, with their places. They show that the stack is still the same, in much less time than
/// unwinding takes.
#[derive(Debug)]
pub struct ReturnAddresses(Vec<(usize, usize)>);

impl ReturnAddresses {
    /// Notes the return addresses on the calling thread's stack beyond `from`, an address in the frame of a caller.
    pub fn beyond(from: usize) -> Self {
        let mut all: Vec<(usize, usize)> = vec![];
        visit_frames(&mut |frame| {
            all.extend(frame.return_address().filter(|(at, _)| *at > from));
            false
        });
        Self(all)
    }

    /// Returns whether they are in the same places again. The caller must be on the same stack, at the same depth.
    pub fn are_unchanged(&self) -> bool {
        // SAFETY: the words are on the stack of the caller.
        self.0.iter().all(|(at, value)| unsafe { word_at(*at) } == *value)
    }
}
