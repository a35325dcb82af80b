//! `epoll_create`, `epoll_ctl`, `epoll_wait` and their variants.

use std::ffi::c_int;
use std::rc::Rc;
use std::time::Duration;

use libc::{epoll_event, timespec};

use super::signals::{SignalSet, optional_mask};
use super::time::{timeout, timeout_of_millis};
use crate::busy;
use crate::errno::Errno;
use crate::memory::Ptr;
use crate::objects::epoll::Epoll;
use crate::signals::with_mask;
use crate::thread::Thread;
use crate::wait::{self, Interrupts};

/// Creates an instance. `size` must be positive and is otherwise ignored.
pub(super) fn epoll_create(me: &Thread, size: c_int) -> Result<c_int, Errno> {
    if size <= 0 { Err(Errno(libc::EINVAL)) } else { epoll_create1(me, 0) }
}

pub(super) fn epoll_create1(me: &Thread, flags: c_int) -> Result<c_int, Errno> {
    if flags & !libc::EPOLL_CLOEXEC != 0 {
        return Err(Errno(libc::EINVAL));
    }
    me.process.install(Rc::new(Epoll::new()), libc::O_RDWR | flags)
}

/// Adds, changes or removes an interest.
pub(super) fn epoll_ctl(
    me: &Thread,
    epoll: c_int,
    operation: c_int,
    fd: c_int,
    event: Ptr<epoll_event>,
) -> Result<(), Errno> {
    let event = if operation == libc::EPOLL_CTL_DEL { None } else { Some(event.read(me)?) };
    let instance = me.process.open_at(epoll)?;
    let open = me.process.open_at(fd)?;
    if !open.object.can_be_polled() {
        return Err(Errno(libc::EPERM));
    }
    let epoll = instance.downcast::<Epoll>(libc::EINVAL)?;
    if Rc::ptr_eq(&instance, &open) {
        return Err(Errno(libc::EINVAL));
    }
    match (operation, event) {
        (libc::EPOLL_CTL_ADD, Some(event)) => epoll.add(fd, &open, event),
        (libc::EPOLL_CTL_MOD, Some(event)) => epoll.change(fd, &open, event),
        (libc::EPOLL_CTL_DEL, _) => epoll.remove(fd, &open),
        _ => Err(Errno(libc::EINVAL)),
    }
}

/// Waits for at most `millis` for up to `count` events.
pub(super) fn epoll_wait(
    me: &Thread,
    epoll: c_int,
    into: Ptr<epoll_event>,
    count: c_int,
    millis: c_int,
) -> Result<usize, Errno> {
    wait_for_events(me, epoll, into, count, timeout_of_millis(millis))
}

/// Behaves like `epoll_wait`, with `mask` as the signal mask during the wait.
pub(super) fn epoll_pwait(
    me: &Thread,
    epoll: c_int,
    into: Ptr<epoll_event>,
    count: c_int,
    millis: c_int,
    mask: Ptr<SignalSet>,
    mask_size: usize,
) -> Result<usize, Errno> {
    with_mask(me, optional_mask(me, mask, mask_size)?, || epoll_wait(me, epoll, into, count, millis))
}

/// Behaves like `epoll_pwait`, with a timeout in nanoseconds.
pub(super) fn epoll_pwait2(
    me: &Thread,
    epoll: c_int,
    into: Ptr<epoll_event>,
    count: c_int,
    limit: Ptr<timespec>,
    mask: Ptr<SignalSet>,
    mask_size: usize,
) -> Result<usize, Errno> {
    let limit = timeout(me, limit)?;
    with_mask(me, optional_mask(me, mask, mask_size)?, || wait_for_events(me, epoll, into, count, limit))
}

fn wait_for_events(
    me: &Thread,
    epoll: c_int,
    into: Ptr<epoll_event>,
    count: c_int,
    limit: Option<Duration>,
) -> Result<usize, Errno> {
    const COUNT_MAX: usize = c_int::MAX as usize / size_of::<epoll_event>();
    let count = usize::try_from(count).ok().filter(|count| (1..=COUNT_MAX).contains(count));
    into.fill_slice(me, count.ok_or(Errno(libc::EINVAL))?, |events| {
        let open = me.process.open_at(epoll)?;
        let epoll = open.downcast::<Epoll>(libc::EINVAL)?;
        if limit == Some(Duration::ZERO) {
            return Ok(busy::poll(me, || Some(epoll.take(events)).filter(|n| *n > 0)).unwrap_or(0));
        }
        let take = |me: &Thread| Some(epoll.take_or_wait(events, me.task())).filter(|n| *n > 0);
        let found = wait::interruptible(me, "events (epoll_wait)", limit, Interrupts::ByAny, take);
        if !matches!(found, Ok(Some(_))) {
            epoll.give_up(me.task());
        }
        Ok(found?.unwrap_or_else(|| epoll.take(events)))
    })
}
