//! Functions that only combine others. On a simulated thread, each calls them as the program itself would, so that the
//! simulation answers these calls.

use std::ffi::{c_char, c_int, c_long, c_void};

use libc::{mode_t, size_t, sockaddr, socklen_t, timespec, timeval, utimbuf};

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

    /// Behaves like `recv`. C code compiled with buffer checks (`_FORTIFY_SOURCE`) calls it by this name.
    fn __recv_chk(fd: c_int, into: *mut c_void, len: size_t, _room: size_t, flags: c_int) -> isize = {
        libc::recv(fd, into, len, flags)
    };

    /// Behaves like `recvfrom`. C code compiled with buffer checks (`_FORTIFY_SOURCE`) calls it by this name.
    fn __recvfrom_chk(
        fd: c_int, into: *mut c_void, len: size_t, _room: size_t, flags: c_int,
        from: *mut sockaddr, from_len: *mut socklen_t
    ) -> isize = libc::recvfrom(fd, into, len, flags, from, from_len);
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
