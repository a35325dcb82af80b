//! The memory that Linux charges to a socket for data that waits to be read.

use std::collections::VecDeque;

/// The default size of a socket's buffer in bytes (`rmem_default` and `wmem_default`).
pub const BUFFER: usize = 212_992;

/// The descriptor of a buffer, and the space for headers within it.
const DESCRIPTOR: usize = 256;
const HEADERS: usize = 384;

/// Returns the memory that a datagram takes. Its buffer has a power of two, so that a socket holds only 278 short
/// datagrams.
#[inline]
pub const fn of_datagram(len: usize) -> usize {
    DESCRIPTOR + (2 << (len + HEADERS - 1).ilog2())
}

/// The data that waits in a Unix stream, which keeps the boundaries of writes in memory.
#[derive(Debug, Default)]
pub(super) struct Writes {
    /// The unread length of each part, and its memory.
    parts: VecDeque<(usize, usize)>,
    charged: usize,
}

impl Writes {
    const PAGE: usize = 4096;
    /// The end of each buffer, which holds no data.
    const OVERHEAD: usize = 320;
    /// Maximum number of bytes of a part that are not in pages.
    const IN_BUFFER: usize = Self::PAGE - Self::OVERHEAD;
    const PART_LEN_MAX: usize = Self::IN_BUFFER + 8 * Self::PAGE;

    /// Adds as much of a write as is accepted without waiting, and returns its length.
    pub(super) fn add(&mut self, len: usize) -> usize {
        let mut added = 0;
        while added < len && self.charged < BUFFER {
            let part = (len - added).min(Self::PART_LEN_MAX);
            let memory = Self::memory(part);
            self.parts.push_back((part, memory));
            self.charged += memory;
            added += part;
        }
        added
    }

    /// Returns the memory of a part: its pages, and the rest in the buffer itself.
    fn memory(part: usize) -> usize {
        let paged = part.saturating_sub(Self::IN_BUFFER).next_multiple_of(Self::PAGE).min(part);
        let buffer = (part - paged + Self::OVERHEAD).next_power_of_two();
        DESCRIPTOR + buffer + paged.next_multiple_of(Self::PAGE)
    }

    /// Removes bytes that were read.
    pub(super) fn remove(&mut self, mut len: usize) {
        while let Some((unread, memory)) = self.parts.front_mut().filter(|_| len > 0) {
            let read = len.min(*unread);
            len -= read;
            *unread -= read;
            if *unread == 0 {
                self.charged -= *memory;
                self.parts.pop_front();
            }
        }
        debug_assert_eq!(self.parts.is_empty(), self.charged == 0, "only unread parts are charged");
    }

    /// Returns the memory that is left.
    pub(super) fn room(&self) -> usize {
        BUFFER.saturating_sub(self.charged)
    }

    /// Returns whether the socket counts as writable, and waiting writers continue.
    pub(super) fn is_writable(&self) -> bool {
        is_writable(self.charged)
    }
}

/// Returns whether a Unix socket with this much charged memory counts as writable: three quarters of its buffer are free.
pub const fn is_writable(charged: usize) -> bool {
    charged * 4 <= BUFFER
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The number of bytes that a real socket accepts, by the length of the writes. Measured on Linux 6.18.
    #[test]
    fn stream_accepts_as_much_as_a_real_socket() {
        let real = [(1, 278), (100, 27_800), (1000, 93_000), (4096, 180_224), (65_536, 233_152), (1_000_000, 219_264)];
        for (len, accepted) in real {
            let mut writes = Writes::default();
            let all: usize = std::iter::from_fn(|| Some(writes.add(len)).filter(|n| *n > 0)).sum();
            assert_eq!(all, accepted, "writes of {len} bytes");
            assert!(writes.room() == 0 && !writes.is_writable());
            writes.remove(all);
            assert!(writes.room() == BUFFER && writes.is_writable());
        }
    }
}
