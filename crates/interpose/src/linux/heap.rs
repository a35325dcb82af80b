//! The global allocator of the program.

use std::ffi::c_void;
use std::hint::black_box;
use std::mem::MaybeUninit;

use crate::Assumption;

/// The lengths of the blocks by which an allocator is recognized.
const LENGTHS: [usize; 3] = [1_000, 2_000, 5_000];
/// Number of blocks of each length. With glibc, only one in 256 begins a page.
const BLOCKS: usize = 4;

/// Returns whether the memory of Rust's heap comes from glibc.
pub fn heap_is_from_glibc() -> bool {
    Assumption::MallocHeader.holds()
        && LENGTHS.into_iter().all(|n| {
            let blocks: [Vec<u8>; BLOCKS] = std::array::from_fn(|_| black_box(Vec::with_capacity(n)));
            // SAFETY: the vectors own these blocks.
            unsafe { have_header(blocks.each_ref().map(|block| block.as_ptr().cast()), n) }
        })
}

/// Returns whether the memory of Rust's heap comes from a shared library: from glibc, or from one that replaces its
/// `malloc`, as valgrind and preloaded allocators do.
pub(crate) fn is_in_library() -> bool {
    let is_of_malloc = |length| {
        let mut block = black_box(Vec::<u8>::with_capacity(length));
        // SAFETY: a program whose `malloc` is replaced from outside uses it, and valgrind accepts any address.
        unsafe { libc::malloc_usable_size(block.as_mut_ptr().cast()) >= length }
    };
    heap_is_from_glibc() || (is_malloc_replaced() && LENGTHS.into_iter().all(is_of_malloc))
}

/// Returns whether `malloc` belongs neither to glibc nor to the executable.
fn is_malloc_replaced() -> bool {
    !malloc_has_headers() && file_of(libc::malloc as _) != file_of(is_malloc_replaced as _)
}

/// Examines glibc's `malloc`, if the program uses it. An unknown one is treated like that of another library.
pub fn verify_malloc() {
    let is_of_glibc = file_of(libc::malloc as _) == file_of(libc::gnu_get_libc_version as _);
    // valgrind, which needs this setting, replaces the function in place.
    Assumption::MallocHeader.verify(!is_of_glibc || !crate::has_traps() || malloc_has_headers());
}

fn malloc_has_headers() -> bool {
    // SAFETY: the blocks are allocated while they are examined, and freed once.
    let is_of_libc = |length| unsafe {
        let blocks: [*mut c_void; BLOCKS] = std::array::from_fn(|_| black_box(libc::malloc(length)));
        let is_of_libc = have_header(blocks.map(<*mut c_void>::cast_const), length);
        for block in blocks {
            libc::free(block);
        }
        is_of_libc
    };
    Assumption::MallocHeader.holds() && LENGTHS.into_iter().all(is_of_libc)
}

/// Returns the address of the executable or the library that contains a function.
pub(super) fn file_of(function: *const c_void) -> Option<*mut c_void> {
    let mut info = MaybeUninit::<libc::Dl_info>::uninit();
    // SAFETY: the call fills `info` if it succeeds.
    unsafe { (libc::dladdr(function, info.as_mut_ptr()) != 0).then(|| info.assume_init().dli_fbase) }
}

/// Returns whether the length of these blocks is stored before them, with flags in the lowest three bits, as glibc does.
/// It looks at the first one that does not begin a page, because the page before may be inaccessible.
///
/// # Safety
/// Each block is allocated, or null.
#[inline(never)]
unsafe fn have_header(blocks: [*const c_void; BLOCKS], length: usize) -> bool {
    const FLAGS: usize = 7;
    /// The size of each page is a multiple of this.
    const PAGE: usize = 4096;
    blocks.into_iter().find(|block| block.addr() % PAGE >= 8).is_some_and(|block| {
        // SAFETY: the word is in the same page as the block.
        let stored = unsafe { ((block as usize - 8) as *const usize).read_unaligned() } & !FLAGS;
        (length..length + 48).contains(&stored)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn block_after_an_inaccessible_page_is_not_examined() {
        let (none, private) = (std::ptr::null_mut(), libc::MAP_PRIVATE | libc::MAP_ANONYMOUS);
        // SAFETY: the mapping is new, and nothing else uses it.
        unsafe {
            let pages = libc::mmap(none, 1 << 17, libc::PROT_READ | libc::PROT_WRITE, private, -1, 0);
            assert_eq!(libc::mprotect(pages, 1 << 16, libc::PROT_NONE), 0);
            let (first, other) = (pages.byte_add(1 << 16), pages.byte_add((1 << 16) + 16));
            assert!(!have_header([first.cast_const(); BLOCKS], 1_000));
            other.cast::<usize>().sub(1).write_unaligned(1_009);
            assert!(have_header([first, first, other, first].map(<*mut c_void>::cast_const), 1_000));
            libc::munmap(pages, 1 << 17);
        }
    }
}
