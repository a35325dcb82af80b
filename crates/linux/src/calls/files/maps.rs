//! Memory mappings: `mmap` and related calls. Anonymous memory is real.

use std::ffi::{c_int, c_void};

use libc::off64_t;

use crate::calls::libc_calls;
use crate::errno::Errno;
use crate::files::{Device, OpenFile, PAGE, RealFile, Region, disk, map_real};
use crate::thread::Thread;
use crate::wait::{self, block_on};
use tumult_kernel::disk::{Action, At};

/// Flags for the place and the kind of the memory, which are passed on to the real `mmap`.
const PLACE: c_int = libc::MAP_FIXED | libc::MAP_FIXED_NOREPLACE | libc::MAP_NORESERVE | libc::MAP_POPULATE;

/// The arguments of `mmap`.
#[derive(Clone, Copy)]
struct Wanted {
    address: *mut c_void,
    len: usize,
    protection: c_int,
    flags: c_int,
    fd: c_int,
    offset: off64_t,
}

/// # Safety
/// The contract of `mmap` applies.
unsafe fn map(me: &Thread, wanted: Wanted) -> Result<isize, Errno> {
    let Wanted { address, len, protection, flags, fd, offset } = wanted;
    if flags & libc::MAP_ANONYMOUS != 0 {
        if flags & libc::MAP_FIXED != 0 {
            me.life.files.maps.borrow_mut().remove(address as usize, len);
        }
        // SAFETY: guaranteed by the caller.
        return unsafe { map_real(address, len, protection, flags, -1, 0) }.map(|found| found as isize);
    }
    let open = me.life.open_at(fd)?;
    let offset = u64::try_from(offset).map_err(|_| Errno(libc::EINVAL))?;
    if len == 0 || !offset.is_multiple_of(PAGE) {
        return Err(Errno(libc::EINVAL));
    }
    fits(offset, len)?;
    if let Ok(real) = open.is::<RealFile>(0) {
        if flags & libc::MAP_TYPE != libc::MAP_PRIVATE && protection & libc::PROT_WRITE != 0 {
            return Err(Errno(libc::EACCES));
        }
        // SAFETY: guaranteed by the caller.
        return unsafe { map_real(address, len, protection, flags, real.descriptor()?, offset) }.map(|at| at as isize);
    }
    if open.is::<Device>(0).is_ok() {
        // SAFETY: guaranteed by the caller.
        return unsafe { map_real(address, len, protection, flags | libc::MAP_ANONYMOUS, -1, 0) }.map(|at| at as isize);
    }
    let file = open.is::<OpenFile>(libc::ENODEV)?;
    match file.readable() {
        Err(Errno(libc::EISDIR)) => return Err(Errno(libc::ENODEV)),
        Err(_) => return Err(Errno(libc::EACCES)),
        Ok(_) => {}
    }
    // SAFETY: guaranteed by the caller.
    let found = unsafe {
        match flags & libc::MAP_TYPE {
            libc::MAP_PRIVATE => map_copy(me, file, wanted, offset)?,
            libc::MAP_SHARED | libc::MAP_SHARED_VALIDATE => map_shared(me, file, wanted, offset)?,
            _ => return Err(Errno(libc::EINVAL)),
        }
    };
    Ok(found as isize)
}

/// Checks that a mapping fits into the address space, and ends before the largest offset.
fn fits(offset: u64, len: usize) -> Result<(), Errno> {
    const ADDRESSES: usize = 1 << 48;
    if len > ADDRESSES {
        return Err(Errno(libc::ENOMEM));
    }
    i64::try_from((offset + len as u64).next_multiple_of(PAGE)).map(drop).map_err(|_| Errno(libc::EOVERFLOW))
}

