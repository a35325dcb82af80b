//! The system calls that only executables make: in other programs, libc does this work in the simulator's address space.

use std::ffi::{c_int, c_long};
use std::io;

use syscalls::Sysno;
use tumult_linux::steps;
use tumult_runtime::runtime::steps::Act;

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
        let Some(name) = Sysno::new(number as usize) else { return self.proxy.system_call(number, arguments) };
        steps::note(|| act_of(name, a));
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
            Sysno::brk => Ok(self.process.image().space.borrow_mut().move_heap_end(&self.process.image().tracee, a)),
            Sysno::set_robust_list => {
                self.robust_list.set(a);
                Ok(0)
            }
            Sysno::get_robust_list if a as c_int != 0 => Err(libc::EPERM),
            Sysno::get_robust_list => {
                self.store(b, &self.robust_list.get().to_ne_bytes()).and(self.store(c, &24_usize.to_ne_bytes()))
            }
            // Only this crate knows the stack pointer.
            Sysno::sigaltstack if self.is_on_alternate_stack() && a != 0 => Err(libc::EPERM),
            Sysno::sigaltstack if self.is_on_alternate_stack() && b != 0 => {
                self.shared_call(name, arguments)?;
                self.store(b + std::mem::offset_of!(libc::stack_t, ss_flags), &libc::SS_ONSTACK.to_ne_bytes())
            }
            _ => self.shared_call(name, arguments),
        }
    }

    /// Passes a call to the handlers that all programs share.
    fn shared_call(&self, name: Sysno, arguments: [usize; 6]) -> Answer {
        let answer = self.proxy.system_call(name.id().into(), arguments);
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
        self.release_robust_mutexes();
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

    /// Marks the robust mutexes that the thread still holds, and wakes their waiters.
    pub(crate) fn release_robust_mutexes(&self) {
        /// Linux follows a list no further.
        const ENTRIES_MAX: usize = 2048;
        let (image, head) = (self.process.image(), self.robust_list.take());
        let Ok([first, offset, pending]) = image.tracee.read_words(head) else { return };
        // The lowest bit of a link tells the kind of the mutex.
        let next = |link: &u64| image.tracee.read_words(*link as usize & !1).ok().map(|[next]| next);
        let links = std::iter::successors(Some(first), next).take_while(|link| *link as usize & !1 != head);
        for link in links.take(ENTRIES_MAX).chain([pending]).filter(|link| *link != 0).collect::<Vec<_>>() {
            let (address, mut word) = ((link & !1).wrapping_add(offset) as usize, [0; 4]);
            let value = image.tracee.read(address, &mut word).map_or(0, |()| u32::from_ne_bytes(word));
            if value & libc::FUTEX_TID_MASK == self.proxy.tid().cast_unsigned() {
                _ = self.store(address, &(value & libc::FUTEX_WAITERS | libc::FUTEX_OWNER_DIED).to_ne_bytes());
            }
            _ = self.shared_call(Sysno::futex, [address, libc::FUTEX_WAKE as usize, 1, 0, 0, 0]);
        }
    }

    fn store(&self, address: usize, bytes: &[u8]) -> Answer {
        self.process.store(address, bytes).map(|()| 0).map_err(|error| number_of(&error))
    }
}

/// Returns the step of a call with this `first` argument. Some calls concern no other thread, and some note their own step.
fn act_of(call: Sysno, first: usize) -> Option<Act> {
    match call {
        Sysno::time | Sysno::gettimeofday => Some(Act::Clock),
        Sysno::clock_gettime if [libc::CLOCK_REALTIME, libc::CLOCK_REALTIME_COARSE].contains(&(first as c_int)) => {
            Some(Act::Clock)
        }
        Sysno::brk
        | Sysno::mmap
        | Sysno::munmap
        | Sysno::mprotect
        | Sysno::madvise
        | Sysno::rt_sigprocmask
        | Sysno::rt_sigaction
        | Sysno::sigaltstack
        | Sysno::getrandom
        | Sysno::clone
        | Sysno::clone3 => None,
        _ => Some(Act::Call(call.name().to_owned())),
    }
}

fn number_of(error: &io::Error) -> c_int {
    error.raw_os_error().unwrap_or(libc::EIO)
}
