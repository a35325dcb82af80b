//! The hashes of the real executables and libraries of a run, with which a replay names those that have changed.
//!
//! A file takes four bytes of a token, so a change goes unnamed once in 65,536 times. The trace hash still shows it.

use std::fs::File;
use std::io::{self, BufRead as _, BufReader};
use std::sync::{Mutex, PoisonError};
use std::time::SystemTime;

use tumult_base::{OrderBy, stable_hash};
use tumult_runtime::runtime::executables::PROCESSOR;

/// Maximum number of files in a token: 256 characters.
const FILES_MAX: usize = 48;

/// For each file, two bytes of the hash of its name, and two of the hash of its contents.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct FileHashes(Vec<[u8; 4]>);

impl FileHashes {
    /// Hashes the files with these paths. If there are too many, the last libraries are left out.
    pub(crate) fn of(paths: &[String]) -> Self {
        let mut paths: Vec<_> = paths.iter().enumerate().collect();
        paths.order_by(|(position, path)| (name_of(path).ends_with(LIBRARY), *position));
        Self(paths.into_iter().filter_map(|(_, path)| entry(path)).take(FILES_MAX).collect())
    }

    pub(super) fn from_bytes(bytes: &[u8]) -> Option<Self> {
        let (entries, rest) = bytes.as_chunks();
        rest.is_empty().then(|| Self(entries.to_vec()))
    }

    /// Returns the section of a token, unless there is no file.
    pub(super) fn to_bytes(&self) -> Option<Vec<u8>> {
        (!self.0.is_empty()).then(|| self.0.concat())
    }

    /// Describes each of the `paths` of a replay that differs from these hashes. The processor counts only if the replay
    /// `has_diverged`, because it seldom matters.
    pub(crate) fn changes(&self, paths: &[String], has_diverged: bool) -> Vec<String> {
        let change = |path: &String| {
            let now = entry(path).filter(|now| !self.0.contains(now))?;
            let is_known = self.0.iter().any(|then| then[..2] == now[..2]);
            if path == PROCESSOR {
                let text = "the token was made on another processor; `fixed_cpuid` hides that from an executable";
                (is_known && has_diverged).then(|| text.to_owned())
            } else if is_known {
                Some(format!("`{path}` has changed since the token was made"))
            } else {
                (self.0.len() < FILES_MAX).then(|| format!("the token's run did not load `{path}`"))
            }
        };
        if self.0.is_empty() { vec![] } else { paths.iter().filter_map(change).collect() }
    }
}

/// The end of the name of a library, before its version.
const LIBRARY: &str = ".so";

/// Returns the name of a file without the parts that differ between installations: the folder, and a library's version.
fn name_of(path: &str) -> &str {
    let name = path.rsplit('/').next().unwrap_or(path);
    name.find(".so.").map_or(name, |at| &name[..at + LIBRARY.len()])
}

/// Returns the bytes of a file in a token, or `None` if it cannot be read.
fn entry(path: &str) -> Option<[u8; 4]> {
    let [a, b, ..] = stable_hash(name_of(path).as_bytes()).to_le_bytes();
    let [c, d, ..] = if path == PROCESSOR { hash_of_processor() } else { hash_of_file(path) }.ok()?.to_le_bytes();
    Some([a, b, c, d])
}

/// Returns the hash of a file, which is read only once unless it changes.
fn hash_of_file(path: &str) -> io::Result<u32> {
    type Version = (String, u64, SystemTime);
    static KNOWN: Mutex<Vec<(Version, u32)>> = Mutex::new(vec![]);
    let file = File::open(path)?;
    let metadata = file.metadata()?;
    let version = (path.to_owned(), metadata.len(), metadata.modified()?);
    let mut known = KNOWN.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some((_, hash)) = known.iter().find(|(other, _)| *other == version) {
        return Ok(*hash);
    }
    let hash = checksum(file)?;
    known.retain(|((other, ..), _)| other != path);
    known.push((version, hash));
    Ok(hash)
}

/// Returns the hash of the contents of a file.
pub(in crate::search) fn checksum(file: File) -> io::Result<u32> {
    let (mut file, mut hasher) = (BufReader::with_capacity(1 << 16, file), crc32fast::Hasher::new());
    while let block @ [_, ..] = file.fill_buf()? {
        let len = block.len();
        hasher.update(block);
        file.consume(len);
    }
    Ok(hasher.finalize())
}

/// Returns the hash of the model and the features of the first processor.
fn hash_of_processor() -> io::Result<u32> {
    let text = std::fs::read_to_string(PROCESSOR)?;
    let line = |key: &str| text.lines().find(|line| line.starts_with(key)).unwrap_or_default();
    Ok(crc32fast::hash(["model name", "flags"].map(line).concat().as_bytes()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn changed_and_new_files_are_named_wherever_they_are_installed() {
        let folder = std::env::temp_dir().join(format!("tumult-file-hashes-{}", std::process::id()));
        std::fs::create_dir_all(folder.join("moved")).unwrap();
        let file = |name: &str, contents: &str| {
            std::fs::write(folder.join(name), contents).unwrap();
            folder.join(name).to_str().unwrap().to_owned()
        };
        let paths = [file("libz.so.1.2", "old"), file("shop", "shop")];
        let then = FileHashes::from_bytes(&FileHashes::of(&paths).to_bytes().unwrap()).unwrap();
        assert_eq!(then.changes(&paths, true), [""; 0]);

        let now = [file("libz.so.1.3", "new"), file("moved/shop", "shop"), file("libm.so.6", "")];
        let changed = |path: &str| format!("`{path}` has changed since the token was made");
        assert_eq!(then.changes(&now, false), [changed(&now[0]), format!("the token's run did not load `{}`", now[2])]);
        assert_eq!(then.changes(&[file("shop", "rebuilt")], false), [changed(&paths[1])]);
        assert_eq!(FileHashes::default().changes(&now, true), [""; 0], "older tokens have no hashes");

        let mut many: Vec<_> = (0..100).map(|n| file(&format!("lib{n}.so"), "")).collect();
        many.push(paths[1].clone());
        let then = FileHashes::of(&many);
        assert_eq!(then.to_bytes().unwrap().len(), 4 * FILES_MAX);
        file("shop", "rebuilt again");
        assert_eq!(then.changes(&many, true), [changed(&paths[1])]);
        std::fs::remove_dir_all(folder).unwrap();
    }

    #[test]
    #[cfg(target_os = "linux")]
    fn another_processor_is_named_only_if_the_replay_diverges() {
        let paths = [PROCESSOR.to_owned()];
        let mut then = FileHashes::of(&paths);
        assert_eq!(then.changes(&paths, true), [""; 0]);
        then.0[0][3] ^= 1;
        assert_eq!(then.changes(&paths, false), [""; 0]);
        assert!(then.changes(&paths, true)[0].contains("another processor"));
    }
}
