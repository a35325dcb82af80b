//! Tests with archives that are made up here, also invalid ones. `tests/images` has those of real tools.

mod files;
mod refusals;

use std::path::PathBuf;
use std::sync::Arc;

use serde_json::{Value, json};
use tar::{EntryType, Header};
use tempfile::TempDir;
use tumult_kernel::disk::{ImportedKind, Source};

use crate::digest::Digest;
use crate::{Image, Root};

/// Returns a header whose name and target the tar library does not check.
fn header(kind: EntryType, path: &str, target: &str, size: u64) -> Header {
    let mut header = Header::new_gnu();
    header.as_old_mut().name[..path.len()].copy_from_slice(path.as_bytes());
    header.as_old_mut().linkname[..target.len()].copy_from_slice(target.as_bytes());
    header.set_entry_type(kind);
    header.set_size(size);
    header.set_mode(0o755);
    header.set_cksum();
    header
}

/// Returns a layer with entries such as `dir/`, `file=text`, `symlink->target` and `hard=>target`.
fn layer(entries: &[&str]) -> Vec<u8> {
    let mut tar = tar::Builder::new(vec![]);
    for entry in entries {
        let (header, text) = match (entry.split_once("->"), entry.split_once("=>"), entry.split_once('=')) {
            (Some((path, target)), ..) => (header(EntryType::Symlink, path, target, 0), ""),
            (_, Some((path, target)), _) => (header(EntryType::Link, path, target, 0), ""),
            (.., Some((path, text))) => (header(EntryType::Regular, path, "", text.len() as u64), text),
            _ => (header(EntryType::Directory, entry, "", 0), ""),
        };
        tar.append(&header, text.as_bytes()).unwrap();
    }
    tar.into_inner().unwrap()
}

/// The members of an archive in the format of `docker save`, which a test can change.
struct Saved(Vec<(String, Vec<u8>)>);

impl Saved {
    fn new(layers: &[Vec<u8>]) -> Self {
        Self::with(layers, &json!({}))
    }

    /// `keys` replace those of the configuration.
    fn with(layers: &[Vec<u8>], keys: &Value) -> Self {
        let digests: Vec<String> = layers.iter().map(|layer| Digest::of(layer).to_string()).collect();
        let mut config =
            json!({"os": "linux", "architecture": "amd64", "config": null, "rootfs": {"diff_ids": digests}});
        config.as_object_mut().unwrap().extend(keys.as_object().unwrap().clone());
        let config = config.to_string().into_bytes();
        let name = format!("{}.json", Digest::of(&config).digits());
        let names: Vec<String> = (0..layers.len()).map(|number| format!("{number}/layer.tar")).collect();
        let manifest = json!([{"Config": name, "RepoTags": ["docker.io/library/app:latest"], "Layers": names}]);
        let documents = [("manifest.json".into(), manifest.to_string().into_bytes()), (name, config)];
        Self(documents.into_iter().chain(names.into_iter().zip(layers.to_vec())).collect())
    }

    fn bytes(&self) -> Vec<u8> {
        let mut tar = tar::Builder::new(vec![]);
        for (name, bytes) in &self.0 {
            tar.append(&header(EntryType::Regular, name, "", bytes.len() as u64), &**bytes).unwrap();
        }
        tar.into_inner().unwrap()
    }
}

/// A directory with an archive and a cache.
struct Place(TempDir);

impl Place {
    fn new() -> Self {
        Self(TempDir::new().unwrap())
    }

    fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    /// Opens a reference that begins in this directory, as a new process would.
    fn open(&self, reference: &str) -> Result<Arc<Image>, String> {
        Image::read(self.path(reference).to_str().unwrap(), &self.path("cache")).map(Arc::new)
    }

    fn load(&self, archive: &[u8]) -> Result<Arc<Image>, String> {
        std::fs::write(self.path("app.tar"), archive).unwrap();
        self.open("app.tar")
    }

    /// Returns the files of an image with these layers, in the notation of [`layer`].
    fn files(&self, layers: &[&[&str]]) -> Vec<String> {
        let layers: Vec<_> = layers.iter().map(|entries| layer(entries)).collect();
        listing(&Root::new(&self.load(&Saved::new(&layers).bytes()).unwrap(), &[], "/"), "")
    }
}

/// Lists everything below a directory, except the empty directories that each container has.
fn listing(root: &Root, directory: &str) -> Vec<String> {
    let mut all = vec![];
    for name in root.names(&format!("/{directory}").replace("//", "/")) {
        let path = format!("{directory}/{name}");
        match root.entry(&path).map(|entry| entry.kind) {
            Some(ImportedKind::Directory) => {
                all.extend(
                    (!["/dev", "/dev/shm", "/etc", "/proc", "/sys"].contains(&&*path)).then(|| format!("{path}/")),
                );
                all.extend(listing(root, &path));
            }
            Some(ImportedKind::Link(target)) => all.push(format!("{path}->{target}")),
            Some(_) => all.push(format!("{path}={}", std::fs::read_to_string(root.real_path(&path)).unwrap())),
            None => {}
        }
    }
    all
}
