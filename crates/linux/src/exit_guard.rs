//! Allows more than one hosted process to call `exit`.
//!
//! std lets only one thread of a program call `exit`. It stores the address of that thread's `errno` in a private
//! static, and every other thread that wants to exit waits forever, including the main thread at its return. The exit
//! of a hosted process does not end the program, so this module clears the static again.

use std::ffi::{c_int, c_void};
use std::sync::atomic::{AtomicUsize, Ordering};

use libc::dl_phdr_info;
use tumult_interpose::Assumption;

/// The address of the static, once it was found. It has no symbol, so it is found by its value.
static FOUND: AtomicUsize = AtomicUsize::new(0);

/// Clears std's mark of the exiting thread. There is no mark when libc's `exit` was called without std.
/// Returns false if std may have left another kind of mark.
pub(super) fn clear_mark() -> bool {
    // SAFETY: the call has no precondition.
    let mark = unsafe { libc::__errno_location() } as usize;
    let found = FOUND.load(Ordering::Relaxed);
    if found == 0 || !clear(found, mark) {
        let mut mark = mark;
        // SAFETY: the callback gets the argument type that it expects.
        unsafe { libc::dl_iterate_phdr(Some(search), (&raw mut mark).cast()) };
    }
    Assumption::ExitMark.verify(FOUND.load(Ordering::Relaxed) != 0 || !is_called_by_std())
}

/// Returns whether `std::process::exit` is on the calling thread's stack.
fn is_called_by_std() -> bool {
    unsafe extern "C" {
        safe fn _Unwind_FindEnclosingFunction(return_address: usize) -> *const ();
    }
    let mut frames = vec![];
    tumult_interpose::frames(&mut frames);
    frames.into_iter().any(|at| _Unwind_FindEnclosingFunction(at) == std::process::exit as *const ())
}

/// Clears the word if it contains the mark.
fn clear(word: usize, mark: usize) -> bool {
    // SAFETY: the word is in a writable segment of the executable, and aligned.
    let word = unsafe { &*(word as *const AtomicUsize) };
    word.compare_exchange(mark, 0, Ordering::Relaxed, Ordering::Relaxed).is_ok()
}

/// Searches the writable segments of the executable, which is the first object in the list.
unsafe extern "C" fn search(info: *mut dl_phdr_info, _size: usize, mark: *mut c_void) -> c_int {
    // SAFETY: `dl_iterate_phdr` passes an object with the number of its headers, and the address of the mark.
    let (mark, base, headers) = unsafe {
        let info = &*info;
        let headers = std::slice::from_raw_parts(info.dlpi_phdr, info.dlpi_phnum.into());
        (*mark.cast::<usize>(), info.dlpi_addr as usize, headers)
    };
    let page = crate::arch::page_size();
    let relocated: Vec<_> = segments(headers, libc::PT_GNU_RELRO, base).collect();
    for (from, to) in segments(headers, libc::PT_LOAD, base) {
        for at in (from.next_multiple_of(8)..to.saturating_sub(7)).step_by(8) {
            if relocated.iter().any(|(from, to)| (from / page * page..to.next_multiple_of(page)).contains(&at)) {
                continue;
            }
            // SAFETY: the address is in a writable segment, which stays mapped while the program runs. Other threads
            // may write to it at the same time, so it is read atomically.
            let there = unsafe { &*(at as *const AtomicUsize) }.load(Ordering::Relaxed);
            if there == mark && clear(at, mark) {
                FOUND.store(at, Ordering::Relaxed);
            }
        }
    }
    // A non-zero result ends the iteration after the first object.
    1
}

/// Returns the address ranges of the writable segments of a kind.
fn segments(headers: &[libc::Elf64_Phdr], kind: u32, base: usize) -> impl Iterator<Item = (usize, usize)> {
    let of_kind =
        move |h: &&libc::Elf64_Phdr| h.p_type == kind && (kind != libc::PT_LOAD || h.p_flags & libc::PF_W != 0);
    headers.iter().filter(of_kind).map(move |h| {
        let from = base + h.p_vaddr as usize;
        (from, from + h.p_memsz as usize)
    })
}
