//! Shows the files of a disk to a search, without any effect on the run.

use super::Disk;
use super::content::Content;
use super::memory::Memory;
use super::nodes::{Kind, NodeId};

/// A regular file as the next program would read it, including its unsynced changes.
#[derive(Debug)]
pub struct PeekedFile<'a> {
    /// Its path from the root, without the directories that only lead to a real folder, which differ between machines.
    pub path: String,
    content: &'a Content,
}

impl PeekedFile<'_> {
    /// Returns its length in bytes.
    pub const fn size(&self) -> u64 {
        self.content.len()
    }

    /// Returns its first `len` bytes, or all if it has fewer.
    pub fn head(&self, len: u64) -> Vec<u8> {
        let mut bytes = vec![0; len.min(self.size()) as usize];
        self.content.read_at(0, &mut bytes);
        bytes
    }
}

impl Disk {
    /// Returns the files that have content, except for the real ones whose bytes are not imported.
    pub fn peek(&self) -> Vec<PeekedFile<'_>> {
        let Some(memory) = self.device.as_ref().map(|device| device.below()) else { return vec![] };
        let (mut files, mut open): (_, Vec<(NodeId, String)>) = (vec![], vec![(Memory::ROOT, String::new())]);
        while let Some((id, prefix)) = open.pop() {
            let Kind::Dir(dir) = &memory.at(id).kind else { continue };
            for (name, &child) in &dir.entries {
                let node = memory.at(child);
                match &node.kind {
                    Kind::Dir(_) if node.is_mount_point => open.push((child, prefix.clone())),
                    Kind::Dir(_) => open.push((child, format!("{prefix}{name}/"))),
                    Kind::File(content) if node.origin.is_none() && content.len() > 0 => {
                        files.push(PeekedFile { path: format!("{prefix}{name}"), content });
                    }
                    Kind::File(_) => {}
                }
            }
        }
        files
    }
}
