//! Ends the processes that a child has left, also those in other process groups and sessions.
//!
//! *Must never* signal a process that is no child of this one. The ID of a child stays reserved until it is reaped.

#![expect(clippy::disallowed_methods, reason = "these are real processes, outside of any run")]

use std::ffi::CStr;
use std::process::{Child, ExitStatus};
use std::time::{Duration, Instant};
use std::{fs, io, ptr, thread};

use libc::pid_t;

/// Time between two checks whether a process has ended.
const POLL: Duration = Duration::from_millis(5);
/// Time that processes get to clean up after `SIGTERM`.
const GRACE: Duration = Duration::from_secs(1);
/// Time after which a process that cannot be killed is left, such as one of another user.
const PATIENCE: Duration = Duration::from_secs(30);

/// The children that this process starts from now on, and all their descendants.
#[derive(Debug)]
pub struct Descendants {
    /// The children that existed before.
    others: Vec<pid_t>,
}

impl Descendants {
    /// Makes this process the parent of each descendant whose own parent ends.
    pub fn adopt() -> Self {
        // SAFETY: the call takes only numbers. If it fails, only direct children are ended.
        unsafe { libc::prctl(libc::PR_SET_CHILD_SUBREAPER, libc::c_ulong::from(true)) };
        Self { others: children() }
    }

    /// Waits for `child` while `is_wanted` returns true, and returns its status if it has ended.
    ///
    /// # Errors
    /// Fails if the child has been reaped elsewhere.
    pub fn wait(&self, child: &mut Child, is_wanted: impl Fn() -> bool) -> io::Result<Option<ExitStatus>> {
        let own = child.id().cast_signed();
        while child.try_wait()?.is_none() && is_wanted() {
            // A program may wait until its daemon is gone, so orphans must not stay zombies.
            match ended(libc::P_ALL, 0).filter(|id| ![0, own].contains(id) && !self.others.contains(id)) {
                Some(orphan) => _ = reap(orphan),
                None => thread::sleep(POLL),
            }
        }
        child.try_wait()
    }

    /// Ends the processes with `SIGTERM`, or else with `SIGKILL`. Parents end first, so that none of them reports the end of
    /// its child as a failure.
    pub fn end(self) {
        let (begun, mut asked) = (Instant::now(), vec![]);
        while begun.elapsed() < PATIENCE {
            let mut left = children();
            left.retain(|id| !self.others.contains(id));
            if left.is_empty() {
                return;
            }
            let is_late = begun.elapsed() > GRACE;
            for &id in left.iter().filter(|id| !reap(**id) && (is_late || !asked.contains(*id))) {
                // SAFETY: the call takes only numbers.
                unsafe { libc::kill(id, if is_late { libc::SIGKILL } else { libc::SIGTERM }) };
            }
            asked = left;
            thread::sleep(POLL);
        }
    }
}

/// Gives this process its own session and a new `name`, so that signals for its former group or name do not reach it.
pub fn detach(name: &CStr) {
    // SAFETY: the name ends with a zero byte. `setsid` fails only for a process that already leads a group.
    unsafe {
        libc::setsid();
        libc::prctl(libc::PR_SET_NAME, name.as_ptr());
    }
}

/// Returns the children of this process, with the zombies. Not all kernels have `/proc/self/task/*/children`.
fn children() -> Vec<pid_t> {
    let entries = fs::read_dir("/proc").into_iter().flatten().flatten();
    let all = entries.filter_map(|entry| entry.file_name().to_str()?.parse().ok());
    all.filter(|id| ended(libc::P_PID, *id).is_some()).collect()
}

/// Returns a selected child that has ended, without reaping it; 0 if all still run, and `None` if there is no such child.
fn ended(selection: libc::idtype_t, id: pid_t) -> Option<pid_t> {
    let options = libc::WEXITED | libc::WNOHANG | libc::WNOWAIT;
    // SAFETY: zeros are a valid `siginfo_t`, and the call writes only to it.
    unsafe {
        let mut info: libc::siginfo_t = std::mem::zeroed();
        (libc::waitid(selection, id.cast_unsigned(), &raw mut info, options) == 0).then(|| info.si_pid())
    }
}

/// Reaps a child if it has ended, and returns whether it is gone.
fn reap(id: pid_t) -> bool {
    // SAFETY: the pointer to the status may be null.
    unsafe { libc::waitpid(id, ptr::null_mut(), libc::WNOHANG) != 0 }
}
