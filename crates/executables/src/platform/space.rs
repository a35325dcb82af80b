//! The address space of an executable. The simulator chooses every address, so that they are the same in each run without
//! `personality`, which containers forbid.

use std::cell::OnceCell;
use std::ffi::c_int;
use std::io;
use std::ops::Range;
use std::os::fd::RawFd;
use std::rc::Rc;

use libc::{MAP_FIXED, MAP_FIXED_NOREPLACE, MREMAP_FIXED, MREMAP_MAYMOVE};
use tumult_linux::remote::Pages;
use tumult_linux::snapshots::ANONYMOUS_FILE;

use crate::confinement::{MAP_FILE, SCRATCH};
use crate::ranges::Ranges;
use crate::stacks::Code;
use crate::tracee::Tracee;

pub(crate) const PAGE: usize = 4096;

/// The first page of the simulator, beyond the reach of the program. The kernel puts nothing here at `execve`.
pub(crate) const OWN_PAGES: usize = ADDRESS_END;
/// The addresses for `brk`.
const HEAP: Range<usize> = 0x2000_0000_0000..0x2100_0000_0000;
/// The addresses for mappings, which are placed from the top, as by Linux. `AddressSanitizer` needs those below the
/// heap, and some below `0x6400_0000_0000`.
const MAPPINGS: Range<usize> = HEAP.end..0x6e00_0000_0000;
/// The same for `MAP_32BIT`.
const LOW_MAPPINGS: Range<usize> = 1 << 30..1 << 31;
/// The end of the main thread's stack.
pub(crate) const STACK_END: usize = 0x6e80_0000_0000;
/// The end of the addresses that a program can ask for. Pages of the kernel may remain above it.
pub(crate) const ADDRESS_END: usize = 0x6f00_0000_0000;
/// The lowest address that any Linux lets a program map.
const ADDRESS_START: usize = 1 << 16;

/// The flags of `mmap` that reach the kernel. The effect of the others would depend on the real machine.
const REAL_FLAGS: c_int = libc::MAP_TYPE | libc::MAP_ANONYMOUS | libc::MAP_NORESERVE;

/// One of the mappings that load a file. It may be anonymous.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Part {
    pub(crate) pages: Pages,
    pub(crate) protection: c_int,
    pub(crate) flags: c_int,
    pub(crate) offset: u64,
}

impl Part {
    /// Returns the first four arguments of the real `mmap`.
    const fn arguments(&self) -> [usize; 4] {
        [self.pages.address, self.pages.len, self.protection as usize, (self.flags & REAL_FLAGS | MAP_FIXED) as usize]
    }
}

#[derive(Clone, Debug)]
pub(crate) struct Space {
    mapped: Ranges,
    heap_end: usize,
    /// The mappings with code, once a stack has needed them. Reading them costs much more than a stack.
    pub(crate) code: OnceCell<Rc<Code>>,
}

impl Space {
    pub(crate) fn new() -> Self {
        Self { mapped: Ranges::default(), heap_end: HEAP.start, code: OnceCell::new() }
    }

    /// Removes all mappings of the program.
    pub(crate) fn clear(&mut self, tracee: &Tracee) -> io::Result<()> {
        tracee.call(libc::SYS_munmap, &[0, ADDRESS_END])?;
        *self = Self::new();
        Ok(())
    }

    /// Behaves like `mmap`. `file` is a descriptor of the simulator, and an offset.
    pub(crate) fn map(
        &mut self,
        tracee: &Tracee,
        pages: Pages,
        protection: c_int,
        flags: c_int,
        file: Option<(RawFd, u64)>,
    ) -> io::Result<usize> {
        let pages = Pages { address: self.place(pages, flags)?, ..pages };
        if file.is_some() || protection & libc::PROT_EXEC != 0 {
            self.code.take();
        }
        map_at(tracee, pages, protection, flags, file).inspect(|_| self.mapped.insert(extent(pages)))
    }

