//! The cache of prepared disks, which all projects of a user share. It lies outside the artifacts, which CI uploads.
//!
//! An entry has three files. The `.disk` file is a snapshot, which runs map into memory and never copy. The `.inputs`
//! file has a checksum, and contains the key and the [`Stamp`]s of the snapshot and of the real files that the steps have
//! used. So any change of these files is noticed without reading them. The `.lock` file lets one process make the entry
//! while the others wait. Files are replaced by renames, so readers need no lock.

use std::fs::{self, File};
use std::hash::{Hash as _, Hasher as _};
use std::io::{self, BufWriter, Write as _};
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

use serde::{Deserialize, Serialize};

use crate::sim::output_folder;
use tumult_base::VecMap;
use tumult_base::collections::StableHasher;
use tumult_executables::real_files::{self, Inputs, Stamp, create_private};
use tumult_kernel::disk::{Snapshot, SnapshotInternals as _};

const FOLDER: &str = "prepared";
/// Above this total size of the snapshots in bytes, those that were locked longest ago are removed. A step locks
/// all earlier ones, so a first step that many preparations share stays.
const SIZE_MAX: u64 = 2 << 30;

/// The snapshots that this process has mapped. They stay, because disks of any run may refer to them.
static MAPPED: Mutex<VecMap<Stamp, &'static Snapshot>> = Mutex::new(VecMap::new());

/// The place of one key in the cache.
pub(super) struct Entry {
    key: String,
    /// The path of its files, without the extension.
    path: PathBuf,
}

/// The content of an entry.
pub(super) struct Cached {
    pub(super) disk: &'static Snapshot,
    pub(super) inputs: Inputs,
}

/// The content of an `.inputs` file, before its checksum.
#[derive(Serialize, Deserialize)]
struct Manifest {
    key: String,
    disk: Stamp,
    inputs: Inputs,
}

impl Entry {
    pub(super) fn new(key: String) -> Self {
        Self { path: folder(FOLDER).join(format!("{:016x}", checksum(key.as_bytes()))), key }
    }

    /// Returns the content, unless it is missing, damaged or outdated.
    pub(super) fn load(&self) -> Option<Cached> {
        let bytes = fs::read(self.path.with_extension("inputs")).ok()?;
        let (bytes, _) = bytes.split_last_chunk().filter(|(bytes, sum)| checksum(bytes).to_le_bytes() == **sum)?;
        let Manifest { key, disk, inputs } = postcard::from_bytes(bytes).ok()?;
        let is_current = key == self.key && inputs.iter().all(|(path, stamp)| real_files::stamp_at(path) == *stamp);
        let file = File::open(self.path.with_extension("disk")).ok()?;
        if !is_current || real_files::stamp(&file.metadata().ok()?) != disk {
            return None;
        }
        Some(Cached { disk: map(&file, disk).ok()?, inputs })
    }

    /// Returns the content, and stores the result of `make` first if there is none.
    pub(super) fn load_or_make(
        &self,
        make: impl FnOnce() -> Result<(Snapshot, Inputs), String>,
    ) -> Result<Cached, String> {
        let folder = self.path.parent().expect("an entry is in a folder");
        let unusable = |error: io::Error| {
            format!("cannot use the cache `{}`: {error}; set TUMULT_CACHE to a writable directory", folder.display())
        };
        let lock = create_private(folder).and_then(|()| File::create(self.path.with_extension("lock")));
        let _lock = lock.and_then(|file| file.lock().map(|()| file)).map_err(unusable)?;
        if let Some(cached) = self.load() {
            return Ok(cached);
        }
        let (snapshot, inputs) = make()?;
        remove_oldest(folder, SIZE_MAX);
        let stored =
            self.store(&snapshot, &inputs).inspect_err(|_| _ = fs::remove_file(self.path.with_extension("tmp")));
        remove_former_cache(&artifacts().join(FOLDER), folder);
        Ok(Cached { disk: stored.map_err(unusable)?, inputs })
    }

    /// Writes both files, and returns the stored snapshot. The caller holds the lock.
    fn store(&self, snapshot: &Snapshot, inputs: &Inputs) -> io::Result<&'static Snapshot> {
        let temporary = self.path.with_extension("tmp");
        let file = File::options().read(true).write(true).create(true).truncate(true).open(&temporary)?;
        let mut writer = BufWriter::new(&file);
        snapshot.encode().try_for_each(|piece| writer.write_all(&piece))?;
        writer.flush()?;
        // After a real power loss, a file may have its stamp but not its bytes.
        file.sync_all()?;
        fs::rename(&temporary, self.path.with_extension("disk"))?;
        let disk = real_files::stamp(&file.metadata()?);
        let manifest = Manifest { key: self.key.clone(), disk, inputs: inputs.clone() };
        let mut bytes = postcard::to_vec(&manifest).map_err(io::Error::other)?;
        bytes.extend(checksum(&bytes).to_le_bytes());
        fs::write(&temporary, bytes)?;
        fs::rename(&temporary, self.path.with_extension("inputs"))?;
        map(&file, disk)
    }
}

