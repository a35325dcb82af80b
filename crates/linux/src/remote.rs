//! Remote processes: programs in another address space, such as executables.
//!
//! Each thread of such a program has a [`Proxy`], which is a simulated thread. The proxy lets the program's thread run
//! until its next system call, and passes that call to the same handler as for any other program. So schedules, faults
//! and the trace apply unchanged. The handlers reach the program's memory through [`Remote`].

use std::borrow::Cow;
use std::ffi::{c_int, c_long};
use std::fmt::Write as _;
use std::io;
use std::mem::MaybeUninit;
use std::os::fd::RawFd;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::rc::Rc;

use tumult_base::{Error, Kind, Site, scale_draw};
use tumult_interpose as interpose;
use tumult_kernel::net::address_of;
use tumult_runtime::runtime::{self, Cause};

use crate::errno::Errno;
use crate::signals::{self, bit};
use crate::thread::{self, Thread, me};
use crate::{busy, calls, termination, wait};

pub use crate::memory::Pages;

/// Maximum duration of the start of a program. It is drawn, because programs seed their generators with the time: nodes of
/// etcd that start at the same instant choose the same time-outs, and never elect a leader.
const START_NS_MAX: u64 = 1_000_000;

/// The parts of a process that are outside the simulation. Errors carry the numbers that the program gets.
///
/// # Safety
/// [`read`](Self::read) writes only initialised bytes.
#[expect(clippy::missing_errors_doc, reason = "the errors are those of the system calls")]
pub unsafe trait Remote {
    /// Copies bytes out of the program.
    fn read(&self, address: usize, into: &mut [MaybeUninit<u8>]) -> io::Result<()>;
    /// Copies bytes into the program.
    fn write(&self, address: usize, from: &[MaybeUninit<u8>]) -> io::Result<()>;
    /// Behaves like `mmap`. `file` is a real descriptor of the simulator, and an offset.
    fn map(&self, pages: Pages, protection: c_int, flags: c_int, file: Option<(RawFd, u64)>) -> io::Result<usize>;
    /// Behaves like `mremap`.
    fn remap(&self, old: Pages, new: Pages, flags: c_int) -> io::Result<usize>;
    /// Behaves like `munmap`.
    fn unmap(&self, pages: Pages) -> io::Result<()>;
    /// Behaves like `mprotect`.
    fn protect(&self, pages: Pages, protection: c_int) -> io::Result<()>;
    /// Behaves like `msync`.
    fn sync(&self, pages: Pages, flags: c_int) -> io::Result<()>;
    /// Returns the text of `/proc/self/maps`.
    fn mappings(&self) -> io::Result<String>;
    /// Returns the real path of the executable.
    fn executable(&self) -> &str;
    /// Returns the arguments, each followed by a zero.
    fn command_line(&self) -> Vec<u8>;
    /// Returns whether an absolute path without dots leads to the real file system, which is read-only.
    fn is_real(&self, path: &str) -> bool;
    /// Records that the process is about to end by itself or by a signal, with a status in the format of `waitpid`.
    fn record_end(&self, status: c_int);
}

/// Starts a new incarnation of the current process. `main` runs on the proxy of its main thread, and must end the process.
/// The result is the future of the main task.
///
/// # Errors
/// The system allows no more threads, or the threads of the simulation run on several kernel threads.
pub fn start(
    remote: Rc<dyn Remote>,
    environment: &[(String, String)],
    main: Box<dyn FnOnce(Proxy)>,
) -> Result<impl Future<Output = ()> + use<>, Error> {
    if thread::is_by_futex() {
        let message = "run an executable: only one kernel thread can trace it; unset TUMULT_HANDOVER";
        return Err(Error::new(Kind::Environment, message));
    }
    let main = Box::new(|proxy: Proxy| {
        proxy.0.process.signals.set(libc::SIGPIPE, signals::DEFAULT);
        wait::sleep_ns(scale_draw(proxy.0.draw(), START_NS_MAX), "the start of its program");
        main(proxy);
    });
    thread::start_process(Box::new(|| run_proxy(main)), &[], environment, false, Some(remote))
}

