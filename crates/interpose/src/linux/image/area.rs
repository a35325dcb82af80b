//! The memory of the images: equal parts of one address range.
//!
//! A forked process maps its images at the addresses that were reserved before the fork. The process that forks can map
//! them in advance, so that the forked ones only copy the pages that they change.

use std::ffi::{c_int, c_void};
use std::io;
use std::ops::Range;
use std::os::fd::AsRawFd as _;
use std::ptr;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, Ordering};

use super::atomics::Code;
use super::executable::{Executable, load, unreadable};
use super::{counters, file, original, unwind};
use crate::Assumption;
use crate::linux::audit;
use crate::linux::heap::is_in_library;

/// Maximum number of images at a time.
const SLOTS: usize = 512;
/// The distance of each image from the original is a multiple of the first of these for which the address space suffices;
/// that of valgrind is small. [`redirect`](super::Image::redirect) relies on it.
const ALIGNMENTS: [usize; 2] = [1 << 32, 1 << 24];
/// Maximum size of variables that are reset in place, in bytes.
const IN_PLACE_RESET_BYTES_MAX: usize = 4 << 20;
static ZEROS: [u8; 4 << 10] = [0; _];
pub(super) const READ_WRITE: c_int = libc::PROT_READ | libc::PROT_WRITE;

/// The reserved address range, and the executable whose images it contains.
#[derive(Debug)]
pub(super) struct Area {
    pub(super) executable: Executable,
    /// The code with stubs for atomic operations, and the first address of the original that includes them.
    pub(super) code: Option<Code>,
    first: usize,
    pub(super) is_old_libc: bool,
    /// The argument list of the program: its path, and a null pointer.
    pub(super) arguments: [usize; 2],
    begin: usize,
    /// The length of a slot.
    stride: usize,
    /// Whether an image uses the slot.
    taken: [AtomicBool; SLOTS],
    /// Whether the slot has code and constants.
    mapped: [AtomicBool; SLOTS],
    /// Whether the slot also has variables, which still have their initial values.
    ready: [AtomicBool; SLOTS],
}

static AREA: OnceLock<Result<Area, String>> = OnceLock::new();

/// Returns the distance of the image that contains `at`: 0 for the original and for other memory.
#[inline]
pub(super) fn distance_of(at: usize) -> usize {
    Area::existing().and_then(|area| area.slot_of(at).map(|slot| area.distance(slot))).unwrap_or(0)
}

impl Area {
    /// Returns the area of the program; creates it at the first call.
    pub(super) fn get_or_create() -> Result<&'static Self, &'static str> {
        AREA.get_or_init(Self::create).as_ref().map_err(String::as_str)
    }

