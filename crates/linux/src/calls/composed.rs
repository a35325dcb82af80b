//! Functions that only combine others. On a simulated thread, each calls them as the program itself would, so that the
//! simulation answers these calls.

use std::ffi::{CStr, c_char, c_int, c_long, c_uint, c_void};

use libc::{mode_t, pid_t, size_t, sockaddr, socklen_t, time_t, timespec, timeval, tm, utimbuf};

/// Defines functions that call others on simulated threads, and the real function elsewhere.
macro_rules! composed {
    ($( $(#[$attribute:meta])* fn $name:ident($($argument:ident: $type:ty),* $(,)?) -> $ret:ty = $body:expr; )*) => {
        $(
            $(#[$attribute])*
            ///
            /// # Safety
            /// The contract of libc's function applies.
            #[unsafe(no_mangle)]
            #[allow(unreachable_code, reason = "some functions never return")]
            pub(crate) unsafe extern "C" fn $name($($argument: $type),*) -> $ret {
                static REAL: ::tumult_interpose::Real<unsafe extern "C" fn($($type),*) -> $ret> =
                    // SAFETY: the type matches the function's signature.
                    unsafe { ::tumult_interpose::Real::new($crate::calls::name(concat!(stringify!($name), "\0"))) };
                if $crate::thread::simulated().is_some() {
                    // SAFETY: the caller keeps libc's contract, which is also that of the called function.
                    return unsafe { $body };
                }
                match REAL.get() {
                    // SAFETY: the caller keeps libc's contract.
                    Some(real) => unsafe { real($($argument),*) },
                    None => <$ret as $crate::calls::Failing>::FAILED,
                }
            }
        )*

        /// Returns the functions of this group with their names.
        pub(super) fn defined() -> Vec<(&'static std::ffi::CStr, *const std::ffi::c_void)> {
            vec![$(($crate::calls::name(concat!(stringify!($name), "\0")), $name as *const std::ffi::c_void)),*]
        }
    };
}
pub(super) use composed;

unsafe extern "C" {
    // The libc crate does not declare these for Linux.
    fn asctime_r(fields: *const tm, into: *mut c_char) -> *mut c_char;
    fn asctime(fields: *const tm) -> *mut c_char;
}

composed! {
    /// Behaves like `utimes`, in seconds.
    fn utime(path: *const c_char, times: *const utimbuf) -> c_int = match times.as_ref() {
        None => libc::utimes(path, std::ptr::null()),
        Some(times) => {
            let at = |seconds| timeval { tv_sec: seconds, tv_usec: 0 };
            libc::utimes(path, [at(times.actime), at(times.modtime)].as_ptr())
        }
    };

    /// Behaves like `utimes`, but does not follow a symbolic link.
    fn lutimes(path: *const c_char, times: *const timeval) -> c_int = {
        set_times(libc::AT_FDCWD, path, times, libc::AT_SYMLINK_NOFOLLOW)
    };

    /// Behaves like `utimes`, relative to a directory.
    fn futimesat(dir: c_int, path: *const c_char, times: *const timeval) -> c_int = set_times(dir, path, times, 0);

    /// Behaves like `chmod`, but does not follow a symbolic link.
    fn lchmod(path: *const c_char, mode: mode_t) -> c_int = {
        libc::fchmodat(libc::AT_FDCWD, path, mode, libc::AT_SYMLINK_NOFOLLOW)
    };

    /// Behaves like `mknod`. Programs built against an older glibc call it by this name.
    fn __xmknod(_version: c_int, path: *const c_char, mode: mode_t, device: *mut libc::dev_t) -> c_int = {
        libc::mknod(path, mode, *device)
    };

    /// Behaves like `mknodat`. Programs built against an older glibc call it by this name.
    fn __xmknodat(
        _version: c_int, dir: c_int, path: *const c_char, mode: mode_t, device: *mut libc::dev_t
    ) -> c_int = libc::mknodat(dir, path, mode, *device);

    /// Behaves like `mkstemp`, with `suffix` letters after the random ones.
    fn mkstemps(pattern: *mut c_char, suffix: c_int) -> c_int = libc::mkostemps(pattern, suffix, 0);

    /// Behaves like `getcwd`, with a buffer of the maximum length of a path.
    fn getwd(into: *mut c_char) -> *mut c_char = libc::getcwd(into, libc::PATH_MAX as usize);

    /// Returns a limit of the file system.
    fn pathconf(path: *const c_char, name: c_int) -> c_long = {
        if libc::access(path, libc::F_OK) == 0 { limit_of(name) } else { -1 }
    };

    /// Behaves like `pathconf`, for an open file.
    fn fpathconf(fd: c_int, name: c_int) -> c_long = {
        if libc::fcntl(fd, libc::F_GETFD) >= 0 { limit_of(name) } else { -1 }
    };

    /// Closes all descriptors from `first` on.
    fn closefrom(first: c_int) -> () = _ = libc::close_range(first.max(0).cast_unsigned(), c_uint::MAX, 0);

    /// Returns the maximum number of descriptors.
    fn getdtablesize() -> c_int = libc::sysconf(libc::_SC_OPEN_MAX) as c_int;

    /// Makes the process the leader of a process group, which it already is.
    fn setpgrp() -> c_int = libc::setpgid(0, 0);

    /// Sends a signal to a process group.
    fn killpg(group: pid_t, signal: c_int) -> c_int = {
        if group < 0 { tumult_interpose::errno::fail(libc::EINVAL) } else { libc::kill(-group, signal) }
    };

    /// Selects whether the signal interrupts system calls (`SA_RESTART`).
    fn siginterrupt(signal: c_int, interrupts: c_int) -> c_int = {
        let mut action: libc::sigaction = std::mem::zeroed();
        if libc::sigaction(signal, std::ptr::null(), &raw mut action) != 0 {
            return -1;
        }
        action.sa_flags &= !libc::SA_RESTART;
        action.sa_flags |= if interrupts == 0 { libc::SA_RESTART } else { 0 };
        libc::sigaction(signal, &raw const action, std::ptr::null_mut())
    };

    /// Formats a time of the process's time zone.
    fn ctime(at: *const time_t) -> *mut c_char = asctime(libc::localtime(at));

    /// Behaves like `ctime`, with a buffer of the caller.
    fn ctime_r(at: *const time_t, into: *mut c_char) -> *mut c_char = {
        let mut fields: tm = std::mem::zeroed();
        asctime_r(libc::localtime_r(at, &raw mut fields), into)
    };

    /// Behaves like `recv`. C code compiled with buffer checks (`_FORTIFY_SOURCE`) calls it by this name.
    fn __recv_chk(fd: c_int, into: *mut c_void, len: size_t, _room: size_t, flags: c_int) -> isize = {
        libc::recv(fd, into, len, flags)
    };

    /// Behaves like `recvfrom`. C code compiled with buffer checks (`_FORTIFY_SOURCE`) calls it by this name.
    fn __recvfrom_chk(
        fd: c_int, into: *mut c_void, len: size_t, _room: size_t, flags: c_int,
        from: *mut sockaddr, from_len: *mut socklen_t
    ) -> isize = libc::recvfrom(fd, into, len, flags, from, from_len);

    /// Reports a failed assertion of C code, and aborts the process.
    fn __assert_fail(expression: *const c_char, file: *const c_char, line: c_uint, function: *const c_char) -> () = {
        let text = |text: *const c_char| {
            if text.is_null() { "?".into() } else { CStr::from_ptr(text).to_string_lossy() }
        };
        let (expression, file, function) = (text(expression), text(file), text(function));
        let said = format!("{file}:{line}: {function}: Assertion `{expression}' failed.\n");
        libc::write(libc::STDERR_FILENO, said.as_ptr().cast(), said.len());
        libc::abort()
    };

    /// Behaves like `__assert_fail`.
    fn __assert(expression: *const c_char, file: *const c_char, line: c_int) -> () = {
        __assert_fail(expression, file, line.cast_unsigned(), std::ptr::null());
    };
}

/// Sets the times of a file by `utimensat`.
///
/// # Safety
/// `path` is a C string, and `times` is null or points to two timestamps.
unsafe fn set_times(dir: c_int, path: *const c_char, times: *const timeval, flags: c_int) -> c_int {
    // SAFETY: guaranteed by the caller.
    unsafe {
        if times.is_null() {
            return libc::utimensat(dir, path, std::ptr::null(), flags);
        }
        let precise = |at: timeval| timespec { tv_sec: at.tv_sec, tv_nsec: at.tv_usec.saturating_mul(1000) };
        libc::utimensat(dir, path, [precise(*times), precise(*times.add(1))].as_ptr(), flags)
    }
}

/// Returns the value of a `_PC_*` constant, which is the same for all simulated files; -1 stands for no limit.
const fn limit_of(name: c_int) -> c_long {
    match name {
        libc::_PC_LINK_MAX => 65_000,
        libc::_PC_MAX_CANON | libc::_PC_MAX_INPUT | libc::_PC_NAME_MAX => 255,
        libc::_PC_PATH_MAX
        | libc::_PC_PIPE_BUF
        | libc::_PC_REC_MIN_XFER_SIZE
        | libc::_PC_REC_XFER_ALIGN
        | libc::_PC_ALLOC_SIZE_MIN => 4096,
        libc::_PC_CHOWN_RESTRICTED | libc::_PC_NO_TRUNC | libc::_PC_2_SYMLINKS => 1,
        libc::_PC_VDISABLE => 0,
        libc::_PC_FILESIZEBITS => 64,
        _ => -1,
    }
}
