//! Access to the real libc functions behind our definitions.

use std::ffi::{CStr, c_void};
use std::marker::PhantomData;
use std::mem::{size_of, transmute_copy};
use std::ptr;
use std::sync::atomic::{AtomicPtr, Ordering};

use super::errno;
use crate::{in_original, outside};

/// libc's own definition of the function `name`, of type `F`. It is the next definition after that of the executable,
/// so preloaded libraries still take effect. The address is looked up at the first call.
pub struct Real<F> {
    name: &'static CStr,
    // Relaxed ordering is enough: the address belongs to code that was loaded before the program started, so nothing is
    // published with it, and two threads that look it up at the same time find the same value.
    address: AtomicPtr<c_void>,
    of: PhantomData<F>,
}

impl<F: Copy> Real<F> {
    /// # Safety
    /// `F` is a function pointer type with which libc's function `name` may be called.
    pub const unsafe fn new(name: &'static CStr) -> Self {
        assert!(size_of::<F>() == size_of::<*mut c_void>());
        Self { name, address: AtomicPtr::new(ptr::null_mut()), of: PhantomData }
    }

    /// Returns the name of the function.
    #[inline]
    pub const fn name(&self) -> &'static CStr {
        self.name
    }

    /// Returns the function, or `None` with `errno` set to `ENOSYS` if this libc does not have it.
    #[inline]
    pub fn get(&self) -> Option<F> {
        // The load is no atomic operation of a program.
        let mut address = outside(|| self.address.load(Ordering::Relaxed));
        if address.is_null() {
            address = outside(|| self.find());
            if address.is_null() {
                errno::set(libc::ENOSYS);
                return None;
            }
        }
        // SAFETY: `new` was promised that `F` is this function's pointer type. It has the size of a pointer (asserted
        // there), and the address is not null.
        Some(unsafe { transmute_copy(&address) })
    }

    /// Looks up the address. glibc does not allocate during a successful lookup, so this also works when an allocator
    /// reads the time.
    #[cold]
    fn find(&self) -> *mut c_void {
        super::forbid_in_handler("looks up a symbol");
        let address = errno::preserved(|| next(self.name));
        self.address.store(address, Ordering::Relaxed);
        address
    }
}

/// Returns the next definition of a function after that of the executable; null if there is none.
pub(super) fn next(name: &CStr) -> *mut c_void {
    // The dynamic linker knows only the original image as a caller.
    in_original!(next(name): fn(&CStr) -> *mut c_void);
    // SAFETY: the name ends with a zero byte, and the caller of `dlsym` is code of this executable.
    let found = unsafe { libc::dlsym(libc::RTLD_NEXT, name.as_ptr()) };
    if found.is_null() { super::old_libc::substitute(name) } else { found }
}

#[cfg(test)]
mod tests {
    use super::Real;
    use crate::linux::errno;

    type Getpid = unsafe extern "C" fn() -> libc::pid_t;

    #[test]
    fn real_function_is_found_without_changing_errno() {
        // SAFETY: getpid has this type.
        let real = unsafe { Real::<Getpid>::new(c"getpid") };
        errno::set(libc::EXDEV);
        for _ in 0..2 {
            // SAFETY: getpid has no precondition.
            assert_eq!(unsafe { real.get().unwrap()() }.cast_unsigned(), std::process::id());
        }
        assert_eq!(errno::get(), libc::EXDEV);
    }

    #[test]
    fn missing_function_sets_enosys() {
        // SAFETY: never called.
        let real = unsafe { Real::<Getpid>::new(c"tumult_has_no_such_function") };
        assert!(real.get().is_none());
        assert_eq!(errno::get(), libc::ENOSYS);
    }
}
