//! The identity of a process: the IDs of the process, its threads, its user and its group, and the name of its machine.

use std::ffi::{c_char, c_int};

use libc::{pid_t, uid_t, utsname};

use crate::errno::Errno;
use crate::identity::{RELEASE, USER};
use crate::memory::{Ptr, zeroed};
use crate::thread::Thread;

/// The domain name of all machines.
pub(super) const DOMAIN: &str = "(none)";

/// Returns the process ID. That of a machine's first process is unique to the incarnation.
pub(super) fn getpid(me: &Thread) -> Result<pid_t, Errno> {
    Ok(me.process.pid())
}

/// Returns the thread ID. That of the main thread is the process ID.
pub(super) fn gettid(me: &Thread) -> Result<pid_t, Errno> {
    Ok(me.tid.get())
}

/// Returns the ID of the user, which is also that of the group, and the same for all processes.
pub(super) fn getuid(_: &Thread) -> Result<uid_t, Errno> {
    Ok(USER)
}

/// Returns the real, the effective and the saved ID of the user or the group, which are equal.
pub(super) fn getresuid(me: &Thread, real: Ptr<uid_t>, effective: Ptr<uid_t>, saved: Ptr<uid_t>) -> Result<(), Errno> {
    real.write(me, USER)?;
    effective.write(me, USER)?;
    saved.write(me, USER)
}

/// Succeeds only for the current user or group.
pub(super) fn setuid(_: &Thread, to: uid_t) -> Result<(), Errno> {
    if to == USER { Ok(()) } else { Err(Errno(libc::EPERM)) }
}

/// Returns 0: the process has no supplementary groups.
pub(super) fn getgroups(_: &Thread, size: c_int) -> Result<c_int, Errno> {
    if size < 0 { Err(Errno(libc::EINVAL)) } else { Ok(0) }
}

/// Describes the simulated system. The name of the machine is that of the process.
pub(super) fn uname(me: &Thread, into: Ptr<utsname>) -> Result<(), Errno> {
    let mut names: utsname = zeroed();
    put(&mut names.sysname, "Linux");
    put(&mut names.nodename, &me.process.name());
    put(&mut names.release, RELEASE);
    put(&mut names.version, "#1 SMP");
    put(&mut names.machine, std::env::consts::ARCH);
    put(&mut names.domainname, DOMAIN);
    into.write(me, names)
}

/// Copies `text` into a field of zeros, and leaves its last byte zero.
fn put(field: &mut [c_char; 65], text: &str) {
    for (to, from) in field[..64].iter_mut().zip(text.bytes()) {
        *to = from as c_char;
    }
}
