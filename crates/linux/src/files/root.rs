//! Machines whose whole file system is a container image.
//!
//! As on an overlay file system, a file moves to the disk when a program opens it for writing. Until then it behaves like the
//! real files of other machines: programs map the real file, and its reads take no time and meet no fault.
//!
//! Must never: show another file of the real machine, or a real path.

use std::cell::{OnceCell, RefCell};
use std::fs::File;
use std::rc::Rc;

use tumult_base::{ProcessId, Time, VecMap};
use tumult_kernel::disk::{Attribute, Disk, Fd, Of, RootSource, Snapshot};
use tumult_runtime::runtime::{self, Cause, Run};

use super::location::parent_and_name;
use super::{canonical, imports, names, with_disk};
use crate::errno::Errno;
use crate::programs::Programs;
use crate::thread::Thread;

/// The file system of a machine with an image.
#[derive(Debug)]
pub(crate) struct ContainerFiles {
    pub(super) source: Rc<dyn RootSource>,
    /// Whether PID 1 is an init that starts the command, and not the command itself.
    pub(crate) has_init: bool,
    /// For each real file that was opened, its path in the image.
    opened: RefCell<VecMap<String, String>>,
    /// The files that the test has put into temporary directories. They stay, as if each start created them.
    declared: OnceCell<Vec<String>>,
}

/// Makes a process that has no files yet a container with the file system `source`. Its command is PID 1 unless it `has_init`.
pub fn set_root(run: &Run, process: ProcessId, source: Rc<dyn RootSource>, has_init: bool) {
    attach_image(run.world.borrow_mut().disks.get_mut(process));
    Programs::of(run).roots.borrow_mut().insert(
        process,
        Rc::new(ContainerFiles { source, has_init, opened: RefCell::default(), declared: OnceCell::new() }),
    );
}

/// Returns the files with which a stopped container would start again, unless a snapshot would lack some of its changes.
pub fn save_container(run: &Run, process: ProcessId) -> Option<Snapshot> {
    let root = Rc::clone(Programs::of(run).roots.borrow().get(&process)?);
    let mut world = run.world.borrow_mut();
    let now = world.wall_clock_of(process);
    let disk = world.disks.get_mut(process);
    root.begin(disk, now);
    disk.is_restorable_over(&*root.source).then(|| disk.snapshot())
}

/// Gives a container that has not started the files that [`save_container`] has returned.
pub fn restore_container(run: &Run, process: ProcessId, saved: &Snapshot) {
    let mut world = run.world.borrow_mut();
    let disk = world.disks.get_mut(process);
    disk.restore(saved, Time::ZERO);
    attach_image(disk);
}

fn attach_image(disk: &mut Disk) {
    disk.attach("/");
    disk.set_initial(Of::Path("/"), Attribute::Owner(Some((0, 0))));
}

impl ContainerFiles {
    pub(super) fn of(process: ProcessId) -> Option<Rc<Self>> {
        Programs::of(runtime::try_current()?).roots.borrow().get(&process).cloned()
    }

    /// Prepares the disk for a start of the machine.
    pub(super) fn begin(&self, disk: &mut Disk, now: Time) {
        // A restored disk has lost its image.
        disk.attach("/");
        let mut present = vec![];
        self.source.temporary_directories().iter().for_each(|directory| list(disk, directory, &mut present));
        let declared = self.declared.get_or_init(|| present.clone());
        for path in present.iter().filter(|path| !declared.contains(path) && self.source.is_temporary(path)) {
            // A fault can have made the disk read-only.
            _ = disk.remove_file(path, now).or_else(|_| disk.remove_dir(path, now));
        }
    }

    /// Replaces the real path of an opened file by its path in the image.
    pub(crate) fn shown(&self, real: &str) -> Option<String> {
        self.opened.borrow().get(real).cloned()
    }
}

/// Appends the paths below a directory, each after its content.
fn list(disk: &mut Disk, directory: &str, paths: &mut Vec<String>) {
    for entry in disk.read_dir(directory).unwrap_or_default() {
        let path = format!("{directory}/{}", entry.name);
        if entry.metadata.is_dir {
            list(disk, &path, paths);
        }
        paths.push(path);
    }
}

/// Returns whether the image answers the lookup of a resolved path.
pub(super) fn has_answer(me: &Thread, path: &str) -> bool {
    me.machine().files.root.is_some() && with_disk(me, |disk| disk.ends_in_source(path))
}

/// Fails with EROFS if a resolved path lies in a read-only mount.
pub(crate) fn check_writable(me: &Thread, path: &str) -> Result<(), Errno> {
    let is_read_only = me.machine().files.root.as_ref().is_some_and(|root| root.source.is_read_only(&canonical(path)));
    if is_read_only { Err(Errno(libc::EROFS)) } else { Ok(()) }
}

/// Returns whether a resolved path lies in a mount with `noexec`.
pub(crate) fn forbids_programs(me: &Thread, path: &str) -> bool {
    me.machine().files.root.as_ref().is_some_and(|root| root.source.forbids_programs(&canonical(path)))
}

/// Fails with EXDEV if a file cannot get a second `name`, because that lies in another mount.
pub(crate) fn check_link(me: &Thread, file: &str, name: &str) -> Result<(), Errno> {
    let Some(root) = &me.machine().files.root else { return Ok(()) };
    let [one, other] = [canonical(file), parent_and_name(name).0].map(|path| root.source.mount_point(&path));
    if one == other { Ok(()) } else { Err(Errno(libc::EXDEV)) }
}

/// Fails with EXDEV if a rename leaves its mount.
pub(crate) fn check_rename(me: &Thread, from: &str, to: &str) -> Result<(), Errno> {
    check_link(me, &parent_and_name(from).0, to)
}

/// Fails with EBUSY if a resolved path is that of a mount.
pub(super) fn check_unmounted(me: &Thread, path: &str) -> Result<(), Errno> {
    let Some(root) = &me.machine().files.root else { return Ok(()) };
    let path = canonical(path);
    if root.source.mount_point(&path) == path { Err(Errno(libc::EBUSY)) } else { Ok(()) }
}

/// Opens the real file behind a descriptor, if that is an unchanged file of the image with `len` bytes. The run fails if the
/// real file is missing or has another length.
pub(super) fn open_real(me: &Thread, fd: Fd, len: u64) -> Option<File> {
    let root = me.machine().files.root.as_ref()?;
    let real = imports::untouched_file(me, Of::File(fd))?;
    let path = with_disk(me, |disk| disk.missing_bytes(Of::File(fd)).map(str::to_owned))?;
    let opened = File::open(names::to_real(&real)).and_then(|file| {
        if file.metadata()?.len() == len { Ok(file) } else { Err(std::io::Error::other("its length has changed")) }
    });
    if let Err(error) = &opened {
        let fix = match error.raw_os_error() {
            Some(libc::EMFILE) => "raise `ulimit -n`",
            _ => "if that is in tumult's cache, delete the cache",
        };
        let message = format!("failed to read {path} from `{real}`: {error}; {fix}");
        runtime::current().fail(Cause::Setup { message }, Some(me.process.id));
    }
    root.opened.borrow_mut().insert(real, path);
    opened.ok()
}
