//! A snapshot as an operating system process: a copy of a run's process that waits, and copies itself for each further run.
//!
//! All these processes are children of the worker, so a snapshot outlives the run that has taken it. They use the pipes of
//! that run, one after the other. A copy has only the calling kernel thread. glibc does not learn of it, because `fork` would
//! give the stacks and the heaps of the simulated threads to new ones.

use std::fs::File;
use std::io::{self, Read, Write};
use std::mem::ManuallyDrop;
use std::os::fd::FromRawFd as _;
use std::os::unix::process::parent_id;
use std::sync::atomic::{AtomicI32, AtomicU32, Ordering};

use super::PremappedCode;
use super::child::{self, ANSWERS, Answer, EXITS_CHANGED, NEW_PROCESS, ORDERS, PANICKED, continue_signal};
use crate::real;

static GENERATION: AtomicU32 = AtomicU32::new(0);

/// The process in which [`take`] returns.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Side {
    /// That of the caller.
    Original,
    /// A copy of the snapshot, which must [`receive`] its order and [`finish`] it.
    Continuation,
}

/// The state of a run that lies outside the memory of its process.
pub trait OuterState {
    /// Makes a copy of the state for the next new process.
    ///
    /// # Errors
    /// Fails if the system refuses that.
    fn copy(&mut self) -> io::Result<()>;

    /// Takes over that copy, in the new process.
    ///
    /// # Errors
    /// Fails if the system refuses that.
    fn adopt(&mut self) -> io::Result<()>;
}

/// Returns the number of copies that lie between the first process of the run and this one. Kernel threads of an earlier
/// generation do not exist here.
pub fn generation() -> u32 {
    GENERATION.load(Ordering::Relaxed)
}

/// Takes a snapshot of an isolated run. Returns at once, and again in each process that continues from it.
///
/// # Errors
/// Fails if the system refuses a process, or if `state` fails.
///
/// # Safety
/// No other thread holds a lock or is needed later.
pub unsafe fn take(state: &mut dyn OuterState) -> io::Result<Side> {
    let (mut errors, mut report) = io::pipe()?;
    state.copy()?;
    // SAFETY: the caller's promise.
    if let Some(snapshot) = unsafe { split() }? {
        drop(report);
        let mut error = String::new();
        errors.read_to_string(&mut error)?;
        return if error.is_empty() {
            announce(snapshot).map(|()| Side::Original)
        } else {
            Err(io::Error::other(error))
        };
    }
    let requests = block_requests();
    if let Err(error) = state.adopt() {
        exit_with(&mut report, &error);
    }
    drop((errors, report));
    serve(state, &requests).unwrap_or_else(|error| exit_with(&mut io::stderr(), &error));
    Ok(Side::Continuation)
}

/// Copies the snapshot at each request of the worker, and returns in the copy.
fn serve(state: &mut dyn OuterState, requests: &libc::sigset_t) -> io::Result<()> {
    let mut code = PremappedCode::inherited();
    loop {
        // SAFETY: the set is initialised, and no details are requested.
        if unsafe { libc::sigwaitinfo(requests, std::ptr::null_mut()) } < 0 {
            continue;
        }
        // The run that has taken the snapshot has ended by now, and may have reported its code.
        code.take().inspect(|code| code.map(|_| ()));
        state.copy()?;
        // SAFETY: a snapshot has no other thread.
        let Some(copy) = unsafe { split() }? else { return state.adopt() };
        announce(copy)?;
    }
}

/// Keeps the worker's requests pending until the snapshot waits for them.
fn block_requests() -> libc::sigset_t {
    // SAFETY: zeros are the empty set, and the calls access nothing else.
    unsafe {
        let mut requests = std::mem::zeroed();
        libc::sigaddset(&raw mut requests, continue_signal());
        libc::pthread_sigmask(libc::SIG_BLOCK, &raw const requests, std::ptr::null_mut());
        requests
    }
}

/// Copies this process. Returns the ID of the copy, and `None` in the copy.
///
/// # Safety
/// Same as for [`take`].
unsafe fn split() -> io::Result<Option<libc::pid_t>> {
    let (worker, flags) = (parent_id(), (libc::CLONE_PARENT | libc::SIGCHLD) as usize);
    // SAFETY: the copy has its own memory, and needs no other thread.
    match real::without_interrupts(|| unsafe { real::syscall(libc::SYS_clone, [flags, 0, 0, 0, 0, 0]) }) {
        -1 => Err(io::Error::last_os_error()),
        0 => {
            child::end_with(worker);
            GENERATION.fetch_add(1, Ordering::Relaxed);
            Ok(None)
        }
        id => Ok(Some(id as libc::pid_t)),
    }
}

/// Tells the worker of its new child.
fn announce(id: libc::pid_t) -> io::Result<()> {
    let mut piece = [NEW_PROCESS; 1 + size_of::<libc::pid_t>()];
    piece[1..].copy_from_slice(&id.to_ne_bytes());
    pipe(&ANSWERS).write_all(&piece)
}

/// Lets `read` read the order of a continuation.
pub fn receive<R>(read: impl FnOnce(&mut dyn Read) -> R) -> R {
    read(&mut *pipe(&ORDERS))
}

/// Lets `write` write the answer of a continuation, and ends its process.
pub fn finish(write: impl FnOnce(&mut dyn Write)) -> ! {
    let answers = pipe(&ANSWERS);
    let mut answer = Answer::new(&answers);
    write(&mut answer);
    answer.finish(EXITS_CHANGED);
    child::exit(0)
}

fn pipe(descriptor: &AtomicI32) -> ManuallyDrop<File> {
    // SAFETY: the process of an isolated run never closes its pipes, and this value does not either.
    ManuallyDrop::new(unsafe { File::from_raw_fd(descriptor.load(Ordering::Relaxed)) })
}

fn exit_with(to: &mut dyn Write, error: &io::Error) -> ! {
    let _ = write!(to, "{error}");
    // SAFETY: the call ends the process.
    unsafe { libc::_exit(PANICKED) }
}
