//! `poll`, `select` and their variants.

use std::ffi::{c_int, c_long, c_short, c_ulong};
use std::time::Duration;

use libc::{fd_set, nfds_t, pollfd, sigset_t, timespec, timeval};

use super::epoll::span;
use super::libc_calls;
use super::signals::mask_at;
use crate::errno::Errno;
use crate::object::Events;
use crate::signals::with_mask;
use crate::thread::Thread;
use crate::wait::{self, Interrupts};

libc_calls! {
    /// Waits for events on `fds` for at most `timeout` milliseconds.
    fn poll(fds: *mut pollfd, count: nfds_t, timeout: c_int) -> c_int = |me| {
        // SAFETY: libc's contract.
        unsafe { wait_for(me, fds, count, millis(timeout)) }
    };

    /// Behaves like `poll`. C code compiled with buffer checks (`_FORTIFY_SOURCE`) calls it by this name.
    fn __poll_chk(fds: *mut pollfd, count: nfds_t, timeout: c_int, _room: usize) -> c_int = |me| {
        // SAFETY: libc's contract.
        unsafe { wait_for(me, fds, count, millis(timeout)) }
    };

    /// Behaves like `poll`, with a timeout in nanoseconds, and with `mask` as the signal mask during the wait.
    fn ppoll(fds: *mut pollfd, count: nfds_t, timeout: *const timespec, mask: *const sigset_t) -> c_int = |me| {
        // SAFETY: libc's contract.
        unsafe {
            let limit = span(timeout)?;
            with_mask(me, mask_at(mask), || wait_for(me, fds, count, limit))
        }
    };

    /// Behaves like `ppoll`. C code compiled with buffer checks (`_FORTIFY_SOURCE`) calls it by this name.
    fn __ppoll_chk(
        fds: *mut pollfd,
        count: nfds_t,
        timeout: *const timespec,
        mask: *const sigset_t,
        _room: usize,
    ) -> c_int = |me| {
        // SAFETY: libc's contract.
        unsafe {
            let limit = span(timeout)?;
            with_mask(me, mask_at(mask), || wait_for(me, fds, count, limit))
        }
    };

    /// Waits for events on the descriptors in the sets, which have room for numbers below 1,024.
    fn select(count: c_int, read: *mut fd_set, write: *mut fd_set, other: *mut fd_set, timeout: *mut timeval) -> c_int = |me| {
        // SAFETY: libc's contract: null, or it can be read.
        let limit = match unsafe { timeout.as_ref() } {
            None => None,
            Some(t) if t.tv_sec < 0 || t.tv_usec < 0 => return Err(Errno(libc::EINVAL)),
            Some(t) => {
                Some(Duration::from_secs(t.tv_sec.cast_unsigned()) + Duration::from_micros(t.tv_usec.cast_unsigned()))
            }
        };
        let begun = me.life.monotonic_ns();
        // SAFETY: libc's contract.
        let found = unsafe { select_from(me, count, [read, write, other], limit) };
        if let Some(limit) = limit {
            // Linux stores the remaining time in `timeout`.
            let passed = Duration::from_nanos((me.life.monotonic_ns() - begun).cast_unsigned());
            let left = limit.saturating_sub(passed);
            // SAFETY: as above, and it can be written to.
            unsafe {
                (*timeout).tv_sec = left.as_secs().cast_signed();
                (*timeout).tv_usec = left.subsec_micros().into();
            }
        }
        found
    };

    /// Behaves like `select`, with a timeout in nanoseconds, and with `mask` as the signal mask during the wait.
    fn pselect(
        count: c_int,
        read: *mut fd_set,
        write: *mut fd_set,
        other: *mut fd_set,
        timeout: *const timespec,
        mask: *const sigset_t,
    ) -> c_int = |me| {
        // SAFETY: libc's contract.
        unsafe {
            let limit = span(timeout)?;
            with_mask(me, mask_at(mask), || select_from(me, count, [read, write, other], limit))
        }
    };

    /// Checks a descriptor for `FD_SET` and related macros, in C code compiled with buffer checks.
    fn __fdelt_chk(fd: c_long) -> c_long = |me| {
        if usize::try_from(fd).is_ok_and(|fd| fd < libc::FD_SETSIZE) {
            return Ok(fd / c_long::from(c_ulong::BITS));
        }
        super::refuse(me, &format!("`FD_SET` with descriptor {fd}, which does not fit into a set: use `poll`"))
    };
}

fn millis(timeout: c_int) -> Option<Duration> {
    u64::try_from(timeout).ok().map(Duration::from_millis)
}

