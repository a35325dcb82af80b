//! Marks a folder of artifacts until a command has its results. After a compile error or Ctrl-C, the folder still has those
//! of an earlier command, which must not pass for new ones.

use std::fs;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use crate::error::Error;

/// The name of the mark. Uploads of artifacts omit hidden files.
const MARK: &str = "unfinished";

/// The mark, which stays unless it is [removed](Self::finish).
#[derive(Debug)]
pub(crate) struct Unfinished(PathBuf);

impl Unfinished {
    pub(crate) fn begin(out: &Path) -> Self {
        // The command reports a folder that cannot be written when it needs it.
        let _ = fs::create_dir_all(out).and_then(|()| fs::write(out.join(MARK), ""));
        Self(out.join(MARK))
    }

    pub(crate) fn finish(self) -> Result<(), Error> {
        remove(&self.0)
    }

    /// Returns the message for a folder with the mark.
    pub(crate) fn message(out: &Path) -> Option<String> {
        let folder = out.display();
        out.join(MARK)
            .is_file()
            .then(|| format!("the last command for {folder} did not finish, so results are missing or stale: rerun it"))
    }
}

/// Removes a file of an earlier command, if there is one.
pub(crate) fn remove(file: &Path) -> Result<(), Error> {
    match fs::remove_file(file) {
        Err(e) if !matches!(e.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory) => {
            Err(Error::new(format!("remove {}: {e}", file.display())))
        }
        _ => Ok(()),
    }
}
