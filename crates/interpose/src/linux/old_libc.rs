//! Functions that glibc exports only since version 2.33. Earlier versions link them into each program, where our
//! definitions take their place, so these need a substitute for real files.

use std::ffi::{CStr, c_char, c_int, c_void};

use libc::{AT_EMPTY_PATH, AT_FDCWD, AT_SYMLINK_NOFOLLOW};

use super::syscall::real_syscall;

/// Returns the substitute for a function of glibc; null if there is none.
pub(super) fn substitute(name: &CStr) -> *mut c_void {
    match name.to_bytes() {
        b"stat" | b"stat64" => stat::<0> as _,
        b"lstat" | b"lstat64" => stat::<AT_SYMLINK_NOFOLLOW> as _,
        b"fstat" | b"fstat64" => fstat as _,
        b"fstatat" | b"fstatat64" => fstatat as _,
        _ => std::ptr::null_mut(),
    }
}

unsafe extern "C" fn stat<const FLAGS: c_int>(path: *const c_char, into: *mut libc::stat) -> c_int {
    // SAFETY: the caller of `stat` passes a C string and room for the result.
    unsafe { fstatat(AT_FDCWD, path, into, FLAGS) }
}

unsafe extern "C" fn fstat(fd: c_int, into: *mut libc::stat) -> c_int {
    // SAFETY: the path is a literal, and the caller of `fstat` passes room for the result.
    unsafe { fstatat(fd, c"".as_ptr(), into, AT_EMPTY_PATH) }
}

unsafe extern "C" fn fstatat(fd: c_int, path: *const c_char, into: *mut libc::stat, flags: c_int) -> c_int {
    let arguments = [fd as usize, path as usize, into as usize, flags as usize, 0, 0];
    // SAFETY: the kernel checks both addresses, and writes libc's structure on 64-bit systems.
    unsafe { real_syscall(libc::SYS_newfstatat, arguments) as c_int }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_stat_follows_a_symbolic_link() {
        // SAFETY: both functions have this type, and zeros are a valid structure.
        let kind = |name| unsafe {
            let call: extern "C" fn(*const c_char, *mut libc::stat) -> c_int = std::mem::transmute(substitute(name));
            let mut found = std::mem::zeroed();
            assert_eq!(call(c"/proc/self/exe".as_ptr(), &raw mut found), 0);
            found.st_mode & libc::S_IFMT
        };
        assert_eq!((kind(c"stat"), kind(c"lstat64")), (libc::S_IFREG, libc::S_IFLNK));
        assert!(substitute(c"open").is_null());
    }
}