    /// Makes several mappings at their exact addresses with a single stop. After an error, some of them may exist.
    pub(crate) fn map_parts(&mut self, tracee: &Tracee, fd: RawFd, parts: &[Part]) -> io::Result<()> {
        self.code.take();
        for part in parts {
            self.place(part.pages, MAP_FIXED)?;
            self.mapped.insert(extent(part.pages));
        }
        map_parts_at(tracee, fd, parts)
    }

    /// Returns the address for a new mapping.
    pub(crate) fn place(&self, pages: Pages, flags: c_int) -> io::Result<usize> {
        let wanted = extent(pages);
        let is_possible = wanted.start >= ADDRESS_START && wanted.end <= ADDRESS_END;
        let is_free = is_possible && !self.mapped.overlaps(&wanted);
        let found = if flags & libc::MAP_HUGETLB != 0 {
            None
        } else if flags & MAP_FIXED_NOREPLACE != 0 && is_possible && !is_free {
            return Err(io::Error::from_raw_os_error(libc::EEXIST));
        } else if flags & (MAP_FIXED | MAP_FIXED_NOREPLACE) != 0 {
            is_possible.then_some(pages.address)
        } else if is_free && pages.address.is_multiple_of(PAGE) {
            Some(pages.address)
        } else {
            let within = if flags & libc::MAP_32BIT == 0 { MAPPINGS } else { LOW_MAPPINGS };
            self.mapped.highest_gap(extent(Pages { address: 0, ..pages }).end, &within)
        };
        found.ok_or_else(|| io::Error::from_raw_os_error(libc::ENOMEM))
    }

    /// Behaves like `mremap`.
    pub(crate) fn remap(&mut self, tracee: &Tracee, old: Pages, new: Pages, flags: c_int) -> io::Result<usize> {
        let call = |flags: c_int, to| {
            tracee.call(libc::SYS_mremap, &[old.address, own_len(old)?, new.len, flags as usize, to])
        };
        let moved = || call(flags | MREMAP_FIXED, self.place(Pages { address: 0, ..new }, 0)?);
        let address = match flags {
            MREMAP_MAYMOVE => call(0, 0).or_else(|_| moved())?,
            _ if flags & (MREMAP_MAYMOVE | MREMAP_FIXED) == MREMAP_MAYMOVE => moved()?,
            _ if flags & MREMAP_FIXED != 0 => call(flags, self.place(new, MAP_FIXED)?)?,
            _ => call(flags, 0)?,
        };
        if flags & libc::MREMAP_DONTUNMAP == 0 {
            self.mapped.remove(extent(old));
        }
        self.mapped.insert(extent(Pages { address, ..new }));
        Ok(address)
    }

    /// Behaves like `munmap`.
    pub(crate) fn unmap(&mut self, tracee: &Tracee, pages: Pages) -> io::Result<()> {
        tracee.call(libc::SYS_munmap, &[pages.address, own_len(pages)?])?;
        self.mapped.remove(extent(pages));
        Ok(())
    }

    pub(crate) const fn has_heap(&self) -> bool {
        self.heap_end > HEAP.start
    }

    /// Behaves like the system call `brk`: returns the new end of the heap, or the old one if it cannot be moved.
    pub(crate) fn move_heap_end(&mut self, tracee: &Tracee, end: usize) -> usize {
        if HEAP.contains(&end) {
            let [old, new] = [self.heap_end, end].map(|end| end.next_multiple_of(PAGE));
            let pages = Pages { address: old.min(new), len: old.abs_diff(new) };
            let flags = libc::MAP_PRIVATE | libc::MAP_ANONYMOUS | MAP_FIXED_NOREPLACE;
            let is_moved = match new.cmp(&old) {
                std::cmp::Ordering::Less => self.unmap(tracee, pages).is_ok(),
                std::cmp::Ordering::Equal => true,
                std::cmp::Ordering::Greater => {
                    self.map(tracee, pages, libc::PROT_READ | libc::PROT_WRITE, flags, None).is_ok()
                }
            };
            if is_moved {
                self.heap_end = end;
            }
        }
        self.heap_end
    }
}

