//! C's streams. `fopen` and its variants create a stream that reads and writes a simulated descriptor. glibc's own code
//! does the buffering, the seeking and the formatting.
//!
//! glibc holds a real lock on a stream while it reads or writes the descriptor. If the thread waits for the disk
//! meanwhile, all other threads of the process are stopped. Objects that may have to wait for another thread, such as
//! pipes, therefore cannot have a stream.

use std::ffi::{CStr, c_char, c_int, c_void};
use std::sync::atomic::{AtomicPtr, Ordering};

use libc::{FILE, size_t, ssize_t};

use super::files::{open_named, temporary_file};
use super::libc_calls;
use crate::errno::Errno;
use crate::files::OpenFile;
use crate::thread::{Thread, simulated};
use crate::wait;
use tumult_base::{Incarnation, ProcessId};
use tumult_interpose::{Real, hosting, in_original};

/// The object behind a stream.
#[derive(Debug)]
struct Cookie {
    /// The process and the incarnation that own the stream; `None` for the standard streams, which all processes share.
    owner: Option<(ProcessId, Incarnation)>,
    fd: c_int,
}

#[repr(C)]
struct Functions {
    read: unsafe extern "C" fn(*mut c_void, *mut c_char, size_t) -> ssize_t,
    write: unsafe extern "C" fn(*mut c_void, *const c_char, size_t) -> ssize_t,
    seek: unsafe extern "C" fn(*mut c_void, *mut i64, c_int) -> c_int,
    close: unsafe extern "C" fn(*mut c_void) -> c_int,
}

unsafe extern "C" {
    fn fopencookie(cookie: *mut c_void, mode: *const c_char, functions: Functions) -> *mut FILE;
    static mut stdin: *mut FILE;
    static mut stdout: *mut FILE;
    static mut stderr: *mut FILE;
}

fn new(owner: Option<(ProcessId, Incarnation)>, fd: c_int, mode: &CStr) -> Result<*mut FILE, Errno> {
    let cookie = Box::into_raw(Box::new(Cookie { owner, fd }));
    let functions = Functions { read, write, seek, close };
    // SAFETY: glibc calls the functions with this cookie, until `close` frees it.
    let stream = unsafe { fopencookie(cookie.cast(), mode.as_ptr(), functions) };
    if stream.is_null() {
        // SAFETY: it was allocated above, and no one else has it.
        drop(unsafe { Box::from_raw(cookie) });
        return Err(Errno(libc::ENOMEM));
    }
    Ok(stream)
}

/// Returns whether a stream belongs to another process or incarnation. Its operations then do nothing. They can be
/// called because glibc keeps one list of all streams of the program.
fn is_foreign(cookie: &Cookie) -> bool {
    let Some(owner) = cookie.owner else { return false };
    simulated().is_none_or(|me| owner != (me.life.process, me.life.incarnation))
}

/// Calls `call` with the descriptor of a stream. The other threads of the process are stopped if the call may wait for
/// the disk.
fn with<R>(cookie: *mut c_void, failed: R, call: impl FnOnce(c_int) -> R) -> R {
    // SAFETY: `new` allocated it, and only `close` frees it.
    let cookie = unsafe { &*cookie.cast::<Cookie>() };
    if is_foreign(cookie) {
        tumult_interpose::errno::set(libc::EBADF);
        return failed;
    }
    let me = simulated().filter(|me| me.life.is_file(cookie.fd));
    let alone = me.is_some_and(|me| me.life.stand_alone(me.number));
    let result = call(cookie.fd);
    if let Some(me) = me.filter(|_| alone) {
        tumult_interpose::outside(|| wait::wake_all(me.life.not_alone()));
    }
    result
}

unsafe extern "C" fn read(cookie: *mut c_void, into: *mut c_char, len: size_t) -> ssize_t {
    // SAFETY: glibc's buffer has room for `len` bytes.
    with(cookie, -1, |fd| unsafe { libc::read(fd, into.cast(), len) })
}

unsafe extern "C" fn write(cookie: *mut c_void, from: *const c_char, len: size_t) -> ssize_t {
    // SAFETY: glibc's buffer contains `len` bytes. For a failed write, glibc expects 0.
    with(cookie, 0, |fd| unsafe { libc::write(fd, from.cast(), len) }.max(0))
}

unsafe extern "C" fn seek(cookie: *mut c_void, offset: *mut i64, whence: c_int) -> c_int {
    with(cookie, -1, |fd| {
        // SAFETY: `offset` is readable and writable.
        let at = unsafe { libc::lseek64(fd, *offset, whence) };
        if at < 0 {
            return -1;
        }
        // SAFETY: as above.
        unsafe { *offset = at };
        0
    })
}

