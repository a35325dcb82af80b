//! The time zone of a process, which its variable `TZ` sets, and its locale, which is always C's.
//!
//! For zones other than UTC, glibc reads `TZ` from the global variable `environ`, which is that of the process only in
//! isolated runs. In all other runs, such a zone is an error.

use std::ffi::{CStr, c_char, c_int};

use libc::{locale_t, time_t, tm};

use super::{libc_calls, refuse};
use crate::errno::Errno;
use crate::thread::Thread;
use tumult_runtime::runtime::isolation::isolated;

libc_calls! {
    /// Converts a time to the time zone of the process.
    fn localtime_r(at: *const time_t, into: *mut tm) -> *mut tm = |me| {
        let utc = is_utc(me, "`localtime_r`");
        // SAFETY: libc's contract.
        Ok::<_, Errno>(unsafe { if utc { named(libc::gmtime_r(at, into)) } else { localtime_r(at, into) } })
    };

    /// Behaves like `localtime_r`, with a result buffer that all threads share.
    fn localtime(at: *const time_t) -> *mut tm = |me| {
        let utc = is_utc(me, "`localtime`");
        // SAFETY: libc's contract.
        Ok::<_, Errno>(unsafe { if utc { named(libc::gmtime(at)) } else { localtime(at) } })
    };

    /// Converts a local time back.
    fn mktime(fields: *mut tm) -> time_t = |me| {
        let utc = is_utc(me, "`mktime`");
        // SAFETY: libc's contract.
        unsafe {
            if !utc {
                return Ok(mktime(fields));
            }
            let at = libc::timegm(fields);
            named(fields);
            Ok::<_, Errno>(at)
        }
    };

    /// Loads the time zone.
    fn tzset() = |me| {
        is_utc(me, "`tzset`");
        Ok::<_, Errno>(())
    };

    /// Returns C's locale, the only one that exists. An empty name, which refers to the environment, selects it too.
    fn setlocale(_category: c_int, name: *const c_char) -> *mut c_char = |_| {
        Ok::<_, Errno>(if known(name) { c"C".as_ptr().cast_mut() } else { std::ptr::null_mut() })
    };

    /// Behaves like `setlocale`.
    fn newlocale(mask: c_int, name: *const c_char, base: locale_t) -> locale_t = |_| {
        if !known(name) {
            return Err(Errno(libc::ENOENT));
        }
        // SAFETY: libc's contract. glibc creates this locale without reading files of the machine.
        Ok(unsafe { newlocale(mask, c"C".as_ptr(), base) })
    };
}

/// Returns whether `name` stands for C's locale. Null asks for the current locale.
fn known(name: *const c_char) -> bool {
    // SAFETY: libc's contract: null or a C string.
    name.is_null()
        || matches!(unsafe { CStr::from_ptr(name) }.to_bytes(), b"" | b"C" | b"POSIX" | b"C.UTF-8" | b"C.utf8")
}

/// Returns whether the time zone of the process is UTC. Otherwise, glibc has loaded the zone; the run fails if it cannot.
fn is_utc(me: &Thread, call: &str) -> bool {
    let identity = me.life.identity.borrow();
    let zone = identity.environment.get(b"TZ").map(CStr::to_bytes);
    if matches!(zone, None | Some(b"" | b"UTC" | b"UTC0" | b":UTC" | b"Etc/UTC" | b"GMT" | b":/etc/localtime")) {
        return true;
    }
    drop(identity);
    if !isolated() {
        refuse(me, &format!("{call} in another time zone than UTC (its TZ) outside of a search"));
    }
    // SAFETY: called outside the simulation, this is glibc's own function, which has no precondition.
    unsafe { tzset() };
    false
}

/// Sets the name of the zone to UTC, because glibc's `gmtime` calls it GMT.
///
/// # Safety
/// `fields` is null or writable.
unsafe fn named(fields: *mut tm) -> *mut tm {
    // SAFETY: guaranteed by the caller.
    if let Some(fields) = unsafe { fields.as_mut() } {
        fields.tm_zone = c"UTC".as_ptr();
    }
    fields
}
