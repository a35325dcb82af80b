//! [`Harm`]: the processes and links that a fault disables, as budgets count them.

use super::Between;

/// Probability from which an occasional failure counts as a permanent one.
const FAILED_FROM: f64 = 0.5;

/// The processes or links that a fault disables.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Harm<'a> {
    None,
    /// The process is down.
    Down(&'a str),
    /// The process is up, but useless to a quorum.
    Useless(&'a str),
    /// The links are cut.
    Cut(&'a Between),
    /// The link from the first process to the second is cut.
    OneWay(&'a str, &'a str),
    /// The links between the groups are cut.
    Separated(&'a [Vec<String>]),
    /// All links of the processes are cut.
    Isolated(&'a [String]),
    /// The name resolves to these processes at most.
    Resolves(&'a str, &'a [String]),
}

impl Harm<'_> {
    /// Returns the harm if `share`, the share of operations or packets that fail, counts as a permanent failure.
    pub(super) fn if_frequent(self, share: f64) -> Self {
        if share >= FAILED_FROM { self } else { Self::None }
    }

    /// Whether the link from `from` to `to` is blocked. `stands_for` returns whether a name stands for a process.
    pub(super) fn cuts(self, from: &str, to: &str, stands_for: impl Fn(&str, &str) -> bool) -> bool {
        match self {
            Self::None | Self::Down(_) | Self::Useless(_) => false,
            Self::Cut(Between::Everyone) => true,
            Self::Cut(Between::Two(x, y)) => (x == from && y == to) || (x == to && y == from),
            Self::OneWay(x, y) => x == from && y == to,
            Self::Separated(groups) => {
                let side = |p: &str| groups.iter().position(|g| g.iter().any(|member| member == p));
                matches!((side(from), side(to)), (Some(x), Some(y)) if x != y)
            }
            Self::Isolated(processes) => processes.iter().any(|p| p == from || p == to),
            // A process that does not find another one cannot connect to it.
            Self::Resolves(name, found) => stands_for(name, to) && found.iter().all(|p| p != to),
        }
    }
}
