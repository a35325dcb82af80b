//! File locks. They are advisory: they do not prevent reads and writes.

use std::ffi::{c_int, c_short};

use libc::flock64;

use super::io::lseek;
use crate::descriptors::Open;
use crate::errno::Errno;
use crate::files::{FileStatus, MemoryFile, OpenFile, Owner, Range, RangeLock, accesses};
use crate::thread::Thread;
use crate::wait::{self, Interrupts};

/// The end of the longest possible file.
const FILE_LEN_MAX: u64 = 1 << 63;

/// Locks or unlocks an open file. The lock ends when the last descriptor of the open file is closed.
pub(crate) fn flock(me: &Thread, fd: c_int, operation: c_int) -> Result<(), Errno> {
    wait::interleave(me);
    let open = me.process.open_at(fd)?;
    let (ino, number) = identify(&open)?;
    let locks = &me.machine().files.locks;
    let exclusive = match operation & !libc::LOCK_NB {
        libc::LOCK_SH => false,
        libc::LOCK_EX => true,
        libc::LOCK_UN => {
            let woken = locks.borrow_mut().unlock_file(number);
            wait::wake_all(woken);
            return Ok(());
        }
        _ => return Err(Errno(libc::EINVAL)),
    };
    accesses::before_lock(me, OpenFile::behind(&open), Some(exclusive), Range::WHOLE);
    if locks.borrow_mut().try_lock_file(ino, number, exclusive) {
        return Ok(());
    }
    accesses::note_conflict(me);
    // As on Linux, an open file releases its lock before it waits for one of another kind.
    let woken = locks.borrow_mut().unlock_file(number);
    wait::wake_all(woken);
    if operation & libc::LOCK_NB != 0 {
        return Err(Errno(libc::EAGAIN));
    }
    wait::interruptible(me, "a lock on a file (flock)", None, Interrupts::WithoutRestart, |me| {
        let mut locks = locks.borrow_mut();
        let taken = locks.try_lock_file(ino, number, exclusive);
        if !taken {
            locks.wait(me.waiter());
        }
        taken.then_some(())
    })?;
    Ok(())
}

/// Locks a range that starts at the file position, like `fcntl`.
pub(crate) fn lockf(me: &Thread, fd: c_int, command: c_int, len: i64) -> Result<(), Errno> {
    let (command, kind) = match command {
        libc::F_LOCK => (libc::F_SETLKW, libc::F_WRLCK),
        libc::F_TLOCK => (libc::F_SETLK, libc::F_WRLCK),
        libc::F_ULOCK => (libc::F_SETLK, libc::F_UNLCK),
        libc::F_TEST => (libc::F_GETLK, libc::F_WRLCK),
        _ => return Err(Errno(libc::EINVAL)),
    };
    let (l_type, l_whence) = (kind as c_short, libc::SEEK_CUR as c_short);
    let mut lock = flock64 { l_type, l_whence, l_start: 0, l_len: len, l_pid: 0 };
    control(me, fd, command, &mut lock)?;
    let free = command != libc::F_GETLK || lock.l_type == libc::F_UNLCK as c_short;
    if free { Ok(()) } else { Err(Errno(libc::EACCES)) }
}

