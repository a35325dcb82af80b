//! Random functions of libc that do not call its exported `getrandom`. They use the randomness of the current process.

use std::ffi::c_void;

use libc::size_t;

use super::{ANSWERS, libc_calls};
use crate::errno::Errno;

libc_calls! {
    /// Returns a random number from the current process's randomness.
    fn arc4random() -> u32 = |_| Ok::<_, Errno>(draw());

    /// Behaves like `arc4random`, but fills `len` bytes.
    fn arc4random_buf(into: *mut c_void, len: size_t) = |_| {
        if len > 0 {
            // SAFETY: libc's contract: `len` bytes can be written.
            (ANSWERS.fill)(unsafe { std::slice::from_raw_parts_mut(into.cast(), len) });
        }
        Ok::<_, Errno>(())
    };

    /// Returns a random number below `bound`. All numbers are equally likely, to within one in four billion.
    fn arc4random_uniform(bound: u32) -> u32 = |_| Ok::<_, Errno>(((u64::from(draw()) * u64::from(bound)) >> 32) as u32);
}

fn draw() -> u32 {
    let mut bytes = [0; 4];
    (ANSWERS.fill)(&mut bytes);
    u32::from_ne_bytes(bytes)
}
