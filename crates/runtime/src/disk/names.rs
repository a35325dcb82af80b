//! Operations on files and directories by path.

use std::io;
use std::path::{Component, Path, PathBuf};

use super::File;
use super::gate::{owner, path_as_str, perform};
use tumult_base::Time;
use tumult_kernel::disk::{self as kernel, Action, At, Disk, DiskError, Last};

/// Metadata of a file or directory.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Metadata(pub(super) kernel::Metadata);

#[expect(clippy::len_without_is_empty, reason = "matches the API of std")]
impl Metadata {
    /// Returns the length of a file in bytes; 0 for a directory.
    pub const fn len(&self) -> u64 {
        self.0.len
    }
    /// Returns whether this is a directory.
    pub const fn is_dir(&self) -> bool {
        self.0.is_dir
    }
    /// Returns whether this is a regular file.
    pub const fn is_file(&self) -> bool {
        !self.0.is_dir && self.0.special() == 0
    }
    /// Returns whether this is a symbolic link, which only an unmodified program can create. Only the metadata of a
    /// [`DirEntry`] describes a link itself.
    pub const fn is_symlink(&self) -> bool {
        self.0.is_symlink()
    }
    /// Returns the virtual time of the last write; for a directory, of the last change of a name in it.
    pub const fn modified(&self) -> Time {
        self.0.modified
    }
    /// Returns the virtual time of creation.
    pub const fn created(&self) -> Time {
        self.0.created
    }
    /// Returns the number of names (hard links): 0 for a file that is removed but still open.
    pub const fn nlink(&self) -> u64 {
        self.0.nlink as u64
    }
    /// Returns the inode number, which is unique on this disk and never reused.
    pub const fn ino(&self) -> u64 {
        self.0.ino
    }
}

/// An entry of a directory.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DirEntry(kernel::DirEntry);

impl DirEntry {
    /// Returns the name within the directory.
    pub fn file_name(&self) -> &str {
        &self.0.name
    }
    /// Returns the metadata from the time when the directory was read.
    pub const fn metadata(&self) -> Metadata {
        Metadata(self.0.metadata)
    }
}

async fn on<R>(
    path: &Path,
    action: Action,
    f: impl FnOnce(&mut Disk, &str, Time) -> Result<R, DiskError>,
) -> io::Result<R> {
    let (process, path) = (owner()?, path_as_str(path)?);
    perform(process, At::Entry(path), action, path.as_bytes(), |disk, now| f(disk, path, now)).await
}

/// Reads the entire contents of a file.
///
/// # Errors
/// Same as [`File::open`] and [`File::read`].
///
/// # Panics
/// Panics outside of a process, like all functions of this module.
pub async fn read(path: impl AsRef<Path>) -> io::Result<Vec<u8>> {
    let mut bytes = vec![];
    File::open(path).await?.read_to_end(&mut bytes).await?;
    Ok(bytes)
}

/// Reads the entire contents of a file as UTF-8 text.
///
/// # Errors
/// Same as [`read`]; `InvalidData` when the content is not UTF-8.
pub async fn read_to_string(path: impl AsRef<Path>) -> io::Result<String> {
    String::from_utf8(read(path).await?).map_err(|e| io::Error::new(io::ErrorKind::InvalidData, e))
}

/// Writes `data` as the entire contents of a file, which is created if it is missing. The file is not synced.
///
/// # Errors
/// Same as [`File::create`] and [`File::write`].
pub async fn write(path: impl AsRef<Path>, data: impl AsRef<[u8]>) -> io::Result<()> {
    File::create(path).await?.write_all(data.as_ref()).await
}

/// Creates a directory.
///
/// # Errors
/// `AlreadyExists`; `NotFound` when the parent directory is missing; EIO if a fault injects it.
pub async fn create_dir(path: impl AsRef<Path>) -> io::Result<()> {
    on(path.as_ref(), Action::CreateDir, Disk::create_dir).await
}

/// Creates a directory and its missing parents.
///
/// # Errors
/// Same as [`create_dir`], except that the directory may exist.
pub async fn create_dir_all(path: impl AsRef<Path>) -> io::Result<()> {
    on(path.as_ref(), Action::CreateDir, Disk::create_dir_all).await
}

/// Returns the entries of a directory, sorted by name.
///
/// # Errors
/// `NotFound`, `NotADirectory`.
pub async fn read_dir(path: impl AsRef<Path>) -> io::Result<Vec<DirEntry>> {
    let entries = on(path.as_ref(), Action::ReadDir, |disk, path, _| disk.read_dir(path)).await?;
    Ok(entries.into_iter().map(DirEntry).collect())
}

/// Returns the metadata of a file or directory.
///
/// # Errors
/// `NotFound`, `NotADirectory` when the path leads through a file.
pub async fn metadata(path: impl AsRef<Path>) -> io::Result<Metadata> {
    on(path.as_ref(), Action::Metadata, |disk, path, _| disk.metadata(path)).await.map(Metadata)
}

