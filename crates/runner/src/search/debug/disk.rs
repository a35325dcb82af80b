//! Writes a simulated disk to a real folder.

use std::path::Path;
use std::{fs, io};

use tumult_base::VecMap;
use tumult_kernel::disk::{Snapshot, SnapshotEntry as Entry, SnapshotInternals as _};

/// Writes the directories, files and links below `to`, which must be empty or missing.
pub(super) fn write(snapshot: &Snapshot, to: &Path) -> io::Result<()> {
    let real = |path: &str| to.join(path.trim_start_matches('/'));
    fs::create_dir_all(to)?;
    let mut links: VecMap<&str, &str> = VecMap::new();
    for (path, entry) in snapshot.entries() {
        match entry {
            Entry::Dir(_) => fs::create_dir_all(real(path))?,
            Entry::File(_, bytes) => fs::write(real(path), bytes)?,
            Entry::Symlink(target) => {
                links.insert(path, target);
                symlink(&within_folder(path, target), &real(path))?;
            }
            // The target of a symbolic link depends on the depth of each of its names.
            Entry::HardLink(first) if links.contains_key(first) => {
                symlink(&within_folder(path, links[first]), &real(path))?;
            }
            Entry::HardLink(first) if real(first).symlink_metadata().is_ok() => fs::hard_link(real(first), real(path))?,
            Entry::HardLink(_) | Entry::Other => {}
        }
    }
    // Servers check the permissions of their folders. A folder comes last, because it may not be writable.
    for (path, entry) in snapshot.entries().rev() {
        if let Entry::Dir(mode) | Entry::File(mode, _) = entry {
            set_mode(&real(path), mode)?;
        }
    }
    Ok(())
}

/// Returns the target of the link at `path` so that it does not lead out of the folder: it goes up at most to the root,
/// and then only down. After another link, `..` could lead anywhere.
fn within_folder(path: &str, target: &str) -> String {
    let depth = path.matches('/').count().saturating_sub(1);
    let (mut up, mut down) = (if target.starts_with('/') { depth } else { 0 }, vec![]);
    for name in target.split('/').filter(|name| !matches!(*name, "" | ".")) {
        if name != ".." {
            down.push(name);
        } else if down.pop().is_none() {
            up = depth.min(up + 1);
        }
    }
    let relative = "../".repeat(up) + &down.join("/");
    if relative == target { relative } else { format!("./{relative}") }
}

#[cfg(unix)]
fn symlink(target: &str, path: &Path) -> io::Result<()> {
    std::os::unix::fs::symlink(target, path)
}

#[cfg(unix)]
fn set_mode(path: &Path, mode: u16) -> io::Result<()> {
    fs::set_permissions(path, std::os::unix::fs::PermissionsExt::from_mode(u32::from(mode) & 0o777))
}

#[cfg(not(unix))]
fn symlink(_: &str, _: &Path) -> io::Result<()> {
    Err(io::Error::other("symbolic links need Unix"))
}

#[cfg(not(unix))]
#[expect(clippy::unnecessary_wraps, reason = "a stand-in")]
fn set_mode(_: &Path, _: u16) -> io::Result<()> {
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn link_stays_within_the_folder() {
        assert_eq!(within_folder("/data/pg_wal", "/wal"), "./../wal");
        assert_eq!(within_folder("/current", "/data/1"), "./data/1");
        assert_eq!(within_folder("/data/current", "1"), "1");
        assert_eq!(within_folder("/data/up", "../wal"), "../wal");
        assert_eq!(within_folder("/data/out", "../../../etc"), "./../etc");
        assert_eq!(within_folder("/out", "/../etc"), "./etc");
        assert_eq!(within_folder("/out", "link-to-the-root/../.."), "./");
    }
}
