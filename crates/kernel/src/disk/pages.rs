//! The bytes of a file, stored by page, with holes.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::ops::Range;

/// The size of a page in bytes, as on Linux. It is the maximum size of an entry in the map.
pub(super) const PAGE: u64 = 4096;

/// The bytes of a file by page. A page stores only the bytes up to the last written one, and the rest reads as zeros.
/// So a small file needs only its length, and a hole needs nothing. A borrowed page is copied at its first change.
#[derive(Clone, Debug, Default)]
pub(super) struct Pages {
    pages: BTreeMap<u64, Cow<'static, [u8]>>,
    /// The number of stored bytes.
    stored: u64,
}

impl Pages {
    /// Returns pages that refer to `bytes`, without reading them.
    pub(super) fn borrowing(bytes: &'static [u8]) -> Self {
        Self { pages: (0..).zip(bytes.chunks(PAGE as usize).map(Cow::Borrowed)).collect(), stored: bytes.len() as u64 }
    }

    pub(super) fn read(&self, offset: u64, buf: &mut [u8]) {
        for (page, start, range) in pieces(offset, buf.len(), PAGE) {
            let bytes = self.pages.get(&page).map_or(&[][..], |p| p.get(start..).unwrap_or_default());
            let piece = &mut buf[range];
            let there = bytes.len().min(piece.len());
            piece[..there].copy_from_slice(&bytes[..there]);
            piece[there..].fill(0);
        }
    }

    pub(super) fn write(&mut self, offset: u64, data: &[u8]) {
        for (page, start, range) in pieces(offset, data.len(), PAGE) {
            let piece = &data[range];
            let bytes = self.pages.entry(page).or_default().to_mut();
            self.stored += (start + piece.len()).saturating_sub(bytes.len()) as u64;
            if start == bytes.len() {
                bytes.extend_from_slice(piece);
                continue;
            }
            if bytes.len() < start + piece.len() {
                bytes.resize(start + piece.len(), 0);
            }
            bytes[start..start + piece.len()].copy_from_slice(piece);
        }
    }

    /// Zeroes the stored bytes from `from` to `to`. Both must be in the same page.
    pub(super) fn zero(&mut self, from: u64, to: u64) {
        debug_assert!(from < to && from / PAGE == (to - 1) / PAGE);
        if let Some(bytes) = self.pages.get_mut(&(from / PAGE)) {
            let (start, end) = ((from % PAGE) as usize, ((to - 1) % PAGE) as usize + 1);
            let end = end.min(bytes.len());
            if start < end {
                bytes.to_mut()[start..end].fill(0);
            }
        }
    }

    /// Discards everything from `len` on, and returns the whole pages that were removed.
    pub(super) fn cut(&mut self, len: u64) -> BTreeMap<u64, Vec<u8>> {
        let removed = self.pages.split_off(&len.div_ceil(PAGE));
        if let Some(bytes) = self.pages.get_mut(&(len / PAGE)) {
            let before = bytes.len();
            bytes.to_mut().truncate((len % PAGE) as usize);
            self.stored -= (before - bytes.len()) as u64;
        }
        self.stored -= removed.values().map(|bytes| bytes.len() as u64).sum::<u64>();
        debug_assert!(self.stored <= len, "no byte is stored beyond the end");
        removed.into_iter().map(|(page, bytes)| (page, bytes.into_owned())).collect()
    }

    pub(super) fn has(&self, page: u64) -> bool {
        self.pages.contains_key(&page)
    }

    /// Returns a copy of one page, which is empty for a hole.
    pub(super) fn copy(&self, page: u64) -> Vec<u8> {
        self.pages.get(&page).map_or_else(Vec::new, |bytes| bytes.to_vec())
    }

    pub(super) fn put(&mut self, page: u64, bytes: Vec<u8>) {
        self.stored += bytes.len() as u64;
        let before = if bytes.is_empty() { self.pages.remove(&page) } else { self.pages.insert(page, bytes.into()) };
        self.stored -= before.map_or(0, |before| before.len() as u64);
    }

    /// Returns the numbers of the stored pages in `range`.
    pub(super) fn numbers(&self, range: Range<u64>) -> Vec<u64> {
        self.pages.range(range).map(|(number, _)| *number).collect()
    }

    /// Returns the space that the bytes use. Holes use none.
    pub(super) const fn stored(&self) -> u64 {
        self.stored
    }

    /// Returns the number of bytes, up to `len`, that can be written at `offset` if `free` further bytes may be stored.
    pub(super) fn fits(&self, offset: u64, len: usize, mut free: u64) -> usize {
        for (page, start, range) in pieces(offset, len, PAGE) {
            let stored = self.pages.get(&page).map_or(0, |bytes| bytes.len());
            let more = (start + range.len()).saturating_sub(stored) as u64;
            if more > free {
                return range.start + (stored + free as usize).saturating_sub(start);
            }
            free -= more;
        }
        len
    }
}

/// Splits `len` bytes from `offset` at multiples of `unit`. Returns for each piece the number of the unit, the start
/// within the unit, and the range in the caller's buffer.
pub(super) fn pieces(offset: u64, len: usize, unit: u64) -> impl Iterator<Item = (u64, usize, Range<usize>)> {
    let mut done = 0;
    std::iter::from_fn(move || {
        (done < len).then(|| {
            let at = offset + done as u64;
            let start = at % unit;
            let n = ((unit - start) as usize).min(len - done);
            let piece = (at / unit, start as usize, done..done + n);
            done += n;
            piece
        })
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn holes_read_as_zero_and_cost_nothing() {
        let mut pages = Pages::default();
        pages.write(1 << 40, b"far");
        let mut buf = [9; 5];
        pages.read((1 << 40) - 1, &mut buf);
        assert_eq!(&buf, b"\0far\0");
        assert_eq!(pages.stored(), 3);
    }

    #[test]
    fn stored_bytes_are_counted_and_limit_writes() {
        let mut pages = Pages::default();
        pages.write(0, &[1; 5000]);
        assert_eq!((pages.stored(), pages.fits(0, 5000, 0), pages.fits(4990, 100, 7)), (5000, 5000, 17));
        assert_eq!((pages.fits(20_000, 100, 10_000), pages.fits(8192, 5000, 4500)), (100, 4500));
        pages.put(1, vec![2; 4096]);
        assert_eq!(pages.stored(), 8192);
        pages.cut(4100);
        assert_eq!(pages.stored(), 4100);
        pages.put(0, vec![]);
        assert_eq!(pages.stored(), 4);
    }

    #[test]
    fn reads_and_writes_can_span_pages() {
        let data: Vec<u8> = (0..10_000u32).map(|i| i as u8).collect();
        let mut pages = Pages::default();
        pages.write(4000, &data);
        let mut buf = vec![0; 10_000];
        pages.read(4000, &mut buf);
        assert_eq!(buf, data);
        pages.zero(8192, 8292);
        pages.read(4000, &mut buf);
        assert!(buf[4192..4292].iter().all(|b| *b == 0));
        assert_eq!(buf[4292..], data[4292..]);
        assert_eq!(pages.cut(4100).len(), 2);
        pages.read(4000, &mut buf);
        assert_eq!(buf[..100 - 4], data[..100 - 4]);
    }
}
