//! Memory that a forked process shares with its parent: data written by the child outlives the child.

use std::io;
use std::sync::atomic::{AtomicU8, Ordering};

/// A block of shared memory.
#[derive(Clone, Copy, Debug)]
pub struct SharedMemory {
    bytes: &'static [AtomicU8],
}

impl SharedMemory {
    /// Maps `len` zeroed bytes. They are never unmapped.
    ///
    /// # Errors
    /// Fails if the kernel refuses the memory.
    pub fn new(len: usize) -> io::Result<Self> {
        let (access, flags) = (libc::PROT_READ | libc::PROT_WRITE, libc::MAP_SHARED | libc::MAP_ANONYMOUS);
        // SAFETY: a new mapping, at an address that the system chooses.
        let at = unsafe { libc::mmap(std::ptr::null_mut(), len, access, flags, -1, 0) };
        if at == libc::MAP_FAILED {
            return Err(io::Error::last_os_error());
        }
        // SAFETY: the mapping has this length and is never unmapped. Every byte is a valid `AtomicU8` and is accessed
        // only as such, in this process and in its children.
        let bytes = unsafe { std::slice::from_raw_parts(at.cast::<AtomicU8>(), len) };
        Ok(Self { bytes })
    }

    /// Returns the number of bytes.
    #[expect(clippy::len_without_is_empty, reason = "the length is fixed when the memory is mapped")]
    pub fn len(self) -> usize {
        self.bytes.len()
    }

    /// Writes the bytes that fit, from offset `at` on.
    pub fn write(self, at: usize, bytes: &[u8]) {
        for (to, byte) in self.bytes.iter().skip(at).zip(bytes) {
            to.store(*byte, Ordering::Relaxed);
        }
    }

    /// Reads from offset `at` on, up to the end of the memory.
    pub fn read(self, at: usize, to: &mut [u8]) {
        for (from, byte) in self.bytes.iter().skip(at).zip(to) {
            *byte = from.load(Ordering::Relaxed);
        }
    }
}
