//! Ends a thread without its kernel thread, so that the kernel thread or the stack can serve another one.
//!
//! glibc runs the destructors of a thread only when the kernel thread exits. This module runs them earlier, with two
//! symbols that glibc exports for its own tools. Where they are missing (before glibc 2.34), threads are not reused.

use std::ffi::{c_int, c_void};
use std::ptr;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicU32, AtomicUsize, Ordering};

use libc::{dl_phdr_info, pthread_key_t};

use super::objects::visit_objects;
use super::real::{Real, next};
use super::syscall::real_syscall;
use super::{errno, reals as real};
use crate::Assumption;

/// Number of keys that glibc has.
const PTHREAD_KEYS_MAX: usize = 1024;
/// Number of times that destructors may set keys again.
const PTHREAD_DESTRUCTOR_ITERATIONS: u32 = 4;
/// Maximum number of robust mutexes that the kernel releases for a thread.
const ROBUST_LIST_LIMIT: usize = 2048;
/// Bits of the word of a robust mutex.
const FUTEX_WAITERS: u32 = 1 << 31;
const FUTEX_OWNER_DIED: u32 = 1 << 30;

type Destructor = unsafe extern "C" fn(*mut c_void);

/// glibc's record of a key of `pthread_key_create`.
#[repr(C)]
struct Key {
    /// Counts creations and deletions, so it is odd while the key exists.
    changes: AtomicUsize,
    destructor: AtomicUsize,
}

/// The parts of glibc that end a thread.
pub struct ThreadEnd {
    /// Calls the destructors of `thread_local!` and of C++.
    call_destructors: unsafe extern "C" fn(),
    keys: &'static [Key; PTHREAD_KEYS_MAX],
}

impl ThreadEnd {
    /// Returns `None` if this glibc does not have them.
    pub fn get() -> Option<&'static Self> {
        static FOUND: OnceLock<Option<ThreadEnd>> = OnceLock::new();
        let verified = || {
            let found = Self::find().filter(Self::has_known_key_layout);
            // glibc 2.34 added this function. Earlier versions are known to lack the parts, and get no note.
            let is_old = next(c"_Fork").is_null();
            Assumption::ThreadEnd.verify(found.is_some() || is_old).then_some(found)?
        };
        FOUND.get_or_init(verified).as_ref()
    }

    fn find() -> Option<Self> {
        // SAFETY: the symbols have had these types since glibc has had them, and `get` checks the second one.
        unsafe {
            let call_destructors = Real::new(c"__call_tls_dtors").get()?;
            Some(Self { call_destructors, keys: next(c"__pthread_keys").cast::<[Key; PTHREAD_KEYS_MAX]>().as_ref()? })
        }
    }

    /// Returns whether the records of keys have the expected layout.
    fn has_known_key_layout(&self) -> bool {
        unsafe extern "C" fn probe(_: *mut c_void) {}
        let destructor: Destructor = probe;
        let mut numbers: [pthread_key_t; 2] = [0; 2];
        // SAFETY: the number can be written.
        let create = |number: &mut _| unsafe { libc::pthread_key_create(number, Some(destructor)) } == 0;
        let created = numbers.iter_mut().map(create).take_while(|is_created| *is_created).count();
        let is_found = |number: &pthread_key_t| {
            self.keys.get(*number as usize).is_some_and(|key| {
                key.changes.load(Ordering::Relaxed) % 2 == 1
                    && key.destructor.load(Ordering::Relaxed) == destructor as usize
            })
        };
        let is_known = created == numbers.len() && numbers.iter().all(is_found);
        for number in &numbers[..created] {
            // SAFETY: the key is ours, and has no values.
            unsafe { libc::pthread_key_delete(*number) };
        }
        is_known
    }

    /// Does what the end of the calling thread would do: runs the destructors of its thread-locals and keys, and releases
    /// its robust mutexes.
    ///
    /// # Safety
    /// Nothing refers to the thread-locals any more, and `robust` belongs to the calling thread.
    pub unsafe fn destroy(&self, robust: RobustList) {
        // SAFETY: nothing uses the thread-locals and keys after their destructors, and the list is this thread's.
        unsafe {
            for round in 0..=PTHREAD_DESTRUCTOR_ITERATIONS {
                (self.call_destructors)();
                if !self.clear_keys(round < PTHREAD_DESTRUCTOR_ITERATIONS) {
                    break;
                }
            }
            robust.release();
        }
    }

    /// Removes the calling thread's values of all keys. Returns whether it has called a destructor.
    unsafe fn clear_keys(&self, destroys: bool) -> bool {
        let mut has_called = false;
        // glibc takes the lowest free key.
        for (number, key) in (0..).zip(self.keys).take_while(|(_, key)| key.changes.load(Ordering::Relaxed) != 0) {
            // SAFETY: glibc returns null for a key that was deleted. The destructor is that of the value.
            unsafe {
                let value = libc::pthread_getspecific(number);
                if value.is_null() {
                    continue;
                }
                libc::pthread_setspecific(number, ptr::null());
                let destructor: Option<Destructor> = std::mem::transmute(key.destructor.load(Ordering::Relaxed));
                if let Some(destructor) = destructor.filter(|_| destroys) {
                    destructor(value);
                    has_called = true;
                }
            }
        }
        has_called
    }

    /// Ends the calling thread like [`destroy`](Self::destroy), and gives all thread-locals their initial values. Those
    /// of glibc stay, such as the cache of `malloc`, except for `errno` and the locale.
    ///
    /// # Safety
    /// Same as for `destroy`.
    pub unsafe fn renew(&self, robust: RobustList) {
        const LC_GLOBAL_LOCALE: usize = usize::MAX;
        // SAFETY: nothing refers to the overwritten thread-locals, and `initialise` only compares its argument.
        unsafe {
            self.destroy(robust);
            visit_objects(initialise, libc::__errno_location().cast());
            libc::uselocale(LC_GLOBAL_LOCALE as libc::locale_t);
        }
        errno::set(0);
    }
}

