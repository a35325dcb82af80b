//! [`Failure`]: why a run failed.

use std::fmt;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::numbers::{self, normalised};
use super::plain_checks::{UNPLANNED, heading};
use super::waits::write_table;
use super::{TaskRow, intern, within_packages};
use tumult_base::Time;

/// The failure of a run, as data. The report turns it into text.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Failure {
    /// The cause.
    pub cause: Cause,
    /// The virtual time of the failure.
    pub at: Time,
    /// The process that caused the failure, if known.
    pub process: Option<String>,
}

/// The cause of a failure.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Cause {
    /// An invariant was violated.
    Violation {
        /// The ID of the invariant.
        #[serde(deserialize_with = "intern::deserialize")]
        id: &'static core::primitive::str,
        /// The title of the invariant.
        #[serde(deserialize_with = "intern::deserialize")]
        title: &'static core::primitive::str,
        /// The violation, as described by the check.
        what: String,
        /// The source location of the check.
        site: String,
    },
    /// A check of the run's history could not decide whether the history is correct.
    Undecided {
        /// The history, the reason and the fix.
        what: String,
    },
    /// Code that must never be reached was reached: `unreachable!`.
    Unreachable {
        /// The name of the site.
        #[serde(deserialize_with = "intern::deserialize")]
        name: &'static core::primitive::str,
        /// The source location.
        site: String,
    },
    /// The code under test or the test function panicked.
    Panic {
        /// The panic message.
        message: String,
        /// The source location.
        site: String,
    },
    /// A process function returned an error.
    Error {
        /// The error, if it can be printed.
        message: String,
    },
    /// A client process ended without returning: by `exit` with a status other than 0, or by `abort`.
    Ended {
        /// The call that ended it.
        how: String,
    },
    /// Client processes have not finished, and no event is left.
    Deadlock {
        /// All live tasks.
        tasks: Vec<TaskRow>,
    },
    /// Too many polls at one instant of virtual time, or an unmodified program that is busy for too long.
    Stall {
        /// The number of polls.
        polls: u64,
        /// All live tasks.
        tasks: Vec<TaskRow>,
    },
    /// Client processes have not finished at the limit of virtual time.
    TimeLimit {
        /// All live tasks.
        tasks: Vec<TaskRow>,
    },
    /// The system did not recover in time after the faults had ended.
    NotRecovered {
        /// The behaviour that the system showed instead.
        how: Stuck,
        /// The requirement, and the events since the faults ended.
        what: String,
        /// The source location of the requirement.
        site: String,
    },
    /// Code outside the run affected it, so the run cannot be replayed.
    Tainted {
        /// The task that was woken, and the thread or run that woke it.
        what: String,
    },
    /// Two runs of the same seed differ.
    Nondeterminism {
        /// The first event that differs, and the likely cause.
        what: String,
    },
    /// The run's own operating system process ended before the run did.
    Crashed {
        /// The signal or call that ended it.
        how: String,
        /// The last output of the process; may be empty.
        said: String,
    },
    /// The run's own operating system process was terminated, because it exceeded the real-time limit.
    Hung {
        /// The limit.
        patience: Duration,
        /// The last output of the process; may be empty.
        said: String,
    },
    /// The simulator itself or its host machine failed. This says nothing about the code under test.
    Simulator {
        /// The failure.
        what: String,
    },
    /// The fault plan or the declaration of the simulation is invalid.
    Setup {
        /// The error, and how to fix it.
        message: String,
    },
    /// A process did not become ready during startup.
    NotReady {
        /// The conditions that do not hold, and the reason.
        what: String,
        /// The last output of the process, and the ends of its log files; may be empty.
        said: String,
    },
    /// A thread of an executable reached the watchdog's limit of CPU time without a system call.
    Watchdog {
        /// The executable, the limit and the fix.
        message: String,
    },
    /// This platform cannot run a process that the test declares. A test with one of tumult's attributes is then skipped.
    Unsupported {
        /// The platforms that can, and the way out.
        message: String,
    },
    /// A machine of an experiment file has crashed before any fault.
    EarlyCrash {
        /// The program, and the way in which it has ended.
        what: String,
        /// The fixes in case the crash is intended, one on each line.
        advice: String,
    },
}