/// Returns the folder with this `name`: in `TUMULT_CACHE`, in the user's cache, or without a writable one beside the artifacts.
#[expect(clippy::disallowed_methods, reason = "the place of the cache does not affect a run")]
pub(crate) fn folder(name: &str) -> PathBuf {
    let variable = |key: &str| std::env::var_os(key).filter(|value| !value.is_empty()).map(PathBuf::from);
    let of_user = || {
        let cache = variable("XDG_CACHE_HOME").or_else(|| Some(variable("HOME")?.join(".cache")))?.join("tumult");
        (cache.join(name).is_dir() || create_private(&cache.join(name)).is_ok()).then_some(cache)
    };
    variable("TUMULT_CACHE").or_else(of_user).unwrap_or_else(|| artifacts().with_file_name("tumult-cache")).join(name)
}

fn artifacts() -> PathBuf {
    // Cargo runs tests in the folder of their package.
    output_folder(std::env::current_exe().ok().as_deref(), Path::new("."))
}

/// Returns the snapshot in a `.disk` file, which has this stamp.
fn map(file: &File, stamp: Stamp) -> io::Result<&'static Snapshot> {
    let mut mapped = MAPPED.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some(snapshot) = mapped.get(&stamp) {
        return Ok(snapshot);
    }
    let snapshot = Snapshot::decode(real_files::map(file)?).ok_or(io::ErrorKind::InvalidData)?;
    Ok(mapped.get_or_insert(stamp, Box::leak(Box::new(snapshot))))
}

fn checksum(bytes: &[u8]) -> u64 {
    let mut hasher = StableHasher::default();
    bytes.hash(&mut hasher);
    hasher.finish()
}

/// Empties the folder in which earlier releases kept the cache, unless the user has chosen it as the `current` one.
fn remove_former_cache(former: &Path, current: &Path) {
    if former.canonicalize().ok() != current.canonicalize().ok() {
        remove_oldest(former, 0);
    }
}

/// Keeps the cache below a size. Errors are ignored, as other processes remove files too.
fn remove_oldest(folder: &Path, size_max: u64) {
    let paths = folder.read_dir().into_iter().flatten().flatten().map(|entry| entry.path());
    let snapshots = paths.filter(|path| path.extension().is_some_and(|extension| extension == "disk"));
    let describe = |path: PathBuf| {
        let locked = path.with_extension("lock").metadata().and_then(|lock| lock.modified()).ok();
        Some((locked, path.metadata().ok()?.len(), path))
    };
    let mut snapshots: Vec<_> = snapshots.filter_map(describe).collect();
    snapshots.sort();
    let mut size = 0;
    for (_, len, path) in snapshots.into_iter().rev() {
        size += len;
        if size > size_max {
            _ = fs::remove_file(path.with_extension("inputs"));
            _ = fs::remove_file(path);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::{Duration, SystemTime};

    use super::*;

    #[test]
    fn entries_that_were_locked_longest_ago_are_removed_beyond_the_size() {
        let folder = artifacts().with_file_name("tmp/evicted");
        create_private(&folder).unwrap();
        let disks = [3, 1, 2].map(|locked| {
            let disk = folder.join(format!("{locked}.disk"));
            fs::write(&disk, [0; 10]).unwrap();
            let lock = File::create(disk.with_extension("lock")).unwrap();
            lock.set_modified(SystemTime::UNIX_EPOCH + Duration::from_secs(locked)).unwrap();
            disk
        });
        remove_oldest(&folder, 25);
        assert_eq!(disks.map(|disk| disk.exists()), [true, false, true]);
    }

    #[test]
    fn former_cache_stays_only_if_it_is_still_used() {
        let former = artifacts().with_file_name("tmp/former");
        create_private(&former).unwrap();
        let disk = former.join("1.disk");
        fs::write(&disk, [0; 10]).unwrap();
        remove_former_cache(&former, &former.join("../former"));
        assert!(disk.exists());
        remove_former_cache(&former, &former.join(".."));
        assert!(!disk.exists());
    }
}
