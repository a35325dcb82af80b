//! Calls that work on every kind of descriptor: `read`, `write`, `close`, `dup`.

use std::ffi::{c_int, c_uint};
use std::rc::Rc;

use crate::descriptors::Open;
use crate::errno::Errno;
use crate::memory::{Buffers, IoVec, Ptr};
use crate::thread::Thread;
use crate::wait;

/// Reads from the object behind the descriptor.
pub(super) fn read(me: &Thread, fd: c_int, into: Ptr<u8>, len: usize) -> Result<usize, Errno> {
    // Each Rust program reads its mappings. Their paths decide the number of these calls, so they must draw nothing.
    if me.process.remote.is_none() || me.process.open_at(fd).is_ok_and(|open| open.object.may_interleave()) {
        wait::interleave(me);
    }
    let open = me.process.open_at(fd)?;
    open.check_alignment(into.address())?;
    into.fill(me, len, |room| open.object.read(me, room, open.wait_mode()))
}

/// Behaves like `read`, with several buffers.
pub(super) fn readv(me: &Thread, fd: c_int, list: Ptr<IoVec>, count: c_int) -> Result<usize, Errno> {
    wait::interleave(me);
    let open = me.process.open_at(fd)?;
    let buffers = Buffers::read(me, list, count)?;
    open.check_alignment(buffers.bits())?;
    if open.object.has_message_boundaries() {
        return buffers.fill(&mut |room| open.object.read(me, room, open.wait_mode()));
    }
    let (mut done, mut how) = (0, open.wait_mode());
    for part in buffers.parts().iter().filter(|part| part.len > 0) {
        match part.base.fill(me, part.len, |room| open.object.read(me, room, how)) {
            Ok(len) => {
                done += len;
                if len < part.len {
                    break;
                }
                // Read what else is available, but do not wait for more.
                how.nonblocking = true;
            }
            Err(_) if done > 0 => break,
            Err(error) => return Err(error),
        }
    }
    Ok(done)
}

/// Writes to the object behind the descriptor.
pub(super) fn write(me: &Thread, fd: c_int, from: Ptr<u8>, len: usize) -> Result<usize, Errno> {
    let open = target_of_write(me, fd)?;
    open.check_alignment(from.address())?;
    open.object.write(me, &from.bytes(me, len)?, open.wait_mode())
}

/// Behaves like `write`, with several buffers.
pub(super) fn writev(me: &Thread, fd: c_int, list: Ptr<IoVec>, count: c_int) -> Result<usize, Errno> {
    let open = target_of_write(me, fd)?;
    let buffers = Buffers::read(me, list, count)?;
    open.check_alignment(buffers.bits())?;
    open.object.write(me, &buffers.gather()?, open.wait_mode())
}

/// Returns the object to write to. Other threads may run first, unless the object forbids it.
fn target_of_write(me: &Thread, fd: c_int) -> Result<Rc<Open>, Errno> {
    let open = me.process.open_at(fd)?;
    if !open.object.may_interleave() {
        return Ok(open);
    }
    drop(open);
    wait::interleave(me);
    me.process.open_at(fd)
}

pub(super) fn close(me: &Thread, fd: c_int) -> Result<(), Errno> {
    // The table and this function hold the only references.
    if let Ok(open) = me.process.open_at(fd)
        && Rc::strong_count(&open) == 2
        && let Some(socket) = open.object.as_socket()
    {
        socket.linger(me);
    }
    me.process.close(fd)
}

/// Closes all descriptors from `first` to `last`, or sets their `FD_CLOEXEC` flag.
pub(super) fn close_range(me: &Thread, first: c_uint, last: c_uint, flags: c_uint) -> Result<(), Errno> {
    if first > last || flags & !(libc::CLOSE_RANGE_UNSHARE | libc::CLOSE_RANGE_CLOEXEC) != 0 {
        return Err(Errno(libc::EINVAL));
    }
    let numbers = me.process.descriptors.borrow().numbers();
    for fd in numbers.into_iter().filter(|fd| (first..=last).contains(&fd.cast_unsigned())) {
        if flags & libc::CLOSE_RANGE_CLOEXEC != 0 {
            *me.process.descriptors.borrow_mut().close_on_exec(fd)? = true;
        } else {
            me.process.close(fd)?;
        }
    }
    Ok(())
}

pub(super) fn dup(me: &Thread, fd: c_int) -> Result<c_int, Errno> {
    me.process.duplicate(fd, 0, false)
}

/// Duplicates `fd` to the number `to`, which must be a standard stream or a number that the simulation has returned
/// before.
pub(super) fn dup2(me: &Thread, fd: c_int, to: c_int) -> Result<c_int, Errno> {
    if fd == to { me.process.open_at(fd).map(|_| fd) } else { me.process.duplicate_to(fd, to, false) }
}

/// Behaves like `dup2`, with flags. Fails if the two numbers are equal.
pub(super) fn dup3(me: &Thread, fd: c_int, to: c_int, flags: c_int) -> Result<c_int, Errno> {
    if fd == to || flags & !libc::O_CLOEXEC != 0 {
        return Err(Errno(libc::EINVAL));
    }
    me.process.duplicate_to(fd, to, flags & libc::O_CLOEXEC != 0)
}