unsafe extern "C" fn close(cookie: *mut c_void) -> c_int {
    // SAFETY: `new` allocated it, and glibc calls this function once.
    let cookie = unsafe { Box::from_raw(cookie.cast::<Cookie>()) };
    if is_foreign(&cookie) {
        return 0;
    }
    if let Some(me) = simulated() {
        me.life.files.streams.borrow_mut().retain(|(_, fd)| *fd != cookie.fd);
    }
    // SAFETY: the function has no preconditions.
    unsafe { libc::close(cookie.fd) }
}

libc_calls! {
    /// Opens a file as a stream.
    fn fopen(path: *const c_char, mode: *const c_char) -> *mut FILE = |me| {
        // SAFETY: libc's contract.
        unsafe { open(me, path, mode) }
    };

    /// Behaves like `fopen`.
    fn fopen64(path: *const c_char, mode: *const c_char) -> *mut FILE = |me| {
        // SAFETY: libc's contract.
        unsafe { open(me, path, mode) }
    };

    /// Creates a stream for an open descriptor.
    fn fdopen(fd: c_int, mode: *const c_char) -> *mut FILE = |me| {
        // SAFETY: libc's contract.
        let (mode, _) = parse(unsafe { CStr::from_ptr(mode) })?;
        let what = me.life.open_at(fd)?.object.what();
        if fd >= 3 && !me.life.is_file(fd) {
            super::refuse(me, &format!("`fdopen` of {what}"));
        }
        stream(me, fd, mode)
    };

    /// Opens a temporary file without a name as a stream.
    fn tmpfile() -> *mut FILE = |me| stream(me, temporary_file(me)?, c"w+");

    /// Behaves like `tmpfile`.
    fn tmpfile64() -> *mut FILE = |me| stream(me, temporary_file(me)?, c"w+");

    /// Fails the run: the simulation does not support this function.
    fn freopen(_path: *const c_char, _mode: *const c_char, _stream: *mut FILE) -> *mut FILE = |me| {
        super::refuse(me, "`freopen`")
    };

    /// Fails the run: the simulation does not support this function.
    fn freopen64(_path: *const c_char, _mode: *const c_char, _stream: *mut FILE) -> *mut FILE = |me| {
        super::refuse(me, "`freopen64`")
    };

    /// Writes the buffered data of a stream, or of all streams of the process if `stream` is null.
    fn fflush(stream: *mut FILE) -> c_int = |me| {
        if stream.is_null() {
            flush(me);
            return Ok(0);
        }
        hosting::enter(&super::ANSWERS);
        // SAFETY: libc's contract. This is glibc's own function; the simulation answers its reads and writes.
        let result = unsafe { real_flush(stream) };
        hosting::leave();
        Ok::<_, Errno>(result)
    };
}

type Flush = unsafe extern "C" fn(*mut FILE) -> c_int;
// SAFETY: the type matches the function's signature.
static FFLUSH: Real<Flush> = unsafe { Real::new(c"fflush") };

/// # Safety
/// The contract of libc's function applies.
unsafe fn real_flush(stream: *mut FILE) -> c_int {
    // SAFETY: guaranteed by the caller.
    FFLUSH.get().map_or(-1, |real| unsafe { real(stream) })
}

/// # Safety
/// `path` and `mode` are C strings.
unsafe fn open(me: &Thread, path: *const c_char, mode: *const c_char) -> Result<*mut FILE, Errno> {
    // SAFETY: guaranteed by the caller.
    let (mode, flags) = parse(unsafe { CStr::from_ptr(mode) })?;
    // SAFETY: as above.
    let fd = unsafe { open_named(me, path, flags) }?;
    stream(me, fd, mode)
}

/// Converts a mode to the string that `fopencookie` accepts, and to flags of `open`.
fn parse(mode: &CStr) -> Result<(&'static CStr, c_int), Errno> {
    let letters = mode.to_bytes().split(|b| *b == b',').next().unwrap_or_default();
    let both = letters.contains(&b'+');
    let (mode, flags) = match letters.first() {
        Some(b'r') => (if both { c"r+" } else { c"r" }, 0),
        Some(b'w') => (if both { c"w+" } else { c"w" }, libc::O_CREAT | libc::O_TRUNC),
        Some(b'a') => (if both { c"a+" } else { c"a" }, libc::O_CREAT | libc::O_APPEND),
        _ => return Err(Errno(libc::EINVAL)),
    };
    let access = match letters[0] {
        _ if both => libc::O_RDWR,
        b'r' => libc::O_RDONLY,
        _ => libc::O_WRONLY,
    };
    let more = [(b'x', libc::O_EXCL), (b'e', libc::O_CLOEXEC)];
    let more = more.into_iter().filter(|(letter, _)| letters.contains(letter)).fold(0, |all, (_, flag)| all | flag);
    Ok((mode, flags | access | more))
}

fn stream(me: &Thread, fd: c_int, mode: &CStr) -> Result<*mut FILE, Errno> {
    let stream = new(Some((me.life.process, me.life.incarnation)), fd, mode)?;
    me.life.files.streams.borrow_mut().push((stream as usize, fd));
    Ok(stream)
}

