//! `exit_group` and `prctl`.

use std::ffi::c_int;

use crate::errno::Errno;
use crate::memory::Ptr;
use crate::termination;
use crate::thread::Thread;

/// Maximum length of a thread's name in bytes.
pub(crate) const NAME_LEN_MAX: usize = 15;
/// The option of `prctl` that returns the auxiliary vector.
const PR_GET_AUXV: c_int = 0x4155_5856;
/// Number of capabilities of the simulated release.
const CAPABILITIES: usize = 41;

/// Ends the current process, not the other simulated processes or the test.
pub(super) fn exit_group(me: &Thread, status: c_int) -> Result<(), Errno> {
    termination::exit(me, "exit_group", status)
}

/// Sets and returns the name of the thread, and accepts settings that have no visible effect in the simulation.
pub(super) fn prctl(me: &Thread, option: c_int, name: Ptr<u8>) -> Result<c_int, Errno> {
    match option {
        libc::PR_SET_NAME => {
            *me.name.borrow_mut() = String::from_utf8_lossy(&name.string_within(me, NAME_LEN_MAX)?).into_owned();
            Ok(0)
        }
        libc::PR_GET_NAME => {
            let own = me.display_name();
            name.write_string(me, &own.as_bytes()[..own.len().min(NAME_LEN_MAX)]).map(|()| 0)
        }
        libc::PR_SET_PDEATHSIG => {
            let signal = if name.is_null() { 0 } else { super::signals::exists(name.address() as c_int)? };
            me.process.family.orphan_signal.set(signal);
            Ok(0)
        }
        libc::PR_GET_PDEATHSIG => name.cast().write(me, me.process.family.orphan_signal.get()).map(|()| 0),
        // libcap counts the capabilities in this way. No process can have any.
        libc::PR_CAPBSET_READ => (name.address() < CAPABILITIES).then_some(0).ok_or(Errno(libc::EINVAL)),
        libc::PR_GET_DUMPABLE => Ok(1),
        // The simulated release of Linux is older than this option. Programs then read `/proc/self/auxv`.
        PR_GET_AUXV => Err(Errno(libc::EINVAL)),
        libc::PR_SET_DUMPABLE
        | libc::PR_SET_NO_NEW_PRIVS
        | libc::PR_SET_THP_DISABLE
        | libc::PR_SET_TIMERSLACK
        | libc::PR_SET_VMA => Ok(0),
        _ => super::refuse(me, &format!("`prctl` with option {option}")),
    }
}
