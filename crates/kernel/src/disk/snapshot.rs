//! The content of a whole disk as a value, for backups or to start a process with the data of another one.

use std::borrow::Cow;

use serde::{Deserialize, Serialize};
use tumult_base::{Bytes, OrderBy, Time};

use super::content::Content;
use super::error::Cause;
use super::memory::Memory;
use super::nodes::{Dir, Kind, NodeId};

/// A point-in-time copy of a disk's files and directories, as programs saw them, including unsynced changes.
///
/// After a restore, everything is durable. Permissions, owners, extended attributes, links and named pipes are preserved.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Snapshot {
    /// The entries by path. A directory comes before its content.
    entries: Vec<(Box<str>, Saved)>,
    /// The entries that have another owner than the user of the machine, or extended attributes.
    attributes: Vec<(Box<str>, Option<super::Owner>, super::ExtendedAttributes)>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
enum Saved {
    /// A directory and its mode.
    Dir(u16),
    /// A regular file: its mode and its bytes, which are stored apart from the other fields.
    File(u16, #[serde(skip)] Cow<'static, [u8]>),
    /// Another name of the file with this path.
    Link(Box<str>),
    /// A special file: its mode, and the target of a symbolic link.
    Special(u16, Option<Box<str>>),
}

/// An entry of a snapshot.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Entry<'a> {
    /// A directory and its mode.
    Dir(u16),
    /// A regular file: its mode and its bytes.
    File(u16, &'a [u8]),
    /// A symbolic link and its target.
    Symlink(&'a str),
    /// Another name of the entry with this path.
    HardLink(&'a str),
    /// A named pipe or a socket.
    Other,
}

impl Snapshot {
    /// Returns the paths of the regular files, in order.
    pub fn files(&self) -> impl Iterator<Item = &str> {
        let is_regular = |(path, saved): &&(Box<str>, Saved)| match saved {
            Saved::Link(_) => self.read(path).is_some(),
            saved => matches!(saved, Saved::File(..)),
        };
        self.entries.iter().filter(is_regular).map(|(path, _)| &**path)
    }

    /// Returns the content of a file, or `None` if `path` is not a regular file in the snapshot.
    pub fn read(&self, path: &str) -> Option<&[u8]> {
        let path = format!("/{}", super::path::names(path).ok()?.join("/"));
        match &self.entries.iter().find(|(p, _)| **p == *path)?.1 {
            Saved::Dir(_) | Saved::Special(..) => None,
            Saved::File(_, bytes) => Some(bytes),
            Saved::Link(first) => self.read(first),
        }
    }

    /// Returns the total size of the files.
    pub fn size(&self) -> Bytes {
        Bytes(self.contents().map(|bytes| bytes.len() as u64).sum())
    }

    fn contents(&self) -> impl Iterator<Item = &[u8]> {
        self.entries
            .iter()
            .filter_map(|(_, saved)| if let Saved::File(_, bytes) = saved { Some(&**bytes) } else { None })
    }
}

/// The parts of [`Snapshot`] that only tumult's own crates use.
#[doc(hidden)]
pub trait SnapshotInternals: Sized {
    /// Returns the entries with their paths. A directory comes before its content.
    fn entries(&self) -> impl DoubleEndedIterator<Item = (&str, Entry<'_>)>;

    /// Returns the stored form, in pieces: the entries with the lengths of the files, and then the bytes of each file.
    fn encode(&self) -> impl Iterator<Item = Cow<'_, [u8]>>;

    /// Returns the snapshot that [`encode`](Self::encode) has stored. It refers to `stored`, and so do the disks that
    /// restore it, so the bytes of the files are neither read nor copied.
    fn decode(stored: &'static [u8]) -> Option<Self>;
}

impl SnapshotInternals for Snapshot {
    fn entries(&self) -> impl DoubleEndedIterator<Item = (&str, Entry<'_>)> {
        self.entries.iter().map(|(path, saved)| {
            let entry = match saved {
                Saved::Dir(mode) => Entry::Dir(*mode),
                Saved::File(mode, bytes) => Entry::File(*mode, bytes),
                Saved::Link(first) => Entry::HardLink(first),
                Saved::Special(_, target) => target.as_deref().map_or(Entry::Other, Entry::Symlink),
            };
            (&**path, entry)
        })
    }

    fn encode(&self) -> impl Iterator<Item = Cow<'_, [u8]>> {
        let lens: Vec<usize> = self.contents().map(<[u8]>::len).collect();
        let index =
            postcard::to_vec(&(&self.entries, &self.attributes, lens)).expect("lists and strings can be serialized");
        std::iter::once(index.into()).chain(self.contents().map(Cow::Borrowed))
    }

    fn decode(stored: &'static [u8]) -> Option<Self> {
        let ((entries, attributes, lens), mut rest): ((_, _, Vec<usize>), _) =
            postcard::take_from_bytes(stored).ok()?;
        let (mut snapshot, mut lens) = (Self { entries, attributes }, lens.into_iter());
        for (_, saved) in &mut snapshot.entries {
            if let Saved::File(_, bytes) = saved {
                *bytes = Cow::Borrowed(rest.split_off(..lens.next()?)?);
            }
        }
        rest.is_empty().then_some(snapshot)
    }
}

impl Memory {
    pub(super) fn snapshot(&self) -> Snapshot {
        let mut all = self.entries();
        // The disk lacks the bytes of a real file that was never opened.
        all.retain(|(_, id)| self.is_dir(*id) || self.at(*id).origin.is_none());
        // Empty mount points would carry the real paths of this machine into a prepared disk.
        let mut points: Vec<_> = all.extract_if(.., |(_, id)| self.at(*id).is_mount_point).collect();
        let is_below = |path: &str, point: &str| path.strip_prefix(point).is_some_and(|rest| rest.starts_with('/'));
        points.retain(|(point, _)| all.iter().any(|(path, _)| is_below(path, point)));
        all.append(&mut points);
        all.order();
        let attributes =
            all.iter().map(|(path, id)| (path.as_str().into(), self.at(*id).owner, self.at(*id).extended.clone()));
        let attributes = attributes.filter(|(_, owner, extended)| owner.is_some() || !extended.is_empty()).collect();
        let mut entries: Vec<(Box<str>, Saved)> = vec![];
        let mut first: Vec<(NodeId, Box<str>)> = vec![];
        for (path, id) in all {
            let path: Box<str> = path.into();
            let saved = match (&self.at(id).kind, first.iter().find(|(other, _)| *other == id)) {
                (Kind::Dir(_), _) => Saved::Dir(self.at(id).mode),
                (Kind::File(_), Some((_, path))) => Saved::Link(path.clone()),
                (Kind::File(content), None) => {
                    let node = self.at(id);
                    if node.links > 1 {
                        first.push((id, path.clone()));
                    }
                    let mut bytes = vec![0; content.len() as usize];
                    content.read_at(0, &mut bytes);
                    match self.metadata_at(id).special() {
                        0 => Saved::File(node.mode, bytes.into()),
                        _ => Saved::Special(node.mode, node.target.clone()),
                    }
                }
            };
            entries.push((path, saved));
        }
        Snapshot { entries, attributes }
    }

    /// Returns a disk with the content of the snapshot, all of it durable. Its random key is derived from that of this
    /// disk, so that the outcome of a crash after a restore differs from that before it.
    pub(super) fn restored(&self, snapshot: &Snapshot, now: Time) -> Self {
        const RESTORES: u64 = u64::MAX - 1;
        let mut new = self.emptied(self.at(Self::ROOT).key.below(RESTORES));
        for (path, saved) in &snapshot.entries {
            new.put(path, saved, now).expect("a snapshot is a tree, each directory before what is in it");
        }
        for (path, owner, extended) in &snapshot.attributes {
            if let Ok(Some(id)) = new.find(path) {
                let node = new.at_mut(id);
                (node.owner, node.extended) = (*owner, extended.clone());
            }
        }
        new.sync_all_entries();
        new
    }

    fn put(&mut self, path: &str, saved: &Saved, now: Time) -> Result<(), Cause> {
        let (id, mode) = match saved {
            Saved::Link(first) => return self.hard_link(first, path, now),
            Saved::Special(mode, target) => return self.create_special(path, *mode, target.as_deref(), now),
            Saved::Dir(mode) => (self.make(path, Kind::Dir(Dir { modified: now, ..Dir::default() }), now)?, mode),
            Saved::File(mode, bytes) => {
                let id = self.make(path, Kind::File(Content::new(now)), now)?;
                self.change_content(id, |content| match bytes {
                    Cow::Borrowed(bytes) => *content = Content::borrowing(bytes, now),
                    Cow::Owned(bytes) => {
                        content.write_at(0, 0, bytes, now);
                        content.sync();
                    }
                })?;
                (id, mode)
            }
        };
        self.at_mut(id).mode = *mode;
        Ok(())
    }
}

#[cfg(test)]
#[path = "tests/snapshot.rs"]
mod tests;
