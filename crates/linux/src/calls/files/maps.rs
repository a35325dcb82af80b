//! Memory mappings: `mmap` and related calls. Anonymous memory is real.

use std::ffi::c_int;
use std::os::fd::{AsRawFd as _, RawFd};

use libc::off64_t;
use tumult_kernel::disk::{Action, At};
use tumult_runtime::disk::gate;

use crate::arch::page_size;
use crate::errno::Errno;
use crate::files::{Device, MemoryFile, OpenFile, RealFile, Region, anonymous_file, root, with_disk};
use crate::memory::{Pages, Ptr};
use crate::thread::Thread;
use crate::wait::{self, block_on};

/// Flags for the address and the kind of the memory, which are passed on to the real `mmap`.
const PLACEMENT_FLAGS: c_int = libc::MAP_FIXED | libc::MAP_FIXED_NOREPLACE | libc::MAP_NORESERVE | libc::MAP_POPULATE;

/// Maps a file, or allocates memory. Returns the address as a number, because -1 reports a failure.
pub(crate) fn mmap(
    me: &Thread,
    address: usize,
    len: usize,
    protection: c_int,
    flags: c_int,
    fd: c_int,
    offset: off64_t,
) -> Result<usize, Errno> {
    let pages = Pages { address, len };
    if flags & libc::MAP_ANONYMOUS != 0 {
        return map_anonymous(me, pages, protection, flags);
    }
    let open = me.process.open_at(fd)?;
    let offset = u64::try_from(offset).map_err(|_| Errno(libc::EINVAL))?;
    if len == 0 || !offset.is_multiple_of(page_size() as u64) {
        return Err(Errno(libc::EINVAL));
    }
    check_range(offset, len)?;
    if let Some(&MemoryFile { ref file, ino, .. }) = MemoryFile::behind(&open) {
        remove_if_fixed(me, pages, flags);
        let address = pages.map(me, protection, flags, Some((file.as_raw_fd(), offset)))?;
        if flags & libc::MAP_TYPE != libc::MAP_PRIVATE {
            let (owner, len) = (me.process.pid(), len.next_multiple_of(page_size()));
            me.machine().files.maps.borrow_mut().add(Region { owner, address, len, ino, offset, can_sync: false });
            me.machine().files.maps.borrow_mut().keep_open(ino, file);
        }
        return Ok(address);
    }
    if let Ok(real) = open.downcast::<RealFile>(0) {
        return map_read_only(me, pages, protection, flags, (real.descriptor()?, offset));
    }
    if open.downcast::<Device>(0).is_ok() {
        return map_anonymous(me, pages, protection, flags);
    }
    let file = open.downcast::<OpenFile>(libc::ENODEV)?;
    match file.readable() {
        Err(Errno(libc::EISDIR)) => return Err(Errno(libc::ENODEV)),
        Err(_) => return Err(Errno(libc::EACCES)),
        Ok(_) => {}
    }
    if protection & libc::PROT_EXEC != 0 && file.name().is_some_and(|path| root::forbids_programs(me, &path)) {
        return Err(Errno(libc::EPERM));
    }
    if let Some(real) = file.unchanged() {
        remove_if_fixed(me, pages, flags);
        return map_read_only(me, pages, protection, flags, (real.as_raw_fd(), offset));
    }
    match flags & libc::MAP_TYPE {
        libc::MAP_PRIVATE => map_copy(me, pages, protection, flags, file, offset),
        libc::MAP_SHARED | libc::MAP_SHARED_VALIDATE => map_shared(me, pages, protection, flags, file, offset),
        _ => Err(Errno(libc::EINVAL)),
    }
}

/// Removes mappings. Data stored in shared ones is written to the file.
pub(crate) fn munmap(me: &Thread, address: usize, len: usize) -> Result<(), Errno> {
    Pages { address, len }.unmap(me)?;
    me.machine().files.maps.borrow_mut().remove(me.process.pid(), address, len.next_multiple_of(page_size()));
    Ok(())
}

