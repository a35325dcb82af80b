//! The time zone of a process, which its variable `TZ` sets, and its locale, which is always C's.
//!
//! For zones other than UTC, glibc reads `TZ` from the global variable `environ`, which is that of the process only in
//! isolated runs. In all other runs, such a zone is an error.

use std::ffi::{CStr, c_char, c_int, c_void};

use libc::{time_t, tm};
use tumult_interpose::errno;
use tumult_runtime::runtime::isolation::isolated;

use crate::calls::refuse;
use crate::errno::Errno;
use crate::memory::{Ptr, zeroed};
use crate::thread::Thread;

// Called from a handler, these are glibc's own functions. They access only the values that they get.
unsafe extern "C" {
    #[link_name = "tzset"]
    safe fn load_zone();
    #[link_name = "gmtime"]
    safe fn shared_fields_in_utc(at: &time_t) -> *mut tm;
    #[link_name = "gmtime_r"]
    safe fn fields_in_utc(at: &time_t, into: &mut tm) -> *mut tm;
    #[link_name = "localtime_r"]
    safe fn fields_in_zone(at: &time_t, into: &mut tm) -> *mut tm;
    #[link_name = "timegm"]
    safe fn time_in_utc(fields: &mut tm) -> time_t;
    #[link_name = "mktime"]
    safe fn time_in_zone(fields: &mut tm) -> time_t;
    #[link_name = "asctime"]
    safe fn format_shared(fields: &tm) -> *mut c_char;
    #[link_name = "asctime_r"]
    safe fn format_into(fields: &tm, into: &mut [u8; 26]) -> *mut c_char;
}

/// The name of the zone, which glibc's functions for UTC call GMT.
const UTC: &CStr = c"UTC";

/// Converts a time to the time zone of the process.
pub(super) fn localtime_r(me: &Thread, at: Ptr<time_t>, into: Ptr<tm>) -> Result<Ptr<tm>, Errno> {
    into.write(me, local_fields(me, at, "`localtime_r`")?).map(|()| into)
}

/// Behaves like `localtime_r`, with the result buffer that all threads share, also for `gmtime`.
pub(super) fn localtime(me: &Thread, at: Ptr<time_t>) -> Result<Ptr<tm>, Errno> {
    let fields = local_fields(me, at, "`localtime`")?;
    let shared = Ptr::from_raw(shared_fields_in_utc(&0));
    shared.write(me, fields).map(|()| shared)
}

fn local_fields(me: &Thread, at: Ptr<time_t>, call: &str) -> Result<tm, Errno> {
    let (is_utc, mut fields) = (select_zone(me, call), zeroed());
    let convert = if is_utc { fields_in_utc } else { fields_in_zone };
    if convert(&at.read(me)?, &mut fields).is_null() {
        return Err(Errno(libc::EOVERFLOW));
    }
    if is_utc {
        fields.tm_zone = UTC.as_ptr();
    }
    Ok(fields)
}

/// Converts a local time back, and normalises its fields.
pub(super) fn mktime(me: &Thread, at: Ptr<tm>) -> Result<time_t, Errno> {
    let (is_utc, mut fields) = (select_zone(me, "`mktime`"), at.read(me)?);
    let time = if is_utc { time_in_utc(&mut fields) } else { time_in_zone(&mut fields) };
    if is_utc {
        fields.tm_zone = UTC.as_ptr();
    }
    at.write(me, fields).map(|()| time)
}

/// Formats a time of the process's time zone.
pub(super) fn ctime_r(me: &Thread, at: Ptr<time_t>, into: Ptr<[u8; 26]>) -> Result<Ptr<[u8; 26]>, Errno> {
    let mut text = [0; 26];
    if format_into(&local_fields(me, at, "`ctime_r`")?, &mut text).is_null() {
        return Err(Errno(libc::EOVERFLOW));
    }
    into.write(me, text).map(|()| into)
}

/// Behaves like `ctime_r`, with a result buffer that all threads share.
pub(super) fn ctime(me: &Thread, at: Ptr<time_t>) -> Result<Ptr<c_char>, Errno> {
    let text = format_shared(&local_fields(me, at, "`ctime`")?);
    if text.is_null() { Err(Errno(libc::EOVERFLOW)) } else { Ok(Ptr::from_raw(text)) }
}

pub(super) fn tzset(me: &Thread) -> Result<(), Errno> {
    select_zone(me, "`tzset`");
    Ok(())
}

/// Returns true if the time zone of the process is UTC. Otherwise lets glibc load the zone; the run fails if it cannot.
fn select_zone(me: &Thread, call: &str) -> bool {
    let identity = me.process.identity.borrow();
    let zone = identity.environment.get(b"TZ").map(CStr::to_bytes);
    if matches!(zone, None | Some(b"" | b"UTC" | b"UTC0" | b":UTC" | b"Etc/UTC" | b"GMT" | b":/etc/localtime")) {
        return true;
    }
    drop(identity);
    if !isolated() {
        refuse(me, &format!("{call} in another time zone than UTC (its TZ) outside of a search"));
    }
    load_zone();
    false
}

/// Returns C's locale, the only one that exists. An empty name, which refers to the environment, selects it too.
pub(super) fn setlocale(me: &Thread, _category: c_int, name: Ptr<u8>) -> Result<Ptr<c_char>, Errno> {
    Ok(if is_c_locale(me, name)? { Ptr::from_raw(c"C".as_ptr()) } else { Ptr::NULL })
}

pub(super) fn newlocale(me: &Thread, mask: c_int, name: Ptr<u8>, base: Ptr<c_void>) -> Result<Ptr<c_void>, Errno> {
    if !is_c_locale(me, name)? {
        return Err(Errno(libc::ENOENT));
    }
    // SAFETY: the program has passed `base` as null or a locale. glibc creates C's without reading files of the machine.
    let locale = unsafe { libc::newlocale(mask, c"C".as_ptr(), base.as_raw()) };
    if locale.is_null() { Err(Errno(errno::get())) } else { Ok(Ptr::from_raw(locale)) }
}

/// Returns whether `name` stands for C's locale. Null asks for the current locale.
fn is_c_locale(me: &Thread, name: Ptr<u8>) -> Result<bool, Errno> {
    Ok(name.is_null() || matches!(&*name.string(me)?, b"" | b"C" | b"POSIX" | b"C.UTF-8" | b"C.utf8"))
}
