//! Unreported disk faults. They test whether a system uses checksums and redundant copies.
//!
//! This layer may flip a stored bit, which a read discovers, or flip a bit only in the result of a read. It may return
//! a sector from another place, or its state before the last write. It may report a write as done that was not
//! performed, or write one of its sectors to another place. These faults affect the page cache too, so that wrong
//! stored data is visible immediately.
//!
//! It must never affect anything outside its zone, or change a file's length or a name. Each sector with wrong content
//! is in the list of [`Damage`] until it is written again.
//!
//! Systems can survive these faults because a checksum detects them and the zone leaves another copy intact. See
//! [`Zone`].
//!
//! Each kind of fault is drawn for each operation, from the file's key, the number of the operation and a slot of its
//! own.

use std::collections::BTreeSet;
use std::fmt;
use std::ops::{Deref, DerefMut, Range};

use tumult_base::collections::HashSet;
use tumult_base::{
    Counter, DiskChange, Latent, OrderBy, Probability, Time, VecMap, Zone, ZoneInternals as _, scale_draw,
};

use super::content::SECTOR;
use super::error::Cause;
use super::memory::Memory;
use super::nodes::{Kind, NodeId};
use super::op::{At, Class, Fd};
use super::pages::pieces;

/// Maximum number of former sectors that are kept for stale reads.
const FORMER_MAX: usize = 4096;

/// A disk with unreported faults. Operations that this layer does not change go directly to the memory layer.
#[derive(Debug)]
pub(crate) struct LatentLayer {
    below: Memory,
    settings: [(Probability, Zone); Latent::ALL.len()],
    hit_count: [u64; Latent::ALL.len()],
    /// The damage to the latest read or write.
    pub(super) last_hit: Option<Hit>,
    /// Sectors with wrong content, as inode number and sector number.
    damaged: BTreeSet<(u64, u64)>,
    /// Damaged sectors that were written again, but not synced: a power loss may undo the repair.
    repaired_unsynced: BTreeSet<(u64, u64)>,
    /// The content of sectors before the last write, kept while stale reads are possible.
    former: VecMap<(u64, u64), Vec<u8>>,
}

/// A sector of a file whose content may be wrong. The fault may also have affected only bytes that were lost anyway.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Damage {
    /// One of the file's paths.
    pub path: String,
    /// The offset of the 512-byte sector in the file.
    pub offset: u64,
}

/// The damage that a fault has done to one operation.
#[derive(Clone, Copy, Debug)]
pub(super) struct Hit {
    pub(super) latent: Latent,
    /// The offset of the first affected byte in the file.
    offset: u64,
    /// The mask of the flipped bit, if there is one.
    bit: u8,
}

impl fmt::Display for Hit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (offset, bit) = (self.offset, self.bit.trailing_zeros());
        match self.latent {
            Latent::BitRot => write!(f, "bit {bit} at offset {offset} is flipped on the disk"),
            Latent::BitFlip => write!(f, "bit {bit} at offset {offset} is flipped in this read"),
            Latent::MisdirectedRead => write!(f, "the sector at offset {offset} comes from another place"),
            Latent::StaleRead => write!(f, "the sector at offset {offset} has its former content"),
            Latent::LostWrite => write!(f, "the write at offset {offset} is lost"),
            Latent::MisdirectedWrite => write!(f, "the sector at offset {offset} goes to another place"),
        }
    }
}

/// The part of an operation in one sector: the sector's number, the start within the sector, and the range in the
/// caller's buffer.
type Piece = (u64, usize, Range<usize>);

impl Deref for LatentLayer {
    type Target = Memory;
    fn deref(&self) -> &Memory {
        &self.below
    }
}

impl DerefMut for LatentLayer {
    fn deref_mut(&mut self) -> &mut Memory {
        &mut self.below
    }
}

impl LatentLayer {
    pub(crate) fn new(below: Memory) -> Self {
        let sound = || (Probability::NEVER, Zone::WHOLE);
        let settings = std::array::from_fn(|_| sound());
        Self {
            below,
            settings,
            hit_count: [0; 6],
            last_hit: None,
            damaged: BTreeSet::new(),
            repaired_unsynced: BTreeSet::new(),
            former: VecMap::new(),
        }
    }

