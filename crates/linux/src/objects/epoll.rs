//! An epoll instance.
//!
//! Each interest is either in the queue of triggered interests, or has registered a waiter with its object. So the cost
//! of a wait depends on the number of reported events, not on the number of interests. A level-triggered interest stays
//! in the queue while its events hold. An edge-triggered interest leaves the queue when it is reported, and registers a
//! waiter again. The next arrival then triggers it, even if the object was readable before.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::ffi::c_int;
use std::rc::{Rc, Weak};

use libc::epoll_event;

use crate::descriptors::Open;
use crate::errno::Errno;
use crate::object::{Events, Object};
use crate::sockets::tcp;
use tumult_kernel::task::{Interests, SetId, TaskId, Waiter};
use tumult_runtime::runtime;

const EDGE: u32 = libc::EPOLLET as u32;
const ONE_SHOT: u32 = libc::EPOLLONESHOT as u32;
const EXCLUSIVE: u32 = libc::EPOLLEXCLUSIVE as u32;
const WAKE_UP: u32 = libc::EPOLLWAKEUP as u32;
/// Flags that belong to the interest, not to the object.
const MODES: u32 = EDGE | ONE_SHOT | EXCLUSIVE | WAKE_UP;
/// Flags that can be combined with `EPOLLEXCLUSIVE`.
const WITH_EXCLUSIVE: u32 =
    (libc::EPOLLIN | libc::EPOLLOUT | libc::EPOLLERR | libc::EPOLLHUP) as u32 | MODES & !ONE_SHOT;
/// Maximum depth of nested instances, below the outermost one.
const DEPTH_MAX: usize = 4;

#[derive(Debug)]
struct Interest {
    id: TaskId,
    fd: c_int,
    open: Weak<Open>,
    /// The requested events and the modes. Without requested events, the interest is disabled.
    events: u32,
    data: u64,
}

impl Interest {
    fn wanted(&self) -> u32 {
        self.events & !MODES
    }

    /// Returns the requested events that hold for the object.
    fn ready(&self, open: &Open) -> u32 {
        open.object.ready().with_classes().0 & self.wanted()
    }

    /// Registers the interest as a waiter of its object.
    fn arm(&self, open: &Open) {
        if self.wanted() != 0 {
            open.object.watch_for(Events(self.wanted()), &mut || Waiter::Task(self.id));
        }
    }

    /// Triggers the interest if a requested event holds; otherwise registers it as a waiter.
    fn begin(&self, open: &Open) {
        if self.ready(open) == 0 {
            self.arm(open);
        } else {
            runtime::with(|w| w.core.tasks.wake(self.id));
        }
    }
}

#[derive(Debug, Default)]
struct Table {
    interests: Vec<Option<Interest>>,
    free: Vec<u32>,
    /// Interests by descriptor and by the object that was open there. Used only for lookups, so its order has no
    /// effect.
    by: BTreeMap<(c_int, usize), u32>,
}

impl Table {
    fn find(&mut self, fd: c_int, open: &Rc<Open>) -> Result<&mut Interest, Errno> {
        let at = self.by.get(&(fd, Rc::as_ptr(open) as usize)).ok_or(Errno(libc::ENOENT))?;
        self.interests[*at as usize].as_mut().ok_or(Errno(libc::ENOENT))
    }

    fn remove(&mut self, at: u32) -> Option<Interest> {
        let gone = self.interests[at as usize].take()?;
        self.by.remove(&(gone.fd, gone.open.as_ptr() as usize));
        self.free.push(at);
        Some(gone)
    }

    /// Removes the interests that were registered for `fd` and whose object has been closed.
    fn sweep(&mut self, fd: c_int) {
        let closed = |at: &u32| self.interests[*at as usize].as_ref().is_some_and(|i| i.open.strong_count() == 0);
        let all: Vec<u32> = self.by.range((fd, 0)..=(fd, usize::MAX)).map(|(_, at)| *at).filter(closed).collect();
        for at in all {
            self.forget(at);
        }
    }

