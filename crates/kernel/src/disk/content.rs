//! The content of a file: the page cache, and the durable state below it.
//!
//! The page cache is stored completely, and the durable state only where it differs: a copy of each dirty page, and the
//! list of changes since the last sync. So a clean file needs only the memory for its bytes, and a sync only discards
//! the dirty state.
//!
//! A sector is the unit that the drive writes atomically. After a power loss, each sector of the file has the state
//! after any one of the pending changes, or the state before all of them, because the page cache may be written back at
//! any time. The same applies to the length. Sectors are independent of each other, which models torn writes.

use std::collections::BTreeMap;
use std::ops::Range;

use tumult_base::Time;

use super::ext4::Inode;
use super::pages::{PAGE, Pages, pieces};
use super::survivors::{Fates, Survivors, is_pending};

/// The number of bytes that a drive writes atomically: the traditional sector, and the smallest in use.
pub(super) const SECTOR: u64 = 512;

/// The cost of a pending change in addition to its bytes. It ensures that many small changes count too.
const CHANGE_OVERHEAD: u64 = 64;

/// The content of a file.
#[derive(Clone, Debug, Default)]
pub(super) struct Content {
    pages: Pages,
    len: u64,
    modified: Time,
    pub(super) inode: Inode,
    pub(super) dirty: Option<Box<Dirty>>,
    dropped: Option<Box<Dropped>>,
    /// The end of the range for which space was allocated before it is written.
    reserved: u64,
}

/// The differences between the durable state and the page cache.
#[derive(Clone, Debug)]
pub(super) struct Dirty {
    pub(super) len: u64,
    modified: Time,
    pub(super) pages: BTreeMap<u64, Vec<u8>>,
    pub(super) changes: Vec<Change>,
    bytes: u64,
    /// The pages that were synced by themselves, and the length. Only changes from this index on are pending for them.
    pub(super) synced: BTreeMap<u64, usize>,
    pub(super) len_synced: usize,
    /// Whether the last change is later than all such syncs.
    has_new_change: bool,
}

/// Differences between the durable state and the page cache that the system no longer knows of: a sync failed, and the
/// pages that it should have written are marked as clean. A later sync does not write them; only writing to a page
/// again does.
#[derive(Clone, Debug, Default)]
struct Dropped {
    len: Option<u64>,
    pages: BTreeMap<u64, Vec<u8>>,
}

#[derive(Clone, Debug)]
pub(super) struct Change {
    /// The number of the operation in its file, which determines the random draws for its outcome.
    pub(super) number: u64,
    pub(super) len_before: u64,
    pub(super) len_after: u64,
    /// The offset and the written bytes; `None` if only the length was changed.
    pub(super) written: Option<(u64, Box<[u8]>)>,
    /// The number of earlier entries in the journal of ext4.
    pub(super) position: u64,
    /// The entry of that journal which survives only together with this change.
    pub(super) flushed_by: Option<u64>,
    /// The trace event of the operation.
    pub(super) event: u32,
    /// The virtual time of the operation.
    pub(super) at: Time,
    /// The written pages that had no data.
    pub(super) new_pages: Vec<u64>,
}

impl Change {
    pub(super) fn bytes(&self) -> Range<u64> {
        self.written.as_ref().map_or(0..0, |(offset, data)| *offset..offset + data.len() as u64)
    }

    pub(super) fn sectors(&self) -> Range<u64> {
        self.bytes().start / SECTOR..self.bytes().end.div_ceil(SECTOR)
    }

    /// Returns the steps of the length. A write extends it sector by sector.
    pub(super) fn lengths(&self) -> impl Iterator<Item = u64> {
        let from = self.written.as_ref().map_or(self.len_after, |(offset, _)| self.len_before.max(*offset));
        (from / SECTOR + 1..self.len_after.div_ceil(SECTOR)).map(|sector| sector * SECTOR).chain([self.len_after])
    }
}

impl Content {
    pub(super) fn new(now: Time) -> Self {
        Self { modified: now, ..Self::default() }
    }

    /// Returns durable content that refers to `bytes` until they are overwritten.
    pub(super) fn borrowing(bytes: &'static [u8], now: Time) -> Self {
        Self { pages: Pages::borrowing(bytes), len: bytes.len() as u64, ..Self::new(now) }
    }

