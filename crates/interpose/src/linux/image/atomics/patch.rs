//! The changes of the code that add the stubs, and their cache.
//!
//! Finding the atomic operations takes a debug build half a second for a small program, and several seconds for a large
//! one. The result depends on the executable alone, so it is kept in a file beside it.

use std::fs::{self, File};
use std::io::{self, Write as _};
use std::os::unix::fs::{FileExt as _, MetadataExt as _};
use std::path::{Path, PathBuf};

const WORD: usize = size_of::<usize>();

/// Pieces that are written over the code or behind it. Each has its position, its length and its bytes.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Patch(Vec<u8>);

impl Patch {
    pub(super) fn add(&mut self, position: usize, bytes: &[u8]) {
        self.0.extend_from_slice(&position.to_ne_bytes());
        self.0.extend_from_slice(&bytes.len().to_ne_bytes());
        self.0.extend_from_slice(bytes);
    }

    pub(super) fn apply(&self, code: &File) -> io::Result<()> {
        let mut rest = &self.0[..];
        while let Some((position, after)) = rest.split_first_chunk::<WORD>()
            && let Some((len, after)) = after.split_first_chunk::<WORD>()
        {
            let bytes;
            (bytes, rest) = after.split_at(usize::from_ne_bytes(*len));
            code.write_all_at(bytes, u64::from_ne_bytes(*position))?;
        }
        Ok(())
    }
}

/// The file with the patch of one executable: a line that identifies the build, a checksum, and the pieces.
#[derive(Debug)]
pub(super) struct Cache {
    path: PathBuf,
    build: String,
}

impl Cache {
    /// Returns the cache of the executable at `path`, which is open as `program`. Only an executable in a build directory
    /// of cargo has one, so that `cargo clean` removes it.
    pub(super) fn of(path: &Path, program: &File) -> Option<Self> {
        let is_of_cargo = |directory: &Path| directory.join(".cargo-lock").exists();
        path.ancestors().skip(1).find(|directory| is_of_cargo(directory))?;
        // Unlike the time of the last write, that of the last change cannot be set back.
        let file = program.metadata().ok()?;
        let build = format!("{} {} {}.{}\n", file.ino(), file.len(), file.ctime(), file.ctime_nsec());
        let mut path = path.as_os_str().to_owned();
        path.push(".tumult-atomics");
        Some(Self { path: path.into(), build })
    }

    /// Returns the patch, unless it is missing, damaged, or that of another build.
    pub(super) fn load(&self) -> Option<Patch> {
        let stored = fs::read(&self.path).ok()?;
        let (checksum, pieces) = stored.strip_prefix(self.build.as_bytes())?.split_first_chunk()?;
        (crc32fast::hash(pieces).to_ne_bytes() == *checksum).then(|| Patch(pieces.to_vec()))
    }

    /// Stores the patch. Processes that do so at the same time write the same bytes, and a reader rejects a partial file.
    pub(super) fn store(&self, Patch(pieces): &Patch) -> io::Result<()> {
        let checksum = crc32fast::hash(pieces).to_ne_bytes();
        File::create(&self.path)?.write_all(&[self.build.as_bytes(), &checksum, pieces].concat())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A build directory with one executable.
    struct Built(PathBuf);

    impl Built {
        fn new(test: &str) -> Self {
            let this = Self(std::env::temp_dir().join(format!("tumult-patch-{test}-{}", std::process::id())));
            fs::create_dir_all(this.0.join("build")).unwrap();
            fs::write(this.0.join(".cargo-lock"), "").unwrap();
            fs::write(this.program(), "the code").unwrap();
            this
        }

        fn program(&self) -> PathBuf {
            self.0.join("build/program")
        }

        fn cache(&self) -> Option<Cache> {
            Cache::of(&self.program(), &File::open(self.program()).unwrap())
        }
    }

    impl Drop for Built {
        fn drop(&mut self) {
            let _ = fs::remove_dir_all(&self.0);
        }
    }

    fn patch() -> Patch {
        let mut patch = Patch::default();
        patch.add(4, b"n");
        patch.add(8, b" and stubs");
        patch
    }

    #[test]
    fn stored_patch_changes_and_extends_the_code() {
        let built = Built::new("stored");
        assert_eq!(built.cache().unwrap().load(), None);
        built.cache().unwrap().store(&patch()).unwrap();
        let loaded = built.cache().unwrap().load().unwrap();
        loaded.apply(&File::options().write(true).open(built.program()).unwrap()).unwrap();
        assert_eq!(fs::read_to_string(built.program()).unwrap(), "the node and stubs");
    }

    #[test]
    fn patch_of_another_build_is_rejected() {
        let built = Built::new("rebuilt");
        built.cache().unwrap().store(&patch()).unwrap();
        fs::write(built.0.join("new"), "new code").unwrap();
        fs::rename(built.0.join("new"), built.program()).unwrap();
        assert_eq!(built.cache().unwrap().load(), None);
    }

    #[test]
    fn damaged_patch_is_rejected() {
        let built = Built::new("damaged");
        let cache = built.cache().unwrap();
        cache.store(&patch()).unwrap();
        let whole = fs::read(&cache.path).unwrap();
        for at in 0..whole.len() {
            for damaged in [whole[..at].to_vec(), [&whole[..at], &[!whole[at]], &whole[at + 1..]].concat()] {
                fs::write(&cache.path, damaged).unwrap();
                assert_eq!(cache.load(), None, "byte {at}");
            }
        }
    }

    #[test]
    fn executable_outside_a_build_directory_has_no_cache() {
        let built = Built::new("installed");
        fs::remove_file(built.0.join(".cargo-lock")).unwrap();
        assert!(built.cache().is_none());
    }
}
