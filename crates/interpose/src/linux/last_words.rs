//! [`LastWords`]: a text that the process prints if `SIGINT` or `SIGTERM` ends it.
//!
//! This *must never* keep the process alive, or replace a handler of the program.

use std::collections::BTreeMap;
use std::ffi::c_int;
use std::mem::MaybeUninit;
use std::ptr;
use std::sync::atomic::{AtomicPtr, AtomicU64, Ordering};
use std::sync::{Mutex, PoisonError};

use super::reals as real;

/// The text of each value, by its number.
static TEXTS: Mutex<BTreeMap<u64, String>> = Mutex::new(BTreeMap::new());
/// All of them as one. A handler may still read an earlier one, so none is ever freed.
static JOINED: AtomicPtr<String> = AtomicPtr::new(ptr::null_mut());

/// One such text. It applies until the value is dropped.
#[derive(Debug)]
pub struct LastWords(u64);

impl Default for LastWords {
    fn default() -> Self {
        static NEXT: AtomicU64 = AtomicU64::new(0);
        Self(NEXT.fetch_add(1, Ordering::Relaxed))
    }
}

impl LastWords {
    /// Replaces the text. Each call leaks the memory of the earlier one.
    pub fn set(&self, text: String) {
        update(|texts| texts.insert(self.0, text));
        [libc::SIGINT, libc::SIGTERM].into_iter().for_each(catch);
    }
}

impl Drop for LastWords {
    fn drop(&mut self) {
        update(|texts| texts.remove(&self.0));
    }
}

fn update(change: impl FnOnce(&mut BTreeMap<u64, String>) -> Option<String>) {
    let mut texts = TEXTS.lock().unwrap_or_else(PoisonError::into_inner);
    change(&mut texts);
    let joined: String = texts.values().map(String::as_str).collect();
    JOINED.store(if joined.is_empty() { ptr::null_mut() } else { Box::into_raw(joined.into()) }, Ordering::Release);
}

/// Handles a signal once, if it would end the process.
fn catch(signal: c_int) {
    let mut action = MaybeUninit::<libc::sigaction>::zeroed();
    // SAFETY: a zeroed action is valid, and the handler has the type that an action without SA_SIGINFO requires.
    unsafe {
        real::sigaction(signal, ptr::null(), action.as_mut_ptr());
        let action = action.assume_init_mut();
        if action.sa_sigaction == libc::SIG_DFL {
            (action.sa_sigaction, action.sa_flags) = (on_signal as *const () as usize, libc::SA_RESETHAND);
            real::sigaction(signal, action, ptr::null_mut());
        }
    }
}

/// Prints the texts, and sends the signal again. Its calls are real, also on a simulated thread.
extern "C" fn on_signal(signal: c_int) {
    // SAFETY: the pointer is null or leads to a string that is never freed, and the other calls take only numbers.
    unsafe {
        if let Some(text) = JOINED.swap(ptr::null_mut(), Ordering::Acquire).as_ref() {
            real::syscall(libc::SYS_write, [libc::STDERR_FILENO as usize, text.as_ptr().addr(), text.len(), 0, 0, 0]);
        }
        let process = real::syscall(libc::SYS_getpid, [0; 6]);
        real::syscall(libc::SYS_kill, [process as usize, signal as usize, 0, 0, 0, 0]);
    }
}
