//! Directories that stand for file systems in memory, and so lose their content at a power loss.

use super::Disk;
use super::memory::Memory;
use super::nodes::{Kind, NodeId};

impl Disk {
    /// Lets each power loss remove the files that programs create in these directories from now on. The present ones stay, as
    /// if each boot created them. Only the first call has an effect.
    pub fn keep_in_memory(&mut self, directories: &'static [&'static str]) {
        let memory = self.device().below_mut();
        memory.volatile.get_or_insert((directories, memory.inos));
    }
}

impl Memory {
    /// Removes the names of these files. The caller must count the links again.
    pub(super) fn empty_volatile_directories(&mut self) {
        let Some((paths, last_ino)) = self.volatile else { return };
        let mut open: Vec<NodeId> = paths.iter().filter_map(|path| self.find(path).ok()?).collect();
        while let Some(id) = open.pop() {
            // A real folder below such a directory holds the files under test.
            let (Kind::Dir(dir), None) = (&self.at(id).kind, &self.at(id).origin) else { continue };
            for (name, child) in dir.entries.clone() {
                if self.at(child).ino <= last_ino || self.at(child).is_mount_point {
                    open.push(child);
                } else {
                    self.set(&(id, name), None);
                }
            }
        }
    }
}
