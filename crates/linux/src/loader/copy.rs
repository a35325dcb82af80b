//! A copy of a library that the real loader has mapped from an anonymous file.

use std::ffi::{CStr, CString, c_char, c_int, c_void};
use std::io::{self, Write as _};
use std::ops::Range;
use std::os::fd::AsRawFd as _;
use std::sync::atomic::{AtomicU32, Ordering};

use crate::files::memory_file;
use tumult_interpose as interpose;

/// The start of glibc's `struct link_map`, to which the handle of a library points.
#[repr(C)]
struct LinkMap {
    base: usize,
    name: *const c_char,
}

/// A loaded copy. Drop it only when no code runs there any more.
#[derive(Debug)]
pub(super) struct LoadedCopy(*mut LinkMap);

/// Returns the message of the real loader about the calling thread's last failure, once.
pub(super) fn real_error() -> Option<String> {
    // SAFETY: `dlerror` returns null or a C string that is valid until the next call.
    unsafe { libc::dlerror().as_ref().map(|text| CStr::from_ptr(text).to_string_lossy().into_owned()) }
}

/// Returns a path of an open real file that no other library has had, because the loader identifies libraries by their
/// paths too. Each bit of a counter is spelled as `//` or as `./`.
fn unused_path(fd: c_int) -> String {
    static LOADS: AtomicU32 = AtomicU32::new(0);
    let number = LOADS.fetch_add(1, Ordering::Relaxed);
    let bits: String = (0..u32::BITS).map(|bit| if number >> bit & 1 == 0 { "//" } else { "./" }).collect();
    format!("/proc/self/fd/{bits}{fd}")
}

impl LoadedCopy {
    /// Loads a prepared file, which messages, `dladdr` and backtraces then know as `path`. `others` are the copies that
    /// it may need, with the names by which it asks for them.
    ///
    /// # Errors
    /// The message for `dlerror`.
    pub(super) fn new(file: &[u8], path: &str, flags: c_int, others: &[(CString, &Self)]) -> Result<Self, String> {
        let failed = |error: io::Error| format!("{path}: cannot create a copy in memory: {error}");
        let mut real = memory_file().map_err(|error| failed(io::Error::from_raw_os_error(error.0)))?;
        real.write_all(file).map_err(failed)?;
        let real_path = unused_path(real.as_raw_fd());
        let [real_name, name] = [&*real_path, path].map(|text| CString::new(text).unwrap_or_default());
        // The loader looks for a needed library among the names of the loaded ones.
        let names: Vec<_> = others.iter().map(|(name, other)| other.rename(name.as_ptr())).collect();
        // Global symbols would reach other processes, and deep binding would bypass the simulated libc.
        // SAFETY: the name ends with a zero, and the prepared file has no constructors for the loader to run.
        let handle = unsafe { libc::dlopen(real_name.as_ptr(), flags & (libc::RTLD_LAZY | libc::RTLD_NOW)) };
        let error = real_error();
        for ((_, other), name) in others.iter().zip(names).rev() {
            other.rename(name);
        }
        if handle.is_null() {
            return Err(error.unwrap_or_default().replace(&real_path, path));
        }
        let loaded = Self(handle.cast());
        // The loader frees the new name. The old one stays, because another real thread may be reading it.
        // SAFETY: the name ends with a zero.
        loaded.rename(unsafe { libc::strdup(name.as_ptr()) });
        Ok(loaded)
    }

    /// Replaces the name by which the loader knows the library, and returns the former one.
    fn rename(&self, name: *const c_char) -> *const c_char {
        // SAFETY: the library is loaded, so its entry exists, and only its own process changes the entry.
        unsafe { (&raw mut (*self.0).name).replace(name) }
    }

    /// Returns the handle, which the real `dlsym` and `dlinfo` accept.
    pub(super) const fn handle(&self) -> *mut c_void {
        self.0.cast()
    }

    /// Returns the address at which the library is loaded.
    pub(super) fn base(&self) -> usize {
        // SAFETY: the library is loaded, so its entry exists.
        unsafe { (*self.0).base }
    }

    /// Gives the library's thread-locals their `initial` values and then zeros, if they are at a fixed distance from each
    /// thread. The real loader omits the threads that were created before a fork, as those of an isolated run are.
    pub(super) fn initialise(&self, (initial, len): (Range<usize>, usize), threads: &[libc::pthread_t]) {
        /// No thread-local with a fixed place is further from its thread.
        const DISTANCE_MAX: usize = 1 << 20;
        unsafe extern "C" {
            fn __tls_get_addr(module_and_offset: *const [usize; 2]) -> usize;
        }
        let mut index = [0_usize; 2];
        // SAFETY: the library is loaded, and the first call writes the number of its module.
        let (own, thread) = unsafe {
            if libc::dlinfo(self.handle(), libc::RTLD_DI_TLS_MODID, index.as_mut_ptr().cast()) != 0 || index[0] == 0 {
                return;
            }
            (__tls_get_addr(&raw const index), libc::pthread_self() as usize)
        };
        // Fixed places are between the stack and the structure of the thread. Others are on the heap.
        if !(index.as_ptr().addr().max(thread - DISTANCE_MAX)..thread).contains(&own) {
            return;
        }
        for other in threads {
            let place = (*other as usize - (thread - own)) as *mut u8;
            // SAFETY: each thread has `len` bytes for the library there, which no code has used yet.
            unsafe {
                place.write_bytes(0, len);
                place.copy_from_nonoverlapping((self.base() + initial.start) as *const u8, initial.len().min(len));
            }
        }
    }

    /// Returns the addresses in an array of the library.
    pub(super) fn functions(&self, array: Range<usize>) -> Vec<usize> {
        // SAFETY: the library's dynamic section says that the array is in its memory, as the real loader trusts it to.
        array.step_by(size_of::<usize>()).map(|at| unsafe { ((self.base() + at) as *const usize).read() }).collect()
    }
}

impl Drop for LoadedCopy {
    fn drop(&mut self) {
        // SAFETY: `new` has opened the handle, and the prepared file has no destructors for the loader to run.
        interpose::outside(|| unsafe { libc::dlclose(self.handle()) });
    }
}
