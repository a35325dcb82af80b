//! C's streams. `fopen` and its variants create a stream that reads and writes a simulated descriptor. glibc's own code
//! does the buffering, the seeking and the formatting.
//!
//! glibc holds a real lock on a stream while it reads or writes the descriptor. If the thread waits for the disk
//! meanwhile, all other threads of the process are stopped. Objects that may have to wait for another thread, such as
//! pipes, therefore cannot have a stream.

use std::ffi::{CStr, c_char, c_int, c_void};
use std::sync::atomic::{AtomicPtr, Ordering};

use libc::{FILE, size_t, ssize_t};
use tumult_base::{Incarnation, ProcessId};
use tumult_interpose::{Real, hosting, in_original};

use super::temporary::open_unnamed;
use crate::calls::files::locate;
use crate::calls::files::open::open_location;
use crate::calls::{ANSWERS, refuse};
use crate::errno::Errno;
use crate::files::{Flags, Location, OpenFile, with_disk};
use crate::memory::Ptr;
use crate::thread::{Thread, simulated};
use crate::wait;

/// Opens a file as a stream.
pub(crate) fn fopen(me: &Thread, path: Ptr<u8>, mode: Ptr<u8>) -> Result<Ptr<FILE>, Errno> {
    let (mode, flags) = parse_mode(&mode.string(me)?)?;
    let location = locate(me, libc::AT_FDCWD, path, Flags(flags).last())?;
    if let Location::Disk(path) = &location
        && with_disk(me, |d| d.metadata(path)).is_ok_and(|found| found.is_fifo())
    {
        refuse(me, "`fopen` of a named pipe");
    }
    own_stream(me, open_location(me, &location, Flags(flags), 0o666 & !me.process.files.umask.get())?, mode)
}

/// Creates a stream for an open descriptor.
pub(crate) fn fdopen(me: &Thread, fd: c_int, mode: Ptr<u8>) -> Result<Ptr<FILE>, Errno> {
    let (mode, _) = parse_mode(&mode.string(me)?)?;
    let what = me.process.open_at(fd)?.object.what();
    if fd >= 3 && !is_file(me, fd) {
        refuse(me, &format!("`fdopen` of {what}"));
    }
    own_stream(me, fd, mode)
}

/// Opens a temporary file without a name as a stream.
pub(crate) fn tmpfile(me: &Thread) -> Result<Ptr<FILE>, Errno> {
    own_stream(me, open_unnamed(me)?, c"w+")
}

/// Fails the run: the simulation does not support this function.
pub(crate) fn freopen(me: &Thread) -> Result<Ptr<FILE>, Errno> {
    refuse(me, "`freopen`")
}

/// Behaves like `freopen`.
pub(crate) fn freopen64(me: &Thread) -> Result<Ptr<FILE>, Errno> {
    refuse(me, "`freopen64`")
}

/// Writes the buffered data of a stream, or of all streams of the process if `stream` is null.
pub(crate) fn fflush(me: &Thread, stream: Ptr<FILE>) -> Result<c_int, Errno> {
    if stream.is_null() {
        flush(me);
        return Ok(0);
    }
    // The simulation answers the reads and writes of glibc's function.
    hosting::enter(&ANSWERS);
    let result = real_fflush(stream);
    hosting::leave();
    Ok(result)
}

/// The object behind a stream.
#[derive(Debug)]
struct Cookie {
    /// The process and the incarnation that own the stream; `None` for the standard streams, which all processes share.
    owner: Option<(ProcessId, Incarnation)>,
    fd: c_int,
}

/// glibc's `cookie_io_functions_t`. glibc passes the cookie of `fopencookie`, and gives it up when it calls `close`.
#[repr(C)]
struct CookieFunctions {
    read: unsafe extern "C" fn(&Cookie, *mut c_void, size_t) -> ssize_t,
    write: unsafe extern "C" fn(&Cookie, *const c_void, size_t) -> ssize_t,
    seek: extern "C" fn(&Cookie, &mut i64, c_int) -> c_int,
    close: extern "C" fn(Box<Cookie>) -> c_int,
}

