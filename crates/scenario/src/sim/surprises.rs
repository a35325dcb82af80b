//! [`Surprise`]: an event that does not fail a run, although its test has probably not meant it.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::Sim;
use super::faults::DRAWN;
use crate::fault::{Outcome, When};
use tumult_base::{ProcessId, Time};
use tumult_kernel::process::Exit;

/// Maximum number of surprises that a run keeps of each kind.
const SURPRISES_MAX: usize = 8;

/// An event that does not fail a run, although its test has probably not meant it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Surprise {
    /// A server, or a child of it, has crashed or exited with an error, although no fault had hit it.
    Crash {
        /// The name of the server.
        process: String,
        /// The virtual time.
        at: Time,
        /// The crash in words: `db ended by SIGSEGV`.
        what: String,
    },
    /// A fault that the test declares was not injected.
    SkippedFault {
        /// The fault, without its time: `kill db`.
        fault: String,
        /// The reason.
        why: String,
    },
}

impl fmt::Display for Surprise {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Crash { what, .. } => write!(f, "{what}, although no fault had hit it"),
            Self::SkippedFault { fault, why } => write!(f, "the fault `{fault}` was skipped: {why}"),
        }
    }
}

impl Sim {
    /// Returns the surprises so far: the crashes, and then the skipped faults.
    pub(crate) fn surprises(&self) -> Vec<Surprise> {
        let injector = self.hooks.injector.borrow();
        let faults = injector.outcomes();
        let is_hit = |process: &String, at: Time| {
            let injected = faults.iter().filter(|fault| fault.injected_at.is_some_and(|injected| injected <= at));
            // A fault without processes hits all of them.
            injected.map(|it| it.fault.what.processes()).any(|hit| hit.is_empty() || hit.contains(&process))
        };
        let crashes = self.crashes_of_servers().into_iter().filter_map(|(process, at, what)| {
            let process = self.name(process);
            (!is_hit(&process, at)).then_some(Surprise::Crash { process, at, what })
        });
        // A fault that waits for a condition need not occur, and a drawn one cannot know the state of the run.
        let is_meant = |it: &&Outcome| matches!(it.fault.when, When::At(_)) && !it.fault.id.starts_with(DRAWN);
        let skipped = faults.iter().filter(is_meant).filter_map(|Outcome { fault, skipped, .. }| {
            skipped.clone().map(|why| Surprise::SkippedFault { fault: fault.what.to_string(), why })
        });
        crashes.take(SURPRISES_MAX).chain(skipped.take(SURPRISES_MAX)).collect()
    }

    fn crashes_of_servers(&self) -> Vec<(ProcessId, Time, String)> {
        let (executables, world) = (self.run.executables.borrow(), self.run.world.borrow());
        // The commands that test for readiness fail until the start-up has ended.
        let known = executables.fatal_crashes().filter(|crash| crash.at > self.ready_at());
        let mut all: Vec<_> = known.map(|it| (it.process, it.at, format!("{} {}", it.who, it.what))).collect();
        for incarnation in world.processes.ended_incarnations() {
            let (at, how) = match incarnation.end {
                Some((at, Exit::Exited(code))) => (at, format!("exit({code})")),
                Some((at, Exit::Aborted)) => (at, "a signal".to_owned()),
                _ => continue,
            };
            let process = incarnation.process;
            if !all.iter().any(|(known, known_at, _)| *known == process && *known_at <= at) {
                all.push((process, at, format!("{} ended by {how}", self.name(process))));
            }
        }
        all.retain(|(process, ..)| !world.processes.get(*process).is_client);
        all
    }
}
