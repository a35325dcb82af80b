//! `epoll_create`, `epoll_ctl`, `epoll_wait` and their variants.

use std::ffi::c_int;
use std::rc::Rc;
use std::time::Duration;

use libc::{epoll_event, sigset_t, timespec};

use super::libc_calls;
use super::signals::mask_at;
use crate::errno::Errno;
use crate::objects::epoll::Epoll;
use crate::signals::with_mask;
use crate::thread::Thread;
use crate::wait::{self, Interrupts};
use tumult_interpose::ns_of;

libc_calls! {
    /// Creates an instance. `size` must be positive and is otherwise ignored.
    fn epoll_create(size: c_int) -> c_int = |me| {
        if size <= 0 { Err(Errno(libc::EINVAL)) } else { create(me, 0) }
    };

    /// Creates an instance.
    fn epoll_create1(flags: c_int) -> c_int = |me| create(me, flags);

    /// Adds, changes or removes an interest.
    fn epoll_ctl(epoll: c_int, operation: c_int, fd: c_int, event: *mut epoll_event) -> c_int = |me| {
        // SAFETY: libc's contract: null, or an event that can be read.
        control(me, epoll, operation, fd, unsafe { event.as_ref() }.copied())
    };

    /// Waits for events for at most `timeout` milliseconds.
    fn epoll_wait(epoll: c_int, into: *mut epoll_event, most: c_int, timeout: c_int) -> c_int = |me| {
        let limit = u64::try_from(timeout).ok().map(Duration::from_millis);
        // SAFETY: libc's contract.
        unsafe { wait_for(me, epoll, into, most, limit) }
    }, inline;

    /// Behaves like `epoll_wait`, with `mask` as the signal mask during the wait.
    fn epoll_pwait(
        epoll: c_int,
        into: *mut epoll_event,
        most: c_int,
        timeout: c_int,
        mask: *const sigset_t,
    ) -> c_int = |me| {
        let limit = u64::try_from(timeout).ok().map(Duration::from_millis);
        // SAFETY: libc's contract.
        unsafe { with_mask(me, mask_at(mask), || wait_for(me, epoll, into, most, limit)) }
    };

    /// Behaves like `epoll_pwait`, with a timeout in nanoseconds.
    fn epoll_pwait2(
        epoll: c_int,
        into: *mut epoll_event,
        most: c_int,
        timeout: *const timespec,
        mask: *const sigset_t,
    ) -> c_int = |me| {
        // SAFETY: libc's contract.
        unsafe {
            let limit = span(timeout)?;
            with_mask(me, mask_at(mask), || wait_for(me, epoll, into, most, limit))
        }
    };
}

/// Converts a timeout to a duration. Null means no limit.
///
/// # Safety
/// `timeout` is null or readable.
pub(super) unsafe fn span(timeout: *const timespec) -> Result<Option<Duration>, Errno> {
    if timeout.is_null() {
        return Ok(None);
    }
    // SAFETY: guaranteed by the caller.
    let ns = unsafe { ns_of(timeout) }.map_err(Errno)?;
    Ok(Some(Duration::from_nanos(ns.cast_unsigned())))
}

fn create(me: &Thread, flags: c_int) -> Result<c_int, Errno> {
    if flags & !libc::EPOLL_CLOEXEC != 0 {
        return Err(Errno(libc::EINVAL));
    }
    me.life.install(Rc::new(Epoll::new()), libc::O_RDWR | flags)
}

fn control(me: &Thread, epoll: c_int, operation: c_int, fd: c_int, event: Option<epoll_event>) -> Result<c_int, Errno> {
    let event = || event.ok_or(Errno(libc::EFAULT));
    if operation != libc::EPOLL_CTL_DEL {
        event()?;
    }
    let instance = me.life.open_at(epoll)?;
    let open = me.life.open_at(fd)?;
    if !open.object.can_be_polled() {
        return Err(Errno(libc::EPERM));
    }
    let of = instance.is::<Epoll>(libc::EINVAL)?;
    if Rc::ptr_eq(&instance, &open) {
        return Err(Errno(libc::EINVAL));
    }
    match operation {
        libc::EPOLL_CTL_ADD => of.add(fd, &open, event()?)?,
        libc::EPOLL_CTL_MOD => of.change(fd, &open, event()?)?,
        libc::EPOLL_CTL_DEL => of.remove(fd, &open)?,
        _ => return Err(Errno(libc::EINVAL)),
    }
    Ok(0)
}

/// Implements the variants of `epoll_wait`.
///
/// # Safety
/// `most` events can be written at `into`.
unsafe fn wait_for(
    me: &Thread,
    epoll: c_int,
    into: *mut epoll_event,
    most: c_int,
    limit: Option<Duration>,
) -> Result<c_int, Errno> {
    const MOST: usize = c_int::MAX as usize / size_of::<epoll_event>();
    let most = usize::try_from(most).ok().filter(|most| (1..=MOST).contains(most)).ok_or(Errno(libc::EINVAL))?;
    if into.is_null() {
        return Err(Errno(libc::EFAULT));
    }
    // SAFETY: guaranteed by the caller; an event is packed, so it is always aligned.
    let into = unsafe { std::slice::from_raw_parts_mut(into, most) };
    let open = me.life.open_at(epoll)?;
    let epoll = open.is::<Epoll>(libc::EINVAL)?;
    if limit == Some(Duration::ZERO) {
        let found = crate::busy::poll(me, || Some(epoll.take(into)).filter(|n| *n > 0));
        return Ok(found.unwrap_or(0) as c_int);
    }
    let found = wait::interruptible(
        me,
        "events (epoll_wait)",
        limit,
        Interrupts::ByAny,
        #[inline(always)]
        |me| Some(epoll.take_or_wait(into, me.task())).filter(|n| *n > 0),
    );
    if !matches!(found, Ok(Some(_))) {
        epoll.give_up(me.task());
    }
    Ok(found?.unwrap_or_else(|| epoll.take(into)) as c_int)
}
