//! A real process under ptrace. It is stopped, except inside the functions of this file.

use std::cell::{Cell, RefCell, RefMut};
use std::ffi::{c_int, c_long, c_uint};
use std::io;
use std::mem::MaybeUninit;
use std::os::unix::process::parent_id;
use std::ptr;
use std::rc::Rc;
use std::time::Duration;

use libc::{iovec, pid_t};
use tumult_interpose::outside;
use tumult_linux::remote;

pub(crate) type Registers = libc::user_regs_struct;

/// The instructions `syscall` and `int3`, with which the simulator makes a real call in the process.
pub(crate) const CALL_AND_TRAP: [u8; 3] = [0x0f, 0x05, 0xcc];
/// The CPU time of a stop, such as a system call or a single step, roughly.
pub(crate) const STOP: Duration = Duration::from_micros(20);
/// The options of ptrace.
const OPTIONS: usize = (libc::PTRACE_O_EXITKILL | libc::PTRACE_O_TRACESECCOMP) as usize;
/// The time in milliseconds for which a process waits for its next tracer. Then its trap ends it.
const HAND_OVER_MS: usize = 60_000;
/// The value of `orig_rax` with which the kernel neither executes nor restarts a call.
const NO_CALL: u64 = u64::MAX;
/// The register set of `xsave`.
const NT_X86_XSTATE: usize = 0x202;
/// Maximum size of that set in bytes. With AMX, it has 11,008.
const EXTENDED_LEN_MAX: usize = 16 << 10;

/// Returns the general registers by their numbers in instructions.
pub(crate) const fn numbered(registers: &mut Registers) -> [&mut u64; 16] {
    let Registers { rax, rcx, rdx, rbx, rsp, rbp, rsi, rdi, r8, r9, r10, r11, r12, r13, r14, r15, .. } = registers;
    [rax, rcx, rdx, rbx, rsp, rbp, rsi, rdi, r8, r9, r10, r11, r12, r13, r14, r15]
}

/// The registers of one thread of the program.
#[derive(Clone)]
pub(crate) struct Context {
    pub(crate) registers: Cell<Registers>,
    /// The floating-point and vector registers. They are out of date while the real thread has them.
    extended: RefCell<Vec<u8>>,
}

impl Context {
    /// Returns a context that [`Tracee::reset`] must fill.
    pub(crate) fn empty() -> Self {
        // SAFETY: the structure has only numbers.
        Self { registers: Cell::new(unsafe { std::mem::zeroed() }), extended: RefCell::default() }
    }
}

/// The reason for which a thread has stopped.
pub(crate) enum Stop {
    /// It has made the system call with this number. The kernel skips the call.
    Call(c_long),
    /// An instruction has raised a signal, with the `si_code` and the `si_addr` of the kernel.
    Fault { signal: c_int, code: c_int, address: usize },
    /// The timer of the CPU time has expired.
    Tick,
}

pub(crate) struct Tracee {
    /// `None` when the process is gone, and another one may have its ID.
    pid: Cell<Option<pid_t>>,
    /// The address of [`CALL_AND_TRAP`] in the process.
    pub(crate) call_address: Cell<usize>,
    /// The thread whose extended registers the real thread has.
    owner: Cell<Option<Rc<Context>>>,
    /// The registers with which the kernel starts a program.
    initial: Rc<Context>,
    /// The core to which it was moved.
    core: Cell<Option<usize>>,
}

impl Tracee {
    /// Takes over a child that has asked to be traced. From now on, the kernel kills it when the calling thread ends.
    pub(crate) fn adopt(pid: pid_t) -> io::Result<Self> {
        let tracee = Self::at_first_stop(pid, 0, Rc::new(Context::empty()))?;
        tracee.request(libc::PTRACE_SETOPTIONS, 0, OPTIONS)?;
        // The process never executes its first instruction, so that place is free until it has a page for this code.
        let [a, b, c] = CALL_AND_TRAP;
        tracee.call_address.set(tracee.registers()?.rip as usize);
        tracee.request(
            libc::PTRACE_POKETEXT,
            tracee.call_address.get(),
            usize::from_le_bytes([a, b, c, 0, 0, 0, 0, 0]),
        )?;
        let Registers { cs, ss, .. } = tracee.registers()?;
        tracee.initial.registers.set(Registers { cs, ss, ..tracee.initial.registers.get() });
        tracee.owner.set(Some(Rc::clone(&tracee.initial)));
        tracee.save_extended().map(|()| tracee)
    }