    pub(super) const fn len(&self) -> u64 {
        self.len
    }

    /// Returns the space that the file uses. Holes use none, unless space was allocated for them.
    pub(super) fn charged(&self) -> u64 {
        self.pages.stored().max(self.reserved)
    }

    /// Returns the number of bytes that the file keeps in memory.
    pub(super) fn stored(&self) -> u64 {
        self.pages.stored()
    }

    /// Does the same as [`fits`](Self::fits), but counts allocated space as not available.
    pub(super) fn fits_into_memory(&self, offset: u64, len: usize, free: u64) -> usize {
        self.pages.fits(offset, len, free)
    }

    /// Returns how many of `len` bytes can be written at `offset` if `free` further bytes are available.
    pub(super) fn fits(&self, offset: u64, len: usize, free: u64) -> usize {
        self.pages.fits(offset, len, free.saturating_add(self.charged() - self.pages.stored()))
    }

    /// Allocates the space for all bytes up to `end`.
    pub(super) fn reserve(&mut self, end: u64) {
        self.reserved = self.reserved.max(end);
    }

    pub(super) const fn modified(&self) -> Time {
        self.modified
    }

    /// Reads up to the end of the file. Returns fewer bytes than requested there, and none beyond it.
    pub(super) fn read_at(&self, offset: u64, buf: &mut [u8]) -> usize {
        let n = usize::try_from(self.len.saturating_sub(offset)).unwrap_or(usize::MAX).min(buf.len());
        self.pages.read(offset, &mut buf[..n]);
        n
    }

    /// Returns the numbers of the pages in `range` that have data.
    pub(super) fn data_pages(&self, range: Range<u64>) -> Vec<u64> {
        self.pages.numbers(range)
    }

    /// Writes `data`, which is pending until a sync. A gap after the old end reads as zeros.
    pub(super) fn write_at(&mut self, number: u64, offset: u64, data: &[u8], now: Time) {
        let len_before = self.len;
        let len_after = len_before.max(offset + data.len() as u64);
        let Self { pages, dropped, .. } = self;
        let dirty = self.dirty.get_or_insert_with(|| Box::new(Dirty::new(len_before, self.modified, dropped)));
        let mut new_pages = vec![];
        for (page, ..) in pieces(offset, data.len(), PAGE) {
            new_pages.extend((!pages.has(page)).then_some(page));
            dirty.pages.entry(page).or_insert_with(|| image(page, pages, dropped));
        }
        let (written, Inode { position, event, at, .. }) = (Some((offset, data.into())), self.inode);
        dirty.push(Change { number, len_before, len_after, written, position, flushed_by: None, event, at, new_pages });
        pages.write(offset, data);
        self.len = len_after;
        self.modified = now;
    }

    /// Truncates the file or extends it with zeros. The change is pending until a sync.
    pub(super) fn set_len(&mut self, number: u64, len: u64, now: Time) {
        let len_before = self.len;
        let Self { pages, dropped, .. } = self;
        let dirty = self.dirty.get_or_insert_with(|| Box::new(Dirty::new(len_before, self.modified, dropped)));
        if len < len_before {
            if !len.is_multiple_of(PAGE) {
                let page = len / PAGE;
                dirty.pages.entry(page).or_insert_with(|| image(page, pages, dropped));
            }
            for (page, bytes) in pages.cut(len) {
                dirty.pages.entry(page).or_insert(bytes);
            }
            if let Some(dropped) = dropped {
                dirty.pages.append(&mut dropped.pages.split_off(&(len / PAGE)));
            }
        }
        let (Inode { position, event, at, .. }, new_pages) = (self.inode, vec![]);
        dirty.push(Change {
            number,
            len_before,
            len_after: len,
            written: None,
            position,
            flushed_by: None,
            event,
            at,
            new_pages,
        });
        self.inode.preallocated = self.inode.preallocated.min(len);
        self.reserved = self.reserved.min(len);
        self.len = len;
        self.modified = now;
    }

