//! The objects that the dynamic linker has loaded: the executable, and its libraries.

use std::ffi::{c_int, c_void};

use libc::dl_phdr_info;

use super::real::Real;

/// The function that [`visit_objects`] calls. A result other than 0 ends the iteration.
pub(super) type Visit = unsafe extern "C" fn(*mut dl_phdr_info, usize, *mut c_void) -> c_int;
pub(super) type Iterate = unsafe extern "C" fn(Visit, *mut c_void) -> c_int;

/// Calls libc's `dl_iterate_phdr`.
///
/// # Safety
/// Same as for libc's function.
pub(super) unsafe fn visit_objects(visit: Visit, argument: *mut c_void) -> c_int {
    // SAFETY: `Iterate` is the C signature of `dl_iterate_phdr`.
    static ITERATE: Real<Iterate> = unsafe { Real::new(c"dl_iterate_phdr") };
    // SAFETY: the caller passes a visitor together with the argument that it expects.
    ITERATE.get().map_or(0, |iterate| unsafe { iterate(visit, argument) })
}

/// Returns the description of the executable, as the calling thread sees it.
pub fn executable_object() -> dl_phdr_info {
    unsafe extern "C" fn first(object: *mut dl_phdr_info, _: usize, into: *mut c_void) -> c_int {
        // SAFETY: the caller passes the object and the variable.
        unsafe { into.cast::<dl_phdr_info>().write(object.read()) };
        1
    }
    // SAFETY: all zero bits are a valid value, and the callback gets the argument that it expects.
    unsafe {
        let mut object: dl_phdr_info = std::mem::zeroed();
        visit_objects(first, (&raw mut object).cast());
        object
    }
}
