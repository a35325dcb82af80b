//! A reference for the states that each model allows in one directory. It keeps each version of each file as a whole, follows
//! docs/reference/disks.md, and shares no code with the disk.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use super::models::State;

const SECTOR: usize = 512;
const BLOCK: usize = 4096;

/// A file after an operation. The first version is the durable one.
#[derive(Default)]
struct Version {
    bytes: Vec<u8>,
    /// Empty if the operation has set the length.
    written: Range<usize>,
    new_blocks: BTreeSet<usize>,
    /// The number of earlier entries of the journal.
    position: usize,
    flush: Option<usize>,
}

#[derive(Default)]
struct File {
    versions: Vec<Version>,
    blocks: BTreeSet<usize>,
    entries_end: usize,
}

/// The contents that a file can have with one length: for each sector, its possible bytes.
pub(super) type Shape = Vec<BTreeSet<Vec<u8>>>;

#[derive(Default)]
pub(super) struct Reference {
    files: Vec<File>,
    pub(super) names: BTreeMap<String, usize>,
    /// For each entry, the names that it changes, with their new files.
    journal: Vec<Vec<(String, Option<usize>)>>,
    /// The length of the journal at the last sync of the directory, at the last commit, and at the one before.
    synced: usize,
    committed: usize,
    settled: usize,
}

impl Reference {
    pub(super) fn bytes(&self, name: &str) -> &[u8] {
        self.names.get(name).map_or(&[], |id| &self.files[*id].versions.last().unwrap().bytes)
    }

    fn enter(&mut self, id: usize, names: &[(&str, Option<usize>)]) {
        self.journal.push(names.iter().map(|(name, id)| ((*name).to_owned(), *id)).collect());
        self.files[id].entries_end = self.journal.len();
        self.names = self.names_with(|_| true);
    }

    fn names_with(&self, is_kept: impl Fn(usize) -> bool) -> BTreeMap<String, usize> {
        let kept = (0..self.journal.len()).filter(|n| is_kept(*n)).flat_map(|n| self.journal[n].clone());
        kept.collect::<BTreeMap<_, _>>().into_iter().filter_map(|(name, id)| Some((name, id?))).collect()
    }

    fn open(&mut self, name: &str) -> (usize, Vec<u8>) {
        if !self.names.contains_key(name) {
            self.files.push(File { versions: vec![Version::default()], ..File::default() });
            self.enter(self.files.len() - 1, &[(name, Some(self.files.len() - 1))]);
        }
        (self.names[name], self.bytes(name).to_vec())
    }

    pub(super) fn write(&mut self, name: &str, written: Range<usize>, byte: u8) {
        let (id, mut bytes) = self.open(name);
        bytes.resize(bytes.len().max(written.end), 0);
        bytes[written.clone()].fill(byte);
        let (file, position) = (&mut self.files[id], self.journal.len());
        let new_blocks =
            (written.start / BLOCK..written.end.div_ceil(BLOCK)).filter(|it| file.blocks.insert(*it)).collect();
        file.versions.push(Version { bytes, written, new_blocks, position, flush: None });
    }

    pub(super) fn cut(&mut self, name: &str, len: usize) {
        let (id, mut bytes) = self.open(name);
        bytes.resize(len, 0);
        self.files[id].blocks.retain(|block| block * BLOCK < len);
        self.files[id].versions.push(Version { bytes, position: self.journal.len(), ..Version::default() });
        self.enter(id, &[]);
    }

    pub(super) fn rename(&mut self, from: &str, to: &str) {
        let id = self.names[from];
        let versions = &mut self.files[id].versions[1..];
        if self.names.contains_key(to) && versions.iter().any(|it| !it.new_blocks.is_empty() && it.flush.is_none()) {
            for version in versions {
                version.flush.get_or_insert(self.journal.len());
            }
        }
        self.enter(id, &[(from, None), (to, Some(id))]);
    }

    pub(super) fn remove(&mut self, name: &str) {
        self.enter(self.names[name], &[(name, None)]);
    }

