//! The real files and folders that remote processes can read: executables, their libraries and their data.
//!
//! They are like the read-only mounts of a container, but a file of the simulated disk hides the real one.
//!
//! Real paths differ between machines. Their names and their depth *must never* change a run or its hash.

use std::cell::RefCell;
use std::path::PathBuf;
use std::sync::LazyLock;

use tumult_base::ProcessId;
use tumult_kernel::disk::Last;
use tumult_kernel::world::World;
use tumult_runtime::runtime;

use super::location::{canonical, parent_and_name};
use super::{DIRECTORIES, with_disk_of};
use crate::thread::Thread;

/// The real paths that each executable can read, and each program on an ordinary machine: the system's programs, its
/// libraries, and their data.
pub const SYSTEM: [&str; 8] =
    ["/bin", "/sbin", "/lib", "/lib64", "/usr", "/etc/alternatives", "/etc/ld.so.cache", "/etc/ld-musl-x86_64.path"];

/// Returns whether an absolute path without dots leads to the real file system. A new file can be created in each folder of
/// the disk.
pub(super) fn leads_to_real_file(me: &Thread, path: &str) -> bool {
    let is_mounted = || me.machine().files.mounts.covers(path);
    let is_covered = match &me.machine().ordinary {
        Some(ordinary) => !is_within(&ordinary.folders, path) && (is_within(&SYSTEM, path) || is_mounted()),
        None => me.process.remote.is_some() && is_mounted(),
    };
    let is_on_disk = |path: &str| with_disk_of(me.process.id, |disk| disk.metadata_as(path, Last::Kept).is_ok());
    is_covered
        && !is_on_disk(path)
        && (!is_on_disk(&parent_and_name(path).0) || super::names::to_real(path).symlink_metadata().is_ok())
}

pub(super) fn is_within(folders: &[impl AsRef<str>], path: &str) -> bool {
    let mut rests = folders.iter().filter_map(|folder| path.strip_prefix(folder.as_ref()));
    rests.any(|rest| rest.is_empty() || rest.starts_with('/'))
}

#[derive(Debug)]
pub(crate) struct Mounts {
    process: ProcessId,
    /// Absolute paths without dots.
    paths: RefCell<Vec<String>>,
}

impl Mounts {
    pub(super) const fn new(process: ProcessId) -> Self {
        Self { process, paths: RefCell::new(vec![]) }
    }

    /// Adds absolute paths. The folders above them are created on the disk, as programs check each part of a path.
    pub(crate) fn add(&self, paths: &[PathBuf]) {
        for path in paths.iter().filter_map(|path| path.to_str()).map(canonical) {
            if !self.covers(&path) {
                let (parent, _) = parent_and_name(&path);
                runtime::with(|w| {
                    w.disks.get_mut(self.process).add_mount_points(&parent);
                    if !SYSTEM.contains(&&*path) {
                        omit_from_hash(w, &parent);
                        omit_from_hash(w, &path);
                    }
                });
                self.paths.borrow_mut().push(path);
            }
        }
    }

    fn covers(&self, path: &str) -> bool {
        is_within(&self.paths.borrow(), path)
    }
}

/// Leaves a real path out of the hash of the trace, unless each disk has it.
pub(crate) fn omit_from_hash(world: &mut World, path: &str) {
    if !is_standard(path) {
        world.core.trace.omit_from_hash(path);
    }
}

/// Returns whether a real path leads through a directory of the disk, or could do so on another machine.
pub(super) fn may_lead_to_real_path(me: &Thread, path: &str) -> bool {
    let has_real_paths = me.process.remote.is_some() || me.machine().ordinary.is_some();
    has_real_paths && (is_standard(path) || with_disk_of(me.process.id, |disk| disk.is_mount_point(path)))
}

/// Returns whether each new disk has this directory.
fn is_standard(path: &str) -> bool {
    DIRECTORIES.iter().any(|directory| is_within(&[path.trim_end_matches('/')], directory))
}

/// Returns whether a path without dots lies in `/var/run`, which stands for `/run` unless the disk has its own.
pub(super) fn is_in_var_run(me: &Thread, path: &str) -> bool {
    const FOLDER: &str = "/var/run";
    me.process.remote.is_some()
        && is_within(&[FOLDER], path)
        && with_disk_of(me.process.id, |disk| disk.metadata(FOLDER).is_err())
}

/// Creates the folder of `/run` that a path leads through, if an installed package has the system create it at each boot.
pub(super) fn create_run_folder(me: &Thread, path: &str, last: Last) {
    static DECLARED: LazyLock<Vec<String>> = LazyLock::new(|| {
        let files = std::fs::read_dir("/usr/lib/tmpfiles.d").into_iter().flatten().flatten();
        let texts: Vec<String> = files.flat_map(|file| std::fs::read_to_string(file.path())).collect();
        let folder = |line: &str| match line.split_whitespace().collect::<Vec<_>>()[..] {
            ["d" | "D", path, ..] => Some(canonical(path.trim_start_matches("/var")) + "/"),
            _ => None,
        };
        texts.iter().flat_map(|text| text.lines()).filter_map(folder).collect()
    });
    // Programs take the folders of systemd as a sign that it runs.
    if path.starts_with("/run/") && !path.starts_with("/run/systemd") && me.process.remote.is_some() {
        // A program can create the folder itself.
        let path = if last == Last::Entry { path.to_owned() } else { format!("{path}/") };
        for folder in DECLARED.iter().filter(|folder| path.starts_with(*folder)) {
            with_disk_of(me.process.id, |disk| disk.add_mount_points(folder));
        }
    }
}
