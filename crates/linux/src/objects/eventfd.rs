//! An eventfd: a counter for which threads can wait.

use std::cell::{Cell, RefCell};

use crate::errno::Errno;
use crate::object::{Events, Object, WaitMode};
use crate::thread::Thread;
use crate::wait;
use tumult_kernel::task::{Waiter, Waiters};
use tumult_runtime::runtime;

/// Maximum value of the counter.
const HIGHEST: u64 = u64::MAX - 1;

/// An eventfd.
#[derive(Debug)]
pub(crate) struct EventFd {
    count: Cell<u64>,
    /// Whether a read decrements the counter by 1 instead of resetting it to 0.
    semaphore: bool,
    readers: RefCell<Waiters>,
    writers: RefCell<Waiters>,
}

impl EventFd {
    pub(crate) fn new(count: u32, semaphore: bool) -> Self {
        let count = Cell::new(u64::from(count));
        Self { count, semaphore, readers: RefCell::default(), writers: RefCell::default() }
    }

    fn wake(waiters: &RefCell<Waiters>) {
        runtime::with(|w| waiters.borrow_mut().wake(|waiter| w.core.wake(waiter)));
    }

    fn take(&self) -> Option<u64> {
        let count = self.count.get();
        let taken = if self.semaphore { count.min(1) } else { count };
        if taken == 0 {
            return None;
        }
        self.count.set(count - taken);
        Self::wake(&self.writers);
        Some(taken)
    }

    fn add(&self, more: u64) -> Option<()> {
        let sum = self.count.get().checked_add(more).filter(|sum| *sum <= HIGHEST)?;
        self.count.set(sum);
        Self::wake(&self.readers);
        Some(())
    }
}

impl Object for EventFd {
    fn what(&self) -> &'static str {
        "an eventfd"
    }

    fn read(&self, me: &Thread, into: &mut [u8], how: WaitMode) -> Result<usize, Errno> {
        let into = into.first_chunk_mut().ok_or(Errno(libc::EINVAL))?;
        let taken = wait::attempt_or_wait(me, "an eventfd", how, |me| {
            self.take().or_else(|| {
                self.readers.borrow_mut().add(me.waiter());
                None
            })
        })?;
        *into = taken.to_ne_bytes();
        Ok(size_of::<u64>())
    }

    fn write(&self, me: &Thread, from: &[u8], how: WaitMode) -> Result<usize, Errno> {
        let more = u64::from_ne_bytes(*from.first_chunk().ok_or(Errno(libc::EINVAL))?);
        if more > HIGHEST {
            return Err(Errno(libc::EINVAL));
        }
        wait::attempt_or_wait(me, "room in an eventfd", how, |me| {
            self.add(more).or_else(|| {
                self.writers.borrow_mut().add(me.waiter());
                None
            })
        })?;
        Ok(size_of::<u64>())
    }

    fn has_message_boundaries(&self) -> bool {
        true
    }

    fn ready(&self) -> Events {
        let count = self.count.get();
        Events::default().with(Events::IN, count > 0).with(Events::OUT, count < HIGHEST)
    }

    fn watch(&self, waiter: &mut dyn FnMut() -> Waiter) {
        self.readers.borrow_mut().add(waiter());
        self.writers.borrow_mut().add(waiter());
    }

    fn watch_for(&self, wanted: Events, waiter: &mut dyn FnMut() -> Waiter) {
        let (reads, writes) = wanted.sides();
        for (watches, waiters) in [(reads, &self.readers), (writes, &self.writers)] {
            if watches {
                waiters.borrow_mut().add(waiter());
            }
        }
    }
}
