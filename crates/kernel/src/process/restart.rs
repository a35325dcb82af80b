//! The rules by which a service manager restarts a process, and gives up.

use std::fmt;
use std::time::Duration;

use super::Exit;
use tumult_base::Time;

/// The rule by which a service manager starts a process again. After a fault, the end of that fault does.
#[derive(Clone, Copy, Debug)]
pub struct RestartPolicy {
    /// The time between the end and the start.
    pub delay: Duration,
    /// Whether a process that has succeeded starts again too.
    pub follows_success: bool,
    /// The rate of starts beyond which the process stays down.
    pub limit: Option<StartLimit>,
}

impl RestartPolicy {
    pub(crate) const fn applies_to(self, exit: Exit) -> bool {
        match exit {
            Exit::Finished => self.follows_success,
            Exit::Exited(_) | Exit::Aborted | Exit::Panicked | Exit::OutOfMemory => true,
            Exit::Killed | Exit::PowerLost => false,
        }
    }
}

/// A maximum number of starts in an interval.
#[derive(Clone, Copy, Debug)]
pub struct StartLimit {
    /// The number of starts that are allowed.
    pub starts: u32,
    /// The length of the interval.
    pub within: Duration,
}

impl StartLimit {
    /// The default of systemd.
    pub const SYSTEMD: Self = Self { starts: 5, within: Duration::from_secs(10) };

    /// Returns whether the last of these starts exceeds the limit. As in systemd, the intervals do not slide: each
    /// begins with the first start after the previous one.
    pub(crate) fn refuses_last(self, starts: impl Iterator<Item = Time>) -> bool {
        let last_interval = starts.fold(None, |interval: Option<(Time, u32)>, at| match interval {
            Some((begin, count)) if at - begin <= self.within => Some((begin, count + 1)),
            _ => Some((at, 1)),
        });
        last_interval.is_some_and(|(_, count)| count > self.starts)
    }
}

impl fmt::Display for StartLimit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} starts in {} s", self.starts, self.within.as_secs_f64())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn starts_are_counted_in_consecutive_intervals() {
        let refuses = |seconds: &[u64]| {
            StartLimit::SYSTEMD.refuses_last(seconds.iter().map(|at| Time::ZERO + Duration::from_secs(*at)))
        };
        assert!(!refuses(&[0, 6, 7, 8, 9]));
        assert!(refuses(&[0, 6, 7, 8, 9, 10]));
        assert!(!refuses(&[0, 7, 8, 9, 11, 12, 13, 14, 15]));
        assert!(refuses(&[0, 7, 8, 9, 11, 12, 13, 14, 15, 16]));
    }
}
