//! Changes of permissions, owners and timestamps.

use std::ffi::c_int;
use std::fs::Permissions;
use std::os::unix::fs::PermissionsExt as _;
use std::rc::Rc;

use libc::{AT_FDCWD, AT_SYMLINK_NOFOLLOW, gid_t, mode_t, timespec, timeval, uid_t, utimbuf};
use tumult_kernel::disk::{Action, Attribute, Last, Metadata, Of, Owner};

use super::{check_flags, last_link, read_path};
use crate::credentials::{Capability, KEPT};
use crate::errno::Errno;
use crate::files::{
    Device, FileStatus, Location, MemoryFile, OpenFile, perform_at_path, permissions, resolve_path, root, with_disk,
};
use crate::memory::Ptr;
use crate::objects::assertions::Assertions;
use crate::objects::terminal::{End, Terminal};
use crate::thread::Thread;

const SECOND_NS: i64 = 1_000_000_000;

/// Sets the permissions.
pub(crate) fn chmod(me: &Thread, path: Ptr<u8>, mode: mode_t) -> Result<(), Errno> {
    fchmodat(me, AT_FDCWD, path, mode)
}

/// Behaves like `chmod`, but does not follow a symbolic link.
pub(crate) fn lchmod(me: &Thread, path: Ptr<u8>, mode: mode_t) -> Result<(), Errno> {
    fchmodat_with_flags(me, AT_FDCWD, path, mode, AT_SYMLINK_NOFOLLOW)
}

/// Behaves like `chmod`, for an open file.
pub(crate) fn fchmod(me: &Thread, fd: c_int, mode: mode_t) -> Result<(), Errno> {
    if let Some(socket) = me.process.open_at(fd)?.object.as_socket() {
        socket.settings().mode.set(Some(mode & 0o7777));
        return Ok(());
    }
    Target::open(me, fd)?.set_mode(me, mode)
}

/// Behaves like `chmod`, relative to a directory. Unlike libc's function, the system call has no flags.
pub(crate) fn fchmodat(me: &Thread, dir: c_int, path: Ptr<u8>, mode: mode_t) -> Result<(), Errno> {
    fchmodat_with_flags(me, dir, path, mode, 0)
}

/// Implements libc's `fchmodat`.
pub(crate) fn fchmodat_with_flags(
    me: &Thread,
    dir: c_int,
    path: Ptr<u8>,
    mode: mode_t,
    flags: c_int,
) -> Result<(), Errno> {
    Target::at(me, dir, path, flags)?.set_mode(me, mode)
}

/// Sets the user and the group of a file. -1 keeps either.
pub(crate) fn chown(me: &Thread, path: Ptr<u8>, user: uid_t, group: gid_t) -> Result<(), Errno> {
    fchownat(me, AT_FDCWD, path, user, group, 0)
}

/// Behaves like `chown`, but does not follow a symbolic link.
pub(crate) fn lchown(me: &Thread, path: Ptr<u8>, user: uid_t, group: gid_t) -> Result<(), Errno> {
    fchownat(me, AT_FDCWD, path, user, group, AT_SYMLINK_NOFOLLOW)
}

/// Behaves like `chown`, for an open file.
pub(crate) fn fchown(me: &Thread, fd: c_int, user: uid_t, group: gid_t) -> Result<(), Errno> {
    Target::open(me, fd)?.set_owner(me, (user, group))
}

/// Behaves like `chown`, relative to a directory.
pub(crate) fn fchownat(
    me: &Thread,
    dir: c_int,
    path: Ptr<u8>,
    user: uid_t,
    group: gid_t,
    flags: c_int,
) -> Result<(), Errno> {
    Target::at(me, dir, path, flags)?.set_owner(me, (user, group))
}

/// Sets the times of the last read and the last write. They are kept until the next write. A null path stands for the
/// file that is open at `dir`.
pub(crate) fn utimensat(
    me: &Thread,
    dir: c_int,
    path: Ptr<u8>,
    times: Ptr<[timespec; 2]>,
    flags: c_int,
) -> Result<(), Errno> {
    Target::at_or_open(me, dir, path, flags)?.set_times(me, times.read_optional(me)?)
}

/// Behaves like `utimensat`, for an open file.
pub(crate) fn futimens(me: &Thread, fd: c_int, times: Ptr<[timespec; 2]>) -> Result<(), Errno> {
    Target::open(me, fd)?.set_times(me, times.read_optional(me)?)
}

/// Behaves like `utimensat`, in microseconds.
pub(crate) fn futimesat(me: &Thread, dir: c_int, path: Ptr<u8>, times: Ptr<[timeval; 2]>) -> Result<(), Errno> {
    Target::at_or_open(me, dir, path, 0)?.set_times_us(me, times)
}

