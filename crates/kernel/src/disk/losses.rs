//! The difference that a power loss makes to the files of a disk, as text for reports.

use std::fmt::Write as _;

use super::content::Content;
use super::memory::Memory;
use super::nodes::Kind;
use tumult_base::{OrderBy, VecMap};

/// Number of files that a report names.
const NAMED_FILES_MAX: usize = 3;

/// The files of a disk, by path.
#[derive(Debug)]
pub(crate) struct Files(VecMap<String, File>);

#[derive(Debug)]
struct File {
    /// The number of its inode, which a rename keeps.
    ino: u64,
    content: Content,
}

impl Memory {
    pub(crate) fn files(&self) -> Files {
        let mut files = VecMap::new();
        for (path, id) in self.entries() {
            let Kind::File(content) = &self.at(id).kind else { continue };
            files.insert(path, File { ino: self.at(id).ino, content: Content::clone(content) });
        }
        Files(files)
    }
}

impl Files {
    /// Describes the files that differ in `after`, the state after a power loss. Empty if nothing was lost.
    pub(crate) fn losses(&self, after: &Self) -> String {
        // Many temporary files may be gone. A file with other contents is more likely to be the reason of a failure.
        let (mut all, mut others) = (vec![], vec![]);
        let is_back = |(path, file): &&(String, File)| self.0.get(path).is_none_or(|other| other.ino != file.ino);
        let mut back: Vec<_> = after.0.entries().iter().filter(is_back).collect();
        // A server changes many files, and the last changes are the most likely to have been acknowledged too early.
        let mut files: Vec<_> = self.0.entries().iter().collect();
        if files.iter().filter(|(_, file)| file.content.is_dirty()).count() > NAMED_FILES_MAX {
            files.order_by(|(_, file)| std::cmp::Reverse(file.content.modified()));
        }
        for (path, before) in files {
            let former_name = back.iter().position(|(_, file)| file.ino == before.ino);
            match (after.0.get(path), former_name) {
                (Some(file), _) if file.ino == before.ino => all.extend(before.loss(file, path)),
                (_, Some(n)) => {
                    let (former, file) = back.remove(n);
                    all.push(format!("the rename of {former} to {path} is lost"));
                    all.extend(before.loss(file, former));
                }
                (Some(_), None) => all.push(format!("the replacement of {path} is lost")),
                (None, None) => others.push(format!("{path} is gone")),
            }
        }
        back.retain(|(path, _)| !self.0.contains_key(path));
        all.extend(others.into_iter().chain(back.iter().map(|(path, _)| format!("{path} is back"))));
        let more = all.len().saturating_sub(NAMED_FILES_MAX);
        all.truncate(NAMED_FILES_MAX);
        let mut text = all.join(", ");
        if more > 0 {
            // Writing to a `String` cannot fail.
            let _ = write!(text, " and {more} more");
        }
        text
    }
}

impl File {
    /// Describes the writes that are missing in `after`, if any.
    fn loss(&self, after: &Self, path: &str) -> Option<String> {
        let (before, after) = (&self.content, &after.content);
        if after.len() > before.len() {
            return Some(format!("{path} has {} bytes instead of {}", after.len(), before.len()));
        }
        if after.len() < before.len() {
            return Some(format!("{path} has {} of {} bytes", after.len(), before.len()));
        }
        let lost = before.lost_bytes(after);
        (lost > 0).then(|| format!("{path} lost {lost} written bytes"))
    }
}

#[cfg(test)]
mod tests {
    use super::super::tests::CREATE;
    use super::super::{Disk, DiskConfig};
    use tumult_base::{Key, Probability, Seed, Time};

    const NOW: Time = Time::ZERO;

    #[test]
    fn latest_loss_is_named_first_also_far_into_its_file() {
        let config = DiskConfig { survival: Probability::NEVER, ..DiskConfig::default() };
        let mut disk = Disk::new(&Key::root(Seed(1)), config);
        for (path, at) in ["/a", "/b", "/c", "/wal"].into_iter().zip(1..) {
            let fd = disk.open(path, CREATE, NOW).unwrap();
            disk.write_at(fd, 9 << 20, b"old", NOW).unwrap();
            disk.sync_all(fd).unwrap();
            disk.write_at(fd, 9 << 20, b"new", Time::from_nanos(at)).unwrap();
        }
        disk.sync_dir("/").unwrap();
        let before = disk.files().unwrap();
        disk.power_loss();
        let text = before.losses(&disk.files().unwrap());
        assert_eq!(text, "/wal lost 3 written bytes, /c lost 3 written bytes, /b lost 3 written bytes and 1 more");
    }

    #[test]
    fn lost_names_lengths_and_bytes_are_described() {
        let config = DiskConfig { survival: Probability::NEVER, ..DiskConfig::default() };
        let mut disk = Disk::new(&Key::root(Seed(1)), config);
        for path in ["/grown", "/old", "/written"] {
            let fd = disk.open(path, CREATE, NOW).unwrap();
            disk.write_at(fd, 0, b"data", NOW).unwrap();
            disk.sync_all(fd).unwrap();
        }
        disk.sync_dir("/").unwrap();
        let same = disk.files().unwrap();
        assert_eq!(same.losses(&disk.files().unwrap()), "");
        for (path, offset, bytes) in [("/grown", 4, "more"), ("/new", 0, "data"), ("/written", 1, "AT")] {
            let fd = disk.open(path, CREATE, NOW).unwrap();
            disk.write_at(fd, offset, bytes.as_bytes(), NOW).unwrap();
        }
        disk.remove_file("/old", NOW).unwrap();
        let before = disk.files().unwrap();
        disk.power_loss();
        let text = before.losses(&disk.files().unwrap());
        assert_eq!(text, "/grown has 4 of 8 bytes, /written lost 2 written bytes, /new is gone and 1 more");

        disk.rename("/grown", "/moved", NOW).unwrap();
        disk.open("/temporary", CREATE, NOW).unwrap();
        disk.rename("/temporary", "/written", NOW).unwrap();
        let before = disk.files().unwrap();
        disk.power_loss();
        let text = before.losses(&disk.files().unwrap());
        assert_eq!(text, "the rename of /grown to /moved is lost, the replacement of /written is lost");
    }
}