/// Makes a real mapping at exactly these addresses.
pub(crate) fn map_at(
    tracee: &Tracee,
    pages: Pages,
    protection: c_int,
    flags: c_int,
    file: Option<(RawFd, u64)>,
) -> io::Result<usize> {
    let part = Part { pages, protection, flags, offset: file.map_or(0, |(_, offset)| offset) };
    let Some((fd, _)) = file else {
        return tracee.call(libc::SYS_mmap, &part.arguments());
    };
    map_parts_at(tracee, fd, &[part]).map(|()| pages.address)
}

/// Makes real mappings of a descriptor of the simulator, in this order.
fn map_parts_at(tracee: &Tracee, fd: RawFd, parts: &[Part]) -> io::Result<()> {
    const PATH_LEN: usize = 64;
    const ROWS_MAX: usize = (PAGE - PATH_LEN) / size_of::<[usize; 5]>();
    // SAFETY: the call accesses no memory.
    let status = unsafe { libc::fcntl(fd, libc::F_GETFL) };
    // The process opens the file with the same mode, so that `mprotect` cannot make a shared mapping of a real file writable.
    let mode = if status & libc::O_ACCMODE == libc::O_RDWR { libc::O_RDWR } else { libc::O_RDONLY };
    parts.chunks(ROWS_MAX).try_for_each(|rows| {
        #[expect(clippy::disallowed_methods, reason = "the real ID, for a real path")]
        let mut bytes = format!("/proc/{}/fd/{fd}", std::process::id()).into_bytes();
        bytes.resize(PATH_LEN, 0);
        let words = rows.iter().flat_map(|part| part.arguments().into_iter().chain([part.offset as usize]));
        bytes.extend(words.flat_map(usize::to_ne_bytes));
        tracee.write(SCRATCH, &bytes)?;
        let mapped =
            tracee.call_at(MAP_FILE, libc::SYS_mmap as u64, &[SCRATCH, mode as usize, SCRATCH + PATH_LEN, rows.len()]);
        // The program can read this page, and must not find real numbers there.
        bytes.fill(0);
        tracee.write(SCRATCH, &bytes)?;
        mapped.map(drop)
    })
}

/// Returns the length of a range. Fails with EINVAL if it reaches beyond the addresses of the program.
pub(crate) fn own_len(pages: Pages) -> io::Result<usize> {
    if extent(pages).end <= ADDRESS_END { Ok(pages.len) } else { Err(io::Error::from_raw_os_error(libc::EINVAL)) }
}

/// Returns the addresses of whole pages.
fn extent(pages: Pages) -> Range<usize> {
    pages.address..pages.address.saturating_add(pages.len.checked_next_multiple_of(PAGE).unwrap_or(usize::MAX))
}

/// A line of the real `/proc/PID/maps`.
#[derive(Debug)]
pub(crate) struct Mapping {
    pub(crate) addresses: Range<usize>,
    /// The permissions and the offset.
    pub(crate) attributes: String,
    pub(crate) inode: u64,
    /// A path, a name in brackets, or nothing.
    pub(crate) name: String,
}

impl Mapping {
    /// Returns whether it is the vDSO, its data, or the page of `vsyscall`.
    pub(crate) fn is_of_kernel(&self) -> bool {
        self.name.starts_with("[v") || self.name == "[uprobes]"
    }

    pub(crate) fn parse(line: &str) -> Option<Self> {
        let fields: Vec<_> = line.splitn(6, ' ').collect();
        let (start, end) = fields.first()?.split_once('-')?;
        let name = fields.get(5).map_or("", |name| name.trim());
        Some(Self {
            addresses: usize::from_str_radix(start, 16).ok()?..usize::from_str_radix(end, 16).ok()?,
            attributes: fields.get(1..3)?.join(" "),
            inode: fields.get(4)?.parse().ok()?,
            name: if name == ANONYMOUS_FILE { "/dev/zero (deleted)" } else { name }.to_owned(),
        })
    }
}

pub(crate) fn real_mappings(tracee: &Tracee) -> io::Result<Vec<Mapping>> {
    let text = std::fs::read(format!("/proc/{}/maps", tracee.pid()?))?;
    Ok(String::from_utf8_lossy(&text).lines().filter_map(Mapping::parse).collect())
}