/// Creates a private mapping: new memory with the current contents of the file.
///
/// # Safety
/// The contract of `mmap` applies.
unsafe fn map_copy(me: &Thread, file: &OpenFile, wanted: Wanted, offset: u64) -> Result<*mut c_void, Errno> {
    me.life.files.maps.borrow().take(file.ino);
    let ranges = disk(me, |d| d.data_ranges(file.fd(), offset..offset + wanted.len as u64));
    let mut parts = vec![];
    for range in ranges.map_err(std::io::Error::from)? {
        let mut content = vec![0; (range.end - range.start) as usize];
        file.read_unaligned(&mut content, range.start)?;
        parts.push(((range.start - offset) as usize, content));
    }
    if wanted.flags & libc::MAP_FIXED != 0 {
        me.life.files.maps.borrow_mut().remove(wanted.address as usize, wanted.len);
    }
    let flags = libc::MAP_PRIVATE | libc::MAP_ANONYMOUS | wanted.flags & PLACE;
    let writable = libc::PROT_READ | libc::PROT_WRITE;
    // SAFETY: guaranteed by the caller; the memory is new, and has room for the parts.
    unsafe {
        let found = map_real(wanted.address, wanted.len, writable, flags, -1, 0)?;
        for (at, content) in parts {
            found.cast::<u8>().add(at).copy_from_nonoverlapping(content.as_ptr(), content.len());
        }
        if libc::mprotect(found, wanted.len, wanted.protection) != 0 {
            return Err(std::io::Error::last_os_error().into());
        }
        Ok(found)
    }
}

/// Creates a shared mapping, which uses the same pages as all shared mappings of this part of the file.
///
/// # Safety
/// The contract of `mmap` applies.
unsafe fn map_shared(me: &Thread, file: &OpenFile, wanted: Wanted, offset: u64) -> Result<*mut c_void, Errno> {
    if wanted.flags & libc::MAP_TYPE == libc::MAP_SHARED_VALIDATE && wanted.flags & libc::MAP_SYNC != 0 {
        return Err(Errno(libc::EOPNOTSUPP));
    }
    let writable = file.writable(libc::EACCES);
    if wanted.protection & libc::PROT_WRITE != 0 {
        writable?;
    }
    // A mapping takes the time of one read. Loading its pages takes no further time.
    file.read_unaligned(&mut [0; 1], offset)?;
    let mut maps = me.life.files.maps.borrow_mut();
    if wanted.flags & libc::MAP_FIXED != 0 {
        maps.remove(wanted.address as usize, wanted.len);
    }
    let real = maps.prepare((file.ino, file.fd()), offset, wanted.len as u64, writable.is_ok())?;
    let flags = libc::MAP_SHARED | wanted.flags & PLACE;
    // SAFETY: guaranteed by the caller.
    let found = unsafe { map_real(wanted.address, wanted.len, wanted.protection, flags, real, offset) }?;
    let len = wanted.len.next_multiple_of(PAGE as usize);
    maps.add(Region { address: found as usize, len, ino: file.ino, offset });
    Ok(found)
}

/// # Safety
/// The contract of `munmap` applies.
unsafe fn unmap(me: &Thread, address: *mut c_void, len: usize) -> Result<c_int, Errno> {
    // SAFETY: guaranteed by the caller.
    if unsafe { libc::munmap(address, len) } != 0 {
        return Err(std::io::Error::last_os_error().into());
    }
    me.life.files.maps.borrow_mut().remove(address as usize, len.next_multiple_of(PAGE as usize));
    Ok(0)
}