/// # Safety
/// `count` entries at `fds` are writable.
unsafe fn wait_for(me: &Thread, fds: *mut pollfd, count: nfds_t, limit: Option<Duration>) -> Result<c_int, Errno> {
    let fds = match usize::try_from(count).unwrap_or(usize::MAX) {
        0 => &mut [][..],
        // No limit of descriptors can be higher (`fs.nr_open`).
        count if count > 1 << 20 => return Err(Errno(libc::EINVAL)),
        _ if fds.is_null() => return Err(Errno(libc::EFAULT)),
        // SAFETY: guaranteed by the caller.
        count => unsafe { std::slice::from_raw_parts_mut(fds, count) },
    };
    wait_until(me, "events (poll)", limit, |me, watches| look(me, fds, watches))
}

/// Waits until `look` returns a number above 0. Its second argument says whether it must register waiters.
fn wait_until(
    me: &Thread,
    why: &'static str,
    limit: Option<Duration>,
    mut look: impl FnMut(&Thread, bool) -> c_int,
) -> Result<c_int, Errno> {
    if limit == Some(Duration::ZERO) {
        return Ok(crate::busy::poll(me, || Some(look(me, false)).filter(|n| *n > 0)).unwrap_or(0));
    }
    let found = wait::interruptible(me, why, limit, Interrupts::ByAny, |me| match look(me, true) {
        0 => None,
        found => Some(found),
    })?;
    Ok(found.unwrap_or_else(|| look(me, false)))
}

/// Stores the events of each descriptor in `fds`. Returns the number of descriptors that have events. If there are none
/// and `watches` is set, registers waiters.
fn look(me: &Thread, fds: &mut [pollfd], watches: bool) -> c_int {
    let mut found = 0;
    for at in fds.iter_mut() {
        at.revents = match of(me, at.fd) {
            _ if at.fd < 0 => 0,
            None => libc::POLLNVAL,
            Some(ready) => (ready.0 as c_short) & (at.events | libc::POLLERR | libc::POLLHUP),
        };
        found += c_int::from(at.revents != 0);
    }
    if found == 0 && watches {
        for at in &*fds {
            watch(me, at.fd);
        }
    }
    found
}

/// Returns the events of the object behind a descriptor, or `None` if the descriptor is not open.
fn of(me: &Thread, fd: c_int) -> Option<Events> {
    let open = me.life.open_at(fd).ok()?;
    let ready = if open.object.can_be_polled() { open.object.ready() } else { Events::IN.and(Events::OUT) };
    Some(ready.with_classes())
}

fn watch(me: &Thread, fd: c_int) {
    if let Ok(open) = me.life.open_at(fd) {
        open.object.watch(&mut || me.waiter());
    }
}

/// Events that each of the three sets of `select` stands for.
const SETS: [u32; 3] = [
    Events::IN.and(Events::HUP).and(Events::ERR).0 | libc::POLLRDNORM as u32,
    Events::OUT.and(Events::ERR).0 | libc::POLLWRNORM as u32,
    libc::POLLPRI as u32,
];

/// # Safety
/// Each set is null, or readable and writable.
unsafe fn select_from(
    me: &Thread,
    count: c_int,
    sets: [*mut fd_set; 3],
    limit: Option<Duration>,
) -> Result<c_int, Errno> {
    let count = usize::try_from(count).map_err(|_| Errno(libc::EINVAL))?;
    if count > libc::FD_SETSIZE {
        super::refuse(
            me,
            &format!("`select` up to descriptor {}, which does not fit into a set: use `poll`", count - 1),
        );
    }
    // SAFETY: guaranteed by the caller; `fd` is below the size of the set.
    let is_in = |set: *mut fd_set, fd: usize| !set.is_null() && unsafe { libc::FD_ISSET(fd as c_int, set) };
    let asked: Vec<(c_int, [bool; 3])> = (0..count)
        .map(|fd| (fd as c_int, sets.map(|set| is_in(set, fd))))
        .filter(|(_, asked)| asked.contains(&true))
        .collect();
    if let Some((fd, _)) = asked.iter().find(|(fd, _)| me.life.open_at(*fd).is_err()) {
        return Err(me.life.open_at(*fd).err().unwrap_or(Errno(libc::EBADF)));
    }
    let mut held = vec![[false; 3]; asked.len()];
    let found = wait_until(me, "events (select)", limit, |me, watches| {
        let mut found = 0;
        for ((fd, asked), held) in asked.iter().zip(&mut held) {
            let ready = of(me, *fd).map_or(0, |ready| ready.0);
            for n in 0..3 {
                held[n] = asked[n] && ready & SETS[n] != 0;
                found += c_int::from(held[n]);
            }
        }
        if found == 0 && watches {
            for (fd, _) in &asked {
                watch(me, *fd);
            }
        }
        found
    })?;
    for ((fd, asked), held) in asked.iter().zip(&held) {
        for n in (0..3).filter(|n| asked[*n] && !held[*n]) {
            // SAFETY: as above; the descriptor is in this set.
            unsafe { libc::FD_CLR(*fd, sets[n]) };
        }
    }
    Ok(found)
}