    /// Applies a change and returns the one that restores the previous setting.
    pub(crate) fn apply(&mut self, latent: Latent, p: Probability, zone: Zone) -> DiskChange {
        let (p, zone) = std::mem::replace(&mut self.settings[latent as usize], (p, zone));
        DiskChange::Latent(latent, p, zone)
    }

    /// Returns how many operations returned or stored wrong data because of faults of this kind.
    pub(crate) const fn hit_count(&self, latent: Latent) -> u64 {
        self.hit_count[latent as usize]
    }

    /// Returns the damaged sectors, sorted by path.
    pub(crate) fn damage(&self) -> Vec<Damage> {
        let mut found = vec![];
        for (path, id) in self.below.entries() {
            let (ino, len) = (self.at(id).ino, self.metadata_at(id).len);
            let sectors = self.damaged.range((ino, 0)..=(ino, u64::MAX)).map(|(_, sector)| sector * SECTOR);
            found.extend(sectors.filter(|at| *at < len).map(|offset| Damage { path: path.clone(), offset }));
        }
        found.order();
        found
    }

    pub(crate) fn read_at(&mut self, fd: Fd, offset: u64, buf: &mut [u8]) -> Result<usize, Cause> {
        use Latent::{BitFlip, BitRot, MisdirectedRead, StaleRead};
        self.last_hit = None;
        if ![BitRot, BitFlip, MisdirectedRead, StaleRead].into_iter().any(|latent| self.possible(latent)) {
            return self.below.read_at(fd, offset, buf);
        }
        let draws = self.draws(fd, Class::Read)?;
        let id = self.node_of(fd)?;
        let n = self.below.read_at(fd, offset, buf)?;
        if let Some((piece, draw)) = self.piece(BitRot, draws, fd, offset, n) {
            let (at, bit) = bit_of(&piece, draw);
            buf[at] ^= bit;
            self.below.corrupt(id, offset + at as u64, &[buf[at]]);
            self.damaged.insert((self.at(id).ino, piece.0));
            self.count_hit(BitRot, offset + at as u64, bit);
        }
        if let Some(((_, _, range), draw)) = self.piece(MisdirectedRead, draws, fd, offset, n)
            && let Some((other, at)) = self.other_sector((id, offset + range.start as u64), &Zone::WHOLE, draw)
        {
            let mut bytes = vec![0; range.len()];
            self.content(other)?.read_at(at, &mut bytes);
            self.replace_result(MisdirectedRead, offset + range.start as u64, &mut buf[range], &bytes);
        }
        if let Some(((sector, start, range), _)) = self.piece(StaleRead, draws, fd, offset, n)
            && let Some(former) = self.former.get(&(self.at(id).ino, sector))
        {
            let bytes = former[start..start + range.len()].to_vec();
            self.replace_result(StaleRead, offset + range.start as u64, &mut buf[range], &bytes);
        }
        if let Some((piece, draw)) = self.piece(BitFlip, draws, fd, offset, n) {
            let (at, bit) = bit_of(&piece, draw);
            buf[at] ^= bit;
            self.count_hit(BitFlip, offset + at as u64, bit);
        }
        Ok(n)
    }

