//! The bytes of one direction of a stream, by their position in it.
//!
//! The sender and the receiver share this buffer, because both are in the same memory. A segment is a range of
//! positions, so sending, losing and retransmitting it copies nothing. Bytes are kept until they are acknowledged *and*
//! read.

/// The smallest distance between two boundaries that no segment crosses: one page.
const SMALLEST_BLOCK: usize = 1 << 12;

/// The bytes from `start` on. They move to the front of the vector from time to time, so a connection that carries
/// short messages uses only a few bytes of memory.
#[derive(Debug, Default)]
pub(super) struct Buffer {
    bytes: Vec<u8>,
    /// The position of the first byte of the vector, and that of the first byte that was not released.
    base: u64,
    start: u64,
    /// The largest number of bytes that were kept at once.
    most: usize,
}

impl Buffer {
    /// Returns the position after the last written byte.
    #[inline]
    pub(super) const fn end(&self) -> u64 {
        self.base + self.bytes.len() as u64
    }

    /// Appends bytes. The caller must limit how many are stored.
    #[inline]
    pub(super) fn write(&mut self, data: &[u8]) {
        debug_assert!(self.base <= self.start && self.start <= self.end());
        let (released, kept) = ((self.start - self.base) as usize, (self.end() - self.start) as usize);
        // No more bytes move than were released, so the cost of a byte is constant.
        if released >= kept {
            if kept > 0 {
                self.bytes.copy_within(released.., 0);
            }
            self.bytes.truncate(kept);
            self.base = self.start;
        }
        self.most = self.most.max(kept + data.len());
        self.bytes.extend_from_slice(data);
    }

    /// Returns the bytes from `at` to `end`, or nothing if some were released already.
    #[inline]
    pub(super) fn get(&self, at: u64, end: u64) -> &[u8] {
        if at < self.start { &[] } else { &self.bytes[(at - self.base) as usize..(end - self.base) as usize] }
    }

    /// Returns the number of positions from `at` to the next boundary that no segment crosses. The boundaries are those
    /// of a ring buffer that doubles when it is full. Other boundaries would move trace hashes.
    #[inline]
    pub(super) fn left_in_block(&self, at: u64) -> u64 {
        let block = self.most.max(SMALLEST_BLOCK).next_power_of_two() as u64;
        block - (at & (block - 1))
    }

    /// Moves the first boundary beyond the end of any stream.
    pub(super) const fn remove_boundaries(&mut self) {
        self.most = usize::MAX / 4;
    }

    /// Replaces bytes, because a packet was changed in transit.
    pub(super) fn overwrite(&mut self, at: u64, data: &[u8]) {
        self.bytes[(at - self.base) as usize..][..data.len()].copy_from_slice(data);
    }

    /// Releases the bytes before `at`.
    #[inline]
    pub(super) fn release(&mut self, at: u64) {
        self.start = self.start.max(at.min(self.end()));
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn buffer_contents_match_a_vector(script in prop::collection::vec((any::<bool>(), 0_usize..9000), 0..60)) {
            let (mut buffer, mut model, mut start) = (Buffer::default(), Vec::<u8>::new(), 0);
            for (writes, n) in script {
                if writes {
                    let data: Vec<u8> = (model.len()..model.len() + n).map(|at| (at % 251) as u8).collect();
                    buffer.write(&data);
                    model.extend(&data);
                } else {
                    start = (start + n).min(model.len());
                    buffer.release(start as u64);
                }
                prop_assert_eq!(buffer.get(start as u64, buffer.end()), &model[start..]);
                prop_assert!(buffer.bytes.len() <= 2 * buffer.most);
                let block = buffer.left_in_block(0);
                prop_assert!(block.is_power_of_two() && block >= (model.len() - start).max(4096) as u64);
                prop_assert_eq!(buffer.left_in_block(3 * block - 7), 7);
            }
        }
    }
}