    /// Returns the area if an image has been created.
    pub(super) fn existing() -> Option<&'static Self> {
        // The unwinder asks on the threads of programs, but the load is no atomic operation of theirs.
        crate::outside(|| AREA.get())?.as_ref().ok()
    }

    /// Returns the distances of the images whose code is mapped.
    pub(super) fn mapped(&self) -> impl Iterator<Item = usize> {
        let mapped = (0..SLOTS).filter(|slot| self.mapped[*slot].load(Ordering::Acquire));
        mapped.map(|slot| self.distance(slot))
    }

    fn create() -> Result<Self, String> {
        check_allocator()?;
        if !unwind::is_defined_here() {
            return Err("the test program has its own definitions of the unwinder's functions".into());
        }
        let executable = Executable::read()?;
        let code = Code::of(&executable);
        let pages = code.as_ref().map_or(executable.pages.start, |code| code.stubs.start)..executable.pages.end;
        let (begin, stride) = reserve(&pages, ALIGNMENTS[0]).or_else(|_| reserve(&pages, ALIGNMENTS[1]))?;
        // SAFETY: `getauxval` only reads the vector that the kernel passed to the program.
        let path = unsafe { libc::getauxval(libc::AT_EXECFN) } as usize;
        let unset = || [const { AtomicBool::new(false) }; SLOTS];
        let is_old_libc = unwind::is_old_libc();
        let (taken, mapped, ready) = (unset(), unset(), unset());
        Ok(Self {
            executable,
            code,
            first: pages.start,
            is_old_libc,
            arguments: [path, 0],
            begin,
            stride,
            taken,
            mapped,
            ready,
        })
    }

    /// Returns the slot that contains an address.
    #[inline]
    fn slot_of(&self, at: usize) -> Option<usize> {
        let offset = at.wrapping_sub(self.begin);
        (offset < SLOTS * self.stride).then(|| offset / self.stride)
    }

    /// Returns the difference between an address in a slot and the same one in the original.
    pub(super) fn distance(&self, slot: usize) -> usize {
        self.begin + slot * self.stride - self.first
    }

    /// Reserves a slot, and maps an image there.
    pub(super) fn take(&self) -> Result<usize, String> {
        if !Assumption::PanicLayout.holds() {
            return Err("tumult does not know the layout of panics in this version of Rust".into());
        }
        let slot = self.taken.iter().position(|taken| !taken.swap(true, Ordering::Acquire));
        let slot = slot.ok_or_else(|| format!("{SLOTS} processes have their own already"))?;
        let mapped = if self.ready[slot].swap(false, Ordering::Acquire) { Ok(()) } else { self.map_image(slot) };
        mapped.inspect_err(|_| self.taken[slot].store(false, Ordering::Release)).map(|()| slot)
    }

    /// Maps an image in the slot that contains an address, if any, for processes that are forked later.
    pub(super) fn prepare(&self, at: usize) {
        if let Some(slot) = self.slot_of(at)
            && !self.taken[slot].load(Ordering::Acquire)
            && !self.ready[slot].load(Ordering::Acquire)
        {
            self.ready[slot].store(self.map_image(slot).is_ok(), Ordering::Release);
        }
    }

    fn map_image(&self, slot: usize) -> Result<(), String> {
        self.map_code(slot).and_then(|()| self.map_variables(slot, false))
    }

    /// Lets another image use the slot.
    ///
    /// # Safety
    /// No code runs in the image, or will continue to.
    pub(super) unsafe fn release(&self, slot: usize) {
        // SAFETY: the slot is taken, so its variables are mapped, and no code counts there any more.
        unsafe { counters::add(&self.executable.counters, self.distance(slot)) };
        self.taken[slot].store(false, Ordering::Release);
    }

    /// Maps code and constants. They stay mapped, because the heap may contain pointers to them.
    fn map_code(&self, slot: usize) -> Result<(), String> {
        if self.mapped[slot].load(Ordering::Acquire) {
            return Ok(());
        }
        let (distance, constants) = (self.distance(slot), &self.executable.constants);
        let file = file::open().map_err(unreadable)?;
        let flags = libc::MAP_PRIVATE | libc::MAP_FIXED;
        for segment in &self.executable.segments {
            let from = Some((file.as_raw_fd(), segment.offset));
            map(segment.pages.start + distance, segment.pages.len(), segment.access, flags, from)?;
        }
        self.code.iter().try_for_each(|code| code.map(distance))?;
        if !constants.is_empty() {
            let to = constants.start + distance;
            map(to, constants.len(), READ_WRITE, flags | libc::MAP_ANONYMOUS, None)?;
            // SAFETY: the memory is new. The constants of the original have the same size and are never written.
            unsafe {
                ptr::copy_nonoverlapping(constants.start as *const u8, to as *mut u8, constants.len());
                relocate(&self.executable.constant_pointers, distance, distance);
                libc::mprotect(to as *mut c_void, constants.len(), libc::PROT_READ);
            }
        }
        self.mapped[slot].store(true, Ordering::Release);
        Ok(())
    }

    /// Gives the variables their initial values.
    ///
    /// # Safety
    /// No code runs in the image, or will continue to.
    pub(super) unsafe fn reset(&self, slot: usize) -> Result<(), String> {
        // SAFETY: the image is mapped, and no code counts there while it is reset.
        unsafe { counters::add(&self.executable.counters, self.distance(slot)) };
        self.map_variables(slot, true)
    }

    /// Gives the variables their initial values. The caller owns the slot, in which no code runs.
    fn map_variables(&self, slot: usize, is_mapped: bool) -> Result<(), String> {
        let Executable { variables, initial, variable_pointers, .. } = &self.executable;
        let distance = self.distance(slot);
        let to = variables.start + distance;
        if is_mapped && audit::is_on() && variables.len() <= IN_PLACE_RESET_BYTES_MAX {
            // A new mapping would end the audit.
            // SAFETY: the audit shows that the variables are still mapped and writable.
            let all = unsafe { std::slice::from_raw_parts_mut(to as *mut u8, variables.len()) };
            all.chunks_mut(ZEROS.len()).filter(|page| **page != ZEROS).for_each(|page| page.fill(0));
        } else {
            // New memory consists of zeros.
            map(to, variables.len(), READ_WRITE, libc::MAP_PRIVATE | libc::MAP_ANONYMOUS | libc::MAP_FIXED, None)?;
        }
        // SAFETY: the memory is unused, and has room for the variables of the executable.
        unsafe {
            ptr::copy_nonoverlapping(initial.as_ptr(), to as *mut u8, initial.len());
            relocate(variable_pointers, distance, distance);
            original::set_distance(distance);
        }
        Ok(())
    }
}