/// Returns the message of [`Cause::Unsupported`] for a `need` that this platform does not meet.
pub fn unsupported(need: &str) -> String {
    use std::env::consts::{ARCH, OS};
    format!(
        "{need}, and a test that is linked dynamically, without Miri or a sanitizer; this one is built for {ARCH} {OS}, so \
         run it elsewhere, for example in a container (docs/reference/platforms.md)"
    )
}

/// The behaviour of a system that does not recover.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Stuck {
    /// Nothing happens.
    Deadlock,
    /// Events continue without progress.
    Livelock,
    /// Replicas of the same data differ.
    Diverged,
    /// The goodput stays low, or the load stays amplified, although the trigger has ended.
    Metastable,
}

impl Stuck {
    /// Returns the word with which reports begin.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Deadlock => "deadlock",
            Self::Livelock => "livelock",
            Self::Diverged => "diverged replicas",
            Self::Metastable => "metastable failure",
        }
    }
}

impl Failure {
    /// Returns a string that is identical for failures of the same kind. Numbers and times are ignored.
    pub fn signature(&self) -> String {
        // Runs in which different clients wait forever have different causes.
        let process = self.process.as_deref().unwrap_or_default();
        let (kind, text): (&str, &str) = match &self.cause {
            // The ID is sufficient, because the details of a violation differ from run to run.
            Cause::Violation { id, .. } => (id, ""),
            Cause::Panic { message, site } => return format!("panic {site} {}", normalised(message)),
            Cause::Undecided { .. } => ("undecided", ""),
            Cause::Unreachable { name, .. } => ("unreachable", name),
            Cause::Error { message } | Cause::Watchdog { message } => ("error", message),
            Cause::Ended { how } => ("ended", how),
            Cause::Deadlock { tasks } => {
                let main = tasks.iter().filter(|task| task.process == process).find_map(TaskRow::wait_of_main_thread);
                ("deadlock", &format!("{process} {}", main.unwrap_or_default()))
            }
            Cause::Stall { .. } => ("stall", process),
            Cause::TimeLimit { .. } => ("time limit", process),
            Cause::NotRecovered { how, site, .. } => return format!("{} {site}", how.name()),
            Cause::Tainted { .. } => ("tainted", ""),
            Cause::Nondeterminism { .. } => ("nondeterminism", ""),
            Cause::Crashed { how, .. } => ("crashed", how),
            Cause::Hung { .. } => ("hung", ""),
            Cause::Simulator { what } => ("simulator", what),
            Cause::Setup { message } => ("setup", message),
            Cause::Unsupported { .. } => ("unsupported", ""),
            Cause::NotReady { what, .. } => ("not ready", what),
            // A crash after a harmless fault is the same failure, so that shrinking can remove the fault.
            Cause::EarlyCrash { .. } => (UNPLANNED.0, ""),
        };
        format!("{kind} {}", normalised(text)).trim_end().to_owned()
    }

    /// Returns the client process that has not finished, with its verb.
    fn waiting(&self) -> String {
        self.process.as_ref().map_or_else(|| "the test has".to_owned(), |name| format!("{name} has"))
    }

    /// Returns the ID of the violated invariant, if that is the cause.
    pub fn invariant(&self) -> Option<&'static str> {
        match self.cause {
            Cause::Violation { id, .. } => Some(id),
            _ => None,
        }
    }
}

/// The parts of [`Failure`] that only tumult's own crates use.
#[doc(hidden)]
pub trait FailureInternals {
    /// Returns the signature and the text of the failure, without numbers. It distinguishes different violations of the
    /// same invariant.
    fn wording(&self) -> String;

    /// Returns a part of its text that other runs of the same bug share, also after its source lines have moved.
    fn symptom(&self) -> String;

    /// Returns the symptom, and for a violation also the first line of its details.
    fn detailed_symptom(&self) -> String;

    /// Returns whether the system has failed, with a text that contains `symptom`. There, `#` is any number.
    fn has_symptom(&self, symptom: &str) -> bool;

    /// Returns whether the system under test has failed, and not the test or the simulator.
    fn is_of_system(&self) -> bool;

    /// Returns whether the same run can be expected to fail again in the same way. This is not so if something outside
    /// the run affected it, or if the simulation did not run.
    fn is_reproducible(&self) -> bool;

    /// Returns whether the run failed because its tasks make no progress. The failure then lists them.
    fn is_hang(&self) -> bool;

    /// Returns whether the run needs something that this platform lacks. Other runs of its test may not.
    fn is_unsupported(&self) -> bool;
}

