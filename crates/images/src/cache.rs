//! The cache of unpacked images, which all projects of a user share.
//!
//! `layers/DIGEST/` has the regular files of a layer and the list `entries`. `trees/` has the combined layers of each version
//! of an archive. One process at a time adds to the cache, in `scratch/` and then by a rename, so readers need no lock.

use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

use serde::Serialize;
use serde::de::DeserializeOwned;
use tumult_executables::real_files::create_private;

use crate::Stored;
use crate::digest::Digest;
use crate::layer::Entry;

/// The version of the stored files. Increment it if their format changes.
const FORMAT: u32 = 1;
/// The file with the entries of a layer. Its regular files are in numbered directories.
const ENTRIES: &str = "entries";
/// The time without use after which the next unpacking removes a layer.
const KEPT_FOR: Duration = Duration::from_hours(14 * 24);

/// The absolute path of the cache, without links.
pub(crate) struct Cache(PathBuf);

pub(crate) fn unwritable(path: &Path, error: &io::Error) -> String {
    format!("failed to write `{}`: {error}; set TUMULT_CACHE to a writable directory with room", path.display())
}

impl Cache {
    pub(crate) fn new(folder: &Path) -> Result<Self, String> {
        let folder = folder.join(FORMAT.to_string());
        // An image can contain secrets.
        let created = ["layers", "trees"].iter().try_for_each(|name| create_private(&folder.join(name)));
        created.and_then(|()| folder.canonicalize()).map(Self).map_err(|error| unwritable(&folder, &error))
    }

    /// Returns the directory of a layer.
    pub(crate) fn folder_of(&self, layer: &Digest) -> PathBuf {
        self.0.join("layers").join(layer.digits())
    }

    /// Returns a path for a temporary file, within the `make` of [`image`](Self::image).
    pub(crate) fn scratch(&self, name: &str) -> PathBuf {
        self.0.join("scratch").join(name)
    }

    /// Returns the image with this `version`, and stores the result of `make` first if there is none.
    pub(crate) fn image(&self, version: &str, make: impl FnOnce() -> Result<Stored, String>) -> Result<Stored, String> {
        let path = self.0.join("trees").join(Digest::of(version.as_bytes()).digits());
        let is_complete = |image: &Stored| image.layers.iter().all(|layer| mark_used(&self.folder_of(layer)));
        let find = || load(&path).filter(is_complete).inspect(|_| _ = mark_used(&path));
        if let Some(image) = find() {
            return Ok(image);
        }
        let (scratch, failed) = (self.scratch(""), |error| unwritable(&self.0, &error));
        let _lock = File::create(self.0.join("lock")).and_then(|file| file.lock().map(|()| file)).map_err(failed)?;
        if let Some(image) = find() {
            return Ok(image);
        }
        // A process that was killed has left its files.
        _ = fs::remove_dir_all(&scratch);
        fs::create_dir(&scratch).map_err(failed)?;
        let stored = make().and_then(|image| {
            let new = self.scratch("tree");
            store(&new, &image).and_then(|()| fs::rename(new, &path)).map(|()| image).map_err(failed)
        });
        _ = fs::remove_dir_all(&scratch);
        self.remove_unused();
        stored
    }

    /// Returns the entries of a layer, and lets `unpack` fill its directory first if there is none.
    pub(crate) fn layer(
        &self,
        digest: &Digest,
        unpack: impl FnOnce(&Path) -> Result<Vec<Entry>, String>,
    ) -> Result<Vec<Entry>, String> {
        let (folder, new) = (self.folder_of(digest), self.scratch("layer"));
        if let Some(entries) = load(&folder.join(ENTRIES)).filter(|_| mark_used(&folder)) {
            return Ok(entries);
        }
        let failed = |error| unwritable(&folder, &error);
        _ = fs::remove_dir_all(&folder);
        fs::create_dir(&new).map_err(failed)?;
        let entries = unpack(&new)?;
        store(&new.join(ENTRIES), &entries).and_then(|()| fs::rename(&new, &folder)).map_err(failed)?;
        Ok(entries)
    }

    /// Errors are ignored, because they only waste room.
    fn remove_unused(&self) {
        let all = ["trees", "layers"].into_iter().flat_map(|name| self.0.join(name).read_dir()).flatten().flatten();
        for entry in all {
            let used = entry.metadata().and_then(|metadata| metadata.modified());
            if used.is_ok_and(|used| used + KEPT_FOR < now()) {
                _ = fs::remove_file(entry.path()).or_else(|_| fs::remove_dir_all(entry.path()));
            }
        }
    }
}

/// Returns whether a file or directory exists, and notes that it is still needed.
fn mark_used(path: &Path) -> bool {
    File::open(path).inspect(|file| _ = file.set_modified(now())).is_ok()
}

#[expect(clippy::disallowed_methods, reason = "the age of the cache does not affect a run")]
fn now() -> SystemTime {
    SystemTime::now()
}

/// Returns a stored value, unless it is missing or damaged.
fn load<T: DeserializeOwned>(path: &Path) -> Option<T> {
    let bytes = fs::read(path).ok()?;
    let (bytes, sum) = bytes.split_last_chunk()?;
    (checksum(bytes) == *sum).then(|| postcard::from_bytes(bytes).ok())?
}

fn store(path: &Path, value: &impl Serialize) -> io::Result<()> {
    let mut bytes = postcard::to_vec(value).map_err(io::Error::other)?;
    bytes.extend(checksum(&bytes));
    fs::write(path, bytes)
}

fn checksum(bytes: &[u8]) -> [u8; 4] {
    let mut crc = flate2::Crc::new();
    crc.update(bytes);
    crc.sum().to_le_bytes()
}
