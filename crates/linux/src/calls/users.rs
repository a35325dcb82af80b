//! Users and groups. The only user is the one as which every process runs; files of the real machine are not read.

use std::ffi::{CStr, c_char, c_int};
use std::ptr;

use libc::{gid_t, group, passwd, size_t, uid_t};

use super::libc_calls;
use crate::errno::Errno;
use crate::identity::USER;

const NAME: &CStr = c"user";

libc_calls! {
    /// Returns the entry of the process's own user. No other user exists.
    fn getpwuid_r(
        user: uid_t, into: *mut passwd, _room: *mut c_char, _len: size_t, found: *mut *mut passwd
    ) -> c_int = |_| {
        // SAFETY: libc's contract.
        Ok::<_, Errno>(unsafe { fill(user == USER, entry(), into, found) })
    };

    /// Behaves like `getpwuid_r`, by name.
    fn getpwnam_r(
        name: *const c_char, into: *mut passwd, _room: *mut c_char, _len: size_t, found: *mut *mut passwd
    ) -> c_int = |_| {
        // SAFETY: libc's contract.
        Ok::<_, Errno>(unsafe { fill(CStr::from_ptr(name) == NAME, entry(), into, found) })
    };

    /// Returns the entry of the process's own group. No other group exists.
    fn getgrgid_r(
        number: gid_t, into: *mut group, _room: *mut c_char, _len: size_t, found: *mut *mut group
    ) -> c_int = |_| {
        // SAFETY: libc's contract.
        Ok::<_, Errno>(unsafe { fill(number == USER, entry_of_group(), into, found) })
    };

    /// Behaves like `getgrgid_r`, by name.
    fn getgrnam_r(
        name: *const c_char, into: *mut group, _room: *mut c_char, _len: size_t, found: *mut *mut group
    ) -> c_int = |_| {
        // SAFETY: libc's contract.
        Ok::<_, Errno>(unsafe { fill(CStr::from_ptr(name) == NAME, entry_of_group(), into, found) })
    };

    /// Returns the real, the effective and the saved user ID, which are equal.
    fn getresuid(real: *mut uid_t, effective: *mut uid_t, saved: *mut uid_t) -> c_int = |_| {
        // SAFETY: libc's contract.
        unsafe {
            real.write(USER);
            effective.write(USER);
            saved.write(USER);
        }
        Ok::<_, Errno>(0)
    };

    /// Behaves like `getresuid`.
    fn getresgid(real: *mut gid_t, effective: *mut gid_t, saved: *mut gid_t) -> c_int = |_| {
        // SAFETY: libc's contract.
        unsafe {
            real.write(USER);
            effective.write(USER);
            saved.write(USER);
        }
        Ok::<_, Errno>(0)
    };

    /// Fails with ENXIO: no user is logged in.
    fn getlogin_r(_into: *mut c_char, _len: size_t) -> c_int = |_| Ok::<_, Errno>(libc::ENXIO);
}

/// Returns the entry of the user. Its strings are constants, so the caller's buffer is not used.
fn entry() -> passwd {
    let text = |text: &'static CStr| text.as_ptr().cast_mut();
    passwd {
        pw_name: text(NAME),
        pw_passwd: text(c"x"),
        pw_uid: USER,
        pw_gid: USER,
        pw_gecos: text(c""),
        pw_dir: text(c"/root"),
        pw_shell: text(c"/bin/sh"),
    }
}

fn entry_of_group() -> group {
    /// An empty list of members.
    struct NoMembers([*mut c_char; 1]);
    // SAFETY: the list is never written to.
    unsafe impl Sync for NoMembers {}
    static NOBODY: NoMembers = NoMembers([ptr::null_mut()]);
    group {
        gr_name: NAME.as_ptr().cast_mut(),
        gr_passwd: c"x".as_ptr().cast_mut(),
        gr_gid: USER,
        gr_mem: NOBODY.0.as_ptr().cast_mut(),
    }
}

/// # Safety
/// `into` and `found` are writable.
unsafe fn fill<T>(is_known: bool, entry: T, into: *mut T, found: *mut *mut T) -> c_int {
    // SAFETY: guaranteed by the caller.
    unsafe {
        if is_known {
            into.write(entry);
        }
        found.write(if is_known { into } else { ptr::null_mut() });
    }
    0
}
