//! Dispatches system calls for polling, descriptors, signals and identity by number, for programs that call libc's `syscall`.

use std::ffi::{c_int, c_long};

use super::{descriptors, epoll, eventfd, identity, limits, pipe, poll, processors, signals, timerfd};

/// Answers a system call of the polling group; returns `None` for any other system call.
///
/// # Safety
/// The contract of the system call applies.
#[expect(clippy::many_single_char_names, reason = "as `syscall(2)` numbers them")]
pub(super) unsafe fn answer(number: c_long, [a, b, c, d, e, _]: [usize; 6]) -> Option<c_long> {
    // SAFETY: guaranteed by the caller; the arguments are in the order that the kernel documents.
    let answer: c_int = unsafe {
        match number {
            libc::SYS_epoll_create1 => epoll::epoll_create1(a as _),
            libc::SYS_epoll_ctl => epoll::epoll_ctl(a as _, b as _, c as _, d as _),
            libc::SYS_epoll_pwait => epoll::epoll_pwait(a as _, b as _, c as _, d as _, e as _),
            libc::SYS_epoll_pwait2 => epoll::epoll_pwait2(a as _, b as _, c as _, d as _, e as _),
            libc::SYS_eventfd2 => eventfd::eventfd(a as _, b as _),
            libc::SYS_timerfd_create => timerfd::timerfd_create(a as _, b as _),
            libc::SYS_timerfd_settime => timerfd::timerfd_settime(a as _, b as _, c as _, d as _),
            libc::SYS_timerfd_gettime => timerfd::timerfd_gettime(a as _, b as _),
            libc::SYS_pipe2 => pipe::pipe2(a as _, b as _),
            libc::SYS_close_range => descriptors::close_range(a as _, b as _, c as _),
            libc::SYS_dup => descriptors::dup(a as _),
            libc::SYS_dup3 => descriptors::dup3(a as _, b as _, c as _),
            libc::SYS_kill => signals::kill(a as _, b as _),
            libc::SYS_tgkill => signals::tgkill(a as _, b as _, c as _),
            libc::SYS_uname => identity::uname(a as _),
            libc::SYS_getppid => identity::getppid(),
            libc::SYS_getuid | libc::SYS_geteuid => identity::getuid().cast_signed(),
            libc::SYS_getgid | libc::SYS_getegid => identity::getgid().cast_signed(),
            libc::SYS_sysinfo => processors::sysinfo(a as _),
            libc::SYS_prlimit64 => limits::prlimit64(a as _, b as _, c as _, d as _),
            libc::SYS_prctl => limits::prctl(a as _, b as _, c as _, d as _, e as _),
            libc::SYS_ppoll => poll::ppoll(a as _, b as _, c as _, d as _),
            #[cfg(target_arch = "x86_64")]
            libc::SYS_epoll_create => epoll::epoll_create(a as _),
            #[cfg(target_arch = "x86_64")]
            libc::SYS_epoll_wait => epoll::epoll_wait(a as _, b as _, c as _, d as _),
            #[cfg(target_arch = "x86_64")]
            libc::SYS_eventfd => eventfd::eventfd(a as _, 0),
            #[cfg(target_arch = "x86_64")]
            libc::SYS_pipe => pipe::pipe(a as _),
            #[cfg(target_arch = "x86_64")]
            libc::SYS_dup2 => descriptors::dup2(a as _, b as _),
            #[cfg(target_arch = "x86_64")]
            libc::SYS_poll => poll::poll(a as _, b as _, c as _),
            #[cfg(target_arch = "x86_64")]
            libc::SYS_select => poll::select(a as _, b as _, c as _, d as _, e as _),
            _ => return None,
        }
    };
    Some(answer.into())
}