/// Initialises the calling thread's thread-locals of the executable or a library, unless they contain `kept`.
unsafe extern "C" fn initialise(object: *mut dl_phdr_info, _: usize, kept: *mut c_void) -> c_int {
    // SAFETY: the dynamic linker passes a loaded object, whose header describes its thread-locals and their values.
    unsafe {
        let (object, block) = (&*object, (*object).dlpi_tls_data.cast::<u8>());
        let headers = std::slice::from_raw_parts(object.dlpi_phdr, object.dlpi_phnum.into());
        if !block.is_null()
            && let Some(header) = headers.iter().find(|header| header.p_type == libc::PT_TLS)
            && kept.addr().wrapping_sub(block.addr()) >= header.p_memsz as usize
        {
            let given = header.p_filesz as usize;
            block.copy_from_nonoverlapping(object.dlpi_addr.wrapping_add(header.p_vaddr) as *const u8, given);
            block.add(given).write_bytes(0, header.p_memsz as usize - given);
        }
    }
    0
}

/// The address of the list of robust mutexes that a thread holds; 0 if the kernel knows none.
#[derive(Clone, Copy, Debug, Default)]
pub struct RobustList(usize);

impl RobustList {
    /// Returns the list of the calling kernel thread.
    pub fn here() -> Self {
        let (mut head, mut len) = (0_usize, 0_usize);
        // SAFETY: both variables can be written.
        unsafe { real_syscall(libc::SYS_get_robust_list, [0, &raw mut head as usize, &raw mut len as usize, 0, 0, 0]) };
        Self(head)
    }

    /// Marks the mutexes as the kernel does when their owner ends, and empties the list.
    unsafe fn release(self) {
        if self.0 == 0 {
            return;
        }
        // The head has the address of the first link, and the distance from a link to the word of its mutex. The lowest
        // bit of an address is a flag.
        let head = self.0 as *mut usize;
        // SAFETY: the list belongs to the calling thread, and the mutexes in it exist because they are locked.
        unsafe {
            let mut link = head.read() & !1;
            for _ in 0..ROBUST_LIST_LIMIT {
                if link == self.0 {
                    break;
                }
                let word = AtomicU32::from_ptr(link.wrapping_add(head.add(1).read()) as *mut u32);
                link = (link as *const usize).read() & !1;
                let _ = word.try_update(Ordering::Release, Ordering::Relaxed, |old| {
                    Some(old & FUTEX_WAITERS | FUTEX_OWNER_DIED)
                });
                // glibc never uses private futexes for these.
                real::syscall(libc::SYS_futex, [word.as_ptr().addr(), libc::FUTEX_WAKE as usize, 1, 0, 0, 0]);
            }
            head.write(self.0);
        }
    }
}
