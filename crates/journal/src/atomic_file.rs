//! Replaces files of the real file system atomically: journals, and the other files that a test leaves.
//!
//! A file is written under a temporary name in the same directory and then renamed. So a reader or a parallel run never
//! sees a partial file. Nothing is synced to disk: after a power loss a file may be empty.

use std::fs;
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};

use tumult_base::{Error, Kind};

/// Writes `bytes` to `path` atomically, replacing an existing file. The directory is created if necessary.
///
/// # Errors
/// Returns an error with the path if the file system reports one. An existing file is then unchanged.
pub fn replace(path: &Path, bytes: &[u8]) -> Result<(), Error> {
    let fail = |e: io::Error| Error::new(Kind::Io, format!("write `{}`: {e}", path.display()));
    if let Some(dir) = path.parent() {
        fs::create_dir_all(dir).map_err(fail)?;
    }
    let temporary = temporary_beside(path);
    let written = fs::File::create_new(&temporary)
        .and_then(|mut file| file.write_all(bytes))
        .and_then(|()| fs::rename(&temporary, path));
    if written.is_err() {
        // Report the first error. A leftover temporary file does no harm, since its name is not reused.
        let _ = fs::remove_file(&temporary);
    }
    written.map_err(fail)
}

/// Returns a hidden file name that no other thread or process uses, with the process ID and a counter.
#[expect(clippy::disallowed_methods, reason = "the temporary name must differ between processes")]
pub(super) fn temporary_beside(path: &Path) -> PathBuf {
    static COUNT: AtomicU64 = AtomicU64::new(0);
    let n = COUNT.fetch_add(1, Ordering::Relaxed);
    let name = path.file_name().map_or_default(|n| n.to_string_lossy().into_owned());
    path.with_file_name(format!(".{name}.{}-{n}.tmp", std::process::id()))
}

#[cfg(test)]
#[expect(clippy::disallowed_methods, reason = "the test uses several threads")]
mod tests {
    use super::*;
    use crate::example::scratch;
    use crate::store::JOURNAL;

    #[test]
    fn failed_write_keeps_the_existing_file() {
        let dir = scratch("fails");
        // A directory cannot be replaced by a file.
        fs::create_dir_all(dir.join(JOURNAL).join("kept")).unwrap();
        let error = replace(&dir.join(JOURNAL), b"x").unwrap_err();
        assert!(error.is_io() && error.to_string().contains("journal.json"), "{error}");
        assert!(dir.join(JOURNAL).join("kept").exists());
        assert_eq!(fs::read_dir(&dir).unwrap().count(), 1, "the temporary file is gone");
        fs::remove_dir_all(dir).unwrap();
    }

    #[test]
    fn parallel_writers_never_mix_their_contents() {
        let dir = scratch("writers");
        let path = dir.join("x");
        let contents: Vec<Vec<u8>> = (b'a'..=b'd').map(|letter| vec![letter; 100_000]).collect();
        std::thread::scope(|scope| {
            for content in &contents {
                scope.spawn(|| (0..20).for_each(|_| replace(&path, content).unwrap()));
            }
        });
        assert!(contents.contains(&fs::read(&path).unwrap()));
        assert_eq!(fs::read_dir(&dir).unwrap().count(), 1);
        fs::remove_dir_all(dir).unwrap();
    }
}
