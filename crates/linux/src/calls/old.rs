//! The former way to define libc's functions, until all have a row in a table.

#![allow(dead_code, reason = "its users are being converted")]

use std::ffi::{CStr, c_int, c_void};

use libc::iovec;

use crate::errno::Errno;
use crate::memory::Ptr;
use crate::thread::{Thread, me};

/// The return value with which a function reports a failure.
pub(super) trait Failing: Copy {
    const FAILED: Self;
}
macro_rules! failing {
    ($($type:ty),*) => { $(impl Failing for $type { const FAILED: Self = -1; })* };
}
failing!(i32, i64, isize);
impl<T> Failing for *mut T {
    const FAILED: Self = std::ptr::null_mut();
}
impl<T> Failing for *const T {
    const FAILED: Self = std::ptr::null();
}
impl Failing for u32 {
    const FAILED: Self = u32::MAX;
}
impl Failing for usize {
    const FAILED: Self = usize::MAX;
}
impl Failing for u64 {
    const FAILED: Self = 0;
}
impl Failing for () {
    const FAILED: Self = ();
}

pub(super) fn answer<R: Failing>(body: impl FnOnce(&'static Thread) -> Result<R, Errno>) -> R {
    let me = me().expect("only hosted threads are answered");
    super::entry::counted(me, || body(me)).unwrap_or_else(|error| {
        tumult_interpose::errno::set(error.0);
        R::FAILED
    })
}

/// Defines libc's functions. Each definition is a closure that takes the calling thread.
macro_rules! libc_calls {
    (@answer $me:ident, $body:expr) => { $crate::calls::answer($body) };
    (@answer $me:ident, $body:expr, inline) => { $crate::calls::answer($body) };
    ($(
        $(#[$attribute:meta])*
        fn $name:ident($($argument:ident: $type:ty),* $(,)?) $(-> $ret:ty)? = $body:expr $(, $inline:ident)?;
    )*) => {
        $(
            $(#[$attribute])*
            ///
            /// # Safety
            /// The contract of libc's function applies.
            #[unsafe(no_mangle)]
            pub(crate) unsafe extern "C" fn $name($($argument: $type),*) $(-> $ret)? {
                const NAME: &std::ffi::CStr = $crate::calls::name(concat!(stringify!($name), "\0"));
                static REAL: ::tumult_interpose::Real<unsafe extern "C" fn($($type),*) $(-> $ret)?> =
                    // SAFETY: the type matches the function's signature.
                    unsafe { ::tumult_interpose::Real::new(NAME) };
                ::tumult_interpose::in_original!($name($($argument),*): unsafe extern "C" fn($($type),*) $(-> $ret)?);
                if let Some(me) = $crate::thread::simulated() {
                    me.calls(NAME);
                    #[allow(unused_unsafe, reason = "not every definition uses pointers")]
                    return $crate::calls::libc_calls!(@answer me, $body $(, $inline)?);
                }
                match REAL.get() {
                    // SAFETY: the caller keeps libc's contract.
                    Some(real) => unsafe { real($($argument),*) },
                    None => $crate::calls::Failing::FAILED,
                }
            }
        )*

        /// Returns the functions of this group with their names.
        pub(super) fn defined() -> Vec<(&'static std::ffi::CStr, *const std::ffi::c_void)> {
            vec![$(($crate::calls::name(concat!(stringify!($name), "\0")), $name as *const std::ffi::c_void)),*]
        }
    };
}
pub(super) use libc_calls;

/// Converts a string that ends with a zero to a C string.
pub(super) const fn name(text: &'static str) -> &'static CStr {
    match CStr::from_bytes_with_nul(text.as_bytes()) {
        Ok(name) => name,
        Err(_) => panic!("the name must contain exactly one zero, at its end"),
    }
}

/// Maximum number of bytes of one call, as on Linux. Longer requests are shortened to it.
const LONGEST: usize = 0x7fff_f000;

/// Returns the `len` bytes at `from`, at most [`LONGEST`].
///
/// # Safety
/// `len` bytes at `from` are readable while the result is in use.
pub(in crate::calls) unsafe fn bytes<'a>(from: *const c_void, len: usize) -> Result<&'a [u8], Errno> {
    match len.min(LONGEST) {
        0 => Ok(&[]),
        _ if from.is_null() || len.cast_signed() < 0 => Err(Errno(libc::EFAULT)),
        // SAFETY: guaranteed by the caller.
        len => Ok(unsafe { std::slice::from_raw_parts(from.cast(), len) }),
    }
}

/// Returns the `len` bytes at `into` for writing, at most [`LONGEST`].
///
/// # Safety
/// `len` bytes at `into` are writable while the result is in use.
pub(in crate::calls) unsafe fn bytes_mut<'a>(into: *mut c_void, len: usize) -> Result<&'a mut [u8], Errno> {
    match len.min(LONGEST) {
        0 => Ok(&mut []),
        _ if into.is_null() || len.cast_signed() < 0 => Err(Errno(libc::EFAULT)),
        // SAFETY: guaranteed by the caller.
        len => Ok(unsafe { std::slice::from_raw_parts_mut(into.cast(), len) }),
    }
}

/// Returns the `count` buffers at `parts`.
///
/// # Safety
/// `count` buffers at `parts`, and the memory to which they point, are valid while the result is in use.
pub(in crate::calls) unsafe fn parts<'a>(parts: *const iovec, count: c_int) -> Result<&'a [iovec], Errno> {
    match usize::try_from(count) {
        Ok(0) => Ok(&[]),
        // Linux's limit (`UIO_MAXIOV`).
        Ok(count @ 1..=1024) if !parts.is_null() => {
            // SAFETY: guaranteed by the caller.
            let parts = unsafe { std::slice::from_raw_parts(parts, count) };
            let total = parts.iter().try_fold(0_isize, |total, part| total.checked_add_unsigned(part.iov_len));
            total.map(|_| parts).ok_or(Errno(libc::EINVAL))
        }
        _ => Err(Errno(libc::EINVAL)),
    }
}

pub(in crate::calls) fn readv_at_fd(me: &Thread, fd: c_int, list: *const iovec, count: c_int) -> Result<isize, Errno> {
    super::descriptors::readv(me, fd, Ptr::from_raw(list).cast(), count).map(usize::cast_signed)
}

/// Copies `from` into `parts`, one after the other.
///
/// # Safety
/// The parts are writable.
pub(in crate::calls) unsafe fn scatter(mut from: &[u8], parts: &[iovec]) {
    for part in parts {
        let n = part.iov_len.min(from.len());
        // SAFETY: guaranteed by the caller.
        unsafe { std::ptr::copy_nonoverlapping(from.as_ptr(), part.iov_base.cast(), n) };
        from = &from[n..];
    }
}

/// Concatenates the bytes of `parts`.
///
/// # Safety
/// The parts are readable.
pub(in crate::calls) unsafe fn gather(parts: &[iovec]) -> Result<Vec<u8>, Errno> {
    let mut whole = Vec::with_capacity(parts.iter().map(|p| p.iov_len).sum());
    for part in parts {
        // SAFETY: guaranteed by the caller.
        whole.extend_from_slice(unsafe { bytes(part.iov_base, part.iov_len) }?);
    }
    Ok(whole)
}

/// Writes the parts one by one, for direct I/O, which needs the caller's aligned buffers. `write` also gets the number
/// of bytes that were written before.
///
/// # Safety
/// The parts are readable.
pub(in crate::calls) unsafe fn write_each(
    parts: &[iovec],
    mut write: impl FnMut(&[u8], usize) -> Result<usize, Errno>,
) -> Result<isize, Errno> {
    let mut done = 0;
    for part in parts {
        // SAFETY: guaranteed by the caller.
        match write(unsafe { bytes(part.iov_base, part.iov_len) }?, done) {
            Ok(n) => done += n,
            Err(_) if done > 0 => break,
            Err(error) => return Err(error),
        }
    }
    Ok(done.cast_signed())
}
