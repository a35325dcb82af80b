//! A hash of the files of a disk, by which a search of crash points recognizes a state that it has tried.

use std::hash::{Hash as _, Hasher as _};

use super::Disk;
use super::nodes::Kind;
use super::pages::PAGE;
use tumult_base::collections::StableHasher;

impl Disk {
    /// Returns a hash of the names, bytes, owners and permissions of all files, but not of their times.
    pub fn fingerprint(&mut self) -> u64 {
        let (memory, mut hasher) = (self.device().below(), StableHasher::default());
        for (path, id) in memory.entries() {
            let node = memory.at(id);
            // A real file that is not imported yet differs from one that is removed or has only zeros.
            (path, node.links, node.mode, node.owner, &node.target, &node.origin, &node.extended).hash(&mut hasher);
            let Kind::File(content) = &node.kind else { continue };
            content.len().hash(&mut hasher);
            for page in content.data_pages(0..content.len().div_ceil(PAGE)) {
                let mut bytes = [0; PAGE as usize];
                content.read_at(page * PAGE, &mut bytes);
                (page, bytes).hash(&mut hasher);
            }
        }
        hasher.finish()
    }
}

#[cfg(test)]
mod tests {
    use super::super::tests::CREATE;
    use super::super::{Disk, DiskConfig};
    use tumult_base::{Key, Seed, Time};

    #[test]
    fn fingerprint_depends_on_names_and_bytes_but_not_on_times() {
        let of = |path: &str, offset: u64, bytes: &[u8], at: u64| {
            let (mut disk, now) = (Disk::new(&Key::root(Seed(1)), DiskConfig::default()), Time::from_nanos(at));
            let fd = disk.open(path, CREATE, now).unwrap();
            disk.write_at(fd, offset, bytes, now).unwrap();
            disk.fingerprint()
        };
        let first = of("/a", 9000, b"x", 0);
        assert_eq!(first, of("/a", 9000, b"x", 7));
        for other in [of("/b", 9000, b"x", 0), of("/a", 9000, b"y", 0), of("/a", 9000, b"x\0", 0)] {
            assert_ne!(first, other);
        }
    }
}
