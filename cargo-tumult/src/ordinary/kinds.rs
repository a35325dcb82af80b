//! [`Kind`]: the things that the seeds vary, besides the order of threads and random bytes.

use clap::ValueEnum;
use serde::{Deserialize, Serialize};

/// A value of `--vary`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Kind {
    /// Tests in the same binary also run together.
    Tests,
    /// The date and time at which the run starts.
    Clock,
    /// The order in which directories list their entries.
    Directories,
    /// Threads also switch at atomic operations.
    Atomics,
    /// Threads stall, as on a busy machine.
    SlowThreads,
    /// All of these.
    All,
}

impl Kind {
    pub(super) const EACH: [Self; 5] = [Self::Tests, Self::Clock, Self::Directories, Self::Atomics, Self::SlowThreads];

    /// Returns the `earlier` kinds with the `added` and without the `removed` ones. A name takes precedence over `all`.
    pub(super) fn changed(earlier: &[Self], added: &[Self], removed: &[Self]) -> Vec<Self> {
        let choice = |kind: Self| (added.contains(&kind) || removed.contains(&kind)).then(|| !removed.contains(&kind));
        Self::EACH
            .into_iter()
            .filter(|kind| choice(*kind).or(choice(Self::All)).unwrap_or(earlier.contains(kind)))
            .collect()
    }

    pub(super) const fn words(self) -> &'static str {
        match self {
            Self::Tests => "tests in one process",
            Self::Clock => "start time",
            Self::Directories => "directory entry order",
            Self::Atomics => "races between atomic operations",
            Self::SlowThreads => "slow threads",
            Self::All => "everything",
        }
    }
}
