//! Wrappers for libc calls, and the helper that runs a case inside the simulation and on the real system.

use std::ffi::c_int;
use std::fmt::Debug;
use std::thread::JoinHandle;
use std::time::Duration;

use libc::epoll_event;

use super::threads::alone;

/// Runs `body` twice as an unmodified program in the simulation, once on a real thread of this process, and once in an
/// executable. The results must be equal.
pub(crate) fn both<T: Clone + Debug + PartialEq + Send + 'static>(body: fn() -> T) -> T {
    let on_a_thread = || std::thread::spawn(body).join().unwrap();
    crate::executable::agrees(on_a_thread, || {
        let (hosted, hash) = alone(7, body);
        assert_eq!(alone(7, body), (hosted.clone(), hash), "the same seed gives the same run");
        assert_eq!(hosted, with_own_descriptors(body), "the simulation differs from the real system");
        hosted
    })
}

/// Runs `body` on a real thread with a descriptor table of its own. Otherwise, a program that another test starts meanwhile would
/// keep its pipes and sockets open.
fn with_own_descriptors<T: Send + 'static>(body: fn() -> T) -> T {
    let thread = std::thread::spawn(move || {
        // SAFETY: the other threads keep their descriptors, and this one has none yet. Before Linux 5.9, the call does nothing.
        unsafe { libc::syscall(libc::SYS_close_range, 3, u32::MAX, libc::CLOSE_RANGE_UNSHARE) };
        body()
    });
    thread.join().unwrap()
}

/// Returns the result of a call, or its `errno`.
pub(crate) fn result(number: c_int) -> Result<c_int, c_int> {
    if number < 0 { Err(std::io::Error::last_os_error().raw_os_error().unwrap()) } else { Ok(number) }
}

pub(crate) fn eventfd(count: u32, flags: c_int) -> c_int {
    // SAFETY: the function has no precondition.
    result(unsafe { libc::eventfd(count, flags) }).unwrap()
}

/// Creates a pipe and returns its read end and its write end.
pub(crate) fn pipe(flags: c_int) -> [c_int; 2] {
    let mut fds = [0; 2];
    // SAFETY: the array has space for two descriptors.
    result(unsafe { libc::pipe2(fds.as_mut_ptr(), flags) }).unwrap();
    fds
}

pub(crate) fn write(fd: c_int, bytes: &[u8]) -> Result<c_int, c_int> {
    // SAFETY: the buffer is valid for reads.
    result(unsafe { libc::write(fd, bytes.as_ptr().cast(), bytes.len()) } as c_int)
}

pub(crate) fn read(fd: c_int, most: usize) -> Result<Vec<u8>, c_int> {
    let mut bytes = vec![0; most];
    // SAFETY: the buffer is valid for writes.
    let n = result(unsafe { libc::read(fd, bytes.as_mut_ptr().cast(), most) } as c_int)?;
    bytes.truncate(n as usize);
    Ok(bytes)
}

/// Reads the value of an eventfd.
pub(crate) fn count(fd: c_int) -> Result<u64, c_int> {
    read(fd, 8).map(|bytes| u64::from_ne_bytes(bytes.try_into().unwrap()))
}

pub(crate) fn add(fd: c_int, n: u64) -> Result<c_int, c_int> {
    write(fd, &n.to_ne_bytes())
}

pub(crate) fn close(fd: c_int) {
    // SAFETY: the test owns the descriptor.
    assert_eq!(result(unsafe { libc::close(fd) }), Ok(0));
}

pub(crate) fn dup(fd: c_int) -> c_int {
    // SAFETY: the function has no precondition.
    result(unsafe { libc::dup(fd) }).unwrap()
}

/// An epoll instance.
#[derive(Clone, Copy)]
pub(crate) struct Epoll(pub(crate) c_int);

impl Epoll {
    pub(crate) fn new() -> Self {
        // SAFETY: the function has no precondition.
        Self(result(unsafe { libc::epoll_create1(libc::EPOLL_CLOEXEC) }).unwrap())
    }

    pub(crate) fn control(self, operation: c_int, fd: c_int, events: c_int, data: u64) -> Result<c_int, c_int> {
        let mut event = epoll_event { events: events as u32, u64: data };
        // SAFETY: the pointer is valid for reads.
        result(unsafe { libc::epoll_ctl(self.0, operation, fd, &raw mut event) })
    }

    pub(crate) fn add(self, fd: c_int, events: c_int, data: u64) {
        self.control(libc::EPOLL_CTL_ADD, fd, events, data).unwrap();
    }

    pub(crate) fn change(self, fd: c_int, events: c_int, data: u64) {
        self.control(libc::EPOLL_CTL_MOD, fd, events, data).unwrap();
    }

    pub(crate) fn remove(self, fd: c_int) {
        self.control(libc::EPOLL_CTL_DEL, fd, 0, 0).unwrap();
    }

    /// Waits for at most `millis` ms and returns at most `most` events, as data and event bits.
    pub(crate) fn wait(self, most: usize, millis: c_int) -> Vec<(u64, c_int)> {
        let mut events = vec![epoll_event { events: 0, u64: 0 }; most];
        // SAFETY: the buffer is valid for writes.
        let n = result(unsafe { libc::epoll_wait(self.0, events.as_mut_ptr(), most as c_int, millis) }).unwrap();
        events[..n as usize].iter().map(|e| (e.u64, e.events as c_int)).collect()
    }

    /// Returns the current events without waiting.
    pub(crate) fn now(self) -> Vec<(u64, c_int)> {
        self.wait(16, 0)
    }
}

/// Returns the result of `f` and its duration.
pub(crate) fn timed<T>(f: impl FnOnce() -> T) -> (T, Duration) {
    let begun = std::time::Instant::now();
    let value = f();
    (value, begun.elapsed())
}

/// A thread of this process, for which another one can wait until it blocks.
#[derive(Clone, Copy)]
pub(crate) struct Waiter {
    id: libc::pid_t,
    handle: libc::pthread_t,
}

impl Waiter {
    pub(crate) fn current() -> Self {
        // SAFETY: the functions have no precondition.
        unsafe { Self { id: libc::gettid(), handle: libc::pthread_self() } }
    }

    /// Starts a thread that runs `body`.
    pub(crate) fn spawn<T: Send + 'static>(body: impl FnOnce() -> T + Send + 'static) -> (Self, JoinHandle<T>) {
        let (sender, receiver) = std::sync::mpsc::channel();
        let thread = std::thread::spawn(move || {
            sender.send(Self::current()).unwrap();
            body()
        });
        (receiver.recv().unwrap(), thread)
    }

    /// Returns when the thread is blocked or has ended. On a busy machine, no sleep of a fixed length ensures that.
    pub(crate) fn until_blocked(self) {
        loop {
            std::thread::sleep(Duration::from_millis(20));
            let stat = std::fs::read_to_string(format!("/proc/self/task/{}/stat", self.id));
            if stat.ok().is_none_or(|stat| stat.contains(") S ")) {
                return;
            }
        }
    }

    /// Sends a signal to the thread as soon as it is blocked.
    ///
    /// # Safety
    ///
    /// The thread must not be joined or detached before this returns.
    pub(crate) unsafe fn interrupt(self, signal: c_int) {
        self.until_blocked();
        // SAFETY: the handle is valid until the thread is joined or detached.
        assert_eq!(unsafe { libc::pthread_kill(self.handle, signal) }, 0);
    }
}