impl FailureInternals for Failure {
    fn wording(&self) -> String {
        match &self.cause {
            Cause::Violation { what, .. } | Cause::EarlyCrash { what, .. } => {
                format!("{} {}", self.signature(), normalised(what))
            }
            _ => self.signature(),
        }
    }

    fn symptom(&self) -> String {
        let text = match &self.cause {
            Cause::Violation { id, title, .. } => return heading(id, title),
            Cause::Unreachable { name, .. } => return format!("unreachable!({name:?})"),
            // The same bug can be either, by the moment at which its last task stops.
            Cause::NotRecovered { how: Stuck::Deadlock | Stuck::Livelock, what, .. } => {
                what.split(char::is_numeric).next().unwrap_or_default().trim().to_owned()
            }
            Cause::NotRecovered { how, .. } => how.name().to_owned(),
            Cause::Panic { message, .. } => format!("panicked: {message}"),
            Cause::Crashed { how, .. } => how.clone(),
            _ => self.to_string(),
        };
        normalised(text.lines().next().unwrap_or_default())
    }

    fn detailed_symptom(&self) -> String {
        let Cause::Violation { what, .. } = &self.cause else { return self.symptom() };
        format!("{}: {}", self.symptom(), normalised(what.lines().next().unwrap_or_default()))
    }

    fn has_symptom(&self, symptom: &str) -> bool {
        let mut bare = self.clone();
        // The name of a file says nothing about the failure.
        if let Cause::Panic { site, .. }
        | Cause::Violation { site, .. }
        | Cause::NotRecovered { site, .. }
        | Cause::Unreachable { site, .. } = &mut bare.cause
        {
            site.clear();
        }
        self.is_of_system() && numbers::contains(&bare.to_string(), symptom)
    }

    fn is_of_system(&self) -> bool {
        self.is_reproducible() && !matches!(self.cause, Cause::Simulator { .. } | Cause::Undecided { .. })
    }

    fn is_reproducible(&self) -> bool {
        !matches!(
            self.cause,
            Cause::Tainted { .. }
                | Cause::Hung { .. }
                | Cause::Nondeterminism { .. }
                | Cause::Setup { .. }
                | Cause::Unsupported { .. }
        )
    }

    fn is_hang(&self) -> bool {
        matches!(self.cause, Cause::Deadlock { .. } | Cause::Stall { .. } | Cause::TimeLimit { .. })
    }

    fn is_unsupported(&self) -> bool {
        matches!(self.cause, Cause::Unsupported { .. })
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let table = |f: &mut fmt::Formatter<'_>, tasks: &[TaskRow]| write_table(f, tasks, self.process.as_deref());
        match &self.cause {
            Cause::Violation { id, title, what, site } => {
                // The location belongs to the first line; the others are details.
                let (first, rest) = what.split_at(what.find('\n').unwrap_or(what.len()));
                write!(f, "{}: {first}   {site}{rest}", heading(id, title))
            }
            Cause::Undecided { what } => write!(f, "undecided: {what}"),
            Cause::Unreachable { name, site } => {
                write!(
                    f,
                    "unreachable!({name:?}) was reached by {}   {site}",
                    self.process.as_deref().unwrap_or("the test")
                )
            }
            Cause::Panic { message, site } => {
                let site = within_packages(site).unwrap_or(site);
                match &self.process {
                    Some(p) => write!(f, "{p} panicked: {message}   {site}"),
                    None => write!(f, "panicked: {message}   {site}"),
                }
            }
            Cause::Error { message } | Cause::Watchdog { message } => {
                write!(f, "{} returned an error: {message}", self.process.as_deref().unwrap_or("a process"))
            }
            Cause::Ended { how } => {
                write!(f, "{} ended by {how}", self.process.as_deref().unwrap_or("a process"))
            }
            Cause::Deadlock { tasks } => {
                write!(f, "deadlock: no event is left, but {} not finished", self.waiting())?;
                table(f, tasks)
            }
            Cause::Stall { polls, tasks } => {
                let is_main_thread = |task: &&TaskRow| task.wait_of_main_thread().is_some();
                if tasks.iter().filter(is_main_thread).any(|task| Some(&task.process) == self.process.as_ref()) {
                    write!(f, "stall: {} is busy without ever waiting", self.process.as_deref().unwrap_or_default())?;
                } else {
                    write!(f, "stall: {polls} polls without progress of virtual time")?;
                }
                table(f, tasks)
            }
            Cause::TimeLimit { tasks } => {
                write!(f, "time limit: {} not finished at {:.3}", self.waiting(), self.at)?;
                table(f, tasks)
            }
            Cause::NotRecovered { how, what, site } => {
                let (first, states) = what.split_at(what.find('\n').unwrap_or(what.len()));
                write!(f, "{}: {first}   {site}{states}", how.name())
            }
            Cause::Tainted { what } => write!(f, "not replayable: {what}"),
            Cause::Nondeterminism { what } => write!(f, "not deterministic: {what}"),
            Cause::Crashed { how, said } => {
                write!(f, "the run's process {how}")?;
                last_output(f, said, 12)
            }
            Cause::Hung { patience, said } => {
                write!(f, "the run did not end within {} s of real time and was terminated", patience.as_secs())?;
                // The output ends with the busy threads and their lines.
                last_output(f, said, 30)
            }
            Cause::Simulator { what } => write!(f, "the simulator has failed, not the tested code: {what}"),
            Cause::Setup { message } | Cause::Unsupported { message } => f.write_str(message),
            Cause::NotReady { what, said } => {
                f.write_str(what)?;
                last_output(f, said, usize::MAX)
            }
            Cause::EarlyCrash { what, advice } => write!(f, "{what} before any fault\n{advice}"),
        }
    }
}

