//! Permissions, owners and timestamps. Permissions and timestamps are stored, so that programs can read them back, but
//! have no effect. Owners are ignored.

use std::ffi::{c_char, c_int};

use libc::{gid_t, timespec, timeval, uid_t};

use super::known_flags;
use crate::calls::libc_calls;
use crate::errno::Errno;
use crate::files::{OpenFile, Place, Seen, disk, last, look, place, text};
use crate::thread::Thread;
use tumult_kernel::disk::{Action, Attribute, Last, Of};

const SECOND_NS: i64 = 1_000_000_000;

/// The file whose attributes change.
enum Target {
    /// A path whose symbolic links are resolved as the call asks.
    Path(String),
    Open(c_int),
}

/// # Safety
/// `path` is null or a C string.
unsafe fn target(me: &Thread, dir: c_int, path: *const c_char, flags: c_int) -> Result<Target, Errno> {
    known_flags(flags, 0)?;
    // SAFETY: guaranteed by the caller.
    let path = unsafe { text(path) }?;
    if path.is_empty() && flags & libc::AT_EMPTY_PATH != 0 {
        return Ok(Target::Open(dir));
    }
    match place(me, dir, path, last(flags))? {
        Place::Descriptor(fd) => Ok(Target::Open(fd)),
        place => Ok(Target::Path(place.writable()?)),
    }
}

fn set(me: &Thread, target: &Target, attribute: Attribute) -> Result<c_int, Errno> {
    match target {
        Target::Path(path) => {
            look(me, path, Action::SetAttributes, |d, _| d.set_attribute(Of::Path(path), attribute))?;
            me.life.files.watches.changed(path, libc::IN_ATTRIB);
        }
        Target::Open(fd) => {
            let open = me.life.open_at(*fd)?;
            let file = OpenFile::behind(&open).ok_or(Errno(libc::EROFS))?;
            file.perform(Action::SetAttributes, &[], |d, fd, _| d.set_attribute(Of::File(fd), attribute))?;
            file.report(libc::IN_ATTRIB);
        }
    }
    Ok(0)
}

fn set_mode(me: &Thread, target: &Target, mode: u32) -> Result<c_int, Errno> {
    if let Target::Path(path) = target
        && disk(me, |d| d.metadata_as(path, Last::Kept)).is_ok_and(|found| found.is_symlink())
    {
        return Err(Errno(libc::EOPNOTSUPP));
    }
    set(me, target, Attribute::Mode((mode & 0o7777) as u16))
}

/// Checks that the file exists. Owners are not stored: all files belong to root.
fn ignore_owner(me: &Thread, target: &Target) -> Result<c_int, Errno> {
    match target {
        Target::Path(path) => look(me, path, Action::Metadata, |d, _| d.metadata_as(path, Last::Kept)).map(|_| 0),
        Target::Open(fd) => me.life.open_at(*fd).map(|_| 0),
    }
}

/// Sets the timestamps; `None` keeps the current value.
fn set_times(me: &Thread, target: &Target, [read, written]: [Option<i64>; 2]) -> Result<c_int, Errno> {
    let seen = match target {
        Target::Path(path) => Seen::at(me, Place::Disk(path.clone()), Last::Kept)?,
        Target::Open(fd) => Seen::of(&*me.life.open_at(*fd)?)?,
    };
    let stat = seen.stat();
    let whole = |seconds: i64, ns: i64| seconds.saturating_mul(SECOND_NS).saturating_add(ns);
    let read = read.unwrap_or_else(|| whole(stat.st_atime, stat.st_atime_nsec));
    let written = written.unwrap_or_else(|| whole(stat.st_mtime, stat.st_mtime_nsec));
    set(me, target, Attribute::Times(read, written))
}

/// Reads the two timestamps of `utimensat`.
///
/// # Safety
/// `times` is null or points to two readable timestamps.
unsafe fn two_times(me: &Thread, times: *const timespec) -> Result<[Option<i64>; 2], Errno> {
    if times.is_null() {
        return Ok([Some(me.life.realtime_ns()); 2]);
    }
    // SAFETY: guaranteed by the caller.
    let times = unsafe { std::slice::from_raw_parts(times, 2) };
    let mut found = [None; 2];
    for (found, time) in found.iter_mut().zip(times) {
        *found = match time.tv_nsec {
            libc::UTIME_OMIT => None,
            libc::UTIME_NOW => Some(me.life.realtime_ns()),
            ns @ 0..SECOND_NS => Some(time.tv_sec.saturating_mul(SECOND_NS).saturating_add(ns)),
            _ => return Err(Errno(libc::EINVAL)),
        };
    }
    Ok(found)
}