    pub(super) fn sync(&mut self, name: &str) {
        let mut end = self.journal.len();
        if name == "." {
            self.synced = end;
        } else {
            let file = &mut self.files[self.names[name]];
            if !file.changes().any(|n| file.is_append(n) || !file.versions[n].new_blocks.is_empty()) {
                end = file.entries_end;
            }
            file.versions = vec![Version { bytes: file.versions.pop().unwrap().bytes, ..Version::default() }];
        }
        if end >= self.committed {
            (self.settled, self.committed) = (self.committed, end);
        }
    }

    /// Returns each possible directory, with the shapes of its files.
    pub(super) fn allowed(&self, is_ext4: bool, lengths: &dyn Fn(usize) -> bool) -> Vec<BTreeMap<String, Vec<Shape>>> {
        let with = |names: BTreeMap<String, usize>, shapes: &dyn Fn(&File) -> Vec<Shape>| {
            names.into_iter().map(|(name, id)| (name, shapes(&self.files[id]))).collect()
        };
        if is_ext4 {
            let at = |cut| with(self.names_with(|n| n < cut), &|file| file.on_ext4(self.settled, cut, lengths));
            return (self.committed..=self.journal.len()).map(at).collect();
        }
        let overlap = |a: usize, b: usize| self.journal[a].iter().any(|x| self.journal[b].iter().any(|y| x.0 == y.0));
        let is_closed =
            |kept: &Vec<usize>| kept.iter().all(|b| (self.synced..*b).all(|a| kept.contains(&a) || !overlap(a, *b)));
        let all = subsets(self.synced..self.journal.len()).into_iter().filter(is_closed);
        let all: BTreeSet<_> = all.map(|kept| self.names_with(|n| n < self.synced || kept.contains(&n))).collect();
        all.into_iter().map(|names| with(names, &|file| file.on_posix(lengths))).collect()
    }
}

impl File {
    fn changes(&self) -> Range<usize> {
        1..self.versions.len()
    }

    fn len(&self, n: usize) -> usize {
        self.versions[n].bytes.len()
    }

    fn is_append(&self, n: usize) -> bool {
        self.versions[n].written.end > self.len(n - 1)
    }

    fn is_truncation(&self, n: usize) -> bool {
        self.len(n) < self.len(n - 1)
    }

    fn writes(&self, n: usize, at: usize) -> bool {
        self.versions[n].written.start < at + SECTOR && at < self.versions[n].written.end
    }

    fn zeroes(&self, n: usize, at: usize) -> bool {
        self.is_truncation(n) && self.len(n) < at + SECTOR
    }

    /// Returns the lengths that an operation passes, in steps of `unit`.
    fn steps(&self, n: usize, unit: usize) -> impl Iterator<Item = usize> {
        let from = if self.is_append(n) { self.len(n - 1).max(self.versions[n].written.start) } else { self.len(n) };
        ((from / unit + 1) * unit..self.len(n)).step_by(unit).chain([self.len(n)])
    }

    /// Each sector has the last version that it `must` have, or that of a later write which it `may` have.
    fn shape(&self, len: usize, must: impl Fn(usize, usize) -> bool, may: impl Fn(usize, usize) -> bool) -> Shape {
        let sector = |at: usize| {
            let least = self.changes().rfind(|n| must(*n, at)).unwrap_or(0);
            let later = self.changes().filter(|n| *n > least && self.writes(*n, at) && may(*n, at));
            let bytes = |n: usize| {
                let mut bytes = self.versions[n].bytes[at.min(self.len(n))..self.len(n).min(at + SECTOR)].to_vec();
                bytes.resize(SECTOR.min(len - at), 0);
                bytes
            };
            later.chain([least]).map(bytes).collect()
        };
        (0..len).step_by(SECTOR).map(sector).collect()
    }

    fn on_posix(&self, is_wanted: &dyn Fn(usize) -> bool) -> Vec<Shape> {
        let mut all = vec![];
        for kept in subsets(self.changes().filter(|n| self.is_truncation(*n))) {
            let last = kept.last().copied().unwrap_or(0);
            let longer = self.changes().filter(|n| *n > last && self.len(*n) > self.len(n - 1));
            for len in longer.flat_map(|n| self.steps(n, SECTOR)).chain([self.len(last)]).filter(|it| is_wanted(*it)) {
                all.push(self.shape(len, |n, at| kept.contains(&n) && self.zeroes(n, at), |_, _| true));
            }
        }
        all
    }

