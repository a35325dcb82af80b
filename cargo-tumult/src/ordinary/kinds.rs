//! [`Kind`]: the things that the seeds vary, besides the order of threads and random bytes.

use clap::ValueEnum;
use serde::Deserialize;
use tumult_runner::command::VariationKind;

/// A value of `--vary`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum, Deserialize)]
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

impl From<VariationKind> for Kind {
    fn from(kind: VariationKind) -> Self {
        match kind {
            VariationKind::Tests => Self::Tests,
            VariationKind::Clock => Self::Clock,
            VariationKind::Directories => Self::Directories,
            VariationKind::Atomics => Self::Atomics,
            VariationKind::SlowThreads => Self::SlowThreads,
        }
    }
}

/// Returns the `earlier` kinds with the `added` and without the `removed` ones. A name takes precedence over `all`.
pub(super) fn changed(earlier: &[VariationKind], added: &[Kind], removed: &[Kind]) -> Vec<VariationKind> {
    let choice = |kind: Kind| (added.contains(&kind) || removed.contains(&kind)).then(|| !removed.contains(&kind));
    VariationKind::ALL
        .into_iter()
        .filter(|kind| choice((*kind).into()).or(choice(Kind::All)).unwrap_or(earlier.contains(kind)))
        .collect()
}

pub(super) const fn words(kind: VariationKind) -> &'static str {
    match kind {
        VariationKind::Tests => "tests in one process",
        VariationKind::Clock => "start time",
        VariationKind::Directories => "directory entry order",
        VariationKind::Atomics => "races between atomic operations",
        VariationKind::SlowThreads => "slow threads",
    }
}
