//! [`Tree`]: the files of an image, after all its layers.

use std::cell::Cell;
use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use tumult_kernel::disk::{HardLinks, Imported, ImportedKind, LINKS_MAX};

use crate::archive::damaged;
use crate::layer::{Attributes, Change, Content, Entry};

/// Linux's limit for the length of a path.
pub(crate) const PATH_MAX: usize = 4096;
/// Maximum size of the files in all layers, in bytes.
const SIZE_MAX: u64 = 32 << 30;
/// Maximum numbers of bytes that combining the layers stores and compares. Links, missing parents and repeated layers can
/// multiply those of an archive. An image with a million files needs less than half of each.
const STORED_MAX: usize = 512 << 20;
const COMPARED_MAX: usize = 4 << 30;
/// The bytes that each stored or compared path counts besides its length.
const OVERHEAD: usize = 32;
/// The prefix of an entry that removes a file of the lower layers, and the name of one that empties their directory.
const WHITEOUT: &str = ".wh.";
const OPAQUE: &str = ".wh..wh..opq";

#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Tree {
    /// Each absolute path except `/` with the index of its node, sorted.
    names: Vec<(String, u32)>,
    nodes: Vec<Node>,
}

/// A file or a directory.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Node {
    pub(crate) content: Content,
    attributes: Attributes,
    /// The layer that has created it.
    pub(crate) layer: u8,
    /// The number of its names.
    links: u32,
}

impl Tree {
    fn index(&self, path: &str) -> Option<u32> {
        Some(self.names[self.names.binary_search_by(|(name, _)| (**name).cmp(path)).ok()?].1)
    }

    /// Returns the node at a path without links.
    pub(crate) fn get(&self, path: &str) -> Option<&Node> {
        Some(&self.nodes[self.index(path)? as usize])
    }

    pub(crate) fn entry(&self, path: &str) -> Option<Imported> {
        let file = self.index(path)?;
        let Node { content, attributes, links, .. } = &self.nodes[file as usize];
        let kind = match content {
            Content::Directory => ImportedKind::Directory,
            Content::File { len, .. } => ImportedKind::File { len: *len },
            Content::Symlink(target) => ImportedKind::Link(target.clone()),
            Content::Pipe => ImportedKind::Pipe,
        };
        let hard_links = (*links > 1).then_some(HardLinks { file, count: *links });
        let Attributes { mode, owner, modified_ns } = *attributes;
        Some(Imported { kind, mode, owner: Some(owner), modified_ns: Some(modified_ns), hard_links })
    }

    /// Returns the names in a directory.
    pub(crate) fn names(&self, directory: &str) -> impl Iterator<Item = &str> {
        let prefix = format!("{}/", directory.trim_end_matches('/'));
        let below = self.names[self.names.partition_point(|(path, _)| *path < prefix)..].iter();
        below.map_while(move |(path, _)| path.strip_prefix(&prefix)).filter(|name| !name.contains('/'))
    }

    /// Replaces the links in a path, which need not exist.
    pub(crate) fn resolve(&self, path: &str) -> Option<String> {
        resolve(path, |path| self.get(path))
    }
}

/// Applies layers in their order.
#[derive(Default)]
pub(crate) struct Builder {
    /// For each path: its node, and the last layer with an entry at it or below it.
    names: BTreeMap<String, (u32, u8)>,
    nodes: Vec<Node>,
    size: u64,
    stored: usize,
    compared: Cell<usize>,
}

impl Builder {
    pub(crate) fn apply(&mut self, layer: u8, entries: Vec<Entry>) -> Result<(), String> {
        for Entry { path, change } in entries.into_iter().filter(|entry| entry.path != "/") {
            let path = self.place_of(&path)?;
            let (directory, name) = path.rsplit_once('/').expect("the path is absolute");
            match name.strip_prefix(WHITEOUT) {
                Some(_) if name == OPAQUE => self.remove_below(directory, Some(layer)),
                Some(name) => self.remove(&format!("{directory}/{name}"), Some(layer)),
                None => self.add_directories(directory, layer).and_then(|()| self.change(&path, change, layer))?,
            }
            if self.size > SIZE_MAX || self.stored > STORED_MAX || self.compared.get() > COMPARED_MAX {
                return Err(format!("the image exceeds {} GiB, or has too many paths; remove files", SIZE_MAX >> 30));
            }
        }
        Ok(())
    }

    pub(crate) fn finish(mut self) -> Tree {
        self.names.values().for_each(|(node, _)| self.nodes[*node as usize].links += 1);
        Tree { names: self.names.into_iter().map(|(path, (node, _))| (path, node)).collect(), nodes: self.nodes }
    }

    fn count_visit(&self, path: &str) {
        self.compared.update(|bytes| bytes + path.len() + OVERHEAD);
    }

    fn get(&self, path: &str) -> Option<&Node> {
        self.count_visit(path);
        Some(&self.nodes[self.names.get(path)?.0 as usize])
    }

    fn is_directory(&self, path: &str) -> bool {
        self.get(path).is_some_and(|node| node.content == Content::Directory)
    }

    /// Resolves the links that lead to the directory of an entry.
    fn place_of(&self, path: &str) -> Result<String, String> {
        let (directory, name) = path.rsplit_once('/').expect("the path is absolute");
        let directory = resolve(directory, |path| self.get(path));
        let directory = directory.ok_or_else(|| damaged(format!("the links to {path:?} never end")))?;
        Ok(format!("{}/{name}", directory.trim_end_matches('/')))
    }