    fn at_first_stop(pid: pid_t, call_address: usize, initial: Rc<Context>) -> io::Result<Self> {
        let tracee = Self {
            pid: Cell::new(Some(pid)),
            call_address: call_address.into(),
            owner: Cell::new(None),
            initial,
            core: Cell::new(None),
        };
        tracee.wait().map(|_| tracee)
    }

    /// Starts a copy of the process. It is a child of the simulator too, and is traced with the same options from its start.
    pub(crate) fn fork(&self) -> io::Result<Self> {
        let flags = libc::SIGCHLD | libc::CLONE_PARENT | libc::CLONE_PTRACE;
        let pid = self.call(libc::SYS_clone, &[flags as usize])?;
        Self::at_first_stop(pid as pid_t, self.call_address.get(), Rc::clone(&self.initial))
    }

    /// Stops tracing the process, so that another child of this one's parent can [take it over](Self::take_over).
    pub(crate) fn hand_over(self) -> io::Result<pid_t> {
        // Without this, Yama would allow only ancestors. The call fails on kernels without Yama.
        _ = self.call(libc::SYS_prctl, &[libc::PR_SET_PTRACER as usize, parent_id() as usize]);
        self.prepare_call(self.call_address.get(), libc::SYS_poll as u64, &[0, 0, HAND_OVER_MS])?;
        self.request(libc::PTRACE_DETACH, 0, 0)?;
        self.pid().inspect(|_| self.pid.set(None))
    }

    /// Stands for a copy of the process from now on, which was [handed over](Self::hand_over).
    pub(crate) fn take_over(&self, copy: pid_t) -> io::Result<()> {
        self.pid.set(Some(copy));
        self.core.set(None);
        self.request(libc::PTRACE_ATTACH, 0, 0)?;
        self.wait()?;
        self.request(libc::PTRACE_SETOPTIONS, 0, OPTIONS)
    }

    pub(crate) fn pid(&self) -> io::Result<pid_t> {
        self.pid.get().ok_or_else(|| io::Error::from_raw_os_error(libc::ESRCH))
    }

    /// Kills the process, and waits until it is gone.
    pub(crate) fn kill(&self) {
        if let Some(pid) = self.pid.get() {
            // SAFETY: the ID is that of our child until `wait` has seen its end.
            unsafe { libc::kill(pid, libc::SIGKILL) };
            while self.wait().is_ok() {}
            self.pid.set(None);
        }
    }

    /// Gives a thread the registers with which a program starts.
    pub(crate) fn reset(&self, context: &Context, entry: usize, stack: usize) -> io::Result<()> {
        context.registers.set(Registers { rip: entry as u64, rsp: stack as u64, ..self.initial.registers.get() });
        self.reset_extended(context)
    }

    /// Gives a thread the extended registers with which a program or a signal handler starts.
    pub(crate) fn reset_extended(&self, context: &Context) -> io::Result<()> {
        self.extended(context)?.clone_from(&self.initial.extended.borrow());
        Ok(())
    }

    /// Returns a copy of a context, for a new thread.
    pub(crate) fn copy_context(&self, context: &Context) -> io::Result<Rc<Context>> {
        self.save_extended().map(|()| Rc::new(context.clone()))
    }

