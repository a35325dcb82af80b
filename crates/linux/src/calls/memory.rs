//! Calls for memory that is mapped already.

use std::ffi::c_int;

use crate::arch::page_size;
use crate::errno::Errno;
use crate::memory::{Pages, Ptr};
use crate::thread::Thread;

pub(super) fn mprotect(me: &Thread, address: usize, len: usize, protection: c_int) -> Result<(), Errno> {
    Pages { address, len }.protect(me, protection)
}

/// Discards pages or keeps them from children, and ignores advice that changes no contents.
pub(super) fn madvise(me: &Thread, address: usize, len: usize, advice: c_int) -> Result<(), Errno> {
    let real = match advice {
        // After a real `MADV_FREE`, the contents would depend on the free memory of the real machine.
        libc::MADV_DONTNEED | libc::MADV_FREE => libc::MADV_DONTNEED,
        libc::MADV_DONTFORK | libc::MADV_DOFORK | libc::MADV_WIPEONFORK | libc::MADV_KEEPONFORK => advice,
        libc::MADV_NORMAL..=libc::MADV_WILLNEED | libc::MADV_MERGEABLE..=libc::MADV_PAGEOUT => return Ok(()),
        _ => return Err(Errno(libc::EINVAL)),
    };
    Pages { address, len }.advise(me, real)
}

/// Reports each mapped page as resident.
pub(super) fn mincore(me: &Thread, address: usize, len: usize, into: Ptr<u8>) -> Result<(), Errno> {
    len.checked_next_multiple_of(page_size()).and_then(|len| address.checked_add(len)).ok_or(Errno(libc::ENOMEM))?;
    Pages { address, len }.sync(me, libc::MS_ASYNC)?;
    into.write_slice(me, &vec![1; len.div_ceil(page_size())])
}

/// Needs no barrier, because only one thread runs at a time. Command 0 returns the set of the others.
pub(super) const fn membarrier(_: &Thread, command: u32, flags: u32) -> Result<u32, Errno> {
    const COMMANDS: u32 = 0x7f;
    match (command, flags) {
        (0, 0) => Ok(COMMANDS),
        (..=COMMANDS, 0) if command.is_power_of_two() => Ok(0),
        _ => Err(Errno(libc::EINVAL)),
    }
}