    /// Frees the pages within a range that has only zeros.
    pub(super) fn punch(&mut self, bytes: Range<u64>) {
        let first = bytes.start.div_ceil(PAGE);
        let end = if bytes.end < self.len { bytes.end / PAGE } else { u64::MAX };
        self.data_pages(first..first.max(end)).into_iter().for_each(|page| self.pages.put(page, vec![]));
    }

    /// Returns the memory that the pending changes need.
    pub(super) fn history_len(&self) -> u64 {
        self.dirty.as_ref().map_or(0, |dirty| dirty.bytes)
    }

    /// Makes data and length durable.
    pub(super) fn sync(&mut self) {
        self.dirty = None;
    }

    /// Makes the pages with these bytes durable, and the length as far as they need it.
    pub(super) fn sync_range(&mut self, bytes: Range<u64>) {
        let Self { pages, dirty: Some(dirty), len, .. } = self else { return };
        let range = bytes.start / PAGE..bytes.end.div_ceil(PAGE);
        if dirty.pages.keys().all(|page| range.contains(page)) {
            return self.sync();
        }
        dirty.sync_len(range.end.saturating_mul(PAGE).min(*len));
        dirty.forget_write(&bytes);
        for (page, image) in dirty.pages.range_mut(range) {
            *image = pages.copy(*page);
            dirty.synced.insert(*page, dirty.changes.len());
        }
    }

    /// Returns the number of bytes that differ in `after`, the same file after a power loss.
    pub(super) fn lost_bytes(&self, after: &Self) -> usize {
        let dirty = self.dirty.iter().flat_map(|dirty| dirty.pages.keys());
        let dropped = self.dropped.iter().flat_map(|dropped| dropped.pages.keys());
        let lost_in = |page: &u64| {
            let [mut old, mut new] = [[0; PAGE as usize]; 2];
            self.read_at(page * PAGE, &mut old);
            after.read_at(page * PAGE, &mut new);
            old.iter().zip(new).filter(|(old, new)| *old != new).count()
        };
        // A page that is written again is no longer dropped.
        dirty.chain(dropped).map(lost_in).sum()
    }

    /// Returns whether a sync of these bytes completes an append or fills a hole.
    pub(super) fn allocates(&self, bytes: Range<u64>) -> bool {
        let Some(dirty) = &self.dirty else { return false };
        dirty.changes.iter().enumerate().any(|(i, change)| {
            let appends = change.len_after > change.len_before && i >= dirty.len_synced;
            let fills = change.new_pages.iter().any(|page| dirty.is_pending(page * (PAGE / SECTOR), i));
            (appends || fills) && change.bytes().start < bytes.end && bytes.start < change.bytes().end
        })
    }

    /// Returns whether there are unsynced changes.
    pub(super) const fn is_dirty(&self) -> bool {
        self.dirty.is_some()
    }

    /// Fails a sync and marks the pending changes as written. Returns `false` if there were none.
    pub(super) fn drop_pending(&mut self) -> bool {
        let Some(dirty) = self.dirty.take() else { return false };
        let dropped = self.dropped.get_or_insert_default();
        if dirty.len != self.len {
            dropped.len.get_or_insert(dirty.len);
        }
        for (page, image) in dirty.pages {
            dropped.pages.entry(page).or_insert(image);
        }
        true
    }

    /// Fails a sync and reverts the pending changes. Returns `false` if there were none.
    pub(super) fn revert_pending(&mut self) -> bool {
        let Some(dirty) = self.dirty.take() else { return false };
        self.put_back(dirty.pages, dirty.len);
        self.modified = dirty.modified;
        true
    }

    fn put_back(&mut self, images: BTreeMap<u64, Vec<u8>>, len: u64) {
        for (page, image) in images {
            self.pages.put(page, image);
        }
        self.len = len;
        self.pages.cut(len);
    }