/// Runs `body` on the current thread as code of the simulator, whose own libc calls are real.
fn run_proxy(body: Box<dyn FnOnce(Proxy)>) {
    let me = me().expect("a proxy is a simulated thread");
    // That stack is in the address space of the simulator.
    me.alternate_stack.set(None);
    if interpose::outside(|| catch_unwind(AssertUnwindSafe(|| body(Proxy(me))))).is_err() {
        calls::panicked(me);
    }
}

/// The simulated thread that stands for one thread of a remote process. Only that thread may use it.
#[derive(Debug)]
pub struct Proxy(&'static Thread);

/// A signal handler that a proxy must start.
#[derive(Clone, Copy, Debug)]
pub struct Caught {
    /// The number of the signal.
    pub signal: c_int,
    /// The address of the handler.
    pub handler: usize,
    /// The signal mask that the return from the handler restores.
    pub mask: u64,
    /// The alternate stack of the thread, if it has one and the handler asks for it.
    pub stack: Option<Pages>,
    /// Whether the signal has interrupted a call that is repeated after the handler.
    pub restarts: bool,
}

impl Proxy {
    /// Executes a system call, which may wait. Returns `None` if it has no handler, and an error as its number.
    pub fn system_call(&self, number: c_long, arguments: [usize; 6]) -> Option<Result<usize, c_int>> {
        Some(calls::remote::call(self.0, number, arguments)?.map_err(|error| error.0))
    }

    /// Counts a call of the program at its end. Other threads may run meanwhile.
    pub fn finish_call(&self) {
        calls::remote::finish_call(self.0);
    }

    /// Notes for the report of a failing run that the program has used `what`, and got ENOSYS.
    pub fn note_missing(&self, what: String) {
        Errno::refused(libc::ENOSYS, what);
    }

    /// Calls `run`, in which the remote thread computes. The watchdog ignores that time, so the caller must limit it.
    pub fn while_remote_runs<R>(&self, run: impl FnOnce() -> R) -> R {
        let mut result = None;
        self.0.while_others_run(|| result = Some(run()));
        result.expect("the function was called")
    }

    /// Suspends a thread that has waited for `waited_us` in a loop that cannot end by itself, until another thread has worked
    /// or a signal is caught. Returns the new duration of the wait.
    pub fn spin(&self, waited_us: u64) -> u64 {
        busy::spin(self.0, waited_us, || signals::has_caught(self.0))
    }

    /// Starts the proxy of a new thread, which ends when `body` returns. Returns the ID of the thread.
    ///
    /// # Errors
    /// The error number of `pthread_create`.
    pub fn spawn(&self, body: Box<dyn FnOnce(Self)>) -> Result<c_int, c_int> {
        let entry = Box::new(|| {
            run_proxy(body);
            // A spinning thread may wait for the work of this last turn.
            me().inspect(|me| me.count_turn());
            std::ptr::null_mut()
        });
        let thread = Thread::spawn(&self.0.process, entry, std::ptr::null(), Site::caller())?;
        thread.detached.set(true);
        Ok(self.0.process.tid(thread.number))
    }

    /// Lets other threads of the process run first, if the schedule decides so.
    pub fn interleave(&self) {
        wait::interleave(self.0);
    }

    /// Waits until the other threads of the process have ended.
    pub fn wait_for_other_threads(&self) {
        wait::until(self.0, "the end of all threads", None, |me| {
            let threads = me.process.threads.borrow();
            let mut others = threads.iter().filter(|other| other.number != me.number);
            others.all(|other| other.join_or_register(me.waiter()).is_some()).then_some(())
        });
    }

    /// Returns the ID of the process.
    pub fn pid(&self) -> c_int {
        self.0.process.pid()
    }

    /// Returns the ID of the thread.
    pub fn tid(&self) -> c_int {
        self.0.process.tid(self.0.number)
    }

    /// Returns the ID of the user, which is also that of the group.
    pub const fn uid(&self) -> u32 {
        crate::identity::USER
    }

    /// Returns the initial environment: `NAME=value` and a zero for each variable.
    pub fn environment(&self) -> Vec<u8> {
        self.0.process.identity.borrow().environment.block()
    }

    /// Returns the bytes of `AT_RANDOM`.
    pub fn random_bytes(&self) -> [u8; 16] {
        *self.0.process.identity.borrow().random
    }

    /// Reads the simulated time-stamp counter.
    pub fn read_counter(&self) -> u64 {
        self.0.process.read_counter()
    }

    /// Sends a signal to this thread. `by` names the cause in reports.
    pub fn raise(&self, signal: c_int, by: &'static str) {
        signals::send_to(self.0, self.0, signal, by);
    }

    /// Sets the signal mask of the thread.
    pub fn set_mask(&self, mask: u64) {
        signals::set_mask(self.0, mask);
    }

    /// Delivers pending signals up to the first one with a handler, and returns that handler.
    pub fn take_caught(&self) -> Option<Caught> {
        if signals::pending(self.0) != 0 {
            signals::has_caught(self.0);
        }
        let (signal, action) = self.0.signals.caught.take()?;
        Some(self.enter_handler(signal, action))
    }

    /// Returns the handler for a fault of the processor. If the thread has none, the process ends; `place` then says in
    /// reports where the fault has occurred.
    pub fn catch_fault(&self, signal: c_int, place: impl FnOnce() -> String) -> Caught {
        let action = self.0.process.signals.action(signal);
        if [libc::SIG_DFL, libc::SIG_IGN].contains(&action.handler) || self.0.signals.mask() & bit(signal) != 0 {
            self.crash(signal, &place());
        }
        self.enter_handler(signal, action)
    }

    fn enter_handler(&self, signal: c_int, action: signals::Action) -> Caught {
        let (me, has) = (self.0, |flag| action.flags & flag != 0);
        let stack = me.alternate_stack.get().filter(|s| has(libc::SA_ONSTACK) && s.ss_flags & libc::SS_DISABLE == 0);
        let caught = Caught {
            signal,
            handler: action.handler,
            mask: me.signals.mask(),
            stack: stack.map(|stack| Pages { address: stack.ss_sp as usize, len: stack.ss_size }),
            restarts: me.signals.is_restartable.take() && has(libc::SA_RESTART),
        };
        if has(libc::SA_RESETHAND) {
            me.process.signals.set(signal, signals::DEFAULT);
        }
        signals::set_mask(me, caught.mask | action.mask | if has(libc::SA_NODEFER) { 0 } else { bit(signal) });
        caught
    }

    /// Ends the process with an exit status.
    pub fn exit(&self, status: c_int) -> ! {
        self.0.process.remote.iter().for_each(|remote| remote.record_end((status & 0xff) << 8));
        termination::exit(self.0, "exit", status)
    }

    /// Ends the process by a signal. `place` follows its name in reports.
    pub fn crash(&self, signal: c_int, place: &str) -> ! {
        self.0.process.remote.iter().for_each(|remote| remote.record_end(signal));
        termination::abort(self.0, &format!("{} {place}", signals::name(signal)))
    }

    /// Fails the run.
    pub fn fail(&self, message: String) -> ! {
        self.0.process.flush_streams();
        runtime::current().fail(Cause::Error { message }, Some(self.0.process.id));
        self.0.stop()
    }
}

/// Returns the path and the text of a file from which the resolver of a remote program learns the names of processes.
pub(crate) fn resolver_file(path: &str) -> Option<(&'static str, Cow<'static, str>)> {
    match path {
        "/etc/nsswitch.conf" => Some(("/etc/nsswitch.conf", "hosts: files\n".into())),
        "/etc/hosts" => {
            let mut text = "127.0.0.1 localhost\n".to_owned();
            runtime::with(|w| {
                for (id, process) in w.processes.iter().filter(|(_, p)| !p.name.contains(char::is_whitespace)) {
                    _ = writeln!(text, "{} {}", address_of(id), process.name);
                }
            });
            Some(("/etc/hosts", text.into()))
        }
        _ => None,
    }
}