impl std::error::Error for Failure {}

/// Writes the last lines that a process printed, at most `most`.
fn last_output(f: &mut fmt::Formatter<'_>, said: &str, most: usize) -> fmt::Result {
    // The backtrace of std is long and shows only the simulator below the run.
    let lines = said.lines().take_while(|line| *line != "stack backtrace:");
    let lines: Vec<&str> = lines.filter(|line| !line.trim().is_empty()).collect();
    if lines.is_empty() {
        return f.write_str("; it had no output");
    }
    f.write_str("; its last output:")?;
    lines[lines.len().saturating_sub(most)..].iter().try_for_each(|line| write!(f, "\n  {line}"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::runtime::ThreadRow;

    #[test]
    fn crash_report_has_the_last_12_lines_without_backtrace() {
        let said = |said: String| {
            let cause = Cause::Crashed { how: "was killed by signal 6".into(), said };
            Failure { cause, at: Time::ZERO, process: None }.to_string()
        };
        let all: Vec<String> = (0..40).map(|n| format!("line {n}\n\n")).collect();
        let all = all.concat();
        let text = said(format!("{all}stack backtrace:\n   0: main\n"));
        assert!(text.starts_with("the run's process was killed by signal 6; its last output:\n  line 28\n"), "{text}");
        assert!(text.ends_with("\n  line 39"), "{text}");
        assert!(said(String::new()).ends_with("; it had no output"));
    }

    #[test]
    fn signature_ignores_numbers() {
        let panic = |message: &str| Failure {
            cause: Cause::Panic { message: message.into(), site: "a.rs:1".into() },
            at: Time::ZERO,
            process: None,
        };
        assert_eq!(panic("lost 12 of 100").signature(), panic("lost 7 of 30").signature());
        assert_ne!(panic("lost 12").signature(), panic("kept 12").signature());
        assert_eq!(
            panic("block 9f3a77c0 at 0x1f is lost").signature(),
            panic("block 10b2cd4e at 0x7 is lost").signature()
        );
        assert_ne!(panic("added b1").signature(), panic("faced b1").signature());
        let deadlock = |process: &str| Failure {
            cause: Cause::Deadlock { tasks: vec![] },
            at: Time::ZERO,
            process: Some(process.into()),
        };
        assert_eq!(deadlock("reader 1").signature(), deadlock("reader 2").signature());
        assert_ne!(deadlock("reader 1").signature(), deadlock("writer 1").signature());
        let waits = |waits_for: &str| {
            let thread = Some(ThreadRow { name: "main thread".into(), waits_for: waits_for.into(), backtrace: vec![] });
            let main =
                TaskRow { process: "a".into(), name: "main", site: String::new(), wakes: 1, ready: false, thread };
            Failure { cause: Cause::Deadlock { tasks: vec![main] }, ..deadlock("a") }.signature()
        };
        assert_eq!(waits("a futex (a lock), number 1"), waits("a futex (std::sync::Mutex), number 2, since 1s"));
        assert_ne!(waits("a futex (a lock), number 1"), waits("bytes of a TCP stream"));
    }
}
