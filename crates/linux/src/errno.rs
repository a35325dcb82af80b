//! Error numbers, as libc's functions return them.

use std::borrow::Cow;
use std::ffi::c_int;
use std::io;

use super::thread::me;
use tumult_kernel::disk::DiskError;
use tumult_kernel::trace::Hint;
use tumult_runtime::runtime;

/// An error number of Linux.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Errno(pub(super) c_int);

impl Errno {
    /// Converts the result of a function that returns 0 or an error number.
    pub(super) const fn check(number: c_int) -> Result<(), Self> {
        if number == 0 { Ok(()) } else { Err(Self(number)) }
    }

    /// Returns the error of a call that Linux may accept and the simulation does not. If the run fails later, its report
    /// says that the process "used `what`". The world must not be borrowed.
    #[cold]
    pub(super) fn refused(number: c_int, what: impl Into<Cow<'static, str>>) -> Self {
        note(what.into(), &|what| Hint::Refused { what, errno: number });
        Self(number)
    }

    /// Behaves like [`refused`](Self::refused) for a way to write files. A program that still passes has taken another one.
    #[cold]
    pub(super) fn forces_fallback(number: c_int, what: String) -> Self {
        let program = me().and_then(|me| me.process.program_name());
        let used = program.map_or_else(|| what.clone(), |program| format!("{what} in `{program}`"));
        runtime::current().executables.borrow_mut().file_use.fallbacks.insert(used);
        Self::refused(number, what)
    }
}

/// Notes for the report of a failing run that a setting lacks its effect. The world must not be borrowed.
#[cold]
pub(super) fn note_ignored(what: &'static str) {
    note(what.into(), &Hint::Ignored);
}

fn note(mut what: Cow<'static, str>, hint: &dyn Fn(Cow<'static, str>) -> Hint) {
    let Some(me) = me() else { return };
    // The report names the machine, which stands for its first process.
    if let Some(program) = me.process.program_name().filter(|_| !me.process.is_first()) {
        what = format!("{what} in `{program}`").into();
    }
    runtime::with(|w| w.core.trace.hint(w.core.now, me.process.id, hint(what)));
}

impl From<io::Error> for Errno {
    /// The simulated resources report errors by a number or by std's kinds.
    fn from(error: io::Error) -> Self {
        let number = error.get_ref().and_then(|e| e.downcast_ref::<DiskError>()).map(DiskError::errno);
        if let Some(number) = error.raw_os_error().or(number) {
            return Self(number);
        }
        Self::from(error.kind())
    }
}

impl From<io::ErrorKind> for Errno {
    fn from(kind: io::ErrorKind) -> Self {
        use io::ErrorKind as K;
        Self(match kind {
            K::NotFound => libc::ENOENT,
            K::PermissionDenied => libc::EACCES,
            K::ConnectionRefused => libc::ECONNREFUSED,
            K::ConnectionReset => libc::ECONNRESET,
            K::HostUnreachable => libc::EHOSTUNREACH,
            K::NetworkUnreachable => libc::ENETUNREACH,
            K::ConnectionAborted => libc::ECONNABORTED,
            K::NotConnected => libc::ENOTCONN,
            K::AddrInUse => libc::EADDRINUSE,
            K::AddrNotAvailable => libc::EADDRNOTAVAIL,
            K::NetworkDown => libc::ENETDOWN,
            K::BrokenPipe => libc::EPIPE,
            K::AlreadyExists => libc::EEXIST,
            K::WouldBlock => libc::EAGAIN,
            K::NotADirectory => libc::ENOTDIR,
            K::IsADirectory => libc::EISDIR,
            K::DirectoryNotEmpty => libc::ENOTEMPTY,
            K::ReadOnlyFilesystem => libc::EROFS,
            K::InvalidInput => libc::EINVAL,
            K::TimedOut => libc::ETIMEDOUT,
            K::StorageFull => libc::ENOSPC,
            K::FileTooLarge => libc::EFBIG,
            K::ResourceBusy => libc::EBUSY,
            K::Interrupted => libc::EINTR,
            K::Unsupported => libc::ENOSYS,
            K::OutOfMemory => libc::ENOMEM,
            _ => libc::EIO,
        })
    }
}
