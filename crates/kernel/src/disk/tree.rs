//! The directory tree of the memory layer: names and the operations on them.

use std::collections::BTreeMap;

use tumult_base::Time;

use super::error::Cause;
use super::memory::Memory;
use super::name_log::{CHANGES_MAX, NameChange, Place, survivors};
use super::nodes::{Dir, Kind, NodeId};
use super::op::{Class, Metadata};
use super::path::{ends_with_dots, is_of_directory, names, skipped_directories};

/// An entry of a directory.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DirEntry {
    /// The name within the directory.
    pub name: Box<str>,
    /// The metadata of the file or directory.
    pub metadata: Metadata,
}

impl Memory {
    pub(crate) fn metadata(&self, path: &str) -> Result<Metadata, Cause> {
        Ok(self.metadata_at(self.find(path)?.ok_or(Cause::NotFound)?))
    }

    pub(crate) fn create_dir(&mut self, path: &str, now: Time) -> Result<(), Cause> {
        if self.is_taken(path)? {
            return Err(Cause::Exists);
        }
        self.make(path, Kind::Dir(Dir { modified: now, ..Dir::default() }), now).map(drop)
    }

    /// Returns the entries, sorted by name.
    pub(crate) fn read_dir(&self, path: &str) -> Result<Vec<DirEntry>, Cause> {
        let id = self.find(path)?.ok_or(Cause::NotFound)?;
        let entries = self.dir(id)?.entries.iter();
        Ok(entries.map(|(name, id)| DirEntry { name: name.clone(), metadata: self.metadata_at(*id) }).collect())
    }

    /// Moves a file or directory as one atomic change. It replaces an existing file or an empty directory.
    pub(crate) fn rename(&mut self, from: &str, to: &str, now: Time) -> Result<(), Cause> {
        let node = self.find(from)?.ok_or(Cause::NotFound)?;
        let replaced = self.find(to)?;
        if [Some(node), replaced].contains(&Some(Self::ROOT)) || ends_with_dots(from) || ends_with_dots(to) {
            return Err(Cause::Busy);
        }
        let (from_dir, to_dir) = (self.parent(from)?, self.parent(to)?);
        let is_dir = self.is_dir(node);
        if !is_dir && replaced.is_none() && is_of_directory(to) {
            return Err(Cause::NotDirectory);
        }
        if is_dir && names(to)?.starts_with(&names(from)?) && replaced != Some(node) {
            return Err(Cause::Invalid);
        }
        match replaced {
            Some(other) if other == node => return Ok(()),
            Some(other) => match &self.at(other).kind {
                Kind::File(_) if is_dir => return Err(Cause::NotDirectory),
                Kind::Dir(_) if !is_dir => return Err(Cause::IsDirectory),
                Kind::Dir(dir) if !dir.entries.is_empty() => return Err(Cause::NotEmpty),
                _ => {}
            },
            None => {}
        }
        let barrier = is_dir || replaced.is_some_and(|id| self.at(id).links > 1);
        let (from, to) = (Some((from_dir, last(from))), Some((to_dir, last(to))));
        self.enter(to_dir, NameChange { replaced, barrier, ..NameChange::new(node, from, to) }, now);
        Ok(())
    }

    pub(super) fn exchange(&mut self, one: &str, other: &str, now: Time) -> Result<(), Cause> {
        let (node, replaced) = self.find(one)?.zip(self.find(other)?).ok_or(Cause::NotFound)?;
        if [node, replaced].contains(&Self::ROOT) || ends_with_dots(one) || ends_with_dots(other) {
            return Err(Cause::Busy);
        }
        if node == replaced {
            return Ok(());
        }
        if names(one)?.iter().zip(&names(other)?).all(|(a, b)| a == b) {
            return Err(Cause::Invalid);
        }
        let (from_dir, to_dir) = (self.parent(one)?, self.parent(other)?);
        let barrier = self.is_dir(node) || self.is_dir(replaced) || from_dir != to_dir;
        let change = NameChange::new(node, Some((from_dir, last(one))), Some((to_dir, last(other))));
        self.enter(to_dir, NameChange { replaced: Some(replaced), is_exchange: true, barrier, ..change }, now);
        Ok(())
    }

    /// Creates a hard link `name` to a file. The name must not exist.
    pub(crate) fn hard_link(&mut self, file: &str, name: &str, now: Time) -> Result<(), Cause> {
        self.link(self.find(file)?.ok_or(Cause::NotFound)?, name, now)
    }