/// # Safety
/// The contract of `mremap` applies.
unsafe fn remap(
    me: &Thread,
    old: *mut c_void,
    old_len: usize,
    len: usize,
    flags: c_int,
    to: *mut c_void,
) -> Result<isize, Errno> {
    let mut maps = me.life.files.maps.borrow_mut();
    let former = maps.within(old as usize, old_len);
    if let [region] = former.as_slice() {
        let fd = maps.kept(region.ino).ok_or(Errno(libc::EFAULT))?;
        fits(region.offset, len)?;
        maps.take(region.ino);
        maps.prepare((region.ino, fd), region.offset, len as u64, false)?;
    }
    // SAFETY: guaranteed by the caller.
    let found = unsafe { libc::mremap(old, old_len, len, flags, to) };
    if found == libc::MAP_FAILED {
        return Err(std::io::Error::last_os_error().into());
    }
    if let [region] = former.as_slice() {
        let len = len.next_multiple_of(PAGE as usize);
        let moved = Region { address: found as usize, len, ..*region };
        // `replace` does not release the file in between. Where the regions overlap, the new one remains.
        maps.replace(old as usize, old_len, moved);
    }
    Ok(found as isize)
}

/// # Safety
/// The contract of `msync` applies.
unsafe fn sync_memory(me: &Thread, address: *mut c_void, len: usize, flags: c_int) -> Result<c_int, Errno> {
    if flags & !(libc::MS_SYNC | libc::MS_ASYNC | libc::MS_INVALIDATE) != 0
        || flags & (libc::MS_SYNC | libc::MS_ASYNC) == libc::MS_SYNC | libc::MS_ASYNC
        || !(address as u64).is_multiple_of(PAGE)
    {
        return Err(Errno(libc::EINVAL));
    }
    wait::interleave(me);
    let regions = me.life.files.maps.borrow().within(address as usize, len.max(1));
    if regions.is_empty() {
        // SAFETY: guaranteed by the caller.
        let done = unsafe { libc::msync(address, len, flags) };
        return if done == 0 { Ok(0) } else { Err(std::io::Error::last_os_error().into()) };
    }
    for region in regions {
        me.life.files.maps.borrow().take(region.ino);
        let kept = me.life.files.maps.borrow().kept(region.ino);
        if let Some(fd) = kept.filter(|_| flags & libc::MS_SYNC != 0) {
            let skipped = (address as usize).saturating_sub(region.address) as u64;
            let from = region.offset + skipped;
            let end = (address as usize).saturating_add(len).min(region.address + region.len);
            let to = region.offset + (end - region.address) as u64;
            let process = me.life.process;
            let sync = tumult_runtime::disk::gate::perform(process, At::File(fd), Action::Sync, &[], |d, _| {
                d.sync_range(fd, from, to)
            });
            block_on("the disk", sync)?;
        }
    }
    Ok(0)
}

libc_calls! {
    /// Maps a file, or allocates memory. The return type is the address as a number, because -1 reports a failure.
    fn mmap(address: *mut c_void, len: usize, protection: c_int, flags: c_int, fd: c_int, offset: off64_t) -> isize =
        |me| {
            // SAFETY: libc's contract.
            unsafe { map(me, Wanted { address, len, protection, flags, fd, offset }) }
        };
    /// Behaves like `mmap`.
    fn mmap64(address: *mut c_void, len: usize, protection: c_int, flags: c_int, fd: c_int, offset: off64_t) -> isize =
        |me| {
            // SAFETY: libc's contract.
            unsafe { map(me, Wanted { address, len, protection, flags, fd, offset }) }
        };
    /// Removes mappings. Data stored in shared ones is written to the file.
    fn munmap(address: *mut c_void, len: usize) -> c_int = |me| {
        // SAFETY: libc's contract.
        unsafe { unmap(me, address, len) }
    };
    /// Makes data stored in mappings durable.
    fn msync(address: *mut c_void, len: usize, flags: c_int) -> c_int = |me| {
        // SAFETY: libc's contract.
        unsafe { sync_memory(me, address, len, flags) }
    };
    /// Resizes or moves a mapping. C declares the function variadic: see `syscall` in `host`.
    fn mremap(old: *mut c_void, old_len: usize, len: usize, flags: c_int, to: *mut c_void) -> isize = |me| {
        // SAFETY: libc's contract.
        unsafe { remap(me, old, old_len, len, flags, to) }
    };
}
