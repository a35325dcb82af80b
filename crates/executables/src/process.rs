//! One incarnation of an executable, as the handlers of system calls see it.

use std::cell::RefCell;
use std::ffi::c_int;
use std::fmt::Write as _;
use std::io;
use std::mem::MaybeUninit;
use std::os::fd::RawFd;
use std::os::unix::ffi::OsStrExt as _;
use std::os::unix::process::ExitStatusExt as _;
use std::path::Path;
use std::process::ExitStatus;
use std::rc::Rc;

use tumult_linux::remote::{Pages, Remote};

use crate::executable::Program;
use crate::space::{self, STACK_END, Space};
use crate::tracee::Tracee;

pub(crate) struct Process {
    pub(crate) program: Rc<Program>,
    pub(crate) tracee: Tracee,
    pub(crate) space: RefCell<Space>,
    finished: Rc<dyn Fn(ExitStatus)>,
}

impl Process {
    pub(crate) fn new(program: Rc<Program>, tracee: Tracee, finished: Rc<dyn Fn(ExitStatus)>) -> Self {
        Self { program, tracee, space: RefCell::new(Space::new()), finished }
    }

    /// Describes the address of an instruction for reports, by its file and its distance from the start of that file.
    pub(crate) fn locate(&self, address: usize) -> String {
        let mappings = space::real_mappings(&self.tracee).unwrap_or_default();
        let inside = mappings.iter().find(|m| m.addresses.contains(&address) && m.name.starts_with('/'));
        match inside.and_then(|inside| mappings.iter().find(|first| first.name == inside.name)) {
            Some(first) => format!("{}+{:#x}", first.name, address - first.addresses.start),
            None => format!("{address:#x}"),
        }
    }
}

// SAFETY: only the kernel writes to the buffer of `read`.
unsafe impl Remote for Process {
    fn read(&self, address: usize, into: &mut [MaybeUninit<u8>]) -> io::Result<()> {
        self.tracee.read_into(address, into)
    }

    fn write(&self, address: usize, from: &[MaybeUninit<u8>]) -> io::Result<()> {
        self.tracee.write_from(address, from)
    }

    fn map(&self, pages: Pages, protection: c_int, flags: c_int, file: Option<(RawFd, u64)>) -> io::Result<usize> {
        self.space.borrow_mut().map(&self.tracee, pages, protection, flags, file)
    }

    fn remap(&self, old: Pages, new: Pages, flags: c_int) -> io::Result<usize> {
        self.space.borrow_mut().remap(&self.tracee, old, new, flags)
    }

    fn unmap(&self, pages: Pages) -> io::Result<()> {
        self.space.borrow_mut().unmap(&self.tracee, pages)
    }

    fn protect(&self, pages: Pages, protection: c_int) -> io::Result<()> {
        self.tracee.call(libc::SYS_mprotect, &[pages.address, pages.len, protection as usize]).map(drop)
    }

    fn sync(&self, pages: Pages, flags: c_int) -> io::Result<()> {
        self.tracee.call(libc::SYS_msync, &[pages.address, pages.len, flags as usize]).map(drop)
    }

    /// The text lacks the numbers of real devices and files, which differ between runs.
    fn mappings(&self) -> io::Result<String> {
        let mut text = String::new();
        for mapping in space::real_mappings(&self.tracee)?.iter().filter(|mapping| !mapping.is_of_kernel()) {
            let (start, end) = (mapping.addresses.start, mapping.addresses.end);
            let name = if end == STACK_END { "[stack]" } else { &mapping.name };
            _ = writeln!(text, "{start:08x}-{end:08x} {} 00:00 0 {name}", mapping.attributes);
        }
        Ok(text)
    }

    fn executable(&self) -> &str {
        &self.program.path
    }

    fn command_line(&self) -> Vec<u8> {
        let invocation = &self.program.invocation;
        let all = std::iter::once(&invocation.program).chain(&invocation.arguments);
        all.flat_map(|argument| [argument.as_bytes(), b"\0"].concat()).collect()
    }

    fn is_real(&self, path: &str) -> bool {
        let is_real = self.program.readable.iter().any(|readable| Path::new(path).starts_with(readable));
        if is_real {
            crate::real_files::note_use(path);
        }
        is_real
    }

    fn record_end(&self, status: c_int) {
        (self.finished)(ExitStatus::from_raw(status));
    }
}