/// Reads the two timestamps of `utimes`.
///
/// # Safety
/// `times` is null or points to two readable timestamps.
unsafe fn two_old_times(me: &Thread, times: *const timeval) -> Result<[Option<i64>; 2], Errno> {
    if times.is_null() {
        return Ok([Some(me.life.realtime_ns()); 2]);
    }
    // SAFETY: guaranteed by the caller.
    let times = unsafe { std::slice::from_raw_parts(times, 2) };
    if times.iter().any(|time| !(0..SECOND_NS / 1000).contains(&time.tv_usec)) {
        return Err(Errno(libc::EINVAL));
    }
    let ns = |time: &timeval| time.tv_sec.saturating_mul(SECOND_NS).saturating_add(time.tv_usec * 1000);
    Ok([Some(ns(&times[0])), Some(ns(&times[1]))])
}

libc_calls! {
    /// Sets the permissions, which are stored but not enforced.
    fn chmod(path: *const c_char, mode: u32) -> c_int = |me| {
        // SAFETY: libc's contract.
        set_mode(me, &unsafe { target(me, libc::AT_FDCWD, path, 0) }?, mode)
    };
    /// Behaves like `chmod`, for an open file.
    fn fchmod(fd: c_int, mode: u32) -> c_int = |me| set_mode(me, &Target::Open(fd), mode);
    /// Behaves like `chmod`, relative to a directory.
    fn fchmodat(dir: c_int, path: *const c_char, mode: u32, flags: c_int) -> c_int = |me| {
        // SAFETY: libc's contract.
        set_mode(me, &unsafe { target(me, dir, path, flags) }?, mode)
    };
    /// Checks that the file exists, and ignores the owner.
    fn chown(path: *const c_char, _user: uid_t, _group: gid_t) -> c_int = |me| {
        // SAFETY: libc's contract.
        ignore_owner(me, &unsafe { target(me, libc::AT_FDCWD, path, 0) }?)
    };
    /// Behaves like `chown`, but does not follow a symbolic link.
    fn lchown(path: *const c_char, _user: uid_t, _group: gid_t) -> c_int = |me| {
        // SAFETY: libc's contract.
        ignore_owner(me, &unsafe { target(me, libc::AT_FDCWD, path, libc::AT_SYMLINK_NOFOLLOW) }?)
    };
    /// Checks that the file is open, and ignores the owner.
    fn fchown(fd: c_int, _user: uid_t, _group: gid_t) -> c_int = |me| ignore_owner(me, &Target::Open(fd));
    /// Checks that the file exists, and ignores the owner.
    fn fchownat(dir: c_int, path: *const c_char, _user: uid_t, _group: gid_t, flags: c_int) -> c_int = |me| {
        // SAFETY: libc's contract.
        ignore_owner(me, &unsafe { target(me, dir, path, flags) }?)
    };
    /// Sets the times of the last read and the last write. They are kept until the next write.
    fn utimensat(dir: c_int, path: *const c_char, times: *const timespec, flags: c_int) -> c_int = |me| {
        // SAFETY: libc's contract; a null path stands for the descriptor itself.
        unsafe {
            let target = if path.is_null() { Target::Open(dir) } else { target(me, dir, path, flags)? };
            set_times(me, &target, two_times(me, times)?)
        }
    };
    /// Behaves like `utimensat`, for an open file.
    fn futimens(fd: c_int, times: *const timespec) -> c_int = |me| {
        // SAFETY: libc's contract.
        set_times(me, &Target::Open(fd), unsafe { two_times(me, times) }?)
    };
    /// Behaves like `utimensat`, in microseconds.
    fn utimes(path: *const c_char, times: *const timeval) -> c_int = |me| {
        // SAFETY: libc's contract.
        unsafe { set_times(me, &target(me, libc::AT_FDCWD, path, 0)?, two_old_times(me, times)?) }
    };
    /// Behaves like `utimes`, for an open file.
    fn futimes(fd: c_int, times: *const timeval) -> c_int = |me| {
        // SAFETY: libc's contract.
        set_times(me, &Target::Open(fd), unsafe { two_old_times(me, times) }?)
    };
}
