//! The table of files and directories. A node is kept while a name, a descriptor or a pending change refers to it.

use std::collections::BTreeMap;

use tumult_base::{Bytes, Counter, Time};

use super::attributes::{ExtendedAttributes, Owner};
use super::content::Content;
use super::error::Cause;
use super::imports::Origin;
use super::memory::Memory;
use super::op::{Class, Metadata};

/// The id of a file or directory: an index into the nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct NodeId(pub(super) u32);

#[derive(Debug)]
pub(super) struct Node {
    pub(super) ino: u64,
    created: Time,
    pub(super) kind: Kind,
    /// The number of its names. With 0, it was removed, and exists only while it is open or its removal is pending.
    pub(super) links: u32,
    /// The number of pending changes that refer to it.
    pub(super) pins: u32,
    pub(super) opens: u32,
    pub(super) key: Counter,
    /// The number of operations of each class.
    pub(super) numbers: [u64; 4],
    pub(super) mode: u16,
    pub(super) owner: Option<Owner>,
    pub(super) extended: ExtendedAttributes,
    /// The target, if it is a symbolic link.
    pub(super) target: Option<Box<str>>,
    /// The access and modification times that a program has set, and the value of `modified` at that time.
    pub(super) set_times: Option<(i64, i64, Time)>,
    /// The place from which its content is imported.
    pub(super) origin: Option<Box<Origin>>,
    /// Whether it is a directory that exists only because a real path leads through it.
    pub(super) is_mount_point: bool,
    /// The number of failed syncs. Each descriptor that was open then reports the failure once.
    pub(super) failed_syncs: u32,
}

#[derive(Debug)]
pub(super) enum Kind {
    File(Content),
    Dir(Dir),
}

#[derive(Debug, Default)]
pub(super) struct Dir {
    pub(super) entries: BTreeMap<Box<str>, NodeId>,
    pub(super) modified: Time,
}

/// Access to the nodes, and their reference counts.
impl Memory {
    pub(super) fn at(&self, id: NodeId) -> &Node {
        self.nodes[id.0 as usize].as_ref().expect("a node that is named, open or pinned exists")
    }

    pub(super) fn at_mut(&mut self, id: NodeId) -> &mut Node {
        self.nodes[id.0 as usize].as_mut().expect("a node that is named, open or pinned exists")
    }

    pub(super) fn is_dir(&self, id: NodeId) -> bool {
        matches!(self.at(id).kind, Kind::Dir(_))
    }

    pub(super) fn metadata_at(&self, id: NodeId) -> Metadata {
        let node = self.at(id);
        let (is_dir, len, charged, modified) = match &node.kind {
            // The bytes of a real file are imported when it is opened.
            Kind::File(content) if node.origin.is_some() => (false, content.len(), content.len(), content.modified()),
            Kind::File(content) => (false, content.len(), content.charged(), content.modified()),
            Kind::Dir(dir) => (true, 0, 0, dir.modified),
        };
        let len = node.target.as_ref().map_or(len, |target| target.len() as u64);
        let set_times = node.set_times.filter(|set| set.2 == modified).map(|set| (set.0, set.1));
        let (ino, created, nlink, mode) = (node.ino, node.created, node.links, node.mode);
        Metadata { ino, is_dir, len, charged, modified, created, nlink, mode, owner: node.owner, set_times }
    }

    pub(super) fn content(&self, id: NodeId) -> Result<&Content, Cause> {
        match &self.at(id).kind {
            Kind::File(content) => Ok(content),
            Kind::Dir(_) => Err(Cause::IsDirectory),
        }
    }

    pub(super) fn change_content(&mut self, id: NodeId, f: impl FnOnce(&mut Content)) -> Result<(), Cause> {
        self.content(id)?;
        self.change(id, |node| {
            if let Kind::File(content) = &mut node.kind {
                f(content);
            }
        });
        Ok(())
    }

    /// Returns the number of a new operation of this class.
    pub(super) fn number(&mut self, id: NodeId, class: Class) -> u64 {
        let next = &mut self.at_mut(id).numbers[class as usize];
        *next += 1;
        *next - 1
    }

    /// Derives new random keys from the current ones; later draws use them.
    pub(super) fn branch(&mut self, salt: u64) {
        self.nodes.iter_mut().flatten().for_each(|node| node.key = node.key.below(salt));
    }

    /// Returns the used space without that which is only allocated.
    pub(super) fn stored(&self) -> Bytes {
        let stored = |node: &Node| match &node.kind {
            Kind::File(content) => content.stored().min(node.charged()),
            Kind::Dir(_) => 0,
        };
        Bytes(self.nodes.iter().flatten().map(stored).sum())
    }

    /// Adds a node without a name. `key` is the source of its randomness.
    pub(super) fn add(&mut self, kind: Kind, key: Counter, created: Time) -> NodeId {
        self.inos += 1;
        let mode = if matches!(kind, Kind::Dir(_)) { 0o755 } else { 0o644 };
        let (ino, numbers, target, set_times) = (self.inos, [0; 4], None, None);
        let (links, pins, opens, failed_syncs, origin) = (0, 0, 0, 0, None);
        let node = Node {
            ino,
            created,
            kind,
            links,
            pins,
            opens,
            key,
            numbers,
            mode,
            owner: None,
            extended: ExtendedAttributes::new(),
            target,
            set_times,
            origin,
            is_mount_point: false,
            failed_syncs,
        };
        let id = self.free.pop().unwrap_or_else(|| {
            self.nodes.push(None);
            NodeId(self.nodes.len() as u32 - 1)
        });
        self.nodes[id.0 as usize] = Some(node);
        id
    }

    /// Changes a node, updates the used space, and removes the node if nothing refers to it any more.
    pub(super) fn change(&mut self, id: NodeId, f: impl FnOnce(&mut Node)) {
        let node = self.nodes[id.0 as usize].as_mut().expect("a node that is named, open or pinned exists");
        let before = node.charged();
        f(node);
        let after = node.charged();
        if node.links + node.pins + node.opens == 0 {
            self.forget(id);
        }
        self.used = self.used + after - before;
    }

    pub(super) fn forget(&mut self, id: NodeId) {
        self.nodes[id.0 as usize] = None;
        self.free.push(id);
    }
}

impl Node {
    /// Returns the number that the next change to this directory gets.
    pub(super) const fn next_change(&self) -> u64 {
        self.numbers[Class::Write as usize]
    }

    fn charged(&self) -> u64 {
        match &self.kind {
            Kind::File(content) if self.links + self.opens > 0 => content.charged(),
            _ => 0,
        }
    }
}