/// Returns whether the path exists.
///
/// # Errors
/// Same as [`metadata`], except for `NotFound`.
pub async fn try_exists(path: impl AsRef<Path>) -> io::Result<bool> {
    match metadata(path).await {
        Ok(_) => Ok(true),
        Err(e) if e.kind() == io::ErrorKind::NotFound => Ok(false),
        Err(e) => Err(e),
    }
}

/// Renames a file or directory; replaces an existing file or empty directory at `to`. After a power loss the file is at
/// the old or the new path, unless the directory was synced.
///
/// # Errors
/// Same as [`std::fs::rename`]; EIO if a fault injects it.
pub async fn rename(from: impl AsRef<Path>, to: impl AsRef<Path>) -> io::Result<()> {
    let (process, from, to) = (owner()?, path_as_str(from.as_ref())?, path_as_str(to.as_ref())?);
    let what = [from, to].join("\0");
    let rename = |disk: &mut Disk, now| disk.rename(from, to, now);
    perform(process, At::Entry(to), Action::Rename, what.as_bytes(), rename).await
}

/// Creates an additional name for a file. The name is durable once its directory is synced.
///
/// # Errors
/// Same as [`std::fs::hard_link`]; EIO if a fault injects it.
pub async fn hard_link(file: impl AsRef<Path>, name: impl AsRef<Path>) -> io::Result<()> {
    let (process, file, name) = (owner()?, path_as_str(file.as_ref())?, path_as_str(name.as_ref())?);
    let what = [file, name].join("\0");
    let link = |disk: &mut Disk, now| disk.hard_link(file, name, now);
    perform(process, At::Entry(name), Action::HardLink, what.as_bytes(), link).await
}

/// Copies the content of a file to another, which is created or truncated first. Returns the number of bytes. The copy
/// is not synced.
///
/// # Errors
/// Same as [`read`] and [`write()`].
pub async fn copy(from: impl AsRef<Path>, to: impl AsRef<Path>) -> io::Result<u64> {
    let data = read(from).await?;
    write(to, &data).await?;
    Ok(data.len() as u64)
}

/// Returns the absolute path without symbolic links, `.`, `..` and repeated `/`.
///
/// # Errors
/// Same as [`metadata`].
pub async fn canonicalize(path: impl AsRef<Path>) -> io::Result<PathBuf> {
    let resolve = |disk: &mut Disk, path: &str, _| {
        disk.metadata(path)?;
        Ok(PathBuf::from(&*disk.resolve(path, Last::Followed)?))
    };
    let path = on(path.as_ref(), Action::Metadata, resolve).await?;
    let mut canonical = PathBuf::from("/");
    for part in path.components() {
        match part {
            Component::Normal(name) => canonical.push(name),
            Component::ParentDir => drop(canonical.pop()),
            _ => {}
        }
    }
    Ok(canonical)
}

/// Removes the name of a file. The content stays available through open handles. Until the directory is synced, the
/// name can reappear after a power loss.
///
/// # Errors
/// `NotFound`, `IsADirectory`; EIO if a fault injects it.
pub async fn remove_file(path: impl AsRef<Path>) -> io::Result<()> {
    on(path.as_ref(), Action::RemoveFile, Disk::remove_file).await
}

/// Removes an empty directory.
///
/// # Errors
/// `NotFound`, `NotADirectory`, `DirectoryNotEmpty`; EIO if a fault injects it.
pub async fn remove_dir(path: impl AsRef<Path>) -> io::Result<()> {
    on(path.as_ref(), Action::RemoveDir, Disk::remove_dir).await
}

/// Removes a directory and its content, one entry after the other. A crash during the removal leaves some entries behind.
///
/// # Errors
/// Same as [`remove_dir`] and [`remove_file`]; what was removed before the error is gone.
pub async fn remove_dir_all(path: impl AsRef<Path>) -> io::Result<()> {
    let mut found = vec![path.as_ref().to_path_buf()];
    let mut at = 0;
    while at < found.len() {
        for entry in read_dir(&found[at]).await? {
            let path = found[at].join(entry.file_name());
            if entry.metadata().is_dir() {
                found.push(path);
            } else {
                remove_file(path).await?;
            }
        }
        at += 1;
    }
    for directory in found.iter().rev() {
        remove_dir(directory).await?;
    }
    Ok(())
}

/// Makes the names in a directory durable: created, renamed and removed entries. Same as opening the directory and
/// calling [`File::sync_all`].
///
/// # Errors
/// `NotFound`, `NotADirectory`; EIO if a fault injects it.
pub async fn sync_dir(path: impl AsRef<Path>) -> io::Result<()> {
    let (process, path) = (owner()?, path_as_str(path.as_ref())?);
    perform(process, At::Dir(path), Action::SyncDir, path.as_bytes(), |disk, _| disk.sync_dir(path)).await
}