    /// Returns the event of a triggered interest if it still holds. Then requeues the interest, registers it as a
    /// waiter, or disables it.
    #[inline]
    fn report(&mut self, at: u32) -> Option<epoll_event> {
        let interest = self.interests[at as usize].as_mut()?;
        let Some(open) = interest.open.upgrade() else {
            self.forget(at);
            return None;
        };
        // An edge-triggered interest registers as a waiter again in any case.
        let watches = interest.events & (EDGE | ONE_SHOT) == EDGE;
        let ready = if watches {
            if let Some(ready) = open
                .stream()
                .and_then(|id| tcp::ready_and_watched(id, Waiter::Task(interest.id), Events(interest.wanted())))
            {
                ready.with_classes().0 & interest.wanted()
            } else {
                let ready = interest.ready(&open);
                interest.arm(&open);
                ready
            }
        } else {
            interest.ready(&open)
        };
        if ready == 0 {
            if !watches {
                interest.arm(&open);
            }
            return None;
        }
        if interest.events & ONE_SHOT != 0 {
            interest.events &= MODES;
        } else if interest.events & EDGE == 0 {
            with(|interests| interests.keep(interest.id));
        }
        Some(epoll_event { events: ready, u64: interest.data })
    }

    fn forget(&mut self, at: u32) {
        if let Some(gone) = self.remove(at) {
            with(|interests| interests.remove(gone.id));
        }
    }
}

fn with<R>(f: impl FnOnce(&mut Interests) -> R) -> R {
    runtime::with(|w| f(&mut w.core.tasks.interests))
}

/// An epoll instance.
#[derive(Debug)]
pub(crate) struct Epoll {
    set: SetId,
    table: RefCell<Table>,
}

impl Epoll {
    pub(crate) fn new() -> Self {
        Self { set: with(Interests::open), table: RefCell::default() }
    }

    /// Adds an interest in the object that is open at `fd`.
    ///
    /// # Errors
    /// The errors of `epoll_ctl` with `EPOLL_CTL_ADD`.
    pub(crate) fn add(&self, fd: c_int, open: &Rc<Open>, event: epoll_event) -> Result<(), Errno> {
        if let Ok(inner) = open.downcast::<Self>(0) {
            if event.events & EXCLUSIVE != 0 {
                return Err(Errno(libc::EINVAL));
            }
            if inner.reaches(self, DEPTH_MAX)? {
                return Err(Errno(libc::ELOOP));
            }
        }
        if event.events & EXCLUSIVE != 0 && event.events & !WITH_EXCLUSIVE != 0 {
            return Err(Errno(libc::EINVAL));
        }
        let mut table = self.table.borrow_mut();
        if table.find(fd, open).is_ok() {
            return Err(Errno(libc::EEXIST));
        }
        table.sweep(fd);
        let at = table.free.pop().unwrap_or_else(|| {
            table.interests.push(None);
            table.interests.len() as u32 - 1
        });
        let id = with(|interests| interests.add(self.set, at));
        let interest = Interest { id, fd, open: Rc::downgrade(open), events: always(event.events), data: event.u64 };
        interest.begin(open);
        table.by.insert((fd, Rc::as_ptr(open) as usize), at);
        table.interests[at as usize] = Some(interest);
        Ok(())
    }

    /// Changes the events of an existing interest.
    ///
    /// # Errors
    /// The errors of `epoll_ctl` with `EPOLL_CTL_MOD`.
    pub(crate) fn change(&self, fd: c_int, open: &Rc<Open>, event: epoll_event) -> Result<(), Errno> {
        let mut table = self.table.borrow_mut();
        if event.events & EXCLUSIVE != 0 {
            return Err(Errno(libc::EINVAL));
        }
        let interest = table.find(fd, open)?;
        if interest.events & EXCLUSIVE != 0 {
            return Err(Errno(libc::EINVAL));
        }
        let events = always(event.events);
        if events & !MODES != interest.wanted() {
            // The registration for the former events would report edges of the wrong direction.
            interest.id = with(|interests| interests.renew(interest.id));
        }
        (interest.events, interest.data) = (events, event.u64);
        interest.begin(open);
        Ok(())
    }