    pub(crate) fn write_at(&mut self, fd: Fd, offset: u64, data: &[u8], now: Time) -> Result<usize, Cause> {
        use Latent::{LostWrite, MisdirectedWrite, StaleRead};
        self.last_hit = None;
        let faults = [LostWrite, MisdirectedWrite, StaleRead].into_iter().any(|latent| self.possible(latent));
        if !faults && self.damaged.is_empty() {
            // Sectors that were kept for stale reads are now older than the last write.
            self.former = VecMap::new();
            return self.below.write_at(fd, offset, data, now);
        }
        let (draws, id) = (self.draws(fd, Class::Write)?, self.node_of(fd)?);
        let offset = if self.appends(fd) { self.len(fd)? } else { offset };
        let ino = self.at(id).ino;
        self.keep_former_sectors(id, offset, data.len());
        let mut written = data.to_vec();
        // The lost sectors, as inode number and sector number.
        let mut lost = BTreeSet::new();
        let all_lost = self.draw_hit(LostWrite, draws).is_some();
        if all_lost {
            lost.extend(self.pieces_in(LostWrite, fd, offset, data.len()).into_iter().map(|piece| (ino, piece.0)));
        }
        let goes = self
            .piece(MisdirectedWrite, draws, fd, offset, data.len())
            .filter(|((sector, ..), _)| !lost.contains(&(ino, *sector)));
        if let Some(((sector, start, range), draw)) = goes {
            let zone = self.settings[MisdirectedWrite as usize].1.clone();
            if let Some((other, at)) = self.other_sector((id, offset + range.start as u64), &zone, draw) {
                self.below.corrupt(other, at / SECTOR * SECTOR + start as u64, &data[range]);
                self.damaged.insert((self.at(other).ino, at / SECTOR));
                lost.insert((ino, sector));
                self.count_hit(MisdirectedWrite, sector * SECTOR + start as u64, 0);
            }
        }
        // Lost sectors keep their old content. Beyond the old end of the file that is zeros, because the length belongs
        // to the file system and not to the drive.
        let mut differs = false;
        for (sector, start, range) in pieces(offset, data.len(), SECTOR) {
            if lost.contains(&(ino, sector)) {
                written[range.clone()].fill(0);
                self.content(id)?.read_at(sector * SECTOR + start as u64, &mut written[range]);
            }
        }
        for (sector, _, range) in pieces(offset, data.len(), SECTOR) {
            if written[range.clone()] != data[range.clone()] {
                differs = true;
                self.damaged.insert((ino, sector));
            } else if range.len() as u64 == SECTOR && self.damaged.remove(&(ino, sector)) {
                self.repaired_unsynced.insert((ino, sector));
            }
        }
        if all_lost && differs {
            self.count_hit(LostWrite, offset, 0);
        }
        self.below.write_at(fd, offset, &written, now)
    }

    pub(crate) fn sync_range(&mut self, fd: Fd, bytes: Range<u64>, what: super::Synced) -> Result<(), Cause> {
        let sectors = bytes.start / SECTOR..bytes.end.div_ceil(SECTOR);
        self.below.sync_range(fd, bytes, what)?;
        let ino = self.at(self.node_of(fd)?).ino;
        self.repaired_unsynced.retain(|sector| sector.0 != ino || !sectors.contains(&sector.1));
        Ok(())
    }

    pub(crate) fn fail_sync(&mut self, fd: Fd, reverts: bool) -> Result<bool, Cause> {
        let lost = self.below.fail_sync(fd, reverts)?;
        let ino = self.at(self.node_of(fd)?).ino;
        let undone = self.repaired_unsynced.range((ino, 0)..=(ino, u64::MAX)).copied();
        self.damaged.extend(undone);
        Ok(lost)
    }

    pub(crate) fn power_loss(&mut self) {
        self.below.power_loss();
        self.damaged.append(&mut self.repaired_unsynced);
    }

    fn possible(&self, latent: Latent) -> bool {
        self.settings[latent as usize].0.possible()
    }

    fn count_hit(&mut self, latent: Latent, offset: u64, bit: u8) {
        self.hit_count[latent as usize] += 1;
        self.last_hit = Some(Hit { latent, offset, bit });
    }

    /// Returns the source of random draws for the next operation of this class. It is separate from the file's other
    /// draws.
    fn draws(&self, fd: Fd, class: Class) -> Result<(Counter, u64), Cause> {
        let (key, number) = self.next_draws(At::File(fd), class)?;
        Ok((key.below(u64::MAX), number))
    }

    /// Returns a draw for the details of the fault if the operation is affected.
    fn draw_hit(&self, latent: Latent, (draws, number): (Counter, u64)) -> Option<u64> {
        let slot = latent as u64;
        let hit = self.settings[latent as usize].0.hit(draws.draw(number, slot));
        hit.then(|| draws.below(number).draw(0, slot))
    }

