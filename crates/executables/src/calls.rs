//! The system calls that only executables make: in other programs, libc does this work in the simulator's address space.

use std::ffi::{c_int, c_long};
use std::io;

use syscalls::Sysno;

use crate::children::{FORK, VFORK};
use crate::thread::Thread;

/// The result of a call, or its error number.
pub(crate) type Answer = Result<usize, c_int>;

/// Operations of `arch_prctl`.
const ARCH_SET_GS: usize = 0x1001;
const ARCH_SET_FS: usize = 0x1002;
const ARCH_GET_FS: usize = 0x1003;
const ARCH_GET_GS: usize = 0x1004;

impl Thread {
    /// Executes a system call of the thread.
    #[expect(clippy::many_single_char_names, reason = "the meaning of each register depends on the call")]
    pub(crate) fn system_call(&self, number: c_long, arguments: [usize; 6]) -> Answer {
        let [a, b, c, d, e, _] = arguments;
        if number as usize == tumult_marks::traced::CALL {
            return crate::marks::call(&self.process.image().tracee, arguments);
        }
        let name =
            Sysno::new(number as usize).unwrap_or_else(|| self.refuse(&format!("the unknown system call {number}")));
        match name {
            Sysno::clone => self.clone(a as c_int, b, [c, d], e),
            Sysno::fork => self.clone(FORK, 0, [0; 2], 0),
            Sysno::vfork => self.clone(VFORK, 0, [0; 2], 0),
            Sysno::execve => self.execve(libc::AT_FDCWD, a, b, c),
            Sysno::execveat => self.execve(a as c_int, b, c, d),
            Sysno::exit => {
                self.exit_thread(a as c_int);
                Ok(0)
            }
            Sysno::exit_group => {
                self.proxy.exit(a as c_int);
                Ok(0)
            }
            Sysno::set_tid_address => {
                self.end_word.set(a);
                Ok(self.proxy.tid() as usize)
            }
            Sysno::arch_prctl => self.arch_prctl(a, b),
            Sysno::rt_sigreturn => Ok(self.return_from_handler()),
            Sysno::tkill => self.shared_call(Sysno::tgkill, [self.proxy.pid() as usize, a, b, 0, 0, 0]),
            Sysno::brk => Ok(self.process.image().space.borrow_mut().move_heap_end(&self.process.image().tracee, a)),
            Sysno::madvise => self.madvise(a, b, c as c_int),
            // The simulated machine never swaps.
            Sysno::mlock | Sysno::mlock2 | Sysno::munlock | Sysno::mlockall | Sysno::munlockall => Ok(0),
            // C libraries try these at each start or new thread, and work without them.
            Sysno::clone3 | Sysno::rseq | Sysno::set_robust_list => Err(libc::ENOSYS),
            // Programs expect kernels that lack these.
            Sysno::membarrier
            | Sysno::io_uring_setup
            | Sysno::io_setup
            | Sysno::pidfd_open
            | Sysno::fchmodat2
            | Sysno::pkey_alloc
            | Sysno::get_mempolicy
            | Sysno::userfaultfd
            | Sysno::perf_event_open
            | Sysno::capget
            | Sysno::bpf
            | Sysno::vmsplice
            | Sysno::kcmp => {
                self.proxy.note_missing(name.to_string());
                Err(libc::ENOSYS)
            }
            _ => self.shared_call(name, arguments),
        }
    }

    /// Passes a call to the handlers that all programs share.
    fn shared_call(&self, name: Sysno, arguments: [usize; 6]) -> Answer {
        let answer = self.proxy.system_call(name.id().into(), arguments);
        let answer = answer.unwrap_or_else(|| self.refuse(&format!("the system call `{name}`")));
        if answer == Err(libc::EPIPE) {
            let flags = match name {
                Sysno::sendto | Sysno::sendmmsg => arguments[3] as c_int,
                Sysno::sendmsg => arguments[2] as c_int,
                _ => 0,
            };
            if flags & libc::MSG_NOSIGNAL == 0 {
                self.proxy.raise(libc::SIGPIPE, name.name());
            }
        }
        answer
    }

    /// Ends the thread, and wakes the one that joins it.
    fn exit_thread(&self, status: c_int) {
        self.proxy.exit_thread(status);
        let word = self.end_word.get();
        if word != 0 && self.store(word, &0_i32.to_ne_bytes()).is_ok() {
            _ = self.shared_call(Sysno::futex, [word, libc::FUTEX_WAKE as usize, 1, 0, 0, 0]);
        }
    }

    /// Sets or returns the address of the thread-locals.
    fn arch_prctl(&self, operation: usize, address: usize) -> Answer {
        let registers = self.context.registers.get();
        match operation {
            ARCH_SET_FS | ARCH_SET_GS if address >= crate::space::ADDRESS_END => return Err(libc::EPERM),
            ARCH_SET_FS => self.update(|registers| registers.fs_base = address as u64),
            ARCH_SET_GS => self.update(|registers| registers.gs_base = address as u64),
            ARCH_GET_FS => return self.store(address, &registers.fs_base.to_ne_bytes()),
            ARCH_GET_GS => return self.store(address, &registers.gs_base.to_ne_bytes()),
            _ => return Err(libc::EINVAL),
        }
        Ok(0)
    }

    /// Discards pages or keeps them from children, and ignores advice that changes no contents.
    fn madvise(&self, address: usize, len: usize, advice: c_int) -> Answer {
        let real = match advice {
            // After a real `MADV_FREE`, the contents would depend on the free memory of the real machine.
            libc::MADV_DONTNEED | libc::MADV_FREE => libc::MADV_DONTNEED,
            libc::MADV_DONTFORK | libc::MADV_DOFORK | libc::MADV_WIPEONFORK | libc::MADV_KEEPONFORK => advice,
            libc::MADV_NORMAL..=libc::MADV_WILLNEED | libc::MADV_MERGEABLE..=libc::MADV_PAGEOUT => return Ok(0),
            _ => return Err(libc::EINVAL),
        };
        self.process
            .image()
            .tracee
            .call(libc::SYS_madvise, &[address, len, real as usize])
            .map_err(|error| number_of(&error))
    }

    fn store(&self, address: usize, bytes: &[u8]) -> Answer {
        self.process.store(address, bytes).map(|()| 0).map_err(|error| number_of(&error))
    }
}

fn number_of(error: &io::Error) -> c_int {
    error.raw_os_error().unwrap_or(libc::EIO)
}