    /// Returns the current extended registers of a thread, in the layout of `xsave`. Changes take effect.
    pub(crate) fn extended<'a>(&self, context: &'a Context) -> io::Result<RefMut<'a, Vec<u8>>> {
        self.save_extended()?;
        Ok(context.extended.borrow_mut())
    }

    fn save_extended(&self) -> io::Result<()> {
        let Some(owner) = self.owner.take() else { return Ok(()) };
        let mut extended = owner.extended.borrow_mut();
        if extended.is_empty() {
            extended.resize(EXTENDED_LEN_MAX, 0);
        }
        let len = self.transfer_extended(libc::PTRACE_GETREGSET, &mut extended)?;
        extended.truncate(len);
        extended.shrink_to_fit();
        Ok(())
    }

    fn transfer_extended(&self, request: c_uint, bytes: &mut [u8]) -> io::Result<usize> {
        let mut part = iovec { iov_base: bytes.as_mut_ptr().cast(), iov_len: bytes.len() };
        self.request(request, NT_X86_XSTATE, &raw mut part as usize)?;
        Ok(part.iov_len)
    }

    /// Lets a thread run until it stops, and updates its context. Signals from other real processes are discarded.
    pub(crate) fn run(&self, context: &Rc<Context>) -> io::Result<Stop> {
        self.run_by(libc::PTRACE_CONT, context)
    }

    /// Behaves like [`run`](Self::run), but the thread raises SIGTRAP after one instruction, and ticks are ignored.
    pub(crate) fn step(&self, context: &Rc<Context>) -> io::Result<Stop> {
        loop {
            match self.run_by(libc::PTRACE_SINGLESTEP, context)? {
                Stop::Tick => {}
                stop => return Ok(stop),
            }
        }
    }

    fn run_by(&self, request: c_uint, context: &Rc<Context>) -> io::Result<Stop> {
        let owner = self.owner.take();
        let is_loaded = owner.as_ref().is_some_and(|owner| Rc::ptr_eq(owner, context));
        if !is_loaded {
            self.owner.set(owner);
            self.transfer_extended(libc::PTRACE_SETREGSET, &mut self.extended(context)?)?;
        }
        self.owner.set(Some(Rc::clone(context)));
        self.set_registers(context.registers.get())?;
        let stop = self.resume(request)?;
        let registers = self.registers()?;
        context.registers.set(registers);
        Ok(stop.unwrap_or(Stop::Call(registers.orig_rax.cast_signed())))
    }

    /// Makes a real system call in the process. The contexts of its threads do not change.
    pub(crate) fn call(&self, number: c_long, arguments: &[usize]) -> io::Result<usize> {
        self.call_at(self.call_address.get(), number as u64, arguments)
    }

    /// Runs the simulator's code at `address` up to its trap, with the registers and the result of a system call.
    pub(crate) fn call_at(&self, address: usize, rax: u64, arguments: &[usize]) -> io::Result<usize> {
        self.prepare_call(address, rax, arguments)?;
        loop {
            match self.resume(libc::PTRACE_CONT)? {
                Some(Stop::Tick) => {}
                Some(Stop::Fault { signal: libc::SIGTRAP, .. }) => break,
                _ => return Err(io::Error::other(format!("system call {rax} of the simulator did not return"))),
            }
        }
        match self.registers()?.rax.cast_signed() {
            error @ -4095..0 => Err(io::Error::from_raw_os_error(-error as c_int)),
            result => Ok(result as usize),
        }
    }

    fn prepare_call(&self, address: usize, rax: u64, arguments: &[usize]) -> io::Result<()> {
        let [rdi, rsi, rdx, r10, r8, r9] = std::array::from_fn(|n| arguments.get(n).map_or(0, |value| *value as u64));
        let rip = address as u64;
        self.set_registers(Registers { rip, rax, rdi, rsi, rdx, r10, r8, r9, ..self.initial.registers.get() })
    }

    /// Continues until the next stop, which is `None` for a system call.
    fn resume(&self, request: c_uint) -> io::Result<Option<Stop>> {
        let core = remote::core();
        if self.core.replace(Some(core)) != Some(core) {
            remote::move_to_core(self.pid()?, core);
        }
        loop {
            self.request(request, 0, 0)?;
            let status = self.wait()?;
            if status >> 16 == libc::PTRACE_EVENT_SECCOMP {
                return Ok(None);
            }
            let mut info = MaybeUninit::<libc::siginfo_t>::zeroed();
            self.request(libc::PTRACE_GETSIGINFO, 0, info.as_mut_ptr() as usize)?;
            // SAFETY: the structure and all variants of its union have only numbers.
            let (info, address) = unsafe { (info.assume_init(), info.assume_init().si_addr() as usize) };
            match info.si_signo {
                libc::SIGPROF => return Ok(Some(Stop::Tick)),
                // A positive code shows that the kernel is the sender.
                signal
                @ (libc::SIGSEGV | libc::SIGBUS | libc::SIGFPE | libc::SIGILL | libc::SIGTRAP | libc::SIGSYS)
                    if info.si_code > 0 =>
                {
                    return Ok(Some(Stop::Fault { signal, code: info.si_code, address }));
                }
                _ => {}
            }
        }
    }

    /// Waits for the next stop, and returns its status. Fails if the process has ended.
    fn wait(&self) -> io::Result<c_int> {
        let (pid, mut status) = (self.pid()?, 0);
        // SAFETY: the status is a local variable.
        while unsafe { libc::waitpid(pid, &raw mut status, libc::__WALL) } < 0 {
            let error = io::Error::last_os_error();
            if error.kind() != io::ErrorKind::Interrupted {
                self.pid.set(None);
                return Err(error);
            }
        }
        if libc::WIFSTOPPED(status) {
            return Ok(status);
        }
        self.pid.set(None);
        let status: std::process::ExitStatus = std::os::unix::process::ExitStatusExt::from_raw(status);
        Err(io::Error::other(format!("the real process has ended ({status}), perhaps because memory ran out")))
    }

    fn registers(&self) -> io::Result<Registers> {
        let mut registers = MaybeUninit::<Registers>::uninit();
        self.request(libc::PTRACE_GETREGS, 0, registers.as_mut_ptr() as usize)?;
        // SAFETY: the request has succeeded, and so has written all registers.
        Ok(unsafe { registers.assume_init() })
    }

    fn set_registers(&self, registers: Registers) -> io::Result<()> {
        let registers = Registers { orig_rax: NO_CALL, ..registers };
        self.request(libc::PTRACE_SETREGS, 0, &raw const registers as usize)
    }

    /// Calls `ptrace`. Where `data` is an address, its memory has the type that the request needs.
    fn request(&self, request: c_uint, address: usize, data: usize) -> io::Result<()> {
        // SAFETY: all callers are in this file, and pass numbers, or addresses of their variables of the required type.
        let result = unsafe { libc::ptrace(request, self.pid()?, address, data) };
        if result == 0 { Ok(()) } else { Err(io::Error::last_os_error()) }
    }

    /// Copies bytes out of the process. Fails with EFAULT unless it can read all of them.
    pub(crate) fn read_into(&self, address: usize, into: &mut [MaybeUninit<u8>]) -> io::Result<()> {
        let here = iovec { iov_base: into.as_mut_ptr().cast(), iov_len: into.len() };
        // SAFETY: the kernel writes only to the slice.
        self.copy(address, into.len(), |pid, there| unsafe {
            libc::process_vm_readv(pid, &raw const here, 1, there, 1, 0)
        })
    }

    /// Copies bytes into the process. Fails with EFAULT unless it can write all of them.
    pub(crate) fn write_from(&self, address: usize, from: &[MaybeUninit<u8>]) -> io::Result<()> {
        let here = iovec { iov_base: from.as_ptr().cast_mut().cast(), iov_len: from.len() };
        // SAFETY: the kernel only reads the slice.
        self.copy(address, from.len(), |pid, there| unsafe {
            libc::process_vm_writev(pid, &raw const here, 1, there, 1, 0)
        })
    }

    fn copy(&self, address: usize, len: usize, call: impl FnOnce(pid_t, &iovec) -> isize) -> io::Result<()> {
        let (pid, there) = (self.pid()?, iovec { iov_base: address as *mut _, iov_len: len });
        // The handlers of clocks run as code of the program.
        outside(|| match call(pid, &there) {
            -1 => Err(io::Error::last_os_error()),
            copied if copied.cast_unsigned() == len => Ok(()),
            _ => Err(io::Error::from_raw_os_error(libc::EFAULT)),
        })
    }

    pub(crate) fn read(&self, address: usize, into: &mut [u8]) -> io::Result<()> {
        // SAFETY: both types have the same layout, and `read_into` writes only initialised bytes.
        self.read_into(address, unsafe { &mut *(ptr::from_mut(into) as *mut [MaybeUninit<u8>]) })
    }

    pub(crate) fn write(&self, address: usize, from: &[u8]) -> io::Result<()> {
        // SAFETY: both types have the same layout, and the bytes are only read.
        self.write_from(address, unsafe { &*(ptr::from_ref(from) as *const [MaybeUninit<u8>]) })
    }

    /// Returns the bytes from an address on that can belong to one instruction.
    pub(crate) fn code_at(&self, address: usize) -> Vec<u8> {
        let mut code = vec![0; 15];
        while self.read(address, &mut code).is_err() && code.pop().is_some() {}
        code
    }

    /// Changes a byte of a private mapping that the program cannot write.
    pub(crate) fn write_code(&self, address: usize, byte: u8) -> io::Result<()> {
        let (start, mut word) = (address & !7, [0; 8]);
        self.read(start, &mut word)?;
        word[address - start] = byte;
        self.request(libc::PTRACE_POKETEXT, start, usize::from_ne_bytes(word))
    }

    pub(crate) fn read_words<const N: usize>(&self, address: usize) -> io::Result<[u64; N]> {
        let mut words = [[0; 8]; N];
        self.read(address, words.as_flattened_mut())?;
        Ok(words.map(u64::from_ne_bytes))
    }

    pub(crate) fn write_words(&self, address: usize, words: &[u64]) -> io::Result<()> {
        self.write(address, object::pod::bytes_of_slice(words))
    }
}

impl Drop for Tracee {
    fn drop(&mut self) {
        self.kill();
    }
}
