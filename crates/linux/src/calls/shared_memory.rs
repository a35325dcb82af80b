//! Memory that processes share without a name in the file system: System V segments, and `memfd_create`.

use std::ffi::{c_int, c_uint};
use std::fs::File;
use std::os::fd::AsRawFd as _;
use std::rc::Rc;

use libc::{key_t, pid_t, shmid_ds};

use super::files::{maps, read_path};
use crate::arch::page_size;
use crate::errno::Errno;
use crate::files::{MemoryFile, RealFile, Region, memory_file};
use crate::memory::{Pages, Ptr, zeroed};
use crate::thread::Thread;

/// Maximum size of a segment in bytes.
const SEGMENT_LEN_MAX: usize = 1 << 40;
/// The flag of `shmctl` for the current layout of its structure, which is the only one here.
pub(super) const IPC_64: c_int = 0x100;

struct Segment {
    id: c_int,
    /// `IPC_PRIVATE` also after a removal, which takes effect when no process has the segment attached.
    key: key_t,
    is_removed: bool,
    len: usize,
    access: libc::ipc_perm,
    creator: pid_t,
    /// The number of the memory in its mappings.
    memory: u64,
    real: File,
}

/// The System V segments of a machine.
#[derive(Default)]
pub(crate) struct Segments {
    all: Vec<Segment>,
    last_id: c_int,
}

/// Calls `f` with the segments that exist.
fn with_segments<R>(me: &Thread, f: impl FnOnce(&mut Segments) -> R) -> R {
    let mut segments = me.machine().segments.borrow_mut();
    segments.all.retain(|segment| !segment.is_removed || attachments(me, segment) > 0);
    f(&mut segments)
}

fn attachments(me: &Thread, segment: &Segment) -> usize {
    me.machine().files.maps.borrow().count(segment.memory)
}

impl Segments {
    fn find(&mut self, id: c_int) -> Result<&mut Segment, Errno> {
        self.all.iter_mut().find(|segment| segment.id == id).ok_or(Errno(libc::EINVAL))
    }
}

/// Returns the owner and the permissions of a new object of System V. They are not enforced.
pub(super) fn new_access(me: &Thread, flags: c_int) -> libc::ipc_perm {
    let mut access = zeroed::<shmid_ds>().shm_perm;
    [(access.uid, access.gid), (access.cuid, access.cgid)] = [me.process.owner(); 2];
    access.mode = (flags & 0o777) as _;
    access
}

pub(super) const fn change_access(access: &mut libc::ipc_perm, new: libc::ipc_perm) {
    (access.uid, access.gid, access.mode) = (new.uid, new.gid, new.mode & 0o777);
}

/// Finds or creates a segment.
pub(super) fn shmget(me: &Thread, key: key_t, len: usize, flags: c_int) -> Result<c_int, Errno> {
    let has = |flag| flags & flag == flag;
    with_segments(me, |segments| match segments.all.iter().find(|s| s.key == key && key != libc::IPC_PRIVATE) {
        Some(_) if has(libc::IPC_CREAT | libc::IPC_EXCL) => Err(Errno(libc::EEXIST)),
        Some(found) if len > found.len => Err(Errno(libc::EINVAL)),
        Some(found) => Ok(found.id),
        None if key != libc::IPC_PRIVATE && !has(libc::IPC_CREAT) => Err(Errno(libc::ENOENT)),
        None if !(1..=SEGMENT_LEN_MAX).contains(&len) => Err(Errno(libc::EINVAL)),
        None if has(libc::SHM_HUGETLB) => Err(Errno(libc::ENOMEM)),
        None => {
            let real = memory_file()?;
            real.set_len((len as u64).next_multiple_of(page_size() as u64))?;
            segments.last_id += 1;
            let (id, access, creator) = (segments.last_id, new_access(me, flags), me.process.pid());
            let memory = me.machine().files.maps.borrow_mut().next_anonymous();
            segments.all.push(Segment { id, key, is_removed: false, len, access, creator, memory, real });
            Ok(id)
        }
    })
}

/// Maps a segment, and returns its address.
pub(super) fn shmat(me: &Thread, id: c_int, address: usize, flags: c_int) -> Result<usize, Errno> {
    let address = if flags & libc::SHM_RND == 0 { address } else { address - address % page_size() };
    let protection = libc::PROT_READ | if flags & libc::SHM_RDONLY == 0 { libc::PROT_WRITE } else { 0 };
    let placement = if address == 0 { 0 } else { libc::MAP_FIXED_NOREPLACE };
    with_segments(me, |segments| {
        let segment = segments.find(id)?;
        let (len, file) = (segment.len.next_multiple_of(page_size()), (segment.real.as_raw_fd(), 0));
        let mapped = Pages { address, len }.map(me, protection, libc::MAP_SHARED | placement, Some(file));
        let address = mapped.map_err(|error| if error.0 == libc::EEXIST { Errno(libc::EINVAL) } else { error })?;
        let region = Region { owner: me.process.pid(), address, len, ino: segment.memory, offset: 0, can_sync: false };
        me.machine().files.maps.borrow_mut().add(region);
        Ok(address)
    })
}

pub(super) fn shmdt(me: &Thread, address: usize) -> Result<(), Errno> {
    let region = me.machine().files.maps.borrow().within(me.process.pid(), address, 1).pop();
    let is_segment =
        |region: &Region| with_segments(me, |segments| segments.all.iter().any(|s| s.memory == region.ino));
    let region = region.filter(|region| region.address == address && is_segment(region));
    maps::munmap(me, address, region.ok_or(Errno(libc::EINVAL))?.len)
}

/// Describes or removes a segment. Its times are reported as zero.
pub(super) fn shmctl(me: &Thread, id: c_int, command: c_int, into: Ptr<shmid_ds>) -> Result<(), Errno> {
    with_segments(me, |segments| {
        let segment = segments.find(id)?;
        match command & !IPC_64 {
            libc::IPC_RMID => (segment.key, segment.is_removed) = (libc::IPC_PRIVATE, true),
            libc::IPC_STAT => {
                let mut status: shmid_ds = zeroed();
                status.shm_perm = segment.access;
                status.shm_perm.__key = segment.key;
                (status.shm_segsz, status.shm_cpid) = (segment.len, segment.creator);
                status.shm_nattch = attachments(me, segment) as _;
                into.write(me, status)?;
            }
            libc::IPC_SET => change_access(&mut segment.access, into.read(me)?.shm_perm),
            libc::SHM_LOCK | libc::SHM_UNLOCK => {}
            _ => return Err(Errno::refused(libc::EINVAL, format!("shmctl with command {command}"))),
        }
        Ok(())
    })
}

/// Creates a file without a name.
pub(super) fn memfd_create(me: &Thread, name: Ptr<u8>, flags: c_uint) -> Result<c_int, Errno> {
    let path = format!("/memfd:{} (deleted)", read_path(me, name)?);
    if flags & !(libc::MFD_CLOEXEC | libc::MFD_ALLOW_SEALING) != 0 {
        return Err(Errno::refused(libc::EINVAL, "memfd_create with huge pages or flags of execution"));
    }
    let file = RealFile::of_memory(&path, MemoryFile::create(me, flags)?);
    me.process.install(Rc::new(file), libc::O_RDWR | if flags & libc::MFD_CLOEXEC == 0 { 0 } else { libc::O_CLOEXEC })
}
