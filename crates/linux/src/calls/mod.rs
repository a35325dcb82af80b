//! Definitions of libc's functions for unmodified programs, one group per file.
//!
//! On a simulated thread (a thread of an unmodified program), the simulation answers these functions; an unsupported
//! function fails the run, which names it. On every other thread, the real function is called. Each definition returns
//! a value or an error number, which the macro converts to the return value and `errno` of libc's function.

mod aliases;
mod by_number;
mod c11;
mod composed;
mod descriptors;
mod entropy;
mod environment;
mod epoll;
mod eventfd;
mod exits;
#[cfg(test)]
mod exported;
mod files;
pub(super) mod futex;
mod identity;
mod interfaces;
mod libraries;
pub(super) mod limits;
pub(super) mod locks;
mod messages;
mod names;
mod parts;
mod pipe;
mod poll;
pub(super) mod processors;
mod refused;
mod regions;
mod registrations;
mod signals;
mod socket_options;
mod sockets;
mod sockets_by_number;
pub(super) mod stdio;
mod stubs;
mod threads;
mod timerfd;
mod usage;
mod users;

use std::ffi::{CStr, c_int, c_long, c_void};
use std::panic::{AssertUnwindSafe, catch_unwind};

use super::busy;
use super::ends;
use super::errno::Errno;
use super::life::since_boot;
use super::strict;
use super::thread::{Thread, me};
use super::wait::{self, Limit};
use tumult_interpose::{self as interpose, Hooks, Hosting, errno};
use tumult_runtime::runtime::{self, Cause, take_panic};

/// Answers to libc calls on simulated threads, as far as the calls of native processes are answered too.
pub(super) static ANSWERS: Hooks = Hooks {
    monotonic_ns: || {
        me().inspect(|me| busy::pay_for_reads(me));
        since_boot((runtime::ANSWERS.monotonic_ns)())
    },
    realtime_ns: || {
        me().inspect(|me| busy::pay_for_reads(me));
        (runtime::ANSWERS.realtime_ns)()
    },
    blocking_sleep: wait::sleep_ns,
    hosting: Some(&HOSTING),
    ..runtime::ANSWERS
};

/// Answers to calls that only simulated threads get, for functions that `host` defines.
static HOSTING: Hosting = Hosting {
    read: |fd, into, len| answer(|me| descriptors::read_at_fd(me, fd, into, len)),
    readv: |fd, parts, count| answer(|me| descriptors::readv_at_fd(me, fd, parts, count)),
    pthread_create: threads::create,
    monotonic_ns: || {
        // A recorded run notes each read of the clock, which this path does not do.
        let mut world = runtime::try_current()?.world.try_borrow_mut().ok().filter(|w| !w.core.trace.records())?;
        runtime::read_clock(&mut world, |clock, now| {
            // A thread that has read the clock so often may have to wait first.
            let is_steady = clock.steady_reads() > 0;
            is_steady.then(|| (since_boot(clock.read_monotonic(now)), clock.steady_reads()))
        })
    },
    sleep_until: |wall_ns| {
        answer::<()>(|me| {
            wait::until_time(me, "clock_nanosleep", Some(Limit::Wall(wall_ns)), |_| None::<()>);
            Ok(())
        });
    },
    cpu_ns: |clock| interpose::outside(|| usage::clock_ns(me()?, clock)),
    syscall: |number, arguments| system_call(number, arguments),
};

/// The return value with which a function reports a failure.
pub(super) trait Failing: Copy {
    const FAILED: Self;
}
macro_rules! failing {
    ($($type:ty),*) => { $(impl Failing for $type { const FAILED: Self = -1; })* };
}
failing!(i32, i64, isize);
impl<T> Failing for *mut T {
    const FAILED: Self = std::ptr::null_mut();
}
impl<T> Failing for *const T {
    const FAILED: Self = std::ptr::null();
}
impl Failing for u32 {
    const FAILED: Self = u32::MAX;
}
impl Failing for usize {
    const FAILED: Self = usize::MAX;
}
impl Failing for u64 {
    const FAILED: Self = 0;
}
impl Failing for () {
    const FAILED: Self = ();
}

