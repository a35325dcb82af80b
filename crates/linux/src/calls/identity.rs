//! The identity of a process: the IDs of the process, its threads, its user and its group, and the name of its machine.

use std::ffi::{c_char, c_int};

use libc::{pid_t, uid_t, utsname};

use crate::errno::Errno;
use crate::identity::{RELEASE, USER};
use crate::memory::{Ptr, zeroed};
use crate::thread::Thread;

/// The domain name of all machines.
pub(super) const DOMAIN: &str = "(none)";

/// Returns the process ID, which is unique to the incarnation. It is also that of the process group.
pub(super) fn getpid(me: &Thread) -> Result<pid_t, Errno> {
    Ok(me.process.pid())
}

/// Returns 1: the parent process is outside the simulation.
pub(super) fn getppid(_: &Thread) -> Result<pid_t, Errno> {
    Ok(1)
}

/// Returns the thread ID. That of the main thread is the process ID.
pub(super) fn gettid(me: &Thread) -> Result<pid_t, Errno> {
    Ok(me.process.tid(me.number))
}

/// Returns the process ID, as each process leads its own group and session. Fails with ESRCH unless `pid` is this ID or 0.
pub(super) fn own_pid(me: &Thread, pid: pid_t) -> Result<pid_t, Errno> {
    if pid == 0 || pid == me.process.pid() { Ok(me.process.pid()) } else { Err(Errno(libc::ESRCH)) }
}

/// Fails with EPERM, because the process already leads its group.
pub(super) fn setsid(_: &Thread) -> Result<pid_t, Errno> {
    Err(Errno(libc::EPERM))
}

/// Succeeds if the process would become the leader of its group, which it already is.
pub(super) fn setpgid(me: &Thread, pid: pid_t, group: pid_t) -> Result<(), Errno> {
    let own = own_pid(me, pid)?;
    if group == 0 || group == own { Ok(()) } else { Err(Errno(libc::EPERM)) }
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
