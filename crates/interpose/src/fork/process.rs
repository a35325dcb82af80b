//! The children of a worker.

use std::os::fd::{AsRawFd as _, FromRawFd as _, OwnedFd, RawFd};

use super::Ending;

/// A child of this process. It is killed when this value is dropped.
#[derive(Debug)]
pub(super) struct Process {
    /// `None` when it has ended.
    pub(super) id: Option<libc::pid_t>,
    /// Becomes readable when the process ends. Kernels before 5.3 have none.
    ends: Option<OwnedFd>,
}

impl Process {
    pub(super) fn new(id: libc::pid_t) -> Self {
        // SAFETY: the arguments are two numbers, and the returned descriptor is new, so this is its only owner.
        let ends = unsafe {
            let fd = libc::syscall(libc::SYS_pidfd_open, id, 0);
            (fd >= 0).then(|| OwnedFd::from_raw_fd(fd as RawFd))
        };
        Self { id: Some(id), ends }
    }

    /// Returns a descriptor that becomes readable when the process ends.
    pub(super) fn ends(&self) -> Option<RawFd> {
        self.ends.as_ref().map(OwnedFd::as_raw_fd)
    }

    /// Sends a signal, unless the end of the process is known.
    pub(super) fn signal(&self, signal: libc::c_int) {
        if let Some(id) = self.id {
            // SAFETY: the child is our own and has not been waited for, so no other process has its ID.
            unsafe { libc::kill(id, signal) };
        }
    }

    /// Returns how the child ended, if it has ended.
    pub(super) fn reap(&mut self, how: i32) -> Option<Ending> {
        let (id, mut status) = (self.id?, 0);
        // SAFETY: the child is our own and has not been waited for; the status lives as long as the call.
        if unsafe { libc::waitpid(id, &raw mut status, how) } != id {
            return None;
        }
        self.id = None;
        if libc::WIFSIGNALED(status) {
            return Some(Ending::Killed(libc::WTERMSIG(status)));
        }
        Some(Ending::Exited(libc::WEXITSTATUS(status)))
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        self.signal(libc::SIGKILL);
        self.reap(0);
    }
}

/// Makes this process the parent of those that its children leave behind: the executables of snapshots, and their copies.
pub(super) fn adopt_orphans() {
    // SAFETY: the call takes only numbers.
    unsafe { libc::prctl(libc::PR_SET_CHILD_SUBREAPER, libc::c_ulong::from(true)) };
}

/// Removes the children that have ended, up to the first one that a [`Process`] stands for.
pub(super) fn reap_orphans(is_known: &dyn Fn(libc::pid_t) -> bool) {
    loop {
        // SAFETY: the structure has only numbers, and lives as long as the call. Its ID stays 0 if no child has ended.
        let id = unsafe {
            let mut info: libc::siginfo_t = std::mem::zeroed();
            libc::waitid(libc::P_ALL, 0, &raw mut info, libc::WEXITED | libc::WNOHANG | libc::WNOWAIT);
            info.si_pid()
        };
        // SAFETY: no status is requested.
        if id == 0 || is_known(id) || unsafe { libc::waitpid(id, std::ptr::null_mut(), libc::WNOHANG) } != id {
            return;
        }
    }
}
