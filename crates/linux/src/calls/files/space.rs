//! Preallocation (`fallocate`), and advice about future reads (`fadvise64`, `readahead`).

use std::ffi::c_int;

use libc::off64_t;
use tumult_kernel::disk::{Action, Disk};

use super::stats::UNLIMITED_CAPACITY;
use crate::errno::Errno;
use crate::files::{MemoryFile, OpenFile, with_disk};
use crate::objects::pipe::End;
use crate::thread::Thread;

/// Allocates a range of a file. New bytes up to the end of the range read as zeros. With `FALLOC_FL_KEEP_SIZE`, bytes
/// past the end of the file use no space.
pub(crate) fn fallocate(me: &Thread, fd: c_int, mode: c_int, at: off64_t, len: off64_t) -> Result<(), Errno> {
    let open = me.process.open_at(fd)?;
    let (Ok(at), Ok(len @ 1..)) = (u64::try_from(at), u64::try_from(len)) else { return Err(Errno(libc::EINVAL)) };
    let end = at.checked_add(len).filter(|end| i64::try_from(*end).is_ok()).ok_or(Errno(libc::EFBIG))?;
    if let Some(memory) = MemoryFile::behind(&open) {
        return memory.allocate(mode, at, len);
    }
    let file = open.downcast::<OpenFile>(libc::ESPIPE)?.writable(libc::EBADF)?;
    let keeps_size = mode & libc::FALLOC_FL_KEEP_SIZE != 0;
    let zeros = match mode & !libc::FALLOC_FL_KEEP_SIZE {
        0 => false,
        libc::FALLOC_FL_PUNCH_HOLE if keeps_size => true,
        libc::FALLOC_FL_ZERO_RANGE => true,
        _ => return Err(Errno::forces_fallback(libc::EOPNOTSUPP, format!("fallocate with mode {mode:#x}"))),
    };
    if !keeps_size && len > UNLIMITED_CAPACITY && with_disk(me, Disk::room).0.is_none() {
        return Err(Errno(libc::ENOSPC));
    }
    me.machine().files.maps.borrow().write_back(file.ino);
    let traced = [at.to_le_bytes(), end.to_le_bytes()].concat();
    file.perform(Action::Allocate, &traced, |d, fd, now| {
        let before = d.len(fd)?;
        if !keeps_size {
            // The holes before the range take no space.
            let charged = d.metadata_of(fd)?.charged;
            d.reserve(fd, end.min(charged.saturating_add(len)))?;
            if end > before {
                d.set_len(fd, end, now)?;
            }
        }
        if mode & libc::FALLOC_FL_PUNCH_HOLE == 0 {
            d.preallocate(fd, end)?;
        }
        if zeros { d.punch(fd, at..end, now) } else { Ok(()) }
    })?;
    file.refresh();
    Ok(())
}

/// Extends a file.
pub(crate) fn posix_fallocate(me: &Thread, fd: c_int, at: off64_t, len: off64_t) -> Result<(), Errno> {
    fallocate(me, fd, 0, at, len)
}

/// Checks its arguments and ignores the advice.
pub(crate) fn fadvise(me: &Thread, fd: c_int, _at: off64_t, len: off64_t, advice: c_int) -> Result<(), Errno> {
    if me.process.open_at(fd)?.downcast::<End>(0).is_ok() {
        return Err(Errno(libc::ESPIPE));
    }
    let is_known = (libc::POSIX_FADV_NORMAL..=libc::POSIX_FADV_NOREUSE).contains(&advice);
    if len >= 0 && is_known { Ok(()) } else { Err(Errno(libc::EINVAL)) }
}

/// Checks the descriptor and does nothing else.
pub(crate) fn readahead(me: &Thread, fd: c_int) -> Result<(), Errno> {
    me.process.open_at(fd).map(drop)
}
