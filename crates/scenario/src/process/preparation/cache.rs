//! The cache of prepared disks, in the target folder.
//!
//! An entry has three files. The `.disk` file is a snapshot, which runs map into memory and never copy. The `.inputs`
//! file has a checksum, and contains the key and the [`Stamp`]s of the snapshot and of the real files that the steps have
//! used. So any change of these files is noticed without reading them. The `.lock` file lets one process make the entry
//! while the others wait. Files are replaced by renames, so readers need no lock.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::hash::{Hash as _, Hasher as _};
use std::io::{self, BufWriter, Write as _};
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

use serde::{Deserialize, Serialize};

use crate::sim::output_folder;
use tumult_base::collections::StableHasher;
use tumult_executables::real_files::{self, Inputs, Stamp};
use tumult_kernel::disk::{Snapshot, SnapshotInternals as _};

/// Above this total size of the snapshots in bytes, the oldest ones are removed.
const SIZE_MAX: u64 = 4 << 30;

/// The snapshots that this process has mapped. They stay, because disks of any run may refer to them.
static MAPPED: Mutex<BTreeMap<Stamp, &'static Snapshot>> = Mutex::new(BTreeMap::new());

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
        // Cargo runs tests in the folder of their package.
        let folder = output_folder(std::env::current_exe().ok().as_deref(), Path::new("."));
        Self { path: folder.join(format!("prepared/{:016x}", checksum(key.as_bytes()))), key }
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
            format!("cannot use the cache `{}`: {error}; make it writable, or delete it", folder.display())
        };
        let lock = fs::create_dir_all(folder).and_then(|()| File::create(self.path.with_extension("lock")));
        let _lock = lock.and_then(|file| file.lock().map(|()| file)).map_err(unusable)?;
        if let Some(cached) = self.load() {
            return Ok(cached);
        }
        let (snapshot, inputs) = make()?;
        remove_oldest(folder);
        Ok(Cached { disk: self.store(&snapshot, &inputs).map_err(unusable)?, inputs })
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
        let mut bytes = postcard::to_allocvec(&manifest).map_err(io::Error::other)?;
        bytes.extend(checksum(&bytes).to_le_bytes());
        fs::write(&temporary, bytes)?;
        fs::rename(&temporary, self.path.with_extension("inputs"))?;
        map(&file, disk)
    }
}

/// Returns the snapshot in a `.disk` file, which has this stamp.
fn map(file: &File, stamp: Stamp) -> io::Result<&'static Snapshot> {
    let mut mapped = MAPPED.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some(snapshot) = mapped.get(&stamp) {
        return Ok(snapshot);
    }
    let snapshot = Snapshot::decode(real_files::map(file)?).ok_or(io::ErrorKind::InvalidData)?;
    Ok(mapped.entry(stamp).or_insert(Box::leak(Box::new(snapshot))))
}

fn checksum(bytes: &[u8]) -> u64 {
    let mut hasher = StableHasher::default();
    bytes.hash(&mut hasher);
    hasher.finish()
}

/// Keeps the cache below its maximum size. Errors are ignored, as other processes remove files too.
fn remove_oldest(folder: &Path) {
    let paths = folder.read_dir().into_iter().flatten().flatten().map(|entry| entry.path());
    let snapshots = paths.filter(|path| path.extension().is_some_and(|extension| extension == "disk"));
    let describe = |path: PathBuf| path.metadata().and_then(|file| Ok((file.modified()?, file.len(), path))).ok();
    let mut snapshots: Vec<_> = snapshots.filter_map(describe).collect();
    snapshots.sort();
    let mut size = 0;
    for (_, len, path) in snapshots.into_iter().rev() {
        size += len;
        if size > SIZE_MAX {
            _ = fs::remove_file(path.with_extension("inputs"));
            _ = fs::remove_file(path);
        }
    }
}
