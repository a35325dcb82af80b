//! [`Choices`]: selects which random decisions of a run are made by its seed. All others take a default: messages
//! arrive intact, once and in order, after the median latency of their link; ready tasks run in the order in which they
//! were woken; `buggify!` sites do not fire.
//!
//! Random decisions do not depend on each other (see `key.rs`), so some of them can be kept while the others take their
//! default. A failing run is shrunk in this way, and its replay token contains the result.

use serde::{Deserialize, Serialize};

use super::{Seed, Time};

/// The period in which the seed makes the decisions of one kind.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Drawn {
    /// The whole run.
    #[default]
    Always,
    /// No time.
    Never,
    /// From the first time (inclusive) to the second (exclusive).
    Within(Time, Time),
}

impl Drawn {
    /// Returns whether the seed makes the decisions at `now`.
    #[inline]
    pub fn at(self, now: Time) -> bool {
        match self {
            Self::Always => true,
            Self::Never => false,
            Self::Within(from, until) => from <= now && now < until,
        }
    }
}

/// Identifies message `number` of the link from one process to another.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct MessageName {
    /// The name of the sender.
    pub from: String,
    /// The name of the receiver.
    pub to: String,
    /// The number of the message on its link, counted from 0.
    pub number: u64,
}

/// The `hit`th visit of a process to a `buggify!` site, at which the site fired.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Fired {
    /// The name of the site.
    pub site: String,
    /// Empty for code outside any process.
    pub process: String,
    /// The number of the visit.
    pub hit: u64,
}

/// The name under which an early return of a wait is recorded as a [`Fired`] hit. It is no `buggify!` site: waits on
/// conditions and futexes may return early on every real system.
pub const EARLY_WAKE: &str = "spurious wake-up";

/// Maximum number of such returns that a report lists one by one, and for which it has a hint.
pub const FEW_EARLY_WAKES: usize = 3;

/// The name under which the suspension of a thread at an atomic operation is recorded. It is no `buggify!` site either.
pub const SUSPENSION: &str = "suspension at an atomic operation";

/// The same on a machine whose threads are suspended only where tokio tasks use shared state.
pub const TASK_SUSPENSION: &str = "suspension in a task";

/// The name of the single hit with which the work of a run's machines overlaps.
pub const OVERLAP: &str = "overlap";

/// The beginning of the names of the trace's points that describe a suspension, and what happens meanwhile.
pub const SWITCH: &str = "switch: ";

/// The name under which the stall of a thread at the start of its turn is recorded.
pub const STALL: &str = "slow-threads";
/// The name under which the stall of a thread within its turn is recorded. Its hit is like that of a suspension.
pub const STALL_IN_TURN: &str = "slow-threads within a turn";

/// The name under which a write in two pieces is recorded, which ordinary machines have on request.
pub const SPLIT: &str = "short-reads";

/// The hit of a suspension has the number of the thread in the bits from this one on.
const THREAD_SHIFT: u32 = 48;

impl Fired {
    /// Returns the hit of a suspension, from the number of its thread and the random bits that name its point.
    pub const fn hit_of_suspension(thread: u32, point: u64) -> u64 {
        (thread as u64) << THREAD_SHIFT | point >> (u64::BITS - THREAD_SHIFT)
    }

    /// Returns whether the hit suspends a thread between two calls.
    pub fn is_suspension(&self) -> bool {
        self.site == SUSPENSION || self.site == TASK_SUSPENSION
    }

    /// Describes the hit in a report.
    pub fn words(&self) -> String {
        if let Some(variation) = super::Variation::of(self) {
            return variation.words().to_owned();
        }
        let by = if self.process.is_empty() { "the test" } else { &self.process };
        if self.site == EARLY_WAKE {
            return format!("wait {} of {by} on a condition returns early (a spurious wake-up)", self.hit);
        }
        let thread = || match self.hit >> THREAD_SHIFT {
            0 => "the main thread".to_owned(),
            number => format!("thread {number}"),
        };
        if self.site == OVERLAP {
            return "work overlaps: packets that are sent together arrive together, or a machine wakes up late"
                .to_owned();
        }
        if self.is_suspension() {
            return format!("{} of {by} is suspended between two calls, while the others run", thread());
        }
        if self.site == STALL {
            return format!("a thread of {by} stalls at thread switch {}", self.hit);
        }
        if self.site == STALL_IN_TURN {
            return format!("{} of {by} stalls at an atomic operation or a call", thread());
        }
        if self.site == SPLIT {
            return format!("{SPLIT}: write {} of {by} to a TCP stream arrives in two pieces", self.hit);
        }
        format!("buggify!({:?}) fires at hit {} of {by}", self.site, self.hit)
    }
}

