//! Files and directories as unmodified programs see them: the simulated disk of their process below `/`, a few devices,
//! `/proc` and `/sys`, and a list of paths of the real file system, which are read-only.
//!
//! | file | contents |
//! |---|---|
//! | `location.rs` | resolution of paths |
//! | `names.rs` | names that are not UTF-8 |
//! | `permissions.rs` | owners and permissions |
//! | `etc.rs` | the files of `/etc` |
//! | `real.rs` | the list of real paths, and reading them |
//! | `mounts.rs` | the real paths of remote processes |
//! | `imports.rs`, `root.rs` | files that are imported to the disk; container images |
//! | `current.rs` | the current directory |
//! | `copy.rs` | copies of real files on the disk |
//! | `system/` | `/proc` and `/sys` |
//! | `fifo.rs` | named pipes |
//! | `device.rs` | `/dev/null`, `/dev/zero`, `/dev/urandom` and other devices |
//! | `file.rs`, `flags.rs`, `position.rs` | an open file or directory of the disk |
//! | `stat.rs` | the results of `stat` and `statx` |
//! | `maps.rs` | files that are mapped into memory |
//! | `lock.rs` | `flock` and the locks of `fcntl` |
//! | `watches.rs` | `inotify` |
//! | `accesses.rs` | the places at which a race can hold a thread |
//!
//! May: do whatever the disk's faults do. Every operation takes the disk's time, except lookups on the way to a real path.
//!
//! Must never: write to the real file system, or read a path of it that is not on the list, mounted, in a
//! folder of an ordinary machine, or in an image.

pub(crate) mod accesses;
mod copy;
mod current;
mod device;
pub(crate) mod etc;
mod fifo;
mod file;
mod flags;
pub(crate) mod imports;
mod location;
mod lock;
mod maps;
mod memory;
mod mounts;
pub(crate) mod names;
mod page_set;
pub(crate) mod permissions;
mod position;
mod real;
pub(crate) mod root;
mod stat;
mod system;
mod watches;

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use tumult_base::{ProcessId, Time};
use tumult_kernel::disk::{Disk, DiskError, Of};
use tumult_runtime::runtime;

pub use copy::copy_to_disk;
pub(super) use current::{Directory, Files};
pub(super) use device::Device;
pub(super) use fifo::{Fifos, OpenFifo};
pub(crate) use file::{Entry, OpenFile, perform_at_path, with_disk};
pub(super) use flags::Flags;
pub(super) use location::{Location, canonical, provided_entries, resolve_path, stream_at};
pub(super) use lock::{Locks, Owner, Range, RangeLock};
pub(super) use maps::{Maps, PAGE, Region, data_ranges};
pub(super) use memory::{MemoryFile, anonymous_file, memory_file};
pub use mounts::SYSTEM;
pub(super) use mounts::{Mounts, omit_from_hash};
pub(super) use position::seek_target;
pub(super) use real::executable;
pub(super) use real::{RealDirectory, RealFile};
pub use root::{restore_container, save_container, set_root};
pub(super) use stat::FileStatus;
pub(super) use system::{Node, OpenLink, ThreadName};
pub(super) use watches::{Inotify, Watches};

/// The directory that programs take for a file system in memory.
const SHARED_MEMORY: &str = "/dev/shm";

/// The source, the place and the type of each file system.
const FILE_SYSTEMS: [[&str; 3]; 4] = [
    ["/dev/root", "/", "ext4"],
    ["proc", "/proc", "proc"],
    ["sysfs", "/sys", "sysfs"],
    ["shm", SHARED_MEMORY, "tmpfs"],
];

/// Returns the text of `/proc/self/mounts` and of `/etc/mtab`.
fn mount_table() -> String {
    FILE_SYSTEMS.map(|fields| fields.join(" ") + " rw 0 0\n").concat()
}

/// Returns whether a path of the disk lies in [`SHARED_MEMORY`].
pub(crate) fn is_in_memory(path: &str) -> bool {
    path.contains("/shm") && mounts::is_within(&[SHARED_MEMORY], &canonical(path))
}

/// Directories of a new disk: for temporary files, for shared memory and for sockets, and the home of the user.
const DIRECTORIES: [&str; 5] = ["/tmp", "/var/tmp", "/dev/shm", "/root", "/run"];

/// Reads or changes the disk of a process without taking virtual time.
fn with_disk_of<R>(process: ProcessId, f: impl FnOnce(&mut Disk) -> R) -> R {
    runtime::with(|w| f(w.disks.get_mut(process)))
}

/// Returns the time of a process's monotonic clock in nanoseconds, without counting a read by the program.
fn clock_ns(process: ProcessId) -> u64 {
    runtime::with(|w| w.processes.get(process).clock.deadline_ns(w.now(), Duration::ZERO))
}

fn create_standard_directories(disk: &mut Disk, now: Time) -> Result<(), DiskError> {
    for path in DIRECTORIES {
        disk.create_dir_all(path, now)?;
    }
    for path in ["/tmp", "/var/tmp", SHARED_MEMORY] {
        disk.set_new_mode(Of::Path(path), 0o1777);
    }
    disk.sync_disk()
}

/// File state that the processes of a machine share.
#[derive(Debug)]
pub(super) struct MachineFiles {
    /// Number of files opened so far, which numbers the next one.
    opened: Cell<u64>,
    /// The inode of each file that is open for writing, by the number of its opening.
    writers: Rc<RefCell<BTreeMap<u64, u64>>>,
    pub(super) locks: Rc<RefCell<Locks>>,
    pub(super) maps: Rc<RefCell<Maps>>,
    pub(super) watches: Rc<Watches>,
    pub(super) fifos: Fifos,
    accesses: accesses::Accesses,
    pub(super) mounts: Mounts,
    /// The container image, if the machine has one. It then has no other real files.
    pub(super) root: Option<Rc<root::ContainerFiles>>,
}

impl MachineFiles {
    /// Creates the state of a new incarnation. An empty disk gets the durable directories that programs expect on every
    /// system.
    pub(super) fn new(process: ProcessId) -> Self {
        let root = root::ContainerFiles::of(process);
        runtime::with(|w| {
            let (now, realism) = (w.wall_clock_of(process), w.realism());
            let disk = w.disks.get_mut(process);
            if let Some(root) = &root {
                return root.begin(disk, now);
            }
            if disk.read_dir("/").is_ok_and(|entries| entries.is_empty()) {
                // This fails if a fault has made the disk read-only from the start. It then stays empty.
                let _ = create_standard_directories(disk, now);
            }
            if realism == tumult_kernel::Realism::Typical {
                disk.keep_in_memory(&["/run", SHARED_MEMORY]);
            }
        });
        Self {
            opened: Cell::new(0),
            writers: Rc::default(),
            locks: Rc::default(),
            maps: Rc::new(RefCell::new(Maps::new(process))),
            watches: Rc::new(Watches::new(process)),
            fifos: Fifos::default(),
            accesses: accesses::Accesses::default(),
            mounts: Mounts::new(process),
            root,
        }
    }

    /// Copies the data of mapped files to the disk when the incarnation has ended, as an operating system does.
    pub(super) fn write_back_mappings(&self) {
        self.maps.borrow().write_back_all();
    }

    pub(super) fn is_open_for_writing(&self, ino: u64) -> bool {
        self.writers.borrow().values().any(|it| *it == ino)
    }

    pub(super) fn next_file_number(&self) -> u64 {
        self.opened.replace(self.opened.get() + 1)
    }
}
