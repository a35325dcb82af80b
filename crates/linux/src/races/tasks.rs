//! Finds the points at which the tasks of a multi-threaded tokio runtime use shared state.
//!
//! A request passes hundreds of points in the runtime, and a handful in its handler. If all were equally likely, two handlers
//! would seldom be halfway through at the same time.

use std::cell::{Cell, RefCell};

use super::Point;
use crate::thread::Thread;
use tumult_base::VecMap;
use tumult_interpose::atomics::{Caller, is_called_for_workers};

/// A machine examines who starts each of its first threads, up to this number.
const EXAMINED_STARTS: u32 = 64;

/// The part that a point plays in the operations of a task, such as taking a lock or sending to a channel.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Part {
    /// The first point of an operation. Most races need a switch there.
    Start,
    /// Another point of an operation, or the release of a lock.
    Remainder,
    /// The point belongs to no such operation.
    Runtime,
}

/// The operations that a thread has made for tasks in its current stretch.
#[derive(Debug, Default)]
pub(super) struct Operations {
    /// The address of the last one in the code of its task.
    site: Option<usize>,
    /// The memory that they have used first. The budget of the stretch limits their number.
    addresses: Vec<usize>,
}

impl Operations {
    pub(super) fn clear(&mut self) {
        self.site = None;
        self.addresses.clear();
    }

    /// Returns whether another thread's access changes memory that they have used.
    pub(super) fn are_outdated_by(&self, point: &Point) -> bool {
        point.writes() && self.addresses.contains(&point.address)
    }
}

/// The tokio tasks of a machine.
#[derive(Debug, Default)]
pub(super) struct Tasks {
    /// Whether tokio has started a worker thread.
    pub(super) have_workers: Cell<bool>,
    /// The callers that were seen, by the depth of the stack and the address of the instruction.
    callers: RefCell<VecMap<(usize, usize), Vec<Caller>>>,
}

impl Tasks {
    /// Notes that the calling thread starts the thread with this `number`.
    pub(super) fn note_start(&self, me: &Thread, number: u32) {
        if !self.have_workers.get() && number <= EXAMINED_STARTS && me.process.remote.is_none() {
            self.have_workers.set(is_called_for_workers());
        }
    }

    /// Returns the part that the calling thread's next point plays.
    pub(super) fn part_of(&self, me: &Thread, point: &Point) -> Part {
        // The stack of an executable or of a coroutine cannot be examined.
        let Some(depth) = me.watch.depth_of(point) else { return Part::Remainder };
        let mut all = self.callers.borrow_mut();
        let known = all.get_or_insert((depth, point.code), vec![]);
        // SAFETY: the point is on this thread's stack, at the depth of these callers.
        let index = known.iter().position(|caller| unsafe { caller.is_at(point.stack) }).unwrap_or_else(|| {
            known.push(Caller::find(point.code, point.stack));
            known.len() - 1
        });
        let Caller { site: Some(site), is_minor, .. } = known[index] else { return Part::Runtime };
        let mut operations = me.watch.operations.borrow_mut();
        if operations.site.replace(site) == Some(site) || is_minor {
            return Part::Remainder;
        }
        operations.addresses.push(point.address);
        Part::Start
    }
}