/// Resizes or moves a mapping.
pub(crate) fn mremap(
    me: &Thread,
    old: usize,
    old_len: usize,
    len: usize,
    flags: c_int,
    to: usize,
) -> Result<usize, Errno> {
    let mut maps = me.machine().files.maps.borrow_mut();
    let former = maps.within(me.process.pid(), old, old_len);
    if let [region] = former.as_slice()
        && let Some(fd) = maps.disk_fd(region.ino)
    {
        check_range(region.offset, len)?;
        maps.write_back(region.ino);
        maps.prepare((region.ino, fd), region.offset, len as u64, false)?;
    }
    let address = Pages { address: old, len: old_len }.remap(me, Pages { address: to, len }, flags)?;
    if let [region] = former.as_slice() {
        // `replace` does not release the file in between. Where the regions overlap, the new one remains.
        maps.replace(old, old_len, Region { address, len: len.next_multiple_of(page_size()), ..*region });
    }
    Ok(address)
}

/// Makes data stored in mappings durable.
pub(crate) fn msync(me: &Thread, address: usize, len: usize, flags: c_int) -> Result<(), Errno> {
    if flags & !(libc::MS_SYNC | libc::MS_ASYNC | libc::MS_INVALIDATE) != 0
        || flags & (libc::MS_SYNC | libc::MS_ASYNC) == libc::MS_SYNC | libc::MS_ASYNC
        || !(address as u64).is_multiple_of(page_size() as u64)
    {
        return Err(Errno(libc::EINVAL));
    }
    wait::interleave(me);
    let regions = me.machine().files.maps.borrow().within(me.process.pid(), address, len.max(1));
    if regions.is_empty() {
        return Pages { address, len }.sync(me, flags);
    }
    for region in regions {
        me.machine().files.maps.borrow().write_back(region.ino);
        let fd = me.machine().files.maps.borrow().disk_fd(region.ino);
        if let Some(fd) = fd.filter(|_| flags & libc::MS_SYNC != 0 && region.can_sync) {
            let from = region.offset + address.saturating_sub(region.address) as u64;
            let end = address.saturating_add(len).min(region.address + region.len);
            let to = region.offset + (end - region.address) as u64;
            let sync = gate::perform(me.process.id, At::File(fd), Action::Sync, &[], |d, _| {
                d.sync_range(fd, from..to, tumult_kernel::disk::Synced::Data)
            });
            block_on("the disk", sync)?;
        }
    }
    Ok(())
}

/// Checks that a mapping fits into the address space, and ends before the largest offset.
fn check_range(offset: u64, len: usize) -> Result<(), Errno> {
    const ADDRESSES: usize = 1 << 48;
    if len > ADDRESSES {
        return Err(Errno(libc::ENOMEM));
    }
    i64::try_from((offset + len as u64).next_multiple_of(page_size() as u64))
        .map(drop)
        .map_err(|_| Errno(libc::EOVERFLOW))
}

/// Ends the shared mappings that a new one with `MAP_FIXED` replaces.
fn remove_if_fixed(me: &Thread, pages: Pages, flags: c_int) {
    if flags & libc::MAP_FIXED != 0 {
        me.machine().files.maps.borrow_mut().remove(me.process.pid(), pages.address, pages.len);
    }
}

