//! Files that get their first name only after they were written (`O_TMPFILE`).

use tumult_base::Time;

use super::content::Content;
use super::error::{Cause, DiskError};
use super::nodes::Kind;
use super::{At, Class, Disk, Fd, Last, OpenOptions};

/// The name by which errors and reports know such a file.
const NAME: &str = "/(unnamed)";

impl Disk {
    /// Creates a file without a name, for reading and writing.
    pub fn open_unnamed(&mut self, directory: &str, now: Time) -> Result<Fd, DiskError> {
        self.at(directory, Last::Followed, "create a file in", |d, directory| {
            let path = format!("{}{NAME}", directory.trim_end_matches('/'));
            let parent = d.below().parent(&path)?;
            d.refuse(At::Entry(&path), Class::Write)?;
            let memory = d.below_mut();
            let number = memory.number(parent, Class::Write);
            let node = memory.add(Kind::File(Content::new(now)), memory.at(parent).key.below(number), now);
            Ok(memory.hold(node, OpenOptions { read: true, write: true, ..OpenOptions::default() }, path.into()))
        })
    }

    /// Gives an open file a name, which must not exist.
    pub fn link_open(&mut self, fd: Fd, name: &str, now: Time) -> Result<(), DiskError> {
        self.at(name, Last::Entry, "link", |d, name| -> Result<(), Cause> {
            d.refuse(At::Entry(name), Class::Write)?;
            let node = d.below().node_of(fd)?;
            d.below_mut().link(node, name, now)
        })
    }

    /// Returns a current path of an open file, or a description if it has never had one.
    pub fn label_of(&mut self, fd: Fd) -> Option<String> {
        self.name_of(fd).or_else(|| self.device().path(fd).filter(|it| it.ends_with(NAME)).map(str::to_owned))
    }
}
