//! Random functions of libc that do not call its exported `getrandom`. They use the randomness of the current process.

use crate::calls::ANSWERS;
use crate::errno::Errno;
use crate::memory::Ptr;
use crate::thread::Thread;

pub(super) fn arc4random(_: &Thread) -> Result<u32, Errno> {
    let mut bytes = [0; 4];
    (ANSWERS.fill)(&mut bytes);
    Ok(u32::from_ne_bytes(bytes))
}

pub(super) fn arc4random_buf(me: &Thread, into: Ptr<u8>, len: usize) -> Result<(), Errno> {
    let draw = |room: &mut [u8]| {
        (ANSWERS.fill)(room);
        Ok(room.len())
    };
    if len == 0 { Ok(()) } else { into.fill_slice(me, len, draw).map(drop) }
}

/// Returns a random number below `bound`. All numbers are equally likely, to within one in four billion.
pub(super) fn arc4random_uniform(me: &Thread, bound: u32) -> Result<u32, Errno> {
    Ok(((u64::from(arc4random(me)?) * u64::from(bound)) >> 32) as u32)
}