/// Reserves addresses for all slots, but no memory. Returns the first address and the length of a slot.
fn reserve(pages: &Range<usize>, alignment: usize) -> Result<(usize, usize), String> {
    let stride = pages.len().next_multiple_of(alignment);
    let private = libc::MAP_PRIVATE | libc::MAP_ANONYMOUS | libc::MAP_NORESERVE;
    let reserved = map(0, SLOTS * stride + alignment, libc::PROT_NONE, private, None)?;
    let skipped = pages.start.wrapping_sub(reserved) % alignment;
    Ok((reserved + skipped, stride))
}

/// Adds `distance` to the words at these addresses, each moved by `offset`.
///
/// # Safety
/// The words are writable there.
unsafe fn relocate(words: &[usize], offset: usize, distance: usize) {
    for at in words {
        let at = at.wrapping_add(offset);
        // SAFETY: each word lies in the memory that the caller has just mapped for writing.
        unsafe { (at as *mut usize).write_unaligned(load(at).wrapping_add(distance)) };
    }
}

/// Maps memory at `at`, or anywhere if this is 0, and returns its address. `from` is a file and an offset.
pub(super) fn map(
    at: usize,
    len: usize,
    access: c_int,
    flags: c_int,
    from: Option<(c_int, i64)>,
) -> Result<usize, String> {
    let (file, offset) = from.unwrap_or((-1, 0));
    // SAFETY: with MAP_FIXED, the callers pass addresses in a slot that they own; otherwise the memory is new.
    mapped_address(unsafe { libc::mmap(at as *mut c_void, len, access, flags, file, offset) })
}

pub(super) fn mapped_address(address: *mut c_void) -> Result<usize, String> {
    if address == libc::MAP_FAILED {
        return Err(format!("the kernel refused memory ({})", io::Error::last_os_error()));
    }
    Ok(address as usize)
}

/// Fails unless the memory of Rust's heap comes from a shared library. Other allocators are part of the executable and keep their
/// state in its statics, so each image would have its own, but memory is passed from one image to another.
fn check_allocator() -> Result<(), String> {
    if is_in_library() {
        return Ok(());
    }
    Err("the test program has a custom global allocator; move `#[global_allocator]` from the library to \
         main.rs, and there write `#[cfg(not(test))]` above it"
        .into())
}