    /// Changes stored bytes in the page cache and in the durable state, without a write. Bytes beyond the end are
    /// ignored.
    pub(super) fn corrupt(&mut self, offset: u64, bytes: &[u8]) {
        let fits = self.len.saturating_sub(offset).min(bytes.len() as u64) as usize;
        let bytes = &bytes[..fits];
        self.pages.write(offset, bytes);
        let Self { dirty, dropped, .. } = self;
        let below = [dirty.as_mut().map(|d| &mut d.pages), dropped.as_mut().map(|d| &mut d.pages)];
        for images in below.into_iter().flatten() {
            for (page, start, range) in pieces(offset, bytes.len(), PAGE) {
                if let Some(image) = images.get_mut(&page) {
                    let end = (start + range.len()).max(image.len());
                    image.resize(end, 0);
                    image[start..start + range.len()].copy_from_slice(&bytes[range]);
                }
            }
        }
    }

    /// Handles a power loss. `fates` decides what survives.
    pub(super) fn power_loss(&mut self, fates: &mut impl Fates) {
        if let Some(dropped) = self.dropped.take() {
            self.put_back(dropped.pages, dropped.len.unwrap_or(self.len));
        }
        let Some(dirty) = self.dirty.take() else { return };
        let survivors = dirty.survivors(fates);
        if !survivors.any() {
            self.modified = dirty.modified;
        }
        for (page, image) in dirty.pages {
            self.pages.put(page, image);
        }
        self.len = survivors.len;
        for (i, change) in dirty.changes.iter().enumerate() {
            survivors.replay(i, change, &mut self.pages);
        }
        // Bytes beyond the surviving end must not reappear when the file grows again.
        self.pages.cut(self.len);
        self.reserved = self.reserved.min(self.len);
    }
}

impl Dirty {
    fn new(len: u64, modified: Time, dropped: &mut Option<Box<Dropped>>) -> Self {
        let len = dropped.as_mut().and_then(|dropped| dropped.len.take()).unwrap_or(len);
        let (pages, synced) = (BTreeMap::new(), BTreeMap::new());
        Self { len, modified, pages, changes: Vec::new(), bytes: 0, synced, len_synced: 0, has_new_change: false }
    }

    pub(super) fn survivors(&self, fates: &mut impl Fates) -> Survivors {
        Survivors::of(fates, &self.changes, &self.pages, (self.len, self.len_synced), self.synced.clone())
    }

    /// Returns the dirty pages after a power loss. They can have bytes beyond the end.
    pub(super) fn pages_after(&self, survivors: &Survivors) -> Pages {
        let mut pages = Pages::default();
        self.pages.iter().for_each(|(page, image)| pages.put(*page, image.clone()));
        self.changes.iter().enumerate().for_each(|(i, change)| survivors.replay(i, change, &mut pages));
        pages
    }

    pub(super) fn is_pending(&self, sector: u64, i: usize) -> bool {
        is_pending(&self.synced, sector, i)
    }

    /// Makes each `set_len` durable, and the appends up to `end`.
    fn sync_len(&mut self, end: u64) {
        let is_needed = |it: &Change| it.written.is_none() || it.len_before < end;
        let Some(last) = (self.len_synced..self.changes.len()).rfind(|i| is_needed(&self.changes[*i])) else { return };
        let change = &mut self.changes[last];
        if change.written.is_some() && end < change.len_after {
            (change.len_before, self.len, self.len_synced) = (end, end, last);
        } else {
            (self.len, self.len_synced) = (change.len_after, last + 1);
        }
    }

    /// Removes a new write of exactly these synced bytes, so that the history does not grow with `O_DSYNC`.
    fn forget_write(&mut self, bytes: &Range<u64>) {
        if std::mem::take(&mut self.has_new_change) && self.changes.pop_if(|it| it.bytes() == *bytes).is_some() {
            self.bytes -= CHANGE_OVERHEAD + bytes.end - bytes.start;
            self.len_synced = self.len_synced.min(self.changes.len());
        }
    }

    fn push(&mut self, change: Change) {
        self.bytes += CHANGE_OVERHEAD + change.written.as_ref().map_or(0, |(_, data)| data.len() as u64);
        self.changes.push(change);
        self.has_new_change = true;
    }
}

/// Returns the durable state of a page that becomes dirty.
fn image(page: u64, pages: &Pages, dropped: &mut Option<Box<Dropped>>) -> Vec<u8> {
    dropped.as_mut().and_then(|dropped| dropped.pages.remove(&page)).unwrap_or_else(|| pages.copy(page))
}

#[cfg(test)]
#[path = "tests/content.rs"]
mod tests;
