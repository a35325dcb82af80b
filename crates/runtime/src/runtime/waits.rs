//! The list of waiting tasks and threads in the report of a hang.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::numbers::normalised;
use super::{intern, is_own_client};
use tumult_base::OrderBy;

/// Maximum number of different waits in the list.
const WAITS_MAX: usize = 40;
/// The [`ThreadRow::name`] of an async task that has no waker.
pub const STUCK_TASK: &str = "stuck task";
/// The start of the [`ThreadRow::name`] of a process's first thread.
pub const MAIN_THREAD: &str = "main thread";
/// Precedes the holder of a lock in [`ThreadRow::waits_for`].
pub const HELD_BY: &str = ", held by ";

/// One task in the report of a stall, a deadlock or a time limit.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TaskRow {
    /// The name of its process.
    pub process: String,
    /// The name of the task.
    #[serde(deserialize_with = "intern::deserialize")]
    pub name: &'static core::primitive::str,
    /// The source location at which it was spawned; empty for a thread, and for a task of the program's own async runtime.
    pub site: String,
    /// Number of times that it was woken; 0 for such a task.
    pub wakes: u64,
    /// Whether it is ready to run.
    pub ready: bool,
    /// The wait of the task, if it is known, or of the thread, if the task is a thread of an unmodified program.
    pub thread: Option<ThreadRow>,
}

/// The wait of a task, or of a thread of an unmodified program, in such a report.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ThreadRow {
    /// The name of the task; or the number of the thread within the process, and its name, if it has one.
    pub name: String,
    /// The code that awaits; or the object that the thread or the task of an async runtime waits for, with the thread
    /// that holds it, if known.
    pub waits_for: String,
    /// The line of the await, and where the task was spawned; or the stack frames of the program itself, innermost first.
    pub backtrace: Vec<String>,
}

impl TaskRow {
    /// Returns the kind of object that a main thread waits for, without the details that only some runs collect.
    pub(super) fn wait_of_main_thread(&self) -> Option<&str> {
        let thread = self.thread.as_ref().filter(|thread| thread.name.starts_with(MAIN_THREAD))?;
        thread.waits_for.split(['(', ',']).next()
    }

    /// Returns whether both wait at the same place for objects that differ only in their number, as the idle threads of
    /// a runtime do.
    fn waits_like(&self, other: &Self) -> bool {
        let (Some(this), Some(that)) = (&self.thread, &other.thread) else { return false };
        self.process == other.process
            && this.backtrace == that.backtrace
            && normalised(&this.waits_for) == normalised(&that.waits_for)
            // The holders of locks show who waits for whom.
            && !this.waits_for.contains(HELD_BY)
    }
}

/// Returns the indented lines of the list of these tasks.
pub fn describe_waits(tasks: &[TaskRow]) -> Vec<String> {
    let mut text = String::new();
    write_table(&mut text, tasks, None).expect("writing to a String cannot fail");
    text.lines().skip(1).map(str::to_owned).collect()
}

/// Writes each different wait once, with the number of further tasks that share it. Tasks that nothing can wake come
/// first, and then the waits of `first`, the process that has not finished.
pub(super) fn write_table(f: &mut dyn fmt::Write, tasks: &[TaskRow], first: Option<&str>) -> fmt::Result {
    let mut ordered: Vec<(usize, &TaskRow)> = tasks.iter().enumerate().collect();
    let can_wake = |task: &TaskRow| task.thread.as_ref().is_none_or(|it| it.name != STUCK_TASK);
    ordered.order_by(|(n, task)| (can_wake(task), Some(&*task.process) != first, *n));
    let (mut waits, mut omitted): (Vec<(&TaskRow, usize)>, usize) = (vec![], 0);
    for (_, task) in ordered {
        match waits.iter().position(|(known, _)| known.waits_like(task)) {
            Some(known) => waits[known].1 += 1,
            None if waits.len() < WAITS_MAX => waits.push((task, 0)),
            None => omitted += 1,
        }
    }
    for (t, more) in waits {
        let Some(thread) = &t.thread else {
            let state = if t.ready { "ready  " } else { "waiting" };
            write!(f, "\n  {:<16} {:<20} {state} woken {:>6} times", t.process, t.name, t.wakes)?;
            if !t.site.is_empty() && !is_own_client(&t.site) {
                write!(f, "   spawned at {}", t.site)?;
            }
            continue;
        };
        write!(f, "\n  {:<16} {:<20} waits for {}", t.process, thread.name, thread.waits_for)?;
        thread.backtrace.iter().try_for_each(|frame| write!(f, "\n    {frame}"))?;
        if more > 0 {
            write!(f, "\n    and {more} more")?;
        }
    }
    if omitted > 0 { write!(f, "\n  and {omitted} more") } else { Ok(()) }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::runtime::{Cause, Failure};
    use tumult_base::Time;

    #[test]
    fn threads_that_wait_alike_are_counted() {
        let thread = |number: u32, waits_for: &str| TaskRow {
            process: "app".into(),
            name: "thread",
            site: "a.rs:1".into(),
            wakes: 1,
            ready: false,
            thread: Some(ThreadRow {
                name: format!("thread {number}"),
                waits_for: waits_for.into(),
                backtrace: vec!["pool::idle   pool.rs:7".into()],
            }),
        };
        let tasks = vec![thread(1, "a futex, number 4"), thread(3, "events"), thread(2, "a futex, number 3")];
        let text = Failure { cause: Cause::TimeLimit { tasks }, at: Time::ZERO, process: None }.to_string();
        let lines: Vec<&str> = text.lines().skip(1).map(str::trim).collect();
        assert_eq!(
            lines,
            [
                "app              thread 1             waits for a futex, number 4",
                "pool::idle   pool.rs:7",
                "and 1 more",
                "app              thread 3             waits for events",
                "pool::idle   pool.rs:7",
            ]
        );
    }
}