/// From event `event` of the trace on, every decision is drawn with other keys, which `salt` selects.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Branch {
    /// The number of the trace event at which the run branches.
    pub event: u64,
    /// The value from which the new keys are derived.
    pub salt: u64,
}

/// From the time `at` on, the seed draws with other keys, which `salt` selects. Unlike a [`Branch`], it leaves the other
/// choices in force, and keeps its meaning if earlier events are removed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Redraw {
    /// The virtual time.
    pub at: Time,
    /// The value from which the new keys are derived.
    pub salt: u64,
}

impl Redraw {
    /// Stands for the end of the start-up, whose time changes while a run is shrunk. The redraws that follow such a one in
    /// a list leave the start-up alone too.
    pub const AFTER_START_UP: Time = Time::MAX;

    /// Returns the virtual time, unless it stands for the end of the start-up.
    pub fn time(&self) -> Option<Time> {
        Some(self.at).filter(|at| *at != Self::AFTER_START_UP)
    }

    /// Returns the seed that users know a run by: the one that takes over after the start-up, or else the `first`.
    pub fn seed_of_run(first: Seed, redraws: &[Self]) -> Seed {
        redraws.iter().rfind(|redraw| redraw.time().is_none()).map_or(first, |redraw| Seed(redraw.salt))
    }
}

/// A step in the shrinking of a drawn workload, as in the value trees of [`proptest`](https://docs.rs/proptest).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Step {
    /// Goes to the next simpler value.
    Simplify,
    /// Goes halfway back, because the last step went too far.
    Complicate,
}

/// Overrides for the random decisions that a run would otherwise derive from its seed. They are part of a shrunk run's
/// token. By default there are none.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Choices {
    /// The messages that a link may lose, duplicate, damage or reorder at random; `None`: all.
    #[doc(hidden)]
    pub messages: Option<Vec<MessageName>>,
    /// The period in which message latencies and the segment sizes of streams are random.
    #[doc(hidden)]
    pub latency: Drawn,
    /// Whether random latencies come only from the extremes of their link's range. Races appear when one message
    /// is slow and another is fast.
    #[doc(hidden)]
    pub edges: bool,
    /// The period in which the order of ready tasks is random.
    #[doc(hidden)]
    pub schedule: Drawn,
    /// The `buggify!` sites that may fire; `None`: all.
    #[doc(hidden)]
    pub buggify: Option<Vec<Fired>>,
    /// Processes that are never started.
    #[doc(hidden)]
    pub absent: Vec<String>,
    /// The shrinking steps of each generated workload, in the order of generation.
    #[doc(hidden)]
    pub workloads: Vec<Vec<Step>>,
    #[doc(hidden)]
    pub branch: Option<Branch>,
}

/// The parts of [`Choices`] that only tumult's own crates use.
#[doc(hidden)]
pub trait ChoicesInternals {
    /// Returns whether every decision is made by the seed.
    fn is_default(&self) -> bool;

    /// Returns the processes that must be declared when the run starts. A hit may belong to one that is declared later.
    fn names(&self) -> impl Iterator<Item = &str>;
}

impl ChoicesInternals for Choices {
    fn is_default(&self) -> bool {
        *self == Self::default()
    }

    fn names(&self) -> impl Iterator<Item = &str> {
        let messages = self.messages.iter().flatten().flat_map(|m| [&*m.from, &*m.to]);
        messages.chain(self.absent.iter().map(String::as_str))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn time_span_includes_its_start_but_not_its_end() {
        let at = Time::from_nanos;
        let span = Drawn::Within(at(5), at(7));
        assert_eq!([4, 5, 6, 7].map(|t| span.at(at(t))), [false, true, true, false]);
        assert!(Drawn::Always.at(at(0)) && !Drawn::Never.at(at(0)));
    }
}
