//! `getrandom` and `getentropy`.

use std::ffi::{c_int, c_uint, c_void};
use std::slice;

use super::super::hook::{self, Hooks};
use super::errno;
use super::real::Real;
use crate::in_original;

/// Maximum number of bytes that Linux returns from one call, as for every read.
const LEN_MAX: usize = 0x7fff_f000;

/// POSIX's limit for `getentropy`, which fills the whole buffer or fails.
const GETENTROPY_LEN_MAX: usize = 256;

type Getrandom = unsafe extern "C" fn(*mut c_void, usize, c_uint) -> isize;
// SAFETY: `Getrandom` is the C signature of `getrandom`.
static GETRANDOM: Real<Getrandom> = unsafe { Real::new(c"getrandom") };

/// # Safety
/// Same as for libc's function.
#[unsafe(no_mangle)]
pub(super) unsafe extern "C" fn getrandom(into: *mut c_void, len: usize, flags: c_uint) -> isize {
    in_original!(getrandom(into, len, flags): Getrandom);
    if let Some(hooks) = hook::current() {
        let contradiction = libc::GRND_RANDOM | libc::GRND_INSECURE;
        let known = contradiction | libc::GRND_NONBLOCK;
        if flags & !known != 0 || flags & contradiction == contradiction {
            return errno::fail(libc::EINVAL);
        }
        // SAFETY: the caller of `getrandom` passes a buffer of `len` bytes.
        return unsafe { fill(hooks, into.cast(), len) };
    }
    let Some(real) = GETRANDOM.get() else { return -1 };
    // SAFETY: glibc's `getrandom` gets the caller's own arguments, and has the same contract.
    unsafe { real(into, len, flags) }
}

type Getentropy = unsafe extern "C" fn(*mut c_void, usize) -> c_int;
// SAFETY: `Getentropy` is the C signature of `getentropy`.
static GETENTROPY: Real<Getentropy> = unsafe { Real::new(c"getentropy") };

/// # Safety
/// Same as for libc's function.
#[unsafe(no_mangle)]
pub(super) unsafe extern "C" fn getentropy(into: *mut c_void, len: usize) -> c_int {
    in_original!(getentropy(into, len): Getentropy);
    if let Some(hooks) = hook::current() {
        if len > GETENTROPY_LEN_MAX {
            return errno::fail(libc::EIO);
        }
        // SAFETY: the caller of `getentropy` passes a buffer of `len` bytes.
        return if unsafe { fill(hooks, into.cast(), len) } < 0 { -1 } else { 0 };
    }
    let Some(real) = GETENTROPY.get() else { return -1 };
    // SAFETY: glibc's `getentropy` gets the caller's own arguments, and has the same contract.
    unsafe { real(into, len) }
}

/// Fills the buffer with random bytes of the current process and returns their number, or −1 with `errno` set.
///
/// # Safety
/// If `into` is not null, `len` bytes can be written there; they need not be initialised.
pub(super) unsafe fn fill(hooks: &Hooks, into: *mut u8, len: usize) -> isize {
    let len = len.min(LEN_MAX);
    if len == 0 {
        return 0;
    }
    if into.is_null() {
        return errno::fail(libc::EFAULT);
    }
    // SAFETY: `into` is not null, so it has room for `len` bytes. Writing zeros initialises them, as a slice requires.
    let bytes = unsafe {
        into.write_bytes(0, len);
        slice::from_raw_parts_mut(into, len)
    };
    errno::call_hook(|| (hooks.fill)(bytes));
    len as isize
}

#[cfg(test)]
mod tests {
    use std::ptr;

    use super::super::super::testing::{set_entropy, simulated};
    use crate::linux::errno;

    fn getrandom(len: usize, flags: u32) -> (isize, Vec<u8>) {
        let mut bytes = vec![0; len];
        // SAFETY: the buffer has the given length.
        let got = unsafe { libc::getrandom(bytes.as_mut_ptr().cast(), len, flags) };
        (got, bytes)
    }

    fn getentropy(len: usize) -> (i32, Vec<u8>) {
        let mut bytes = vec![0; len];
        // SAFETY: the buffer has the given length.
        let got = unsafe { libc::getentropy(bytes.as_mut_ptr().cast(), len) };
        (got, bytes)
    }

    #[test]
    fn getrandom_is_simulated_inside_and_real_outside() {
        set_entropy(5);
        errno::set(libc::EXDEV);
        assert_eq!(simulated(|| getrandom(3, 0)), (3, vec![5, 6, 7]));
        assert_eq!(simulated(|| getrandom(2, libc::GRND_INSECURE)), (2, vec![8, 9]));
        assert_eq!(errno::get(), libc::EXDEV);
        assert_ne!(getrandom(16, 0), getrandom(16, 0));
    }

    #[test]
    fn getrandom_rejects_the_same_arguments_as_the_kernel() {
        let mut byte = 0_u8;
        let (valid, contradiction) = (&raw mut byte, libc::GRND_RANDOM | libc::GRND_INSECURE);
        for (into, flags, error) in
            [(valid, 8, libc::EINVAL), (valid, contradiction, libc::EINVAL), (ptr::null_mut(), 0, libc::EFAULT)]
        {
            // SAFETY: the byte can be written, and the simulation rejects a null pointer.
            assert_eq!(simulated(|| (unsafe { libc::getrandom(into.cast(), 1, flags) }, errno::get())), (-1, error));
            // Since glibc 2.41, the real function uses the vDSO, which checks less.
            // SAFETY: the kernel checks the address.
            let real = unsafe { libc::syscall(libc::SYS_getrandom, into, 1_usize, flags) };
            assert_eq!((real, errno::get()), (-1, error));
        }
    }

    #[test]
    fn empty_request_consumes_no_random_numbers() {
        set_entropy(5);
        assert_eq!(simulated(|| getrandom(0, 0)).0, 0);
        assert_eq!(simulated(|| getrandom(1, 0)).1, [5]);
    }

    #[test]
    fn getentropy_is_simulated_inside_and_real_outside() {
        set_entropy(5);
        assert_eq!(simulated(|| getentropy(3)), (0, vec![5, 6, 7]));
        assert_ne!(getentropy(16), getentropy(16));
        for refused in [simulated(|| (getentropy(257).0, errno::get())), (getentropy(257).0, errno::get())] {
            assert_eq!(refused, (-1, libc::EIO));
        }
    }
}
