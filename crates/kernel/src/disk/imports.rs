//! Folders whose content comes from outside the simulation, and is imported when it is first used.
//!
//! An imported file is a file like any other, as if it had been on the disk from the start. So an import is durable, takes
//! no time, meets no fault, and changes no random draw. Each name is imported at most once, and so stays away after its
//! removal.

use std::collections::BTreeSet;

use tumult_base::{Time, stable_hash};

use super::Disk;
use super::attributes::Of;
use super::content::Content;
use super::memory::Memory;
use super::nodes::{Dir, Kind, NodeId};
use super::source::{Imported, ImportedKind, Source};
use super::special::{LINKS_MAX, Last};

/// The place in the source of a directory, or of a file whose bytes are not imported yet.
#[derive(Debug, Hash)]
pub(super) struct Origin {
    path: String,
    /// The names in a directory for which the source was asked.
    known: BTreeSet<Box<str>>,
}

impl Disk {
    /// Creates the missing directories of a real path, as if they were imported. All of them get the same random key, so
    /// no draw depends on their names or their number.
    pub fn add_mount_points(&mut self, path: &str) {
        const MOUNT_POINTS: u64 = u64::MAX - 2;
        let memory = self.device().below_mut();
        let (mut dir, key) = (Memory::ROOT, memory.at(Memory::ROOT).key.below(MOUNT_POINTS));
        for name in path.split('/').filter(|name| !name.is_empty()) {
            dir = match memory.entry(dir, name) {
                Some(id) if memory.is_dir(id) => id,
                Some(_) => return,
                None => {
                    let id = memory.add_imported(dir, name, &Imported::DIRECTORY);
                    memory.change(id, |node| (node.key, node.is_mount_point) = (key, true));
                    id
                }
            };
        }
    }

    /// Returns whether [`add_mount_points`](Self::add_mount_points) has created the directory at `path`.
    pub fn is_mount_point(&mut self, path: &str) -> bool {
        let memory = self.device().below();
        memory.node_at(path).is_some_and(|id| memory.at(id).is_mount_point)
    }

    /// Lets an existing directory show the content that the source has at the same path.
    pub fn attach(&mut self, path: &str) {
        let memory = self.device().below_mut();
        if let Some(id) = memory.node_at(path) {
            memory.set_origin(id, path.to_owned());
        }
    }

    /// Syncs the disk, and discards all but the `kept` paths, which have no links. The other names are then imported again, so
    /// the source may change.
    pub fn discard_all_but(&mut self, kept: &[String]) {
        let memory = self.device().below_mut();
        memory.sync_disk();
        for (id, awaited) in std::mem::take(&mut memory.awaited_links).into_values() {
            memory.change(id, |node| node.links -= awaited);
        }
        memory.discard_below(Memory::ROOT, "", kept);
    }

    /// Imports the names of a path, and those to which its symbolic links lead.
    pub fn import_path(&mut self, path: &str, source: &dyn Source) {
        let (memory, mut path) = (self.device().below_mut(), path.to_owned());
        for _ in 0..=LINKS_MAX {
            memory.import_up_to_link(&path, source);
            let Some(next) = memory.without_first_link(&path, Last::Followed) else { return };
            path = next;
        }
    }

    /// Imports all names of the directory at `path`, if there is one.
    pub fn import_names(&mut self, path: &str, source: &dyn Source) {
        let memory = self.device().below_mut();
        let Some(id) = memory.node_at(path).filter(|id| memory.is_dir(*id)) else { return };
        let names = memory.at(id).origin.as_ref().map_or_else(Vec::new, |origin| source.names(&origin.path));
        for name in names {
            memory.import_name(id, &name, source);
        }
    }

    /// Returns whether the lookup of a path without links ends in the source: at a file whose bytes are not imported yet, or
    /// at one of its directories, which may lack the next name.
    pub fn ends_in_source(&mut self, path: &str) -> bool {
        let (memory, mut last) = (self.device().below(), Memory::ROOT);
        for name in super::path::names(path).unwrap_or_default() {
            let Some(next) = memory.entry(last, name).filter(|id| memory.at(*id).target.is_none()) else { break };
            last = next;
        }
        memory.at(last).origin.is_some()
    }

    /// Returns whether a [snapshot](Self::snapshot) has all changes, if the restored disk is attached to the same `source`. It
    /// lacks those that give a file of the source no new bytes: a removal, a new name and new attributes.
    pub fn is_restorable_over(&mut self, source: &dyn Source) -> bool {
        let memory = self.device().below();
        let mut all = memory.entries().into_iter().chain([(String::new(), Memory::ROOT)]);
        all.all(|(path, id)| memory.is_restorable_over(&path, id, source))
    }

    /// Returns the path in the source of a file, if its bytes are not imported yet.
    pub fn missing_bytes(&mut self, file: Of<'_>) -> Option<&str> {
        let memory = self.device().below();
        let id = memory.node(file).filter(|id| !memory.is_dir(*id))?;
        Some(&memory.at(id).origin.as_ref()?.path)
    }

    /// Gives a file its [missing bytes](Self::missing_bytes). This must precede each use of its content on the disk.
    pub fn import_bytes(&mut self, file: Of<'_>, bytes: &[u8]) {
        let memory = self.device().below_mut();
        let Some(id) = memory.node(file) else { return };
        let mut content = Content::new(Time::ZERO);
        content.write_at(0, 0, bytes, Time::ZERO);
        content.sync();
        memory.change(id, |node| (node.kind, node.origin) = (Kind::File(content), None));
    }
}

impl Memory {
    fn node_at(&self, path: &str) -> Option<NodeId> {
        self.find(path).ok().flatten()
    }

