//! The order in which ready tasks run. Each policy assigns a priority to a ready task; the lowest priority runs next.

use std::fmt;
use std::str::FromStr;

use tumult_base::{Counter, Error, Key, Kind, Stream};

/// The policy that chooses the next task among those that are ready.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Schedule {
    /// On every wake, a task gets a new priority from the seed, keyed by the task's spawn path and its wake count.
    /// The choice is uniform, and it does not depend on other tasks.
    #[default]
    Random,
    /// The task that was woken first runs first, so every seed has the same order.
    Fifo,
    /// Probabilistic concurrency testing with bug depth `d` (Burckhardt et al., ASPLOS 2010). Each task has a fixed
    /// random priority, and at d − 1 random polls the priority of the running task falls below that of all others. In a
    /// run of k polls over n tasks, this finds any bug of depth d with a probability of at least 1 /
    /// (n·(11.5·k)^(d−1)). This is the paper's bound, reduced because k is not known in advance.
    Pct(u32),
}

impl fmt::Display for Schedule {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Random => f.write_str("random"),
            Self::Fifo => f.write_str("fifo"),
            Self::Pct(d) => write!(f, "pct({d})"),
        }
    }
}

impl FromStr for Schedule {
    type Err = Error;
    fn from_str(s: &str) -> Result<Self, Error> {
        let pct = || s.strip_prefix("pct(")?.strip_suffix(')')?.parse().ok().filter(|d| *d > 0);
        match s {
            "random" => Ok(Self::Random),
            "fifo" => Ok(Self::Fifo),
            _ => pct().map(Self::Pct).ok_or_else(|| {
                let expected = "expected `random`, `fifo` or `pct(<depth>)`, for example `pct(3)`";
                Error::new(Kind::Config, format!("parse schedule `{s}`: {expected}"))
            }),
        }
    }
}

/// The upper limit for PCT change points. They should be spread over all polls of the run, but the number of polls is
/// not known in advance. So they are spread evenly over the orders of magnitude up to this limit: short runs reach some
/// of them, and long runs have some late ones.
const PCT_POLLS: f64 = 100_000.0;
/// A greater depth would only need more memory: almost every poll up to that limit is a change point already.
const PCT_DEPTH_MAX: u32 = 1_000_000;

/// The state of the scheduling policy.
#[derive(Debug)]
pub(super) struct Policy {
    /// The configured schedule.
    own: Schedule,
    /// The schedule in use: the configured one, or `Fifo`.
    schedule: Schedule,
    woken: u64,
    /// PCT: the polls at which the priority of the running task falls, latest first.
    changes: Vec<u64>,
    polls: u64,
    fallen: u64,
}

impl Policy {
    pub(super) fn new(schedule: Schedule, key: &Key) -> Self {
        let mut changes = vec![];
        if let Schedule::Pct(depth) = schedule {
            let mut stream: Stream = key.child("pct").stream();
            changes.extend((1..depth.min(PCT_DEPTH_MAX)).map(|_| libm::pow(PCT_POLLS, stream.unit()) as u64));
            changes.sort_unstable_by(|a, b| b.cmp(a));
        }
        Self { own: schedule, schedule, woken: 0, changes, polls: 0, fallen: 0 }
    }

    /// Returns the priority of a task that becomes ready for the `wakes`th time.
    #[inline]
    pub(super) fn priority(&mut self, key: Counter, wakes: u64, pct: u64) -> u64 {
        match self.schedule {
            Schedule::Random => key.draw(wakes, 0),
            Schedule::Fifo => {
                self.woken += 1;
                self.woken
            }
            Schedule::Pct(_) => pct,
        }
    }

    /// Selects the configured schedule if `drawn` is true, else `Fifo`.
    pub(super) fn draws(&mut self, drawn: bool) {
        self.schedule = if drawn { self.own } else { Schedule::Fifo };
    }

    /// Returns the PCT priority of a new task. It is uniform, and runs before every task whose priority has fallen.
    pub(super) fn initial(key: Counter) -> u64 {
        key.draw(u64::MAX / Counter::SLOTS, 1) >> 1
    }

    /// Counts a poll. Returns the new PCT priority of the running task if this poll is a change point.
    #[inline]
    pub(super) fn polled(&mut self) -> Option<u64> {
        if !matches!(self.schedule, Schedule::Pct(_)) {
            return None;
        }
        self.polls += 1;
        if self.changes.last().is_some_and(|at| *at < self.polls) {
            self.changes.pop();
            self.fallen += 1;
            return Some((1 << 63) + self.fallen);
        }
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn printed_schedules_parse_back() {
        for s in [Schedule::Random, Schedule::Fifo, Schedule::Pct(3)] {
            assert_eq!(s.to_string().parse::<Schedule>().unwrap(), s);
        }
        for bad in ["", "pct", "pct(0)", "pct(x)", "lifo"] {
            let message = bad.parse::<Schedule>().unwrap_err().to_string();
            assert!(message.contains(&format!("`{bad}`")) && message.contains("pct(3)"), "{message}");
        }
    }
}