unsafe extern "C" {
    #[expect(improper_ctypes, reason = "glibc only passes the address of the cookie on")]
    fn fopencookie(cookie: *mut Cookie, mode: *const c_char, functions: CookieFunctions) -> *mut FILE;
    static mut stdin: *mut FILE;
    static mut stdout: *mut FILE;
    static mut stderr: *mut FILE;
}

fn new_stream(owner: Option<(ProcessId, Incarnation)>, fd: c_int, mode: &CStr) -> Result<*mut FILE, Errno> {
    let cookie = Box::into_raw(Box::new(Cookie { owner, fd }));
    // SAFETY: glibc calls the functions with this cookie, until `close` frees it. After a failure it keeps nothing.
    unsafe {
        let stream = fopencookie(cookie, mode.as_ptr(), CookieFunctions { read, write, seek, close });
        if stream.is_null() {
            drop(Box::from_raw(cookie));
            return Err(Errno(libc::ENOMEM));
        }
        Ok(stream)
    }
}

/// Returns whether a stream belongs to another process or incarnation. Its operations then do nothing. They can be
/// called because glibc keeps one list of all streams of the program.
fn is_foreign(cookie: &Cookie) -> bool {
    let Some(owner) = cookie.owner else { return false };
    simulated().is_none_or(|me| owner != (me.process.id, me.process.incarnation))
}

/// Calls `call` with the descriptor of a stream. The other threads of the process are stopped if the call may wait for
/// the disk.
fn with_descriptor<R>(cookie: &Cookie, failed: R, call: impl FnOnce(c_int) -> R) -> R {
    if is_foreign(cookie) {
        tumult_interpose::errno::set(libc::EBADF);
        return failed;
    }
    let me = simulated().filter(|me| is_file(me, cookie.fd));
    let alone = me.is_some_and(|me| me.process.begin_exclusive(me.number));
    let result = call(cookie.fd);
    if let Some(me) = me.filter(|_| alone) {
        tumult_interpose::outside(|| wait::wake_all(me.process.end_exclusive()));
    }
    result
}

unsafe extern "C" fn read(cookie: &Cookie, into: *mut c_void, len: size_t) -> ssize_t {
    // SAFETY: glibc's buffer has room for `len` bytes.
    with_descriptor(cookie, -1, |fd| unsafe { libc::read(fd, into, len) })
}

unsafe extern "C" fn write(cookie: &Cookie, from: *const c_void, len: size_t) -> ssize_t {
    // SAFETY: glibc's buffer contains `len` bytes. For a failed write, glibc expects 0.
    with_descriptor(cookie, 0, |fd| unsafe { libc::write(fd, from, len) }.max(0))
}

extern "C" fn seek(cookie: &Cookie, offset: &mut i64, whence: c_int) -> c_int {
    // SAFETY: `lseek64` takes only numbers.
    let position = with_descriptor(cookie, -1, |fd| unsafe { libc::lseek64(fd, *offset, whence) });
    if position < 0 {
        return -1;
    }
    *offset = position;
    0
}

extern "C" fn close(cookie: Box<Cookie>) -> c_int {
    if is_foreign(&cookie) {
        return 0;
    }
    if let Some(me) = simulated() {
        me.process.files.streams.borrow_mut().retain(|(_, fd)| *fd != cookie.fd);
    }
    // SAFETY: the stream owns the descriptor, and glibc closes a stream once.
    unsafe { libc::close(cookie.fd) }
}

/// Calls glibc's own `fflush`. The stream is one that the program has passed, or one that this module knows to be open.
fn real_fflush(stream: Ptr<FILE>) -> c_int {
    // SAFETY: the type is the C signature of `fflush`.
    static FFLUSH: Real<unsafe extern "C" fn(*mut FILE) -> c_int> = unsafe { Real::new(c"fflush") };
    // SAFETY: the program may pass only open streams, and `close` removes a stream from the list of its process.
    FFLUSH.get().map_or(-1, |real| unsafe { real(stream.as_raw()) })
}

