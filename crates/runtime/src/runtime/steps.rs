//! The steps of the threads of executables, from which the report of a flaky test names its cause.
//!
//! Only the runs of an explanation collect them. They are no part of the trace.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::Locator;
use super::executables::ForeignStack;
use tumult_base::Time;

/// Maximum number of calls and accesses of a run, and of all its steps.
pub const ROUTINE_MAX: usize = 4_000;
const STEPS_MAX: usize = 6_000;

/// Names a thread in all seeds: the distance of its process's ID from the first, and its number in that process.
pub type ThreadId = (i32, u32);

/// The settings with which a run of an ordinary test is watched, or changed in one thing. No token contains them.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Inquiry {
    /// The first bytes of the reads of random bytes, in the order of each thread.
    pub random: Vec<(ThreadId, Vec<u8>)>,
    /// Whether the run collects its steps.
    pub observes: bool,
    /// The real path of a pipe that gets each line of output at once, after a byte with the number of its stream.
    pub echo: Option<String>,
}

/// The action of a step.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Act {
    /// The system call with this name.
    Call(String),
    /// A load from this address.
    Reads(u64),
    /// A store to this address, or an update of it.
    Writes(u64),
    /// The start of this thread.
    Starts(ThreadId),
    /// A read of random bytes, which begin like this.
    Random(Vec<u8>),
    /// A read of the calendar time.
    Clock,
    /// A listing of this directory.
    Lists(String),
    /// A lookup of this path, which only the real machine has.
    Misses(String),
    /// A lookup of a path that the real machine lacks, so that only the run can create it.
    Uses {
        /// The path.
        path: String,
        /// Whether there is a file.
        exists: bool,
    },
    /// A stall for this time.
    Stalls(Duration),
    /// A suspension before an access to this address.
    Suspended(u64),
}

/// The place in the program from which a thread takes a step.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Caller {
    /// The `FILE:LINE` of the program's frames, innermost first; without any, that of the innermost package.
    pub lines: Vec<String>,
    /// Whether these are lines of the program itself.
    pub is_own: bool,
    /// The function that the first line calls.
    pub called: String,
    /// Whether the thread creates the hasher of a map.
    pub seeds_map: bool,
    /// Whether it reports a panic.
    pub panics: bool,
}

/// One step of a thread.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Step {
    /// The thread.
    pub thread: ThreadId,
    /// Its name in reports.
    pub name: String,
    /// The virtual time.
    pub at: Time,
    /// The action.
    pub act: Act,
    /// Its place; empty during the run.
    pub caller: Caller,
}

/// The steps, during the run.
#[derive(Debug, Default)]
pub struct Steps {
    /// The settings of the run, without the random bytes that were used.
    pub inquiry: Inquiry,
    all: Vec<(Step, Option<Box<dyn ForeignStack>>)>,
}

impl Steps {
    /// Returns whether a further call or access would be kept.
    pub fn wants_routine(&self) -> bool {
        self.inquiry.observes && self.all.len() < ROUTINE_MAX
    }

    /// Returns whether a step with this action would be kept.
    pub fn wants(&self, act: &Act) -> bool {
        match act {
            Act::Call(_) | Act::Reads(_) | Act::Writes(_) | Act::Clock | Act::Uses { .. } => self.wants_routine(),
            _ => self.inquiry.observes && self.all.len() < STEPS_MAX,
        }
    }

    /// Adds a step.
    pub fn add(&mut self, step: Step, stack: Option<Box<dyn ForeignStack>>) {
        self.all.push((step, stack));
    }

    /// Shortens the stall of a thread that goes on `now`.
    pub fn end_stall(&mut self, thread: ThreadId, now: Time) {
        if let Some((Step { act: Act::Stalls(span), at, .. }, _)) =
            self.all.iter_mut().rfind(|it| it.0.thread == thread)
        {
            *span = (*span).min(now - *at);
        }
    }

    /// Returns the steps with their callers. This reads the symbols of the executables.
    pub fn resolve(&self) -> Vec<Step> {
        if self.all.is_empty() {
            return vec![];
        }
        let locator = Locator::new();
        let resolved = self.all.iter().map(|(step, stack)| Step {
            caller: stack.as_ref().map_or_default(|stack| stack.caller(&locator)),
            ..step.clone()
        });
        tumult_interpose::outside(|| resolved.collect())
    }
}
