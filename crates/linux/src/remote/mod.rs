//! Remote processes: programs in another address space, such as executables.
//!
//! Each thread of such a program has a [`Proxy`], which is a simulated thread. The proxy lets the program's thread run
//! until its next system call, and passes that call to the same handler as for any other program. So schedules, faults
//! and the trace apply unchanged. The handlers reach the program's memory through [`Remote`].

mod core;
mod programs;
mod proxy;
pub(crate) mod spawn;

use std::ffi::c_int;
use std::io;
use std::mem::MaybeUninit;
use std::os::fd::RawFd;
use std::rc::Rc;
use std::task::Poll;

use tumult_base::{Error, Kind, scale_draw};
use tumult_runtime::runtime;

use crate::process::Process;
use crate::programs::Programs;
use crate::{thread, wait};

pub(crate) use self::core::Core;
pub use self::core::{core, move_to_core};
pub use crate::credentials::SetIds;
pub use crate::files::names::to_text;
pub use crate::memory::Pages;
pub use crate::signals::SignalInfo;
pub use programs::{ProgramFile, let_clock_tick, mount, shown_path};
pub use proxy::{Body, Caught, Proxy, SteadyClocks};
pub use spawn::{Blank, Inputs, StartBlank, allow_children};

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
    /// Behaves like `madvise`.
    fn advise(&self, _pages: Pages, _advice: c_int) -> io::Result<()> {
        Err(io::ErrorKind::Unsupported.into())
    }
    /// Behaves like `msync`.
    fn sync(&self, pages: Pages, flags: c_int) -> io::Result<()>;
    /// Returns the text of `/proc/self/maps`.
    fn mappings(&self) -> io::Result<String>;
    /// Returns the path of the executable.
    fn executable(&self) -> String;
    /// Returns the arguments, each followed by a zero.
    fn command_line(&self) -> Vec<u8>;
    /// Returns the variables with which the program has started, each followed by a zero.
    fn environment(&self) -> Vec<u8>;
    /// Returns the auxiliary vector with which the program has started; by default one without entries.
    fn auxiliary_vector(&self) -> Vec<[u64; 2]> {
        vec![[libc::AT_NULL, 0]]
    }
    /// Notes that the program has used a path of the real file system.
    fn note_real_path(&self, path: &str);
    /// Records that the first process of a machine is about to end by itself or by a signal, with a status in the format of
    /// `waitpid`.
    fn record_end(&self, status: c_int);
    /// Gives up the address space, because the process has ended.
    fn release(&self);
}

/// Starts a new incarnation of the current process of the simulation. `main` runs on the proxy of its first thread. The
/// result is the future of the main task.
///
/// # Errors
/// The system allows no more threads, or the threads of the simulation run on several kernel threads.
pub fn start(
    remote: Rc<dyn Remote>,
    environment: &[(String, String)],
    main: Body,
) -> Result<impl Future<Output = ()> + use<>, Error> {
    check_handover()?;
    let main = move || {
        let me = thread::me().expect("a proxy is a simulated thread");
        me.process.family.proxies.set(1);
        tumult_interpose::outside(|| delay_start(me));
        proxy::run(main);
        // The machine would end with this thread.
        tumult_interpose::outside(|| wait::until(me, "the end of all threads", None, |_| None::<()>));
    };
    thread::start_process(Box::new(main), &[], environment, false, Some(remote))
}

fn delay_start(me: &thread::Thread) {
    wait::sleep_ns(scale_draw(me.draw(), START_NS_MAX), "the start of its program");
}

/// Starts one more process on the machine of the calling task, like `docker exec`: it has no parent there, and inherits
/// nothing. The future returns its status in the format of `waitpid`, and kills it when it is dropped.
///
/// # Errors
/// Those of [`start`], or the calling task does not belong to an unmodified program or an executable.
pub fn start_beside(
    remote: Rc<dyn Remote>,
    environment: &[(String, String)],
    main: Body,
) -> Result<impl Future<Output = c_int> + use<>, Error> {
    /// Kills the process, unless its machine has ended.
    struct KillOnDrop(Rc<Process>);
    impl Drop for KillOnDrop {
        fn drop(&mut self) {
            if self.0.is_alive() {
                self.0.begin_end(libc::SIGKILL);
            }
        }
    }

    check_handover()?;
    let machine =
        runtime::with(|w| w.actor()).and_then(|actor| Programs::of(runtime::current()).machine(actor.process));
    let machine = machine.ok_or_else(|| {
        let message = "run an executable beside a process: that must be a `process::command` or a `process::program`";
        Error::new(Kind::Config, message)
    })?;
    let process = KillOnDrop(Process::begin_beside(&machine, remote, environment));
    proxy::spawn_main(&process.0, main).map_err(|number| {
        Error::new(Kind::Io, format!("start a thread: {}; lower TUMULT_JOBS", io::Error::from_raw_os_error(number)))
    })?;
    Ok(std::future::poll_fn(move |cx| {
        let KillOnDrop(process) = &process;
        process.family.status().map_or_else(
            || {
                process.machine.watch(runtime::waiter(cx.waker()));
                Poll::Pending
            },
            Poll::Ready,
        )
    }))
}

fn check_handover() -> Result<(), Error> {
    let message = "run an executable: only one kernel thread can trace it; unset TUMULT_HANDOVER";
    if thread::is_by_futex() { Err(Error::new(Kind::Environment, message)) } else { Ok(()) }
}
