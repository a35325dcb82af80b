//! Calls that work on every kind of descriptor: `read`, `write`, `close`, `dup`, `fcntl`.

use std::ffi::{c_int, c_uint};
use std::rc::Rc;

use super::files::locks;
use crate::descriptors::Open;
use crate::errno::Errno;
use crate::memory::{Buffers, IoVec, Ptr};
use crate::objects::pipe;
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

/// Reads and sets flags, duplicates descriptors, and locks ranges of files.
pub(super) fn fcntl(me: &Thread, fd: c_int, command: c_int, argument: usize) -> Result<c_int, Errno> {
    let number = argument as c_int;
    match command {
        libc::F_DUPFD => me.process.duplicate(fd, number, false),
        libc::F_DUPFD_CLOEXEC => me.process.duplicate(fd, number, true),
        libc::F_GETFD => Ok(c_int::from(*me.process.descriptors.borrow_mut().close_on_exec(fd)?)),
        libc::F_SETFD => {
            *me.process.descriptors.borrow_mut().close_on_exec(fd)? = number & libc::FD_CLOEXEC != 0;
            Ok(0)
        }
        libc::F_GETFL => Ok(me.process.open_at(fd)?.status.get()),
        libc::F_SETFL => set_status(me, fd, number).map(|()| 0),
        libc::F_GETPIPE_SZ => Ok(me.process.open_at(fd)?.downcast::<pipe::End>(libc::EBADF)?.capacity() as c_int),
        libc::F_SETPIPE_SZ => {
            Ok(me.process.open_at(fd)?.downcast::<pipe::End>(libc::EBADF)?.resize(argument as u32)? as c_int)
        }
        // No SIGIO is sent. Servers such as nginx ask for it, but also wait for the descriptor.
        libc::F_SETOWN => me.process.open_at(fd).map(|_| 0),
        _ if locks::is_lock_command(command) => {
            let at = Ptr::<libc::flock64>::new(argument);
            let mut lock = at.read(me)?;
            let result = locks::control(me, fd, command, &mut lock)?;
            if [libc::F_GETLK, libc::F_OFD_GETLK].contains(&command) {
                at.write(me, lock)?;
            }
            Ok(result)
        }
        _ => super::refuse(me, &format!("`fcntl` with command {command}")),
    }
}

fn set_status(me: &Thread, fd: c_int, flags: c_int) -> Result<(), Errno> {
    /// Flags that `F_SETFL` can change.
    const CHANGEABLE: c_int = libc::O_APPEND | libc::O_NONBLOCK | libc::O_ASYNC | libc::O_DIRECT | libc::O_NOATIME;
    let open = me.process.open_at(fd)?;
    if flags & libc::O_DIRECT != 0 && open.downcast::<pipe::End>(0).is_ok() {
        super::refuse(me, "`fcntl` with O_DIRECT on a pipe");
    }
    // Sockets and the other objects with events have no direct I/O.
    if flags & libc::O_DIRECT != 0 && open.object.can_be_polled() {
        return Err(Errno(libc::EINVAL));
    }
    open.status.set(open.status.get() & !CHANGEABLE | flags & CHANGEABLE);
    open.object.set_status(open.status.get());
    Ok(())
}
