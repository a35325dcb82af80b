//! File attributes: permissions, owners, times, the current path of an open file, and the free space.
//!
//! Attributes are durable immediately, as if each change were synced. The disk only stores them; the simulated Linux
//! enforces permissions.

use std::collections::BTreeMap;

use tumult_base::Bytes;

use super::Disk;
use super::error::{Cause, DiskError};
use super::faulty::Faulty;
use super::memory::Memory;
use super::nodes::{Kind, NodeId};
use super::op::{At, Class, Fd, Metadata};

/// The IDs of a user and of a group.
pub type Owner = (u32, u32);

/// The values of extended attributes, by their names.
pub type ExtendedAttributes = BTreeMap<Vec<u8>, Vec<u8>>;

/// An attribute that a program can set.
#[derive(Clone, Copy, Debug)]
pub enum Attribute<'a> {
    /// The name of an extended attribute and its value; `None` removes it.
    Extended(&'a [u8], Option<&'a [u8]>),
    /// The permission bits.
    Mode(u16),
    /// The access and modification times, in nanoseconds since the Unix epoch.
    Times(i64, i64),
    /// The owner, or `None` for the user of the machine.
    Owner(Option<Owner>),
}

/// The target of a change: an open file, or a path.
#[derive(Clone, Copy, Debug)]
pub enum Of<'a> {
    /// An open file.
    File(Fd),
    /// A path.
    Path(&'a str),
}

impl Disk {
    /// Sets an attribute.
    pub fn set_attribute(&mut self, of: Of<'_>, attribute: Attribute<'_>) -> Result<(), DiskError> {
        let device = self.device();
        device.set_attribute(of, attribute).map_err(|cause| {
            let path = match of {
                Of::File(fd) => device.path(fd).unwrap_or("a closed file"),
                Of::Path(path) => path,
            };
            DiskError::new(cause, "set attributes of", path)
        })
    }

    /// Sets the permissions of a new file or directory, as part of its creation.
    pub fn set_new_mode(&mut self, of: Of<'_>, mode: u16) {
        self.set_initial(of, Attribute::Mode(mode));
    }

    /// Sets an attribute of a new file or directory, as part of its creation.
    pub fn set_initial(&mut self, of: Of<'_>, attribute: Attribute<'_>) {
        let below = self.device().below_mut();
        if let Some(id) = below.node(of) {
            below.set_attribute(id, attribute);
        }
    }

    /// Returns the extended attributes of a file, if it exists.
    pub fn extended_attributes(&mut self, of: Of<'_>) -> Option<&ExtendedAttributes> {
        let below = self.device().below();
        Some(&below.at(below.node(of)?).extended)
    }

    /// Returns whether `allows` holds for each existing directory in which a name of `path` is looked up. The path has no
    /// links. Names in its first `start` bytes do not count.
    pub fn may_search(&mut self, path: &str, start: usize, allows: &dyn Fn(&Metadata) -> bool) -> bool {
        let (memory, mut entered, mut end) = (self.device().below(), vec![], 0);
        for name in path.split('/') {
            let id = entered.last().copied().unwrap_or(Memory::ROOT);
            let Kind::Dir(dir) = &memory.at(id).kind else { break };
            if !name.is_empty() && end >= start && !allows(&memory.metadata_at(id)) {
                return false;
            }
            end += name.len() + 1;
            match (name, dir.entries.get(name)) {
                ("" | ".", _) => {}
                ("..", _) => drop(entered.pop()),
                (_, Some(next)) => entered.push(*next),
                (_, None) => break,
            }
        }
        true
    }

    /// Returns a current path of an open file, or `None` if it was removed or is not open.
    pub fn name_of(&mut self, fd: Fd) -> Option<String> {
        self.device().below().name_of(fd)
    }

    /// Makes everything durable, as if each file and each directory were synced.
    pub fn sync_disk(&mut self) -> Result<(), DiskError> {
        self.device().sync_disk().map_err(|cause| DiskError::new(cause, "sync all of", "/"))
    }

    /// Returns the capacity, if it is limited, and the used space.
    pub fn room(&mut self) -> (Option<Bytes>, Bytes) {
        let device = self.device();
        (device.capacity(), device.below().used())
    }
}

impl Faulty {
    fn set_attribute(&mut self, of: Of<'_>, attribute: Attribute<'_>) -> Result<(), Cause> {
        let (id, at) = match of {
            Of::File(fd) => (self.below().node_of(fd)?, At::File(fd)),
            Of::Path(path) => (self.below().find(path)?.ok_or(Cause::NotFound)?, At::Entry(path)),
        };
        self.refuse(at, Class::Write)?;
        self.below_mut().set_attribute(id, attribute);
        Ok(())
    }
}

impl Faulty {
    /// Syncs the whole disk. A sync error of the root directory makes it fail without any effect.
    fn sync_disk(&mut self) -> Result<(), Cause> {
        self.refuse(At::Dir("/"), Class::Sync)?;
        self.below_mut().sync_disk();
        Ok(())
    }
}

impl Memory {
    pub(super) fn node(&self, of: Of<'_>) -> Option<NodeId> {
        match of {
            Of::File(fd) => self.node_of(fd).ok(),
            Of::Path(path) => self.find(path).ok().flatten(),
        }
    }

    pub(super) fn sync_disk(&mut self) {
        for node in self.nodes.iter_mut().flatten() {
            if let Kind::File(content) = &mut node.kind {
                content.sync();
            }
        }
        self.sync_all_entries();
    }

    fn set_attribute(&mut self, id: NodeId, attribute: Attribute<'_>) {
        let modified = self.metadata_at(id).modified;
        let node = self.at_mut(id);
        match attribute {
            // The type of a special file, in the upper bits, cannot be changed.
            Attribute::Mode(mode) => node.mode = node.mode & !0o7777 | mode,
            Attribute::Extended(name, Some(value)) => drop(node.extended.insert(name.into(), value.into())),
            Attribute::Extended(name, None) => drop(node.extended.remove(name)),
            Attribute::Owner(owner) => node.owner = owner,
            Attribute::Times(read, written) => node.set_times = Some((read, written, modified)),
        }
    }

    fn name_of(&self, fd: Fd) -> Option<String> {
        let id = self.node_of(fd).ok()?;
        if id == Self::ROOT {
            return Some("/".into());
        }
        // Usually the file is still at the path by which it was opened.
        let opened = self.path(fd).filter(|path| self.find(path).is_ok_and(|found| found == Some(id)));
        let has_dots = |path: &str| path.split('/').any(|name| name == "." || name == "..");
        let opened = opened.filter(|path| path.starts_with('/') && !has_dots(path) && !path.contains("//"));
        let opened = opened.map(|path| path.trim_end_matches('/').to_owned());
        opened.or_else(|| self.entries().into_iter().find(|(_, other)| *other == id).map(|(path, _)| path))
    }
}