    pub(super) fn link(&mut self, node: NodeId, name: &str, now: Time) -> Result<(), Cause> {
        if self.is_taken(name)? {
            return Err(Cause::Exists);
        }
        if self.is_dir(node) {
            return Err(Cause::NotPermitted);
        }
        let dir = self.parent(name)?;
        self.add_name(node, dir, name, now);
        Ok(())
    }

    /// Removes a name of a file. The file continues to exist while it is open.
    pub(crate) fn remove_file(&mut self, path: &str, now: Time) -> Result<(), Cause> {
        let node = self.find(path)?.ok_or(Cause::NotFound)?;
        if self.is_dir(node) {
            return Err(Cause::IsDirectory);
        }
        self.remove(path, node, now)
    }

    /// Removes an empty directory.
    pub(crate) fn remove_dir(&mut self, path: &str, now: Time) -> Result<(), Cause> {
        let node = self.find(path)?.ok_or(Cause::NotFound)?;
        if node == Self::ROOT {
            return Err(Cause::Busy);
        }
        if !self.dir(node)?.entries.is_empty() {
            return Err(Cause::NotEmpty);
        }
        self.remove(path, node, now)
    }

    /// Makes the creations, renames and removals in a directory durable.
    pub(crate) fn sync_dir(&mut self, path: &str) -> Result<(), Cause> {
        let id = self.find(path)?.ok_or(Cause::NotFound)?;
        self.dir(id)?;
        self.number(id, Class::Sync);
        self.sync_entries(id);
        Ok(())
    }

    pub(super) fn sync_all_entries(&mut self) {
        self.has_dropped_history = false;
        self.sync_entries_before(self.journal.next);
    }

    fn sync_entries_before(&mut self, position: u64) {
        self.commit(position);
        let durable = self.names.take_before(position);
        self.unpin(&durable);
    }

    pub(super) fn sync_entries(&mut self, dir: NodeId) {
        self.commit(self.journal.next);
        let durable = self.names.sync(dir);
        self.unpin(&durable);
    }

    /// Returns the node at a path, if there is one.
    ///
    /// # Errors
    /// Fails if a parent in the path is missing or is not a directory.
    pub(super) fn find(&self, path: &str) -> Result<Option<NodeId>, Cause> {
        for names in skipped_directories(path) {
            self.dir(self.walk(&names)?)?;
        }
        let found = match names(path)?.split_last() {
            None => Some(Self::ROOT),
            Some((name, parents)) => self.dir(self.walk(parents)?)?.entries.get(*name).copied(),
        };
        match found {
            Some(node) if is_of_directory(path) => self.dir(node).map(|_| found),
            _ => Ok(found),
        }
    }

    /// Returns whether the last name of a path exists, also if it is a file and a slash follows.
    pub(super) fn is_taken(&self, path: &str) -> Result<bool, Cause> {
        let name = path.trim_end_matches('/');
        Ok(self.find(if name.is_empty() { path } else { name })?.is_some())
    }

    /// Returns the directory that contains the last component of a path. For the root, that is the root itself.
    pub(super) fn parent(&self, path: &str) -> Result<NodeId, Cause> {
        let names = names(path)?;
        let parent = self.walk(names.split_last().map_or(&[], |(_, parents)| parents))?;
        self.dir(parent)?;
        Ok(parent)
    }

    fn walk(&self, names: &[&str]) -> Result<NodeId, Cause> {
        names.iter().try_fold(Self::ROOT, |id, name| self.dir(id)?.entries.get(*name).copied().ok_or(Cause::NotFound))
    }

    fn dir(&self, id: NodeId) -> Result<&Dir, Cause> {
        match &self.at(id).kind {
            Kind::Dir(dir) => Ok(dir),
            Kind::File(_) => Err(Cause::NotDirectory),
        }
    }

    /// Creates a node at a path that does not exist.
    pub(super) fn make(&mut self, path: &str, kind: Kind, now: Time) -> Result<NodeId, Cause> {
        if is_of_directory(path) && matches!(kind, Kind::File(_)) {
            return Err(Cause::IsDirectory);
        }
        let parent = self.parent(path)?;
        let (key, number) = (self.at(parent).key, self.at(parent).next_change());
        let node = self.add(kind, key.below(number), now);
        self.add_name(node, parent, path, now);
        if let Some(content) = self.file_mut(node) {
            content.inode.data_entries_end = content.inode.entries_end;
        }
        Ok(node)
    }