    fn is_restorable_over(&self, path: &str, id: NodeId, source: &dyn Source) -> bool {
        let node = self.at(id);
        let Some(origin) = &node.origin else {
            // The names that are still to be imported would lead to the old bytes.
            return self.awaited_links.values().all(|(linked, _)| *linked != id);
        };
        if !self.is_dir(id) {
            let is_unchanged = |file: Imported| {
                let (imported_time, links) = (file.modified_ns.map(|ns| (ns, ns, Time::ZERO)), file.hard_links);
                (node.mode, node.owner, node.set_times) == (file.mode, file.owner, imported_time)
                    && node.links == links.map_or(1, |links| links.count)
            };
            let is_in_place = origin.path == path || node.links > 1;
            return is_in_place && node.extended.is_empty() && source.entry(path).is_some_and(is_unchanged);
        }
        // A removed name would return, and a new directory in the place of an imported one would get its files.
        let hides_source = |name: &str| {
            source.entry(&format!("{path}/{name}")).is_some_and(|imported| {
                self.entry(id, name).is_none_or(|entry| {
                    imported.kind == ImportedKind::Directory && self.is_dir(entry) && self.at(entry).origin.is_none()
                })
            })
        };
        origin.path.trim_end_matches('/') == path && !origin.known.iter().any(|name| hides_source(name))
    }

    fn discard_below(&mut self, dir: NodeId, path: &str, kept: &[String]) {
        self.at_mut(dir).origin.iter_mut().for_each(|origin| origin.known.clear());
        let Kind::Dir(Dir { entries, .. }) = &self.at(dir).kind else { return };
        for (name, id) in entries.clone() {
            let path = format!("{path}/{name}");
            if kept.contains(&path) {
                continue;
            }
            self.discard_below(id, &path, kept);
            if !kept.iter().any(|kept| kept.strip_prefix(&path).is_some_and(|rest| rest.starts_with('/'))) {
                self.set(&(dir, name), None);
                self.change(id, |node| node.links -= 1);
            }
        }
    }

    fn set_origin(&mut self, id: NodeId, path: String) {
        self.at_mut(id).origin.get_or_insert_with(|| Box::new(Origin { path, known: BTreeSet::new() }));
    }

    fn import_up_to_link(&mut self, path: &str, source: &dyn Source) {
        let mut entered = vec![];
        for name in path.split('/') {
            match name {
                "" | "." => {}
                ".." => drop(entered.pop()),
                name => {
                    let dir = entered.last().copied().unwrap_or(Self::ROOT);
                    self.import_name(dir, name, source);
                    let Some(id) = self.entry(dir, name).filter(|id| self.is_dir(*id)) else { return };
                    entered.push(id);
                }
            }
        }
    }

    fn entry(&self, dir: NodeId, name: &str) -> Option<NodeId> {
        let Kind::Dir(dir) = &self.at(dir).kind else { return None };
        dir.entries.get(name).copied()
    }

    fn import_name(&mut self, dir: NodeId, name: &str, source: &dyn Source) {
        let Some(origin) = self.at_mut(dir).origin.as_mut().filter(|origin| !origin.known.contains(name)) else {
            return;
        };
        origin.known.insert(name.into());
        let path = format!("{}/{name}", origin.path.trim_end_matches('/'));
        match (self.entry(dir, name), source.entry(&path)) {
            // The declaration of the process has created this directory. It shows the files of both.
            (Some(id), Some(Imported { kind: ImportedKind::Directory, .. })) if self.is_dir(id) => {
                self.set_origin(id, path);
            }
            (None, Some(imported)) => self.import(dir, name, &imported, path),
            _ => {}
        }
    }

    fn import(&mut self, dir: NodeId, name: &str, imported: &Imported, path: String) {
        if let Some((id, awaited)) = imported.hard_links.and_then(|links| self.awaited_links.get_mut(&links.file)) {
            let id = *id;
            *awaited -= 1;
            self.awaited_links.retain(|_, (_, awaited)| *awaited > 0);
            return self.set(&(dir, name.into()), Some(id));
        }
        let id = self.add_imported(dir, name, imported);
        if let Some(links) = imported.hard_links {
            self.at_mut(id).links = links.count;
            self.awaited_links.insert(links.file, (id, links.count - 1));
        }
        match &imported.kind {
            ImportedKind::Link(target) => (self.at_mut(id).target, self.has_links) = (Some((**target).into()), true),
            ImportedKind::Pipe => {}
            ImportedKind::Directory | ImportedKind::File { .. } => self.set_origin(id, path),
        }
    }

    fn add_imported(&mut self, dir: NodeId, name: &str, imported: &Imported) -> NodeId {
        let file = |len| {
            let mut content = Content::new(Time::ZERO);
            content.set_len(0, len, Time::ZERO);
            content.sync();
            Kind::File(content)
        };
        let (kind, mode) = match imported.kind {
            ImportedKind::Directory => (Kind::Dir(Dir::default()), imported.mode),
            ImportedKind::File { len } => (file(len), imported.mode),
            ImportedKind::Link(_) => (file(0), 0o120_777),
            ImportedKind::Pipe => (file(0), 0o010_000 | imported.mode),
        };
        let id = self.add(kind, self.at(dir).key.below(stable_hash(name.as_bytes())), Time::ZERO);
        let times = imported.modified_ns.map(|ns| (ns, ns, Time::ZERO));
        self.change(id, |node| (node.links, node.mode, node.owner, node.set_times) = (1, mode, imported.owner, times));
        if let Kind::Dir(dir) = &mut self.at_mut(dir).kind {
            dir.entries.insert(name.into(), id);
        }
        id
    }
}

#[cfg(test)]
#[path = "tests/imports.rs"]
mod tests;
