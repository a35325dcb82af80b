//! New threads, new processes and new programs: `clone`, `fork` and `execve`.

use std::ffi::c_int;
use std::rc::Rc;

use tumult_linux::remote::{Remote as _, to_text};

use crate::calls::Answer;
use crate::loader;
use crate::process::Process;
use crate::program::{self, INPUTS_LEN_MAX, Program};
use crate::thread::Thread;

/// The flags of `clone` that create a thread, a process, and one that shares the memory until it replaces its program.
const THREAD: c_int = libc::CLONE_VM | libc::CLONE_FS | libc::CLONE_FILES | libc::CLONE_SIGHAND | libc::CLONE_THREAD;
pub(crate) const FORK: c_int = libc::SIGCHLD;
pub(crate) const VFORK: c_int = libc::SIGCHLD | libc::CLONE_VM | libc::CLONE_VFORK;
/// The flags that each of them may have besides.
const OPTIONS: c_int = libc::CLONE_SYSVSEM
    | libc::CLONE_SETTLS
    | libc::CLONE_PARENT_SETTID
    | libc::CLONE_CHILD_SETTID
    | libc::CLONE_CHILD_CLEARTID
    | libc::CLONE_DETACHED
    | libc::CLONE_PIDFD
    | libc::CLONE_UNTRACED
    | libc::CLONE_IO
    | libc::CLONE_VFORK
    | libc::CSIGNAL;
const NAMESPACES: c_int = libc::CLONE_NEWNS
    | libc::CLONE_NEWCGROUP
    | libc::CLONE_NEWUTS
    | libc::CLONE_NEWIPC
    | libc::CLONE_NEWUSER
    | libc::CLONE_NEWPID
    | libc::CLONE_NEWNET;

impl Thread {
    /// Starts a thread or a process that returns from the same call with 0. `parent_word` and `child_word` may get its ID.
    pub(crate) fn clone(
        &self,
        flags: c_int,
        stack: usize,
        [parent_word, child_word]: [usize; 2],
        tls: usize,
    ) -> Answer {
        let (image, kind) = (self.process.image(), flags & !OPTIONS);
        let process = match kind {
            THREAD => Rc::clone(&self.process),
            0 => Process::new(image.fork().unwrap_or_else(|error| self.lose_control(&error)), None),
            libc::CLONE_VM => Process::new(image.share(), None),
            _ if flags & NAMESPACES != 0 => return Err(self.proxy.refused(libc::EPERM, "`clone` with new namespaces")),
            _ => self.proxy.refuse(&format!("the system call `clone` with the flags {flags:#x}")),
        };
        let context = image.tracee.copy_context(&self.context).unwrap_or_else(|error| self.lose_control(&error));
        let mut registers = context.registers.get();
        registers.rax = 0;
        if stack != 0 {
            registers.rsp = stack as u64;
        }
        if flags & libc::CLONE_SETTLS != 0 {
            registers.fs_base = tls as u64;
        }
        context.registers.set(registers);

        let only_with = |flag, word| if flags & flag == 0 { 0 } else { word };
        let (own, end_word) = (Rc::clone(&process), only_with(libc::CLONE_CHILD_CLEARTID, child_word));
        let body = Box::new(move |proxy| {
            let thread = Self::new(own, proxy, context);
            thread.end_word.set(end_word);
            thread.run();
        });
        let id = if kind == THREAD { self.proxy.spawn(body) } else { self.proxy.fork(Rc::clone(&process) as _, body) }?;
        // Linux ignores an invalid address here.
        _ = self.process.store(only_with(libc::CLONE_PARENT_SETTID, parent_word), &id.to_ne_bytes());
        _ = process.store(only_with(libc::CLONE_CHILD_SETTID, child_word), &id.to_ne_bytes());
        self.proxy.set_exit_signal(id, Some(flags & libc::CSIGNAL).filter(|signal| *signal <= 64).unwrap_or(0));
        if flags & libc::CLONE_PIDFD != 0 {
            let fd =
                self.proxy.system_call(libc::SYS_pidfd_open, [id as usize, 0, 0, 0, 0, 0]).map_or(-1, |fd| fd as c_int);
            _ = self.process.store(parent_word, &fd.to_ne_bytes());
        }
        if flags & libc::CLONE_VFORK != 0 {
            self.proxy.wait_for_program_of(id);
        }
        self.proxy.interleave();
        Ok(id as usize)
    }

    /// Replaces the program of the process. If that succeeds, the thread continues at the new program's entry.
    pub(crate) fn execve(&self, dir: c_int, path: usize, arguments: usize, environment: usize) -> Answer {
        let name = to_text(&self.proxy.read_string(path)?);
        let mut room = INPUTS_LEN_MAX;
        let (arguments, environment) =
            (self.read_texts(arguments, &mut room)?, self.read_texts(environment, &mut room)?);
        let program = Program::open(&self.proxy, (dir, &name), arguments, program::block(&environment));
        let program = program.map_err(|error| error.raw_os_error().unwrap_or(libc::ENOEXEC))?;
        if self.proxy.begin_program(&name) {
            self.end_word.set(0);
            self.release_robust_mutexes();
            self.process.replace_image().unwrap_or_else(|error| self.lose_control(&error));
            if loader::load(&self.process, &self.proxy, &program, &self.context).is_err() {
                self.proxy.crash(libc::SIGSEGV, &format!("while `{}` was loaded", self.process.executable()));
            }
        }
        Ok(0)
    }

    /// Reads a list of C strings that ends with null, and subtracts its size from `room`.
    fn read_texts(&self, list: usize, room: &mut usize) -> Result<Vec<Vec<u8>>, c_int> {
        let (image, mut texts) = (self.process.image(), vec![]);
        let entry = |index: usize| image.tracee.read_words(list.wrapping_add(8 * index)).map_err(|_| libc::EFAULT);
        while list != 0
            && let [address @ 1..=u64::MAX] = entry(texts.len())?
        {
            let text = self.proxy.read_string(address as usize)?;
            *room = room.checked_sub(text.len() + 1 + size_of::<usize>()).ok_or(libc::E2BIG)?;
            texts.push(text);
        }
        Ok(texts)
    }
}
