//! Functions for descriptors and for polling that add little to a system call.

use std::ffi::{c_int, c_long, c_uint, c_ulong};

use libc::{epoll_event, pollfd, timespec};

use crate::calls::poll::{self, DescriptorSet};
use crate::calls::signals::{SET_SIZE, SignalSet};
use crate::calls::time::timeout;
use crate::calls::{descriptors, epoll, refuse};
use crate::errno::Errno;
use crate::memory::Ptr;
use crate::signals::with_mask;
use crate::thread::Thread;

/// Closes all descriptors from `first` on.
pub(super) fn closefrom(me: &Thread, first: c_int) -> Result<(), Errno> {
    descriptors::close_range(me, first.max(0).cast_unsigned(), c_uint::MAX, 0)
}

/// Returns the counter and resets it to 0. In semaphore mode, decrements it by 1 instead.
pub(super) fn eventfd_read(me: &Thread, fd: c_int, into: Ptr<u64>) -> Result<(), Errno> {
    let open = me.process.open_at(fd)?;
    let mut bytes = [0; size_of::<u64>()];
    open.object.read(me, &mut bytes, open.wait_mode())?;
    into.write(me, u64::from_ne_bytes(bytes))
}

/// Adds `amount` to the counter.
pub(super) fn eventfd_write(me: &Thread, fd: c_int, amount: u64) -> Result<(), Errno> {
    let open = me.process.open_at(fd)?;
    open.object.write(me, &amount.to_ne_bytes(), open.wait_mode()).map(drop)
}

pub(super) fn epoll_pwait(
    me: &Thread,
    fd: c_int,
    into: Ptr<epoll_event>,
    count: c_int,
    millis: c_int,
    mask: Ptr<SignalSet>,
) -> Result<usize, Errno> {
    epoll::epoll_pwait(me, fd, into, count, millis, mask, SET_SIZE)
}

pub(super) fn epoll_pwait2(
    me: &Thread,
    fd: c_int,
    into: Ptr<epoll_event>,
    count: c_int,
    limit: Ptr<timespec>,
    mask: Ptr<SignalSet>,
) -> Result<usize, Errno> {
    epoll::epoll_pwait2(me, fd, into, count, limit, mask, SET_SIZE)
}

/// Behaves like the system call, but leaves `limit` unchanged.
pub(super) fn ppoll(
    me: &Thread,
    fds: Ptr<pollfd>,
    count: usize,
    limit: Ptr<timespec>,
    mask: Ptr<SignalSet>,
) -> Result<c_int, Errno> {
    let limit = timeout(me, limit)?;
    with_mask(me, mask.read_optional(me)?, || poll::poll_within(me, fds, count, limit))
}

/// Behaves like the system call `pselect6`, but leaves `limit` unchanged.
pub(super) fn pselect(
    me: &Thread,
    count: c_int,
    read: DescriptorSet,
    write: DescriptorSet,
    other: DescriptorSet,
    limit: Ptr<timespec>,
    mask: Ptr<SignalSet>,
) -> Result<c_int, Errno> {
    let limit = timeout(me, limit)?;
    with_mask(me, mask.read_optional(me)?, || poll::select_within(me, count, [read, write, other], limit))
}

/// Returns the word of a descriptor in a set. `FD_SET` and related macros call it in C code with buffer checks.
pub(super) fn word_in_set(me: &Thread, fd: c_long) -> Result<c_long, Errno> {
    if usize::try_from(fd).is_ok_and(|fd| fd < libc::FD_SETSIZE) {
        return Ok(fd / c_long::from(c_ulong::BITS));
    }
    refuse(me, &format!("`FD_SET` with descriptor {fd}, which does not fit into a set: use `poll`"))
}