/// Converts a mode to the string that `fopencookie` accepts, and to flags of `open`.
fn parse_mode(mode: &[u8]) -> Result<(&'static CStr, c_int), Errno> {
    let letters = mode.split(|b| *b == b',').next().unwrap_or_default();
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

/// Creates a stream of the calling process.
fn own_stream(me: &Thread, fd: c_int, mode: &CStr) -> Result<Ptr<FILE>, Errno> {
    let stream = new_stream(Some((me.process.id, me.process.incarnation)), fd, mode)?;
    me.process.files.streams.borrow_mut().push((stream as usize, fd));
    Ok(Ptr::from_raw(stream))
}

/// Flushes the process's streams, as `exit` and the return of the main function do.
pub(crate) fn flush(me: &Thread) {
    let all: Vec<usize> = me.process.files.streams.borrow().iter().map(|(stream, _)| *stream).collect();
    let shared = STANDARD.iter().map(|stream| stream.load(Ordering::Relaxed) as usize).filter(|s| *s != 0).skip(1);
    let shared: Vec<usize> = tumult_interpose::outside(|| shared.collect());
    if all.is_empty() && shared.is_empty() {
        return;
    }
    hosting::enter(&ANSWERS);
    for stream in all.into_iter().chain(shared) {
        real_fflush(Ptr::new(stream));
    }
    hosting::leave();
}

/// The streams that replace C's standard streams while unmodified programs run. They are created once and never closed,
/// as programs may have kept pointers to them.
static STANDARD: [AtomicPtr<FILE>; 3] = [const { AtomicPtr::new(std::ptr::null_mut()) }; 3];
/// C's own standard streams, while they are replaced.
static REPLACED: [AtomicPtr<FILE>; 3] = [const { AtomicPtr::new(std::ptr::null_mut()) }; 3];

/// Returns the address of C's variable for a standard stream.
fn standard_variable(fd: usize) -> *mut *mut FILE {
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
            let Ok(stream) = new_stream(None, fd as c_int, [c"r", c"w", c"w"][fd]) else { return };
            let buffered = [libc::_IOFBF, libc::_IOLBF, libc::_IONBF][fd];
            // SAFETY: the stream is new, so its buffer can still be chosen, and glibc allocates it.
            unsafe { libc::setvbuf(stream, std::ptr::null_mut(), buffered, 0) };
            standard.store(stream, Ordering::Relaxed);
        }
        // SAFETY: the variable contains a stream. Data buffered in it is written before it is replaced.
        unsafe {
            let own = standard_variable(fd).read();
            if fd > 0 {
                real_fflush(Ptr::from_raw(own));
            }
            replaced.store(own, Ordering::Relaxed);
            standard_variable(fd).write(standard.load(Ordering::Relaxed));
        }
    }
}

/// Restores C's own standard streams, unless the program has replaced them itself.
pub(crate) fn end() {
    for (fd, (standard, replaced)) in STANDARD.iter().zip(&REPLACED).enumerate() {
        let own = replaced.swap(std::ptr::null_mut(), Ordering::Relaxed);
        // SAFETY: the variable contained this stream before, which still exists.
        unsafe {
            if !own.is_null() && standard_variable(fd).read() == standard.load(Ordering::Relaxed) {
                standard_variable(fd).write(own);
            }
        }
    }
}

type Fileno = unsafe extern "C" fn(*mut FILE) -> c_int;
// SAFETY: `Fileno` is the C signature of `fileno`.
static FILENO: Real<Fileno> = unsafe { Real::new(c"fileno") };

/// Returns the descriptor of a stream, including the streams created here, whose descriptors glibc does not know.
///
/// # Safety
/// The contract of libc's function applies.
#[unsafe(no_mangle)]
pub(crate) unsafe extern "C" fn fileno(stream: *mut FILE) -> c_int {
    in_original!(fileno(stream): Fileno);
    if let Some(fd) = tumult_interpose::outside(|| STANDARD.iter().position(|s| s.load(Ordering::Relaxed) == stream)) {
        return fd as c_int;
    }
    if let Some(me) = simulated() {
        let own = me.process.files.streams.borrow();
        if let Some((_, fd)) = own.iter().find(|(s, _)| *s == stream as usize) {
            return *fd;
        }
    }
    // SAFETY: the caller passes an open stream, and glibc only reads its descriptor.
    FILENO.get().map_or(-1, |real| unsafe { real(stream) })
}

/// Returns whether `fd` is an open file of the simulated disk.
fn is_file(me: &Thread, fd: c_int) -> bool {
    tumult_interpose::outside(|| me.process.open_at(fd).is_ok_and(|open| open.downcast::<OpenFile>(0).is_ok()))
}
