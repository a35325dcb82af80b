//! A process of an executable, as the handlers of system calls see it.

use std::cell::{Cell, RefCell};
use std::ffi::c_int;
use std::fmt::Write as _;
use std::fs::File;
use std::io;
use std::mem::MaybeUninit;
use std::os::fd::RawFd;
use std::os::unix::process::ExitStatusExt as _;
use std::path::Path;
use std::process::ExitStatus;
use std::rc::Rc;

use tumult_interpose::outside;
use tumult_linux::inspection;
use tumult_linux::remote::{self, Pages, Remote};

use crate::elf::Elf;
use crate::image::{Image, Launch};
use crate::space::{self, STACK_END};
use crate::{entropy, libraries};

/// The runtime of .NET calibrates itself with ever more work between two reads of the clock, until they differ by more than a
/// microsecond. Computations take no virtual time, so the reads themselves must take that long.
const DOTNET: &str = "libcoreclr.so";
const DOTNET_TICK_US: u32 = 2;

/// The function that gets the exit status of a machine's first process.
pub(crate) type Finished = Rc<dyn Fn(ExitStatus)>;

pub(crate) struct Process {
    image: RefCell<Rc<Image>>,
    finished: Option<Finished>,
    /// The ticks for which its threads have computed; `None` once one of them has spun.
    pub(crate) ticks_without_spin: Cell<Option<usize>>,
}

impl Process {
    pub(crate) fn new(image: Rc<Image>, finished: Option<Finished>) -> Rc<Self> {
        Rc::new(Self { image: RefCell::new(image), finished, ticks_without_spin: Cell::new(Some(0)) })
    }

    pub(crate) fn image(&self) -> Rc<Image> {
        Rc::clone(&self.image.borrow())
    }

    /// Gives the process an empty address space of its own.
    pub(crate) fn replace_image(&self) -> io::Result<()> {
        self.image.replace(self.image().replace()?);
        Ok(())
    }

    /// Handles a new mapping of code from a file of the simulator, whose headers may be `known`.
    pub(crate) fn prepare_code(&self, pages: Pages, fd: RawFd, offset: usize, known: Option<&Elf>) -> io::Result<()> {
        let (image, link) = (self.image(), format!("/proc/self/fd/{fd}"));
        let path = std::fs::read_link(&link)?;
        // The files of the simulated disk are copied to such files.
        let real =
            path.to_str().filter(|path| !path.starts_with("/memfd:")).inspect(|path| inspection::note_file(path));
        let read = if known.is_some() { None } else { File::open(link).and_then(Elf::read).ok() };
        let Some(elf) = known.or(read.as_ref()) else { return Ok(()) };
        remote::mount(&libraries::needed_by(real.map(Path::new), elf, &image.launch.borrow().environment));
        if elf.name.as_deref() == Some(DOTNET) {
            remote::let_clock_tick(DOTNET_TICK_US);
        }
        if image.has_fixed_cpuid.get() { Ok(()) } else { entropy::trap(&image.tracee, elf, pages, offset) }
    }

    /// Writes the result of a call, unless its address is null.
    pub(crate) fn store(&self, address: usize, bytes: &[u8]) -> io::Result<()> {
        if address == 0 { Ok(()) } else { self.image().tracee.write(address, bytes) }
    }
}

// SAFETY: only the kernel writes to the buffer of `read`.
unsafe impl Remote for Process {
    fn read(&self, address: usize, into: &mut [MaybeUninit<u8>]) -> io::Result<()> {
        self.image().tracee.read_into(address, into)
    }

    fn write(&self, address: usize, from: &[MaybeUninit<u8>]) -> io::Result<()> {
        self.image().tracee.write_from(address, from)
    }

    fn map(&self, pages: Pages, protection: c_int, flags: c_int, file: Option<(RawFd, u64)>) -> io::Result<usize> {
        let address = self.image().space.borrow_mut().map(&self.image().tracee, pages, protection, flags, file)?;
        if let Some((fd, offset)) =
            file.filter(|_| protection & libc::PROT_EXEC != 0 && flags & libc::MAP_TYPE == libc::MAP_PRIVATE)
        {
            self.prepare_code(Pages { address, ..pages }, fd, offset as usize, None)?;
        }
        Ok(address)
    }

    fn advise(&self, pages: Pages, advice: c_int) -> io::Result<()> {
        self.image().tracee.call(libc::SYS_madvise, &[pages.address, space::own_len(pages)?, advice as usize]).map(drop)
    }

    fn remap(&self, old: Pages, new: Pages, flags: c_int) -> io::Result<usize> {
        self.image().space.borrow_mut().remap(&self.image().tracee, old, new, flags)
    }

    fn unmap(&self, pages: Pages) -> io::Result<()> {
        self.image().space.borrow_mut().unmap(&self.image().tracee, pages)
    }

    fn protect(&self, pages: Pages, protection: c_int) -> io::Result<()> {
        if protection & libc::PROT_EXEC != 0 {
            self.image().space.borrow_mut().code.take();
        }
        self.image().tracee.call(libc::SYS_mprotect, &[pages.address, pages.len, protection as usize]).map(drop)
    }

    fn sync(&self, pages: Pages, flags: c_int) -> io::Result<()> {
        self.image().tracee.call(libc::SYS_msync, &[pages.address, pages.len, flags as usize]).map(drop)
    }

    /// The text lacks the numbers of real devices and files, which differ between runs.
    fn mappings(&self) -> io::Result<String> {
        let mut text = String::new();
        for mapping in space::real_mappings(&self.image().tracee)?.iter().filter(|mapping| !mapping.is_of_kernel()) {
            let (start, end) = (mapping.addresses.start, mapping.addresses.end);
            let name = if end == STACK_END { "[stack]" } else { &remote::shown_path(&mapping.name) };
            _ = writeln!(text, "{start:08x}-{end:08x} {} 00:00 0 {name}", mapping.attributes);
        }
        Ok(text)
    }

    fn executable(&self) -> String {
        self.image().launch.borrow().path.clone()
    }

    /// As on Linux, a program sets its title by overwriting its arguments, and a long one continues in the variables.
    fn command_line(&self) -> Vec<u8> {
        let image = self.image();
        let Launch { arguments, environment, address, .. } = &*image.launch.borrow();
        let mut line = vec![0; arguments.len() + environment.len()];
        if arguments.is_empty() || outside(|| image.tracee.read(*address, &mut line)).is_err() {
            return arguments.clone();
        }
        let title_len = line.iter().position(|byte| *byte == 0).map_or(line.len(), |end| end + 1);
        line.truncate(if line[arguments.len() - 1] == 0 { arguments.len() } else { title_len });
        line
    }

    fn auxiliary_vector(&self) -> Vec<[u64; 2]> {
        self.image().launch.borrow().auxiliary.clone()
    }

    fn environment(&self) -> Vec<u8> {
        self.image().launch.borrow().environment.clone()
    }

    fn note_real_path(&self, path: &str) {
        crate::real_files::note_use(path);
    }

    fn record_end(&self, status: c_int) {
        self.finished.iter().for_each(|finished| finished(ExitStatus::from_raw(status)));
    }

    fn release(&self) {
        outside(|| self.image().release());
    }
}