/// Answers a call of the current simulated thread. `body` runs outside the simulation, so its own libc calls are real.
/// `errno` is preserved, or set to the error. A panic in `body` cannot unwind through C, so it fails the run, and the
/// thread does not continue.
pub(super) fn answer<R: Failing>(body: impl FnOnce(&'static Thread) -> Result<R, Errno>) -> R {
    let (mut body, mut value) = (Some(body), R::FAILED);
    answer_by(&mut |me| body.take().map_or(Ok(()), |body| body(me).map(|answer| value = answer)));
    value
}

/// The part of [`answer`] that is the same for all functions. A copy for each of them would take long to compile.
fn answer_by(body: &mut dyn FnMut(&'static Thread) -> Result<(), Errno>) {
    answer_inline(me().expect("only hosted threads are answered"), body);
}

/// Behaves like [`answer`], as a part of its caller. Only the calls that async runtimes make for each message use it.
#[inline(always)]
pub(super) fn answer_inline<R: Failing>(
    me: &'static Thread,
    body: impl FnOnce(&'static Thread) -> Result<R, Errno>,
) -> R {
    let errno = errno::Place::here();
    let before = errno.get();
    let call = || {
        let result = body(me);
        wait::let_woken_run(me);
        busy::count_call(me);
        result
    };
    let result = interpose::outside(|| catch_unwind(AssertUnwindSafe(call))).unwrap_or_else(|_| panicked(me));
    errno.set(result.err().map_or(before, |error| error.0));
    strict::has_called(me);
    result.unwrap_or(R::FAILED)
}

/// Fails the run because a definition has panicked. The thread does not continue.
#[cold]
fn panicked(me: &Thread) -> ! {
    let caught = take_panic();
    let what = format!("it panicked in a call of libc: {}   {}", caught.message, caught.site);
    interpose::outside(|| {
        runtime::current().fail(Cause::Simulator { what }, Some(me.life.process));
        me.stop()
    })
}

/// Fails the run because the simulation does not support a call. The thread does not continue.
pub(super) fn refuse(me: &Thread, call: &str) -> ! {
    let message = format!(
        "the program called libc's {call}, which the simulation does not support; docs/reference/linux.md lists the \
         supported functions"
    );
    runtime::current().fail(Cause::Error { message }, Some(me.life.process));
    me.stop()
}

/// Defines libc's functions. Each definition is a closure that takes the calling thread. If `, inline` follows it,
/// [`answer_inline`] calls it.
macro_rules! libc_calls {
    (@answer $me:ident, $body:expr) => { $crate::calls::answer($body) };
    (@answer $me:ident, $body:expr, inline) => { $crate::calls::answer_inline($me, $body) };
    ($(
        $(#[$attribute:meta])*
        fn $name:ident($($argument:ident: $type:ty),* $(,)?) $(-> $ret:ty)? = $body:expr $(, $inline:ident)?;
    )*) => {
        $(
            $(#[$attribute])*
            ///
            /// # Safety
            /// The contract of libc's function applies.
            #[unsafe(no_mangle)]
            pub(crate) unsafe extern "C" fn $name($($argument: $type),*) $(-> $ret)? {
                const NAME: &std::ffi::CStr = $crate::calls::name(concat!(stringify!($name), "\0"));
                static REAL: ::tumult_interpose::Real<unsafe extern "C" fn($($type),*) $(-> $ret)?> =
                    // SAFETY: the type matches the function's signature.
                    unsafe { ::tumult_interpose::Real::new(NAME) };
                ::tumult_interpose::in_original!($name($($argument),*): unsafe extern "C" fn($($type),*) $(-> $ret)?);
                if let Some(me) = $crate::thread::simulated() {
                    me.calls(NAME);
                    #[allow(unused_unsafe, reason = "not every definition uses pointers")]
                    return $crate::calls::libc_calls!(@answer me, $body $(, $inline)?);
                }
                match REAL.get() {
                    // SAFETY: the caller keeps libc's contract.
                    Some(real) => unsafe { real($($argument),*) },
                    None => $crate::calls::Failing::FAILED,
                }
            }
        )*

        /// Returns the functions of this group with their names.
        pub(super) fn defined() -> Vec<(&'static std::ffi::CStr, *const std::ffi::c_void)> {
            vec![$(($crate::calls::name(concat!(stringify!($name), "\0")), $name as *const std::ffi::c_void)),*]
        }
    };
}
use libc_calls;

/// Converts a string that ends with a zero to a C string.
const fn name(text: &'static str) -> &'static CStr {
    match CStr::from_bytes_with_nul(text.as_bytes()) {
        Ok(name) => name,
        Err(_) => panic!("the name must contain exactly one zero, at its end"),
    }
}

/// Returns all functions that are defined in this module, with their names.
fn defined() -> Vec<(&'static CStr, *const c_void)> {
    let groups = [
        aliases::defined(),
        c11::all(),
        composed::defined(),
        descriptors::defined(),
        entropy::defined(),
        environment::all(),
        epoll::defined(),
        eventfd::defined(),
        exits::defined(),
        files::defined(),
        identity::defined(),
        interfaces::defined(),
        libraries::defined(),
        limits::defined(),
        locks::defined(),
        messages::defined(),
        names::defined(),
        pipe::defined(),
        poll::defined(),
        processors::defined(),
        refused::defined(),
        regions::defined(),
        registrations::defined(),
        signals::defined(),
        parts::defined(),
        socket_options::defined(),
        sockets::defined(),
        stdio::all(),
        threads::all(),
        timerfd::defined(),
        usage::defined(),
        users::defined(),
    ];
    groups.concat()
}

/// Checks that the whole program uses the functions defined here.
///
/// # Errors
/// Names a function for which the program uses another definition.
pub fn check() -> Result<(), tumult_base::Error> {
    use std::sync::atomic::{AtomicBool, Ordering};
    static CHECKED: AtomicBool = AtomicBool::new(false);
    if !interpose::original_static(&CHECKED).load(Ordering::Relaxed) {
        interpose::check_each(&defined())?;
        CHECKED.store(true, Ordering::Relaxed);
    }
    Ok(())
}

/// Answers libc's `syscall` on a simulated thread, for the numbers that `host` does not answer itself.
fn system_call(number: c_long, arguments: [usize; 6]) -> c_long {
    let [a, b, c, d, e, f] = arguments;
    match number {
        libc::SYS_futex => {
            let arguments = futex::Arguments {
                word: a,
                operation: b as c_int,
                value: c as u32,
                timeout: d,
                other: e,
                more: f as u32,
            };
            // SAFETY: the caller keeps the contract of the system call.
            answer(|me| unsafe { futex::call(me, arguments) })
        }
        libc::SYS_gettid => answer(|me| Ok(c_long::from(me.life.tid(me.number)))),
        libc::SYS_getpid => answer(|me| Ok(c_long::from(me.life.pid()))),
        libc::SYS_exit_group => answer(|me| ends::exit(me, "exit_group", a as c_int)),
        libc::SYS_sched_getaffinity => answer(|me| {
            let thread = processors::thread_of(me, a as c_int)?;
            processors::get(me, thread, b, c as *mut libc::cpu_set_t).map(|bytes| bytes as c_long)
        }),
        libc::SYS_sched_yield => answer(|me| {
            busy::yield_to_others(me);
            Ok(0)
        }),
        // SAFETY: the caller keeps the contract of the system call.
        _ => unsafe {
            by_number::answer(number, arguments)
                .or_else(|| sockets_by_number::answer(number, arguments))
                .or_else(|| files::system_call(number, arguments))
                .unwrap_or_else(|| answer(|me| unknown(me, number)))
        },
    }
}

/// Handles a system call that is not simulated. Programs ask for newer features by calling them, and choose another way
/// if the system does not have them. All other calls fail the run.
fn unknown(me: &Thread, number: c_long) -> Result<c_long, Errno> {
    /// The first system call that Linux 5.1 added. Since then, each has the same number on all processors.
    const NEWER: c_long = 424;
    const PROBES: [c_long; 6] = [
        libc::SYS_membarrier,
        libc::SYS_userfaultfd,
        libc::SYS_bpf,
        libc::SYS_perf_event_open,
        libc::SYS_io_setup,
        libc::SYS_kcmp,
    ];
    if number >= NEWER || PROBES.contains(&number) {
        return Err(Errno::refused(libc::ENOSYS, format!("system call {number}")));
    }
    refuse(me, &format!("`syscall` number {number}"))
}
