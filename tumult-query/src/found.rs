//! Finds the journals below a folder, and detects which of them were rewritten.
//!
//! Each known journal costs exactly two metadata requests by name. With 100,000 journals, listing their folders as well
//! would take as long as everything else together.

use std::collections::BTreeMap;
use std::fs::{self, Metadata};
use std::hash::Hasher as _;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use tumult_base::collections::StableHasher;

use crate::error::Error;
use crate::shares::on_all_cores;

/// The file names of a journal and of its run record.
pub(crate) const JOURNAL: &str = "journal.json";
const RUN: &str = "run.json";
/// Maximum depth of the search. It bounds the search if folders form a loop.
const DEPTH_MAX: usize = 32;

/// Returns the journals below the folder `below`: their relative paths (with `/` as the separator) and the stamps of
/// their files. The second value is a message if some folders were too deep to be searched.
///
/// A folder with a journal belongs to one run, so its subfolders are not searched. Hidden folders and the folder
/// `except` are skipped.
///
/// # Errors
/// Fails if `below` itself cannot be read. Unreadable subfolders are skipped.
pub(crate) fn journals(below: &Path, except: &Path) -> Result<(BTreeMap<String, i64>, Option<String>), Error> {
    let mut found = BTreeMap::new();
    match fs::read_dir(below) {
        Ok(_) => {}
        // There were no runs yet.
        Err(e) if e.kind() == ErrorKind::NotFound => return Ok((found, None)),
        Err(e) => return Err(Error::at("read the directory", below, e)),
    }
    let mut level = vec![(below.to_owned(), String::new())];
    for _ in 0..DEPTH_MAX {
        let parts = on_all_cores(&level, |folders| {
            let mut part = Part::default();
            for (folder, path) in folders {
                part.search_folder(folder, path, except);
            }
            part
        });
        level = vec![];
        for part in parts {
            found.extend(part.journals);
            level.extend(part.folders);
        }
    }
    let deeper = level.first().map(|(folder, _)| {
        format!(
            "{}: it is more than {DEPTH_MAX} directories deep; name a directory above it with `--journals`",
            folder.display()
        )
    });
    Ok((found, deeper))
}

/// The contents of some folders.
#[derive(Default)]
struct Part {
    /// Paths and stamps of journals.
    journals: Vec<(String, i64)>,
    /// Subfolders with their relative paths.
    folders: Vec<(PathBuf, String)>,
}

impl Part {
    fn search_folder(&mut self, folder: &Path, path: &str, except: &Path) {
        let mut file = folder.join(JOURNAL);
        if let Some(journal) = about(&file) {
            file.set_file_name(RUN);
            self.journals.push((format!("{path}{JOURNAL}"), stamp(&[Some(journal), about(&file)])));
            return;
        }
        for entry in fs::read_dir(folder).into_iter().flatten().flatten() {
            let Ok(name) = entry.file_name().into_string() else { continue };
            if !name.starts_with('.') && entry.file_type().is_ok_and(|t| t.is_dir()) {
                let inner = folder.join(&name);
                // Compare the names first: comparing whole paths component by component is slow.
                if except.file_name() != inner.file_name() || inner != except {
                    self.folders.push((inner, format!("{path}{name}/")));
                }
            }
        }
    }
}

/// Returns the metadata of `path` if it is a file.
fn about(path: &Path) -> Option<Metadata> {
    fs::metadata(path).ok().filter(Metadata::is_file)
}

/// Returns the folder of the journal at `path`, as returned by [`journals`].
pub(crate) fn folder_of(below: &Path, path: &str) -> PathBuf {
    let folder = path.rsplit_once('/').map_or("", |(folder, _)| folder);
    below.join(folder)
}

/// Returns a hash that changes when either file is rewritten. It covers the modification time, the size and the inode
/// number, which changes because both files are replaced by renaming.
fn stamp(files: &[Option<Metadata>; 2]) -> i64 {
    let mut hasher = StableHasher::default();
    for file in files {
        let Some(about) = file else {
            hasher.write_u64(0);
            continue;
        };
        let written = about.modified().ok().and_then(|at| at.duration_since(SystemTime::UNIX_EPOCH).ok());
        hasher.write_u64(written.map_or(0, |since| since.as_nanos() as u64));
        hasher.write_u64(about.len());
        hasher.write_u64(number(about));
    }
    hasher.finish() as i64
}