/// Allocates memory. If it is shared, children will have the same pages, and can wait at futexes in them.
fn map_anonymous(me: &Thread, pages: Pages, protection: c_int, flags: c_int) -> Result<usize, Errno> {
    remove_if_fixed(me, pages, flags);
    // A snapshot restores shared memory through its file.
    let needs_file = flags & libc::MAP_TYPE == libc::MAP_SHARED && me.process.remote.is_some();
    let real = needs_file.then(|| anonymous_file(pages.len as u64)).flatten();
    let file = real.as_ref().map(|real| (real.as_raw_fd(), 0));
    let address = pages.map(me, protection, flags & !libc::MAP_ANONYMOUS, file)?;
    if flags & libc::MAP_TYPE != libc::MAP_PRIVATE {
        let mut maps = me.machine().files.maps.borrow_mut();
        let (owner, len, ino) = (me.process.pid(), pages.len.next_multiple_of(page_size()), maps.next_anonymous());
        maps.add(Region { owner, address, len, ino, offset: 0, can_sync: false });
        real.inspect(|real| maps.keep_open(ino, real));
    }
    Ok(address)
}

/// Maps a real file that is open for reading, from an offset on.
fn map_read_only(
    me: &Thread,
    pages: Pages,
    protection: c_int,
    flags: c_int,
    from: (RawFd, u64),
) -> Result<usize, Errno> {
    if flags & libc::MAP_TYPE != libc::MAP_PRIVATE && protection & libc::PROT_WRITE != 0 {
        return Err(Errno(libc::EACCES));
    }
    pages.map(me, protection, flags, Some(from))
}

/// Creates a private mapping: new memory with the current contents of the file.
fn map_copy(
    me: &Thread,
    pages: Pages,
    protection: c_int,
    flags: c_int,
    file: &OpenFile,
    offset: u64,
) -> Result<usize, Errno> {
    me.machine().files.maps.borrow().write_back(file.ino);
    // The code of an executable is examined as a whole file.
    if protection & libc::PROT_EXEC != 0 && me.process.remote.is_some() {
        let copy = file.real_copy()?;
        remove_if_fixed(me, pages, flags);
        return pages.map(me, protection, flags, Some((copy.as_raw_fd(), offset)));
    }
    let ranges = with_disk(me, |d| d.data_ranges(file.fd(), offset..offset + pages.len as u64));
    let mut parts = vec![];
    for range in ranges.map_err(std::io::Error::from)? {
        let mut content = vec![0; (range.end - range.start) as usize];
        file.read_unaligned(&mut content, range.start)?;
        parts.push(((range.start - offset) as usize, content));
    }
    remove_if_fixed(me, pages, flags);
    let address =
        pages.map(me, libc::PROT_READ | libc::PROT_WRITE, libc::MAP_PRIVATE | flags & PLACEMENT_FLAGS, None)?;
    for (at, content) in parts {
        Ptr::new(address + at).write_slice(me, &content)?;
    }
    Pages { address, ..pages }.protect(me, protection)?;
    Ok(address)
}

/// Creates a shared mapping, which uses the same pages as all shared mappings of this part of the file.
fn map_shared(
    me: &Thread,
    pages: Pages,
    protection: c_int,
    flags: c_int,
    file: &OpenFile,
    offset: u64,
) -> Result<usize, Errno> {
    if flags & libc::MAP_TYPE == libc::MAP_SHARED_VALIDATE && flags & libc::MAP_SYNC != 0 {
        return Err(Errno(libc::EOPNOTSUPP));
    }
    let writable = file.writable(libc::EACCES);
    if protection & libc::PROT_WRITE != 0 {
        writable?;
    }
    // A mapping takes the time of one read. Loading its pages takes no further time.
    file.read_unaligned(&mut [0; 1], offset)?;
    remove_if_fixed(me, pages, flags);
    let mut maps = me.machine().files.maps.borrow_mut();
    let real = maps.prepare((file.ino, file.fd()), offset, pages.len as u64, writable.is_ok())?;
    let address = pages.map(me, protection, libc::MAP_SHARED | flags & PLACEMENT_FLAGS, Some((real, offset)))?;
    let (owner, len) = (me.process.pid(), pages.len.next_multiple_of(page_size()));
    maps.add(Region { owner, address, len, ino: file.ino, offset, can_sync: file.writable(0).is_ok() });
    Ok(address)
}
