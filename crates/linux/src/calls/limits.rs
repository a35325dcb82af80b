//! Resource limits. Those of descriptors, of processes and of the size of files take effect.

use std::ffi::{c_int, c_uint};

use libc::{pid_t, rlimit};

use super::children::process_of;
use crate::errno::Errno;
use crate::memory::Ptr;
use crate::process::Process;
use crate::thread::Thread;

/// Number of resources that have a limit.
const RESOURCES: c_uint = 16;

pub(super) fn getrlimit(me: &Thread, resource: c_uint, into: Ptr<rlimit>) -> Result<(), Errno> {
    prlimit(me, 0, resource, Ptr::NULL, into.non_null()?)
}

pub(super) fn setrlimit(me: &Thread, resource: c_uint, from: Ptr<rlimit>) -> Result<(), Errno> {
    prlimit(me, 0, resource, from.non_null()?, Ptr::NULL)
}

/// Writes a limit of a process to `into`, and sets it to `from`. Either may be null.
pub(super) fn prlimit(
    me: &Thread,
    pid: pid_t,
    resource: c_uint,
    from: Ptr<rlimit>,
    into: Ptr<rlimit>,
) -> Result<(), Errno> {
    let process = process_of(me, pid)?;
    super::signals::may_signal(me, &process)?;
    if resource >= RESOURCES {
        return Err(Errno(libc::EINVAL));
    }
    let (soft, hard) = current(&process, resource);
    if let Some(new) = from.read_optional(me)? {
        if new.rlim_cur > new.rlim_max {
            return Err(Errno(libc::EINVAL));
        }
        if new.rlim_max > hard {
            return Err(Errno(libc::EPERM));
        }
        process.identity.borrow_mut().limits.insert(resource, (new.rlim_cur, new.rlim_max));
        if [libc::RLIMIT_AS, libc::RLIMIT_DATA, libc::RLIMIT_CPU].contains(&resource) && new.rlim_cur < soft {
            crate::errno::note_ignored("a limit of memory or CPU time");
        }
        if resource == libc::RLIMIT_NOFILE {
            let limit = u32::try_from(new.rlim_cur).unwrap_or(u32::MAX);
            process.count_descriptors(|count| count.set_limit(limit));
        }
    }
    into.write_optional(me, rlimit { rlim_cur: soft, rlim_max: hard })
}

/// Fails with EAGAIN if a process has set a limit of processes, and the threads of its machine have reached it. Root is exempt.
pub(crate) fn check_room_for_thread(process: &Process) -> Result<(), c_int> {
    let limit = process.identity.borrow().limits.get(&libc::RLIMIT_NPROC).map(|(soft, _)| *soft);
    let is_reached = limit.is_some_and(|limit| u64::from(process.machine.threads.get()) >= limit);
    if is_reached && process.credentials.borrow().user.real != 0 { Err(libc::EAGAIN) } else { Ok(()) }
}

/// Returns the soft and the hard limit of a resource: the one that was set, or else the default of Linux.
pub(crate) fn current(process: &Process, resource: c_uint) -> (u64, u64) {
    const MIB: u64 = 1 << 20;
    let kept = process.identity.borrow().limits.get(&resource).copied();
    match resource {
        libc::RLIMIT_NOFILE => {
            // A fault may have changed the limit that the program set.
            let now = process.count_descriptors(|count| count.limit());
            (now.into(), kept.map_or(524_288, |(_, hard)| hard).max(now.into()))
        }
        _ => kept.unwrap_or(match resource {
            libc::RLIMIT_STACK => (8 * MIB, libc::RLIM_INFINITY),
            libc::RLIMIT_CORE => (0, libc::RLIM_INFINITY),
            libc::RLIMIT_NPROC | libc::RLIMIT_SIGPENDING => (15_000, 15_000),
            libc::RLIMIT_MEMLOCK => (8 * MIB, 8 * MIB),
            libc::RLIMIT_MSGQUEUE => (819_200, 819_200),
            libc::RLIMIT_NICE | libc::RLIMIT_RTPRIO => (0, 0),
            _ => (libc::RLIM_INFINITY, libc::RLIM_INFINITY),
        }),
    }
}