    /// Removes an interest.
    ///
    /// # Errors
    /// The errors of `epoll_ctl` with `EPOLL_CTL_DEL`.
    pub(crate) fn remove(&self, fd: c_int, open: &Rc<Open>) -> Result<(), Errno> {
        let mut table = self.table.borrow_mut();
        let id = table.find(fd, open)?.id;
        let at = table.by[&(fd, Rc::as_ptr(open) as usize)];
        table.remove(at);
        with(|interests| interests.remove(id));
        Ok(())
    }

    /// Reports the triggered interests that still hold, in the order in which they were triggered. Returns their
    /// number.
    pub(crate) fn take(&self, into: &mut [epoll_event]) -> usize {
        let mut table = self.table.borrow_mut();
        let mut reported = 0;
        // Interests that stay in the queue move to its end. `left` prevents that they are examined twice.
        let (mut left, mut next) = with(|interests| (interests.queued(self.set), interests.next(self.set)));
        while let Some(at) = next {
            if let Some(event) = table.report(at) {
                into[reported] = event;
                reported += 1;
            }
            left = left.saturating_sub(1);
            if left == 0 || reported == into.len() {
                break;
            }
            next = with(|interests| interests.next(self.set));
        }
        reported
    }

    /// Behaves like [`take`](Self::take), but makes the task wait if there are no events.
    #[inline]
    pub(crate) fn take_or_wait(&self, into: &mut [epoll_event], task: TaskId) -> usize {
        // A task usually waits after it has handled all events. One check of the queue is then enough.
        if with(|interests| interests.wait_if_empty(self.set, task)) {
            return 0;
        }
        let reported = self.take(into);
        if reported == 0 {
            self.wait(task);
        }
        reported
    }

    /// Registers the task. It is woken once, when an interest is triggered.
    pub(crate) fn wait(&self, task: TaskId) {
        with(|interests| interests.wait(self.set, task));
    }

    /// Removes the task from the waiting ones.
    pub(crate) fn give_up(&self, task: TaskId) {
        with(|interests| interests.give_up(self.set, task));
    }

    /// Returns whether `other` is this instance or is nested in it, at any depth.
    fn reaches(&self, other: &Self, deepest: usize) -> Result<bool, Errno> {
        if std::ptr::eq(self, other) {
            return Ok(true);
        }
        let deeper = deepest.checked_sub(1).ok_or(Errno(libc::ELOOP))?;
        for interest in self.table.borrow().interests.iter().flatten() {
            if let Some(open) = interest.open.upgrade()
                && let Ok(inner) = open.downcast::<Self>(0)
                && inner.reaches(other, deeper)?
            {
                return Ok(true);
            }
        }
        Ok(false)
    }
}

/// Adds errors and hang-ups, which are always reported.
fn always(events: u32) -> u32 {
    events | Events::ERR.and(Events::HUP).0
}

impl Object for Epoll {
    fn what(&self) -> &'static str {
        "an epoll instance"
    }

    /// Returns `IN` while there are events to report. Removes interests from the queue whose events no longer hold.
    fn ready(&self) -> Events {
        let mut table = self.table.borrow_mut();
        while let Some(at) = with(|interests| interests.first(self.set)) {
            let Some(interest) = &table.interests[at as usize] else { break };
            let open = interest.open.upgrade();
            if open.as_ref().is_some_and(|open| interest.ready(open) != 0) {
                return Events::IN;
            }
            with(|interests| interests.next(self.set));
            match open {
                Some(open) => interest.arm(&open),
                None => table.forget(at),
            }
        }
        Events::default()
    }

    fn watch(&self, waiter: &mut dyn FnMut() -> Waiter) {
        if let Waiter::Task(id) = waiter() {
            self.wait(id);
        }
    }

    fn close(&self) {
        let table = self.table.take();
        with(|interests| {
            table.interests.iter().flatten().for_each(|interest| interests.remove(interest.id));
            interests.close(self.set);
        });
    }
}
