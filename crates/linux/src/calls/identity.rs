//! The identity of a process: the IDs of the process, its threads, its user and its group, and the name of its machine.

use std::ffi::{c_char, c_int, c_long, c_ulong};

use libc::{gid_t, pid_t, size_t, uid_t, utsname};

use super::libc_calls;
use crate::errno::Errno;
use crate::identity::{RELEASE, USER};

libc_calls! {
    /// Returns the process ID, which is unique to the incarnation.
    fn getpid() -> pid_t = |me| Ok(me.life.pid());

    /// Returns 1: the parent process is outside the simulation.
    fn getppid() -> pid_t = |_| Ok(1);

    /// Returns the thread ID. That of the main thread is the process ID.
    fn gettid() -> pid_t = |me| Ok(me.life.tid(me.number));

    /// Returns the process ID: each process leads its own process group.
    fn getpgrp() -> pid_t = |me| Ok(me.life.pid());

    /// Behaves like `getpgrp`. Fails with ESRCH for any other process.
    fn getpgid(pid: pid_t) -> pid_t = |me| own(me.life.pid(), pid);

    /// Returns the process ID: each process leads its own session.
    fn getsid(pid: pid_t) -> pid_t = |me| own(me.life.pid(), pid);

    /// Fails with EPERM, because the process already leads its group.
    fn setsid() -> pid_t = |_| Err(Errno(libc::EPERM));

    /// Succeeds if the process would become the leader of its group, which it already is.
    fn setpgid(pid: pid_t, group: pid_t) -> c_int = |me| {
        let own = own(me.life.pid(), pid)?;
        if group == 0 || group == own { Ok(0) } else { Err(Errno(libc::EPERM)) }
    };

    /// Returns the user ID, which is the same for all processes.
    fn getuid() -> uid_t = |_| Ok(USER);

    /// Behaves like `getuid`.
    fn geteuid() -> uid_t = |_| Ok(USER);

    /// Returns the group ID, which is the same for all processes.
    fn getgid() -> gid_t = |_| Ok(USER);

    /// Behaves like `getgid`.
    fn getegid() -> gid_t = |_| Ok(USER);

    /// Returns 0: the process has no supplementary groups.
    fn getgroups(size: c_int, _into: *mut gid_t) -> c_int = |_| if size < 0 { Err(Errno(libc::EINVAL)) } else { Ok(0) };

    /// Succeeds only for the current user.
    fn setuid(to: uid_t) -> c_int = |_| if to == USER { Ok(0) } else { Err(Errno(libc::EPERM)) };

    /// Succeeds only for the current group.
    fn setgid(to: gid_t) -> c_int = |_| if to == USER { Ok(0) } else { Err(Errno(libc::EPERM)) };

    /// Returns the values with which the program was started. The simulated process is never privileged.
    fn getauxval(kind: c_ulong) -> c_ulong = |me| Ok(match kind {
        libc::AT_RANDOM => me.life.identity.borrow().random.as_ptr() as c_ulong,
        libc::AT_UID | libc::AT_EUID | libc::AT_GID | libc::AT_EGID => USER.into(),
        libc::AT_SECURE => 0,
        // Features of the processor and addresses chosen by the loader are those of the real machine.
        // SAFETY: the function has no preconditions.
        _ => unsafe { getauxval(kind) },
    });

    /// Describes the simulated system. The name of the machine is that of the process.
    fn uname(into: *mut utsname) -> c_int = |me| {
        if into.is_null() {
            return Err(Errno(libc::EFAULT));
        }
        // SAFETY: libc's contract; all zeros are a valid value of the type.
        let names = unsafe { into.write_bytes(0, 1); &mut *into };
        put(&mut names.sysname, "Linux");
        put(&mut names.nodename, &me.life.name());
        put(&mut names.release, RELEASE);
        put(&mut names.version, "#1 SMP");
        put(&mut names.machine, std::env::consts::ARCH);
        put(&mut names.domainname, "(none)");
        Ok(0)
    };

    /// Returns `(none)`: the machines have no domain name.
    fn getdomainname(into: *mut c_char, len: size_t) -> c_int = |_| {
        if len == 0 {
            return Err(Errno(libc::EINVAL));
        }
        // SAFETY: libc's contract: `len` bytes can be written there.
        put(unsafe { std::slice::from_raw_parts_mut(into, len.min(7)) }, "(none)");
        Ok(0)
    };

    /// Returns 0 on every machine.
    fn gethostid() -> c_long = |_| Ok::<_, Errno>(0);

    /// Returns the name of the process.
    fn gethostname(into: *mut c_char, len: size_t) -> c_int = |me| {
        let name = me.life.name();
        if len <= name.len() {
            return Err(Errno(libc::ENAMETOOLONG));
        }
        // SAFETY: libc's contract: `len` bytes can be written there.
        put(unsafe { std::slice::from_raw_parts_mut(into, name.len() + 1) }, &name);
        Ok(0)
    };
}

fn own(pid: pid_t, asked: pid_t) -> Result<pid_t, Errno> {
    if asked == 0 || asked == pid { Ok(pid) } else { Err(Errno(libc::ESRCH)) }
}

/// Copies `text` and a terminating zero into a field, truncated to its size.
pub(super) fn put(into: &mut [c_char], text: &str) {
    let Some(room) = into.len().checked_sub(1) else { return };
    let n = room.min(text.len());
    for (to, from) in into.iter_mut().zip(&text.as_bytes()[..n]) {
        *to = *from as c_char;
    }
    into[n] = 0;
}