/// Behaves like `futimesat`, relative to the current directory.
pub(crate) fn utimes(me: &Thread, path: Ptr<u8>, times: Ptr<[timeval; 2]>) -> Result<(), Errno> {
    futimesat(me, AT_FDCWD, path, times)
}

/// Behaves like `utimes`, but does not follow a symbolic link.
pub(crate) fn lutimes(me: &Thread, path: Ptr<u8>, times: Ptr<[timeval; 2]>) -> Result<(), Errno> {
    Target::at(me, AT_FDCWD, path, AT_SYMLINK_NOFOLLOW)?.set_times_us(me, times)
}

/// Behaves like `utimes`, for an open file.
pub(crate) fn futimes(me: &Thread, fd: c_int, times: Ptr<[timeval; 2]>) -> Result<(), Errno> {
    Target::open(me, fd)?.set_times_us(me, times)
}

/// Behaves like `utimes`, in seconds.
pub(crate) fn utime(me: &Thread, path: Ptr<u8>, times: Ptr<utimbuf>) -> Result<(), Errno> {
    let precise = |tv_sec| timespec { tv_sec, tv_nsec: 0 };
    let times = times.read_optional(me)?.map(|times| [precise(times.actime), precise(times.modtime)]);
    Target::at(me, AT_FDCWD, path, 0)?.set_times(me, times)
}

/// The file whose attributes change.
pub(super) enum Target {
    /// A path whose symbolic links are resolved as the call asks.
    Path(String),
    Open(c_int),
    Terminal(Rc<Terminal>),
}

impl Target {
    pub(super) fn open(me: &Thread, fd: c_int) -> Result<Self, Errno> {
        let terminal = me.process.open_at(fd)?.downcast::<End>(0).ok().and_then(|end| end.device().terminal(me));
        Ok(terminal.map_or(Self::Open(fd), Self::Terminal))
    }

    pub(super) fn at(me: &Thread, dir: c_int, path: Ptr<u8>, flags: c_int) -> Result<Self, Errno> {
        check_flags(flags, 0)?;
        let path = read_path(me, path)?;
        if path.is_empty() && flags & libc::AT_EMPTY_PATH != 0 {
            return Self::open(me, dir);
        }
        match resolve_path(me, dir, &path, last_link(flags))? {
            Location::Descriptor(fd) => Self::open(me, fd),
            Location::Device(device) => device.terminal(me).map(Self::Terminal).ok_or(Errno(libc::EPERM)),
            location => Ok(Self::Path(location.writable()?)),
        }
    }

    /// Behaves like [`at`](Self::at), but a null path stands for the descriptor `dir`.
    fn at_or_open(me: &Thread, dir: c_int, path: Ptr<u8>, flags: c_int) -> Result<Self, Errno> {
        if path.is_null() && dir != AT_FDCWD { Self::open(me, dir) } else { Self::at(me, dir, path, flags) }
    }

    pub(super) fn set(&self, me: &Thread, attribute: Attribute<'_>) -> Result<(), Errno> {
        match self {
            Self::Path(path) => {
                root::check_writable(me, path)?;
                perform_at_path(me, path, Action::SetAttributes, |d, _| d.set_attribute(Of::Path(path), attribute))?;
                me.machine().files.watches.report_change(path, libc::IN_ATTRIB);
            }
            Self::Open(fd) => {
                let open = me.process.open_at(*fd)?;
                if let (Some(memory), Attribute::Mode(mode)) = (MemoryFile::behind(&open), attribute) {
                    memory.file.set_permissions(Permissions::from_mode(mode.into()))?;
                }
                // The SDK for C++ would drop its assertions after an error.
                if open.downcast::<Assertions>(0).is_ok() || MemoryFile::behind(&open).is_some() {
                    return Ok(());
                }
                let file = OpenFile::behind(&open).ok_or(Errno(libc::EROFS))?;
                if me.machine().files.root.is_some() {
                    file.name().map_or(Ok(()), |path| root::check_writable(me, &path))?;
                }
                file.perform(Action::SetAttributes, &[], |d, fd, _| d.set_attribute(Of::File(fd), attribute))?;
                file.report(libc::IN_ATTRIB);
            }
            Self::Terminal(terminal) => match attribute {
                Attribute::Mode(mode) => terminal.mode.set(mode.into()),
                Attribute::Owner(owner) => terminal.owner.set(owner.unwrap_or([me.machine().user.get(); 2].into())),
                Attribute::Times(..) | Attribute::Extended(..) => {}
            },
        }
        Ok(())
    }

