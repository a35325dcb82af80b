//! `exit`, `abort` and their variants. They end only the current process, not the other simulated processes or the
//! test.
//!
//! Only `exit` flushes C's streams. It does not call `atexit` handlers: they belong to the whole program, and would run
//! again when that ends.

use std::ffi::{c_int, c_uint};

use crate::calls::entry::counted;
use crate::calls::{descriptors, stdio};
use crate::errno::Errno;
use crate::memory::Ptr;
use crate::termination;
use crate::thread::Thread;

/// std's `process::exit` calls it.
pub(super) fn exit(me: &Thread, status: c_int) -> Result<(), Errno> {
    stdio::flush(me);
    termination::exit(me, "exit", status)
}

pub(super) fn posix_exit(me: &Thread, status: c_int) -> Result<(), Errno> {
    termination::exit(me, "_exit", status)
}

pub(super) fn c99_exit(me: &Thread, status: c_int) -> Result<(), Errno> {
    termination::exit(me, "_Exit", status)
}

pub(super) fn quick_exit(me: &Thread, status: c_int) -> Result<(), Errno> {
    termination::exit(me, "quick_exit", status)
}

/// std's `process::abort` calls it, and so does a panic that cannot unwind.
pub(super) fn abort(me: &Thread) -> Result<(), Errno> {
    termination::abort(me, "abort()")
}

/// Reports a failed assertion of C code, and aborts the process.
pub(super) fn assert_fail(
    me: &Thread,
    expression: Ptr<u8>,
    file: Ptr<u8>,
    line: c_uint,
    function: Ptr<u8>,
) -> Result<(), Errno> {
    let text = |at: Ptr<u8>| at.string(me).map_or("?".into(), |text| String::from_utf8_lossy(&text).into_owned());
    let message = format!("{}:{line}: {}: Assertion `{}' failed.\n", text(file), text(function), text(expression));
    // The process aborts even if its standard error is closed.
    let _ = counted(me, || descriptors::write(me, libc::STDERR_FILENO, Ptr::from_raw(message.as_ptr()), message.len()));
    counted(me, || abort(me))
}

/// Behaves like [`assert_fail`], without the name of a function.
pub(super) fn assert(me: &Thread, expression: Ptr<u8>, file: Ptr<u8>, line: c_uint) -> Result<(), Errno> {
    assert_fail(me, expression, file, line, Ptr::NULL)
}
