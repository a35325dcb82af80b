//! Methods of [`Sim`] for disks and descriptor limits.

use super::{Process, Sim};
use crate::linux::copy_to_disk;
use crate::process::{FileSource, InitialFile};
use tumult_base::{Effect, Error, Kind, OrPanic as _};
use tumult_kernel::disk::OpenOptions;
use tumult_kernel::world::World;
use tumult_runtime::disk::{Damage, DiskConfig, Snapshot};
use tumult_runtime::runtime::with;

impl Sim {
    /// Sets the disk parameters of a process, from now on.
    pub fn disk(&mut self, process: Process, config: DiskConfig) {
        self.run.world.borrow_mut().disks.configure(process, config);
    }

    /// Returns the current contents of a process's disk as a value. Before a run these are the restored contents, after
    /// a run the contents that the process left.
    pub fn snapshot_disk(&self, process: Process) -> Snapshot {
        self.run.world.borrow_mut().disks.get_mut(process).snapshot()
    }

    /// Replaces the contents of a process's disk with those of `snapshot`, durably. The snapshot may come from another
    /// process or another run. Open file handles become invalid.
    ///
    /// ```
    /// use tumult_sim::{Sim, disk};
    ///
    /// let mut sim = Sim::new(1);
    /// let old = sim.client("old", || async { disk::write("/data", b"kept").await });
    /// sim.run();
    /// let backup = sim.snapshot_disk(old);
    /// assert_eq!(backup.read("/data"), Some(&b"kept"[..]));
    ///
    /// let mut sim = Sim::new(2);
    /// let new = sim.client("new", || async { disk::read("/data").await });
    /// sim.restore_disk(new, &backup);
    /// assert_eq!(sim.run().output::<std::io::Result<Vec<u8>>>(new).unwrap().as_ref().unwrap(), b"kept");
    /// ```
    pub fn restore_disk(&mut self, process: Process, snapshot: &Snapshot) {
        let mut world = self.run.world.borrow_mut();
        let now = world.now();
        world.disks.get_mut(process).restore(snapshot, now);
    }

    /// Puts the initial files of a new process on its disk.
    #[track_caller]
    pub(super) fn copy_files(&mut self, process: Process, files: &[InitialFile]) {
        self.initial_files.extend(files.iter().map(|file| (process, file.clone())));
        copy_all(&mut self.run.world.borrow_mut(), process, files);
        let files = files.to_vec();
        self.remember_set_up(process, move |twin| with(|world| copy_all(world, twin, &files)));
    }

    /// Passes the fingerprint of a disk to the search, if that wants it and all faults have occurred. Then it returns true, and
    /// the test can end.
    pub(crate) fn offer_fingerprint(&mut self, process: Process) -> bool {
        let is_due =
            self.config.search.wants_fingerprint && self.fault_outcomes().iter().all(|it| it.injected_at.is_some());
        let fingerprint = is_due.then(|| self.run.world.borrow_mut().disks.get_mut(process).fingerprint());
        self.run.executables.borrow_mut().file_use.fingerprint = fingerprint;
        is_due
    }

    /// Returns the sectors of a process's disk that silent faults have changed since the process wrote them.
    pub fn disk_damage(&self, process: Process) -> Vec<Damage> {
        self.run.world.borrow_mut().disks.get_mut(process).damage()
    }

    /// Limits the number of files and sockets that a process may have open at once, from now on. Opening more fails
    /// with EMFILE. Default: 1024.
    pub fn descriptor_limit(&mut self, process: Process, descriptors: u32) {
        self.run.world.borrow_mut().apply(&Effect::Descriptors(process, descriptors));
    }
}

/// Creates a durable file and its missing parents.
///
/// # Errors
/// Returns an error if the path is relative, or the disk refuses the file.
pub fn write_file(world: &mut World, process: Process, path: &str, bytes: &[u8]) -> Result<(), Error> {
    // `copy_to_disk` reports a relative path.
    let parent = path.rfind('/').filter(|_| path.starts_with('/')).map_or(path, |slash| &path[..=slash]);
    copy_to_disk(world, process, parent, None)?;
    let now = world.wall_clock_of(process);
    let disk = world.disks.get_mut(process);
    let options = OpenOptions { write: true, create: true, truncate: true, ..OpenOptions::default() };
    let written = disk.open(path, options, now).and_then(|fd| {
        disk.write_at(fd, 0, bytes, now)?;
        disk.close(fd)?;
        disk.sync_disk()
    });
    written.map_err(|error| Error::new(Kind::Io, format!("create `{path}` on a simulated disk: {error}")))
}

#[track_caller]
pub(super) fn copy_all(world: &mut World, process: Process, files: &[InitialFile]) {
    for (path, source) in files {
        match source {
            FileSource::Directory => copy_to_disk(world, process, path, None),
            FileSource::Real(real) => copy_to_disk(world, process, path, Some(real)),
            FileSource::Bytes(bytes) => write_file(world, process, path, bytes),
        }
        .or_panic();
    }
}