/// Implements the commands of `fcntl` for locks of ranges.
///
/// # Errors
/// The errors of `fcntl`.
pub(in crate::calls) fn control(me: &Thread, fd: c_int, command: c_int, lock: &mut flock64) -> Result<c_int, Errno> {
    let open = me.process.open_at(fd)?;
    let (ino, number) = identify(&open)?;
    let by_open = matches!(command, libc::F_OFD_GETLK | libc::F_OFD_SETLK | libc::F_OFD_SETLKW);
    if by_open && lock.l_pid != 0 {
        return Err(Errno(libc::EINVAL));
    }
    let owner = if by_open { Owner::Open(number) } else { Owner::Process(me.process.pid()) };
    let range = range_of(me, fd, lock)?;
    let wanted = match c_int::from(lock.l_type) {
        libc::F_RDLCK => Some(false),
        libc::F_WRLCK => Some(true),
        libc::F_UNLCK => None,
        _ => return Err(Errno(libc::EINVAL)),
    };
    let locks = &me.machine().files.locks;
    let conflicting =
        |exclusive: Option<bool>| exclusive.and_then(|e| locks.borrow().conflicting(ino, owner, e, range));
    if matches!(command, libc::F_GETLK | libc::F_OFD_GETLK) {
        let Some(exclusive) = wanted else { return Err(Errno(libc::EINVAL)) };
        match conflicting(Some(exclusive)) {
            None => lock.l_type = libc::F_UNLCK as c_short,
            Some(held) => {
                lock.l_type = if held.exclusive { libc::F_WRLCK } else { libc::F_RDLCK } as c_short;
                lock.l_whence = libc::SEEK_SET as c_short;
                lock.l_start = held.range.start.cast_signed();
                lock.l_len =
                    if held.range.end == u64::MAX { 0 } else { (held.range.end - held.range.start).cast_signed() };
                lock.l_pid = if let Owner::Process(pid) = held.owner { pid } else { -1 };
            }
        }
        return Ok(0);
    }
    match (wanted, OpenFile::behind(&open)) {
        (Some(true), Some(file)) => drop(file.writable(libc::EBADF)?),
        (Some(false), Some(file)) => drop(file.readable()?),
        _ => {}
    }
    wait::interleave(me);
    accesses::before_lock(me, OpenFile::behind(&open), wanted, range);
    if conflicting(wanted).is_some() {
        accesses::note_conflict(me);
        if matches!(command, libc::F_SETLK | libc::F_OFD_SETLK) {
            return Err(Errno(libc::EAGAIN));
        }
        let lock = RangeLock { ino, owner, exclusive: wanted == Some(true), range };
        if !locks.borrow_mut().begin_wait(lock) {
            return Err(Errno(libc::EDEADLK));
        }
        let waited =
            wait::interruptible(me, "a lock on a part of a file (fcntl)", None, Interrupts::WithoutRestart, |me| {
                if conflicting(wanted).is_none() {
                    return Some(());
                }
                locks.borrow_mut().wait(me.waiter());
                None
            });
        locks.borrow_mut().end_wait(lock);
        waited?;
    }
    let woken = locks.borrow_mut().set(ino, owner, wanted, range);
    wait::wake_all(woken);
    Ok(0)
}

/// Returns the numbers of a file that can be locked, and of its open object.
fn identify(open: &Open) -> Result<(u64, u64), Errno> {
    if let Some(memory) = MemoryFile::behind(open) {
        return Ok((memory.ino, memory.number));
    }
    open.downcast::<OpenFile>(libc::EINVAL).map(|file| (file.ino, file.number))
}

/// Returns the range of bytes that `lock` describes.
fn range_of(me: &Thread, fd: c_int, lock: &flock64) -> Result<Range, Errno> {
    let base = match c_int::from(lock.l_whence) {
        libc::SEEK_SET => 0,
        libc::SEEK_CUR => lseek(me, fd, 0, libc::SEEK_CUR)?,
        libc::SEEK_END => FileStatus::of(&*me.process.open_at(fd)?)?.stat().st_size,
        _ => return Err(Errno(libc::EINVAL)),
    };
    let start = base.checked_add(lock.l_start).ok_or(Errno(libc::EOVERFLOW))?;
    let start = u64::try_from(start).map_err(|_| Errno(libc::EINVAL))?;
    match lock.l_len {
        0 => Ok(Range { start, end: u64::MAX }),
        // A negative length stands for the bytes before the start.
        len @ ..0 => Ok(Range { start: start.checked_add_signed(len).ok_or(Errno(libc::EINVAL))?, end: start }),
        len => match start + len.cast_unsigned() {
            end @ ..FILE_LEN_MAX => Ok(Range { start, end }),
            FILE_LEN_MAX => Ok(Range { start, end: u64::MAX }),
            _ => Err(Errno(libc::EOVERFLOW)),
        },
    }
}
