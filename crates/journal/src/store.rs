//! Reads and writes journals on the real file system. Only `search/` may call this module, since a simulation has its
//! own file system.
//!
//! A file is written under a temporary name in the same directory and then renamed, which replaces the old file
//! atomically. So a reader or a parallel run never sees a partial file. Nothing is synced to disk: after a power loss a
//! journal may be empty. It is then reported as damaged, and its seed creates it again.

use std::fs;
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};

use super::json::parse;
use super::{Journal, RunRecord};
use tumult_base::{Error, Kind};

/// Name of the journal's file in the directory of its run.
pub(super) const JOURNAL: &str = "journal.json";
/// Name of the file with the same journal as TOON.
#[cfg(feature = "toon")]
pub(super) const TOON: &str = "journal.toon";
/// Name of the run record's file.
pub(super) const RUN: &str = "run.json";

/// Writes a journal into `dir`, which is created if necessary.
///
/// # Errors
/// Returns an error with the path if the file system reports one, or if the journal cannot be serialized.
pub(super) fn save_journal(dir: &Path, journal: &Journal) -> Result<(), Error> {
    #[cfg(feature = "toon")]
    replace(&dir.join(TOON), journal.to_toon()?.as_bytes())?;
    replace(&dir.join(JOURNAL), journal.to_json()?.as_bytes())
}

/// Writes a run record into `dir`, which is created if necessary.
///
/// # Errors
/// Returns an error with the path if the file system reports one.
pub(super) fn save_run(dir: &Path, run: &RunRecord) -> Result<(), Error> {
    replace(&dir.join(RUN), run.to_json()?.as_bytes())
}

/// Reads the journal in the directory `dir`.
///
/// # Errors
/// Returns an error with path and field if the journal is missing or damaged.
pub fn journal(dir: &Path) -> Result<Journal, Error> {
    let path = dir.join(JOURNAL);
    parse(&read(&path)?, &format!("journal `{}`", path.display()))
}

/// Reads the run record in the directory `dir`.
///
/// # Errors
/// Returns an error with path and field if the record is missing or damaged.
pub fn run(dir: &Path) -> Result<RunRecord, Error> {
    let path = dir.join(RUN);
    parse(&read(&path)?, &format!("run record `{}`", path.display()))
}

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
    let name = path.file_name().map(|n| n.to_string_lossy().into_owned()).unwrap_or_default();
    path.with_file_name(format!(".{name}.{}-{n}.tmp", std::process::id()))
}

fn read(path: &Path) -> Result<String, Error> {
    fs::read_to_string(path).map_err(|e| Error::new(Kind::Io, format!("read `{}`: {e}", path.display())))
}

#[cfg(test)]
#[expect(clippy::disallowed_methods, reason = "the test uses several threads and a temporary folder")]
mod tests {
    use super::*;
    use crate::example::{full, run as run_record};

    /// Returns a directory for one test, which removes it if it passes.
    fn scratch(name: &str) -> PathBuf {
        let dir = std::env::temp_dir().join(format!("tumult-store-{name}-{}", std::process::id()));
        let _ = fs::remove_dir_all(&dir);
        dir
    }

    #[test]
    fn saved_journal_is_read_back_without_leftover_files() {
        let dir = scratch("save");
        let run_dir = dir.join("fm_001").join("5eed1f3a");
        for _ in 0..2 {
            save_journal(&run_dir, &full()).unwrap();
            save_run(&run_dir, &run_record()).unwrap();
            assert_eq!(journal(&run_dir).unwrap(), full());
            assert_eq!(run(&run_dir).unwrap(), run_record());
        }
        let mut names: Vec<_> = fs::read_dir(&run_dir).unwrap().map(|e| e.unwrap().file_name()).collect();
        names.sort();
        #[cfg(feature = "toon")]
        {
            let text = fs::read_to_string(run_dir.join(TOON)).unwrap();
            assert_eq!(Journal::from_toon(&text).unwrap(), full());
            names.retain(|name| name != TOON);
        }
        assert_eq!(names, [JOURNAL, RUN]);
        fs::remove_dir_all(dir).unwrap();
    }

    #[test]
    fn error_of_an_unreadable_journal_names_its_path() {
        let dir = scratch("damaged");
        let missing = journal(&dir).unwrap_err();
        assert!(missing.is_io() && missing.to_string().contains("journal.json"), "{missing}");
        replace(&dir.join(JOURNAL), b"{ \"schema_version\": 1, \"experiment_ti").unwrap();
        let damaged = journal(&dir).unwrap_err();
        assert!(damaged.is_journal() && damaged.to_string().contains("journal.json"), "{damaged}");
        fs::remove_dir_all(dir).unwrap();
    }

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
        let dir = scratch("concurrent");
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