    /// Returns the metadata of an existing file of the disk, without taking time.
    pub(super) fn on_disk(&self, me: &Thread) -> Option<Metadata> {
        match self {
            Self::Path(path) => with_disk(me, |d| d.metadata_as(path, Last::Kept)).ok(),
            Self::Open(fd) => {
                let fd = OpenFile::behind(&*me.process.open_at(*fd).ok()?)?.fd();
                with_disk(me, |d| d.metadata_of(fd)).ok()
            }
            Self::Terminal(_) => None,
        }
    }

    fn set_mode(&self, me: &Thread, mode: mode_t) -> Result<(), Errno> {
        match self.on_disk(me) {
            Some(file) if file.is_symlink() => return Err(Errno(libc::EOPNOTSUPP)),
            Some(file) => permissions::check_owner(me, &file)?,
            None => {}
        }
        self.set(me, Attribute::Mode((mode & 0o7777) as u16))
    }

    fn status(&self, me: &Thread) -> Result<FileStatus, Errno> {
        match self {
            Self::Path(path) => FileStatus::at(me, Location::Disk(path.clone()), Last::Kept),
            Self::Open(fd) => FileStatus::of(&*me.process.open_at(*fd)?),
            Self::Terminal(terminal) => Ok(FileStatus::Device(Device::Terminal(terminal.number))),
        }
    }

    fn set_owner(&self, me: &Thread, (user, group): Owner) -> Result<(), Errno> {
        let stat = match self.status(me)? {
            _ if (user, group) == (KEPT, KEPT) => return Ok(()),
            status @ (FileStatus::Disk(..) | FileStatus::Device(Device::Terminal(_))) => status.stat(),
            _ => return Ok(()),
        };
        let (old, own) = ((stat.st_uid, stat.st_gid), me.process.credentials.borrow().clone());
        let new = (if user == KEPT { old.0 } else { user }, if group == KEPT { old.1 } else { group });
        let stays_own = [old.0, new.0] == [own.user.for_files; 2] && (new.1 == old.1 || own.is_in_group(new.1));
        own.require(stays_own, Capability::Chown)?;
        // A program must not gain the rights of its new owner.
        let dropped = libc::S_ISUID | if stat.st_mode & libc::S_IXGRP == 0 { 0 } else { libc::S_ISGID };
        if stat.st_mode & libc::S_IFMT == libc::S_IFREG && stat.st_mode & dropped != 0 {
            self.set(me, Attribute::Mode((stat.st_mode & 0o7777 & !dropped) as u16))?;
        }
        if new == old { Ok(()) } else { self.set(me, permissions::given_to(me, new)) }
    }

    /// Sets the times of the last read and the last write; `None` stands for the current time.
    fn set_times(&self, me: &Thread, times: Option<[timespec; 2]>) -> Result<(), Errno> {
        let [read, written] = match times {
            None => [Some(me.process.realtime_ns()); 2],
            Some([read, written]) => [new_time_ns(me, read)?, new_time_ns(me, written)?],
        };
        let status = self.status(me)?;
        if let FileStatus::Disk(file, _) = &status
            && let Err(error) = permissions::check_owner(me, file)
        {
            // A user who can write to a file can give it the current time.
            if times.iter().flatten().any(|time| time.tv_nsec != libc::UTIME_NOW) {
                return Err(error);
            }
            permissions::allows(me, file, libc::W_OK).then_some(()).ok_or(Errno(libc::EACCES))?;
        }
        let stat = status.stat();
        let read = read.unwrap_or(total_ns(stat.st_atime, stat.st_atime_nsec));
        let written = written.unwrap_or(total_ns(stat.st_mtime, stat.st_mtime_nsec));
        self.set(me, Attribute::Times(read, written))
    }

    fn set_times_us(&self, me: &Thread, times: Ptr<[timeval; 2]>) -> Result<(), Errno> {
        // No multiple of 1,000 is `UTIME_NOW` or `UTIME_OMIT`, so invalid microseconds stay invalid.
        let precise = |time: timeval| timespec { tv_sec: time.tv_sec, tv_nsec: time.tv_usec.saturating_mul(1000) };
        self.set_times(me, times.read_optional(me)?.map(|[read, written]| [precise(read), precise(written)]))
    }
}

/// Converts a timestamp of `utimensat`; `None` keeps the file's time.
fn new_time_ns(me: &Thread, time: timespec) -> Result<Option<i64>, Errno> {
    match time.tv_nsec {
        libc::UTIME_OMIT => Ok(None),
        libc::UTIME_NOW => Ok(Some(me.process.realtime_ns())),
        ns @ 0..SECOND_NS => Ok(Some(total_ns(time.tv_sec, ns))),
        _ => Err(Errno(libc::EINVAL)),
    }
}

const fn total_ns(seconds: i64, ns: i64) -> i64 {
    seconds.saturating_mul(SECOND_NS).saturating_add(ns)
}