    fn on_ext4(&self, settled: usize, cut: usize, is_wanted: &dyn Fn(usize) -> bool) -> Vec<Shape> {
        let is_write = |n: usize| !self.versions[n].written.is_empty();
        let entry = |n: usize| if is_write(n) { self.versions[n].flush } else { Some(self.versions[n].position) };
        let is_durable = |n: usize| entry(n).is_some_and(|entry| entry < cut);
        let last = self.changes().rfind(|n| is_durable(*n) && self.len(*n) != self.len(n - 1)).unwrap_or(0);
        let appends = self.changes().filter(|n| *n > last && self.is_append(*n) && self.versions[*n].position <= cut);
        let ends = appends.flat_map(|n| self.steps(n, BLOCK).map(move |len| (n, len))).chain([(last, self.len(last))]);
        let flush = self.changes().filter_map(|n| self.versions[n].flush).rfind(|it| (settled..cut).contains(it));
        let first_flushed = self.changes().find(|n| flush.is_some() && is_write(*n) && entry(*n) == flush);
        let mut all = vec![];
        for (end, len) in ends.filter(|(_, len)| is_wanted(*len)) {
            let is_ordered = end > last && (0..end).any(|n| len > self.len(n).next_multiple_of(BLOCK));
            for unwritten in BTreeSet::from([None, first_flushed]) {
                let may = |n: usize, at: usize| {
                    (1..n).all(|earlier| is_durable(earlier) || !self.zeroes(earlier, at))
                        && unwritten.is_none_or(|first| {
                            (first..=n).all(|it| !self.versions[it].new_blocks.contains(&(at / BLOCK)))
                        })
                };
                let must = |n: usize, at: usize| {
                    let is_appended = is_ordered && n <= end && self.is_append(n) && at + SECTOR > self.len(n - 1);
                    (is_durable(n) || is_appended) && (self.zeroes(n, at) || self.writes(n, at) && may(n, at))
                };
                all.push(self.shape(len, must, may));
            }
        }
        all
    }
}

fn subsets(items: impl Iterator<Item = usize>) -> Vec<Vec<usize>> {
    items.fold(vec![vec![]], |all, item| all.into_iter().flat_map(|it| [[&it[..], &[item]].concat(), it]).collect())
}

/// Returns whether a directory can have this state.
pub(super) fn contains(directory: &BTreeMap<String, Vec<Shape>>, state: &State) -> bool {
    let fits = |shape: &Shape, bytes: &[u8]| {
        shape.len() == bytes.chunks(SECTOR).len()
            && shape.iter().zip(bytes.chunks(SECTOR)).all(|(all, it)| all.contains(it))
    };
    directory.keys().eq(state.keys())
        && state.iter().all(|(name, bytes)| directory[name].iter().any(|it| fits(it, bytes)))
}

/// Returns the states of a directory, or at least `limit` of them.
pub(super) fn expand(directory: &BTreeMap<String, Vec<Shape>>, limit: usize) -> Vec<State> {
    directory.iter().fold(vec![State::new()], |states, (name, shapes)| {
        let contents: BTreeSet<Vec<u8>> = shapes.iter().flat_map(|shape| contents(shape, limit)).collect();
        let with =
            |state: &State, bytes: &Vec<u8>| state.clone().into_iter().chain([(name.clone(), bytes.clone())]).collect();
        states.iter().flat_map(|state| contents.iter().map(|bytes| with(state, bytes))).take(limit).collect()
    })
}

fn contents(shape: &Shape, limit: usize) -> impl Iterator<Item = Vec<u8>> {
    let count = shape.iter().fold(1, |count, sector| limit.min(count * sector.len()));
    (0..count).map(move |mut number| {
        let mut bytes = vec![];
        for sector in shape {
            bytes.extend(sector.iter().nth(number % sector.len()).unwrap());
            number /= sector.len();
        }
        bytes
    })
}
