//! Finds the end of an ordinary program's start-up, which all its seeds share.
//!
//! The start-up is the work of the dynamic linker. That of a Rust test goes on while std and the harness prepare themselves.
//!
//! *Must never* let the program read a clock, random bytes or its own files by a call before the seed has taken over.

use std::io;
use std::ops::Range;

use syscalls::Sysno;
use tumult_runtime::runtime::{self, executables::Loading};

use crate::atomics::INT3;
use crate::elf::Elf;
use crate::program::Program;
use crate::thread::Thread;
use crate::tracee::{Registers, Stop};

/// The beginnings of the paths at which std finds the stack and the number of cores. No seed changes these files.
const FILES_OF_STD: [&[u8]; 4] = [b"/proc/self/maps", b"/proc/self/cgroup", b"/proc/self/mountinfo", b"/sys/fs/cgroup"];

/// Calls whose results no seed changes, while only these files and the standard streams are open.
const HARMLESS: [Sysno; 13] = [
    Sysno::brk,
    Sysno::mmap,
    Sysno::munmap,
    Sysno::prlimit64,
    Sysno::sched_getaffinity,
    Sysno::gettid,
    Sysno::rt_sigaction,
    Sysno::sigaltstack,
    Sysno::read,
    Sysno::lseek,
    Sysno::fstat,
    Sysno::ioctl,
    Sysno::close,
];

/// A start-up that has not ended yet.
pub(crate) struct StartUp {
    /// The addresses of the dynamic linker; none for a static executable.
    linker: Range<usize>,
    /// The entry of a program without a test harness. It has a breakpoint in place of this byte.
    entry: Option<(usize, u8)>,
    /// The address of the bytes of `AT_RANDOM`.
    random: usize,
}

impl Thread {
    /// Begins the start-up of the `program` that this thread is about to run, if the run has one.
    pub(crate) fn begin_start_up(&self, program: &Program) -> io::Result<()> {
        let (image, run) = (self.process.image(), runtime::current().executables.borrow());
        if run.setup.loading != Some(Loading::Begun) || !self.proxy.is_ordinary_program() {
            return Ok(());
        }
        let [base, entry, random] =
            [libc::AT_BASE, libc::AT_ENTRY, libc::AT_RANDOM].map(|key| image.launch.borrow().auxiliary_value(key));
        let (len, mut byte) = (program.linker.as_ref().map_or(0, Elf::len_in_memory), [0]);
        image.tracee.read(entry, &mut byte)?;
        let entry = (!run.harness.is_present).then_some((entry, byte[0]));
        self.start_up.replace(Some(StartUp { linker: base..base + len, entry, random }));
        entry.map_or(Ok(()), |(entry, _)| image.tracee.write_code(entry, INT3))
    }

    /// Ends the start-up unless this stop belongs to it. Returns whether the stop is at the breakpoint, and so is handled.
    pub(crate) fn may_end_start_up(&self, stop: &Stop) -> io::Result<bool> {
        let place = self.context.registers.get().rip as usize;
        let goes_on = |it: &StartUp| it.linker.contains(&place) || it.entry.is_none() && self.prepares_harness(stop);
        let Some(StartUp { entry, random, .. }) = self.start_up.borrow_mut().take_if(|it| !goes_on(it)) else {
            return Ok(false);
        };
        let (tracee, mut is_at_entry) = (&self.process.image().tracee, false);
        if let Some((entry, byte)) = entry {
            is_at_entry = matches!(stop, Stop::Fault { signal: libc::SIGTRAP, .. }) && place == entry + 1;
            self.update(|registers| registers.rip -= u64::from(is_at_entry));
            tracee.write_code(entry, byte)?;
        }
        self.proxy.await_start();
        // Go seeds its generator with these bytes.
        tracee.write(random, &self.proxy.random_bytes()).map(|()| is_at_entry)
    }

    /// Returns whether a stop is one of the calls that precede the first test, and whose results no seed changes.
    fn prepares_harness(&self, stop: &Stop) -> bool {
        let (&Stop::Call(number), Registers { rsi, rdx, .. }) = (stop, self.context.registers.get()) else {
            return false;
        };
        Sysno::new(number as usize).is_some_and(|call| match call {
            Sysno::poll => rdx == 0,
            Sysno::openat | Sysno::newfstatat | Sysno::statx => self
                .proxy
                .read_string(rsi as usize)
                .is_ok_and(|path| path.is_empty() || FILES_OF_STD.iter().any(|file| path.starts_with(file))),
            // At its first call, glibc's `malloc` draws a key that only detects double frees.
            Sysno::getrandom => {
                (rsi, rdx) == (8, libc::GRND_NONBLOCK.into()) && !self.process.image().space.borrow().has_heap()
            }
            _ => HARMLESS.contains(&call),
        })
    }
}