    /// Gives a node the name `path`, whose directory is `dir`.
    fn add_name(&mut self, node: NodeId, dir: NodeId, path: &str, now: Time) {
        self.enter(dir, NameChange::new(node, None, Some((dir, last(path)))), now);
    }

    fn remove(&mut self, path: &str, node: NodeId, now: Time) -> Result<(), Cause> {
        let parent = self.parent(path)?;
        let (from, barrier) = (Some((parent, last(path))), self.is_dir(node) || self.at(node).links > 1);
        self.enter(parent, NameChange { barrier, ..NameChange::new(node, from, None) }, now);
        Ok(())
    }

    /// Applies a change, which is pending. The directory `by` provides its number and its random draw.
    fn enter(&mut self, by: NodeId, change: NameChange, now: Time) {
        const FATE: u64 = 4;
        let number = self.number(by, Class::Write);
        let (fate, position) = (self.at(by).key.draw(number, FATE), self.add_entry(change.node));
        let mut change = NameChange { fate, position, event: self.event, at: self.now, ..change };
        match change.replaced {
            Some(other) if change.is_exchange => self.join_journal_entry(other, position),
            Some(_) => self.flush(change.node, position),
            None => {}
        }
        change.barrier |= self.config.has_ordered_names;
        for id in change.nodes() {
            self.change(id, |node| node.pins += 1);
        }
        self.redo(&change);
        for (dir, _) in change.from.iter().chain(&change.to) {
            if let Kind::Dir(dir) = &mut self.at_mut(*dir).kind {
                dir.modified = now;
            }
        }
        if change.from.is_none() {
            self.change(change.node, |node| node.links += 1);
        }
        for gone in change
            .replaced
            .filter(|_| !change.is_exchange)
            .into_iter()
            .chain(change.to.is_none().then_some(change.node))
        {
            self.change(gone, |node| node.links -= 1);
        }
        self.names.push(change);
        if self.names.len() > CHANGES_MAX {
            self.has_dropped_history = true;
            self.sync_entries_before(self.names.changes()[CHANGES_MAX / 2].position);
        }
    }

    pub(super) fn unpin(&mut self, changes: &[NameChange]) {
        for id in changes.iter().flat_map(NameChange::nodes) {
            self.change(id, |node| node.pins -= 1);
        }
    }

    pub(super) fn set(&mut self, (dir, name): &Place, node: Option<NodeId>) {
        let Kind::Dir(dir) = &mut self.at_mut(*dir).kind else { return };
        match node {
            Some(node) => drop(dir.entries.insert(name.clone(), node)),
            None => drop(dir.entries.remove(name)),
        }
    }

    fn redo(&mut self, change: &NameChange) {
        change.entries().for_each(|(place, _, after)| self.set(place, after));
    }

    fn undo(&mut self, change: &NameChange) {
        change.entries().for_each(|(place, before, _)| self.set(place, before));
    }

    /// Handles a power loss: restores the durable tree, and applies the pending changes that survive.
    pub(super) fn lose_names(&mut self, keeps: impl FnMut(&NameChange) -> bool) {
        let changes = self.names.take();
        for change in changes.iter().rev() {
            self.undo(change);
        }
        for (change, kept) in changes.iter().zip(survivors(&changes, keeps)) {
            if kept {
                self.redo(change);
            }
        }
        self.empty_volatile_directories();
        let mut names = BTreeMap::from([(Self::ROOT, 1)]);
        names.extend(self.awaited_links.values().copied());
        for (_, id) in self.entries() {
            *names.entry(id).or_default() += 1;
        }
        for i in 0..self.nodes.len() as u32 {
            let id = NodeId(i);
            match (&mut self.nodes[i as usize], names.get(&id)) {
                (Some(node), Some(links)) => (node.links, node.pins) = (*links, 0),
                (Some(_), None) => self.forget(id),
                (None, _) => {}
            }
        }
    }

    /// Returns every name except that of the root, with its path. A directory comes before its content.
    pub(super) fn entries(&self) -> Vec<(String, NodeId)> {
        let mut found: Vec<(String, NodeId)> = vec![];
        let mut next = vec![(String::new(), Self::ROOT)];
        while let Some((path, id)) = next.pop() {
            if let Kind::Dir(dir) = &self.at(id).kind {
                for (name, id) in &dir.entries {
                    found.push((format!("{path}/{name}"), *id));
                    next.push((format!("{path}/{name}"), *id));
                }
            }
        }
        found
    }
}

fn last(path: &str) -> Box<str> {
    names(path).ok().and_then(|names| names.last().copied()).unwrap_or_default().into()
}