/// Flushes the process's streams, as `exit` and the return of the main function do.
pub(crate) fn flush(me: &Thread) {
    let all: Vec<usize> = me.life.files.streams.borrow().iter().map(|(stream, _)| *stream).collect();
    let shared = STANDARD.iter().map(|stream| stream.load(Ordering::Relaxed) as usize).filter(|s| *s != 0).skip(1);
    let shared: Vec<usize> = shared.collect();
    if all.is_empty() && shared.is_empty() {
        return;
    }
    hosting::enter(&super::ANSWERS);
    for stream in all.into_iter().chain(shared) {
        // SAFETY: a stream is in the list until it is closed.
        unsafe { real_flush(stream as *mut FILE) };
    }
    hosting::leave();
}

/// The streams that replace C's standard streams while unmodified programs run. They are created once and never closed,
/// as programs may have kept pointers to them.
static STANDARD: [AtomicPtr<FILE>; 3] = [const { AtomicPtr::new(std::ptr::null_mut()) }; 3];
/// C's own standard streams, while they are replaced.
static REPLACED: [AtomicPtr<FILE>; 3] = [const { AtomicPtr::new(std::ptr::null_mut()) }; 3];

/// Returns the address of C's variable for a standard stream.
fn variable(fd: usize) -> *mut *mut FILE {
    match fd {
        0 => &raw mut stdin,
        1 => &raw mut stdout,
        _ => &raw mut stderr,
    }
}

/// Replaces C's standard streams with ones that call `read` and `write`, which the simulation answers on simulated
/// threads. glibc's own streams would bypass these functions.
pub(crate) fn begin() {
    for (fd, (standard, replaced)) in STANDARD.iter().zip(&REPLACED).enumerate() {
        if standard.load(Ordering::Relaxed).is_null() {
            let Ok(stream) = new(None, fd as c_int, [c"r", c"w", c"w"][fd]) else { return };
            let buffered = [libc::_IOFBF, libc::_IOLBF, libc::_IONBF][fd];
            // SAFETY: the stream is new.
            unsafe { libc::setvbuf(stream, std::ptr::null_mut(), buffered, 0) };
            standard.store(stream, Ordering::Relaxed);
        }
        // SAFETY: the variable contains a stream. Data buffered in it is written before it is replaced.
        unsafe {
            let own = variable(fd).read();
            if fd > 0 {
                real_flush(own);
            }
            replaced.store(own, Ordering::Relaxed);
            variable(fd).write(standard.load(Ordering::Relaxed));
        }
    }
}

/// Restores C's own standard streams, unless the program has replaced them itself.
pub(crate) fn end() {
    for (fd, (standard, replaced)) in STANDARD.iter().zip(&REPLACED).enumerate() {
        let own = replaced.swap(std::ptr::null_mut(), Ordering::Relaxed);
        // SAFETY: the variable contained this stream before, which still exists.
        unsafe {
            if !own.is_null() && variable(fd).read() == standard.load(Ordering::Relaxed) {
                variable(fd).write(own);
            }
        }
    }
}

type Fileno = unsafe extern "C" fn(*mut FILE) -> c_int;
// SAFETY: the type matches the function's signature.
static FILENO: Real<Fileno> = unsafe { Real::new(c"fileno") };

/// Returns the descriptor of a stream, including the streams created here, whose descriptors glibc does not know.
///
/// # Safety
/// The contract of libc's function applies.
#[unsafe(no_mangle)]
pub(crate) unsafe extern "C" fn fileno(stream: *mut FILE) -> c_int {
    in_original!(fileno(stream): Fileno);
    if let Some(fd) = STANDARD.iter().position(|s| s.load(Ordering::Relaxed) == stream) {
        return fd as c_int;
    }
    if let Some(me) = simulated() {
        let own = me.life.files.streams.borrow();
        if let Some((_, fd)) = own.iter().find(|(s, _)| *s == stream as usize) {
            return *fd;
        }
    }
    // SAFETY: the caller keeps libc's contract.
    FILENO.get().map_or(-1, |real| unsafe { real(stream) })
}

/// Behaves like `fileno`.
///
/// # Safety
/// The contract of libc's function applies.
#[unsafe(no_mangle)]
pub(crate) unsafe extern "C" fn fileno_unlocked(stream: *mut FILE) -> c_int {
    // SAFETY: the caller keeps libc's contract.
    unsafe { fileno(stream) }
}

/// Returns all functions of this file, including those that the macro does not define.
pub(super) fn all() -> Vec<(&'static CStr, *const c_void)> {
    let mut all = defined();
    all.push((c"fileno", fileno as *const c_void));
    all.push((c"fileno_unlocked", fileno_unlocked as *const c_void));
    all
}

impl crate::life::Life {
    /// Returns whether `fd` is an open file of the simulated disk.
    fn is_file(&self, fd: c_int) -> bool {
        tumult_interpose::outside(|| self.open_at(fd).is_ok_and(|open| open.is::<OpenFile>(0).is_ok()))
    }
}