    /// Returns the affected sector of an operation, if there is one, and a draw for the details of the fault.
    fn piece(&self, latent: Latent, draws: (Counter, u64), fd: Fd, offset: u64, len: usize) -> Option<(Piece, u64)> {
        let draw = self.draw_hit(latent, draws)?;
        let mut pieces = self.pieces_in(latent, fd, offset, len);
        let n = scale_draw(draw, pieces.len() as u64) as usize;
        (n < pieces.len()).then(|| (pieces.swap_remove(n), draw.rotate_left(32)))
    }

    /// Returns the sectors of an operation that a fault may affect.
    fn pieces_in(&self, latent: Latent, fd: Fd, offset: u64, len: usize) -> Vec<Piece> {
        let zone = &self.settings[latent as usize].1;
        if zone.under.is_some() && !self.has_file(zone, fd) {
            return vec![];
        }
        pieces(offset, len, SECTOR).filter(|(sector, ..)| zone.has_offset(sector * SECTOR)).collect()
    }

    /// Returns whether one of the file's names is in a zone. For a file without names, the path by which it was opened
    /// counts.
    fn has_file(&self, zone: &Zone, fd: Fd) -> bool {
        let Ok(id) = self.node_of(fd) else { return false };
        let names: Vec<_> = self.entries().into_iter().filter(|(_, other)| *other == id).collect();
        names.iter().any(|(path, _)| zone.has_path(path))
            || (names.is_empty() && self.path(fd).is_some_and(|path| zone.has_path(path)))
    }

    /// Returns the file and the offset of another sector within the zone.
    fn other_sector(&self, here: (NodeId, u64), zone: &Zone, draw: u64) -> Option<(NodeId, u64)> {
        let mut files: Vec<(String, NodeId)> = self.entries();
        files.retain(|(path, id)| matches!(self.at(*id).kind, Kind::File(_)) && zone.has_path(path));
        // The unchanged files of an image never meet a fault.
        files.retain(|(_, id)| self.at(Memory::ROOT).origin.is_none() || self.at(*id).origin.is_none());
        // A file with several names counts once.
        let mut seen = HashSet::default();
        files.retain(|(_, id)| seen.insert(self.at(*id).ino));
        let sectors = files.iter().flat_map(|(_, id)| {
            let sectors = self.metadata_at(*id).len.div_ceil(SECTOR);
            (0..sectors).map(|sector| (*id, sector * SECTOR))
        });
        let others = sectors
            .filter(|(id, at)| zone.has_offset(*at) && (*id, *at / SECTOR) != (here.0, here.1 / SECTOR))
            .collect::<Vec<_>>();
        others.get(scale_draw(draw, others.len() as u64) as usize).copied()
    }

    /// Replaces the result of a read, and counts the fault if that makes a difference.
    fn replace_result(&mut self, latent: Latent, offset: u64, buf: &mut [u8], bytes: &[u8]) {
        if *buf != *bytes {
            buf.copy_from_slice(bytes);
            self.count_hit(latent, offset, 0);
        }
    }

    /// Stores the sectors that a write is about to replace, for stale reads.
    fn keep_former_sectors(&mut self, id: NodeId, offset: u64, len: usize) {
        if !self.possible(Latent::StaleRead) {
            self.former = VecMap::new();
            return;
        }
        let ino = self.at(id).ino;
        for (sector, ..) in pieces(offset, len, SECTOR) {
            let mut bytes = vec![0; SECTOR as usize];
            if let Ok(content) = self.content(id) {
                content.read_at(sector * SECTOR, &mut bytes);
            }
            if self.former.len() < FORMER_MAX || self.former.contains_key(&(ino, sector)) {
                self.former.insert((ino, sector), bytes);
            }
        }
    }
}

/// Returns the byte in the caller's buffer and the bit to flip.
fn bit_of((_, _, range): &Piece, draw: u64) -> (usize, u8) {
    let bit = scale_draw(draw, range.len() as u64 * 8) as usize;
    (range.start + bit / 8, 1 << (bit % 8))
}

#[cfg(test)]
#[path = "tests/latent.rs"]
mod tests;