    /// Creates the missing directories of a path, and marks all as used by the `layer`.
    fn add_directories(&mut self, path: &str, layer: u8) -> Result<(), String> {
        for end in path.match_indices('/').map(|(at, _)| at).chain([path.len()]).filter(|end| *end > 0) {
            let directory = &path[..end];
            match self.names.get_mut(directory) {
                Some((node, used_by)) if self.nodes[*node as usize].content == Content::Directory => *used_by = layer,
                Some(_) => return Err(damaged(format!("it has a file below the file {directory:?}"))),
                None => {
                    let attributes = Attributes { mode: 0o755, owner: (0, 0), modified_ns: 0 };
                    self.add(directory, Node { content: Content::Directory, attributes, layer, links: 0 });
                }
            }
        }
        Ok(())
    }

    fn change(&mut self, path: &str, change: Change, layer: u8) -> Result<(), String> {
        match change {
            Change::Create(content, attributes) => {
                if content != Content::Directory || !self.is_directory(path) {
                    self.remove(path, None);
                }
                self.add(path, Node { content, attributes, layer, links: 0 });
            }
            Change::HardLink(target) => {
                let place = self.place_of(&target)?;
                let node = self.names.get(&place).filter(|_| !self.is_directory(&place)).map(|(node, _)| *node);
                let node = node.ok_or_else(|| damaged(format!("{path:?} links to {target:?}, which is no file")))?;
                self.remove(path, None);
                self.add_name(path, node, layer);
            }
            Change::Device => self.remove(path, None),
        }
        Ok(())
    }

    fn add(&mut self, path: &str, node: Node) {
        self.stored += size_of::<Node>();
        match &node.content {
            Content::File { name, len } => (self.stored, self.size) = (self.stored + name.len(), self.size + len),
            Content::Symlink(target) => self.stored += target.len(),
            Content::Directory | Content::Pipe => {}
        }
        self.add_name(path, self.nodes.len() as u32, node.layer);
        self.nodes.push(node);
    }

    fn add_name(&mut self, path: &str, node: u32, layer: u8) {
        self.stored += path.len() + OVERHEAD;
        self.names.insert(path.to_owned(), (node, layer));
    }

    /// Removes a path with everything below it. A whiteout leaves the entries of its own layer, which is `spared`.
    fn remove(&mut self, path: &str, spared: Option<u8>) {
        self.remove_below(path, spared);
        if self.names.get(path).is_some_and(|(_, used_by)| Some(*used_by) != spared) {
            self.names.remove(path);
        }
    }

    fn remove_below(&mut self, directory: &str, spared: Option<u8>) {
        // `0` follows `/` in ASCII.
        let below = self
            .names
            .range(format!("{directory}/")..format!("{directory}0"))
            .inspect(|(path, _)| self.count_visit(path));
        let gone: Vec<String> =
            below.filter(|(_, (_, used_by))| Some(*used_by) != spared).map(|(path, _)| path.clone()).collect();
        for path in gone {
            self.names.remove(&path);
        }
    }
}

/// Makes a path absolute, and removes its dots. As on Linux, the root is its own parent.
pub(crate) fn clean(path: &str) -> String {
    resolve(path, |_| None).expect("no link is followed")
}

pub(crate) fn parent_of(path: &str) -> &str {
    path.rsplit_once('/').map_or("", |(directory, _)| directory)
}

/// Follows the links of a path within the image. Returns `None` if they are too many, or make it too long.
fn resolve<'a>(path: &'a str, node_at: impl Fn(&str) -> Option<&'a Node>) -> Option<String> {
    let (mut resolved, mut links) = (String::new(), 0);
    let mut rest: Vec<&str> = path.rsplit('/').collect();
    while let Some(name) = rest.pop() {
        let parent_len = resolved.len();
        match name {
            "" | "." => {}
            ".." => resolved.truncate(parent_of(&resolved).len()),
            name => resolved.extend(["/", name]),
        }
        if let Some(Node { content: Content::Symlink(target), .. }) = node_at(&resolved) {
            resolved.truncate(if target.starts_with('/') { 0 } else { parent_len });
            rest.extend(target.rsplit('/'));
            links += 1;
        }
        if links > LINKS_MAX || links > 0 && resolved.len() >= PATH_MAX {
            return None;
        }
    }
    Some(if resolved.is_empty() { "/".into() } else { resolved })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn layers_that_multiply_their_bytes_are_refused() {
        let attributes = Attributes { mode: 0, owner: (0, 0), modified_ns: 0 };
        let entry = |path: &str, content| Entry { path: path.into(), change: Change::Create(content, attributes) };
        let file = |len| entry("/a", Content::File { name: String::new(), len });
        let link = |path: &str| entry(path, Content::Symlink("x".repeat(4000)));
        let repeated =
            |count, entry: &dyn Fn() -> Entry| Builder::default().apply(0, (0..count).map(|_| entry()).collect());
        assert!(repeated(4, &|| file(8 << 30)).is_ok() && repeated(5, &|| file(8 << 30)).is_err());
        let nearly_full =
            || Builder { stored: STORED_MAX - 5000, compared: (COMPARED_MAX - 5000).into(), ..Builder::default() };
        assert!(nearly_full().apply(0, vec![link("/a")]).is_ok());
        assert!(nearly_full().apply(0, vec![link("/a"), link("/a")]).is_err());
        let whiteouts = (0..200).map(|_| entry("/.wh..wh..opq", Content::Pipe));
        assert!(nearly_full().apply(0, [file(0)].into_iter().chain(whiteouts).collect()).is_err());
    }
}
