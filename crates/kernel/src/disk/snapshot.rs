//! The content of a whole disk as a value, for backups or to start a process with the data of another one.

use tumult_base::{Bytes, Time, sort};

use super::content::Content;
use super::error::Cause;
use super::memory::Memory;
use super::nodes::{Dir, Kind, NodeId};

/// The files and directories of a disk at one time, as programs saw them, including unsynced changes.
///
/// After a restore, everything is durable. Hard links, symbolic links and named pipes are preserved.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Snapshot {
    /// The entries by path. A directory comes before its content.
    entries: Vec<(Box<str>, Saved)>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum Saved {
    Dir,
    File(Vec<u8>),
    /// Another name of the file with this path.
    Link(Box<str>),
    /// A special file: its mode, and the target of a symbolic link.
    Special(u16, Option<Box<str>>),
}

impl Snapshot {
    /// Returns the paths of the regular files, in order.
    pub fn files(&self) -> impl Iterator<Item = &str> {
        let is_regular = |(path, saved): &&(Box<str>, Saved)| match saved {
            Saved::Link(_) => self.read(path).is_some(),
            saved => matches!(saved, Saved::File(_)),
        };
        self.entries.iter().filter(is_regular).map(|(path, _)| &**path)
    }

    /// Returns the content of a file, or `None` if `path` is not a regular file of the snapshot.
    pub fn read(&self, path: &str) -> Option<&[u8]> {
        let path = format!("/{}", super::path::names(path).ok()?.join("/"));
        match &self.entries.iter().find(|(p, _)| **p == *path)?.1 {
            Saved::Dir | Saved::Special(..) => None,
            Saved::File(bytes) => Some(bytes),
            Saved::Link(first) => self.read(first),
        }
    }

    /// Returns the total size of the files.
    pub fn size(&self) -> Bytes {
        let len = |saved: &Saved| if let Saved::File(bytes) = saved { bytes.len() as u64 } else { 0 };
        Bytes(self.entries.iter().map(|(_, saved)| len(saved)).sum())
    }
}

impl Memory {
    pub(super) fn snapshot(&self) -> Snapshot {
        let mut all = self.entries();
        sort::ascending(&mut all);
        let mut entries: Vec<(Box<str>, Saved)> = vec![];
        let mut first: Vec<(NodeId, Box<str>)> = vec![];
        for (path, id) in all {
            let path: Box<str> = path.into();
            let saved = match (&self.at(id).kind, first.iter().find(|(other, _)| *other == id)) {
                (Kind::Dir(_), _) => Saved::Dir,
                (Kind::File(_), Some((_, path))) => Saved::Link(path.clone()),
                (Kind::File(content), None) => {
                    let node = self.at(id);
                    if node.links > 1 {
                        first.push((id, path.clone()));
                    }
                    let mut bytes = vec![0; content.len() as usize];
                    content.read_at(0, &mut bytes);
                    match self.metadata_at(id).special() {
                        0 => Saved::File(bytes),
                        _ => Saved::Special(node.mode, node.target.clone()),
                    }
                }
            };
            entries.push((path, saved));
        }
        Snapshot { entries }
    }

    /// Returns a disk with the content of the snapshot, all of it durable. Its random key is derived from that of this
    /// disk, so that the outcome of a crash after a restore differs from that before it.
    pub(super) fn restored(&self, snapshot: &Snapshot, now: Time) -> Self {
        const RESTORES: u64 = u64::MAX - 1;
        let mut new = self.emptied(self.at(Self::ROOT).key.below(RESTORES));
        for (path, saved) in &snapshot.entries {
            new.put(path, saved, now).expect("a snapshot is a tree, each directory before what is in it");
        }
        new.sync_all_entries();
        new
    }

    fn put(&mut self, path: &str, saved: &Saved, now: Time) -> Result<(), Cause> {
        match saved {
            Saved::Dir => self.make(path, Kind::Dir(Dir { modified: now, ..Dir::default() }), now).map(drop),
            Saved::Link(first) => self.hard_link(first, path, now),
            Saved::Special(mode, target) => self.create_special(path, *mode, target.as_deref(), now),
            Saved::File(bytes) => {
                let id = self.make(path, Kind::File(Content::new(now)), now)?;
                self.change_content(id, |content| {
                    content.write_at(0, 0, bytes, now, Bytes(u64::MAX));
                    content.sync();
                })
            }
        }
    }
}

#[cfg(test)]
#[path = "tests/snapshot.rs"]
mod tests;