#[cfg(unix)]
fn number(about: &Metadata) -> u64 {
    std::os::unix::fs::MetadataExt::ino(about)
}

#[cfg(not(unix))]
fn number(_: &Metadata) -> u64 {
    0
}

#[cfg(test)]
mod tests {
    use super::*;

    fn found(out: &Path) -> BTreeMap<String, i64> {
        journals(out, &out.join("journals.parquet")).unwrap().0
    }

    /// Returns the paths that differ between two searches.
    fn changed(before: &BTreeMap<String, i64>, after: &BTreeMap<String, i64>) -> Vec<String> {
        let all = before.keys().chain(after.keys()).collect::<std::collections::BTreeSet<_>>();
        all.into_iter().filter(|path| before.get(*path) != after.get(*path)).cloned().collect()
    }

    #[test]
    fn folders_that_are_too_deep_are_reported() {
        let out = std::env::temp_dir().join(format!("tumult-deep-{}", std::process::id()));
        let last = (0..DEPTH_MAX).fold(out.clone(), |folder, _| folder.join("a"));
        fs::create_dir_all(last.join("run")).unwrap();
        fs::write(last.join("run").join(JOURNAL), "{}").unwrap();
        let (found, deeper) = journals(&out, &out.join("x")).unwrap();
        assert!(found.is_empty() && deeper.unwrap().contains("more than 32 directories deep"));
        assert_eq!(journals(&out.join("a/a"), &out).unwrap().0.len(), 1);
        fs::remove_dir_all(out).unwrap();
    }

    #[test]
    fn only_new_changed_and_deleted_journals_are_detected() {
        let out = std::env::temp_dir().join(format!("tumult-found-{}", std::process::id()));
        let _ = fs::remove_dir_all(&out);
        let write = |run: &str, file: &str, text: &str| {
            fs::create_dir_all(out.join(run)).unwrap();
            fs::write(out.join(run).join(file), text).unwrap();
        };
        assert!(journals(&out.join("nowhere"), &out).unwrap().0.is_empty());
        for run in ["kv/a/runs/1", "kv/a/runs/2", "kv/b/runs/1", "kv/.hidden", "journals.parquet/x"] {
            write(run, JOURNAL, "{}");
            write(run, RUN, "{}");
        }
        write("kv/a", "summary.json", "{}");
        // A folder below a run is not searched.
        write("kv/a/runs/1/more", JOURNAL, "{}");
        let first = found(&out);
        let of = |run: &str| format!("kv/{run}/journal.json");
        assert_eq!(first.keys().cloned().collect::<Vec<_>>(), [of("a/runs/1"), of("a/runs/2"), of("b/runs/1")]);
        assert_eq!(changed(&first, &found(&out)), [] as [String; 0]);

        // Changes: a file rewritten in place, a file replaced by one of the same length, a changed run record, a new
        // journal, and deleted journals.
        write("kv/a/runs/1", JOURNAL, "{ }");
        let second = found(&out);
        assert_eq!(changed(&first, &second), [of("a/runs/1")]);
        write("kv/a/runs/2", "new", "[]");
        fs::rename(out.join("kv/a/runs/2/new"), out.join("kv/a/runs/2/journal.json")).unwrap();
        let third = found(&out);
        assert_eq!(changed(&second, &third), [of("a/runs/2")]);
        write("kv/b/runs/1", RUN, "{ }");
        write("kv/b/runs/2", JOURNAL, "{}");
        let fourth = found(&out);
        assert_eq!(changed(&third, &fourth), [of("b/runs/1"), of("b/runs/2")]);
        fs::remove_file(out.join("kv/a/runs/2").join(JOURNAL)).unwrap();
        fs::remove_dir_all(out.join("kv/b")).unwrap();
        assert_eq!(changed(&fourth, &found(&out)), [of("a/runs/2"), of("b/runs/1"), of("b/runs/2")]);
        fs::remove_dir_all(out).unwrap();
    }
}
