//! Tasks of the async runtimes in unmodified programs, such as tokio: what each of them waits for, and at which line.
//!
//! The simulation knows the threads of a program, but not the tasks that a runtime executes on them. A future that waits
//! clones the waker of its task, so the stack of this call leads to the `.await`. This is recorded only in the run that
//! finds source lines for the report of a hang.

use std::backtrace::Backtrace;
use std::collections::BTreeMap;
use std::rc::{Rc, Weak};

use super::known_stacks::KnownStacks;
use super::process::Process;
use super::programs::Programs;
use super::thread::{Thread, simulated};
use tumult_base::{ProcessId, Time};
use tumult_interpose as interpose;
use tumult_runtime::runtime::{self, Locator, ThreadRow};

/// The waiting tasks of all processes.
#[derive(Debug, Default)]
pub(super) struct Awaits {
    /// By process and address.
    tasks: BTreeMap<(ProcessId, usize), Task>,
    /// Number of waits so far.
    waits: u64,
    stacks: KnownStacks,
}

#[derive(Debug)]
struct Task {
    process: Weak<Process>,
    /// Number of clones of its waker that exist.
    wakers: u64,
    /// The number of its last wait among all waits.
    wait: u64,
    /// The time of that wait. Unknown if the simulation itself cloned the waker.
    since: Option<Time>,
    stack: Rc<Backtrace>,
}

impl Awaits {
    /// Records the waits of all programs from now on.
    pub(super) fn begin() -> Self {
        interpose::outside(|| interpose::observe_wakers(note));
        Self::default()
    }

    /// Notes the wait of a task at the line that the calling thread executes.
    fn add(&mut self, me: &Thread, task: usize) {
        let stack = self.stacks.capture();
        self.waits += 1;
        let wakers = self.tasks.get(&(me.process.id, task)).map_or(0, |task| task.wakers) + 1;
        let since = runtime::current().world.try_borrow().ok().map(|world| world.now());
        let process = Rc::downgrade(&me.process);
        self.tasks.insert((me.process.id, task), Task { process, wakers, wait: self.waits, since, stack });
    }

    /// Notes the end of one waker.
    fn remove(&mut self, me: &Thread, task: usize) {
        let at = (me.process.id, task);
        if let Some(task) = self.tasks.get_mut(&at) {
            task.wakers -= 1;
            if task.wakers == 0 {
                self.tasks.remove(&at);
            }
        }
    }

    /// Returns the tasks that wait, for reports, in the order in which their waits began. Tasks of libraries are left
    /// out.
    pub(super) fn rows(&self) -> Vec<(ProcessId, ThreadRow)> {
        let locator = Locator::new();
        let mut known = BTreeMap::new();
        let is_alive = |task: &Task| task.process.upgrade().is_some_and(|process| process.is_alive());
        let mut tasks: Vec<_> = self.tasks.iter().filter(|(_, task)| is_alive(task)).collect();
        tasks.sort_by_key(|(_, task)| task.wait);
        let row = |((process, _), task): (&(ProcessId, usize), &Task)| {
            let place = known
                .entry(Rc::as_ptr(&task.stack))
                .or_insert_with(|| locator.task(&runtime::stack_frames(&task.stack)));
            let (awaited, backtrace) = place.clone()?;
            let since = task.since.map_or_else(String::new, |since| format!(", since {since}"));
            Some((*process, ThreadRow { name: "task".to_owned(), waits_for: awaited + &since, backtrace }))
        };
        tasks.into_iter().filter_map(row).collect()
    }
}

/// Notes that the waker of a task is cloned, or that such a clone is called or dropped.
fn note(task: usize, is_cloned: bool) {
    let Some(me) = simulated() else { return };
    interpose::outside(|| {
        let programs = Programs::of(runtime::current());
        let Some(awaits) = &programs.awaits else { return };
        if is_cloned { awaits.borrow_mut().add(me, task) } else { awaits.borrow_mut().remove(me, task) }
    });
}
